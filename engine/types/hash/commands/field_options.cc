// SPDX-License-Identifier: Apache-2.0
#include "engine/types/hash/commands/field_options.h"

#include <climits>
#include <optional>

#include "engine/base/errors.h"
#include "engine/base/held_deadline.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

std::string_view field_command_name(FieldOptions::Command command) {
  if (command == FieldOptions::Command::kAdd) return "saddex";
  return command == FieldOptions::Command::kSet ? "hsetex" : "hgetex";
}

}  // namespace

std::string read_field_deadline(std::string_view command, std::string_view text, TimeUnit unit,
                                int64_t now_ms, int64_t* deadline_ms) {
  // Redis accepts deadlines of 46 bits.
  constexpr int64_t kDeadlineMsMax = (int64_t{1} << 46) - 1;
  const std::optional<int64_t> given = parse_int64(text);
  if (!given) return std::string(errors::kNotInteger);
  if (*given < 0) return "ERR invalid expire time, must be >= 0";
  const int64_t base_ms = unit.absolute ? 0 : now_ms;
  const int64_t unit_ms = unit.seconds ? 1000 : 1;
  const bool is_held = unit.absolute && !unit.seconds && is_held_deadline(*given);
  if (!is_held &&
      (*given > kDeadlineMsMax / unit_ms || *given * unit_ms > kDeadlineMsMax - base_ms)) {
    return "ERR invalid expire time in '" + std::string(command) + "' command";
  }
  *deadline_ms = *given * unit_ms + base_ms;
  return {};
}

std::string FieldOptions::read(Args args, int64_t now_ms) {
  const std::string_view if_none = command == Command::kAdd ? "MNX" : "FNX";
  const std::string_view if_all = command == Command::kAdd ? "MXX" : "FXX";
  std::string error;
  for (Args rest = args.subspan(2); !rest.empty() && error.empty();) {
    const std::string_view word = rest.front();
    if (is_word(word, keyword())) {
      error = read_items(&rest);
    } else if (time_option(word) || is_word(word, timeless_option())) {
      error = read_deadline_option(&rest, now_ms);
    } else if (command != Command::kGet && (is_word(word, if_none) || is_word(word, if_all))) {
      if (condition != Condition::kNone) {
        return "ERR Only one of " + std::string(if_all) + " or " + std::string(if_none) +
               " arguments can be specified";
      }
      condition = is_word(word, if_none) ? Condition::kNoneExists : Condition::kAllExist;
      rest = rest.subspan(1);
    } else if (command == Command::kSet && (is_word(word, "NX") || is_word(word, "XX"))) {
      if (key_must_exist) return std::string(errors::kSyntax);
      key_must_exist = is_word(word, "XX");
      rest = rest.subspan(1);
    } else {
      error = "ERR unknown argument: " + std::string(echo(word));
    }
  }
  if (error.empty() && items.empty()) return "ERR missing " + keyword() + " argument";
  return error;
}

std::string FieldOptions::read_items(Args* rest) {
  if (!items.empty()) return "ERR " + keyword() + " keyword specified multiple times";
  if (rest->size() < 2)
    return "ERR wrong number of arguments for '" + std::string(field_command_name(command)) +
           "' command";
  const int64_t count = parse_int64((*rest)[1]).value_or(0);
  if (count < 1 || count > INT_MAX) return "ERR invalid number of " + to_lower(keyword());
  const size_t size = static_cast<size_t>(count) * step();
  if (size > rest->size() - 2) return "ERR wrong number of arguments";
  items = rest->subspan(2, size);
  *rest = rest->subspan(2 + size);
  return {};
}

std::string FieldOptions::read_deadline_option(Args* rest, int64_t now_ms) {
  if (deadline != Deadline::kUnsaid) {
    return "ERR Only one of EX, PX, EXAT, PXAT or " + std::string(timeless_option()) +
           " arguments can be specified";
  }
  const std::optional<TimeUnit> unit = time_option(rest->front());
  *rest = rest->subspan(1);
  if (!unit) {
    deadline = command == Command::kGet ? Deadline::kPersist : Deadline::kKeep;
    return {};
  }
  if (rest->empty()) return "ERR missing expire time";
  const std::string_view time = rest->front();
  *rest = rest->subspan(1);
  deadline = Deadline::kAt;
  return read_field_deadline(field_command_name(command), time, *unit, now_ms, &deadline_ms);
}

}  // namespace dyno
