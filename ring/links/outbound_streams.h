// SPDX-License-Identifier: Apache-2.0
//
// Keeps the streams that a lane sends (streams.h) in step with their links, their peers' answers
// and the view, and gives them their marks. One to another data center has a window (wan_window.h).
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "ring/consensus/consensus.h"
#include "ring/consensus/proposals/shared_logs.h"
#include "ring/core/entry_store.h"
#include "ring/core/store_clock.h"
#include "ring/core/store_traits.h"
#include "ring/links/lane_context.h"
#include "ring/replication/streams.h"
#include "ring/replication/wan_window.h"

namespace dyno {

class OutboundStreams {
 public:
  OutboundStreams(const LaneContext& lane, Streams& streams, SharedLogs& logs, StoreClock& clock,
                  EntryStore& entries, const StoreTraits& traits)
      : topology_(lane.topology),
        view_(lane.view),
        identity_(lane.identity),
        options_(lane.options),
        number_(lane.number),
        outbox_(lane.outbox),
        streams_(streams),
        logs_(logs),
        clock_(clock),
        entries_(entries),
        traits_(traits) {}

  // `next` is the frame that the peer expects. False: the stream has never reached it.
  [[nodiscard]] bool link_up(Now now, NodeIndex node, uint64_t next, bool takes_hints);
  // The node has got a stream with this epoch, while its link was up.
  void begin(Now now, NodeIndex node);
  void link_down(NodeIndex node);
  void follow_states(Now now, const View& before);

  // Gives a committed entry to the holders that do not keep the group's log: other data centers,
  // and nodes that gain its ranges.
  void ship(const Consensus::Committed& committed);
  // For a message of the kind kAck or kRefused. Requests that wait for a refused frame learn that
  // it was skipped. The result is not valid if the message is broken.
  [[nodiscard]] StreamSender::Acknowledged handle_ack(Now now, NodeIndex node,
                                                      std::string_view body);
  [[nodiscard]] StreamSender::Acknowledged handle_refused(NodeIndex node, std::string_view body);
  [[nodiscard]] Handled handle_clean(NodeIndex node, const PeerMessage& message);

  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const { return next_mark_us_; }

  // Own frames that others cannot apply.
  [[nodiscard]] uint64_t refused_frames() const { return refused_frames_; }

 private:
  [[nodiscard]] bool is_far(NodeIndex node) const {
    return !topology_.same_dc(node, identity_.self);
  }
  void open_window(Now now, NodeIndex node);
  // See WanWindow::update().
  void pace(Now now, NodeIndex node, WanWindow& window, size_t acked_bytes, bool was_full);

  const Topology& topology_;
  const SharedView& view_;
  const Identity& identity_;
  const LaneOptions& options_;
  const uint16_t number_;
  Outbox& outbox_;
  Streams& streams_;
  SharedLogs& logs_;
  StoreClock& clock_;
  EntryStore& entries_;
  const StoreTraits& traits_;
  std::map<NodeIndex, WanWindow> windows_;  // Of the links that are up.
  int64_t next_mark_us_ = 0;
  uint64_t refused_frames_ = 0;
};

}  // namespace dyno
