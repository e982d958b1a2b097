// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/samples.h"

#include <iterator>
#include <utility>
#include <vector>

#include "engine/types/shared/pages.h"
#include "protocol/check.h"

namespace dyno::timeseries {
namespace {

uint64_t sum_of_hashes(std::span<const Sample> samples) {
  uint64_t sum = 0;
  for (const Sample sample : samples) sum += hash_of(sample);
  return sum;
}

}  // namespace

size_t Samples::memory_bytes() const {
  size_t bytes = sealed_.capacity() * sizeof(Chunk) + open_.bytes.capacity();
  for (const Chunk& chunk : sealed_) bytes += chunk.bytes.size();
  return bytes;
}

size_t Samples::chunk_at(Time time) const {
  if (!empty() && open_.times.first <= time) return sealed_.size();
  const auto next = std::ranges::partition_point(
      sealed_, [time](const Chunk& chunk) { return chunk.times.first <= time; });
  return static_cast<size_t>(std::max<ptrdiff_t>(next - sealed_.begin() - 1, 0));
}

Samples::Indexes Samples::overlapping(TimeRange range) const {
  if (empty() || range.empty()) return {};
  Indexes found{chunk_at(range.first), chunk_at(range.last) + 1};
  if (chunk(found.begin).times.last < range.first) ++found.begin;
  return range.last < chunk(0).times.first ? Indexes{} : found;
}

std::span<Sample> Samples::read(size_t index, Block* block) const {
  const Chunk& wanted = chunk(index);
  DYNO_CHECK(!wanted.is_away);
  size_t count = decode_chunk(wanted.bytes, wanted.times.first, block).size();
  if (index == sealed_.size()) (*block)[count++] = last();
  DYNO_CHECK(count == wanted.count);
  return {block->data(), count};
}

TimeRange Samples::in_memory(TimeRange range, Order order) const {
  if (pages_ == nullptr || pages_->away() == 0) return range;
  const auto [begin, end] = overlapping(range);
  for (size_t i = 0; i < end - begin; ++i) {
    const Chunk& next = chunk(order == Order::kForward ? begin + i : end - 1 - i);
    if (!next.is_away) continue;
    if (order == Order::kForward) return {range.first, next.times.first - 1};
    return {next.times.last + 1, range.last};
  }
  return range;
}

uint64_t Samples::count(TimeRange range) const {
  uint64_t count = 0;
  const auto [begin, end] = overlapping(range);
  for (size_t i = begin; i < end; ++i) {
    const Chunk& each = chunk(i);
    if (each.times.within(range) == each.times) {
      count += each.count;
    } else if (!each.is_away) {
      scan(each.times.within(range), Order::kForward, [&count](std::span<Sample> some) {
        count += some.size();
        return true;
      });
    }
  }
  return count;
}

void Samples::encode_last() {
  char bytes[ChunkEncoder::kSampleBytesMax];
  open_.bytes.append(bytes, encoder_.add(last(), bytes));
}

void Samples::seal() {
  encode_last();
  open_.bytes.shrink_to_fit();
  sealed_.push_back(std::exchange(open_, {}));
}

void Samples::append(Sample sample) {
  if (open_.count == kChunkSamplesMax || open_.bytes.size() >= chunk_bytes_) seal();
  if (open_.count == 0) {
    open_.times.first = sample.time;
    encoder_ = ChunkEncoder(sample.time);
  } else {
    encode_last();
  }
  open_.times.last = sample.time;
  last_value_ = sample.value;
  ++open_.count;
  ++size_;
}

void Samples::put(std::span<const Sample> samples) {
  while (!samples.empty()) {
    const Sample next = samples.front();
    if (empty() || next.time >= last().time) {
      empty() || next.time > last().time ? append(next) : void(last_value_ = next.value);
      samples = samples.subspan(1);
      continue;
    }
    const size_t index = chunk_at(next.time);
    const Time until = index == sealed_.size() ? last().time : chunk(index + 1).times.first - 1;
    const std::span<const Sample> added(
        samples.begin(), std::ranges::upper_bound(samples, until, {}, &Sample::time));
    Block block;
    const std::span<const Sample> old = read(index, &block);
    std::vector<Sample> merged;
    merged.reserve(added.size() + old.size());
    std::ranges::set_union(added, old, std::back_inserter(merged), {}, &Sample::time,
                           &Sample::time);
    replace({index, index + 1}, merged);
    samples = samples.subspan(added.size());
  }
}

uint64_t Samples::erase(TimeRange range) {
  const auto [begin, end] = overlapping(range);
  if (begin == end) return 0;
  std::vector<Sample> kept;
  const auto keep = [&kept](std::span<Sample> some) {
    kept.insert(kept.end(), some.begin(), some.end());
    return true;
  };
  scan({chunk(begin).times.first, range.first - 1}, Order::kForward, keep);
  const Time until = chunk(end - 1).times.last;
  if (range.last < until) scan({range.last + 1, until}, Order::kForward, keep);
  const uint64_t before = size_;
  replace({begin, end}, kept);
  return before - size_;
}

// Halves, so that the next insertion has room.
void Samples::make_chunks(std::span<const Sample> samples, memory::Vector<Chunk>* chunks) const {
  if (samples.empty()) return;
  if (samples.size() <= kChunkSamplesMax) {
    const std::string bytes = encode_chunk(samples);
    if (bytes.size() <= chunk_bytes_ + 2 * ChunkEncoder::kSampleBytesMax) {
      return chunks->push_back({.times = {samples.front().time, samples.back().time},
                                .count = static_cast<uint32_t>(samples.size()),
                                .bytes = memory::Text(bytes)});
    }
  }
  make_chunks(samples.first(samples.size() / 2), chunks);
  make_chunks(samples.subspan(samples.size() / 2), chunks);
}

void Samples::erase_sealed(Indexes chunks) {
  if (chunks.begin == chunks.end) return;
  const auto begin = sealed_.begin() + static_cast<ptrdiff_t>(chunks.begin);
  const auto end = sealed_.begin() + static_cast<ptrdiff_t>(chunks.end);
  if (pages_ != nullptr) {
    pages_->dissolve(
        pages_->directory().overlapping({static_cast<uint64_t>(begin->times.first)},
                                        {static_cast<uint64_t>((end - 1)->times.last) + 1}));
  }
  for (auto at = begin; at != end; ++at) size_ -= at->count;
  sealed_.erase(begin, end);
}

void Samples::replace(Indexes old, std::span<const Sample> samples) {
  if (old.end <= sealed_.size()) {
    memory::Vector<Chunk> fresh;
    make_chunks(samples, &fresh);
    erase_sealed(old);
    sealed_.insert(sealed_.begin() + static_cast<ptrdiff_t>(old.begin),
                   std::make_move_iterator(fresh.begin()), std::make_move_iterator(fresh.end()));
    size_ += samples.size();
    return;
  }
  Block block;
  if (samples.empty() && old.begin > 0) samples = read(--old.begin, &block);
  erase_sealed({old.begin, sealed_.size()});
  size_ -= std::exchange(open_, {}).count;
  for (const Sample sample : samples) append(sample);
}

void Samples::send_away(size_t sealed) {
  Block block;
  sealed_[sealed].away_hash = sum_of_hashes(read(sealed, &block));
  sealed_[sealed].is_away = true;
  memory::Text().swap(sealed_[sealed].bytes);
}

bool Samples::fits(size_t sealed, std::string_view bytes) const {
  const Chunk& away = sealed_[sealed];
  Block block;
  const std::span<const Sample> samples = decode_chunk(bytes, away.times.first, &block);
  return samples.size() == away.count && sum_of_hashes(samples) == away.away_hash;
}

void Samples::bring_back(size_t sealed, std::string_view bytes) {
  sealed_[sealed].bytes = memory::Text(bytes);
  sealed_[sealed].is_away = false;
}

std::optional<double> SampleFinder::find(Time time) {
  if (samples_.empty() || time > samples_.last().time) return std::nullopt;
  if (time == samples_.last().time) return samples_.last().value;
  if (read_.empty() || time < read_.front().time || time > read_.back().time) {
    const size_t index = samples_.chunk_at(time);
    if (!samples_.chunk(index).times.contains(time)) return std::nullopt;
    read_ = samples_.read(index, &block_);
  }
  const auto found = std::ranges::lower_bound(read_, time, {}, &Sample::time);
  return found->time == time ? std::optional(found->value) : std::nullopt;
}

}  // namespace dyno::timeseries
