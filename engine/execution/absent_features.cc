// SPDX-License-Identifier: Apache-2.0
#include "engine/execution/absent_features.h"

#include <algorithm>
#include <string>

#include "engine/base/errors.h"
#include "protocol/words.h"

namespace dyno {
namespace {

struct AbsentFeature {
  std::string_view name;
  std::string_view commands;  // One that ends with a dot is a prefix.
};

constexpr AbsentFeature kAbsentFeatures[] = {
    {"path hashes",
     "PHCARD PHDEL PHDELPREFIX PHEXISTS PHGET PHGETALL PHLONGEST PHMGET PHMSET PHPREFIXES PHSCAN "
     "PHSET"},
    {kAbsentPartOfSearch, "FT."},
    {"it; see backup.path", "BACKUP"},
};

}  // namespace

std::string_view absent_feature(std::string_view command) {
  const std::string name = to_upper(echo(command));
  const auto is_meant = [&name](std::string_view listed) {
    return listed.ends_with('.') ? name.starts_with(listed) : name == listed;
  };
  for (const AbsentFeature& feature : kAbsentFeatures) {
    if (std::ranges::any_of(plain_words(feature.commands), is_meant)) return feature.name;
  }
  return {};
}

}  // namespace dyno
