// SPDX-License-Identifier: Apache-2.0
//
// What a disk holds of a replica (engine/disk/store/rocks_store.h): the entries of each key in the
// order of their arrival, of which adjacent ones are folded at random moments, as compaction does.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/delta_fold.h"
#include "engine/replica/merge.h"
#include "engine/replica/replica.h"
#include "protocol/check.h"
#include "protocol/token.h"

namespace dyno {

class FoldedLog : public FrameLog {
 public:
  // The hash seed of EngineClient's keyspaces.
  static constexpr uint64_t kHashSeed = 1;

  explicit FoldedLog(uint32_t seed) : random_(seed) {}

  void append(std::span<const std::string_view> frames) override {
    for (std::string_view each : frames) add_frames(each);
  }
  void replace_slot(SlotIndex slot, std::string_view frames) override {
    std::erase_if(keys_, [&](const auto& key) {
      return slot_of(token_of(key.first.second, kHashSeed)) == slot;
    });
    add_frames(frames);
  }
  void replace_key(SlotIndex, int db, std::string_view name, std::string_view frame) override {
    keys_.erase({db, std::string(name)});
    add_frames(frame);
  }
  void forget(SlotIndex, int db, std::string_view name, Stamp horizon) override {
    add(db, name, horizon_mark(horizon));
  }
  void keep_flushes(std::span<const TokenRange> ranges, int db) override {
    flushes_.keep_only(ranges, db);
  }
  Stamp keep_known(Stamp known, Stamp) override { return known; }

  // The key's one frame; empty if there is none.
  [[nodiscard]] std::string read(int db, std::string_view name) {
    Entries& entries = keys_[{db, std::string(name)}];
    fold_range(db, name, &entries, 0, entries.size());
    return entries.empty() ? std::string() : entries.front();
  }
  // Visits flushes first, then every key's one frame.
  template <class Visit>
  void replay(Visit&& visit) {
    for (int db = 0; db < kFirstDatabaseCount; ++db) {
      for (const auto& [range, stamp] : flushes_.pieces(db, kAllTokens)) {
        FrameWriter flush;
        write_flush({db, stamp, {range}}, &flush);
        visit(flush.finish());
      }
    }
    for (const auto& [key, _] : keys_) {
      const std::string frame = read(key.first, key.second);
      if (!frame.empty()) visit(frame);
    }
  }
  // After everything has been folded.
  [[nodiscard]] size_t bytes() {
    size_t sum = 0;
    for (const auto& [key, _] : keys_) sum += read(key.first, key.second).size();
    return sum;
  }

 private:
  using Entries = std::vector<std::string>;

  void add_frames(std::string_view frames) {
    std::vector<Delta> deltas;
    while (!frames.empty()) {
      DYNO_CHECK(read_frame(take_frame(&frames), &deltas).empty());
      for (const Delta& delta : deltas) add(delta);
    }
  }
  void add(const Delta& delta) {
    if (is_flush(delta)) return flushes_.raise(flush_of(delta));
    FrameWriter alone;
    for (const Fact& fact : delta.facts) alone.add(delta.db, delta.key, fact);
    add(delta.db, delta.key, alone.finish());
  }
  void add(int db, std::string_view name, std::string_view entry) {
    Entries& entries = keys_[{db, std::string(name)}];
    entries.emplace_back(entry);
    if (random_() % 4 != 0) return;
    const size_t begin = random_() % entries.size();
    fold_range(db, name, &entries, begin, begin + 1 + random_() % (entries.size() - begin));
  }
  void fold_range(int db, std::string_view name, Entries* entries, size_t begin, size_t end) {
    const auto first = entries->begin() + static_cast<ptrdiff_t>(begin);
    const auto last = entries->begin() + static_cast<ptrdiff_t>(end);
    const std::vector<std::string_view> views(first, last);
    FoldBounds bounds{.flushed = flushes_.of_key(db, name, kHashSeed), .is_first = begin == 0};
    // In one or in many slices.
    if (random_() % 2 == 0) bounds.facts_at_once = 1 + random_() % 5;
    std::string folded;
    DYNO_CHECK(fold(views, bounds, &folded).empty());
    const auto place = entries->erase(first, last);
    if (!folded.empty()) entries->insert(place, std::move(folded));
  }

  std::mt19937 random_;
  std::map<std::pair<int, std::string>, Entries> keys_;
  FlushMap flushes_;
};

}  // namespace dyno
