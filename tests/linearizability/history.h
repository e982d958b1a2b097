// SPDX-License-Identifier: Apache-2.0
// What clients sent, when, and what they were told.
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

namespace dyno::linearizability {

using Words = std::vector<std::string>;

constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

enum class Outcome : uint8_t {
  kDone,     // Took effect between `begin` and `end`, with this reply.
  kRefused,  // Never takes effect.
  kUnknown,  // Takes effect between `begin` and `end`, or never.
};

struct Operation {
  // Operations are judged together if this is equal: the key, or the hash tag of several keys.
  std::string key;
  // Several are a transaction or a script, whose reply is the array of their replies.
  std::vector<Words> commands;
  std::string reply;  // In RESP2. Of an error, only the first word counts.
  // On one clock, in any unit. Operations that share an instant are concurrent.
  int64_t begin = 0;
  int64_t end = kNever;
  Outcome outcome = Outcome::kUnknown;
  // Unless 0: the done operations of a connection take effect in the order of the history, though
  // a pipeline makes them overlap.
  int64_t connection = 0;
};

using History = std::vector<Operation>;

}  // namespace dyno::linearizability
