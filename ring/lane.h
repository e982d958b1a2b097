// SPDX-License-Identifier: Apache-2.0
//
// One network thread's part in the ring: its links to all peers, the streams that it sends and
// receives, and its requests. A request begins and ends on one lane.
//
// Who owns what. A node has as many lanes as network threads, and one steward, which the thread of
// lane 0 drives:
//
//   a lane, on its thread      links, streams, coordinator
//   the steward, with lane 0   node states, clocks, the groups' logs, frontier, repair
//   shared and constant        views and topologies, which the steward sends to every lane
//   shared, locked by slot     the store
//   shared, thread-safe        the tenures in which this node leads groups (shared_logs.h)
//
// Lanes and steward communicate only by notes, which the driver carries between threads.
//
// Links. The lane dials one link to every peer it needs, and sends everything it has for the peer
// on it. The peer answers on the same link. A link that another node dialed is served by the lane
// that its hello names, modulo the number of lanes here, so that a stream stays with one thread.
// hello_lane() tells the driver, which hands the socket to that thread and passes all bytes read so
// far to accepted(). In a large ring, most links of the other lanes than lane 0 exist only
// while they are used (on_demand_links.h).
//
// A message that needs values from disk holds up its link until they are in memory
// (held_message.h): the driver calls received() or accepted() again when the disk has made
// progress, even without new bytes. A message with more writes than one turn may merge does the
// same: accepted() is called again in the next turn.
//
// Epochs. A link begins between nodes with the same document; the one that is behind gets it in the
// handshake. The lane announces each later epoch on its own links before it does anything in it,
// and the other side holds the link up in the same way until it has installed that epoch, too.
//
// How to drive it: pass in events as they happen, then call drain() at the end of each wake-up of
// the loop, and do what the outbox says. drain() makes the batches and acknowledgements, one for
// all that has happened.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/compression.h"
#include "protocol/peer_message.h"
#include "ring/consensus/consensus.h"
#include "ring/coordinator/coordinator.h"
#include "ring/core/held_message.h"
#include "ring/core/log_disk.h"
#include "ring/core/machine.h"
#include "ring/core/outbox.h"
#include "ring/core/store.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/links/on_demand_links.h"
#include "ring/replication/gateways.h"
#include "ring/replication/stream_receiver.h"
#include "ring/replication/streams.h"
#include "ring/replication/wan_budget.h"
#include "ring/replication/wan_window.h"

namespace dyno {

class RingIdentity;
class RingVersion;
class Steward;

// Who this node is, and what must be equal on both sides of a link.
struct Identity {
  std::string cluster;
  HashRule hash = 0;
  NodeIndex self = kNoNode;
  // Larger in every new process of this node; at least 1.
  uint32_t incarnation = 0;
  uint16_t lanes = 1;
  PlaceClaim claim;
  bool keeps_catalog = false;
  RingIdentity* ring = nullptr;  // Must outlive the lanes. Null: rings are told apart by name only.
  RingVersion* version =
      nullptr;  // Likewise. Null: it has kPeerVersion, and knows nothing of others.
};

struct LaneOptions {
  StreamLimits stream;
  HintDisk* hint_disk = nullptr;  // Must outlive the lane. Null: hints are in memory only.
  LogDisk* log_disk = nullptr;    // Likewise. Null: the node keeps no log.
  CoordinatorOptions coordinator;
  MeshOptions mesh;
  int64_t dial_again_first_us = 100 * kMicrosPerMs;
  int64_t dial_again_last_us = 2000 * kMicrosPerMs;
  int64_t handshake_us = 2000 * kMicrosPerMs;  // A dialed link without a welcome is closed.
  int64_t mark_us = 100 * kMicrosPerMs;        // Between two marks of a stream.
  // Compresses what links between data centers carry, if the other side can read it.
  bool compresses_wan = true;
  // How much this lane sends to each other data center; 0: no limit. Streams wait for room.
  int64_t wan_bytes_per_second = 0;
};

// What a lane sent to other data centers.
struct WanCounts {
  uint64_t bytes = 0;
  uint64_t bytes_whole = 0;  // Before compression.
  uint64_t waits = 0;        // How often the rate held a stream back for a turn.
};

// The lane that a link belongs to, from its first bytes; none while more bytes are needed. Bytes
// that are no hello belong to lane 0, which refuses them.
[[nodiscard]] std::optional<uint16_t> hello_lane(std::string_view bytes);

class Lane {
 public:
  // `steward` is null except for lane 0. All references must outlive the lane.
  Lane(const Topology& topology, const Identity& identity, uint16_t number,
       const LaneOptions& options, Store store, SharedLogs& logs, Steward* steward);
  ~Lane();

  // The lane's own link to a node. Consumes whole messages and returns their number of bytes. The
  // driver keeps the rest, and passes it in again with what follows.
  void dialed(Now now, NodeIndex node);
  void dial_failed(Now now, NodeIndex node);
  size_t received(Now now, NodeIndex node, std::string_view bytes);
  void link_closed(Now now, NodeIndex node);
  // Links that other nodes dialed. accepted_from() comes first: `host` is where it comes from.
  // Bytes of any other link are dropped. So one that the lane has closed, and the driver not yet,
  // cannot greet again, as a node that the driver has not checked.
  void accepted_from(LinkId link, std::string host);
  size_t accepted(Now now, LinkId link, std::string_view bytes);
  void accepted_closed(LinkId link);

  // Requests: see coordinator.h.
  [[nodiscard]] Plan plan(std::span<const Token> tokens, bool write, bool may_split,
                          Level level) const {
    if (write && !replicas().rule(level).has_leader()) logs_.note_unlogged();
    return coordinator_.plan(tokens, write, may_split, level);
  }
  [[nodiscard]] const ReplicaSelector& replicas() const { return coordinator_.replicas(); }
  void begin(Now now, Request request) { coordinator_.begin(now, std::move(request)); }
  void withdraw(uint64_t request) { coordinator_.withdraw(request); }
  void ran(Now now, uint64_t run, Coordinator::Ran result) {
    coordinator_.ran(now, run, std::move(result));
  }
  void blocked(Now now, uint64_t run) { coordinator_.blocked(now, run); }
  // Other writes of this thread, in the order in which they were made: under a local plan, by
  // expiry, by eviction.
  void publish(std::vector<Frame> frames);

  // Sends what a client has published to every node that this lane has a link to, once. Returns how
  // many nodes it left out because too much waits for them. `unsent`: how many bytes the driver
  // holds for a node.
  [[nodiscard]] size_t broadcast(Published published,
                                 const std::function<size_t(NodeIndex)>& unsent);
  // Sends whole messages that may be lost, if there is a link to the node. False if they are left
  // out because too much waits for it.
  [[nodiscard]] bool offer(NodeIndex node, std::string_view messages, size_t unsent);
  // Tells the other owners of these keys that they were read here, unless much waits for a node.
  // Other data centers get only some of the calls.
  void tell_reads(std::span<const KeyRead> keys, const std::function<size_t(NodeIndex)>& unsent);

  void handle_note(Now now, const Note& note);
  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const;

  // Completes the outbox. The caller takes the contents and clears it.
  [[nodiscard]] Outbox& drain(Now now);

  // Changes with a view of another epoch. Held links must then be passed in again.
  [[nodiscard]] const Topology& topology() const { return topology_; }
  [[nodiscard]] uint16_t number() const { return number_; }
  [[nodiscard]] const Coordinator& coordinator() const { return coordinator_; }
  // The lane's own link to the node is up, or is dialed on demand and the node is up.
  [[nodiscard]] bool is_linked(NodeIndex node) const;
  // In a large ring only lane 0 has a link to every node, so it has to do all broadcasts.
  [[nodiscard]] bool may_broadcast() const { return !on_demand_.is_active(); }
  // Of the process at the other end of the own link, or of the last one there; 0: there was none.
  [[nodiscard]] uint32_t incarnation_of(NodeIndex node) const;
  // Where the own link to the node leads, or which address was tried last.
  [[nodiscard]] const PeerAddress& address_of(NodeIndex node) const {
    return own_links_.at(node).address;
  }
  // The link waits for the disk, or for its next turn. Its bytes must then be passed in again.
  [[nodiscard]] bool is_held(NodeIndex node) const;
  [[nodiscard]] bool is_held_accepted(LinkId link) const;
  [[nodiscard]] uint64_t held_messages() const { return held_messages_; }
  [[nodiscard]] uint64_t forwards() const { return forwards_; }  // From other racks, so far.
  [[nodiscard]] size_t held_bytes() const;  // Of the messages that wait, on all links.
  [[nodiscard]] const GatewayCounts& gateway_counts() const { return gateways_.counts(); }
  [[nodiscard]] const WanCounts& wan_counts() const { return wan_counts_; }
  [[nodiscard]] SharedLogs& logs() const { return logs_; }
  [[nodiscard]] Streams& streams() { return streams_; }
  [[nodiscard]] size_t hint_bytes();  // What peers have not acknowledged, in all streams.
  // Links of other nodes that this lane closed.
  [[nodiscard]] uint64_t closed_links() const { return closed_links_; }
  // Frames of other nodes that cannot be applied here, and own frames that others cannot apply.
  [[nodiscard]] uint64_t refused_frames() const { return refused_frames_; }
  [[nodiscard]] uint64_t own_refused_frames() const { return own_refused_frames_; }
  [[nodiscard]] std::string describe();

 private:
  // Worded as the peer protocol says: a process refused with this knows that it was replaced.
  static constexpr std::string_view kHasSuccessor =
      "an incarnation of the node that has a successor";
  // A process that is refused with this may retry for a while: the other one may just have died.
  static constexpr std::string_view kIsTaken =
      "another process has the place of the node, and is there";
  // Says nothing about the process that is refused.
  static constexpr std::string_view kIsSuperseded =
      "the process that was dialed has lost its place to another one";

  static constexpr std::string_view kOtherTopology = "another topology";
  // Who is behind gets the document with the refusal, or with the next hello.
  static constexpr std::string_view kHasEarlierEpoch = "an earlier epoch";
  static constexpr std::string_view kHasLaterEpoch = "a later epoch, whose document is needed";

  enum class LinkState : uint8_t { kIdle, kDialing, kGreeting, kUp };
  struct OwnLink {
    LinkState state = LinkState::kIdle;
    int64_t again_us = 0;      // When to dial, or to give up the handshake.
    int64_t silent_us = -1;    // Since when the node is down though the link is up; -1: it is not.
    int64_t pause_us = 0;      // Before the next attempt.
    PeerAddress address;       // Dialed last.
    bool has_failed = false;   // The last attempt did: the node may be elsewhere.
    bool has_to_wait = false;  // The node is up, and may accept this one later.
    ProcessId process;         // Of the peer.
    uint16_t lanes = 0;
    bool is_behind = false;           // The next hello brings it the document.
    bool compresses = false;          // The peer is far away.
    std::optional<WanWindow> window;  // Of the stream, if the peer is far away.
    std::unique_ptr<PeerDecoder> decoder;
    size_t hello_bytes = 0;   // Of a link on demand: its hello is still in the outbox.
    size_t unread_bytes = 0;  // What received() has left, and will be given again.
    HeldMessages held;
  };
  struct AcceptedLink {
    std::string from;          // The host that the link comes from.
    NodeIndex node = kNoNode;  // None before its hello.
    ProcessId process;
    uint16_t lane = 0;
    bool compresses = false;  // The peer is far away, and has seen the welcome.
    std::unique_ptr<PeerDecoder> decoder;
    HeldMessages held;
    size_t unread_bytes = 0;
  };
  // Streams outlive their links; only the latest incarnation of each is kept.
  struct Inbound {
    ProcessId process;
    StreamReceiver stream;
    LinkId link = 0;           // 0: none.
    uint64_t asked_ahead = 0;  // The last frame whose values were requested before its turn.
    uint64_t unmerged = 0;     // The last frame of which a key has to be pulled.
  };

  // These are in lane_epochs.cc.
  void install(Now now, const SharedTopology& topology);
  void add_links();
  [[nodiscard]] std::string check_epoch(const Hello& hello, NodeIndex* node) const;
  // False: the bytes are no document that follows this lane's.
  [[nodiscard]] bool offer_document(std::string_view extensions);
  std::string handle_epoch(const AcceptedLink& link, std::string_view body);
  std::string handle_join(LinkId id, const AcceptedLink& link, const PeerMessage& message);

  // These are in lane_on_demand.cc.
  [[nodiscard]] bool is_promised(NodeIndex node) const;
  void look_at_demand(Now now);
  void rest(Now now, NodeIndex node, OwnLink& link);
  // Takes what has been written for a link that is only promised out of the outbox.
  void hold_back(NodeIndex node, OwnLink& link);
  void hold_back_all();
  void send_waiting(NodeIndex node);
  void give_up_waiting(Now now, NodeIndex node, OwnLink& link);

  [[nodiscard]] bool is_up(NodeIndex node) const {
    auto found = own_links_.find(node);
    return found != own_links_.end() && found->second.state == LinkState::kUp;
  }
  // Sets `again_us`.
  void wake_at(OwnLink& link, int64_t at_us) {
    link.again_us = at_us;
    next_link_us_ = std::min(next_link_us_, at_us);
  }
  void make_extensions();
  void begin_stream(Now now, NodeIndex node, OwnLink& link);
  [[nodiscard]] Hello own_hello(uint16_t lane, uint64_t next) const;
  [[nodiscard]] std::string check_hello(const Hello& hello, std::string_view from, NodeIndex* node,
                                        PlaceClaim* claim) const;
  [[nodiscard]] std::string check_list(const Hello& hello, NodeIndex* node) const;
  [[nodiscard]] std::string check_place(NodeIndex node, const ProcessId& process,
                                        const PlaceClaim& claim) const;
  void dial(NodeIndex node, OwnLink& link);
  [[nodiscard]] bool is_last_address(NodeIndex node, const OwnLink& link) const;
  void follow_addresses(Now now, const View& before);
  // REQUIRES: the link has a window. See WanWindow::update().
  void pace(Now now, NodeIndex node, OwnLink& link, size_t acked_bytes, bool was_full);
  void look_at_silence(Now now, NodeIndex node, OwnLink& link);
  // Bytes have arrived from the node, of which the decoder has left some.
  void note_arriving(Now now, NodeIndex node, const PeerDecoder& decoder, size_t unread_bytes);
  size_t take_answers(Now now, NodeIndex node, OwnLink& link, std::string_view bytes);
  Handled handle_own(Now now, NodeIndex node, OwnLink& link, const PeerMessage& message);
  bool handle_welcome(Now now, NodeIndex node, OwnLink& link, const PeerMessage& message);
  std::string handle_accepted(Now now, LinkId id, AcceptedLink& link, const PeerMessage& message,
                              int64_t waited_us);
  std::string handle_hello(LinkId id, AcceptedLink& link, const PeerMessage& message);
  std::string handle_batch(Now now, AcceptedLink& link, std::string_view body);
  std::string handle_relay(Now now, LinkId id, AcceptedLink& link, std::string_view body);
  std::string handle_relayed(Now now, const AcceptedLink& link, std::string_view body);
  [[nodiscard]] size_t expect(std::span<const StreamReceiver::NumberedFrame> frames);
  void ask_ahead(Inbound& inbound, std::span<const StreamReceiver::NumberedFrame> frames);
  void ask_ahead(HeldMessages& held);
  void apply_batch(Now now, NodeIndex origin, uint16_t lane, const Batch& batch);
  void refuse(NodeIndex origin, StreamReceiver& stream, uint64_t number,
              MergeStore::Refusal refusal);
  [[nodiscard]] Handled handle_refused(Now now, NodeIndex node, const PeerMessage& message);
  std::string handle_reset(AcceptedLink& link, std::string_view body);
  void tell_dirty(NodeIndex origin, uint16_t lane);
  void hang_up(Now now, NodeIndex node, std::string reason);
  void close(LinkId link, std::string reason);
  void take_from(Outbox& other);
  void ship(const Consensus::Committed& committed);
  [[nodiscard]] bool is_far(NodeIndex node) const {
    return !topology_.same_dc(node, identity_.self);
  }
  void fill_streams();
  void fill_far();
  void send_far();
  [[nodiscard]] bool is_pulling(size_t dc);
  void pack(NodeIndex node, bool compresses, std::string* bytes);
  [[nodiscard]] bool is_of_other_rack(const AcceptedLink& link) const;
  [[nodiscard]] Inbound* inbound_of(const AcceptedLink& link);

  Topology topology_;
  const Identity identity_;
  std::string extensions_;  // Of every hello.
  const uint16_t number_;
  const LaneOptions options_;
  const Store store_;
  SharedLogs& logs_;
  Steward* const steward_;
  Outbox outbox_;
  Streams streams_;
  Coordinator coordinator_;
  Gateways gateways_;
  OnDemandLinks on_demand_;
  SharedView view_;
  // What goes to one other data center in a turn.
  struct Parcel {
    size_t streams = 0;  // Bytes of streams, before compression.
    size_t whole = 0;    // All bytes before compression, and after.
    size_t packed = 0;
  };
  std::vector<WanBudget> budgets_;  // By data center, as are parcels_ and rooms_.
  std::vector<Parcel> parcels_;
  std::vector<int64_t> rooms_;  // Scratch of fill_far().
  size_t far_turn_ = 0;         // Rotates which stream goes first.
  Compression compression_;
  WanCounts wan_counts_;
  std::map<NodeIndex, OwnLink> own_links_;
  std::map<LinkId, AcceptedLink> accepted_;
  std::map<std::pair<NodeIndex, uint16_t>, Inbound> inbound_;
  int64_t next_mark_us_ = 0;
  int64_t next_demand_us_ = 0;
  int64_t next_link_us_ = 0;  // No link that is to be dialed or greeted is due earlier.
  bool not_yet_ = false;      // The current message must be handled again,
  bool again_ = false;        // or is being handled again.
  bool no_time_ = false;      // Only because it takes too long for this turn.
  uint64_t reads_told_ = 0;   // Calls of tell_reads().
  uint64_t held_messages_ = 0;
  uint64_t forwards_ = 0;
  uint64_t closed_links_ = 0;
  uint64_t refused_frames_ = 0;
  uint64_t own_refused_frames_ = 0;
};

}  // namespace dyno
