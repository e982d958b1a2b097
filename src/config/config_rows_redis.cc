// SPDX-License-Identifier: Apache-2.0
//
// Settings of Redis 7.2 that do not exist here, for the programs that read and set them. A value
// that asks for nothing that the node would not do is ignored; one that promises something else,
// as that replicas have a write, is refused.
#include "src/config/config_shapes.h"

namespace dyno {
namespace {

struct IgnoredFlag {
  std::string_view name;
  std::string_view old_name;
  std::string_view value;
};
constexpr IgnoredFlag kIgnoredFlags[] = {
    {"activedefrag", "", "yes"},
    {"activerehashing", "", "yes"},
    {"aof-rewrite-incremental-fsync", "", "yes"},
    {"aof-use-rdb-preamble", "", "yes"},
    {"dynamic-hz", "", "yes"},
    {"io-threads-do-reads", "", "yes"},
    {"jemalloc-bg-thread", "", "yes"},
    {"lazyfree-lazy-eviction", "", "yes"},
    {"lazyfree-lazy-expire", "", "yes"},
    {"lazyfree-lazy-server-del", "", "yes"},
    {"lazyfree-lazy-user-del", "", "yes"},
    {"lazyfree-lazy-user-flush", "", "yes"},
    {"no-appendfsync-on-rewrite", "", "no"},
    {"rdb-del-sync-files", "", "no"},
    {"rdb-save-incremental-fsync", "", "yes"},
    {"rdbchecksum", "", "yes"},
    {"repl-disable-tcp-nodelay", "", "no"},
    {"repl-diskless-sync", "", "yes"},
    {"replica-ignore-maxmemory", "slave-ignore-maxmemory", "yes"},
    {"replica-lazy-flush", "slave-lazy-flush", "yes"},
};

struct IgnoredNumber {
  std::string_view name;
  std::string_view old_name;
  std::string_view value;
  bool is_bytes = false;
};
constexpr IgnoredNumber kIgnoredNumbers[] = {
    {"active-defrag-cycle-max", "", "25"},
    {"active-defrag-cycle-min", "", "1"},
    {"active-defrag-ignore-bytes", "", "100mb", true},
    {"active-defrag-max-scan-fields", "", "1000"},
    {"active-defrag-threshold-lower", "", "10"},
    {"active-defrag-threshold-upper", "", "100"},
    {"auto-aof-rewrite-min-size", "", "64mb", true},
    {"auto-aof-rewrite-percentage", "", "100"},
    {"cluster-node-timeout", "", "15000"},
    {"list-compress-depth", "", "0"},
    {"maxmemory-eviction-tenacity", "", "10"},
    {"repl-backlog-size", "", "1mb", true},
    {"repl-backlog-ttl", "", "3600"},
    {"repl-diskless-sync-delay", "", "5"},
    {"repl-diskless-sync-max-replicas", "", "0"},
    {"repl-ping-replica-period", "repl-ping-slave-period", "10"},
    {"replica-priority", "slave-priority", "100"},
    {"stream-node-max-bytes", "", "4kb", true},
    {"stream-node-max-entries", "", "100"},
};

ConfigRow& add_fixed_row(std::vector<ConfigRow>& rows, std::string_view name, ConfigShape shape,
                         std::string_view value, std::string_view doc) {
  rows.push_back({.name = name,
                  .alias = name,
                  .shape = shape,
                  .fallback = value,
                  .change = ConfigChange::kFixed,
                  .doc = doc});
  return rows.back();
}

void add_ignored_rows(std::vector<ConfigRow>& rows) {
  const auto ignored = [&rows](std::string_view name, std::string_view old_name, ConfigShape shape,
                               std::string_view value) -> ConfigRow& {
    ConfigRow& row = add_fixed_row(rows, name, shape, value, "without a meaning here");
    row.old_alias = old_name;
    row.is_ignored = true;
    return row;
  };
  for (const IgnoredFlag& row : kIgnoredFlags) ignored(row.name, row.old_name, flag(), row.value);
  for (const IgnoredNumber& row : kIgnoredNumbers) {
    const ConfigShape shape = row.is_bytes ? bytes(0) : integer(0, kInt64Max);
    ignored(row.name, row.old_name, shape, row.value);
  }
  const ConfigShape text{.kind = ConfigKind::kText};
  ignored("rdbcompression", "", text, "yes");
  ignored("repl-diskless-load", "", text, "disabled");
  ignored("sanitize-dump-payload", "", text, "yes");
}

std::string_view is_on_disk(const Config& config) {
  const bool is_durable = config.storage.mode.load() == StorageMode::kDurable;
  return is_durable ? "yes" : "no";
}

}  // namespace

void add_redis_rows(std::vector<ConfigRow>& rows) {
  const auto fixed = [&rows](std::string_view name, ConfigShape shape, std::string_view value,
                             std::string_view doc) -> ConfigRow& {
    return add_fixed_row(rows, name, shape, value, doc);
  };
  const ConfigShape text{.kind = ConfigKind::kText};
  constexpr std::string_view kNoDaemon = "whoever starts the process looks after it";
  fixed("appendonly", flag(), "no",
        "it follows storage.mode, so restart the node with the other value")
      .follows = is_on_disk;
  fixed("aof-load-truncated", flag(), "yes", "a log whose end a crash has torn is accepted");
  fixed("aof-timestamp-enabled", flag(), "no", "the log can only be read up to its end");
  fixed("replica-serve-stale-data", flag(), "yes", "read_consistency says what reads may miss")
      .old_alias = "slave-serve-stale-data";
  fixed("cluster-require-full-coverage", flag(), "no", "keys whose owners are there are served");
  fixed("supervised", text, "no", kNoDaemon);
  fixed("oom-score-adj", text, "no", kNoDaemon);
  static constexpr std::string_view kOnTimeout[] = {"return", "fail", "return-strict"};
  static constexpr std::string_view kOnFullMemory[] = {"return", "fail", "ignore"};
  fixed("search-on-timeout", one_of(kOnTimeout), "fail", "an answer is complete, or an error");
  fixed("search-on-oom", one_of(kOnFullMemory), "ignore", "searches run while memory is full");
  constexpr std::string_view kAlike = "all nodes build their indexes alike";
  fixed("search-min-stem-len", integer(2, kUint32Max), "4", kAlike);
  fixed("search-multi-text-slop", integer(1, kUint32Max), "100", kAlike);
  add_ignored_rows(rows);
}

}  // namespace dyno
