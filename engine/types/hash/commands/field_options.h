// SPDX-License-Identifier: Apache-2.0
//
// The arguments of HGETEX, HSETEX and SADDEX, and deadlines of fields. Reading them needs no key,
// so that the pages of a paged hash can be chosen before the command runs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/execution/deadline.h"
#include "engine/execution/session.h"

namespace dyno {

// Reads the deadline that `text` gives, in milliseconds of Unix time. Returns the error, if there
// is one; `command` is named in it.
[[nodiscard]] std::string read_field_deadline(std::string_view command, std::string_view text,
                                              TimeUnit unit, int64_t now_ms, int64_t* deadline_ms);

struct FieldOptions {
  enum class Command : uint8_t { kGet, kSet, kAdd };
  // What happens to the deadlines of the fields.
  enum class Deadline : uint8_t { kUnsaid, kAt, kPersist, kKeep };
  enum class Condition : uint8_t { kNone, kNoneExists, kAllExist };

  // Returns the error, if there is one. Options may stand before and after the fields.
  [[nodiscard]] std::string read(Args args, int64_t now_ms);
  // Of the fields among `items`.
  [[nodiscard]] size_t step() const { return command == Command::kSet ? 2 : 1; }

  Command command;
  Args items = {};  // The fields; for kSet, each with its value.
  Deadline deadline = Deadline::kUnsaid;
  int64_t deadline_ms = 0;  // For kAt.
  Condition condition = Condition::kNone;
  std::optional<bool> key_must_exist;  // Valkey's XX and NX.

 private:
  // These read from the front of `rest`, and remove what they have read.
  [[nodiscard]] std::string read_items(Args* rest);
  [[nodiscard]] std::string read_deadline_option(Args* rest, int64_t now_ms);
  [[nodiscard]] std::string_view timeless_option() const {
    return command == Command::kGet ? "PERSIST" : "KEEPTTL";
  }
  [[nodiscard]] std::string keyword() const {
    return command == Command::kAdd ? "MEMBERS" : "FIELDS";
  }
};

}  // namespace dyno
