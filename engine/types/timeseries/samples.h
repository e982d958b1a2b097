// SPDX-License-Identifier: Apache-2.0
//
// A map from times to values, in compressed chunks. Adding a sample at the end, or changing the
// last one, takes constant time. Any other change codes a chunk anew.
//
// All chunks but the last are sealed. A sealed chunk may be away on disk (shared/pages.h), while
// its times and its count stay here. A change needs the chunks that it touches in memory, and their
// neighbours.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "engine/memory/containers.h"
#include "engine/types/timeseries/chunk.h"

namespace dyno {
class Pages;
}

namespace dyno::timeseries {

// The same on all nodes: the sum over a series is part of its digest.
[[nodiscard]] inline uint64_t hash_of(Sample sample) {
  uint64_t hash = (static_cast<uint64_t>(sample.time) + 1) * 0x9e3779b97f4a7c15;
  hash = (hash ^ hash >> 32 ^ sample.bits()) * 0xbf58476d1ce4e5b9;
  hash = (hash ^ hash >> 29) * 0x94d049bb133111eb;
  return hash ^ hash >> 32;
}

struct Chunk {
  TimeRange times;
  uint32_t count = 0;
  bool is_away = false;
  uint64_t away_hash = 0;  // While it is away: the sum of hash_of() its samples.
  memory::Text bytes = {};
};

class Samples {
 public:
  // Also those that are away.
  [[nodiscard]] uint64_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  // REQUIRES: there is one.
  [[nodiscard]] Sample last() const { return {open_.times.last, last_value_}; }
  [[nodiscard]] size_t memory_bytes() const;

  [[nodiscard]] size_t chunk_count() const { return sealed_.size() + (empty() ? 0 : 1); }
  [[nodiscard]] const Chunk& chunk(size_t index) const {
    return index < sealed_.size() ? sealed_[index] : open_;
  }
  // The last one that begins at that time or before; 0 if none does.
  [[nodiscard]] size_t chunk_at(Time time) const;
  // REQUIRES: it is in memory.
  std::span<Sample> read(size_t index, Block* block) const;

  enum class Order : uint8_t { kForward, kBackward };
  // Calls visit(std::span<Sample>) for the samples of the range, chunk by chunk in that order,
  // while it returns true. Each span ascends, is not empty, and may be changed.
  template <class Visit>
  void scan(TimeRange range, Order order, Visit&& visit) const;
  // The part of the range that a scan in that order passes before it meets a chunk that is away.
  [[nodiscard]] TimeRange in_memory(TimeRange range, Order order) const;
  // Leaves out a chunk that is away, and lies only partly in the range.
  [[nodiscard]] uint64_t count(TimeRange range) const;

  // Adds or replaces samples, given by ascending time.
  void put(std::span<const Sample> samples);
  void put(Sample sample) { put({&sample, 1}); }
  // Returns how many there were.
  uint64_t erase(TimeRange range);
  // For chunks that are made from now on.
  void set_chunk_bytes(uint32_t bytes) { chunk_bytes_ = bytes; }

  void send_away(size_t sealed);
  // Whether these may be the bytes that the chunk had.
  [[nodiscard]] bool fits(size_t sealed, std::string_view bytes) const;
  void bring_back(size_t sealed, std::string_view bytes);
  // Null unless they are paged. Not owned.
  [[nodiscard]] Pages*& pages() { return pages_; }

 private:
  // The chunks from `begin` up to, not including, `end`.
  struct Indexes {
    size_t begin = 0;
    size_t end = 0;
  };
  [[nodiscard]] Indexes overlapping(TimeRange range) const;
  void append(Sample sample);
  void encode_last();
  void seal();
  // Puts chunks of these samples in place of those.
  void replace(Indexes old, std::span<const Sample> samples);
  void make_chunks(std::span<const Sample> samples, memory::Vector<Chunk>* chunks) const;
  void erase_sealed(Indexes chunks);

  Chunk open_;  // Its bytes lack the last sample, which is often replaced.
  double last_value_ = 0;
  ChunkEncoder encoder_;
  uint64_t size_ = 0;
  uint32_t chunk_bytes_ = 4096;
  memory::Vector<Chunk> sealed_;
  Pages* pages_ = nullptr;
};

// Looks up times, quickly if they are near each other. The samples must not change meanwhile.
class SampleFinder {
 public:
  explicit SampleFinder(const Samples& samples) : samples_(samples) {}

  [[nodiscard]] std::optional<double> find(Time time);

 private:
  const Samples& samples_;
  std::span<Sample> read_;
  Block block_;
};

template <class Visit>
void Samples::scan(TimeRange range, Order order, Visit&& visit) const {
  Block block;
  if (!empty() && range.first == last().time && !range.empty()) {
    block[0] = last();
    return void(visit(std::span(block).first(1)));
  }
  const auto [begin, end] = overlapping(range);
  for (size_t i = 0; i < end - begin; ++i) {
    const std::span<Sample> all = read(order == Order::kForward ? begin + i : end - 1 - i, &block);
    const std::span<Sample> some(std::ranges::lower_bound(all, range.first, {}, &Sample::time),
                                 std::ranges::upper_bound(all, range.last, {}, &Sample::time));
    if (!some.empty() && !visit(some)) return;
  }
}

}  // namespace dyno::timeseries
