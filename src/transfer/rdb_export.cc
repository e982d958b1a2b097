// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/rdb_export.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <unordered_set>
#include <vector>

#include "engine/commands/function_dump.h"
#include "engine/types/dump.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/index_records.h"
#include "src/transfer/node_feed.h"
#include "src/transfer/node_requests.h"
#include "src/transfer/rdb_reader.h"
#include "src/transfer/rdb_writer.h"

namespace dyno {
namespace {

constexpr size_t kDumpWindowBytes = size_t{4} << 20;
constexpr size_t kDumpWindowKeys = 500;

// Scans one rack, so each key has its value of some moment between beginning and end.
class ScanExport {
 public:
  ScanExport(ServerLink& node, FileSink& file, RdbWriter& writer)
      : node_(node), file_(file), writer_(writer) {}

  // False after a failure of the link.
  [[nodiscard]] bool write_database(uint64_t db) {
    if (!node_.must({"SELECT", std::to_string(db)})) return false;
    const std::optional<std::string_view> size = node_.must({"DBSIZE"});
    if (!size) return false;
    // With ring.redis_cluster, which has only database 0, a rack counts only some of its keys.
    if (db != 0 && integer_of_reply(*size) == 0) return true;
    writer_.expect(db, static_cast<uint64_t>(integer_of_reply(*size).value_or(0)));
    first_names_.clear();
    std::vector<std::string> keys;
    for (KeyScan scan(node_); scan.next(&keys);) {
      if (!are_new(keys)) return node_.fail("the ring has changed meanwhile; try again");
      for (std::span<const std::string> rest = keys; !rest.empty();) {
        const size_t count = std::min(rest.size(), window_);
        if (!write_keys(db, rest.first(count))) return false;
        rest = rest.subspan(count);
      }
    }
    return node_.error().empty();
  }

 private:
  // When its node fails, a scan may begin anew. Redis refuses a file that has a key twice.
  [[nodiscard]] bool are_new(std::span<const std::string> keys) {
    constexpr size_t kRememberedMax = 50'000;
    return std::ranges::all_of(keys, [this](const std::string& key) {
      const size_t hash = std::hash<std::string>()(key);
      return first_names_.size() < kRememberedMax ? first_names_.insert(hash).second
                                                  : !first_names_.contains(hash);
    });
  }

  [[nodiscard]] bool write_keys(uint64_t db, std::span<const std::string> keys) {
    std::string requests;
    for (const std::string& key : keys) {
      const std::string_view words[] = {"TRANSFER", "DUMP", key};
      append_words(&requests, words);
    }
    if (!node_.write(requests)) return false;
    const uint64_t size_before = file_.size();
    std::vector<std::string_view> refused;
    for (const std::string& key : keys) {
      const std::optional<std::string_view> reply = node_.read_reply();
      if (reply && is_transient_error(*reply)) {
        refused.push_back(key);
      } else if (!reply || !write_key(db, key, *reply)) {
        return false;
      }
    }
    if (!std::ranges::all_of(refused, [&](auto key) { return ask_again(db, key); })) return false;
    const size_t key_bytes = (file_.size() - size_before) / keys.size() + 1;
    window_ =
        std::clamp<size_t>(std::min(kDumpWindowBytes / key_bytes, 2 * window_), 1, kDumpWindowKeys);
    return true;
  }

  [[nodiscard]] bool ask_again(uint64_t db, std::string_view key) {
    constexpr int kPauseMs = 100;
    constexpr int kAttempts = 100;
    for (int attempt = 1;; ++attempt) {
      const std::optional<std::string_view> reply = node_.call({"TRANSFER", "DUMP", key});
      if (!reply) return false;
      if (attempt == kAttempts || !is_transient_error(*reply)) return write_key(db, key, *reply);
      if (!node_.fill_within(kPauseMs)) return false;
    }
  }

  [[nodiscard]] bool write_key(uint64_t db, std::string_view name, std::string_view reply) {
    if (is_error_reply(reply)) {
      return node_.fail(describe_key(db, name) + " cannot be read: " + reply_line(reply));
    }
    const std::optional<DumpedKey> key = dumped_key_of(reply);
    if (!key) return true;
    const std::string error =
        writer_.add_key(db, name, {key->deadline_ms, 0, checked_object(key->payload).value_or("")});
    return error.empty() || node_.fail(error);
  }

  ServerLink& node_;
  FileSink& file_;
  RdbWriter& writer_;
  size_t window_ = 4;
  std::unordered_set<size_t> first_names_;  // Hashes, of this database.
};

RdbExportResult export_by_scan(const TransferContext& context, ServerLink& node, FileSink& file,
                               int64_t databases, const ServerLink::GoesOn& goes_on) {
  const Warn warn = [&](const std::string& text) { context.warn(text); };
  RdbWriter writer(file, context.config.rdb.format.load(), warn);
  writer.add_libraries(dump_functions(*function_registry().current()));
  if (!node.must({"CLIENT", "NO-TOUCH", "ON"})) return {node.error()};
  if (databases != 0) {
    const std::optional<std::string_view> reply = node.must({"FT._DUMP"});
    if (!reply) return {node.error()};
    const std::string_view commands = bulk_of_reply(*reply).value_or("");
    if (!commands.empty()) writer.add_aux(kIndexAuxName, commands);
  }
  ScanExport scan(node, file, writer);
  for (int64_t db = 0; db < databases; ++db) {
    if (!scan.write_database(static_cast<uint64_t>(db))) return {node.error()};
  }
  return {writer.finish(goes_on), writer.key_count()};
}

// A failover or a flush ends a feed. Elections take a moment.
RdbExportResult export_instant(const TransferContext& context, FileSink& file,
                               const ServerLink::GoesOn& goes_on) {
  constexpr int kAttempts = 20;
  for (int attempt = 1;; ++attempt) {
    NodeFeed feed(context, goes_on, {.is_gentle = true});
    const std::string error =
        feed.write_instant(file, {context.config.rdb.format.load(), spool_folder(context.config)});
    if (!feed.may_try_again() || attempt == kAttempts || !goes_on()) {
      return {error, feed.key_count()};
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(25 * attempt));
  }
}

}  // namespace

RdbExportResult export_rdb(const TransferContext& context, FileSink& file, bool only_functions,
                           const ServerLink::GoesOn& goes_on) {
  if (!file.error().empty()) return {file.error()};
  ServerLink node(goes_on);
  node.adopt(context.connect());
  const std::optional<NodeFacts> facts = begin_transfer(node);
  if (!facts || (facts->is_ring && !catch_up_rack(node))) return {node.error()};
  if (only_functions) return export_by_scan(context, node, file, /*databases=*/0, goes_on);
  if (!FeedPlan::has_older_nodes(context.ring)) return export_instant(context, file, goes_on);
  context.warn("the RDB file is not of one instant, since some nodes are of an earlier release");
  return export_by_scan(context, node, file, facts->databases, goes_on);
}

}  // namespace dyno
