// SPDX-License-Identifier: Apache-2.0
//
// What a user may do: commands, keys, channels and databases. A user has one, and any number of
// further ones in parentheses; a command may run when one of them allows all of it.
//
//   rule := allcommands | nocommands | +name | -name | +parent|sub | -parent|sub | +@category ...
//         | +name|first-argument
//         | allkeys | resetkeys | ~pattern | %R~pattern | %W~pattern | %RW~pattern
//         | allchannels | resetchannels | &pattern
//         | alldbs | resetdbs | db=0,1                   database_rules.h
//
// The other rules are Redis' (7.2), as are the texts of errors and of describe().
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/command.h"
#include "src/acl/database_rules.h"
#include "src/acl/key_specs.h"

namespace dyno {

// Why a command may not run.
struct AclDenial {
  enum class What : uint8_t {
    kNothing,
    kDatabase,
    kCommand,
    kKey,
    kChannel
  };  // By how far it got.
  What what = What::kNothing;
  size_t argument = 0;  // That database, key or channel; 0: the command.
};

class AclSelector {
 public:
  // Allows no command and no key.
  explicit AclSelector(const CommandTable& commands, bool has_all_channels = false);

  // Returns why not, as Redis words it; empty when the rule counts from now on.
  [[nodiscard]] std::string apply(std::string_view rule);
  [[nodiscard]] AclDenial check(const CommandSpec& spec, Args args, int db) const;
  [[nodiscard]] bool may_read_all() const;
  [[nodiscard]] bool may_read(std::string_view key) const { return may_use(key, {.reads = true}); }
  // Every key that begins so.
  [[nodiscard]] bool may_use_all(std::string_view prefix, KeyUse use) const;
  [[nodiscard]] const DatabaseRules& databases() const { return databases_; }
  [[nodiscard]] bool allows_everything() const {
    return allows_all_ && changes_.empty() && has_all_keys_ && has_all_channels_ &&
           databases_.allows_all();
  }
  // Of a channel, or of a pattern of PSUBSCRIBE.
  [[nodiscard]] bool may_hear(std::string_view name, bool is_pattern) const;

  // "+@all -flushall", "~cached:* %R~ro:*", "&news.*".
  [[nodiscard]] std::string describe_commands() const;
  [[nodiscard]] std::string describe_keys() const;
  [[nodiscard]] std::string describe_channels() const;
  // All of them, as rules that make it again.
  [[nodiscard]] std::string describe() const;

 private:
  struct KeyPattern {
    std::string glob;
    KeyUse use;
  };

  [[nodiscard]] std::string apply_to_commands(std::string_view name, bool allows);
  [[nodiscard]] std::string allow_first_argument(const std::string& rule);
  [[nodiscard]] std::string apply_to_keys(std::string_view rule);
  void allow(size_t row, bool allows);
  void set_all(bool allows);
  void note_change(const std::string& name, bool allows);
  [[nodiscard]] bool may_run(const CommandSpec& spec, Args args) const;
  [[nodiscard]] bool may_use(std::string_view key, KeyUse use) const;
  [[nodiscard]] AclDenial check_keys(const CommandSpec& spec, Args args) const;
  [[nodiscard]] AclDenial check_channels(const CommandSpec& spec, Args args) const;

  const CommandTable* commands_;
  std::vector<bool> allowed_;  // By the index of the command's row.
  // By the same index, of commands that are not allowed otherwise: "+select|0".
  std::map<size_t, std::set<std::string>> first_arguments_;
  bool allows_all_ = false;           // What the changes begin with.
  std::vector<std::string> changes_;  // "+get", "-@dangerous", in their order.
  bool has_all_keys_ = false;
  std::vector<KeyPattern> keys_;
  bool has_all_channels_ = false;
  std::vector<std::string> channels_;
  DatabaseRules databases_;
};

}  // namespace dyno
