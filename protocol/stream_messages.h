// SPDX-License-Identifier: Apache-2.0
//
// The bodies of the messages that carry writes to replicas: batch, ack, reset, relay.
// peer_message.h has their grammar.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace dyno {

struct StreamFrame {
  uint64_t stamp = 0;  // The smallest stamp in the frame.
  std::string_view bytes;
  void visit(auto& codec) { codec(stamp, bytes); }
};

// Successive frames of a stream, starting with number `first`. The mark says up to which stamps the
// stream and its node are complete: see ring/repair/completeness/frontier.h. It becomes true once
// all frames before first + frames.size() are applied.
struct Batch {
  uint64_t first = 0;
  std::vector<StreamFrame> frames;
  bool has_mark = false;
  uint64_t watermark = 0;
  uint64_t published = 0;
  void visit(auto& codec) { codec(first, frames, has_mark, watermark, published); }
};

// An applied frame that lost to a later write the receiver already had. `stamp` is the stamp of
// that write, or of the latest if there are several.
struct DominatedFrame {
  // In place of a stamp: the receiver has to pull a key of the frame. That changes a part of a
  // string which it does not have, or extends a deadline at which it has dropped the data.
  static constexpr uint64_t kUnmerged = 1;

  uint64_t number = 0;
  uint64_t stamp = 0;
  void visit(auto& codec) { codec(number, stamp); }
};
struct Ack {
  uint64_t through = 0;  // All frames up to this one are applied.
  bool gap = false;      // Frames are missing: send again from through + 1.
  std::vector<DominatedFrame> dominated;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(through, gap, dominated);
    codec.rest(extensions);
  }
};
// The tag 128 of an ack is retired.
// Extension of an ack: the frames are in memory only, although they should be on disk.
inline constexpr uint8_t kUnloggedTag = 129;
struct Unlogged {
  bool is_unlogged = false;
  void visit(auto& codec) { codec(is_unlogged); }
};
// Extension of an ack: the acceptor has yet to pull keys for frames of the dialer. See
// ring/coordinator/lacking_keys.h.
inline constexpr uint8_t kLackingTag = 130;
struct Lacking {
  uint64_t oldest = UINT64_MAX;  // The first of their stamps.
  bool operator==(const Lacking&) const = default;
  void visit(auto& codec) { codec(oldest); }
};

// The acceptor can never apply the frame after the last acknowledged one. It accepts nothing more
// of the stream until a reset says where the stream continues and marks the frame's slots dirty.
struct RefusedFrame {
  uint64_t number = 0;
  std::string_view reason;
  void visit(auto& codec) { codec(number, reason); }
};

// The stream continues at `next`. The frames skipped before it will not be sent; the receiver pulls
// the keys of the dirty slots instead. `epoch` numbers the sets of dirty slots.
struct Reset {
  uint64_t next = 0;
  uint64_t epoch = 0;
  std::string_view dirty;  // One bit per slot, low bits first, 2048 bytes; empty: all slots.
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(next, epoch, dirty);
    codec.rest(extensions);
  }
};
// Extension of a reset: the frames up to this number were kept for an earlier process of the
// receiver, and follow. It has less to pull once it has applied them.
inline constexpr uint8_t kHintsTag = 128;
struct Hints {
  uint64_t last = 0;
  void visit(auto& codec) { codec(last); }
};
// The receiver has pulled the dirty slots of that epoch.
struct Clean {
  uint64_t epoch = 0;
  void visit(auto& codec) { codec(epoch); }
};

// Batches for several nodes of the acceptor's data center, which passes them on, so that frames
// they share cross the distance once. The streams are the dialer's, of this link's lane.
struct RelayTarget {
  uint16_t node = 0;
  uint64_t first = 0;  // As Batch::first, counting only the frames for this target.
  bool has_mark = false;
  uint64_t watermark = 0;
  uint64_t published = 0;
  void visit(auto& codec) { codec(node, first, has_mark, watermark, published); }
};
struct RelayFrame {
  uint64_t stamp = 0;
  uint64_t targets = 0;  // One bit per target, lowest bit first.
  std::string_view bytes;
  void visit(auto& codec) { codec(stamp, targets, bytes); }
};
struct Relay {
  std::vector<RelayTarget> targets;  // 64 at most.
  std::vector<RelayFrame> frames;
  void visit(auto& codec) { codec(targets, frames); }
};
// A batch that was passed on. Its stream belongs to `origin`, not to the dialer.
struct Relayed {
  uint16_t origin = 0;
  uint32_t incarnation = 0;
  uint16_t lane = 0;
  Batch batch;
  void visit(auto& codec) { codec(origin, incarnation, lane, batch); }
};
// The gateway has no link to this node and dropped the batch for it.
struct Unrelayed {
  uint16_t node = 0;
  void visit(auto& codec) { codec(node); }
};

}  // namespace dyno
