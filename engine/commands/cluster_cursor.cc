// SPDX-License-Identifier: Apache-2.0
#include "engine/commands/cluster_cursor.h"

#include <array>
#include <vector>

#include "protocol/number.h"

namespace dyno {
namespace {

using SlotTag = std::array<char, 5>;  // With its braces.

std::vector<SlotTag> find_slot_tags(const Keyspace& keyspace) {
  constexpr std::string_view kLetters =
      "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  std::vector<SlotTag> tags(kSlotCount);
  for (const char first : kLetters) {
    for (const char second : kLetters) {
      for (const char third : kLetters) {
        const SlotTag tag{'{', first, second, third, '}'};
        SlotTag& of_slot = tags[keyspace.hash({tag.data(), tag.size()}).slot()];
        if (of_slot.front() == 0) of_slot = tag;
      }
    }
  }
  return tags;
}

std::string fingerprint_of(const Keyspace& keyspace) {
  return std::to_string(keyspace.hash("fingerprint").inner);
}

}  // namespace

std::optional<ClusterCursor> ClusterCursor::read(std::string_view text, const Keyspace& keyspace) {
  const size_t open = text.find("-{");
  const size_t close = text.find("}-", open);
  if (open == text.npos || close == text.npos) return std::nullopt;
  const std::optional<uint64_t> position = parse_uint64(text.substr(close + 2));
  if (!position) return std::nullopt;
  const bool is_own = text.substr(0, open) == fingerprint_of(keyspace) && *position <= UINT32_MAX;
  return ClusterCursor{keyspace.hash(text).slot(), is_own ? static_cast<uint32_t>(*position) : 0};
}

std::string ClusterCursor::text(const Keyspace& keyspace) const {
  static const std::vector<SlotTag> kTags = find_slot_tags(keyspace);
  const std::string tag(kTags[slot].begin(), kTags[slot].end());
  return (position == 0 ? "0" : fingerprint_of(keyspace)) + "-" + tag + "-" +
         std::to_string(position);
}

}  // namespace dyno
