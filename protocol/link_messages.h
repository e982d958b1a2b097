// SPDX-License-Identifier: Apache-2.0
//
// The bodies of the messages by which nodes meet and watch each other: hello, heartbeat, addresses.
// peer_message.h has their grammar.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "protocol/peer_version.h"

namespace dyno {

// Reads as "DYNO" in a dump.
inline constexpr uint32_t kPeerMagic = 0x4f4e5944;

// Bits of Hello::flags. See PeerTraits. The other bits of the lowest 16 are retired.
inline constexpr uint64_t kTakesHints = 32;
inline constexpr uint64_t kKeepsCatalog = 1024;

// The dialer's first message on a link. The acceptor answers with the same struct as a kWelcome, or
// with a kRefusal.
struct Hello {
  uint32_t magic = kPeerMagic;
  uint16_t version = kPeerVersion;
  std::string_view cluster;
  uint8_t hash_kind = 0;  // TokenHash
  uint64_t hash_seed = 0;
  std::string_view dc;
  std::string_view rack;
  std::vector<uint32_t> tokens;
  uint32_t incarnation = 0;
  uint16_t lane = 0;   // The dialer's lane that this link and its stream belong to.
  uint16_t lanes = 1;  // How many lanes the sender has.
  uint64_t topology = 0;
  uint64_t flags = 0;
  // In a welcome: the number of the frame that the acceptor expects next in the stream of this
  // incarnation and lane of the dialer; 0: it does not know the stream.
  uint64_t next = 0;
  std::string_view extensions;  // See append_extension().

  void visit(auto& codec) {
    codec(magic, version, cluster, hash_kind, hash_seed, dc, rack, tokens);
    codec(incarnation, lane, lanes, topology, flags, next);
    codec.rest(extensions);
  }
};

// Extension of a hello and a welcome: distinguishes processes that claim to be the same node.
inline constexpr uint8_t kClaimTag = 128;
struct Claim {
  uint64_t draw = 0;      // Random, not 0. Decides between equal incarnations.
  std::string_view host;  // Where the process listens. Empty: at the host it dials from.
  uint16_t port = 0;
  std::string_view listed_host;  // Its address in its own configuration; port 0: none.
  uint16_t listed_port = 0;
  void visit(auto& codec) { codec(draw, host, port, listed_host, listed_port); }
};

// Extension of a hello and a welcome: PeerTraits::ring_version. The tag 129 is retired.
inline constexpr uint8_t kRingVersionTag = 181;
struct ToldVersion {
  uint16_t version = 0;
  void visit(auto& codec) { codec(version); }
};

// Extension of a hello and a welcome: where the sender serves clients.
inline constexpr uint8_t kServesTag = 130;
struct Serves {
  std::string_view host;  // Empty: the host it dials from.
  uint16_t port = 0;      // 0: no port known to others.
  uint16_t tls_port = 0;  // 0: none.
  void visit(auto& codec) { codec(host, port, tls_port); }
};

// Likewise: the sender's port that answers only as a Sentinel, at the host of Serves.
inline constexpr uint8_t kSentinelTag = 180;
struct SentinelPort {
  uint16_t port = 0;
  void visit(auto& codec) { codec(port); }
};

struct Refusal {
  std::string_view reason;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(reason);
    codec.rest(extensions);
  }
};

// Extension of a refusal because of a different list of nodes: whether the acceptor serves.
inline constexpr uint8_t kHasDataTag = 128;
struct HasData {
  bool has_data = false;
  void visit(auto& codec) { codec(has_data); }
};

// Sent every 100 ms on lane 0 by the dialer; the acceptor answers with the same struct.
struct Heartbeat {
  uint64_t number = 0;
  int64_t sent_us = 0;  // The dialer's own clock; the answer returns it unchanged.
  int64_t unix_ms = 0;  // The sender's wall clock.
  uint64_t stamp = 0;   // The sender's hybrid clock.
  uint8_t state = 0;    // ring/core/view.h: NodeState
  // The sender's: see ring/repair/completeness/completeness.h.
  uint64_t complete = 0;
  uint64_t sound = 0;
  uint64_t horizon = 0;
  std::string_view extensions;  // See append_extension().

  void visit(auto& codec) {
    codec(number, sent_us, unix_ms, stamp, state, complete, sound, horizon);
    codec.rest(extensions);
  }
};

// Extension of the answer to a heartbeat: nodes that the sender has not heard from for long, and
// those of them that an operator has given up. See ring/membership/absence.h.
inline constexpr uint8_t kMissingTag = 128;
struct Missing {
  std::vector<uint16_t> nodes;
  std::vector<uint16_t> ordered;
  void visit(auto& codec) { codec(nodes, ordered); }
};

// Extension of the answer to a heartbeat: of which nodes' horizons `horizon` is the largest, unless
// it is the sender's own. See ring/repair/completeness/completeness.h.
inline constexpr uint8_t kHorizonsTag = 129;
struct NodeHorizon {
  uint16_t node = 0;
  uint64_t horizon = 0;
  void visit(auto& codec) { codec(node, horizon); }
};
struct Horizons {
  std::vector<NodeHorizon> nodes;
  void visit(auto& codec) { codec(nodes); }
};

// Extension of the answer to a heartbeat: when the sender's data began from nothing. See
// ring/repair/completeness/completeness.h.
inline constexpr uint8_t kBirthTag = 132;  // 131 is retired.
struct Birth {
  uint64_t stamp = 0;
  void visit(auto& codec) { codec(stamp); }
};

// Extension of a heartbeat and its answer: writes between two stamps that may be left only at a
// node which is away. See ring/repair/completeness/gaps.h.
inline constexpr uint8_t kGapsTag = 133;
struct Gap {
  // As `until`: no report of it is outdated. The largest value is an end that is yet to come.
  static constexpr uint64_t kEndless = UINT64_MAX - 1;

  uint16_t node = 0;
  uint64_t from = 0;
  uint64_t until = 0;
  void visit(auto& codec) { codec(node, from, until); }
  bool operator==(const Gap&) const = default;
};
struct GapList {
  std::vector<Gap> gaps;
  void visit(auto& codec) { codec(gaps); }
  bool operator==(const GapList&) const = default;
};
// Both, as a node keeps them with its data.
struct Lineage {
  uint64_t born = 0;
  GapList gaps;
  // The data was complete up to this stamp at most when the node last began to drop it. Not 0
  // either if the node has ever been short of data that it knew of.
  uint64_t dropped = 0;
  bool was_stale = false;  // It has really dropped data, and not just been short of some.
  bool operator==(const Lineage&) const = default;
};

// Extension of the answer to a heartbeat: the sender has all writes of its data center up to this
// stamp. See ring/coordinator/leases.h.
inline constexpr uint8_t kKnownNearTag = 134;
struct KnownNear {
  uint64_t stamp = UINT64_MAX;  // A node that does not tell is not waited for.
  void visit(auto& codec) { codec(stamp); }
};

// Extension of the answer to a heartbeat: a later horizon would make the sender stale. See rule 16
// of ring/repair/completeness/completeness.h.
inline constexpr uint8_t kSoundUntilTag = 135;
struct SoundUntil {
  uint64_t stamp = UINT64_MAX;
  void visit(auto& codec) { codec(stamp); }
};

// Extension of the answer to a heartbeat: the latest changes of the consistency levels that the
// sender knows. See ring/core/shared_level.h.
inline constexpr uint8_t kLevelsTag = 130;
struct LevelChanges {
  uint64_t read = 0;
  uint64_t write = 0;
  void visit(auto& codec) { codec(read, write); }
};

// Extension of a heartbeat and its answer: the sender's part in the choice of primaries, as far as
// the receiver is concerned. See ring/membership/primacy.h.
inline constexpr uint8_t kPrimaryTag = 136;
struct PrimaryReport {
  static constexpr uint64_t kRunning = UINT64_MAX;

  bool is_candidate = false;
  bool is_preferred = false;  // Its rack is ring.primary_rack.
  bool yields = false;
  bool is_urgent = false;  // In a heartbeat: requests wait for a primary.
  // What it has run as the primary of keys that both own has no later stamp; 0: nothing.
  uint64_t ran_until = 0;
  void visit(auto& codec) { codec(is_candidate, is_preferred, yields, is_urgent, ran_until); }
};

// Extension of a heartbeat, in large rings. See ring/membership/heartbeat_pace.h.
inline constexpr uint8_t kPaceTag = 152;
struct Pace {
  bool is_sparse = false;  // The sender asks seldom, and its other lanes dial on demand.
  bool has_news = false;   // The receiver should ask now.
  void visit(auto& codec) { codec(is_sparse, has_news); }
};

// Where the acceptor has reached nodes, and as which processes. Sent with the flag kSkip, after the
// answer to a heartbeat.
struct NodeAddress {
  uint16_t node = 0;
  uint32_t incarnation = 0;
  uint64_t draw = 0;
  std::string_view host;
  uint16_t port = 0;
  std::string_view listens_host;  // From the process's Claim; port 0: it made none.
  uint16_t listens_port = 0;
  void visit(auto& codec) {
    codec(node, incarnation, draw, host, port, listens_host, listens_port);
  }
};
struct Addresses {
  std::vector<NodeAddress> nodes;
  void visit(auto& codec) { codec(nodes); }
};

}  // namespace dyno
