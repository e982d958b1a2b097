// SPDX-License-Identifier: Apache-2.0
//
// What both sides of a link say first, and which processes are refused.
//
// A link begins between nodes with the same document; the one that is behind gets it here.
//
// A place belongs to one process. A younger process gets it at once if it listens where the older
// one did, which was then restarted. From elsewhere, it gets the place only if the older one is
// away, has not begun to serve, or is about to end. What one node has accepted, all accept.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/peer_message.h"
#include "ring/core/note.h"
#include "ring/core/store_clock.h"
#include "ring/links/lane_context.h"

namespace dyno {

// The lane that a link belongs to, from its first bytes; none while more bytes are needed. Bytes
// that are no hello belong to lane 0, which refuses them.
[[nodiscard]] std::optional<uint16_t> hello_lane(std::string_view bytes);

class Handshake {
 public:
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
  static constexpr std::string_view kIsTooOld =
      "a node of Dyno 0.2.0 or earlier: upgrade all nodes to 0.3.0 first, and then to a later "
      "version";

  // The sender of a hello or a welcome.
  struct Sender {
    std::string refusal;       // Empty: it is accepted.
    NodeIndex node = kNoNode;  // May be known even if it is refused.
    PlaceClaim claim;
    ProcessId process;
    PeerTraits traits;
  };

  Handshake(const LaneContext& lane, StoreClock& clock)
      : topology_(lane.topology),
        view_(lane.view),
        identity_(lane.identity),
        number_(lane.number),
        outbox_(lane.outbox),
        clock_(clock) {}

  // `is_ahead`: the peer needs this node's document.
  void write_hello(bool is_ahead, std::string* out) const;
  // `next`: the frame that the stream of that lane is to send.
  void write_welcome(uint64_t id, uint16_t lane, uint64_t next, std::string* out) const;
  void write_refusal(uint64_t id, const Hello& hello, std::string_view why, std::string* out) const;

  // `from` is the host at the other end.
  [[nodiscard]] Sender check(const Hello& hello, std::string_view from) const;
  // Passes the document on to the steward. False: the bytes are none that follows this lane's.
  [[nodiscard]] bool offer_document(std::string_view extensions) const;

 private:
  [[nodiscard]] std::string own_extensions() const;
  [[nodiscard]] Hello own_hello(uint16_t lane, uint64_t next, std::string_view extensions) const;
  [[nodiscard]] std::string check_hello(const Hello& hello, std::string_view from, NodeIndex* node,
                                        PlaceClaim* claim) const;
  [[nodiscard]] std::string check_list(const Hello& hello, NodeIndex* node) const;
  [[nodiscard]] std::string check_place(NodeIndex node, const ProcessId& process,
                                        const PlaceClaim& claim) const;
  [[nodiscard]] std::string check_epoch(const Hello& hello, NodeIndex* node) const;

  const Topology& topology_;
  const SharedView& view_;
  const Identity& identity_;
  const uint16_t number_;
  Outbox& outbox_;
  StoreClock& clock_;
};

}  // namespace dyno
