// SPDX-License-Identifier: Apache-2.0
#include "src/stats/key_sizes.h"

#include <algorithm>
#include <bit>
#include <mutex>

#include "engine/keyspace/shown_keys.h"
#include "engine/keyspace/value.h"
#include "engine/paging/reach.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

// By the numbers of the types.
constexpr std::array<std::string_view, 5> kSizedKinds = {
    "strings_sizes", "lists_items", "sets_items", "zsets_items", "hashes_items"};
constexpr std::string_view kDistribution = "_distrib_";
constexpr std::string_view kSizesOnDisk = "keysizes_on_disk:";

// 0, 1, 2, 4 ... 512, 1K, 2K ...
std::string name_of_bin(size_t bits) {
  constexpr std::string_view kUnits[] = {"", "K", "M", "G", "T", "P", "E"};
  return bits == 0 ? "0" : std::to_string(1 << (bits - 1) % 10).append(kUnits[(bits - 1) / 10]);
}

}  // namespace

KeySizes KeySizes::of(Keyspace& keyspace, int64_t now_ms) {
  constexpr uint32_t kKeysPerLock = 256;
  const ShownKeys shown(keyspace);
  KeySizes sizes;
  for (uint32_t index = 0; index < kSlotCount; ++index) {
    Slot& slot = keyspace.slot(static_cast<SlotIndex>(index));
    for (uint64_t at = 0; at <= UINT32_MAX;) {
      const std::lock_guard lock(slot.lock);
      at = slot.table.scan(static_cast<uint32_t>(at), kKeysPerLock, [&](const uint64_t* word) {
        const Entry* entry = EntryTable::node(*word);
        if (!entry->is_expired(now_ms) && shown.have(entry))
          sizes.add(entry, keyspace.client_db(entry->db()));
      });
    }
  }
  return sizes;
}

void KeySizes::add(const Entry* entry, int client_db) {
  const auto kind = static_cast<size_t>(entry->type());
  if (kind >= kSizedKinds.size()) return;
  if (entry->encoding() == Encoding::kCold) {
    ++on_disk_;
    return;
  }
  ++bins_[{client_db, kind}][std::bit_width(element_count(entry))];
}

void KeySizes::add_lines(std::string_view text) {
  for (const std::string_view line : plain_words(text, "\r\n")) {
    if (line.starts_with(kSizesOnDisk))
      on_disk_ += parse_int64(line.substr(kSizesOnDisk.size())).value_or(0);
    const size_t infix = line.find(kDistribution);
    if (!line.starts_with("db") || infix == line.npos) continue;
    const int64_t db = parse_int64(line.substr(2, infix - 2)).value_or(0);
    const std::vector<std::string_view> words =
        plain_words(line.substr(infix + kDistribution.size()), ":,=");
    const auto* kind = std::ranges::find(kSizedKinds, words.empty() ? "" : words.front());
    if (kind == kSizedKinds.end()) continue;
    Bins& bins = bins_[{db, static_cast<size_t>(kind - kSizedKinds.begin())}];
    for (size_t bits = 0, at = 1; bits < bins.size() && at + 1 < words.size(); ++bits) {
      if (words[at] != name_of_bin(bits)) continue;
      bins[bits] += parse_int64(words[at + 1]).value_or(0);
      at += 2;
    }
  }
}

std::string KeySizes::lines() const {
  std::string text;
  for (const auto& [of, bins] : bins_) {
    text.append("db" + std::to_string(of.first))
        .append(kDistribution)
        .append(kSizedKinds[of.second]);
    char separator = ':';
    for (size_t bits = 0; bits < bins.size(); ++bits) {
      if (bins[bits] == 0) continue;
      text += std::exchange(separator, ',') + name_of_bin(bits) + "=" + std::to_string(bins[bits]);
    }
    text += "\r\n";
  }
  if (on_disk_ != 0) text.append(kSizesOnDisk).append(std::to_string(on_disk_)).append("\r\n");
  return text;
}

}  // namespace dyno
