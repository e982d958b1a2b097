// SPDX-License-Identifier: Apache-2.0
//
// What an import leaves out because Dyno lacks it. Used by one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "src/transfer/formats/rdb_reader.h"

namespace dyno {

// Tells the user of something that does not end an import or export.
using Warn = std::function<void(const std::string& text)>;

[[nodiscard]] std::string eviction_warning(int64_t evicted_keys);

class Omissions {
 public:
  // Without `may_skip`, keys, commands and indexes are refused; `option` names the way to allow it.
  Omissions(bool may_skip, std::string option, Warn warn)
      : may_skip_(may_skip), option_(std::move(option)), warn_(std::move(warn)) {}

  void allow(bool may_skip) { may_skip_ = may_skip; }

  // These return the error that ends the import, if any. The record is a kForeignKey or
  // kModuleData.
  [[nodiscard]] std::string leave_out(const RdbRecord& record);
  [[nodiscard]] std::string leave_out_command(std::string_view name, std::string_view argument);
  // Of search. `problem` names it.
  [[nodiscard]] std::string leave_out_definition(const std::string& problem, bool is_harmless);

  // Of keys and commands.
  [[nodiscard]] int64_t count() const { return count_; }

 private:
  [[nodiscard]] bool is_first(const std::string& text);

  bool may_skip_;
  const std::string option_;
  const Warn warn_;
  std::set<std::string> told_;
  int64_t count_ = 0;
};

}  // namespace dyno
