// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/rdb_export.h"

#include <algorithm>
#include <unordered_set>
#include <vector>

#include "engine/base/held_deadline.h"
#include "engine/base/system_clock.h"
#include "engine/types/crc64.h"
#include "engine/types/dump.h"
#include "engine/types/rdb_save.h"
#include "engine/types/stream/rdb_stream.h"
#include "src/peers/request_text.h"
#include "src/transfer/index_records.h"
#include "src/transfer/node_requests.h"
#include "src/transfer/rdb_convert.h"
#include "src/transfer/rdb_reader.h"

namespace dyno {
namespace {

constexpr uint16_t kRdbVersionRedis6 = 9;
constexpr size_t kDumpWindowBytes = size_t{4} << 20;
constexpr size_t kDumpWindowKeys = 500;

class RdbExport {
 public:
  RdbExport(ServerLink& node, FileSink& file, const RdbExportOptions& options, const Warn& warn)
      : node_(node), file_(file), options_(options), warn_(warn) {}

  // False after a failure of the link or of the file.
  [[nodiscard]] bool run() {
    const std::optional<NodeFacts> facts = begin_transfer(node_);
    if (!facts || !node_.must({"CLIENT", "NO-TOUCH", "ON"})) return false;
    if (facts->is_ring && !catch_up()) return false;
    file_.append(header());
    write_aux("dyno-ver", DYNO_VERSION);
    write_aux("ctime", std::to_string(unix_time_ms() / 1000));
    if (!write_libraries() || (!options_.only_functions && !write_indexes())) return false;
    for (int64_t db = 0; db < facts->databases && !options_.only_functions; ++db) {
      if (!write_database(static_cast<uint64_t>(db))) return false;
    }
    if (untimed_hashes_ != 0) {
      warn_("rdb.format leaves out the TTLs of fields, in " + std::to_string(untimed_hashes_) +
            " hashes");
    }
    return write_end();
  }

  [[nodiscard]] int64_t key_count() const { return key_count_; }

 private:
  [[nodiscard]] std::string header() const {
    if (version_ == kRdbVersionValkey) return "VALKEY080";
    return (version_ < 10 ? "REDIS000" : "REDIS00") + std::to_string(version_);
  }

  // A whole-keyspace read at a quorum level waits until the rack has the writes of the others.
  [[nodiscard]] bool catch_up() {
    if (!node_.must({"CLIENT", "CONSISTENCY", "READ", "dc_quorum"})) return false;
    const std::optional<std::string_view> reply = node_.call({"DBSIZE"});
    if (reply && is_error_reply(*reply)) {
      return node_.fail(
          "the file could lack writes of other racks; ask a node that reaches most of them, or "
          "take a RING SNAPSHOT of this one: " +
          reply_line(*reply));
    }
    return node_.must({"CLIENT", "CONSISTENCY", "READ", "dc_one"}).has_value();
  }

  void write_aux(std::string_view name, std::string_view value) {
    head_.assign(1, static_cast<char>(kRdbOpAux));
    save_rdb_string(name, &head_);
    save_rdb_string(value, &head_);
    file_.append(head_);
  }

  [[nodiscard]] bool write_libraries() {
    const std::optional<std::string_view> reply = node_.must({"FUNCTION", "DUMP"});
    if (!reply) return false;
    const std::string_view libraries =
        checked_object(bulk_of_reply(*reply).value_or("")).value_or("");
    if (libraries.empty()) return true;
    if (options_.format == RdbFormat::kRedis6) {
      warn_("rdb.format leaves out the libraries of functions");
    } else {
      version_ = std::max(version_, kRdbVersionStream);
      file_.append(libraries);
    }
    return true;
  }

  [[nodiscard]] bool write_indexes() {
    const std::optional<std::string_view> reply = node_.must({"FT._DUMP"});
    const std::string_view commands = reply ? bulk_of_reply(*reply).value_or("") : "";
    if (!commands.empty()) write_aux(kIndexAuxName, commands);
    return reply.has_value();
  }

  [[nodiscard]] bool write_database(uint64_t db) {
    if (!node_.must({"SELECT", std::to_string(db)})) return false;
    const std::optional<std::string_view> size = node_.must({"DBSIZE"});
    if (!size) return false;
    // With ring.redis_cluster, which has only database 0, a rack counts only some of its keys.
    if (db != 0 && integer_of_reply(*size) == 0) return true;
    // It is written with the first key. Readers size their tables by it.
    head_.assign(1, static_cast<char>(kRdbOpDatabase));
    save_rdb_length(db, &head_);
    head_ += static_cast<char>(kRdbOpSizes);
    save_rdb_length(static_cast<uint64_t>(integer_of_reply(*size).value_or(0)), &head_);
    save_rdb_length(0, &head_);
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
    return file_.error().empty();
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
    std::string converted;
    const std::string_view object = fit(checked_object(key->payload).value_or(""), &converted);
    if (object.empty()) return node_.fail(describe_key(db, name) + " cannot be converted");
    if (key->deadline_ms >= 0) {
      head_ += static_cast<char>(kRdbOpDeadline);
      save_rdb_u64(static_cast<uint64_t>(released_deadline(key->deadline_ms)), &head_);
    }
    head_ += object.front();
    save_rdb_string(name, &head_);
    file_.append(head_);
    file_.append(object.substr(1));
    head_.clear();
    ++key_count_;
    return true;
  }

  // The object as the format wants it; empty if it is malformed.
  [[nodiscard]] std::string_view fit(std::string_view object, std::string* converted) {
    const uint8_t type = object.empty() ? kRdbString : static_cast<uint8_t>(object.front());
    const RdbFormat format = options_.format;
    if (is_rdb_stream(type) && format == RdbFormat::kRedis6) {
      return *converted = convert_stream_for_redis6(object).value_or("");
    }
    if (is_rdb_stream(type)) version_ = std::max(version_, kRdbVersionStream);
    // One such stream would keep all servers but Redis 8.8 from reading the file.
    if (type == kRdbStreamReleased) {
      return *converted = convert_stream_for_redis7(object).value_or("");
    }
    if (!is_timed_hash_type(type)) return object;
    uint8_t wanted = kRdbHash;
    if (format == RdbFormat::kAuto) {
      wanted = kRdbHashTimed;
      version_ = kRdbVersionTimed;
    } else if (format == RdbFormat::kValkey9) {
      wanted = kRdbHashTimedValkey;
      version_ = kRdbVersionValkey;
    } else {
      ++untimed_hashes_;
    }
    return *converted = convert_timed_hash(object, wanted, released_deadline).value_or("");
  }

  // The version is known only now, and the checksum covers it.
  [[nodiscard]] bool write_end() {
    file_.append(std::string(1, static_cast<char>(kRdbOpEnd)));
    file_.overwrite(0, header());
    uint64_t checksum = 0;
    FileSource written = file_.read();
    for (; written.fill(); written.consume(written.unread().size())) {
      checksum = crc64(written.unread(), checksum);
    }
    if (!written.error().empty()) return node_.fail("the new file: " + written.error());
    std::string trailer;
    save_rdb_u64(checksum, &trailer);
    file_.append(trailer);
    return file_.flush();
  }

  ServerLink& node_;
  FileSink& file_;
  const RdbExportOptions& options_;
  const Warn& warn_;
  uint16_t version_ = kRdbVersionRedis6;
  std::string head_;  // What precedes the next value.
  size_t window_ = 4;
  std::unordered_set<size_t> first_names_;  // Hashes, of this database.
  int64_t key_count_ = 0;
  int64_t untimed_hashes_ = 0;
};

}  // namespace

RdbExportResult export_rdb(ServerLink& node, FileSink& file, const RdbExportOptions& options,
                           const Warn& warn) {
  RdbExport writer(node, file, options, warn);
  if (file.error().empty() && writer.run()) return {.keys = writer.key_count()};
  return {.error = file.error().empty() ? node.error() : file.error()};
}

}  // namespace dyno
