// SPDX-License-Identifier: Apache-2.0
#include "src/stats/audit_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "engine/base/system_clock.h"
#include "protocol/json_writer.h"

namespace dyno {
namespace {

// In the order of AuditTopic, and of AuditOutcome.
constexpr std::string_view kAuditTopics[] = {"sign_in", "users",  "settings", "functions",
                                             "members", "state",  "flush",    "import",
                                             "export",  "restore"};
constexpr std::string_view kAuditOutcomes[] = {"ok", "begun", "failed", "denied"};

// Of the process, like its log.
struct SignInsInLog {
  std::atomic<int64_t> second{0};
  std::atomic<int64_t> count{0};
  std::atomic<int64_t> left_out{0};
} sign_ins_in_log;

std::string audit_line(const AuditEvent& event, int64_t left_out) {
  const auto cut = [](std::string_view text) { return text.substr(0, AuditLog::kNameBytesMax); };
  JsonWriter json;
  json.open('{').add("time", log_time(unix_time_us()));
  json.add("audit", kAuditTopics[static_cast<size_t>(event.topic)]);
  json.add("user", cut(event.user)).add("from", cut(event.from)).add("action", cut(event.action));
  json.name("names").open('[');
  for (const std::string& name : event.names) json.value(cut(name));
  json.close(']').add("outcome", kAuditOutcomes[static_cast<size_t>(event.outcome)]);
  if (left_out != 0) json.add("sign_ins_left_out", left_out);
  return json.close('}').text();
}

// The file is opened for each line, so that it can be rotated without a signal.
std::optional<std::string> append_to_audit_file(const std::string& path, std::string_view line) {
  constexpr int kFlags = O_WRONLY | O_APPEND | O_CREAT | O_NOCTTY | O_CLOEXEC | O_NONBLOCK;
  const int fd = ::open(path.c_str(), kFlags, 0600);
  const ssize_t written = fd < 0 ? -1 : ::write(fd, line.data(), line.size());
  const int error = written < 0 ? errno : ENOSPC;
  if (fd >= 0) ::close(fd);
  if (written == std::ssize(line)) return std::nullopt;
  return "log.audit_file: cannot write to " + path + ": " + std::strerror(error);
}

// Threads that enter a new second together may allow a few too many.
bool has_room_for_sign_in() {
  const int64_t second = monotonic_us() / 1'000'000;
  if (sign_ins_in_log.second.exchange(second) != second) sign_ins_in_log.count.store(0);
  if (sign_ins_in_log.count.fetch_add(1) < AuditLog::kSignInsInLogPerSecond) return true;
  sign_ins_in_log.left_out.fetch_add(1);
  return false;
}

}  // namespace

std::optional<std::string> AuditLog::open() const {
  const std::string path = log_.config().audit_file.get();
  return path.empty() ? std::nullopt : append_to_audit_file(path, "");
}

void AuditLog::write(const AuditEvent& event) const {
  const std::string path = log_.config().audit_file.get();
  const auto error =
      path.empty() ? std::nullopt : append_to_audit_file(path, audit_line(event, 0) + '\n');
  if (!path.empty() && !error) return;
  if (event.topic == AuditTopic::kSignIn && !has_room_for_sign_in()) return;
  if (error) log_.write(LogLevel::kWarning, *error);
  log_.write_line(LogLevel::kNotice, audit_line(event, sign_ins_in_log.left_out.exchange(0)));
}

void AuditLog::write_end(AuditTopic topic, std::string_view action, std::string name,
                         std::string_view error) const {
  write({.topic = topic,
         .action = std::string(action),
         .names = name.empty() ? std::vector<std::string>() : std::vector{std::move(name)},
         .outcome = error.empty() ? AuditOutcome::kOk : AuditOutcome::kFailed});
}

}  // namespace dyno
