// SPDX-License-Identifier: Apache-2.0
#include "engine/commands/exec_conditions.h"

#include "protocol/words.h"

namespace dyno {

std::optional<std::vector<ExecCondition>> ExecCondition::read_all(Args args) {
  std::vector<ExecCondition> all;
  for (size_t at = 1; at < args.size();) {
    const std::string_view word = args[at];
    const bool compares = is_word(word, "IFEQ") || is_word(word, "IFNE");
    const size_t size = compares ? 3 : 2;
    if (!compares && !is_word(word, "NX") && !is_word(word, "XX")) return std::nullopt;
    if (size > args.size() - at) return std::nullopt;
    all.push_back({at + 1, compares ? std::optional(args[at + 2]) : std::nullopt,
                   is_word(word, "IFNE") || is_word(word, "NX")});
    at += size;
  }
  return all;
}

}  // namespace dyno
