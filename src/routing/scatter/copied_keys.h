// SPDX-License-Identifier: Apache-2.0
//
// Runs a command on copies of keys that other nodes own, in a separate keyspace: no other command
// sees them, and nothing is replicated or stored. Takes some 0.7 MB. One thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/limits.h"
#include "engine/execution/executor.h"
#include "engine/execution/session.h"
#include "engine/keyspace/keyspace.h"

namespace dyno {

class CopiedKeys {
 public:
  // `hash_rule` is that of the node's keyspace.
  CopiedKeys(const CommandTable& commands, const HashRule& hash_rule)
      : keyspace_(hash_rule), executor_(keyspace_, commands, limits_) {
    limits_.databases = kDatabaseCount;  // The node has checked those that a command names.
  }

  // Adds a value in DUMP's format; returns an error reply, or nothing.
  [[nodiscard]] std::string add(std::string_view name, std::string_view payload);
  // Runs a command and returns its reply, in the client's version of RESP. REQUIRES: keys that the
  // command creates are passed to dump() before clear().
  [[nodiscard]] std::string run(Args args, int protocol, const Limits& of_node);
  // The key's value in DUMP's format; nothing if the key does not exist.
  [[nodiscard]] std::optional<std::string> dump(std::string_view name);
  // Deletes all keys.
  void clear();

 private:
  [[nodiscard]] std::string run(Args args, int protocol);

  Limits limits_;
  Keyspace keyspace_;
  Executor executor_;
  Session session_;
  std::vector<std::string> names_;  // Keys that may exist.
};

}  // namespace dyno
