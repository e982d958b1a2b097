// SPDX-License-Identifier: Apache-2.0
//
// Times at which keys expire, as commands give them: EX, PX, EXAT, PXAT and the EXPIRE family.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/execution/context.h"

namespace dyno {

struct TimeUnit {
  bool seconds;   // Else milliseconds.
  bool absolute;  // Unix time, else from now.

  bool operator==(const TimeUnit&) const = default;
};

// The deadline that `text` gives, in milliseconds of Unix time. Answers with Redis' error for the
// command when `text` is not an integer or out of range; with `positive`, also when it is zero or
// less.
[[nodiscard]] std::optional<int64_t> read_deadline(Context& context, std::string_view text,
                                                   TimeUnit unit, bool positive);

// EX, PX, EXAT or PXAT, in any case.
[[nodiscard]] std::optional<TimeUnit> time_option(std::string_view word);

}  // namespace dyno
