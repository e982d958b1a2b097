// SPDX-License-Identifier: Apache-2.0
//
// Reads JSON's text (RFC 8259). Integers beyond 64 bits become doubles, as in Redis.
#pragma once

#include <string>
#include <string_view>

#include "engine/json/builder.h"
#include "engine/json/float_type.h"

namespace dyno::json {

// Adds the one value of `text` to `out`. Otherwise returns the reason, in Redis' words and with the
// line and column, and leaves `out` to be cleared.
[[nodiscard]] std::string read_text(std::string_view text, Builder* out,
                                    const FloatType* floats = nullptr);

// Takes what follows a backslash in a string from the front of `text`, and appends the character.
// Returns the reason if that is no escape, else null.
[[nodiscard]] const char* take_escape(std::string_view* text, std::string* out);

}  // namespace dyno::json
