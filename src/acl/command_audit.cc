// SPDX-License-Identifier: Apache-2.0
#include "src/acl/command_audit.h"

#include <algorithm>
#include <memory>

#include "protocol/words.h"
#include "src/acl/acl_user.h"
#include "src/clients/client.h"

namespace dyno {
namespace {

enum class AuditedWords : uint8_t { kNone, kFirst, kFirstTwo, kAll, kNamesOfPairs, kKey, kLibrary };

struct AuditedCommand {
  std::string_view name;
  AuditTopic topic;
  AuditedWords words = AuditedWords::kNone;
  bool goes_on = false;  // In the background.
};

constexpr AuditedCommand kAuditedCommands[] = {
    {"ACL|SETUSER", AuditTopic::kUsers, AuditedWords::kFirst},
    {"ACL|DELUSER", AuditTopic::kUsers, AuditedWords::kAll},
    {"ACL|LOAD", AuditTopic::kUsers},
    {"ACL|SAVE", AuditTopic::kUsers},
    {"CONFIG|SET", AuditTopic::kSettings, AuditedWords::kNamesOfPairs},
    {"FT.CONFIG|SET", AuditTopic::kSettings, AuditedWords::kNamesOfPairs},
    {"CONFIG|UNSET", AuditTopic::kSettings, AuditedWords::kAll},
    {"CONFIG|REWRITE", AuditTopic::kSettings},
    {"RING|CONSISTENCY", AuditTopic::kSettings, AuditedWords::kAll},
    {"FUNCTION|LOAD", AuditTopic::kFunctions, AuditedWords::kLibrary},
    {"FUNCTION|DELETE", AuditTopic::kFunctions, AuditedWords::kFirst},
    {"FUNCTION|FLUSH", AuditTopic::kFunctions},
    {"FUNCTION|RESTORE", AuditTopic::kFunctions},
    {"SCRIPT|FLUSH", AuditTopic::kFunctions},
    {"RING|CREATE", AuditTopic::kMembers, AuditedWords::kFirst},
    {"RING|COMMIT", AuditTopic::kMembers, AuditedWords::kAll},
    {"RING|LEAVE", AuditTopic::kMembers},
    {"RING|ABORT", AuditTopic::kMembers},
    {"RING|FORGET", AuditTopic::kMembers, AuditedWords::kFirst},
    {"RING|DRAIN", AuditTopic::kState},
    {"CLIENT|PAUSE", AuditTopic::kState},
    {"CLIENT|UNPAUSE", AuditTopic::kState},
    {"SHUTDOWN", AuditTopic::kState, AuditedWords::kAll},
    {"FLUSHALL", AuditTopic::kFlush},
    {"FLUSHDB", AuditTopic::kFlush},
    {"SWAPDB", AuditTopic::kFlush, AuditedWords::kAll},
    {"REPLICAOF", AuditTopic::kImport, AuditedWords::kAll, true},
    {"SLAVEOF", AuditTopic::kImport, AuditedWords::kAll, true},
    {"TRANSFER|BEGIN", AuditTopic::kImport},
    {"SYNC", AuditTopic::kExport, AuditedWords::kNone, true},
    {"PSYNC", AuditTopic::kExport, AuditedWords::kNone, true},
    {"SAVE", AuditTopic::kExport},
    {"BGSAVE", AuditTopic::kExport, AuditedWords::kNone, true},
    {"RING|SNAPSHOT", AuditTopic::kExport, AuditedWords::kFirst},
    {"MIGRATE", AuditTopic::kExport, AuditedWords::kFirstTwo},
    {"RESTORE", AuditTopic::kRestore, AuditedWords::kKey},
};

// Code begins with a line such as: #!lua name=mylib
std::vector<std::string> library_named_in(std::string_view code) {
  constexpr std::string_view kName = "name=";
  if (!code.starts_with("#!")) return {};
  for (const std::string_view word : plain_words(code.substr(0, code.find('\n')), " \t\r")) {
    if (word.starts_with(kName)) return {std::string(word.substr(kName.size()))};
  }
  return {};
}

// `words` follow the command's name.
std::vector<std::string> audited_names(AuditedWords which, Args words, bool hides_keys) {
  constexpr size_t kNamesMax = 1000;
  if (which == AuditedWords::kNone || words.empty()) return {};
  if (which == AuditedWords::kLibrary) return library_named_in(words.back());
  if (which == AuditedWords::kKey && hides_keys) return {std::string(kRedacted)};
  const size_t step = which == AuditedWords::kNamesOfPairs ? 2 : 1;
  const size_t count = which == AuditedWords::kFirstTwo           ? 2
                       : which == AuditedWords::kAll || step == 2 ? kNamesMax
                                                                  : 1;
  std::vector<std::string> names;
  for (size_t i = 0; i + step <= words.size() && names.size() < count; i += step) {
    names.emplace_back(words[i].substr(0, AuditLog::kNameBytesMax));
  }
  return names;
}

}  // namespace

std::optional<AuditEvent> audit_event_of(const Session& session, const CommandSpec& spec, Args args,
                                         const Config::Log& config) {
  const auto& client = static_cast<const Client&>(session);
  const auto* row = std::ranges::find(kAuditedCommands, spec.name, &AuditedCommand::name);
  if (row == std::end(kAuditedCommands) || client.is_internal) return std::nullopt;
  // An import has one line, not one for each key.
  if (row->topic == AuditTopic::kRestore && client.is_transfer) return std::nullopt;
  AuditEvent event{.topic = row->topic, .action = std::string(spec.name)};
  std::ranges::replace(event.action, '|', ' ');
  const Args words = args.subspan(event.action == spec.name ? 1 : 2);
  event.names = audited_names(row->words, words, config.hide_user_data);
  if (spec.name == "FLUSHDB") event.names = {std::to_string(client.db)};
  if (client.permissions) event.user = static_cast<const AclUser&>(*client.permissions).name();
  event.from = client.facts.monitored_as();
  event.outcome = row->goes_on ? AuditOutcome::kBegun : AuditOutcome::kOk;
  return event;
}

void audit_command(const Log& log, const Session& session, const CommandSpec& spec, Args args,
                   bool has_failed) {
  std::optional<AuditEvent> event = audit_event_of(session, spec, args, log.config());
  if (!event) return;
  const auto& client = static_cast<const Client&>(session);
  // The client's own node writes the line, but cannot see into a script that runs here.
  const bool is_inner_flush = event->topic == AuditTopic::kFlush && client.last_command != &spec;
  if (client.is_reported_elsewhere && !is_inner_flush) return;
  if (has_failed) event->outcome = AuditOutcome::kFailed;
  if (event->outcome == AuditOutcome::kOk && client.waiter != nullptr) {
    client.pending_audit = std::make_shared<PendingAudit>(log, std::move(*event));
  } else {
    AuditLog(log).write(*event);
  }
}

}  // namespace dyno
