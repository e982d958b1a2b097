// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/gone_items.h"

#include <algorithm>
#include <memory>

namespace dyno {
namespace {

// The digest of `count` items with indexes from `first` on. It is made of their count, the sum of
// their indexes and that of the squares, so that it does not depend on how they are split into
// runs.
Digest run_of(const DigestHash& hash, const ItemId& id, uint64_t first, uint64_t count) {
  constexpr uint64_t kOfSum = 0x9e3779b97f4a7c15;
  constexpr uint64_t kOfSquares = 0xc2b2ae3d27d4eb4f;
  using Wide = unsigned __int128;
  auto squares_below = [](Wide n) { return n == 0 ? Wide{0} : (n - 1) * n * (2 * n - 1) / 6; };
  const Wide sum = Wide{count} * (2 * first + count - 1) / 2;
  const Wide squares = squares_below(Wide{first} + count) - squares_below(first);
  const uint64_t factor =
      count + kOfSum * static_cast<uint64_t>(sum) + kOfSquares * static_cast<uint64_t>(squares);
  const Digest one = hash.term(0, id.head ? 1 : 0, id.stamp);
  return {one.low * factor, one.high * factor};
}

Digest items_of(const DigestHash& hash, const ItemId& first, uint32_t count, Stamp floor) {
  if (first.stamp < floor) return {};
  if (!first.is_pushed()) return hash.term(0, hash.item(first), first.inserted);
  return run_of(hash, first, first.index, count);
}

Digest items_of(const DigestHash& hash, const ItemIds& ids, ItemIds::Range range, Stamp floor) {
  Digest sum;
  ids.for_each_run(range.position, range.count, [&](ItemId id, uint32_t count) {
    if (id.head) id.index -= count - 1;
    sum += items_of(hash, id, count, floor);
  });
  return sum;
}

// The oldest items lie in the middle. After a deletion that is nearly all of them.
Digest all_of(const DigestHash& hash, const ItemIds& ids, Stamp floor) {
  if (floor == 0) return items_of(hash, ids, {0, ids.size()}, floor);
  const size_t old_begin = ids.lower_bound({.head = true, .stamp = floor - 1});
  const size_t old_end = ids.lower_bound({.head = false, .stamp = floor - 1});
  return items_of(hash, ids, {0, old_begin}, floor) +
         items_of(hash, ids, {old_end, ids.size() - old_end}, floor);
}

}  // namespace

Digest gone_items_digest(const DigestHash& hash, ListRecord& list, Stamp floor) {
  if (list.dead.empty() && list.dying.empty()) return {};
  if (list.gone == nullptr || list.gone->floor != floor) {
    const Digest sum = all_of(hash, list.dead, floor) + all_of(hash, list.dying, floor);
    list.gone = std::make_unique<ListRecord::Gone>(ListRecord::Gone{floor, sum});
  }
  return list.gone->digest;
}

uint32_t add_gone_items(const DigestHash& hash, ListRecord& list, const ItemId& first,
                        uint32_t count) {
  const size_t known = list.dead.count_of(first, count) + list.dying.count_of(first, count);
  if (known == count) return 0;
  ListRecord::Gone* gone = list.gone.get();
  // Merge the new items and the known ones into one run.
  if (known != 0) {
    for (ItemIds* ids : {&list.dead, &list.dying}) {
      ids->for_each_range(first, count, [&](ItemIds::Range here) {
        if (gone != nullptr) gone->digest -= items_of(hash, *ids, here, gone->floor);
        ids->erase(here.position, here.count);
      });
    }
  }
  (void)list.dead.insert(first, count);
  if (gone != nullptr) gone->digest += items_of(hash, first, count, gone->floor);
  return count - static_cast<uint32_t>(known);
}

std::vector<ItemIds::Range> removed_ranges(const ItemIds& ids, std::span<const Fact> facts) {
  std::vector<ItemIds::Range> ranges;
  for (const Fact& fact : facts) {
    if (fact.kind != FactKind::kItemGone) continue;
    ids.for_each_range(fact.item, fact.count, [&](ItemIds::Range each) { ranges.push_back(each); });
  }
  if (ranges.size() < 2) return ranges;
  std::ranges::sort(ranges, {}, &ItemIds::Range::position);
  auto last = ranges.begin();
  for (const ItemIds::Range each : ranges) {
    if (each.position > last->position + last->count) *++last = each;
    last->count = std::max(last->count, each.position + each.count - last->position);
  }
  ranges.erase(last + 1, ranges.end());
  std::ranges::reverse(ranges);
  return ranges;
}

}  // namespace dyno
