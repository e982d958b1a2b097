// SPDX-License-Identifier: Apache-2.0
//
// This process as a node of a ring: the state that its lanes share, and what the rest of the
// process may ask of the ring. A single node has none.
//
// All threads share the replicated state, the identity and the views. The steward belongs to
// lane 0's thread; other threads see copies of its state.
#pragma once

#include <atomic>
#include <bitset>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/origin.h"
#include "engine/replica/replica.h"
#include "ring/lane.h"
#include "ring/membership/ring_identity.h"
#include "ring/membership/ring_version.h"
#include "ring/steward.h"
#include "src/config/ring_membership.h"
#include "src/os/resolver.h"
#include "src/peers/figure_exchange.h"
#include "src/peers/host/ring_context.h"
#include "src/peers/lane_driver.h"
#include "src/peers/links/link_encryption.h"
#include "src/peers/members/change_desk.h"
#include "src/peers/members/change_tasks.h"
#include "src/peers/members/clock_guard.h"
#include "src/peers/members/cluster_map.h"
#include "src/peers/members/group_reports.h"
#include "src/peers/members/loading.h"
#include "src/peers/members/pull_tasks.h"
#include "src/peers/members/shutdown_hold.h"
#include "src/peers/news/news_link.h"
#include "src/peers/serving/held_watches.h"
#include "src/peers/serving/node_locks.h"
#include "src/peers/store/backlog.h"
#include "src/peers/store/conflict_log.h"
#include "src/peers/store/own_keys.h"
#include "src/peers/store/written_frames.h"
#include "src/storage/host/ring_listener.h"
#include "src/storage/storage.h"

namespace dyno {

class CatalogKeeper;
class ClientNews;
class StewardStore;

class RingNode final : public RingListener, public NewsHost {
 public:
  // REQUIRES: a membership of more than this node. `lanes` is the number of network threads.
  RingNode(RingContext context, RingMembership membership, int lanes);
  ~RingNode();

  // Called for each network thread before it starts, in the order of their numbers.
  std::unique_ptr<LaneDriver> make_lane(LaneHost& thread, EventLoop& loop);

  // Tells the steward what the data on disk is known to contain. Call before the threads start.
  void begin_with(const Storage::Kept& kept);

  [[nodiscard]] const RingContext& context() const override { return context_; }
  [[nodiscard]] SharedTopology topology() const override { return view()->epoch; }
  [[nodiscard]] NodeIndex self() const override { return membership_.self; }
  [[nodiscard]] const Identity& identity() const override { return identity_; }
  [[nodiscard]] std::vector<uint64_t> ring_marks() const { return ring_identity_.marks(); }
  [[nodiscard]] uint32_t incarnation() const override { return identity_.incarnation; }
  [[nodiscard]] LaneOptions lane_options(HintDisk& disk, LogDisk* log) const;
  [[nodiscard]] const LinkEncryption& encryption() const { return encryption_; }
  [[nodiscard]] Replica& replica() override { return replica_; }
  [[nodiscard]] SharedLogs& logs() override { return logs_; }
  [[nodiscard]] NodeLocks& locks() { return locks_; }
  [[nodiscard]] Backlog& backlog() { return backlog_; }
  [[nodiscard]] FigureExchange& figure_exchange() { return figure_exchange_; }
  [[nodiscard]] const FigureExchange& figure_exchange() const { return figure_exchange_; }
  [[nodiscard]] ClientNews& client_news() { return *client_news_; }
  [[nodiscard]] const OwnKeys& own_keys() const { return own_keys_; }
  // Any thread. Whether WATCH goes by the versions of keys, and not by held watches.
  [[nodiscard]] bool has_versions() const;
  // Any thread. See RingVersion::refusal().
  [[nodiscard]] std::string refusal_by_version(uint16_t needed, std::string_view things) const;
  [[nodiscard]] HeldWatches& held_watches() { return held_watches_; }
  // Null unless ring.scope is "ring".
  [[nodiscard]] CatalogKeeper* catalog() const { return catalog_.get(); }
  [[nodiscard]] LaneDriver& lane_of(uint16_t number) { return *lanes_[number % lanes_.size()]; }
  [[nodiscard]] std::string probe_of(NodeIndex node) const override;

  // Any thread.
  [[nodiscard]] bool may_write() const override {
    return may_write_.load(std::memory_order_relaxed);
  }
  void deliver(const Note& note);
  [[nodiscard]] SharedView view() const override;
  // Takes a socket that another node has connected.
  void accept(int fd, std::string address) { lanes_.front()->greet(fd, std::move(address)); }
  [[nodiscard]] Resolver& resolver() { return resolver_; }
  void repair();
  // Requests a state for this node, for an operator: Steward::wish(). drain() overrules it.
  void wish(NodeState state);
  // Any thread. Whether a search would have to wait for an index. A node that has just loaded its
  // keys is not ready until that is over, and leaves leading to others.
  void note_indexes(bool are_behind) { are_indexes_behind_.store(are_behind); }
  // Any thread. The node has served for so long that the others count on it: the next may leave.
  [[nodiscard]] bool is_ready() const;
  // Any thread. It would be ready if other nodes of its data center were up.
  [[nodiscard]] bool awaits_only_absent_nodes() const;
  // Any thread. Its state, and what else keeps it from being ready.
  [[nodiscard]] std::string standing() const;
  // Any thread. It is not ready, because it still reads its disk or copies from other nodes.
  [[nodiscard]] bool is_loading() const;
  [[nodiscard]] const Loading& loading() const { return loading_; }
  // Any thread. What replicas that are being filled still need of this node, and the name of one.
  [[nodiscard]] ShutdownHold::Facts needs_of_replicas(std::string* name) const;
  [[nodiscard]] bool is_draining() const { return is_draining_.load(); }
  void refuse_writes(Refusal reason, bool refuses) override;
  // An operator declares that a node that is away will not come back: Absence::forget().
  void forget(NodeIndex node);
  // Asks the ring to agree to the edit. `done` is called once, on lane 0's thread, with an empty
  // refusal if the ring has agreed; not at all if the process ends first.
  void submit(MemberEdit edit, std::function<void(std::string refusal)> done);
  // Up to a tenth of a second old. The facts cover all nodes of a topology that was asked for
  // before.
  [[nodiscard]] MemberFacts member_facts() const { return desk_.facts(); }
  [[nodiscard]] ChangeSummary change_summary() const { return desk_.summary(); }
  // Before the process ends: starts nothing more here, tells the other nodes, and gives them a
  // moment to receive the writes that they have not acknowledged, and to answer what was forwarded.
  // If it `hurries`, it does not wait for nodes that are being filled. Not for network threads.
  void drain(bool hurries);
  // Then: ends the threads that use the loops or the disk.
  void stop();
  // How often the node has dropped its data because it was too old.
  [[nodiscard]] uint64_t drops() const { return drops_.load(); }
  // See Frontier.
  [[nodiscard]] uint64_t marks_ahead() const { return marks_ahead_.load(); }
  // All lanes' figures added up.
  [[nodiscard]] LaneFigures figures() const;
  // Up to which stamp tombstones may go: the least horizon that the lanes have heard of. A lane may
  // find a state recent enough, and then wait long for the lock of its slot (frontier.h, rule 1).
  [[nodiscard]] Stamp horizon() const;
  [[nodiscard]] RackSet racks_with(Stamp stamp) const override;
  [[nodiscard]] std::vector<PeerAddress> addresses() const override;
  [[nodiscard]] std::shared_ptr<const ClusterMap> cluster_map() const override;
  // For RING STATUS: by node of the view.
  [[nodiscard]] std::vector<NodeStatus> statuses(const View& view) const;
  [[nodiscard]] std::vector<GroupReport> groups(const View& view) const;
  [[nodiscard]] LevelRule rule_of(const View& view, bool write) const override;
  [[nodiscard]] uint64_t detours() const override { return figures().counts.failed_over; }
  [[nodiscard]] uint16_t version_of(NodeIndex node) const override { return version_.of(node); }
  [[nodiscard]] bool shares_catalog(NodeIndex node) const override;
  void post(std::function<void()> task) override { lane_of(0).run_here(std::move(task)); }
  [[nodiscard]] bool offer(NodeIndex node, std::string_view messages) override {
    return lane_of(0).offer(node, messages);
  }
  // Any thread; up to a tenth of a second old.
  [[nodiscard]] std::vector<RingTask> tasks() const;
  // What the steward knows, as text; up to a tenth of a second old.
  [[nodiscard]] std::string describe_steward() const;
  [[nodiscard]] AntiEntropyCounts repairs() const;

  // Lane 0's thread, before its first turn, if the node is durable.
  void open_logs(LogDisk& lane_log);
  // Lane 0's thread, regularly: copies out the state that other threads may see.
  void publish_steward();

 private:
  void hand_over_writes(bool hurries);
  void note_changes(const SharedView& changed);
  void note_epoch(const Topology& before, const Topology& now);
  void find_probes(const Topology& topology);
  void keep_catalog();
  void note_superseded(const Superseded& note);
  void draw_cluster_map(const View& view);
  void look_at_levels();
  [[nodiscard]] bool needs_leaders(const View& view) const;
  // The node has the leaders that its levels need.
  [[nodiscard]] bool has_leaders(const View& view) const;
  // One that may be copying from this node, or kNoNode.
  [[nodiscard]] NodeIndex replica_being_filled() const;
  // Of reads, and of writes.
  [[nodiscard]] std::pair<Level, Level> levels() const;

  const RingContext context_;
  const RingMembership membership_;  // As of the start.
  Identity identity_;
  RingIdentity ring_identity_;
  LinkEncryption encryption_;
  ConflictLog conflict_log_;
  ClockGuard clock_guard_;
  SharedLogs logs_;
  std::unique_ptr<RaftDisk> log_records_;       // Null unless the node is durable.
  const std::unique_ptr<Replica> own_replica_;  // Null if a durable single node had one already.
  Replica& replica_;
  Origin origin_;
  WrittenFrames sink_;
  Backlog backlog_;
  HeldWatches held_watches_;
  RingVersion version_;
  NodeLocks locks_{context_.log, identity_.claim.draw};
  std::pair<Level, Level> logged_levels_;
  std::unique_ptr<StewardStore> store_;
  std::unique_ptr<Steward> steward_;
  std::vector<LaneDriver*> lanes_;
  ChangeDesk desk_;
  std::bitset<3> refusals_;  // By Refusal; for the steward's thread.
  Resolver resolver_;
  std::atomic<bool> is_draining_{false};
  std::atomic<int> ordered_repairs_{0};  // Those that steward_text_ does not show yet.
  std::atomic<bool> may_write_{false};
  Loading loading_;
  std::atomic<bool> are_indexes_behind_{false};
  std::atomic<bool> awaits_indexes_{true};  // They have been behind ever since it was loading.
  PullTasks pull_tasks_;
  ChangeTasks change_tasks_;
  OwnKeys own_keys_{context_.keyspace, self()};
  FigureExchange figure_exchange_{*this, self()};
  std::unique_ptr<ClientNews> client_news_;
  // By node, as of when it was last heard from.
  std::vector<std::atomic<bool>> was_being_filled_;
  std::atomic<uint64_t> answers_to_filled_{0};  // See ShutdownHold.
  std::atomic<bool> refused_{false};
  std::atomic<uint64_t> drops_{0};
  std::atomic<uint64_t> marks_ahead_{0};

  mutable std::mutex mutex_;
  SharedView view_;  // Guarded by mutex_, as is what follows.
  std::shared_ptr<const ClusterMap> cluster_map_;
  std::vector<std::string> probes_;  // By node.
  std::string steward_text_;
  std::vector<RingTask> tasks_;
  AntiEntropyCounts repairs_;

  std::unique_ptr<CatalogKeeper> catalog_;  // Its thread uses the rest.
};

// By node of the view: where they are reached.
[[nodiscard]] std::vector<PeerAddress> addresses_in(const View& view);
// The remarks of RING STATUS that tell of a fault.
[[nodiscard]] std::vector<std::string> warnings_about(const View::NodeView& node);

}  // namespace dyno
