// SPDX-License-Identifier: Apache-2.0
//
// Turns the effects on one key into the ordinary commands that have the same result. These name no
// other key, and depend on no clock, and but for those of top-k on no chance. For one thread.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "engine/execution/context.h"

namespace dyno {

class KeyCommands {
 public:
  void clear();
  // `key` may be null if it is removed. `command` tells one command's effects from the next one's.
  void add(const Effect& effect, Key* key, uint64_t command);

  // No commands can tell the changes, or they would be longer than the key's value.
  [[nodiscard]] bool needs_value() const { return needs_value_; }
  // They depend on chance, and the value is small enough to be sent after them.
  [[nodiscard]] bool may_diverge() const { return may_diverge_; }
  [[nodiscard]] bool is_of_module() const { return is_of_module_; }
  // As a client sends them.
  [[nodiscard]] std::string_view finish();

 private:
  using WordList = std::initializer_list<std::string_view>;

  void add_deadline(const Effect& effect);
  void add_patch(const Effect& effect);
  void add_to_list(const Effect& effect, Key& key);
  void add_part(const Effect& effect, Key& key);
  void add_to_series(const Effect& effect, const Key& key);
  void add_to_stream(const Effect& effect, std::string_view command);
  // The client's own command does it, once for all of its effects.
  void repeat(const Key& key);

  void begin(WordList words);
  // Begins a command, unless the last one has that name and can take further arguments.
  void join(std::string_view name, std::string_view key, WordList arguments);
  void extend(WordList words);
  void close();

  std::string closed_;
  std::string open_;  // The words of the last command.
  size_t open_count_ = 0;
  std::string_view open_name_;   // Empty unless later effects may add to it.
  bool keeps_deadline_ = false;  // It is a SET of a key that has one.
  bool needs_value_ = false;
  bool is_of_module_ = false;
  bool may_diverge_ = false;
  uint64_t command_ = 0;
  bool is_erased_ = false;  // By the command at hand, as is the next.
  bool is_repeated_ = false;
};

}  // namespace dyno
