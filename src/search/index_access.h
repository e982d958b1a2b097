// SPDX-License-Identifier: Apache-2.0
//
// Which index a command means, and whether its client may use it. An index shows the keys below its
// prefixes, so a user needs all of those. Thread-safe.
#pragma once

#include <string>

#include "engine/execution/command.h"
#include "engine/search/index/indexes.h"

namespace dyno {

// FT.DROPINDEX with DD, and its older form.
[[nodiscard]] bool deletes_documents(const CommandSpec& spec, Args args);
// FT.ALTER or FT.SYNUPDATE with SKIPINITIALSCAN, from a client.
[[nodiscard]] bool alters_without_scan(const CommandSpec& spec, Args args);
// The last argument with which a temporary index is dropped. It is another after each use.
[[nodiscard]] std::string expiry_token(const search::LiveIndex& index);
// The command has such a token, and the index is another or has been used since.
[[nodiscard]] bool is_outdated_expiry(const CommandSpec& spec, Args args,
                                      const search::LiveIndex& index);
// The error; empty if it may.
[[nodiscard]] std::string refusal_of_index(const Session& session, const CommandSpec& spec,
                                           Args args, const search::Definition& definition);

}  // namespace dyno
