// SPDX-License-Identifier: Apache-2.0
#include "src/import_program.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <string>

#include "engine/base/system_clock.h"
#include "protocol/number.h"
#include "src/commands/all_commands.h"
#include "src/config/config.h"
#include "src/transfer/file_import.h"

namespace dyno {
namespace {

constexpr char kImportUsage[] =
    "Usage: dyno-server --import PATH [OPTION...]\n"
    "Adds an RDB file, an append-only file or an append-only directory to a running node or ring.\n"
    "Keys of the same names are replaced, and others stay.\n"
    "\n"
    "  -h, --host HOST      any node (default 127.0.0.1)\n"
    "  -p, --port PORT      its port for clients (default 6379)\n"
    "  -s, --socket PATH    its Unix socket, instead\n"
    "  -a, --pass PASSWORD  also taken from REDISCLI_AUTH\n"
    "  --user NAME\n"
    "  --tls                with --cacert FILE, and --cert FILE --key FILE if the node asks\n"
    "  --skip-unknown       leave out the keys and commands of unknown modules, and list them\n";

volatile std::sig_atomic_t import_signal = 0;

struct ImportArguments {
  // Returns the error.
  [[nodiscard]] std::string read(std::span<char* const> args);

  std::string path;
  std::string host = "127.0.0.1";
  std::string port = "6379";
  std::string socket;
  std::string user;
  std::string password;
  TlsFiles files{.may_be_anonymous = true};
  bool uses_tls = false;
  bool skips_unknown = false;
};

std::string ImportArguments::read(std::span<char* const> args) {
  const std::pair<std::string_view, std::string*> options[] = {{"-h", &host},
                                                               {"--host", &host},
                                                               {"-p", &port},
                                                               {"--port", &port},
                                                               {"-s", &socket},
                                                               {"--socket", &socket},
                                                               {"-a", &password},
                                                               {"--pass", &password},
                                                               {"--user", &user},
                                                               {"--cacert", &files.authority},
                                                               {"--cert", &files.certificate},
                                                               {"--key", &files.key}};
  if (const char* secret = std::getenv("REDISCLI_AUTH")) password = secret;
  for (size_t i = 0; i < args.size(); ++i) {
    const std::string_view word = args[i];
    const auto* option =
        std::ranges::find_if(options, [word](const auto& each) { return each.first == word; });
    if (option != std::end(options)) {
      if (++i == args.size()) return "expected a value after " + std::string(word);
      *option->second = args[i];
      // Others can see the arguments of a process.
      if (option->second == &password) std::memset(args[i], '*', password.size());
    } else if (word == "--tls" || word == "--skip-unknown") {
      (word == "--tls" ? uses_tls : skips_unknown) = true;
    } else if (word.starts_with('-') || !path.empty()) {
      return "unexpected argument " + std::string(word);
    } else {
      path = word;
    }
  }
  const int64_t number = parse_int64(port).value_or(0);
  if (number < 1 || number > UINT16_MAX) return "expected a port from 1 to 65535; got " + port;
  return path.empty() ? "expected the path of a file or directory" : "";
}

// On standard error. A terminal gets one line that changes, a log a line every five seconds.
class ProgressBar {
 public:
  ProgressBar(const char* title, uint64_t total) : title_(title), total_(total) {}

  // False after a signal.
  [[nodiscard]] bool show(uint64_t bytes) {
    if (bytes >= next_bytes_) {
      next_bytes_ = bytes + kStepBytes;
      const int64_t now_us = monotonic_us();
      if (now_us - drawn_us_ >= (is_terminal_ ? 100'000 : 5'000'000)) draw(bytes, now_us);
    }
    return import_signal == 0;
  }
  void complete() {
    draw(total_, monotonic_us());
    if (is_terminal_) std::fputc('\n', stderr);
  }

 private:
  static constexpr uint64_t kStepBytes = 64 << 10;
  static constexpr size_t kWidth = 30;

  void draw(uint64_t bytes, int64_t now_us) {
    drawn_us_ = now_us;
    const double share = total_ == 0 ? 1 : static_cast<double>(bytes) / static_cast<double>(total_);
    const double seconds = static_cast<double>(now_us - began_us_) / 1e6;
    std::string bar(static_cast<size_t>(share * kWidth), '#');
    bar.resize(kWidth, '.');
    std::fprintf(stderr, "%s%-9s [%s] %3.0f%% of %.1f MB, %.0f s%s", is_terminal_ ? "\r" : "",
                 title_, bar.c_str(), 100 * share, static_cast<double>(total_) / 1e6, seconds,
                 is_terminal_ ? "" : "\n");
  }

  const char* const title_;
  const uint64_t total_;
  const bool is_terminal_ = ::isatty(STDERR_FILENO) != 0;
  const int64_t began_us_ = monotonic_us();
  int64_t drawn_us_ = began_us_;
  uint64_t next_bytes_ = 0;
};

void print_import_line(const std::string& text) {
  std::fprintf(stderr, "%s%s\n", ::isatty(STDERR_FILENO) != 0 ? "\r\x1b[K" : "", text.c_str());
}

class ImportProgram {
 public:
  explicit ImportProgram(const ImportArguments& arguments)
      : arguments_(arguments),
        omissions_(arguments.skips_unknown, "--skip-unknown", print_import_line) {}
  ~ImportProgram() {
    std::error_code ignored;
    if (!folder_.empty()) std::filesystem::remove_all(folder_, ignored);
  }

  // Returns the error.
  [[nodiscard]] std::string run() {
    std::string error = files_.open(arguments_.path);
    if (error.empty()) error = check();
    if (error.empty()) error = make_ledger();
    if (error.empty()) error = connect();
    if (!error.empty()) return error + "\nNothing was imported.";
    ProgressBar bar("importing", files_.size());
    error = files_.run(*importer_, [&](uint64_t bytes) { return bar.show(bytes); });
    if (error.empty()) bar.complete();
    const int64_t keys = importer_->key_count();
    // Also after a failure: the keys that have arrived must be able to expire.
    const bool is_open = importer_->failure().why.empty() || connect().empty();
    if (!is_open || !importer_->release_deadlines() || !importer_->finish()) {
      if (error.empty()) error = importer_->failure().why;
      if (ledger_) error += "\nSome keys do not expire until the import is repeated.";
    }
    if (!error.empty()) return error + "\nThe import is incomplete.";
    std::string summary = "imported " + std::to_string(keys) + " keys";
    if (ledger_) summary += " and " + std::to_string(files_.command_count()) + " commands";
    if (omissions_.count() != 0) summary += "; left out " + std::to_string(omissions_.count());
    std::puts(summary.c_str());
    return "";
  }

 private:
  [[nodiscard]] std::string check() {
    ProgressBar bar("checking", files_.size());
    Omissions unheard(arguments_.skips_unknown, "--skip-unknown", [](const auto&) {});
    std::string error = files_.check(unheard, [&](uint64_t bytes) { return bar.show(bytes); });
    if (error.empty()) bar.complete();
    return error;
  }

  [[nodiscard]] std::string make_ledger() {
    if (files_.command_count() == 0) return "";
    std::error_code error;
    std::string name = std::filesystem::temp_directory_path(error) / "dyno-import-XXXXXX";
    if (error || ::mkdtemp(name.data()) == nullptr) return "cannot make a directory in TMPDIR";
    folder_ = name;
    ledger_.emplace(folder_ / "keys", [] {});
    return "";
  }

  [[nodiscard]] std::string connect() {
    constexpr int64_t kPatienceMs = 120'000;
    const bool is_local = !arguments_.socket.empty();
    const std::string host =
        is_local ? std::filesystem::absolute(arguments_.socket).string() : arguments_.host;
    node_.emplace([] { return true; }, kPatienceMs);
    importer_.emplace(*node_, commands_,
                      Importer::Options{.holds_deadlines = ledger_.has_value(),
                                        .ledger = ledger_ ? &*ledger_ : nullptr},
                      omissions_, print_import_line);
    const auto port = static_cast<uint16_t>(parse_int64(arguments_.port).value_or(0));
    if (node_->connect(host, port, arguments_.uses_tls ? &arguments_.files : nullptr)) {
      static_cast<void>(node_->log_in(arguments_.user, arguments_.password));
    }
    if (importer_->begin()) return "";
    return host + (is_local ? "" : ":" + arguments_.port) + ": " + importer_->failure().why;
  }

  const ImportArguments& arguments_;
  const CommandTable commands_ = all_commands();
  Omissions omissions_;
  FileImport files_;
  std::filesystem::path folder_;  // Of the ledger, which only append-only files need.
  std::optional<KeyLedger> ledger_;
  std::optional<ServerLink> node_;
  std::optional<Importer> importer_;
};

}  // namespace

int run_import_program(std::span<char* const> args) {
  if (std::ranges::count(args, std::string_view("--help")) != 0) {
    return std::fputs(kImportUsage, stdout), 0;
  }
  ImportArguments arguments;
  if (const std::string error = arguments.read(args); !error.empty()) {
    std::fprintf(stderr, "%s\n\n%s", error.c_str(), kImportUsage);
    return kExitBadConfig;
  }
  // The first signal ends the import in order, and the second at once.
  for (const int signal : {SIGINT, SIGTERM}) {
    std::signal(signal, [](int number) {
      import_signal = 1;
      std::signal(number, SIG_DFL);
    });
  }
  std::signal(SIGPIPE, SIG_IGN);
  const std::string error = ImportProgram(arguments).run();
  if (!error.empty()) print_import_line(error);
  return error.empty() ? 0 : 1;
}

}  // namespace dyno
