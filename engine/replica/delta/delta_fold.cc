// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/delta/delta_fold.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/delta/fact_order.h"
#include "engine/replica/delta/fold_slices.h"
#include "engine/replica/delta/plain_set.h"
#include "engine/replica/delta/type_claims.h"
#include "engine/types/data_type.h"
#include "engine/types/string/raised_registers.h"

namespace dyno {
namespace {

// No frame begins with this byte.
constexpr char kMarkTag = 0;
constexpr size_t kMarkBytes = 1 + sizeof(Stamp);

constexpr size_t kLargeBytes = size_t{1} << 20;
// Memory for a fold, as a multiple of the size of its frames: the facts of a slice, the output, and
// copies that RocksDB makes.
constexpr int64_t kTimesTaken = 7;

// The stamp that a clear is compared with; counters and types are not subject to it.
Stamp cleared_by(const Fact& fact) {
  switch (group_of(fact)) {
    case FactGroup::kTotal:
    case FactGroup::kObserved:
    case FactGroup::kType:
    case FactGroup::kOtherType:
    case FactGroup::kClear:
      return UINT64_MAX;
    default:
      return birth_of(fact);
  }
}

// The latest stamp of each type, over all slices.
class Claims {
 public:
  // A flush forgets types, while a clear does not: they still hide increments of other types.
  explicit Claims(Stamp flushed) : flushed_(flushed) {}

  void note(const Fact& fact, bool is_kept) { (is_kept ? kept_ : all_).note(fact); }
  // Dropped facts that were the latest for their type, as kType facts.
  [[nodiscard]] std::vector<Fact> lost() const;

 private:
  const Stamp flushed_;
  TypeClaims all_;
  TypeClaims kept_;
};

std::vector<Fact> Claims::lost() const {
  std::vector<Fact> lost;
  all_.for_each([&](Type type, Stamp stamp) {
    if (stamp <= kept_.of(type) || stamp < flushed_) return;
    lost.push_back({.kind = FactKind::kType, .type = type, .stamp = stamp});
  });
  return lost;
}

// Folds the facts of one slice.
class Folding {
 public:
  // Everything older than `clear` is gone.
  Folding(bool is_first, Stamp clear, Claims* claims)
      : is_first_(is_first), clear_(clear), claims_(*claims) {}

  void expect(size_t count) { facts_.reserve(count); }
  void add(const Fact& fact) { facts_.push_back(fact); }
  // Tombstones up to `horizon` go.
  void run(Stamp horizon);
  // The facts that are left.
  [[nodiscard]] const std::vector<Fact>& facts() const { return facts_; }

 private:
  void drop_cleared();
  void keep_latest();
  void drop_void_deadlines();
  void fold_string();
  [[nodiscard]] std::string_view patched(std::string_view value, std::span<const Fact> all,
                                         std::span<const size_t> patches);
  void fold_registers(Stamp horizon);
  void fold_items();
  // Takes out the parts that their types fold, and returns what is left of them.
  [[nodiscard]] std::vector<Fact> fold_parts();

  const bool is_first_;
  const Stamp clear_;
  Claims& claims_;
  std::vector<Fact> facts_;
  std::deque<std::string> bytes_;  // Holds values that are in no frame.
};

void Folding::run(Stamp horizon) {
  // Must come before drop_cleared(), which may remove the string that a later patch changed.
  fold_string();
  for (const Fact& fact : facts_) claims_.note(fact, false);
  drop_cleared();
  const std::vector<Fact> parts = fold_parts();
  sort_facts(facts_);
  keep_latest();
  drop_void_deadlines();
  fold_registers(horizon);
  fold_items();
  facts_.insert(facts_.end(), parts.begin(), parts.end());
  for (const Fact& fact : facts_) claims_.note(fact, true);
  std::erase_if(facts_,
                [&](const Fact& fact) { return is_removal(fact.kind) && fact.stamp <= horizon; });
}

std::vector<Fact> Folding::fold_parts() {
  std::map<Type, std::vector<KeyPart>> by_type;
  for (const Fact& fact : facts_) {
    if (has_own_fold(fact)) by_type[type_of_part(fact)].push_back(as_part(fact));
  }
  if (by_type.empty()) return {};
  std::erase_if(facts_, has_own_fold);
  std::vector<Fact> left;
  for (auto& [type, parts] : by_type) {
    PartFold folded{std::move(parts), is_first_, bytes_};
    data_type(type).format->fold(folded);
    for (const KeyPart& part : folded.parts) left.push_back(as_fact(type, part));
  }
  return left;
}

// An element's deadline is void if the element was written or removed since.
void Folding::drop_void_deadlines() {
  auto first_of = [this](FactGroup group) {
    return std::ranges::lower_bound(facts_, group, {}, group_of);
  };
  auto end_of = [this](FactGroup group) {
    return std::ranges::upper_bound(facts_, group, {}, group_of);
  };
  const std::span<const Fact> fields(first_of(FactGroup::kField), end_of(FactGroup::kField));
  const std::span<const Fact> members(first_of(FactGroup::kMember), end_of(FactGroup::kMember));
  auto is_void = [&](const Fact& deadline) {
    const std::span<const Fact> writes = deadline.type == Type::kSet ? members : fields;
    const auto write = std::ranges::lower_bound(writes, deadline.element, {}, &Fact::element);
    return write != writes.end() && write->element == deadline.element &&
           write->stamp > deadline.stamp;
  };
  const auto end = end_of(FactGroup::kFieldDeadline);
  facts_.erase(std::remove_if(first_of(FactGroup::kFieldDeadline), end, is_void), end);
}

void Folding::drop_cleared() {
  Stamp clear = clear_;
  for (const Fact& fact : facts_) {
    if (fact.kind == FactKind::kClear) clear = std::max(clear, fact.stamp);
  }
  std::erase_if(facts_, [&](const Fact& fact) {
    if (fact.kind == FactKind::kPatch && !is_first_) return false;  // See fold_string().
    return cleared_by(fact) < clear || (fact.kind == FactKind::kClear && fact.stamp < clear);
  });
}

void Folding::keep_latest() {
  auto all_stay = [](const Fact& fact) {
    FactGroup group = group_of(fact);
    return group == FactGroup::kString || group == FactGroup::kRegisters ||
           group == FactGroup::kItemGone;
  };
  auto end = std::unique(facts_.begin(), facts_.end(), [&](const Fact& kept, const Fact& next) {
    return all_stay(kept) ? kept == next : identity_of(kept) == identity_of(next);
  });
  facts_.erase(end, facts_.end());
}

// Computes the latest string that results from the values and their patches. Later patches, whose
// base is not here, stay as they are. So do earlier ones if their base may have been logged before:
// they have lost, but a later patch may build on them.
void Folding::fold_string() {
  const auto end = std::partition(facts_.begin(), facts_.end(), [](const Fact& fact) {
    return group_of(fact) == FactGroup::kString;
  });
  const std::span<const Fact> all(facts_.begin(), end);
  if (all.size() < 2) return;
  std::sort(facts_.begin(), end, [](const Fact& a, const Fact& b) { return beats(b, a); });
  std::vector<size_t> whole;  // Facts whose resulting string is known, the latest last.
  std::vector<size_t> made_of(all.size());
  for (size_t i = 0; i < all.size(); ++i) {
    if (all[i].kind == FactKind::kPatch) {
      const Stamp prev = all[i].prev;
      auto after =
          std::upper_bound(whole.begin(), whole.end(), prev,
                           [&](Stamp stamp, size_t each) { return stamp < all[each].stamp; });
      const bool is_known = after != whole.begin() && all[*--after].stamp == prev;
      if (!is_known || prev >= all[i].stamp) continue;
      made_of[i] = *after;
    }
    whole.push_back(i);
  }
  if (whole.empty()) return;
  const Stamp latest = all[whole.back()].stamp;
  std::vector<size_t> patches;
  size_t value = whole.back();
  for (; all[value].kind == FactKind::kPatch; value = made_of[value]) patches.push_back(value);
  Fact folded = all[value];
  if (!patches.empty()) folded.value = patched(folded.value, all, patches);
  folded.stamp = latest;
  std::vector<Fact> kept{folded};
  for (size_t i = 0; i < all.size(); ++i) {
    const bool may_be_needed = !is_first_ && !std::ranges::binary_search(whole, i);
    if (all[i].stamp > latest || may_be_needed) kept.push_back(all[i]);
  }
  facts_.erase(std::ranges::copy(kept, facts_.begin()).out, end);
}

// `patches` has the latest one first.
std::string_view Folding::patched(std::string_view value, std::span<const Fact> all,
                                  std::span<const size_t> patches) {
  std::string& bytes = bytes_.emplace_back(value);
  for (size_t i = patches.size(); i-- > 0;) {
    const Fact& patch = all[patches[i]];
    const auto offset = static_cast<size_t>(patch.number);
    if (bytes.size() < offset + patch.value.size()) bytes.resize(offset + patch.value.size());
    bytes.replace(offset, patch.value.size(), patch.value);
  }
  return bytes;
}

// Joins the registers that were raised up to the horizon: they no longer need their stamps, since
// no clear can separate them.
void Folding::fold_registers(Stamp horizon) {
  auto is_old = [horizon](const Fact& fact) {
    return fact.kind == FactKind::kRegisters && fact.stamp <= horizon;
  };
  if (std::count_if(facts_.begin(), facts_.end(), is_old) < 2) return;
  sketch::Registers registers{};
  Fact folded{.kind = FactKind::kRegisters};
  for (const Fact& fact : facts_) {
    if (!is_old(fact)) continue;
    folded.stamp = std::max(folded.stamp, fact.stamp);
    folded.prev = std::max(folded.prev, fact.prev);
    sketch::merge_raised(&registers, fact.value);
  }
  folded.value = bytes_.emplace_back(sketch::list_raised(registers));
  std::erase_if(facts_, is_old);
  facts_.push_back(folded);
}

// Joins ranges of removed items, and drops the items in them.
void Folding::fold_items() {
  auto is_gone = [](const Fact& fact) { return fact.kind == FactKind::kItemGone; };
  auto begin = std::find_if(facts_.begin(), facts_.end(), is_gone);
  auto end = std::find_if_not(begin, facts_.end(), is_gone);
  if (begin == end) return;
  auto last_index = [](const Fact& fact) { return uint64_t{fact.item.index} + fact.count; };
  auto follows = [](const Fact& a, const Fact& b) {
    if (!a.item.is_pushed() || !b.item.is_pushed()) return a.item == b.item;
    return a.item.head == b.item.head && a.item.stamp == b.item.stamp;
  };
  std::vector<Fact> ranges;
  for (auto each = begin; each != end; ++each) {
    if (!ranges.empty() && follows(ranges.back(), *each) &&
        each->item.index <= last_index(ranges.back())) {
      Fact& range = ranges.back();
      uint64_t last = std::max(last_index(range), last_index(*each));
      range.count = static_cast<uint32_t>(last - range.item.index);
      range.stamp = std::max(range.stamp, each->stamp);
    } else {
      ranges.push_back(*each);
    }
  }
  facts_.erase(std::copy(ranges.begin(), ranges.end(), begin), end);
  std::erase_if(facts_, [&](const Fact& fact) {
    if (fact.kind != FactKind::kItem) return false;
    auto after = std::upper_bound(ranges.begin(), ranges.end(), fact,
                                  [&](const Fact& item, const Fact& range) {
                                    return place_of(item.item) < place_of(range.item);
                                  });
    if (after == ranges.begin()) return false;
    const Fact& range = *--after;
    return follows(range, fact) && fact.item.index < last_index(range);
  });
}

// Large records are folded one at a time, since each takes several times its size. One that is much
// smaller may run beside: new writes are folded when they become a file, and all clients would wait
// for the seconds that a huge record takes.
struct FoldLane {
  std::mutex mutex;
  std::atomic<int64_t> bytes{0};  // The memory that its fold takes.
};
FoldLane main_lane;
FoldLane side_lane;

class LargeFold {
 public:
  explicit LargeFold(size_t record_bytes)
      : bytes_(static_cast<int64_t>(record_bytes) * kTimesTaken),
        lane_(bytes_ * kTimesSmaller <= main_lane.bytes.load() ? side_lane : main_lane),
        lock_(lane_.mutex) {
    lane_.bytes.store(bytes_);
  }
  ~LargeFold() { lane_.bytes.store(0); }
  LargeFold(const LargeFold&) = delete;
  LargeFold& operator=(const LargeFold&) = delete;

 private:
  static constexpr int64_t kTimesSmaller = 4;

  int64_t bytes_;
  FoldLane& lane_;
  std::lock_guard<std::mutex> lock_;
};

// Takes the mark off the front of an entry, and returns its horizon; 0 if there is none.
Stamp take_mark(std::string_view* entry) {
  if (entry->size() < kMarkBytes || entry->front() != kMarkTag) return 0;
  Stamp horizon;
  std::memcpy(&horizon, entry->data() + 1, sizeof(horizon));
  entry->remove_prefix(kMarkBytes);
  return horizon;
}

// Reads the frames of entries, and refuses them if they are not all of one key.
class OneKey {
 public:
  explicit OneKey(std::span<const std::string_view> entries) : entries_(entries) {}

  // Calls visit(fact) for each. Returns why the frames were refused.
  template <class Visit>
  [[nodiscard]] std::string read(Visit&& visit);
  void write(const Fact& fact, FrameWriter* writer) const { writer->add(db_, name_, fact); }
  // Up to which stamp the marks let tombstones go. REQUIRES: read() has succeeded.
  [[nodiscard]] Stamp horizon() const { return horizon_; }

 private:
  [[nodiscard]] std::string refuse(const Delta& delta);

  std::span<const std::string_view> entries_;
  std::vector<Delta> deltas_;  // Of the last short frame: most have one fact, and reuse its room.
  int db_ = -1;
  std::string_view name_;
  Stamp horizon_ = 0;
};

std::string OneKey::refuse(const Delta& delta) {
  if (delta.facts.front().kind == FactKind::kFlush) return "a flush concerns no single key";
  if (db_ >= 0 && (delta.db != db_ || delta.key != name_)) return "frames of different keys";
  db_ = delta.db;
  name_ = delta.key;
  return {};
}

template <class Visit>
std::string OneKey::read(Visit&& visit) {
  std::string why;
  auto visit_part = [&](const Delta& delta) {
    why = refuse(delta);
    if (!why.empty()) return false;
    for (const Fact& fact : delta.facts) {
      if (is_removal(fact.kind)) horizon_ = std::min(horizon_, std::max<Stamp>(fact.stamp, 1) - 1);
      visit(fact);
    }
    return true;
  };
  horizon_ = 0;
  for (std::string_view frame : entries_) {
    const Stamp mark = take_mark(&frame);
    std::string refused;
    if (frame.size() > kPartFacts * kFactBytesMin) {
      refused = read_frame_in_parts(frame, kPartFacts, std::ref(visit_part));
    } else if (!frame.empty()) {
      refused = read_frame(frame, &deltas_);
      (void)std::ranges::all_of(deltas_, visit_part);
    }
    if (!refused.empty()) return refused;
    if (!why.empty()) return why;
    horizon_ = std::max(horizon_, mark);
  }
  return {};
}

// A shortcut for the most common entries: of short SETs of one key, the latest one is the result.
// Empty if there are others.
std::string_view latest_set(std::span<const std::string_view> entries, Stamp flushed) {
  // Bounds the memory that `deltas` keeps.
  constexpr size_t kBytesMax = 2048;
  static thread_local std::vector<Delta> deltas;
  std::string_view latest;
  Delta head;
  for (const std::string_view entry : entries) {
    if (entry.empty() || entry.size() > kBytesMax || entry.front() == kMarkTag) return {};
    if (!read_frame(entry, &deltas).empty() || deltas.size() != 1) return {};
    const Delta& delta = deltas.front();
    if (!is_plain_set(delta) || delta.stamp == head.stamp) return {};
    if (!latest.empty() && (delta.db != head.db || delta.key != head.key)) return {};
    if (delta.stamp < head.stamp) continue;
    latest = entry;
    head = {delta.db, delta.stamp, delta.key, {}};
  }
  return head.stamp < flushed ? std::string_view() : latest;
}

}  // namespace

std::string horizon_mark(Stamp horizon) {
  std::string mark(kMarkBytes, kMarkTag);
  std::memcpy(mark.data() + 1, &horizon, sizeof(horizon));
  return mark;
}

std::string fold(std::span<const std::string_view> entries, const FoldBounds& bounds,
                 std::string* out) {
  if (const std::string_view set = latest_set(entries, bounds.flushed); !set.empty()) {
    out->append(set);
    return {};
  }
  OneKey key(entries);
  size_t bytes = 0;
  for (const std::string_view entry : entries) bytes += entry.size();
  std::optional<LargeFold> large;
  if (bytes >= kLargeBytes) large.emplace(bytes);
  FoldSlices slices;
  Stamp clear = bounds.flushed;
  if (bytes > bounds.facts_at_once * kFactBytesMin) {
    std::string why = key.read([&](const Fact& fact) {
      slices.note(fact);
      if (fact.kind == FactKind::kClear) clear = std::max(clear, fact.stamp);
    });
    if (!why.empty()) return why;
  }
  slices.divide(bytes, bounds.facts_at_once);
  Claims claims(bounds.flushed);
  FrameWriter writer;
  bool is_flushed = true;  // Nothing is left but the types that the key had before a flush.
  auto write = [&](const Fact& fact) {
    const bool is_type = fact.kind == FactKind::kType || fact.kind == FactKind::kOtherType;
    is_flushed &= is_type && fact.stamp < bounds.flushed;
    key.write(fact, &writer);
  };
  for (size_t i = 0; i < slices.size(); ++i) {
    Folding slice(bounds.is_first, clear, &claims);
    slice.expect(std::max(slices.facts_each(), entries.size() / slices.size()));
    std::string why = key.read([&](const Fact& fact) {
      if (const std::optional<Fact> part = slices.part_of(fact, i)) slice.add(*part);
    });
    if (!why.empty()) return why;
    slice.run(bounds.is_first ? key.horizon() : 0);
    std::ranges::for_each(slice.facts(), write);
  }
  std::ranges::for_each(claims.lost(), write);
  if (!bounds.is_first && key.horizon() != 0) out->append(horizon_mark(key.horizon()));
  if (!writer.empty() && !(bounds.is_first && is_flushed)) out->append(writer.finish());
  return {};
}

bool has_older_facts(std::string_view frame, Stamp stamp) {
  const auto is_older = [&](const Fact& fact) {
    return std::min(fact.stamp, cleared_by(fact)) < stamp;
  };
  bool has_older = false;
  (void)read_frame_in_parts(frame, kPartFacts, [&](const Delta& delta) {
    has_older = std::ranges::any_of(delta.facts, is_older);
    return !has_older;
  });
  return has_older;
}

int64_t folding_bytes() {
  return main_lane.bytes.load() + side_lane.bytes.load();
}

}  // namespace dyno
