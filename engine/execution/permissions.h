// SPDX-License-Identifier: Apache-2.0
//
// What the user of a session may do. The executor asks before each command, scripts and EXEC before
// each of theirs. Any thread; a change of the user applies from the next command on.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "engine/execution/session.h"

namespace dyno {

class Permissions {
 public:
  // When a command is checked: on arrival, before a script of the session runs it, again before
  // EXEC runs it, and again before a client that waited for a key is served.
  enum class When : uint8_t { kComes, kInScript, kInExec, kServed };

  virtual ~Permissions() = default;

  // The user may do everything, so the calls below are not needed.
  [[nodiscard]] bool is_unlimited() const { return is_unlimited_.load(std::memory_order_relaxed); }
  // `db` is the database in which the command would run, as clients number it.
  [[nodiscard]] virtual bool allows(const CommandSpec& spec, Args args, int db) const = 0;
  // Why the session may not run this, without an error code, and logs the attempt; empty when it
  // may. At kServed the session is not a client's, and nothing is logged.
  [[nodiscard]] virtual std::string refusal(const Session& session, const CommandSpec& spec,
                                            Args args, When when, int db) const = 0;
  // Whether it may run this and read any key with it, as patterns of SORT do.
  [[nodiscard]] virtual bool reads_all(const CommandSpec& spec, Args args, int db) const = 0;
  // Whether it may run this and read that key with it.
  [[nodiscard]] virtual bool reads_key(const CommandSpec& spec, Args args, int db,
                                       std::string_view key) const = 0;

 protected:
  std::atomic<bool> is_unlimited_{false};
};

// The session's user may not do everything, so its commands must be checked.
[[nodiscard]] inline bool is_limited(const Session& session) {
  return session.permissions != nullptr && !session.permissions->is_unlimited();
}

// The error of a command that the session may not run; empty when it may.
[[nodiscard]] inline std::string permission_error(const Session& session, const CommandSpec& spec,
                                                  Args args, Permissions::When when, int db) {
  if (!is_limited(session)) return "";
  std::string why = session.permissions->refusal(session, spec, args, when, db);
  return why.empty() ? why : "NOPERM " + why;
}
// In the session's database.
[[nodiscard]] inline std::string permission_error(const Session& session, const CommandSpec& spec,
                                                  Args args, Permissions::When when) {
  const bool comes = when == Permissions::When::kComes;
  return permission_error(session, spec, args, when, comes ? session.next_db() : session.db);
}

}  // namespace dyno
