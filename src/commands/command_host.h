// SPDX-License-Identifier: Apache-2.0
//
// The process as the executor sees it. It passes on what the executor reports of commands, and it
// is the way by which a command's body comes to its family's parts. Thread-safe.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/execution/executor.h"
#include "src/clients/client.h"
#include "src/commands/family_bindings.h"

namespace dyno {

class CommandReporter;
class IndexKeeper;
class Log;
class SharedState;

class CommandHost final : public CommandObserver {
 public:
  CommandHost(const CommandTable& commands, const Log& log, CommandReporter& reporter,
              IndexKeeper& index_keeper)
      : log_(log), reporter_(reporter), index_keeper_(index_keeper), families_(commands) {}

  [[nodiscard]] FamilyBindings& families() { return families_; }
  // While no command runs: commands may change the ring's catalog from now on.
  void share_through(SharedState& shared) { shared_ = &shared; }

  void on_command(Session& session, const CommandSpec& spec, Args args, bool in_script) override;
  void on_done(const Session& session, const CommandSpec& spec, Args args, uint64_t cycles,
               size_t reply_bytes, bool failed) override;
  void on_rejected(const CommandSpec& spec) override;
  void on_unknown() override;
  void on_script_log(int level, std::string_view text) override;

 private:
  const Log& log_;
  CommandReporter& reporter_;
  IndexKeeper& index_keeper_;
  SharedState* shared_ = nullptr;
  FamilyBindings families_;
};

// The connection that runs a command.
[[nodiscard]] inline Client& client_of(Context& c) {
  return static_cast<Client&>(c.session);
}

// REQUIRES: the running command is of that family.
template <class Family>
[[nodiscard]] const Family& parts_of(const Context& c) {
  return static_cast<CommandHost&>(*c.executor.observer()).families().of<Family>(*c.spec);
}

}  // namespace dyno
