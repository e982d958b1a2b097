// SPDX-License-Identifier: Apache-2.0
#include "src/acl/acl_log.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/number.h"
#include "src/acl/command_audit.h"
#include "src/clients/client_line.h"

namespace dyno {
namespace {

constexpr int64_t kOneEntryMs = 60'000;
// Of a key, a channel or a name: whoever is refused may have sent anything.
constexpr size_t kObjectBytesMax = 256;
// Of a client, whose name may be of any size.
constexpr size_t kClientBytesMax = 4096;

}  // namespace

void AclLog::add_denial(const Session& session, std::string_view user, const AclDenial& denial,
                        const CommandSpec& spec, Args args, Permissions::When when) {
  if (std::optional<AuditEvent> event = audit_event_of(session, spec, args, log_.config())) {
    event->outcome = AuditOutcome::kDenied;
    AuditLog(log_).write(*event);
  }
  Entry entry;
  const bool is_of_multi = session.in_multi || when == Permissions::When::kInExec;
  entry.context = when == Permissions::When::kInScript ? "lua" : is_of_multi ? "multi" : "toplevel";
  entry.user = user;
  if (denial.what == AclDenial::What::kCommand) {
    entry.reason = "command";
    entry.object = to_lower(spec.name);
    counts_.commands.fetch_add(1, std::memory_order_relaxed);
  } else if (denial.what == AclDenial::What::kDatabase) {
    entry.reason = "database";
    entry.object = denial.argument == 0 ? to_lower(spec.name) : std::string(args[denial.argument]);
    counts_.databases.fetch_add(1, std::memory_order_relaxed);
  } else {
    const bool is_key = denial.what == AclDenial::What::kKey;
    entry.reason = is_key ? "key" : "channel";
    entry.object = args[denial.argument].substr(0, kObjectBytesMax);
    (is_key ? counts_.keys : counts_.channels).fetch_add(1, std::memory_order_relaxed);
  }
  add(session, std::move(entry));
}

void AclLog::add_failed_login(const Session& session, std::string_view user) {
  Entry entry;
  entry.reason = "auth";
  entry.context = "toplevel";
  entry.object = "AUTH";
  entry.user = user.substr(0, kObjectBytesMax);
  AuditLog(log_).write({.action = "AUTH",
                        .user = entry.user,
                        .from = static_cast<const Client&>(session).facts.monitored_as(),
                        .outcome = AuditOutcome::kDenied});
  add(session, std::move(entry));
}

void AclLog::add(const Session& session, Entry entry) {
  entry.created_ms = entry.updated_ms = unix_time_ms();
  const ClientFacts& facts = static_cast<const Client&>(session).facts;
  entry.client =
      client_line(facts, entry.created_ms, session.last_command).substr(0, kClientBytesMax);
  const std::lock_guard lock(mutex_);
  const auto known = std::find_if(entries_.begin(), entries_.end(), [&](const Entry& each) {
    return entry.updated_ms - each.updated_ms < kOneEntryMs && each.reason == entry.reason &&
           each.context == entry.context && each.object == entry.object && each.user == entry.user;
  });
  if (known != entries_.end()) {
    entry.id = known->id;
    entry.count = known->count + 1;
    entry.created_ms = known->created_ms;
    entries_.erase(known);
  } else {
    entry.id = next_id_++;
  }
  entries_.push_front(std::move(entry));
  const auto count_max = static_cast<size_t>(entries_max_.load(std::memory_order_relaxed));
  while (entries_.size() > count_max) entries_.pop_back();
}

std::vector<AclLog::Entry> AclLog::latest(size_t count) const {
  const std::lock_guard lock(mutex_);
  const auto end = entries_.begin() + static_cast<std::ptrdiff_t>(std::min(count, entries_.size()));
  return {entries_.begin(), end};
}

void AclLog::clear() {
  const std::lock_guard lock(mutex_);
  entries_.clear();
}

}  // namespace dyno
