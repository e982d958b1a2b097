// SPDX-License-Identifier: Apache-2.0
#include "src/client_program.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "engine/base/system_clock.h"
#include "protocol/number.h"

namespace dyno {
namespace {

volatile std::sig_atomic_t program_signal = 0;

}  // namespace

std::string ClientArguments::read(std::span<char* const> args, Texts texts, Flags flags) {
  texts.insert(texts.end(), {{"-h", &host_},
                             {"--host", &host_},
                             {"-p", &port_},
                             {"--port", &port_},
                             {"-s", &socket_},
                             {"--socket", &socket_},
                             {"-a", &password_},
                             {"--pass", &password_},
                             {"--user", &user_},
                             {"--cacert", &files_.authority},
                             {"--cert", &files_.certificate},
                             {"--key", &files_.key}});
  flags.emplace_back("--tls", &uses_tls_);
  if (const char* secret = std::getenv("REDISCLI_AUTH")) password_ = secret;
  for (size_t i = 0; i < args.size(); ++i) {
    const std::string_view word = args[i];
    const auto is_it = [word](const auto& each) { return each.first == word; };
    if (const auto text = std::ranges::find_if(texts, is_it); text != texts.end()) {
      if (++i == args.size()) return "expected a value after " + std::string(word);
      *text->second = args[i];
      // Others can see the arguments of a process.
      if (text->second == &password_) std::memset(args[i], '*', password_.size());
    } else if (const auto flag = std::ranges::find_if(flags, is_it); flag != flags.end()) {
      *flag->second = true;
    } else if (word.starts_with('-') || !path_.empty()) {
      return "unexpected argument " + std::string(word);
    } else {
      path_ = word;
    }
  }
  const int64_t number = parse_int64(port_).value_or(0);
  if (number < 1 || number > UINT16_MAX) return "expected a port from 1 to 65535; got " + port_;
  return path_.empty() ? "expected the path of a file or directory" : "";
}

void ClientArguments::connect(ServerLink& node) const {
  const auto port = static_cast<uint16_t>(parse_int64(port_).value_or(0));
  if (node.connect(socket_.empty() ? host_ : address(), port, uses_tls_ ? &files_ : nullptr)) {
    static_cast<void>(node.log_in(user_, password_));
  }
}

std::string ClientArguments::address() const {
  return socket_.empty() ? host_ + ":" + port_ : std::filesystem::absolute(socket_).string();
}

ProgressBar::ProgressBar(const char* title, uint64_t total)
    : title_(title),
      total_(total),
      is_terminal_(::isatty(STDERR_FILENO) != 0),
      began_us_(monotonic_us()) {}

bool ProgressBar::show(uint64_t bytes) {
  constexpr uint64_t kStepBytes = 64 << 10;
  if (bytes >= next_bytes_) {
    next_bytes_ = bytes + kStepBytes;
    const int64_t now_us = monotonic_us();
    if (now_us - drawn_us_ >= (is_terminal_ ? 100'000 : 5'000'000)) draw(bytes, now_us);
  }
  return program_signal == 0;
}

void ProgressBar::complete() {
  draw(total_, monotonic_us());
  if (is_terminal_) std::fputc('\n', stderr);
}

void ProgressBar::draw(uint64_t bytes, int64_t now_us) {
  constexpr size_t kWidth = 30;
  drawn_us_ = now_us;
  const double share = total_ == 0 ? 1 : static_cast<double>(bytes) / static_cast<double>(total_);
  const double seconds = static_cast<double>(now_us - began_us_) / 1e6;
  std::string bar(static_cast<size_t>(share * kWidth), '#');
  bar.resize(kWidth, '.');
  std::fprintf(stderr, "%s%-9s [%s] %3.0f%% of %.1f MB, %.0f s%s", is_terminal_ ? "\r" : "", title_,
               bar.c_str(), 100 * share, static_cast<double>(total_) / 1e6, seconds,
               is_terminal_ ? "" : "\n");
}

void print_program_line(const std::string& text) {
  std::fprintf(stderr, "%s%s\n", ::isatty(STDERR_FILENO) != 0 ? "\r\x1b[K" : "", text.c_str());
}

bool is_program_interrupted() {
  return program_signal != 0;
}

void catch_program_signals() {
  for (const int signal : {SIGINT, SIGTERM}) {
    std::signal(signal, [](int number) {
      program_signal = 1;
      std::signal(number, SIG_DFL);
    });
  }
  std::signal(SIGPIPE, SIG_IGN);
}

}  // namespace dyno
