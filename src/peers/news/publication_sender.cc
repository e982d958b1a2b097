// SPDX-License-Identifier: Apache-2.0
#include "src/peers/news/publication_sender.h"

#include <utility>

#include "engine/base/system_clock.h"
#include "src/peers/news/news_link.h"

namespace dyno {
namespace {

constexpr size_t kPublicationBatchBytes = size_t{256} << 10;
constexpr size_t kPublicationOverheadBytes = 128;  // Of a batch.
// Unacknowledged on one link, ahead of heartbeats and entries of the logs.
constexpr size_t kPublicationWindowBytes = size_t{4} << 20;
constexpr size_t kPublicationBytesMax = size_t{64} << 20;
// By then a node that is cut off has closed its subscribers, and new ones want no old messages.
constexpr int64_t kPublicationsKeptUs = 3000 * kMicrosPerMs;

}  // namespace

void PublicationSender::add(Publications::Kind kind, Published& published) {
  const std::lock_guard lock(mutex_);
  if (waiting_bytes_ > kPublicationBytesMax) {
    ring_.context().channels.note_dropped(1);
    open_batch(Publications::kLostAnything);
    return;
  }
  Batch& batch = open_batch(kind);
  const size_t before = batch.messages.size();
  write_message(MessageKind::kPublished, 0, published, &batch.messages, kSkip);
  ++batch.count;
  waiting_bytes_ += batch.messages.size() - before;
}

void PublicationSender::note_loss(Missed missed) {
  ring_.context().channels.close_listeners(missed, monotonic_us());
  const std::lock_guard lock(mutex_);
  open_batch(missed == Missed::kKeyEvents ? Publications::kLostEvents
                                          : Publications::kLostAnything);
}

void PublicationSender::say_farewell() {
  const std::lock_guard lock(mutex_);
  open_batch(Publications::kFarewell);
}

PublicationSender::Batch& PublicationSender::open_batch(Publications::Kind kind) {
  if (waiting_.empty()) ring_.post([this] { flush(); });
  if (waiting_.empty() || waiting_.back().kind != kind ||
      waiting_.back().messages.size() >= kPublicationBatchBytes) {
    waiting_.push_back({kind});
  }
  return waiting_.back();
}

void PublicationSender::flush() {
  const SharedView view = ring_.view();
  follow(*view);
  std::unique_lock lock(mutex_);
  std::vector<Batch> fresh = std::exchange(waiting_, {});
  waiting_bytes_ = 0;
  lock.unlock();
  const int64_t now_us = monotonic_us();
  for (Batch& batch : fresh) {
    batch.at_us = now_us;
    batch.offset = end_offset_;
    end_offset_ += kPublicationOverheadBytes + batch.messages.size();
    batches_.push_back(std::move(batch));
    if (batches_.back().kind == Publications::kFarewell) farewell_ = last();
  }
  for (auto& [node, reader] : readers_) send_batches(*view, node, reader);
  trim(*view);
}

void PublicationSender::follow(const View& view) {
  const int64_t now_us = monotonic_us();
  for (NodeIndex node = 0; node < view.nodes.size(); ++node) {
    if (node == ring_.self()) continue;
    const auto [found, is_new] = readers_.try_emplace(node);
    Reader& reader = found->second;
    if (is_new) skip_through(reader, first_ - 1);
    const uint32_t former = std::exchange(reader.incarnation, view.nodes[node].incarnation);
    if (former != reader.incarnation) reader.down_us = kNever;
    if (former != reader.incarnation && former != 0) {
      reader.acked = 0;
      skip_through(reader, last());
    }
    reader.down_us = takes_news(ring_, view, node) ? kNever : std::min(reader.down_us, now_us);
    if (reader.down_us < now_us - kPublicationsKeptUs) skip_through(reader, last());
  }
}

void PublicationSender::skip_through(Reader& reader, uint64_t number) {
  if (number < reader.oldest) return;
  reader.oldest = number + 1;
  reader.next = std::max(reader.next, reader.oldest);
  reader.missed_us = number < first_ ? trimmed_us_ : batch_at(number).at_us;
}

void PublicationSender::send_batches(const View& view, NodeIndex node, Reader& reader) {
  if (!takes_news(ring_, view, node)) return;
  for (; reader.next <= last(); ++reader.next) {
    const Batch& batch = batch_at(reader.next);
    if (batch.offset - batch_at(reader.needed()).offset > kPublicationWindowBytes) return;
    if (!offer(node, reader, batch)) return;
    if (ring_.version_of(node) < kPeerVersion3) reader.acked = reader.next;
  }
}

// It goes under the number `reader.next`.
bool PublicationSender::offer(NodeIndex node, const Reader& reader, const Batch& batch) {
  const bool is_for_it = batch.kind != Publications::kEvents || ring_.shares_catalog(node);
  const std::string_view messages = is_for_it ? batch.messages : std::string_view();
  if (ring_.version_of(node) < kPeerVersion3) return ring_.offer(node, messages);
  Publications body{.incarnation = ring_.identity().incarnation,
                    .round = reader.round,
                    .number = reader.next,
                    .oldest = reader.oldest,
                    .missed_ago_us = static_cast<uint64_t>(monotonic_us() - reader.missed_us),
                    .kind = batch.kind,
                    .messages = messages};
  std::string bytes;
  write_message(MessageKind::kPublications, 0, body, &bytes, kSkip);
  return ring_.offer(node, bytes);
}

void PublicationSender::trim(const View& view) {
  uint64_t needed = last() + 1;
  bool is_farewell_heard = farewell_ <= last();
  for (const auto& [node, reader] : readers_) {
    needed = std::min(needed, reader.needed());
    is_farewell_heard &= reader.acked >= farewell_ || !takes_news(ring_, view, node) ||
                         view.nodes[node].state == NodeState::kLeaving;
  }
  if (is_farewell_heard) has_said_farewell_.store(true);
  // The last batch does not count, since one message may be larger than the limit.
  while (!batches_.empty() && (first_ < needed || batches_.back().offset - batches_.front().offset >
                                                      kPublicationBytesMax)) {
    for (auto& [node, reader] : readers_) {
      if (reader.needed() > first_) continue;
      if (reader.next == first_ && takes_news(ring_, view, node)) {
        ring_.context().channels.note_dropped(batches_.front().count);
      }
      skip_through(reader, first_);
    }
    trimmed_us_ = batches_.front().at_us;
    batches_.pop_front();
    ++first_;
  }
}

void PublicationSender::received(NodeIndex from, const PublicationsTaken& taken) {
  const auto found = readers_.find(from);
  if (found == readers_.end() || taken.incarnation != ring_.identity().incarnation) return;
  Reader& reader = found->second;
  if (taken.taker != reader.incarnation || taken.through > last()) return;
  reader.acked = std::max(reader.acked, taken.through);
  reader.next = std::max(reader.next, reader.needed());
  // All batches behind a gap report it.
  if (taken.has_gap && taken.round == reader.round) {
    ++reader.round;
    reader.next = reader.needed();
  }
  const SharedView view = ring_.view();
  send_batches(*view, from, reader);
  trim(*view);
}

void PublicationSender::look(const View& view) {
  follow(view);
  for (auto& [node, reader] : readers_) {
    send_batches(view, node, reader);
    if (reader.acked < last() && takes_news(ring_, view, node)) {
      (void)offer(node, reader, {Publications::kProbe});
    }
  }
  trim(view);
}

}  // namespace dyno
