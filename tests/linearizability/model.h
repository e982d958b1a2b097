// SPDX-License-Identifier: Apache-2.0
// One Redis that does not fail, as far as histories use it. Words are in upper case:
//
//   GET, SET [NX] [GET], GETDEL, DEL, INCR, INCRBY, APPEND, SETRANGE, GETRANGE key n -1
//   HSET, HGET, HDEL, HINCRBY; SADD, SREM, SISMEMBER, SMEMBERS
//   ZADD [GT], ZINCRBY, ZREM, ZSCORE, ZPOPMIN, all with integers as scores
//   LPUSH, RPOP, BRPOP, LRANGE 0 -1, LINSERT, LREM, LTRIM
//   XADD key [MAXLEN n] * ..., XGROUP CREATE key group 0|$ [MKSTREAM],
//   XREADGROUP GROUP group consumer COUNT 1 [BLOCK ms] STREAMS key >, XACK
//
// Each command has one key, and nothing expires.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "tests/linearizability/history.h"
#include "tests/linearizability/reply.h"

namespace dyno::linearizability {

struct StreamValue {
  struct Entry {
    std::string id;  // Empty until a reply has shown it.
    Words fields;
    std::set<std::string> read_by;  // The groups in which it is pending, while it has no id.
    auto operator<=>(const Entry&) const = default;
  };
  struct Group {
    size_t next = 0;
    std::set<std::string> pending;
    auto operator<=>(const Group&) const = default;
  };

  std::vector<Entry> entries;
  std::string last_trimmed;
  std::map<std::string, Group> groups;

  auto operator<=>(const StreamValue&) const = default;
};

using HashValue = std::map<std::string, std::string>;
using SetValue = std::set<std::string>;
using ScoreValue = std::map<std::string, int64_t>;
using Value =
    std::variant<std::monostate, std::string, Words, StreamValue, HashValue, SetValue, ScoreValue>;
using Keys = std::map<std::string, Value>;

bool is_modelled(const Words& command);

// The position of a word that a modelled command only stores, or 0 if it has none.
size_t stored_at(const Words& command);

// Runs modelled commands as one. False if they cannot have given the reply `seen`, which is null
// if nobody saw it; `keys` are then of no use.
bool run_commands(Keys& keys, std::span<const Words> commands, const Reply* seen);

// Forgets the pending entries whose ids are not `named`, so that keys are equal if no command with
// those words can tell them apart.
void forget_unnamed(Keys& keys, const std::set<std::string>& named);

// Whether commands that gave this reply have changed nothing, whatever the keys were.
bool is_read(std::span<const Words> commands, const Reply& seen);

}  // namespace dyno::linearizability
