// SPDX-License-Identifier: Apache-2.0
#include "src/restore_program.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <thread>

#include "engine/base/system_clock.h"
#include "protocol/glob.h"
#include "protocol/words.h"
#include "src/backup/backup_source.h"
#include "src/client_program.h"
#include "src/commands/all_commands.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/export/rdb_writer.h"
#include "src/transfer/formats/index_records.h"
#include "src/transfer/formats/node_requests.h"
#include "src/transfer/formats/rdb_convert.h"
#include "src/transfer/import/importer.h"

namespace dyno {
namespace {

constexpr char kBucketOptionsUsage[] =
    "\n"
    "PATH is a directory, or s3://BUCKET/PREFIX. These are like the settings backup.s3_*:\n"
    "  --s3-endpoint URL, --s3-region NAME, --s3-credentials-file FILE, --s3-ca-file FILE,\n"
    "  --s3-encryption-key-file FILE\n";

std::string restore_usage() {
  return std::string(
             "Usage: dyno-server --restore PATH --time TIME [OPTION...]\n"
             "Restores the backups of backup.path into an empty node or ring. --list-backups\n"
             "PATH shows the times. TMPDIR needs room for the backup, and twice for a bucket's.\n"
             "\n"
             "  --time TIME          the end of a second, as 2026-03-31T14:05:00Z or in Unix "
             "time;\n"
             "                       latest; or before-flush, for the moment before the last one\n"
             "  --absent             only the keys, indexes and functions that the ring lacks\n"
             "  --match PATTERN      only these keys; without --absent they replace the ring's\n"
             "  --users              also the users, which replace those of the same names\n"
             "  --to FILE            write a new RDB file, instead of using a node\n") +
         kNodeOptionsUsage + kBucketOptionsUsage;
}

ClientArguments::Texts bucket_options(BackupTarget* target) {
  return {{"--s3-endpoint", &target->endpoint},
          {"--s3-region", &target->region},
          {"--s3-credentials-file", &target->credentials_file},
          {"--s3-ca-file", &target->ca_file},
          {"--s3-encryption-key-file", &target->encryption_key_file}};
}

bool program_goes_on() {
  return !is_program_interrupted();
}

struct RestoreArguments {
  ClientArguments client;
  BackupTarget target;
  std::string time;
  std::string pattern;
  std::string file;
  bool has_users = false;
  bool only_absent = false;
};

class RestoreProgram {
 public:
  RestoreProgram(const RestoreArguments& arguments, const std::filesystem::path& spool)
      : arguments_(arguments), fold_(commands_, HashRule(0), spool) {}

  // Returns the error.
  [[nodiscard]] std::string run() { return source_.for_people(restore()); }

 private:
  static constexpr int64_t kPatienceMs = 120'000;
  static constexpr char kNothing[] = "\nNothing was restored.";

  [[nodiscard]] std::string restore() {
    const bool uses_node = arguments_.file.empty();
    std::string error = uses_node && arguments_.time == "before-flush" ? await_backups() : "";
    if (error.empty()) error = source_.open(arguments_.target);
    if (!error.empty()) return error + kNothing;
    const std::optional<RestorePoint> point = source_.listing().find(arguments_.time, &error);
    const auto with_times = [&] {
      return error + kNothing + " The backups have:\n" + source_.listing().text();
    };
    if (!point) return with_times();
    // What the other databases lack was deleted on purpose.
    if (arguments_.only_absent) only_db_ = point->flushed_db();
    // Reading may take long, so the node is looked at before, too.
    if (uses_node && !(error = connect()).empty()) return error + kNothing;
    if (!(error = read(*point)).empty()) return with_times();
    if (uses_node && !(error = connect()).empty()) return error + kNothing;
    if (!(error = uses_node ? write_to_node() : write_to_file()).empty()) {
      return error + "\nThe restore is incomplete.";
    }
    const int64_t kept = arguments_.only_absent ? importer_->kept_count() : 0;
    std::string summary = "restored " + std::to_string(keys_ - kept) + " keys";
    if (only_db_) summary += " of database " + std::to_string(*only_db_);
    summary += " as of " + point->text();
    if (kept != 0) summary += "; " + std::to_string(kept) + " more exist and were left alone";
    if (expired_ != 0) summary += "; " + std::to_string(expired_) + " more have expired since";
    std::puts(summary.c_str());
    return "";
  }

  // While the target's backups lag, their last flush may be an earlier one.
  [[nodiscard]] std::string await_backups() const {
    constexpr int64_t kLagMaxUs = 20'000 * kMicrosPerMs;
    ServerLink node(program_goes_on, kPatienceMs);
    arguments_.client.connect(node);
    const int64_t end_us = monotonic_us() + kLagMaxUs;
    for (std::optional<int64_t> began_us; monotonic_us() < end_us;) {
      const auto info = node.must({"INFO", "server", "persistence"});
      if (!info) return arguments_.client.address() + ": " + node.error();
      if (!began_us) began_us = info_number(*info, "server_time_usec");
      const std::optional<int64_t> second = info_number(*info, "backup_restorable_time");
      if (!second || *second >= began_us.value_or(0) / (1000 * kMicrosPerMs)) return "";
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    return "the backups of " + arguments_.client.address() +
           " are behind, and may lack its last flush. Wait until they have caught up, or give "
           "--time a second from --list-backups";
  }

  [[nodiscard]] std::string connect() {
    node_.emplace([] { return true; }, kPatienceMs);
    importer_.emplace(*node_, commands_,
                      Importer::Options{.keeps_existing = arguments_.only_absent}, omissions_,
                      print_program_line);
    arguments_.client.connect(*node_);
    const std::string at = arguments_.client.address() + ": ";
    if (!importer_->begin()) return at + importer_->failure().why;
    const int64_t databases = importer_->node().databases;
    if (fold_.database_end() > databases) {
      return at + "the backup needs " + std::to_string(fold_.database_end()) + " databases";
    }
    if (arguments_.only_absent || !arguments_.pattern.empty()) return "";
    for (int64_t db = databases - 1; db >= 0; --db) {
      const auto size =
          node_->must({"SELECT", std::to_string(db)}) ? node_->must({"DBSIZE"}) : std::nullopt;
      if (!size) return at + node_->error();
      if (integer_of_reply(*size) != 0) {
        return at + "database " + std::to_string(db) +
               " has keys. Restore into an empty node or ring, or add --absent or --match";
      }
    }
    return "";
  }

  [[nodiscard]] std::string read(const RestorePoint& point) {
    if (source_.is_bucket()) {
      ProgressBar bar("fetching", point.size());
      std::string error =
          source_.download(point, [&](uint64_t bytes) { static_cast<void>(bar.show(bytes)); });
      if (!error.empty()) return error;
      bar.complete();
    }
    ProgressBar bar("checking", point.size());
    const auto is_wanted = [this](std::string_view key) {
      return arguments_.pattern.empty() || glob_match(arguments_.pattern, key);
    };
    std::string error =
        point.read(is_wanted, fold_, &extras_, [&](uint64_t bytes) { return bar.show(bytes); });
    if (error.empty()) bar.complete();
    if (!arguments_.pattern.empty() || only_db_.value_or(0) != 0)
      extras_ = {.users = std::move(extras_.users)};
    return error;
  }

  [[nodiscard]] std::string write_keys(const ChangeFold::Visit& write) {
    ProgressBar bar("restoring", fold_.size());
    const int64_t now_ms = unix_time_ms();
    std::string error = fold_.finish(
        [&](int db, std::string_view key, const FeedValue& value) {
          if (only_db_.value_or(db) != db) return std::string();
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
  BackupSource source_{program_goes_on};
  std::optional<int> only_db_;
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
  ClientArguments::Texts texts = bucket_options(&into->target);
  texts.insert(texts.end(),
               {{"--time", &into->time}, {"--match", &into->pattern}, {"--to", &into->file}});
  std::string error = into->client.read(
      args, texts, {{"--users", &into->has_users}, {"--absent", &into->only_absent}});
  if (!error.empty()) return error;
  into->target.path = into->client.path();
  if (into->time.empty()) return "expected --time";
  if (into->only_absent && (into->has_users || !into->file.empty())) {
    return "--absent goes with neither --users nor --to";
  }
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
  BackupTarget target;
  ClientArguments arguments;
  if (const std::string error = arguments.read(args, bucket_options(&target), {}); !error.empty()) {
    std::fprintf(stderr, "%s\n\nUsage: dyno-server --list-backups PATH [OPTION...]\n%s",
                 error.c_str(), kBucketOptionsUsage);
    return kExitBadConfig;
  }
  target.path = arguments.path();
  catch_program_signals();
  BackupSource source(program_goes_on);
  if (const std::string error = source.open(target); !error.empty()) {
    return print_program_line(source.for_people(error)), 1;
  }
  return std::fputs(source.for_people(source.listing().text()).c_str(), stdout), 0;
}

}  // namespace dyno
