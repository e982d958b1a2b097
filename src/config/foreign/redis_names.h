// SPDX-License-Identifier: Apache-2.0
//
// What is known by name about the directives of Redis 6.2 to 8 and of Valkey that have no row in
// the table of settings. All names are in lower case.
#pragma once

#include <string_view>

namespace dyno {

[[nodiscard]] bool takes_several_words(std::string_view name);

// It tunes or decorates something that Dyno does not have.
[[nodiscard]] bool is_meaningless_directive(std::string_view name);

// A directive that promises what Dyno does not do.
struct UnkeptPromise {
  std::string_view name;
  std::string_view harmless;  // The value that promises nothing.
  std::string_view instead;
};
[[nodiscard]] const UnkeptPromise* find_unkept_promise(std::string_view name);

// Whether loadmodule with this file asks for nothing more than Dyno has.
[[nodiscard]] bool names_built_in_module(std::string_view text);
inline constexpr std::string_view kOnlyBuiltInModules =
    "modules cannot be loaded; rejson.so, redisbloom.so, redisearch.so and redistimeseries.so are "
    "built in";
// The setting that an argument of loadmodule stands for; empty if there is none.
[[nodiscard]] std::string_view setting_of_module_argument(std::string_view argument);

// Redis' name for what Valkey has renamed; otherwise `name`.
[[nodiscard]] std::string_view name_in_redis(std::string_view name);

}  // namespace dyno
