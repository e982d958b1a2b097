// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/foreign_flushes.h"

#include <optional>
#include <sstream>

#include "protocol/check.h"
#include "src/storage/log/record_names.h"

namespace dyno {

std::string text_of_ranges(const RangeSet& ranges) {
  std::string text;
  for (const TokenRange& range : ranges) {
    text += " " + std::to_string(range.first) + " " + std::to_string(range.last);
  }
  return text;
}

RangeSet ranges_of_text(std::string_view text) {
  std::istringstream words{std::string(text)};
  RangeSet ranges;
  for (TokenRange range{}; words >> range.first >> range.last;) ranges.push_back(range);
  return ranges;
}

std::string order_to_keep_flushes(const RangeSet& held, int db) {
  std::string order;
  Change::append(RecordKey::other(std::to_string(db)), text_of_ranges(held), true, &order);
  return order;
}

std::pair<RangeSet, int> take_held_ranges(std::string_view* frames) {
  const std::optional<Change> order = Change::take(frames);
  DYNO_CHECK(order.has_value());
  return {ranges_of_text(order->bytes), std::stoi(std::string(RecordKey::read(order->key).name))};
}

std::string erase_foreign_flushes(RocksStore& store, const HashRule& rule, const RangeSet& held,
                                  int only_db) {
  const FlushMap kept = store.keep_flushes(held, only_db);
  const RangeSet foreign = without({&kAllTokens, 1}, held);
  RocksStore::Batch batch;
  for (SlotIndex slot = 0; slot < kSlotCount; ++slot) {
    const TokenRange tokens = tokens_of(slot);
    if (!intersect(foreign, {&tokens, 1})) continue;
    std::string why = store.read_slot(slot, [&](int db, std::string_view name, std::string_view) {
      if (only_db != Flush::kAllDatabases && db != only_db) return;
      const Token token = token_of(name, rule);
      const TokenRange own{token, token};
      if (intersect(foreign, {&own, 1})) batch.erase({slot, db, name});
    });
    if (why.empty() && batch.is_large()) why = store.write(batch, false);
    if (!why.empty()) return why;
  }
  for (const int group : kFlushGroups) {
    batch.put(record_names::flushes_of(group), kept.was_flushed(group) ? kept.bytes(group) : "");
  }
  return store.write(batch, true);
}

}  // namespace dyno
