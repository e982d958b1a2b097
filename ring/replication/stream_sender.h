// SPDX-License-Identifier: Apache-2.0
//
// The sending end of a stream: what one lane of this node originated for one peer, in order.
//
// Frames are numbered from 1 without gaps. They stay in the log until the peer has acknowledged
// them, so the log is both the queue of a slow peer and the hint for an absent one. What memory has
// no room for waits on a shelf (hint_shelf.h). If that has none either, or loses frames, the log
// collapses: the slots of its frames become dirty, the frames are dropped, and the stream continues
// after them. The peer is told, pulls the dirty slots, and confirms that. The same happens to a
// single frame that the peer refuses. While the link is up, one frame that alone exceeds the limit
// of memory does not count towards it. Frames that were on their way at a collapse still fill the
// link, so one frame is sent for each answer until the peer has read them.
//
//   numbers   1 .. acked | first .. sent | .. loaded | .. last
//   always    first <= sent + 1 <= loaded + 1; memory holds first to loaded, the shelf the rest
//
// Frames are sent by fill(), or taken one by one to be sent through a gateway (gateways.h). The
// peer cannot tell the difference, and frames that get lost there are sent again after rewind().
//
// A peer that does not know the stream (it is new, or lost its memory) gets it from frame 1, if no
// frame was sent or dropped yet and the peer was always waited for. Otherwise all slots are dirty
// for it. It may still get the frames that were never sent: they are what a node that restarts from
// its disk has missed. No mark has covered them, so no node has forgotten a removal that came after
// them (frontier.h). That does not hold for frames that were sent and are not acknowledged.
//
// A mark (Batch::watermark) is sent after all frames that it covers, and never while slots are
// dirty: the peer is not complete until it has pulled them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/frame.h"
#include "ring/core/slot_set.h"
#include "ring/replication/hint_shelf.h"

namespace dyno {

struct StreamLimits {
  size_t log_bytes_max = size_t{64} << 20;     // In memory.
  size_t window_bytes_max = size_t{4} << 20;   // Sent and not acknowledged.
  size_t batch_bytes_max = size_t{256} << 10;  // Of one message, unless a single frame is larger.
  ShelfLimits shelf = {};
};

class StreamSender {
 public:
  static constexpr size_t kNoLimit = std::numeric_limits<size_t>::max();

  // The peer is done with the frames up to `through`. Those from `first` on it has now applied, and
  // they count towards a quorum.
  struct Acknowledged {
    bool valid = false;  // False: the ack is broken, or names frames that were never sent.
    uint64_t first = 1;
    uint64_t through = 0;
    size_t window_bytes = 0;         // What it has freed of the window.
    std::vector<uint64_t> unmerged;  // Those of which the peer has to pull a key.
  };

  explicit StreamSender(const StreamLimits& limits, HintDisk* disk = nullptr)
      : limits_(limits), shelf_(limits.shelf, disk) {}

  // Queues a frame and returns its number. `order`: see OrderedFrame.
  uint64_t append(SharedFrame frame, uint64_t order = 0);
  // Everything that this lane originated up to `watermark` was appended, and this node is complete
  // up to `published` (frontier.h). Replaces the previous mark, unless that only waits for its
  // frames: behind a queue that never empties, none would be sent.
  void set_mark(Stamp watermark, Stamp published);

  // The link is up and the peer expects frame `next` (Hello::next). False if that is impossible,
  // because the frames before it were never sent. `keeps_hints`: for a new process of the peer.
  [[nodiscard]] bool link_up(uint64_t next, bool keeps_hints = false);
  void link_down();
  // For when other nodes may have removed what was appended so far, and forgotten it, as when
  // nobody has waited for the peer. None of it is sent, and all slots are dirty.
  void begin_anew() {
    if (last() != 0) start_over();
  }
  // The peer has to pull these tokens' slots, whose writes no frame can bring.
  void skip(std::span<const Token> tokens) {
    collapse();
    dirty_.insert_tokens(tokens);
  }
  [[nodiscard]] Acknowledged acknowledge(const Ack& ack);
  // The peer will never apply this frame, and has applied all before it. The slots of the frame
  // become dirty. The frames that this acknowledges count as skipped: they lie before `first`.
  [[nodiscard]] Acknowledged refused(uint64_t number);
  // The peer has pulled the dirty slots of that epoch.
  void clean(uint64_t epoch);

  // Sends no more than this ahead of the acks, if it is less than the limit (wan_window.h).
  void set_window(size_t bytes) { paced_bytes_ = bytes; }

  // Brings frames back from the shelf, as far as they will be sent soon. Called in every turn.
  void load();
  // True if fill() would send something.
  [[nodiscard]] bool has_work() const {
    return link_is_up_ && (reset_due_ || may_send() || may_mark());
  }
  // Appends the messages that may be sent at present, about `bytes_max` bytes and at least one
  // message. False if there are none.
  bool fill(std::string* out, size_t bytes_max = kNoLimit);

  struct Mark {
    Stamp watermark = 0;
    Stamp published = 0;
  };
  // The link is up, and only frames and marks must be sent. They may take another route than a
  // reset once the peer is known to have that: it has acknowledged a frame behind it.
  [[nodiscard]] bool is_plain() const {
    return link_is_up_ && !reset_due_ && (dirty_.empty() || first_ > reset_at_);
  }
  // The next frame that may be sent; null: none at present. take_next() counts it as sent.
  [[nodiscard]] const OrderedFrame* next_unsent() const;
  // The same beyond set_window(), for a frame that crosses the line anyway.
  [[nodiscard]] const OrderedFrame* next_to_share() const;
  void take_next();
  // How much older the next frame is than the last one in memory. REQUIRES: there is one to send.
  [[nodiscard]] int64_t unsent_ms() const {
    return stamp_ms(log_.back().frame->stamp) - stamp_ms(log_[sent_ + 1 - first_].frame->stamp);
  }
  // Frames wait for room in the window.
  [[nodiscard]] bool is_backed_up() const { return sent_ < loaded() && room_bytes() == 0; }
  // Whether memory has the frame with that OrderedFrame::order.
  [[nodiscard]] bool holds(uint64_t order) const {
    return std::ranges::binary_search(log_, order, {}, &OrderedFrame::order);
  }
  // The mark, if it is due and all its frames are sent.
  [[nodiscard]] std::optional<Mark> take_mark();
  // Everything that was sent and not acknowledged must be sent again.
  void rewind();

  [[nodiscard]] uint64_t sent() const { return sent_; }
  [[nodiscard]] uint64_t last() const { return loaded() + shelf_.size(); }
  [[nodiscard]] uint64_t acked() const { return first_ - 1; }
  // Those of the frames after acked(). A frame may have many (joined_frames.h).
  [[nodiscard]] uint64_t writes() const { return writes_; }
  // Once this has reached a stamp, the peer has the writes of all frames that were appended before
  // the node's clock reached it. `watermark` as in set_mark(). 0: the peer is away, or has dirty
  // slots.
  [[nodiscard]] Stamp applied(Stamp watermark) const;
  // The OrderedFrame::order up to which the peer has all its frames, if `last_order` is the lane's
  // last. None while its acks do not tell: it is away, has to pull, or cannot write its disk.
  [[nodiscard]] std::optional<uint64_t> applied_order(uint64_t last_order) const;
  [[nodiscard]] size_t log_bytes() const { return log_bytes_ + shelf_.memory_bytes(); }
  // The streams of a lane share frames. The sum of this over all of them is the memory that they
  // take; for one alone it may be negative.
  [[nodiscard]] int64_t share_bytes() const;
  [[nodiscard]] size_t disk_bytes() const { return shelf_.disk_bytes(); }
  // Frees them, by a collapse.
  void leave_disk() {
    if (disk_bytes() != 0) collapse();
  }
  [[nodiscard]] const SlotSet& dirty() const { return dirty_; }
  // The peer's last ack counted for no quorum, because its disk failed.
  [[nodiscard]] bool is_unlogged() const { return is_unlogged_; }
  [[nodiscard]] uint64_t collapses() const { return collapses_; }
  [[nodiscard]] std::string describe() const;

 private:
  // After each refused frame the next ones take another round trip. So beyond this number, the
  // whole log is skipped at once.
  static constexpr int kRefusedMax = 16;
  // A peer may ask for frames that were dropped until it has the reset that says so. One that goes
  // on asking would be sent the later ones for ever, so its link is closed: the next begins anew.
  static constexpr int kFutileGapsMax = 256;
  [[nodiscard]] static size_t writes_in(const Frame& frame) {
    return std::max<size_t>(frame.tokens.size(), 1);
  }
  // What a frame costs in the window, and what it takes in memory.
  [[nodiscard]] static size_t cost_of(const Frame& frame) { return frame.bytes.size() + 64; }
  [[nodiscard]] static size_t memory_of(const Frame& frame);
  [[nodiscard]] size_t window_bytes_max() const {
    if (stalled_at_ == 0) return limits_.window_bytes_max;
    return has_probed_ ? 0 : 1;
  }
  [[nodiscard]] size_t room_bytes() const {
    const size_t window = std::min(window_bytes_max(), paced_bytes_);
    return window - std::min(window, window_bytes_);
  }
  [[nodiscard]] bool may_send() const { return sent_ < loaded() && room_bytes() != 0; }
  [[nodiscard]] bool may_mark() const;
  // The peer is there, and lacks no frame before the first one in memory.
  [[nodiscard]] bool is_at_front() const {
    return link_is_up_ && dirty_.empty() && (!log_.empty() || shelf_.empty());
  }
  [[nodiscard]] uint64_t loaded() const { return first_ + log_.size() - 1; }
  void push_back(OrderedFrame entry);
  void drop_front();
  void collapse();
  void start_over();
  void resume();
  void write_batch(std::string* out, size_t bytes_max);

  const StreamLimits limits_;
  std::deque<OrderedFrame> log_;
  HintShelf shelf_;
  uint64_t first_ = 1;       // Number of the log's front.
  uint64_t sent_ = 0;        // Number of the last frame that counts as sent.
  uint64_t reached_ = 0;     // The largest value of sent_ so far.
  uint64_t last_hint_ = 0;   // The last frame that resume() kept.
  uint64_t reset_at_ = 0;    // The first frame behind the last reset.
  uint64_t stalled_at_ = 0;  // The last frame on its way at a collapse; 0: the peer has read it.
  uint64_t writes_ = 0;
  size_t log_bytes_ = 0;
  int64_t share_bytes_ = 0;
  size_t oversized_bytes_ = 0;  // Those of log_bytes_ of a frame that exceeds the limit.
  size_t window_bytes_ = 0;     // Of frames first to sent.
  size_t paced_bytes_ = kNoLimit;
  bool link_is_up_ = false;
  // The one frame has collapsed too, and the peer has not answered since.
  bool has_probed_ = false;
  bool is_unlogged_ = false;
  Lacking lacking_;         // As of the last ack.
  bool reset_due_ = false;  // The peer must be told where the stream continues.
  SlotSet dirty_;
  uint64_t epoch_ = 0;  // Of dirty_.
  Stamp watermark_ = 0;
  Stamp published_ = 0;
  uint64_t marked_ = 0;  // The last frame that the mark covers.
  bool mark_due_ = false;
  uint64_t collapses_ = 0;
  int refused_ = 0;      // Refused frames since the slots were last clean.
  int futile_gaps_ = 0;  // In a row.
};

}  // namespace dyno
