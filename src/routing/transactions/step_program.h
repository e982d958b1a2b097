// SPDX-License-Identifier: Apache-2.0
//
// Runs any command under the locks of a transaction over several owners, on a worker thread. A
// script runs on this thread, and each of its calls where its keys are.
#pragma once

#include <set>
#include <string>

#include "engine/execution/key_locks.h"
#include "src/routing/requests/special_commands.h"
#include "src/routing/transactions/locked_steps.h"

namespace dyno {

class StepProgram final : private RemoteCalls {
 public:
  StepProgram(LockedSteps& steps, const SpecialCommands& specials)
      : steps_(steps), specials_(specials) {}

  // The reply means nothing if the steps have failed.
  [[nodiscard]] std::string run(const CommandSpec& spec, Args args);
  // A key of a script that has needed several owners; empty if none has.
  [[nodiscard]] const std::string& key_across() const { return key_across_; }

 private:
  [[nodiscard]] std::string run_script(const CommandSpec& spec, Args args);
  // Runs the command's body here, and its calls at their owners.
  [[nodiscard]] std::string run_body(const CommandSpec& spec, Args args);
  [[nodiscard]] std::string select(std::string_view index);
  [[nodiscard]] bool call(const CommandSpec& spec, Args args, Reply& reply) override;

  LockedSteps& steps_;
  const SpecialCommands& specials_;
  std::string key_across_;
  // What the present script has used.
  std::set<Token> tokens_;
  std::string first_key_;
  bool was_wide_ = false;
};

}  // namespace dyno
