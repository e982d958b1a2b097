// SPDX-License-Identifier: Apache-2.0
//
// What dyno-server --import and --restore share: both are clients of a running node.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/transfer/formats/server_link.h"

namespace dyno {

inline constexpr char kNodeOptionsUsage[] =
    "  -h, --host HOST      any node (default 127.0.0.1)\n"
    "  -p, --port PORT      its port for clients (default 6379)\n"
    "  -s, --socket PATH    its Unix socket, instead\n"
    "  -a, --pass PASSWORD  also taken from REDISCLI_AUTH\n"
    "  --user NAME\n"
    "  --tls                with --cacert FILE, and --cert FILE --key FILE if the node asks\n";

// A path, and the options that lead to the node.
class ClientArguments {
 public:
  using Texts = std::vector<std::pair<std::string_view, std::string*>>;
  using Flags = std::vector<std::pair<std::string_view, bool*>>;

  // The two lists have the program's own options. Returns the error.
  [[nodiscard]] std::string read(std::span<char* const> args, Texts texts, Flags flags);

  [[nodiscard]] const std::string& path() const { return path_; }
  // The link has any failure.
  void connect(ServerLink& node) const;
  // For messages.
  [[nodiscard]] std::string address() const;

 private:
  std::string path_;
  std::string host_ = "127.0.0.1";
  std::string port_ = "6379";
  std::string socket_;
  std::string user_;
  std::string password_;
  TlsFiles files_{.may_be_anonymous = true};
  bool uses_tls_ = false;
};

// On standard error. A terminal gets one line that changes, a log a line every five seconds.
class ProgressBar {
 public:
  ProgressBar(const char* title, uint64_t total);

  // False after a signal.
  [[nodiscard]] bool show(uint64_t bytes);
  void complete();

 private:
  void draw(uint64_t bytes, int64_t now_us);

  const char* const title_;
  const uint64_t total_;
  const bool is_terminal_;
  const int64_t began_us_;
  int64_t drawn_us_ = began_us_;
  uint64_t next_bytes_ = 0;
};

// On standard error, in place of a progress bar.
void print_program_line(const std::string& text);
// Whether catch_program_signals() has caught one.
[[nodiscard]] bool is_program_interrupted();
// The first SIGINT or SIGTERM ends the work in order, by ProgressBar::show(), and the second at
// once.
void catch_program_signals();

}  // namespace dyno
