// SPDX-License-Identifier: Apache-2.0
//
// Which commands the audit log tells of, and which of their words it may show.
#pragma once

#include <optional>

#include "engine/execution/command.h"
#include "src/stats/audit_log.h"

namespace dyno {

// Cheap, and false for nearly all requests.
[[nodiscard]] inline bool may_be_audited(const CommandSpec& spec) {
  return (spec.flags & (kAdmin | kDangerous)) != 0 ||
         (spec.group == CommandGroup::kScripting && (spec.flags & kRunsScript) == 0);
}

// With the outcome that it has if the command succeeds. REQUIRES: the session is a client's.
[[nodiscard]] std::optional<AuditEvent> audit_event_of(const Session& session,
                                                       const CommandSpec& spec, Args args,
                                                       const Config::Log& config);

// Writes the line of a command that has run, if it has one. If the client is blocked for its reply,
// the line waits for that.
void audit_command(const Log& log, const Session& session, const CommandSpec& spec, Args args,
                   bool has_failed);

}  // namespace dyno
