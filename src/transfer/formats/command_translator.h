// SPDX-License-Identifier: Apache-2.0
//
// Turns a write that Redis or Valkey has passed to its replicas into one that a node takes from a
// client: its deadlines become absolute and held (engine/base/held_deadline.h), and options that
// only replicas understand, or that have had their effect, are dropped. Safe on any words.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/deadline.h"

namespace dyno {

class CommandTranslator {
 public:
  // Valid as long as `words`, and until the next call. `name` is that of the command's row. Empty
  // if the command has changed nothing at the source.
  // REQUIRES: the words have that row's arity.
  [[nodiscard]] Args translate(std::string_view name, Args words, int64_t now_ms);
  // The last command gives its keys deadlines, or may move some to them.
  [[nodiscard]] bool is_timed() const { return is_timed_; }

 private:
  // The options from this word on, of SET and its kin.
  void hold_options(size_t first);
  void hold_time(size_t at, TimeUnit unit);
  void hold_restore();
  void drop_stream_options();
  void drop(size_t at, size_t count);

  std::vector<std::string_view> words_;
  std::deque<std::string> texts_;
  int64_t now_ms_ = 0;
  bool is_timed_ = false;
};

}  // namespace dyno
