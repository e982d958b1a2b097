// SPDX-License-Identifier: Apache-2.0
//
// What init scripts expect of a server: that it leaves their session, and names its process in a
// file.
#pragma once

#include <optional>
#include <string>

namespace dyno {

class Daemon {
 public:
  Daemon() = default;
  ~Daemon() { remove_pid_file(); }
  Daemon(const Daemon&) = delete;
  Daemon& operator=(const Daemon&) = delete;

  // Returns in a new process without a terminal, or with the reason why there is none. The calling
  // process exits with 0 at announce_ready(), or as the new one does if that ends first; it then
  // points to `log_file`. REQUIRES: no other thread of ours runs.
  [[nodiscard]] std::optional<std::string> detach(const std::string& log_file);
  void announce_ready();

  [[nodiscard]] std::optional<std::string> write_pid_file(const std::string& path);
  void remove_pid_file();

 private:
  int to_parent_ = -1;
  std::string pid_file_;
};

}  // namespace dyno
