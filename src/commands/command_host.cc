// SPDX-License-Identifier: Apache-2.0
#include "src/commands/command_host.h"

#include <string>

#include "src/acl/command_audit.h"
#include "src/search/index_keeper.h"
#include "src/server/command_reporter.h"
#include "src/server/shared_state.h"
#include "src/stats/log.h"

namespace dyno {

void CommandHost::on_command(Session& session, const CommandSpec&, Args args, bool in_script) {
  reporter_.show(static_cast<Client&>(session), args, in_script);
}

void CommandHost::on_done(const Session& session, const CommandSpec& spec, Args args,
                          uint64_t cycles, size_t reply_bytes, bool failed) {
  const auto& client = static_cast<const Client&>(session);
  reporter_.note_done(client, spec, args, cycles, reply_bytes, failed);
  if (may_be_audited(spec)) [[unlikely]]
    audit_command(log_, client, spec, args, failed);
  if (!failed) index_keeper_.note_done(session, spec);
  if (shared_ != nullptr && !failed && shared_->note_done(spec, args)) {
    client.has_changed_catalog = true;
  }
}

void CommandHost::on_rejected(const CommandSpec& spec) {
  reporter_.stats().rejected(spec);
}

void CommandHost::on_unknown() {
  reporter_.stats().unknown();
}

void CommandHost::on_script_log(int level, std::string_view text) {
  static constexpr LogLevel kLevels[] = {LogLevel::kDebug, LogLevel::kVerbose, LogLevel::kNotice,
                                         LogLevel::kWarning};
  log_.write(kLevels[level], "a script says", {{"text", std::string(text)}});
}

}  // namespace dyno
