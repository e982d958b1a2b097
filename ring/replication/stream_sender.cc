// SPDX-License-Identifier: Apache-2.0
#include "ring/replication/stream_sender.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "protocol/peer_codec.h"
#include "ring/core/allocated_bytes.h"
#include "ring/core/planted_fault.h"

namespace dyno {

size_t StreamSender::memory_of(const Frame& frame) {
  constexpr size_t kCountsBytes = 16;  // Of the shared pointer.
  return allocated_bytes(sizeof(frame) + kCountsBytes) +
         allocated_bytes(frame.bytes.capacity() + 1) +
         allocated_bytes(frame.tokens.capacity() * sizeof(Token)) + sizeof(OrderedFrame);
}

int64_t StreamSender::share_bytes() const {
  return share_bytes_ + static_cast<int64_t>(shelf_.memory_bytes());
}

uint64_t StreamSender::append(SharedFrame frame, uint64_t order) {
  const size_t bytes = memory_of(*frame);
  writes_ += writes_in(*frame);
  const bool is_oversized = bytes > limits_.log_bytes_max;
  if (is_oversized && link_is_up_ && shelf_.empty() && oversized_bytes_ == 0) {
    oversized_bytes_ = bytes;
  }
  if (shelf_.empty() && log_bytes_ + bytes <= limits_.log_bytes_max + oversized_bytes_) {
    push_back({order, std::move(frame)});
  } else if (is_oversized) {
    // It could never be loaded within the limit.
    push_back({order, std::move(frame)});
    collapse();
  } else if (!shelf_.push({order, std::move(frame)})) {
    collapse();
  }
  return last();
}

void StreamSender::load() {
  while (!shelf_.empty() && link_is_up_ && log_bytes_ <= limits_.log_bytes_max / 2) {
    std::vector<OrderedFrame> frames;
    const HintDisk::Read read = shelf_.pop(&frames);
    if (read == HintDisk::Read::kNotYet) return;
    if (read == HintDisk::Read::kLost) return collapse();
    for (OrderedFrame& entry : frames) push_back(std::move(entry));
  }
}

void StreamSender::set_mark(Stamp watermark, Stamp published) {
  if (watermark == watermark_ && published == published_) return;
  const bool is_queued = mark_due_ && link_is_up_ && sent_ < marked_;
  if (is_queued && published >= published_) return;
  marked_ = last();
  watermark_ = watermark;
  published_ = published;
  mark_due_ = true;
}

bool StreamSender::link_up(uint64_t next, bool keeps_hints) {
  link_is_up_ = true;
  window_bytes_ = 0;
  stalled_at_ = 0;
  futile_gaps_ = 0;
  reset_due_ = is_unlogged_ = has_probed_ = false;
  lacking_ = {};
  mark_due_ = watermark_ != 0;
  sent_ = first_ - 1;
  // Only a reset tells the peer that there are hints to wait for.
  const bool has_hints = last_hint_ != 0 || (keeps_hints && last() != 0);
  if (next == 0 && reached_ == 0 && epoch_ == 0 && !has_hints) {
    // Nothing was ever sent, dropped or skipped: the stream begins with its first frame.
    return true;
  }
  if (next == 0) {
    keeps_hints ? resume() : start_over();
    return true;
  }
  if (next > loaded() + 1) {
    link_is_up_ = false;
    return false;
  }
  if (next < first_) {
    // The missing frames' slots are dirty already, unless the peer lost what it had acknowledged.
    if (dirty_.empty()) start_over();
    reset_due_ = true;
    return true;
  }
  while (first_ < next) drop_front();
  sent_ = first_ - 1;
  // The peer's kClean may have been lost with the link, so it is told again.
  reset_due_ = !dirty_.empty();
  return true;
}

void StreamSender::link_down() {
  link_is_up_ = false;
  sent_ = first_ - 1;
  window_bytes_ = 0;
}

StreamSender::Acknowledged StreamSender::acknowledge(const Ack& ack) {
  Acknowledged result;
  if (!link_is_up_ || ack.through > reached_) return result;
  futile_gaps_ = ack.gap && ack.through < first_ - 1 ? futile_gaps_ + 1 : 0;
  if (futile_gaps_ > kFutileGapsMax) return result;
  Unlogged unlogged;
  Lacking lacking;
  if (!read_extension(ack.extensions, kUnloggedTag, &unlogged) ||
      !read_extension(ack.extensions, kLackingTag, &lacking)) {
    return result;
  }
  result.valid = true;
  if (ack.through >= stalled_at_) stalled_at_ = 0;
  has_probed_ = false;
  is_unlogged_ = unlogged.is_unlogged;
  lacking_ = lacking;
  const bool counts = !unlogged.is_unlogged || is_planted(PlantedFault::kUnloggedCounts);
  result.first = counts ? first_ : ack.through + 1;
  result.through = ack.through;
  for (const DominatedFrame& frame : ack.dominated) {
    // A false ack may name a frame a million times.
    const uint64_t least = result.unmerged.empty() ? first_ : result.unmerged.back() + 1;
    const bool is_new = frame.number >= least && frame.number <= ack.through;
    if (is_new && frame.stamp == DominatedFrame::kUnmerged) result.unmerged.push_back(frame.number);
  }
  while (first_ <= ack.through) {
    // Frames after sent_ had arrived, although they were to be sent again.
    if (first_ <= sent_) result.window_bytes += cost_of(*log_.front().frame);
    drop_front();
  }
  window_bytes_ -= result.window_bytes;
  sent_ = std::max(sent_, first_ - 1);
  if (ack.gap) rewind();
  return result;
}

StreamSender::Acknowledged StreamSender::refused(uint64_t number) {
  Acknowledged result;
  // If the frame was dropped since, its slots are dirty already.
  result.valid = link_is_up_ && number <= first_ && number <= reached_;
  if (!result.valid || number < first_) return result;
  if (++refused_ > kRefusedMax) {
    collapse();
  } else {
    dirty_.insert_tokens(log_.front().frame->tokens);
    drop_front();
    ++epoch_;
    reset_due_ = true;
    rewind();
  }
  result.first = first_;
  result.through = first_ - 1;
  return result;
}

void StreamSender::clean(uint64_t epoch) {
  has_probed_ = false;
  if (epoch != epoch_ || reset_due_) return;
  dirty_.clear();
  refused_ = 0;
  mark_due_ = watermark_ != 0;
}

const OrderedFrame* StreamSender::next_unsent() const {
  return may_send() ? &log_[sent_ + 1 - first_] : nullptr;
}

const OrderedFrame* StreamSender::next_to_share() const {
  const bool may_share = sent_ < loaded() && window_bytes_ < window_bytes_max();
  return may_share ? &log_[sent_ + 1 - first_] : nullptr;
}

void StreamSender::take_next() {
  window_bytes_ += cost_of(*log_[sent_ + 1 - first_].frame);
  reached_ = std::max(reached_, ++sent_);
}

std::optional<StreamSender::Mark> StreamSender::take_mark() {
  if (!may_mark()) return std::nullopt;
  mark_due_ = false;
  return Mark{watermark_, published_};
}

void StreamSender::rewind() {
  sent_ = first_ - 1;
  window_bytes_ = 0;
  mark_due_ = watermark_ != 0;
}

bool StreamSender::fill(std::string* out, size_t bytes_max) {
  if (!link_is_up_) return false;
  size_t before = out->size();
  if (reset_due_) {
    std::string dirty = dirty_.to_bytes();
    std::string extensions;
    Hints hints{last_hint_};
    if (last_hint_ > sent_) append_extension(kHintsTag, hints, &extensions);
    Reset reset{sent_ + 1, epoch_, dirty, extensions};
    write_message(MessageKind::kReset, 0, reset, out);
    reset_due_ = false;
    reset_at_ = reset.next;
  }
  auto left = [&] { return bytes_max - std::min(bytes_max, out->size() - before); };
  while (may_send() && left() > 0) write_batch(out, std::min(left(), room_bytes()));
  if (may_mark()) write_batch(out, 0);
  return out->size() != before;
}

void StreamSender::write_batch(std::string* out, size_t bytes_max) {
  Batch batch;
  batch.first = sent_ + 1;
  size_t bytes = 0;
  bytes_max = std::min(bytes_max, limits_.batch_bytes_max);
  while (sent_ < loaded() && bytes < bytes_max) {
    const Frame& frame = *log_[sent_ + 1 - first_].frame;
    if (bytes != 0 && bytes + cost_of(frame) > bytes_max) break;
    batch.frames.push_back({frame.stamp, frame.bytes});
    bytes += cost_of(frame);
    take_next();
  }
  if (auto mark = take_mark()) {
    batch.has_mark = true;
    batch.watermark = mark->watermark;
    batch.published = mark->published;
  }
  // Avoids copying a large value each time the buffer grows.
  constexpr size_t kLargeBytes = size_t{64} << 10;
  if (bytes > kLargeBytes) out->reserve(out->size() + bytes + bytes / 64 + kLargeBytes);
  write_message(MessageKind::kBatch, 0, batch, out);
}

bool StreamSender::may_mark() const {
  return mark_due_ && sent_ >= marked_ &&
         (dirty_.empty() || is_planted(PlantedFault::kMarksWhileDirty));
}

// Stamps need not increase along the log. But a frame with a stamp above a reading of the clock was
// appended after that reading, behind all frames that were there then.
Stamp StreamSender::applied(Stamp watermark) const {
  if (!is_at_front()) return 0;
  watermark = std::min(watermark, lacking_.oldest - 1);
  return log_.empty() ? watermark : std::min(watermark, log_.front().frame->stamp - 1);
}

std::optional<uint64_t> StreamSender::applied_order(uint64_t last_order) const {
  if (!is_at_front() || is_unlogged_) return std::nullopt;
  return log_.empty() ? last_order : log_.front().order - 1;
}

void StreamSender::drop_front() {
  const Frame& frame = *log_.front().frame;
  const size_t bytes = memory_of(frame);
  writes_ -= writes_in(frame);
  log_bytes_ -= bytes;
  share_bytes_ -= static_cast<int64_t>(--frame.logs == 0 ? bytes : sizeof(OrderedFrame));
  if (bytes == oversized_bytes_) oversized_bytes_ = 0;
  log_.pop_front();
  ++first_;
}

void StreamSender::push_back(OrderedFrame entry) {
  const size_t bytes = memory_of(*entry.frame);
  log_bytes_ += bytes;
  share_bytes_ += static_cast<int64_t>(entry.frame->logs++ == 0 ? bytes : sizeof(OrderedFrame));
  log_.push_back(std::move(entry));
}

void StreamSender::collapse() {
  has_probed_ |= stalled_at_ != 0 && window_bytes_ != 0;
  if (stalled_at_ == 0 && window_bytes_ != 0) stalled_at_ = sent_;
  for (; !log_.empty(); drop_front()) dirty_.insert_tokens(log_.front().frame->tokens);
  if (!is_planted(PlantedFault::kShelfForgotten)) dirty_.merge(shelf_.slots());
  first_ = last() + 1;
  shelf_.clear();
  writes_ = 0;
  oversized_bytes_ = 0;
  window_bytes_ = 0;
  sent_ = first_ - 1;
  reached_ = std::max(reached_, sent_);
  ++epoch_;
  ++collapses_;
  reset_due_ = true;
}

void StreamSender::start_over() {
  collapse();
  dirty_.insert_all();
}

void StreamSender::resume() {
  while (first_ <= reached_) drop_front();
  sent_ = first_ - 1;
  last_hint_ = last();
  dirty_.insert_all();
  ++epoch_;
  reset_due_ = true;
}

std::string StreamSender::describe() const {
  std::string text = "acked " + std::to_string(acked()) + " sent " + std::to_string(sent_) +
                     " last " + std::to_string(last()) + " bytes " + std::to_string(log_bytes_);
  if (!dirty_.empty()) {
    text += " dirty " + std::to_string(dirty_.size()) + " epoch " + std::to_string(epoch_);
  }
  if (!shelf_.empty()) text += " shelved " + std::to_string(shelf_.size());
  if (!link_is_up_) text += " away";
  return text;
}

}  // namespace dyno
