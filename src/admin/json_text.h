// SPDX-License-Identifier: Apache-2.0
//
// Texts within the JSON of the admin port.
#pragma once

#include <string>
#include <string_view>

namespace dyno {

// A JSON string. Control characters become spaces.
[[nodiscard]] inline std::string json_quoted(std::string_view text) {
  std::string out = "\"";
  for (char c : text) {
    if (c == '"' || c == '\\') {
      out.append({'\\', c});
    } else {
      out += static_cast<unsigned char>(c) < ' ' ? ' ' : c;
    }
  }
  return out + "\"";
}

}  // namespace dyno
