// SPDX-License-Identifier: Apache-2.0
//
// Takes the flushes of tokens that a node does not hold off its disk. They would remove keys that
// it copies when it gains those tokens.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "engine/disk/store/rocks_store.h"
#include "ring/core/range_set.h"

namespace dyno {

// "first last first last ...", in decimal.
[[nodiscard]] std::string text_of_ranges(const RangeSet& ranges);
[[nodiscard]] RangeSet ranges_of_text(std::string_view text);

// What a batch of FrameQueue::kForeignSlots begins with. It is for one database, or for all.
[[nodiscard]] std::string order_to_keep_flushes(const RangeSet& held,
                                                int db = Flush::kAllDatabases);
// Takes that off the batch, and returns its ranges and its database.
[[nodiscard]] std::pair<RangeSet, int> take_held_ranges(std::string_view* frames);

// First erases all keys outside of `held`, since files still have those that a flush hides. Returns
// why it has failed; it must then be repeated before anything else is written.
[[nodiscard]] std::string erase_foreign_flushes(RocksStore& store, const HashRule& rule,
                                                const RangeSet& held, int only_db);

}  // namespace dyno
