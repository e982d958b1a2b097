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
#include "protocol/utf8.h"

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

// A JSON string in ASCII, so that no reader sees the end of a line or a terminal's command in it.
std::string audit_text(std::string_view bytes) {
  const std::string whole = as_utf8(bytes.substr(0, AuditLog::kNameBytesMax));
  std::string out = "\"";
  const auto escape = [&out](uint32_t unit) {
    std::array<char, 16> digits{};
    std::snprintf(digits.data(), digits.size(), "\\u%04x", unit);
    out += digits.data();
  };
  for (std::string_view rest = whole; !rest.empty();) {
    const size_t length = utf8_length(rest);
    uint32_t point = static_cast<uint8_t>(rest[0]) & (length == 1 ? 0x7fU : 0x7fU >> length);
    for (size_t i = 1; i < length; ++i)
      point = point << 6 | (static_cast<uint8_t>(rest[i]) & 0x3fU);
    rest.remove_prefix(length);
    if (point > 0xffff) {
      escape(0xd7c0 + (point >> 10));
      escape(0xdc00 + (point & 0x3ff));
    } else if (point < ' ' || point > '~' || point == '"' || point == '\\') {
      escape(point);
    } else {
      out += static_cast<char>(point);
    }
  }
  return out + '"';
}

std::string audit_line(const AuditEvent& event, int64_t left_out) {
  std::string names;
  for (const std::string& name : event.names)
    names += (names.empty() ? "" : ",") + audit_text(name);
  return "{\"time\":" + audit_text(log_time(unix_time_us())) +
         ",\"audit\":" + audit_text(kAuditTopics[static_cast<size_t>(event.topic)]) +
         ",\"user\":" + audit_text(event.user) + ",\"from\":" + audit_text(event.from) +
         ",\"action\":" + audit_text(event.action) + ",\"names\":[" + names +
         "],\"outcome\":" + audit_text(kAuditOutcomes[static_cast<size_t>(event.outcome)]) +
         (left_out == 0 ? "" : ",\"sign_ins_left_out\":" + std::to_string(left_out)) + "}";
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
