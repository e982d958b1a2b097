// SPDX-License-Identifier: Apache-2.0
#include "src/config/foreign/redis_names.h"

#include <algorithm>
#include <utility>

#include "engine/search/schema/search_module.h"
#include "engine/search/schema/settings.h"
#include "engine/types/data_type.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr std::string_view kOfSeveralWords =
    "bind client-output-buffer-limit ignore-warnings latency-tracking-info-percentiles loadmodule "
    "oom-score-adj-values rdma-bind rename-command replicaof role save shutdown-on-sigint "
    "shutdown-on-sigterm slaveof tls-protocols user";

constexpr std::string_view kMeaningless =
    "active-defrag-cycle-us always-show-logo aof-disable-auto-gc aof-load-corrupt-tail-max-size "
    "array-slice-size array-sparse-kmax array-sparse-kmin availability-zone "
    "bgsave-default-method forkless-infrastructure-enabled forkless-policy "
    "hash-max-template-entries hash-min-template-entries hash-rdb-load-max-template-entries "
    "hash-rdb-load-min-template-entries hash-rdb-load-template-disassembly-threshold "
    "off-cpu-tracking priority-preemptive-poll-interval-us repl-compression "
    "repl-compression-max-latency repl-throttling-enabled "
    "crash-log-enabled crash-memcheck-enabled disable-thp "
    "dual-channel-replication-enabled enable-module-command "
    "events-per-io-thread extended-redis-compatibility "
    "ignore-warnings key-load-delay "
    "key-memory-histograms list-max-ziplist-entries list-max-ziplist-value locale-collate "
    "log-timestamp-format lookahead lua-replicate-commands max-new-connections-per-cycle "
    "max-new-tls-connections-per-cycle mptcp oom-score-adj-values prefetch-batch-max-size "
    "proc-title-template propagation-error-behavior rdb-key-save-delay rdb-version-check rdma-bind "
    "rdma-completion-vector rdma-rx-size repl-mptcp replica-announce-ip replica-announce-port "
    "replica-announced replica-full-sync-buffer-limit replica-ignore-disk-write-errors "
    "set-proc-title shutdown-timeout slave-announce-ip slave-announce-port "
    "slot-migration-max-failover-repl-bytes slowlog-entry-max-argc slowlog-entry-max-string-len "
    "stream-idmp-duration stream-idmp-maxsize "
    "tls-auto-reload-interval tls-dh-params-file tls-prefer-server-ciphers tls-session-cache-size "
    "tls-session-cache-timeout tls-session-caching ts-libmr-protocol ts-num-threads "
    "ts-topology-events use-exit-on-panic "
    "vset-force-single-threaded-execution watchdog-period";

// Each follows "search-".
constexpr std::string_view kMeaninglessForSearch =
    "bg-index-sleep-duration-us bg-index-sleep-gap conn-per-shard connect-timeout "
    "cursor-reply-threshold disk-buffer-percentage enable-unstable-features "
    "fork-gc-clean-threshold fork-gc-retry-interval fork-gc-run-interval fork-gc-sleep-before-exit "
    "gc-scan-size indexer-yield-every-ops io-threads max-doctablesize min-operation-workers "
    "min-phonetic-term-len no-gc no-mem-pools partial-indexed-docs raw-docid-encoding threads "
    "tiered-hnsw-buffer-limit topology-validation-timeout union-iterator-heap vss-max-resize "
    "workers workers-priority-bias-threshold";

constexpr std::string_view kNoPinning = "threads are not pinned; use taskset or a cpuset";
constexpr std::string_view kNoCiphers = "OpenSSL's defaults apply; set them in openssl.cnf";
constexpr std::string_view kNoPassphrase = "keys have no passphrase; remove it with openssl pkey";
constexpr std::string_view kAnnounce = "use client.announce, as in: client-announce HOST:PORT";
constexpr std::string_view kOneShutdown = "a signal has one meaning; use SHUTDOWN and its options";

constexpr UnkeptPromise kUnkeptPromises[] = {
    {"aof-rewrite-cpulist", "", kNoPinning},
    {"bgsave-cpulist", "", kNoPinning},
    {"bind-source-addr", "", "the system chooses the source address; use a route with src"},
    {"bio-cpulist", "", kNoPinning},
    {"cluster-announce-hostname", "", kAnnounce},
    {"cluster-announce-ip", "", kAnnounce},
    {"cluster-announce-port", "0", kAnnounce},
    {"gopher-enabled", "no", "only RESP is served; use a Redis client"},
    {"import-mode", "no", "keys expire during an import; use replicaof to import"},
    {"rdma-port", "0", "there is no RDMA; use port"},
    {"search-ext-load", "", "search has no extensions; remove the line"},
    {"search-friso-ini", "", "Chinese text is not split into words; remove the line"},
    {"search-monitor-expiration", "yes", "searches never show what has expired; remove the line"},
    {"sentinel", "", "each node of a ring answers as a Sentinel; use sentinel.master_name"},
    {"server-cpulist", "", kNoPinning},
    {"shutdown-on-sigint", "default", kOneShutdown},
    {"shutdown-on-sigterm", "default", kOneShutdown},
    {"socket-mark-id", "0", "sockets are not marked; let the firewall match the user or cgroup"},
    {"tls-auth-clients-user", "off", "a certificate signs no user in; use AUTH"},
    {"tls-ca-cert-dir", "", "use tls-ca-cert-file, with all CAs in one file"},
    {"tls-ciphers", "", kNoCiphers},
    {"tls-ciphersuites", "", kNoCiphers},
    {"tls-client-key-file-pass", "", kNoPassphrase},
    {"tls-cluster", "no", "use peer.encrypt for the links between nodes"},
    {"tls-key-file-pass", "", kNoPassphrase},
    {"tls-protocols", "TLSv1.2 TLSv1.3", "TLS 1.2 and 1.3 are served; remove the line"},
    {"ts-compaction-policy", "", "a new series gets no rules by itself; use TS.CREATERULE"},
    {"unixsocketgroup", "", "give the socket's directory that group and the setgid bit"},
};

bool is_listed(std::string_view names, std::string_view name) {
  const std::vector<std::string_view> words = plain_words(names);
  return std::ranges::find(words, name) != words.end();
}

}  // namespace

bool takes_several_words(std::string_view name) {
  return is_listed(kOfSeveralWords, name);
}

bool is_meaningless_directive(std::string_view name) {
  // A ring has no cluster bus.
  if (name.starts_with("cluster-")) return name != "cluster-enabled" && !find_unkept_promise(name);
  // The names search-_* tune Redis' own index.
  if (name.starts_with("search--")) return true;
  constexpr std::string_view kOfSearch = "search-";
  if (name.starts_with(kOfSearch))
    return is_listed(kMeaninglessForSearch, name.substr(kOfSearch.size()));
  return is_listed(kMeaningless, name);
}

const UnkeptPromise* find_unkept_promise(std::string_view name) {
  const auto* found = std::ranges::find(kUnkeptPromises, name, &UnkeptPromise::name);
  return found == std::end(kUnkeptPromises) ? nullptr : found;
}

bool names_built_in_module(std::string_view text) {
  return text.empty() || text.ends_with(search::kSearchModule.file) ||
         std::ranges::any_of(all_types(), [text](const DataType* type) {
           return !type->module.name.empty() && text.ends_with(type->module.file);
         });
}

std::string_view setting_of_module_argument(std::string_view argument) {
  if (is_word(argument, "ERROR_RATE")) return "bf-error-rate";
  if (is_word(argument, "INITIAL_SIZE")) return "bf-initial-size";
  static constexpr std::pair<std::string_view, std::string_view> kOfTimeSeries[] = {
      {"CHUNK_SIZE_BYTES", "ts-chunk-size-bytes"},
      {"DUPLICATE_POLICY", "ts-duplicate-policy"},
      {"ENCODING", "ts-encoding"},
      {"IGNORE_MAX_TIME_DIFF", "ts-ignore-max-time-diff"},
      {"IGNORE_MAX_VAL_DIFF", "ts-ignore-max-val-diff"},
      {"RETENTION_POLICY", "ts-retention-policy"}};
  for (const auto& [word, setting] : kOfTimeSeries) {
    if (is_word(argument, word)) return setting;
  }
  return search::setting_of_option(argument);
}

std::string_view name_in_redis(std::string_view name) {
  static constexpr std::pair<std::string_view, std::string_view> kRenamed[] = {
      {"primaryauth", "masterauth"}, {"primaryuser", "masteruser"}};
  for (const auto& [in_valkey, in_redis] : kRenamed) {
    if (name == in_valkey) return in_redis;
  }
  return name;
}

}  // namespace dyno
