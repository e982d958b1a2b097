// SPDX-License-Identifier: Apache-2.0
//
// Reads the arguments of a command one after another. The first error stays, and ends the reading.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/execution/session.h"

namespace dyno::search {

// A user's text for an error: in quotes, and short.
[[nodiscard]] std::string cited(std::string_view text);
[[nodiscard]] std::string absence_of(std::string_view feature);

class Arguments {
 public:
  Arguments(Args args, size_t at) : args_(args), at_(at) {}

  [[nodiscard]] bool has_more() const { return error_.empty() && at_ < args_.size(); }
  [[nodiscard]] size_t position() const { return at_; }
  [[nodiscard]] const std::string& error() const { return error_; }

  // Passes the next argument if it is this option.
  bool take(std::string_view word);
  bool take_any(std::initializer_list<std::string_view> words);
  // The names are those of the enum's values.
  template <class Choice>
  std::optional<Choice> take_one_of(std::span<const std::string_view> names) {
    for (size_t i = 0; i < names.size(); ++i) {
      if (take(names[i])) return static_cast<Choice>(i);
    }
    return std::nullopt;
  }
  // `what` is for the error.
  std::string_view text(std::string_view what);
  int64_t integer(std::string_view what, int64_t least, int64_t most);
  double number(std::string_view what, double least, double most);
  // A count of arguments that follow. Returns the position behind them.
  size_t end_of_list(std::string_view what);
  [[nodiscard]] bool is_before(size_t end) const { return has_more() && at_ < end; }

  void fail(std::string error);
  // Fails at the next argument: by name if it is one of Redis' options that Dyno lacks.
  void expect(std::string_view what, std::initializer_list<std::string_view> absent = {});
  // The same at the last one.
  void reject(std::string_view what);

 private:
  Args args_;
  size_t at_;
  std::string error_;
};

}  // namespace dyno::search
