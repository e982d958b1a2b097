// SPDX-License-Identifier: Apache-2.0
//
// The receiving end of a stream: what one lane of one incarnation of a peer originated for this
// node (stream_sender.h). Every frame is returned once, in order: duplicates are dropped by their
// number, and frames after a gap are requested again. The receiver outlives the link, so a new link
// continues where the old one broke.
//
// A frame that can never be applied is refused. Its sender then sends a reset, which says that the
// stream continues after the frame, and which slots to pull instead. Until then the receiver
// accepts nothing more.
//
// Where writes wait for the disk, so do acks. A disk that fails holds up no stream: the acks then
// say that they count for no quorum.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/log_disk.h"
#include "ring/core/slot_set.h"

namespace dyno {

class StreamReceiver {
 public:
  struct Mark {
    Stamp watermark = 0;
    Stamp published = 0;
  };
  struct NumberedFrame {
    uint64_t number = 0;
    StreamFrame frame;
  };

  // For a welcome: the number expected next, 0 before the first frame or reset.
  [[nodiscard]] uint64_t next() const { return is_known_ ? next_ : 0; }
  // A refused frame comes again on a new link, unless its sender has received the refusal.
  void link_up();

  // Takes a batch and returns the frames that must be applied next, in order. Call applied() after
  // each, before anything else of this stream is passed in. Frames that are not applied come again.
  [[nodiscard]] std::vector<NumberedFrame> receive(const Batch& batch);
  void applied(uint64_t number);
  // Instead of applied(). False if this frame was refused before.
  bool refuse(uint64_t number, std::string_view reason);
  // A key of the frame has to be pulled.
  void note_unmerged(uint64_t number) { dominated_.push_back({number, DominatedFrame::kUnmerged}); }
  // Comes with each ack. A change is worth one of its own.
  void set_lacking(Lacking lacking) {
    if (std::exchange(lacking_, lacking) != lacking && is_known_) ack_due_ = true;
  }

  // False if the reset is invalid: the link must be closed.
  [[nodiscard]] bool reset(const Reset& reset);
  // The slots that must be pulled from the peer before the stream is complete again. A pull covers
  // one epoch; cleaned() returns whether that was the latest, in which case the peer must be told.
  [[nodiscard]] const SlotSet& dirty() const { return dirty_; }
  [[nodiscard]] uint64_t epoch() const { return epoch_; }
  [[nodiscard]] bool cleaned(uint64_t epoch);
  // Frames that were kept for this node's earlier process are still to come.
  [[nodiscard]] bool awaits_hints() const { return next_ <= last_hint_; }

  // The latest mark, if all frames that it covers are applied. Returned once.
  [[nodiscard]] std::optional<Mark> take_mark();
  // The next ack to send, if any; valid until the next call. `log` may be null.
  [[nodiscard]] std::optional<Ack> take_ack(LogDisk* log = nullptr);
  // What must be refused after all acks. Returned once; valid until the next refuse().
  [[nodiscard]] std::optional<RefusedFrame> take_refusal();
  [[nodiscard]] std::string describe() const;

 private:
  // Beyond so many acks that wait for the disk, the next one covers more frames.
  static constexpr size_t kHeldAcksMax = 64;
  struct HeldAck {
    LogPosition logged = 0;
    Ack ack;
    Lacking lacking;
  };

  bool is_known_ = false;
  uint64_t next_ = 1;
  SlotSet dirty_;
  uint64_t epoch_ = 0;
  uint64_t last_hint_ = 0;
  bool ack_due_ = false;
  bool was_unlogged_ = false;  // The last ack.
  bool gap_ = false;
  bool is_stopped_ = false;   // By a refusal.
  bool refusal_due_ = false;  // Of `refused_`.
  uint64_t refused_ = 0;      // The last frame that was refused.
  std::string refusal_;       // Why.
  std::vector<DominatedFrame> dominated_;
  Lacking lacking_;
  std::deque<HeldAck> held_acks_;
  std::string ack_extensions_;
  std::optional<Mark> mark_;
  uint64_t mark_end_ = 0;  // The mark covers the frames before this number.
};

}  // namespace dyno
