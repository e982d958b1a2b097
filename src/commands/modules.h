// SPDX-License-Identifier: Apache-2.0
//
// Shows the data types that Redis has in modules as those modules, since clients look for them.
#pragma once

#include <string>
#include <string_view>

#include "engine/execution/command.h"
#include "protocol/resp_reply.h"

namespace dyno {

// For MODULE LIST and HELLO.
void reply_modules(Reply& reply);
// The section of INFO.
void add_modules(std::string* text);
[[nodiscard]] bool is_of_module(const CommandSpec& spec, std::string_view module);

}  // namespace dyno
