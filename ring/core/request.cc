// SPDX-License-Identifier: Apache-2.0
#include "ring/core/request.h"

#include <algorithm>
#include <bitset>
#include <tuple>
#include <utility>

namespace dyno {
namespace {

constexpr std::string_view kLevelNames[kLevelCount] = {"DC_ONE", "DC_QUORUM", "DC_SAFE_QUORUM",
                                                       "DC_EACH_SAFE_QUORUM", "DC_PRIMARY"};

}  // namespace

std::string_view level_name(Level level) {
  return kLevelNames[static_cast<size_t>(named(level))];
}

std::optional<Level> parse_level(std::string_view name) {
  for (size_t i = 0; i < kLevelCount; ++i) {
    if (name.size() != kLevelNames[i].size()) continue;
    bool same = true;
    for (size_t at = 0; at < name.size() && same; ++at) {
      char c =
          name[at] >= 'a' && name[at] <= 'z' ? static_cast<char>(name[at] - 'a' + 'A') : name[at];
      same = c == kLevelNames[i][at];
    }
    if (same) return static_cast<Level>(i);
  }
  return std::nullopt;
}

void name_once(std::vector<RequestKey>* keys) {
  // Most keys differ in the last bits of their tokens, which spares comparing their names.
  std::bitset<4096> seen;
  std::bitset<4096> shared;
  const auto bit_of = [&](const RequestKey& key) { return key.token % seen.size(); };
  for (const RequestKey& key : *keys) (seen[bit_of(key)] ? shared : seen).set(bit_of(key));
  if (shared.none()) return;
  // Keys with one hash tag always get here, so no name is copied.
  using Name = std::tuple<DatabaseIndex, std::string_view>;
  std::vector<std::pair<Name, size_t>> named;
  named.reserve(keys->size());
  for (size_t i = 0; i < keys->size(); ++i) {
    const RequestKey& key = (*keys)[i];
    if (shared[bit_of(key)]) named.emplace_back(Name(key.db, key.name), i);
  }
  std::ranges::sort(named);
  std::vector<bool> is_repeated(keys->size());
  for (size_t i = 1; i < named.size(); ++i) {
    is_repeated[named[i].second] = named[i].first == named[i - 1].first;
  }
  std::erase_if(*keys, [&](const RequestKey& key) {
    return is_repeated[static_cast<size_t>(&key - keys->data())];
  });
}

}  // namespace dyno
