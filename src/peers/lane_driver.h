// SPDX-License-Identifier: Apache-2.0
//
// Drives one lane of the ring (ring/lane.h) on its network thread: the sockets of links, notes from
// and to other threads, commands forwarded by other nodes, and answers to this thread's clients.
// Exists only on nodes of a ring.
//
// The driver of lane 0 greets links that other nodes dial: it does the TLS handshake, if there is
// one, and reads until the hello says which lane the link is for. It closes and counts links that
// send no hello in time, or too much before it, that are not encrypted although they must be
// (link_encryption.h), or that lack the secret (link_authentication.h).
#pragma once

#include <sys/socket.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ring/lane.h"
#include "src/config/config.h"
#include "src/os/event_loop.h"
#include "src/peers/host/lane_host.h"
#include "src/peers/host/ring_now.h"
#include "src/peers/links/busy_signal.h"
#include "src/peers/links/link_authentication.h"
#include "src/peers/links/peer_link.h"
#include "src/peers/serving/remote_runs.h"
#include "src/peers/store/collector.h"
#include "src/peers/store/ring_store.h"
#include "src/storage/hint_file.h"

namespace dyno {

class RingNode;

// A lane's figures for INFO and RING; up to some tenths of a second old.
struct LaneFigures {
  struct Peer {
    uint64_t unacked_writes = 0;
    uint64_t unacked_bytes = 0;  // In memory.
    uint64_t disk_bytes = 0;
    uint64_t dirty_slots = 0;
    bool linked = false;
    Stamp applied = 0;  // StreamSender::applied()
  };
  CoordinatorCounts counts;
  GatewayCounts gateways;
  WanCounts wan;
  RequestTimes request_times;
  int64_t hint_bytes = 0;  // The memory of frames that are kept for peers, or wait at their links.
  uint64_t unanswered = 0;
  uint64_t pending_bytes = 0;  // Of unanswered requests, and of replies that wait for earlier ones.
  uint64_t closed_links = 0;
  uint64_t refused_frames = 0;      // Frames of other nodes that this node refused.
  uint64_t own_refused_frames = 0;  // Frames of this node that others refused.
  uint64_t long_commands = 0;  // They run beside the loop; the ring gets their writes at the end.
  uint64_t forwards = 0;       // Requests that other racks have ever sent here.
  uint64_t blocked_runs = 0;
  uint64_t parked_runs = 0;    // Waiting for values on disk, memory, a long command or their link.
  uint64_t held_messages = 0;  // Messages that ever had to wait like that.
  uint64_t held_bytes = 0;     // Of those that wait now, and of what is behind them.
  uint64_t missing_links = 0;  // To nodes that are up. Only set in a sum.
  std::vector<Peer> peers;     // By node.
};

class LaneDriver {
 public:
  LaneDriver(RingNode& node, LaneHost& thread, EventLoop& loop, uint16_t number, Steward* steward);
  ~LaneDriver();
  // Before the thread starts.
  void set_gate(LaneGate& gate) { gate_ = &gate; }

  // Any thread.
  void greet(int fd, std::string address);           // Lane 0: a socket that was just accepted.
  void adopt(PeerSocket socket, std::string bytes);  // A link, with what was read from it.
  void tell(const Note& note);                       // A note for this lane.
  void run_here(std::function<void()> task);         // Not before wake().
  void drop_hints_on_disk() {
    run_here([this] {
      for (auto& [node, sender] : lane_->streams().all()) sender.leave_disk();
    });
  }
  [[nodiscard]] LaneFigures figures() const;
  // The latest horizon that this lane has heard of.
  [[nodiscard]] Stamp horizon() const { return horizon_.load(); }
  // Someone waits for the figures to change: for a while they are renewed in every turn.
  void watch_figures();
  // Takes no more requests of clients. has_closed(): and the replies to all others have arrived.
  // No event tells of that, so each call looks again.
  void close() {
    run_here([this] { gate_->close(); });
  }
  [[nodiscard]] bool has_closed() const { return has_closed_.load(); }

  // The rest is for the lane's own thread.
  // The node has read its disk. Until then the lane does nothing, and turn() is not called.
  void wake();
  void on_ready(PeerLink& link, uint32_t events);
  // Completes a wake-up: hands new writes to the lane, and does what the lane asks for. Does not
  // return if the loop is taken over while a command runs; the next call goes on from there.
  void turn();
  // How long the loop may sleep.
  [[nodiscard]] int64_t sleep_ms() const;
  // Hands over a command's writes from a thread that had left the loop.
  void publish(std::vector<Frame> frames);
  // See Lane::offer().
  [[nodiscard]] bool offer(NodeIndex node, std::string_view messages) {
    return lane_->offer(node, messages, unsent_to(node));
  }
  // The disk has finished a read or a write that this lane's commands or links may wait for.
  void disk_moved();

  [[nodiscard]] Lane& lane() { return *lane_; }
  [[nodiscard]] LaneClock& clock() { return store_.clock; }
  [[nodiscard]] BusySignal& busy_signal() { return busy_signal_; }
  [[nodiscard]] RemoteRuns& runs() { return runs_; }

 private:
  void act(Outbox& box);
  // Tries the messages again that could not be handled yet.
  void take_held();
  void publish_written();
  void dial(const Outbox::Dial& wanted);
  void connect(NodeIndex node, const sockaddr* address, socklen_t size);
  void dial_failed(NodeIndex node, const std::string& why, LogLevel level = LogLevel::kVerbose);
  void connected(PeerLink& link);
  void read(PeerLink& link);
  // Gives the lane what has arrived.
  void take_own(PeerLink& link);
  void take_accepted(PeerLink& link);
  void read_greeting(PeerLink& link);
  void review_links(int64_t now_us);
  // Tells the dialer why its link is refused, and closes it.
  void refuse(PeerLink& link, const std::string& why);
  void note_refused(const PeerLink& link, const std::string& why);
  void lost(PeerLink& link);
  void drop(PeerLink& link);
  void close_link(LinkId id, const std::string& reason);
  void hang_up(NodeIndex node, const std::string& reason);
  [[nodiscard]] bool flush_links();
  void note_trouble(NodeIndex node, const std::string& why, LogLevel level = LogLevel::kVerbose);
  [[nodiscard]] bool is_news(NodeIndex node, std::string trouble);
  void log_refusal(const Outbox::Refusal& refusal);
  void look_around(int64_t now_us);
  void renew_figures();
  void collect_some();
  [[nodiscard]] size_t unsent_to(NodeIndex node) const;
  [[nodiscard]] std::optional<size_t> unsent_on(LinkId id) const;
  // These two are in lane_driver_eviction.cc.
  void evict_for_peers();
  void tell_reads();

  RingNode& node_;
  LaneHost& thread_;
  EventLoop& loop_;
  const uint16_t number_;
  RingStore store_;
  Collector collector_;
  HintFile hint_file_;
  const std::unique_ptr<LogDisk> log_;  // Null unless the node is durable.
  std::unique_ptr<Lane> lane_;
  LaneGate* gate_ = nullptr;
  RemoteRuns runs_;
  bool is_awake_ = false;
  bool is_cut_short_ = false;                       // The last turn has left work.
  std::vector<std::function<void()>> early_tasks_;  // Of run_here(), until then.
  Outbox box_;                                      // Empty between turns; keeps its buffers.
  SharedView view_;
  std::atomic<Stamp> horizon_{0};  // That of view_.
  std::atomic<bool> has_closed_{false};

  std::map<NodeIndex, std::unique_ptr<PeerLink>> own_links_;
  std::map<LinkId, std::unique_ptr<PeerLink>> accepted_;
  std::vector<std::unique_ptr<PeerLink>> greeting_;
  std::vector<std::unique_ptr<PeerLink>> closed_;  // Freed at the end of the wake-up.
  // What was logged about a node since it was last linked; for links that others opened, at
  // kNoNode.
  std::map<NodeIndex, std::set<std::string>> troubles_;
  std::map<NodeIndex, uint32_t> dials_;   // Attempts at a looked up address, by node.
  std::set<NodeIndex> wants_encryption_;  // Nodes that have just refused an unencrypted link.
  LinkAuthentication authentication_;
  BusySignal busy_signal_;  // Of lane 0.
  LinkId next_link_ = 1;
  uint64_t closed_greetings_ = 0;
  int64_t next_warning_us_ = 0;  // For refused links: until then they are logged as verbose.
  int64_t next_look_us_ = 0;
  bool are_reads_due_ = false;
  int64_t slot_retry_us_ = INT64_MAX;  // When frames whose slot was taken are tried again.
  int64_t next_refusal_us_ = 0;        // When a refused write may be logged again.
  int64_t watched_until_us_ = 0;       // Figures are renewed in every turn until then.

  mutable std::mutex mutex_;
  LaneFigures figures_;  // Guarded by mutex_.
};

}  // namespace dyno
