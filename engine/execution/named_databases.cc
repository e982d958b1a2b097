// SPDX-License-Identifier: Apache-2.0
#include "engine/execution/named_databases.h"

#include <utility>

#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {

std::vector<NamedDatabase> named_databases(const CommandSpec& spec, Args args) {
  std::vector<NamedDatabase> named;
  const auto add = [&](size_t argument) {
    const auto db = parse_int64(args[argument]);
    if (db && std::in_range<int>(*db)) named.push_back({argument, static_cast<int>(*db)});
  };
  if (spec.name == "SELECT" || spec.name == "SWAPDB") add(1);
  if (spec.name == "MOVE" || spec.name == "SWAPDB") add(2);
  for (size_t i = 3; spec.name == "COPY" && i + 1 < args.size(); ++i) {
    if (is_word(args[i], "DB")) add(++i);
  }
  return named;
}

}  // namespace dyno
