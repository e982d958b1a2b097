// SPDX-License-Identifier: Apache-2.0
//
// The state of the server, as INFO shows it.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "engine/execution/session.h"

namespace dyno {

class Server;

// Lines "name:value", in sections; `names` are INFO's arguments. Any thread.
[[nodiscard]] std::string info_text(Server& server, Args names);

// Visits the fields of the sections; without any, of the default ones. Any thread.
using VisitField = std::function<void(std::string_view name, std::string_view value)>;
void for_each_info_field(Server& server, const VisitField& visit, Args names = {});

}  // namespace dyno
