// SPDX-License-Identifier: Apache-2.0
//
// The log: one line per event on standard error and perhaps in syslog, as text, logfmt or JSON.
// Values are escaped, so that nothing a client sends can forge a line. Thread-safe.
//
// No thread waits for a pipe or socket whose reader stalls. Up to kBacklogBytesMax are kept for it;
// further lines are dropped, and a later line says how many.
//
// log.hide_user_data hides the field "key", and in all other texts what follows `key ` in quotes.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "src/config/config.h"

namespace dyno {

struct LogField {
  std::string_view name;
  std::string value;
};

// What stands for the name of a key with log.hide_user_data.
inline constexpr std::string_view kRedacted = "*redacted*";

// As in ISO 8601, in UTC and with milliseconds.
[[nodiscard]] std::string log_time(int64_t unix_us);

class Log {
 public:
  static constexpr size_t kBacklogBytesMax = size_t{1} << 20;

  explicit Log(const Config::Log& config) : config_(config) {}

  void write(LogLevel level, std::string_view message,
             std::initializer_list<LogField> fields = {}) const;
  // A line that lacks only its end, whatever log.level is. `level` is for syslog.
  void write_line(LogLevel level, std::string text) const;
  [[nodiscard]] const Config::Log& config() const { return config_; }

  // Makes log.file, if there is one, the standard error of the process. Returns why it cannot.
  [[nodiscard]] std::optional<std::string> open_file() const;

  // Writes what is kept, as far as the reader takes it within `patience_ms`.
  void flush(int patience_ms = 0) const;

  // One line in `format`, without the newline; public for tests.
  [[nodiscard]] static std::string line(LogFormat format, LogLevel level, int64_t unix_us,
                                        std::string_view message, std::span<const LogField> fields);

 private:
  void write_backlog(int64_t end_us) const;

  const Config::Log& config_;
};

}  // namespace dyno
