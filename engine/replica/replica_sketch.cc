// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/replica_sketch.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <tuple>
#include <utility>

#include "engine/types/string/raised_registers.h"
#include "engine/types/string/sketch.h"

namespace dyno {
namespace {

using sketch::kRaisedBytes;

bool raise_one(std::string* sketch, sketch::Place place, size_t sparse_bytes_max,
               sketch::Cursor* cursor) {
  return sketch::raise(sketch, place, sparse_bytes_max, cursor) != sketch::Raised::kDamaged;
}

// All 0 if it is not a sketch.
sketch::Registers registers_of(std::string_view sketch) {
  sketch::Registers registers{};
  if (sketch::is_sketch(sketch)) (void)sketch::merge_into(&registers, sketch);
  return registers;
}

void fold_up_to(Stamp oldest, SketchRecord& record, std::string_view sketch,
                std::span<const RaisedAt> state) {
  sketch::Registers later{};
  for (const RaisedAt& each : state) sketch::merge_raised(&later, each.raised);
  for (auto at = record.recent.rbegin(); at != record.recent.rend() && at->stamp >= oldest; ++at) {
    later[at->index] = std::max(later[at->index], at->rank);
  }
  if (!std::ranges::equal(registers_of(sketch), later, std::less_equal())) return;
  record.folded = oldest;
  forget_raised(record, oldest + 1);
}

void drop_before(Stamp folded, std::string_view sketch, std::vector<RaisedAt>* state) {
  const auto is_older = [folded](const RaisedAt& each) { return each.stamp < folded; };
  sketch::Registers later = registers_of(sketch);
  for (const RaisedAt& each : *state) {
    if (!is_older(each)) sketch::merge_raised(&later, each.raised);
  }
  for (const RaisedAt& each : *state) {
    if (is_older(each) && sketch::merge_raised(&later, each.raised)) return;
  }
  std::erase_if(*state, is_older);
}

}  // namespace

void note_raised(KeyState& state, std::span<const RaisedAt> all) {
  using Raised = SketchRecord::Raised;
  if (all.empty()) return;
  if (state->sketch == nullptr) {
    // A copy of a sketch would otherwise take twenty times its size.
    state->sketch = std::make_unique<SketchRecord>();
    state->sketch->folded = std::ranges::min(all, {}, &RaisedAt::stamp).stamp;
  }
  state.await_collection();
  std::vector<Raised>& recent = state->sketch->recent;
  const auto known = static_cast<std::ptrdiff_t>(recent.size());
  for (const auto& [stamp, raised] : all) {
    state.note(stamp);
    if (stamp == state->sketch->folded) continue;
    for (size_t at = 0; at + kRaisedBytes <= raised.size(); at += kRaisedBytes) {
      const auto [index, rank] = sketch::read_raised(raised, at);
      recent.push_back({stamp, static_cast<uint16_t>(index), rank});
    }
    // A sketch without registers needs a stamp, too.
    if (raised.empty()) recent.push_back({stamp, 0, 0});
  }
  if (std::ssize(recent) == known) return;
  // For each stamp and register, the highest rank comes first and is kept.
  auto is_before = [](const Raised& a, const Raised& b) {
    return std::tuple(a.stamp, a.index, b.rank) < std::tuple(b.stamp, b.index, a.rank);
  };
  auto is_same = [](const Raised& a, const Raised& b) {
    return a.stamp == b.stamp && a.index == b.index;
  };
  const auto added = recent.begin() + known;
  std::sort(added, recent.end(), is_before);
  const auto first = std::partition_point(
      recent.begin(), added, [&](const Raised& each) { return each.stamp < added->stamp; });
  std::inplace_merge(first, added, recent.end(), is_before);
  recent.erase(std::unique(first, recent.end(), is_same), recent.end());
}

// Those that were raised later are listed twice, which does no harm.
void unfold(KeyState& state, std::string_view sketch) {
  const std::string raised = raised_of(sketch);
  const RaisedAt all{std::exchange(state->sketch->folded, 0), raised};
  note_raised(state, {&all, 1});
}

void align_fold(SketchRecord& record, std::string_view sketch, std::vector<RaisedAt>* state) {
  const Stamp oldest = std::ranges::min(*state, {}, &RaisedAt::stamp).stamp;
  if (oldest > record.folded) fold_up_to(oldest, record, sketch, *state);
  if (oldest < record.folded) drop_before(record.folded, sketch, state);
}

void forget_raised(SketchRecord& sketch, Stamp floor) {
  std::erase_if(sketch.recent, [&](const auto& raised) { return raised.stamp < floor; });
  if (sketch.recent.size() <= sketch.recent.capacity() / 4) sketch.recent.shrink_to_fit();
}

bool raise_all(std::string* sketch, std::string_view raised, size_t sparse_bytes_max) {
  if (!sketch::is_sketch(*sketch)) return false;
  sketch::Cursor cursor;
  for (size_t at = 0; at + kRaisedBytes <= raised.size(); at += kRaisedBytes) {
    if (!raise_one(sketch, sketch::read_raised(raised, at), sparse_bytes_max, &cursor))
      return false;
  }
  return true;
}

bool raise_all(std::string* sketch, const SketchRecord& recent, size_t sparse_bytes_max) {
  if (!sketch::is_sketch(*sketch)) return false;
  sketch::Cursor cursor;
  for (const auto& [stamp, index, rank] : recent.recent) {
    if (rank != 0 && !raise_one(sketch, {index, rank}, sparse_bytes_max, &cursor)) return false;
  }
  return true;
}

std::string raised_of(std::string_view sketch) {
  sketch::Registers registers{};
  if (!sketch::is_sketch(sketch) || !sketch::merge_into(&registers, sketch)) return {};
  return sketch::list_raised(registers);
}

std::string raised_of(const SketchRecord& recent, size_t begin, size_t* end) {
  std::string raised;
  Stamp stamp = recent.recent[begin].stamp;
  for (*end = begin; *end < recent.recent.size() && recent.recent[*end].stamp == stamp; ++*end) {
    const SketchRecord::Raised& each = recent.recent[*end];
    if (each.rank != 0) sketch::append_raised({each.index, each.rank}, &raised);
  }
  return raised;
}

uint64_t hash_of_registers(std::string_view sketch) {
  const sketch::Registers registers = registers_of(sketch);
  return XXH3_64bits(registers.data(), registers.size()) | 1;
}

}  // namespace dyno
