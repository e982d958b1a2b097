// SPDX-License-Identifier: Apache-2.0
//
// A leader's flush in the logs of its groups.
#pragma once

#include <span>
#include <string_view>

#include "engine/keyspace/flush_scope.h"
#include "ring/consensus/proposals/entry_writer.h"

namespace dyno {

// In a transaction that has locked all leaders, each flushes only the keys that it leads.
[[nodiscard]] FlushScope scope_of_flushes(const CommitWait& commit_wait,
                                          std::span<const TokenRange> held);

// Adds to each log the part of the flush that concerns its group. False: some of the tokens that
// the node holds are in none, so the streams have to get it at once, and it cannot be undone.
[[nodiscard]] bool log_flush(EntryWriter& entries, std::span<const TokenRange> held, Stamp stamp,
                             std::string_view frame);

}  // namespace dyno
