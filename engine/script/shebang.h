// SPDX-License-Identifier: Apache-2.0
//
// The first line of a script, "#!lua flags=no-writes,allow-oom", or of a library of functions,
// "#!lua name=queues".
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace dyno {

// The flag with the name at index i is bit i.
inline constexpr std::array<std::string_view, 5> kScriptFlagNames = {
    "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"};

// The flags that have an effect here.
enum ScriptFlag : uint32_t {
  kNoWrites = 1u << 0,
  kAllowOom = 1u << 1,
  kNoCluster = 1u << 3,
  // A function, or a script with a shebang: it counts as a write unless it says otherwise.
  kDeclaresFlags = 1u << kScriptFlagNames.size(),
};

// 0 if there is no such flag.
[[nodiscard]] uint32_t script_flag(std::string_view name);

struct Shebang {
  std::string error;      // Empty if the rest is valid.
  std::string_view body;  // Includes the end of the first line, so that lines keep their numbers.
  uint32_t flags = 0;     // Of a script.
  std::string name;       // Of a library.
};

// The script need not have one.
[[nodiscard]] Shebang read_script_shebang(std::string_view text);
[[nodiscard]] Shebang read_library_shebang(std::string_view code);
// The error if a library or a function cannot have this name; otherwise empty.
[[nodiscard]] std::string name_error(std::string_view name);

}  // namespace dyno
