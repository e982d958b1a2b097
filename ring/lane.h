// SPDX-License-Identifier: Apache-2.0
//
// One network thread's part in the ring: its links to all peers, the streams that it sends and
// receives, and its requests. A request begins and ends on one lane. This class passes each event
// and message to the part that it concerns.
//
// Who owns what. A node has as many lanes as network threads, and one steward, which the thread of
// lane 0 drives:
//
//   a lane, on its thread      links and streams (ring/links/), coordinator
//   the steward, with lane 0   node states, clocks, the groups' logs, frontier, repair
//   shared and constant        views and topologies, which the steward sends to every lane
//   shared, locked by slot     the store
//   shared, thread-safe        the leader states of the groups that this node leads (shared_logs.h)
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

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/coordinator/coordinator.h"
#include "ring/core/machine.h"
#include "ring/core/outbox.h"
#include "ring/core/store.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/links/accepted_links.h"
#include "ring/links/handshake.h"
#include "ring/links/inbound_streams.h"
#include "ring/links/lane_context.h"
#include "ring/links/lane_news.h"
#include "ring/links/outbound_streams.h"
#include "ring/links/own_links.h"
#include "ring/links/read_ahead.h"
#include "ring/links/wan_scheduler.h"
#include "ring/replication/gateways.h"
#include "ring/replication/streams.h"

namespace dyno {

class Steward;

class Lane final : private OwnLinks::Listener {
 public:
  // `steward` is null except for lane 0. All references must outlive the lane.
  Lane(const Topology& topology, const Identity& identity, uint16_t number,
       const LaneOptions& options, Store store, SharedLogs& logs, Steward* steward);
  // The parts refer to each other.
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;

  // The lane's own link to a node. Consumes whole messages and returns their number of bytes. The
  // driver keeps the rest, and passes it in again with what follows.
  void dialed(Now now, NodeIndex node) { own_.dialed(now, node); }
  void dial_failed(Now now, NodeIndex node);
  size_t received(Now now, NodeIndex node, std::string_view bytes);
  void link_closed(Now now, NodeIndex node) { own_.closed(now, node); }
  // Links that other nodes dialed. accepted_from() comes first: `host` is where it comes from.
  // Bytes of any other link are dropped. So one that the lane has closed, and the driver not yet,
  // cannot greet again, as a node that the driver has not checked.
  void accepted_from(LinkId link, std::string host) { accepted_.open(link, std::move(host)); }
  size_t accepted(Now now, LinkId link, std::string_view bytes);
  void accepted_closed(LinkId link) { accepted_.closed(link); }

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
  void still_runs(Now now, uint64_t run) { coordinator_.still_runs(now, run); }
  void hand_back(Now now, uint64_t run) { coordinator_.hand_back(now, run); }
  // Other writes of this thread, in the order in which they were made: under a local plan, by
  // expiry, by eviction.
  void publish(std::vector<Frame> frames);

  // See LaneNews.
  [[nodiscard]] bool offer(NodeIndex node, std::string_view messages, size_t unsent) {
    return news_.offer(node, messages, unsent);
  }
  void tell_reads(std::span<const KeyRead> keys, const LaneNews::Unsent& unsent) {
    news_.tell_reads(keys, unsent);
  }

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
  [[nodiscard]] bool is_linked(NodeIndex node) const { return own_.is_linked(node); }
  // Of the process at the other end of the own link, or of the last one there; 0: there was none.
  [[nodiscard]] uint32_t incarnation_of(NodeIndex node) const { return own_.incarnation_of(node); }
  // Where the own link to the node leads, or which address was tried last.
  [[nodiscard]] const PeerAddress& address_of(NodeIndex node) const {
    return own_.all().at(node).address;
  }
  // The link waits for the disk, or for its next turn. Its bytes must then be passed in again.
  [[nodiscard]] bool is_held(NodeIndex node) const;
  [[nodiscard]] bool is_held_accepted(LinkId link) const;
  [[nodiscard]] uint64_t held_messages() const { return held_messages_; }
  [[nodiscard]] uint64_t forwards() const { return forwards_; }  // From other racks, so far.
  [[nodiscard]] size_t held_bytes() const;  // Of the messages that wait, on all links.
  [[nodiscard]] const GatewayCounts& gateway_counts() const { return gateways_.counts(); }
  [[nodiscard]] const WanCounts& wan_counts() const { return wan_.counts(); }
  [[nodiscard]] SharedLogs& logs() const { return logs_; }
  [[nodiscard]] Streams& streams() { return streams_; }
  [[nodiscard]] size_t hint_bytes();  // What peers have not acknowledged, in all streams.
  // Links of other nodes that this lane closed.
  [[nodiscard]] uint64_t closed_links() const { return accepted_.closed_count(); }
  // Frames of other nodes that cannot be applied here, and own frames that others cannot apply.
  [[nodiscard]] uint64_t refused_frames() const { return inbound_.refused_frames(); }
  [[nodiscard]] uint64_t own_refused_frames() const { return outbound_.refused_frames(); }
  [[nodiscard]] std::string describe();

 private:
  void link_lost(Now now, NodeIndex node) override;
  void link_promised(Now now, NodeIndex node) override {
    coordinator_.link_up(now, node, /*incarnation=*/0);
  }
  void promise_broken(Now now, NodeIndex node) override { coordinator_.link_failed(now, node); }
  void peer_silent(Now now, NodeIndex node) override { coordinator_.node_silent(now, node); }
  void peer_mute(Now now, NodeIndex node) override;
  [[nodiscard]] bool is_hurried() const override;

  // The messages on the lane's own links.
  [[nodiscard]] Handled handle_welcome(Now now, NodeIndex node, const PeerMessage& message);
  void handle_refusal(Now now, NodeIndex node, std::string_view body);
  [[nodiscard]] Handled handle_answer(Now now, NodeIndex node, const PeerMessage& message);
  // Those on links that other nodes dialed.
  [[nodiscard]] Handling handle_first(LinkId id, const AcceptedLinks::Link& link,
                                      const PeerMessage& message, bool is_repeated);
  [[nodiscard]] Handling handle_join(LinkId id, const std::string& host,
                                     const PeerMessage& message);
  [[nodiscard]] Handling handle_request(Now now, LinkId id, const StreamSource& from,
                                        const PeerMessage& message, LinkReader::Attempt attempt);
  [[nodiscard]] Handling handle_epoch(NodeIndex from, std::string_view body, bool is_repeated);

  void set_view(Now now, SharedView view);
  void install(Now now, const SharedTopology& topology);
  void fill_streams();
  void send_far();
  void take_from(Outbox& other);

  Topology topology_;
  SharedView view_;
  const Identity identity_;
  const LaneOptions options_;
  const uint16_t number_;
  Outbox outbox_;
  const LaneContext context_{topology_, view_, identity_, options_, number_, outbox_};
  MergeStore& merges_;
  EpochStore& epochs_;
  SharedLogs& logs_;
  Steward* const steward_;
  Streams streams_;
  Coordinator coordinator_;
  Gateways gateways_;
  Handshake handshake_;
  OwnLinks own_;
  OutboundStreams outbound_;
  InboundStreams inbound_;
  AcceptedLinks accepted_;
  WanScheduler wan_;
  LaneNews news_;
  ReadAhead read_ahead_;
  uint64_t held_messages_ = 0;
  uint64_t forwards_ = 0;
};

}  // namespace dyno
