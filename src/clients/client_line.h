// SPDX-License-Identifier: Apache-2.0
//
// A client as CLIENT LIST shows it.
#pragma once

#include <cstdint>
#include <string>

#include "src/clients/client.h"

namespace dyno {

// The field "flags".
[[nodiscard]] std::string flag_letters(const ClientFacts& facts);

// One line, without the newline, that shows `last` as the client's last command.
[[nodiscard]] std::string client_line(const ClientFacts& facts, int64_t now_ms,
                                      const CommandSpec* last);
[[nodiscard]] inline std::string client_line(const ClientFacts& facts, int64_t now_ms) {
  return client_line(facts, now_ms, facts.last_command.load());
}

}  // namespace dyno
