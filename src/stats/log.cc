// SPDX-License-Identifier: Apache-2.0
#include "src/stats/log.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstring>
#include <mutex>
#include <vector>

#include "engine/base/system_clock.h"
#include "src/stats/system_log.h"

namespace dyno {
namespace {

// Of the process, like standard error.
struct LogBacklog {
  std::mutex mutex;
  std::string text;
  uint64_t dropped = 0;          // Lines that follow the text.
  bool has_lost_syslog = false;  // It did not take the last line.
} backlog;

// Standard error is shared with other processes, so it stays blocking: a pipe that is ready takes
// PIPE_BUF bytes. A terminal that is ready may take a single one, so it is opened again.
int open_output() {
  constexpr int kFlags = O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
  const int own = ::isatty(STDERR_FILENO) ? ::open("/proc/self/fd/2", kFlags) : -1;
  return own < 0 ? STDERR_FILENO : own;
}

// Redis opens its log for each line, so the tools that rotate it rename it without a signal.
bool is_standard_error(const std::string& path) {
  struct stat named {};
  struct stat open {};
  return ::stat(path.c_str(), &named) == 0 && ::fstat(STDERR_FILENO, &open) == 0 &&
         named.st_dev == open.st_dev && named.st_ino == open.st_ino;
}

// Removes what standard error takes until `end_us`. Returns whether that is all.
bool write_out(std::string* text, int64_t end_us) {
  static const int output = open_output();
  std::string_view rest = *text;
  while (!rest.empty()) {
    pollfd out{output, POLLOUT, 0};
    const int64_t left_ms = std::max<int64_t>(end_us - monotonic_us(), 0) / 1000;
    if (::poll(&out, 1, static_cast<int>(left_ms)) <= 0) break;
    const ssize_t written = ::write(output, rest.data(), std::min<size_t>(rest.size(), PIPE_BUF));
    if (written < 0 && (errno == EAGAIN || errno == EINTR)) break;
    // Where the reader is gone or the disk is full, there is nothing to wait for.
    rest.remove_prefix(written <= 0 ? rest.size() : static_cast<size_t>(written));
  }
  text->erase(0, text->size() - rest.size());
  return text->empty();
}

std::string_view level_name(LogLevel level) {
  static constexpr std::string_view kNames[] = {"debug", "verbose", "notice", "warning", "nothing"};
  return kNames[static_cast<size_t>(level)];
}

// In quotes, with every character escaped that could end the line or the value.
std::string in_quotes(std::string_view value) {
  std::string out = "\"";
  for (char c : value) {
    auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (byte < 0x20 || byte >= 0x7f) {
      char escape[8];
      std::snprintf(escape, sizeof(escape), "\\u%04x", byte);
      out += escape;
    } else {
      out += c;
    }
  }
  return out += '"';
}

// The names are quoted as by quoted_bytes().
std::string without_key_names(std::string_view text) {
  constexpr std::string_view kBefore = "key \"";
  std::string shown;
  for (size_t at = text.find(kBefore); at != text.npos; at = text.find(kBefore)) {
    shown.append(text.substr(0, at)).append("key ").append(kRedacted);
    at += kBefore.size();
    while (at < text.size() && text[at] != '"') at += text[at] == '\\' ? 2U : 1U;
    text.remove_prefix(std::min(at + 1, text.size()));
  }
  return shown.append(text);
}

}  // namespace

std::string log_time(int64_t unix_us) {
  time_t seconds = unix_us / 1000000;
  tm parts;
  ::gmtime_r(&seconds, &parts);
  char text[40];
  size_t size = std::strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &parts);
  std::snprintf(text + size, sizeof(text) - size, ".%03dZ",
                static_cast<int>(unix_us / 1000 % 1000));
  return text;
}

std::string Log::line(LogFormat format, LogLevel level, int64_t unix_us, std::string_view message,
                      std::span<const LogField> fields) {
  std::string out;
  if (format == LogFormat::kJson) {
    out = "{\"time\":" + in_quotes(log_time(unix_us)) +
          ",\"level\":" + in_quotes(level_name(level)) + ",\"message\":" + in_quotes(message);
    for (const LogField& f : fields) out += "," + in_quotes(f.name) + ":" + in_quotes(f.value);
    return out + "}";
  }
  if (format == LogFormat::kLogfmt) {
    out = "time=" + log_time(unix_us) + " level=" + std::string(level_name(level)) +
          " message=" + in_quotes(message);
    for (const LogField& f : fields) out += " " + std::string(f.name) + "=" + in_quotes(f.value);
    return out;
  }
  out = log_time(unix_us) + " " + std::string(level_name(level)) + " " + std::string(message);
  for (const LogField& f : fields) out += " " + std::string(f.name) + "=" + in_quotes(f.value);
  return out;
}

void Log::write(LogLevel level, std::string_view message,
                std::initializer_list<LogField> fields) const {
  if (level < config_.level.load(std::memory_order_relaxed)) return;
  std::vector<LogField> shown(fields);
  std::string said(message);
  if (config_.hide_user_data.load()) {
    said = without_key_names(message);
    for (auto& [name, value] : shown) {
      value = name == "key" ? std::string(kRedacted) : without_key_names(value);
    }
  }
  write_line(level, line(config_.format.load(), level, unix_time_us(), said, shown));
}

void Log::write_line(LogLevel level, std::string text) const {
  const std::lock_guard lock(backlog.mutex);
  if (config_.syslog_enabled) {
    const bool is_lost = !send_to_syslog(config_, level, text);
    if (is_lost && !backlog.has_lost_syslog) {
      const std::string why = std::strerror(errno);
      const LogField fields[] = {{"socket", config_.syslog_socket.get()}, {"reason", why}};
      text += '\n' + line(config_.format.load(), LogLevel::kWarning, unix_time_us(),
                          "syslog does not take lines", fields);
    }
    backlog.has_lost_syslog = is_lost;
  }
  text += '\n';
  (void)open_file();  // Otherwise the former file takes the line.
  if (backlog.dropped == 0 && backlog.text.size() < kBacklogBytesMax) {
    backlog.text += text;
  } else {
    ++backlog.dropped;
  }
  write_backlog(0);
}

std::optional<std::string> Log::open_file() const {
  if (config_.file.empty()) return std::nullopt;
  const std::string path = config_.file.get();
  if (is_standard_error(path)) return std::nullopt;
  const int fd = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_NOCTTY, 0644);
  if (fd < 0) return "log.file: cannot open " + path + ": " + std::strerror(errno);
  ::dup2(fd, STDERR_FILENO);
  if (fd != STDERR_FILENO) ::close(fd);
  return std::nullopt;
}

void Log::flush(int patience_ms) const {
  // A thread that has the lock may be waiting for a file on a disk that hangs.
  const std::unique_lock lock(backlog.mutex, std::try_to_lock);
  if (lock) write_backlog(monotonic_us() + int64_t{patience_ms} * 1000);
}

void Log::write_backlog(int64_t end_us) const {
  if (!write_out(&backlog.text, end_us) || backlog.dropped == 0) return;
  const LogField count{"count", std::to_string(std::exchange(backlog.dropped, 0))};
  backlog.text = line(config_.format.load(), LogLevel::kWarning, unix_time_us(),
                      "lines were dropped, since the log was not read", {&count, 1});
  backlog.text += '\n';
  (void)write_out(&backlog.text, end_us);
}

}  // namespace dyno
