// SPDX-License-Identifier: Apache-2.0
#include "src/import_program.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>

#include "src/client_program.h"
#include "src/commands/all_commands.h"
#include "src/config/config.h"
#include "src/transfer/import/file_import.h"

namespace dyno {
namespace {

std::string import_usage() {
  return std::string(
             "Usage: dyno-server --import PATH [OPTION...]\n"
             "Adds an RDB file, an append-only file or an append-only directory to a running node "
             "or ring.\nKeys of the same names are replaced, and others stay.\n\n") +
         kNodeOptionsUsage +
         "  --skip-unknown       leave out the keys and commands of unknown modules, and list "
         "them\n";
}

struct ImportArguments {
  ClientArguments client;
  bool skips_unknown = false;
};

class ImportProgram {
 public:
  explicit ImportProgram(const ImportArguments& arguments)
      : arguments_(arguments),
        omissions_(arguments.skips_unknown, "--skip-unknown", print_program_line) {}
  ~ImportProgram() {
    std::error_code ignored;
    if (!folder_.empty()) std::filesystem::remove_all(folder_, ignored);
  }

  // Returns the error.
  [[nodiscard]] std::string run() {
    std::string error = files_.open(arguments_.client.path());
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
    node_.emplace([] { return true; }, kPatienceMs);
    importer_.emplace(*node_, commands_,
                      Importer::Options{.holds_deadlines = ledger_.has_value(),
                                        .ledger = ledger_ ? &*ledger_ : nullptr},
                      omissions_, print_program_line);
    arguments_.client.connect(*node_);
    if (importer_->begin()) return "";
    return arguments_.client.address() + ": " + importer_->failure().why;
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
    return std::fputs(import_usage().c_str(), stdout), 0;
  }
  ImportArguments arguments;
  const std::string refusal =
      arguments.client.read(args, {}, {{"--skip-unknown", &arguments.skips_unknown}});
  if (!refusal.empty()) {
    std::fprintf(stderr, "%s\n\n%s", refusal.c_str(), import_usage().c_str());
    return kExitBadConfig;
  }
  catch_program_signals();
  const std::string error = ImportProgram(arguments).run();
  if (!error.empty()) print_program_line(error);
  return error.empty() ? 0 : 1;
}

}  // namespace dyno
