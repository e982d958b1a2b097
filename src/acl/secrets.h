// SPDX-License-Identifier: Apache-2.0
//
// Passwords: how they are kept, compared and made.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dyno {

// 64 hexadecimal digits, in lower case.
[[nodiscard]] std::string sha256_hex(std::string_view text);
[[nodiscard]] std::string hmac_sha256_hex(std::string_view key, std::string_view text);
// Takes as long whatever they have in common; texts of different sizes are different.
[[nodiscard]] bool is_same_secret(std::string_view a, std::string_view b);
// As HTTP's basic authentication sends passwords; nothing if it is not Base64.
[[nodiscard]] std::optional<std::string> decode_base64(std::string_view text);
// Unpredictable; in lower case.
[[nodiscard]] std::string random_hex(size_t digits);

}  // namespace dyno
