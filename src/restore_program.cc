// SPDX-License-Identifier: Apache-2.0
#include "src/restore_program.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>

#include "engine/base/system_clock.h"
#include "protocol/glob.h"
#include "protocol/words.h"
#include "src/backup/restore_point.h"
#include "src/client_program.h"
#include "src/commands/all_commands.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/export/rdb_writer.h"
#include "src/transfer/formats/index_records.h"
#include "src/transfer/formats/rdb_convert.h"
#include "src/transfer/import/importer.h"

namespace dyno {
namespace {

std::string restore_usage() {
  return std::string(
             "Usage: dyno-server --restore DIRECTORY --time TIME [OPTION...]\n"
             "Restores the backups of backup.path into an empty node or ring. --list-backups\n"
             "DIRECTORY shows the times. It needs room for the backup in TMPDIR.\n"
             "\n"
             "  --time TIME          the end of a second, as 2026-03-31T14:05:00Z or in Unix "
             "time;\n"
             "                       latest; or before-flush, for the moment before the last one\n"
             "  --match PATTERN      only these keys, which replace those that the ring has\n"
             "  --users              also the users, which replace those of the same names\n"
             "  --to FILE            write a new RDB file, instead of using a node\n") +
         kNodeOptionsUsage;
}

struct RestoreArguments {
  ClientArguments client;
  std::string time;
  std::string pattern;
  std::string file;
  bool has_users = false;
};

class RestoreProgram {
 public:
  RestoreProgram(const RestoreArguments& arguments, const std::filesystem::path& spool)
      : arguments_(arguments), fold_(commands_, HashRule(0), spool) {}

  // Returns the error.
  [[nodiscard]] std::string run() {
    BackupListing listing;
    std::string error = listing.read(arguments_.client.path());
    if (!error.empty()) return error + kNothing;
    const std::optional<RestorePoint> point = listing.find(arguments_.time, &error);
    const auto with_times = [&] {
      return error + kNothing + " The backups have:\n" + listing.text();
    };
    if (!point) return with_times();
    const bool uses_node = arguments_.file.empty();
    // Reading may take long, so the node is looked at before, too.
    if (uses_node && !(error = connect()).empty()) return error + kNothing;
    if (!(error = read(*point)).empty()) return with_times();
    if (uses_node && !(error = connect()).empty()) return error + kNothing;
    if (!(error = uses_node ? write_to_node() : write_to_file()).empty()) {
      return error + "\nThe restore is incomplete.";
    }
    std::string summary = "restored " + std::to_string(keys_) + " keys as of " + point->text();
    if (expired_ != 0) summary += "; " + std::to_string(expired_) + " more have expired since";
    std::puts(summary.c_str());
    return "";
  }

 private:
  static constexpr char kNothing[] = "\nNothing was restored.";

  [[nodiscard]] std::string connect() {
    constexpr int64_t kPatienceMs = 120'000;
    node_.emplace([] { return true; }, kPatienceMs);
    importer_.emplace(*node_, commands_, Importer::Options{}, omissions_, print_program_line);
    arguments_.client.connect(*node_);
    const std::string at = arguments_.client.address() + ": ";
    if (!importer_->begin()) return at + importer_->failure().why;
    const int64_t databases = importer_->node().databases;
    if (fold_.database_end() > databases) {
      return at + "the backup needs " + std::to_string(fold_.database_end()) + " databases";
    }
    for (int64_t db = databases - 1; db >= 0 && arguments_.pattern.empty(); --db) {
      const auto size =
          node_->must({"SELECT", std::to_string(db)}) ? node_->must({"DBSIZE"}) : std::nullopt;
      if (!size) return at + node_->error();
      if (integer_of_reply(*size) != 0) {
        return at + "database " + std::to_string(db) +
               " has keys. Restore into an empty node or ring, or choose keys with --match";
      }
    }
    return "";
  }

  [[nodiscard]] std::string read(const RestorePoint& point) {
    ProgressBar bar("checking", point.size());
    const auto is_wanted = [this](std::string_view key) {
      return arguments_.pattern.empty() || glob_match(arguments_.pattern, key);
    };
    std::string error =
        point.read(is_wanted, fold_, &extras_, [&](uint64_t bytes) { return bar.show(bytes); });
    if (error.empty()) bar.complete();
    if (!arguments_.pattern.empty()) extras_ = {.users = std::move(extras_.users)};
    return error;
  }

  [[nodiscard]] std::string write_keys(const ChangeFold::Visit& write) {
    ProgressBar bar("restoring", fold_.size());
    const int64_t now_ms = unix_time_ms();
    std::string error = fold_.finish(
        [&](int db, std::string_view key, const FeedValue& value) {
          const bool has_expired = value.deadline_ms >= 0 && value.deadline_ms <= now_ms;
          ++(has_expired ? expired_ : keys_);
          return has_expired ? "" : write(db, key, value);
        },
        [&](uint64_t bytes) { return bar.show(bytes); });
    if (error.empty()) bar.complete();
    return error;
  }

  [[nodiscard]] std::string write_to_node() {
    for (const std::string& code : extras_.libraries) {
      if (!importer_->add({.kind = RdbRecord::Kind::kLibrary, .body = code})) {
        return importer_->failure().why;
      }
    }
    const RdbRecord indexes{
        .kind = RdbRecord::Kind::kAux, .name = kIndexAuxName, .body = extras_.indexes};
    if (!indexes.body.empty() && !importer_->add(indexes)) return importer_->failure().why;
    std::string converted;
    std::string error = write_keys([&](int db, std::string_view key, const FeedValue& held) {
      const FeedValue value = fit_to_format(held, RdbFormat::kAuto, &converted);
      if (value.object.empty()) return describe_key(db, key) + " cannot be converted";
      const RdbRecord record{.db = static_cast<uint64_t>(db),
                             .name = key,
                             .type = static_cast<uint8_t>(value.object.front()),
                             .body = value.object.substr(1),
                             .deadline_ms = value.deadline_ms,
                             .is_never_evicted = value.is_blessed()};
      return importer_->add(record) ? "" : importer_->failure().why;
    });
    if (error.empty() && !(importer_->settle() && importer_->finish())) {
      error = importer_->failure().why;
    }
    return error.empty() && arguments_.has_users ? write_users() : error;
  }

  // The user of this connection comes last, since it may lose its permissions.
  [[nodiscard]] std::string write_users() {
    const std::string own(bulk_of_reply(node_->call({"ACL", "WHOAMI"}).value_or("")).value_or(""));
    std::vector<std::string_view> lines = plain_words(extras_.users, "\n");
    std::stable_partition(lines.begin(), lines.end(), [&](std::string_view line) {
      return !line.starts_with("user " + own + " ");
    });
    for (const std::string_view line : lines) {
      std::vector<std::string_view> words = plain_words(line);
      if (words.size() < 2) return "expected a line of ACL LIST";
      words[0] = "SETUSER";
      words.insert(words.begin() + 2, "reset");
      words.insert(words.begin(), "ACL");
      const auto reply = node_->send(words) ? node_->read_reply() : std::nullopt;
      if (!reply) return node_->error();
      if (is_error_reply(*reply))
        return "user " + std::string(words[2]) + ": " + reply_line(*reply);
    }
    return "";
  }

  [[nodiscard]] std::string write_to_file() {
    const std::filesystem::path path = std::filesystem::absolute(arguments_.file);
    const std::filesystem::path fresh = path.string() + ".new";
    FileSink file(fresh, FileSink::Open::kEmptied);
    const Warn warn = print_program_line;
    RdbWriter writer(file, RdbFormat::kAuto, warn);
    if (!extras_.indexes.empty()) writer.add_aux(kIndexAuxName, extras_.indexes);
    for (const std::string& code : extras_.libraries) writer.add_libraries(library_payload(code));
    std::string error = write_keys([&](int db, std::string_view key, const FeedValue& value) {
      return writer.add_key(static_cast<uint64_t>(db), key, value);
    });
    if (error.empty()) error = writer.finish([] { return true; });
    if (error.empty() && !file.replace(path)) error = file.error();
    std::error_code ignored;
    std::filesystem::remove(fresh, ignored);
    return error;
  }

  const RestoreArguments& arguments_;
  const CommandTable commands_ = all_commands();
  ChangeFold fold_;
  RestorePoint::Extras extras_;
  // An index that the target refuses is named, and must not cost the keys.
  Omissions omissions_{/*may_skip=*/true, "", print_program_line};
  std::optional<ServerLink> node_;
  std::optional<Importer> importer_;
  int64_t keys_ = 0;
  int64_t expired_ = 0;
};

std::string read_restore_arguments(std::span<char* const> args, RestoreArguments* into) {
  std::string error = into->client.read(
      args, {{"--time", &into->time}, {"--match", &into->pattern}, {"--to", &into->file}},
      {{"--users", &into->has_users}});
  if (!error.empty()) return error;
  if (into->time.empty()) return "expected --time";
  if (into->file.empty()) return "";
  if (into->has_users) return "an RDB file cannot have users";
  std::error_code unknown;
  return std::filesystem::exists(into->file, unknown) ? into->file + " exists already" : "";
}

}  // namespace

int run_restore_program(std::span<char* const> args) {
  if (std::ranges::count(args, std::string_view("--help")) != 0) {
    return std::fputs(restore_usage().c_str(), stdout), 0;
  }
  RestoreArguments arguments;
  if (const std::string error = read_restore_arguments(args, &arguments); !error.empty()) {
    std::fprintf(stderr, "%s\n\n%s", error.c_str(), restore_usage().c_str());
    return kExitBadConfig;
  }
  catch_program_signals();
  std::error_code unknown;
  const std::filesystem::path spool = std::filesystem::temp_directory_path(unknown);
  const std::string error =
      unknown ? "TMPDIR: " + unknown.message() : RestoreProgram(arguments, spool).run();
  if (!error.empty()) print_program_line(error);
  return error.empty() ? 0 : 1;
}

int run_list_program(std::span<char* const> args) {
  if (args.size() != 1 || args[0][0] == '-') {
    std::fputs("Usage: dyno-server --list-backups DIRECTORY\n", stderr);
    return kExitBadConfig;
  }
  BackupListing listing;
  if (const std::string error = listing.read(args[0]); !error.empty()) {
    return print_program_line(error), 1;
  }
  return std::fputs(listing.text().c_str(), stdout), 0;
}

}  // namespace dyno
