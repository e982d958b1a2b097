// SPDX-License-Identifier: Apache-2.0
//
// Sends what several nodes of another data center need over the distance only once: to one of them,
// the gateway, which passes it on. Part of a lane.
//
// The streams themselves do not change: each is numbered for its peer, which acknowledges it on its
// own link. Only the frames take another route, so a gateway keeps nothing and promises nothing. A
// stream can leave its gateway at any time, and continues from what its peer has acknowledged.
//
// A stream uses the gateway while its own link is up, it has only frames and marks to send, and at
// least one other stream uses the gateway too. This node, the gateway and the peer must also have
// the same number of lanes, so that the gateway's link of a lane ends at the peer's lane that has
// the stream. Otherwise the stream is sent directly.
//
// A frame goes when the window of any stream has room for it, and then for all that are as far:
// their acks arrive at different times, and would otherwise make it cross once for each. Streams
// that have come apart take the line several times, and on a full line would never meet again. So
// one that is kLateMs behind anyway waits for those that are up to a window further behind.
//
// Each change of route sends all unacknowledged frames again, and a line that is full looks much
// like a node that fails. So a gateway is kept for as long as it works. It has *stalled* when a
// stream gets no ack for kStuckUs and its own gets none either, or for half as long while it is
// down; then another takes its place, if there is one that has not stalled lately. The
// preferred one gets its place back when nothing is on its way, or after kReturnUs.
//
// A stream is sent directly for kDirectUs when the gateway has no link to the peer, and when the
// peer alone acknowledges nothing for kStuckUs; in that case also until the peer does. So is one
// that has had no frame for kStuckUs: marks get no ack, so nothing would show that they are lost.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/replication/stream_sender.h"
#include "ring/replication/streams.h"

namespace dyno {

struct GatewayCounts {
  uint64_t frames = 0;  // Sent to gateways.
  uint64_t copies = 0;  // What they replaced: one frame for each peer.
  uint64_t left = 0;    // Streams that left a gateway.
};

class Gateways {
 public:
  static constexpr size_t kTargetsMax = 64;  // Streams that share a gateway.
  static constexpr int64_t kStuckUs = 1000 * kMicrosPerMs;
  static constexpr int64_t kDirectUs = 5000 * kMicrosPerMs;
  static constexpr int64_t kReturnUs = 30'000 * kMicrosPerMs;
  static constexpr int64_t kLateMs = 2000;

  Gateways(const Topology& topology, NodeIndex self, uint16_t lane, uint16_t lanes,
           const StreamLimits& limits, Streams& streams);

  // This lane's own link to the node.
  // As its welcome says.
  void link_up(NodeIndex node, uint16_t lanes);
  void link_down(NodeIndex node);
  // The gateway could not pass on what was for this node.
  void refused(Now now, NodeIndex gateway, NodeIndex node);
  void set_view(SharedView view);
  void handle_timeout(Now now);

  // Chooses the route of every stream, and appends what can be sent through gateways. `rooms`: how
  // many bytes each data center may get, plus at most one frame; what was appended is subtracted.
  // Half is left if a direct stream needs it, and all after a frame that has left nothing. Empty:
  // no limit.
  void fill(std::map<NodeIndex, std::string>* to_nodes, std::span<int64_t> rooms = {});
  // The last fill() chose a gateway for the stream to this node: do not send it directly.
  [[nodiscard]] bool carries(NodeIndex node) const;

  [[nodiscard]] const GatewayCounts& counts() const { return counts_; }

  // Another epoch is installed, and the streams have followed it.
  void follow(const Topology& topology);

 private:
  struct Peer {
    bool able = false;  // Its link is up, and it has as many lanes.
    NodeIndex gateway = kNoNode;
    int64_t direct_until_us = 0;
    int64_t avoid_until_us = 0;  // It has stalled as a gateway, and becomes none until then.
    // Since when `acked` has not changed while frames are unacknowledged; -1: all are acknowledged.
    int64_t waits_since_us = -1;
    uint64_t acked = 0;
    int64_t routed_us = 0;  // When `gateway` last changed.
    int64_t busy_us = 0;    // When it last had frames.
    bool is_stuck = false;  // It has left its gateway for that, and `acked` is still the same.
  };

  [[nodiscard]] NodeIndex choose(const std::vector<NodeIndex>& nodes) const;
  [[nodiscard]] bool is_down(NodeIndex node) const;
  [[nodiscard]] int64_t waited_us(NodeIndex node) const;
  [[nodiscard]] bool is_idle(NodeIndex node) const;
  [[nodiscard]] bool is_eligible(NodeIndex node) const;
  void set_way(NodeIndex node, NodeIndex gateway);
  bool write_relay(const std::vector<NodeIndex>& targets, size_t bytes_max, std::string* out);
  // The stream that has room for the earliest frame; null if that has to wait, or there is none.
  [[nodiscard]] const StreamSender* leader(const std::vector<NodeIndex>& targets) const;
  void take_frames(const std::vector<NodeIndex>& targets, size_t bytes_max, Relay* relay);

  const NodeIndex self_;
  const uint16_t lane_;
  const uint16_t lanes_;
  const StreamLimits limits_;
  Streams& streams_;
  SharedView view_;
  std::vector<std::vector<NodeIndex>> far_;  // By data center, except this one: nodes with streams.
  std::map<NodeIndex, Peer> peers_;          // Those of far_.
  std::vector<bool> owes_turn_;              // By data center: to its direct streams.
  int64_t now_us_ = 0;
  GatewayCounts counts_;
};

}  // namespace dyno
