// SPDX-License-Identifier: Apache-2.0
//
// Every setting of the server, one row each, by section; those of the ring and of the disk are in
// config_rows_ring.cc, those of TLS in config_rows_tls.cc, names that only Redis' programs use in
// config_rows_redis.cc. Defaults and ranges are those of Redis 7.2 where Redis has the setting.
#include "src/config/config_rows.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "engine/base/limits.h"
#include "protocol/number.h"
#include "protocol/redis_version.h"
#include "protocol/token.h"
#include "src/config/config_checks.h"
#include "src/config/config_shapes.h"
#include "src/config/listen_address.h"

namespace dyno {
namespace {

constexpr std::array<std::string_view, 3> kGuardedAccessNames = {"no", "yes", "local"};
constexpr std::array<std::string_view, 5> kLogLevelNames = {"debug", "verbose", "notice", "warning",
                                                            "nothing"};
constexpr std::array<std::string_view, 3> kLogFormatNames = {"text", "logfmt", "json"};
// In the order of EvictionPolicy.
constexpr std::array<std::string_view, 10> kPolicyNames = {
    "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "volatile-lrm",
    "allkeys-lru",  "allkeys-lfu",  "allkeys-random",  "allkeys-lrm",  "noeviction"};
constexpr std::array<std::string_view, 2> kPubsubDefaultNames = {"allchannels", "resetchannels"};
constexpr std::array<std::string_view, 9> kFacilityNames = {
    "user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"};

void add_client_rows(std::vector<ConfigRow>& rows, Config::Client& client, Limits& limits) {
  rows.insert(
      rows.end(),
      {{.name = "client.listen",
        .shape = {.kind = ConfigKind::kList},
        .fallback = "127.0.0.1:6379",
        .text = &client.listen,
        .check = check_listen,
        .commit = commit_listen,
        .doc = "Addresses for clients: host:port, [ipv6]:port, *:port for every interface, or the "
               "path of a Unix socket. Port 0 picks a free port, which the log shows at startup."},
       {.name = "client.unixsocketperm",
        .shape = {.kind = ConfigKind::kFileMode, .max = 0777},
        .fallback = "770",
        .number = bind(client.unixsocketperm),
        .doc = "Permissions of the Unix sockets in client.listen. 0: as the umask leaves them."},
       {.name = "client.announce",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "",
        .text = &client.announce,
        .check = check_announce,
        .doc = "The host:port advertised to Sentinel and Redis Cluster clients, if it is not the "
               "first address of client.listen."},
       {.name = "client.requirepass",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "",
        .change = ConfigChange::kLive,
        .text = &client.requirepass,
        .sensitive = true,
        .doc = "Password that clients send with AUTH or HELLO. Empty: no password is required."},
       {.name = "client.acl_file",
        .alias = "aclfile",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "",
        .text = &client.acl_file,
        .doc = "ACL file with this node's users, in the format of ACL SAVE. Empty: only the "
               "default user exists at startup."},
       {.name = "client.acl_log_length",
        .alias = "acllog-max-len",
        .shape = integer(0, kInt64Max),
        .fallback = "128",
        .change = ConfigChange::kLive,
        .number = bind(client.acl_log_entries_max),
        .doc = "Maximum number of entries in ACL LOG."},
       {.name = "client.acl_pubsub_default",
        .shape = one_of(kPubsubDefaultNames),
        .fallback = "resetchannels",
        .change = ConfigChange::kLive,
        .number = bind(client.acl_pubsub_default),
        .doc = "Whether a new user, or one that is reset, may use all channels or none."},
       {.name = "client.protected_mode",
        .shape = flag(),
        .fallback = "yes",
        .change = ConfigChange::kLive,
        .number = bind(client.protected_mode),
        .doc = "Without a password, refuse clients that do not come from this machine."},
       {.name = "client.maxclients",
        .shape = integer(1, kUint32Max),
        .fallback = "10000",
        .change = ConfigChange::kLive,
        .number = bind(client.maxclients),
        .doc = "Maximum number of connected clients. Further clients get an error and are closed."},
       {.name = "client.timeout",
        .shape = duration(ConfigUnit::kSeconds, 0, kInt32Max),
        .fallback = "0",
        .change = ConfigChange::kLive,
        .number = bind(client.timeout_s),
        .doc = "Close a client that sent nothing for this long. 0: never."},
       {.name = "client.databases",
        .shape = integer(1, kDatabaseCount),
        .fallback = "16",
        .number = bind(limits.databases),
        .is_lowered_at_start = true,
        .doc = "Number of databases. One that is not used takes no memory."},
       {.name = "client.tcp_keepalive",
        .shape = duration(ConfigUnit::kSeconds, 0, kInt32Max),
        .fallback = "300",
        .change = ConfigChange::kLive,
        .number = bind(client.tcp_keepalive_s),
        .doc = "Send TCP keep-alive probes to a silent client this often. 0: off."},
       {.name = "client.tcp_backlog",
        .shape = integer(1, kInt32Max),
        .fallback = "511",
        .number = bind(client.tcp_backlog),
        .doc = "Connections that may wait to be accepted; the kernel's somaxconn bounds it too."}});
}

void add_client_buffer_rows(std::vector<ConfigRow>& rows, Config::Client& client, Limits& limits) {
  rows.insert(
      rows.end(),
      {{.name = "client.query_buffer_limit",
        .alias = "client-query-buffer-limit",
        .shape = bytes(kMegabyte),
        .fallback = "1gb",
        .change = ConfigChange::kLive,
        .number = bind(client.query_buffer_bytes_max),
        .doc = "Close a client whose unfinished request is larger than this."},
       {.name = "client.tracked_keys_limit",
        .alias = "tracking-table-max-keys",
        .shape = integer(0, kUint32Max),
        .fallback = "1000000",
        .change = ConfigChange::kLive,
        .number = bind(client.tracked_keys_max),
        .is_lowered_at_start = true,
        .doc = "Maximum number of keys tracked for client-side caching (CLIENT TRACKING). 0: no "
               "limit."},
       {.name = "client.output_buffer_limit",
        .alias = "client-output-buffer-limit",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "normal 0 0 0 slave 256mb 64mb 60 pubsub 32mb 8mb 60",
        .change = ConfigChange::kLive,
        .text = &client.output_buffer_limit,
        .check = check_output_limits,
        .commit = commit_output_limits,
        .doc = "Close a client whose unread replies pass the hard limit, or the soft limit for "
               "that many seconds. Groups of: class, hard, soft, seconds; 0: no limit."},
       {.name = "client.memory_max",
        .alias = "maxmemory-clients",
        .shape = {.kind = ConfigKind::kBytes, .percent = true},
        .fallback = "0",
        .change = ConfigChange::kLive,
        .number = bind(client.memory_max),
        .doc = "Memory of all clients' buffers together; above it the largest are closed. A "
               "percentage is of maxmemory. 0: no limit."},
       {.name = "client.proto_max_bulk_len",
        .shape = bytes(kMegabyte, 512 * kMegabyte),  // More fits neither the disk nor other nodes.
        .fallback = "512mb",
        .change = ConfigChange::kLive,
        .number = bind(limits.bulk_bytes_max),
        .is_lowered_at_start = true,
        .doc = "Maximum length of a string that a client sends or a command creates."},
       {.name = "client.enable_debug_command",
        .shape = one_of(kGuardedAccessNames),
        .fallback = "no",
        .number = bind(client.enable_debug_command),
        .doc = "Who may call DEBUG: nobody, everybody, or clients from this machine."},
       {.name = "client.enable_protected_configs",
        .shape = one_of(kGuardedAccessNames),
        .fallback = "no",
        .number = bind(client.enable_protected_configs),
        .doc = "Who may change with CONFIG SET which file the node writes (dbfilename), or where "
               "working backups go: nobody, everybody, or clients from this machine."},
       {.name = "client.rename_commands",
        .shape = {.kind = ConfigKind::kList},
        .fallback = "",
        .text = &client.rename_commands,
        .check = check_renamed_commands,
        .sensitive = true,
        .doc = "Commands that clients and scripts call by another name, as CONFIG=NEWNAME, or "
               "cannot call at all, as FLUSHALL=. Set it equally on all nodes."}});
}

void add_server_rows(std::vector<ConfigRow>& rows, Config::Server& server, Limits& limits) {
  rows.insert(
      rows.end(),
      {{.name = "server.threads",
        .alias = "io-threads",
        .shape = {.kind = ConfigKind::kInt, .min = 0, .max = kNetworkThreadsMax, .lowers = true},
        .fallback = "0",
        .number = bind(server.threads),
        .doc = "Network threads, each of which reads and runs requests. 0: one per available CPU, "
               "of which as many serve clients as other processes leave CPUs idle. Niced work "
               "counts as idle."},
       {.name = "server.hz",
        .shape = {.kind = ConfigKind::kInt, .min = 1, .max = 500, .lowers = true},
        .fallback = "10",
        .change = ConfigChange::kLive,
        .number = bind(server.hz),
        .doc = "Has no effect: kept for programs that set it, and read it in INFO."},
       {.name = "server.daemonize",
        .shape = flag(),
        .fallback = "no",
        .number = bind(server.daemonize),
        .takes_own_value = true,
        .doc =
            "Continue in the background. The command returns when the server accepts clients, or "
            "fails if the start does. It has no effect in a systemd service of Type=notify."},
       {.name = "server.pidfile",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "",
        .text = &server.pidfile,
        .doc = "File that has the ID of the process while it runs. Empty: none."},
       {.name = "server.redis_version",
        .shape = {.kind = ConfigKind::kText},
        .fallback = kDefaultRedisVersion,
        .text = &server.redis_version,
        .check = check_redis_version,
        .doc = "The version of Redis that INFO, HELLO and scripts report. Libraries choose their "
               "commands by it. It changes nothing else."},
       {.name = "server.active_expire_effort",
        .shape = integer(1, 10),
        .fallback = "1",
        .change = ConfigChange::kLive,
        .number = bind(limits.active_expire_effort),
        .doc = "Share of the time that removing expired keys may take, from low to high."}});
}

void add_memory_rows(std::vector<ConfigRow>& rows, Limits& limits) {
  rows.insert(
      rows.end(),
      {{.name = "memory.maxmemory",
        .shape = bytes(0),
        .fallback = "0",
        .change = ConfigChange::kLive,
        .number = bind(limits.maxmemory_bytes),
        .doc = "Memory limit. Above it, keys are evicted or writes are refused, as "
               "maxmemory_policy says. 0: no limit."},
       {.name = "memory.maxmemory_policy",
        .shape = one_of(kPolicyNames),
        .fallback = "noeviction",
        .change = ConfigChange::kLive,
        .number = bind(limits.maxmemory_policy),
        .doc = "Eviction policy. volatile-* evicts only keys with a TTL, and allkeys-* any key: "
               "the least recently used, the least frequently used, the least recently modified "
               "(lrm), random ones, or those nearest to expiry. noeviction refuses writes."},
       {.name = "memory.maxmemory_samples",
        .shape = integer(1, kInt32Max),
        .fallback = "5",
        .change = ConfigChange::kLive,
        .number = bind(limits.maxmemory_samples),
        .doc = "Keys compared for each eviction, up to 64; more is nearer to true LRU, LFU or TTL "
               "order."},
       {.name = "memory.lfu_log_factor",
        .shape = integer(0, kInt32Max),
        .fallback = "10",
        .change = ConfigChange::kLive,
        .number = bind(limits.lfu_log_factor),
        .doc = "How slowly the counter of a key's use grows: higher tells busier keys apart."},
       {.name = "memory.lfu_decay_time",
        .shape = integer(0, kInt32Max),
        .fallback = "1",
        .change = ConfigChange::kLive,
        .number = bind(limits.lfu_decay_minutes),
        .doc = "Minutes without use after which that counter falls by one. 0: never."}});
}

ConfigRow threshold(std::string_view name, std::string_view old_alias, ConfigShape shape,
                    std::string_view fallback, Setting& member, std::string_view doc) {
  return {.name = name,
          .old_alias = old_alias,
          .shape = shape,
          .fallback = fallback,
          .change = ConfigChange::kLive,
          .number = bind(member),
          .doc = doc};
}

void add_encoding_rows(std::vector<ConfigRow>& rows, Limits& limits) {
  const ConfigShape count = integer(0, kInt64Max);
  rows.insert(
      rows.end(),
      {threshold("encoding.hash_max_listpack_entries", "hash-max-ziplist-entries", count, "512",
                 limits.hash_packed_entries, "Maximum number of fields in a compact hash."),
       threshold("encoding.hash_max_listpack_value", "hash-max-ziplist-value", bytes(0), "64",
                 limits.hash_packed_value_bytes, "Longest field or value of a compact hash."),
       threshold("encoding.list_max_listpack_size", "list-max-ziplist-size",
                 integer(std::numeric_limits<int32_t>::min(), kInt32Max), "-2",
                 limits.list_packed_size,
                 "Size of one block of a list: elements when positive; -1 to -5 mean 4, 8, 16, 32 "
                 "or 64 kb."),
       threshold("encoding.set_max_intset_entries", "", count, "512", limits.set_integers_entries,
                 "Maximum number of members in a compact set of integers."),
       threshold("encoding.set_max_listpack_entries", "", count, "128", limits.set_packed_entries,
                 "Maximum number of members in any other compact set."),
       threshold("encoding.set_max_listpack_value", "", bytes(0), "64",
                 limits.set_packed_value_bytes, "Longest member of a compact set."),
       threshold("encoding.zset_max_listpack_entries", "zset-max-ziplist-entries", count, "128",
                 limits.zset_packed_entries, "Maximum number of members in a compact sorted set."),
       threshold("encoding.zset_max_listpack_value", "zset-max-ziplist-value", bytes(0), "64",
                 limits.zset_packed_value_bytes, "Longest member of a compact sorted set."),
       threshold("encoding.hll_sparse_max_bytes", "", bytes(0), "3000",
                 limits.hyperloglog_sparse_bytes, "Largest HyperLogLog in sparse form."),
       threshold("encoding.bitmap_default_roaring", "", flag(), "no", limits.makes_sparse_bitmaps,
                 "SETBIT, BITFIELD and BITOP make sparse bitmaps in place of strings.")});
}

void add_latency_rows(std::vector<ConfigRow>& rows, Config::Latency& latency, Limits& limits) {
  rows.insert(
      rows.end(),
      {{.name = "latency.slowlog_log_slower_than",
        .old_alias = "commandlog-execution-slower-than",
        .shape = duration(ConfigUnit::kMicroseconds, -1, kInt64Max),
        .fallback = "10000",
        .change = ConfigChange::kLive,
        .number = bind(limits.slowlog_slower_us),
        .doc = "SLOWLOG keeps commands that ran longer than this. 0: every command; -1: none."},
       {.name = "latency.slowlog_max_len",
        .old_alias = "commandlog-slow-execution-max-len",
        .shape = integer(0, kInt64Max),
        .fallback = "128",
        .change = ConfigChange::kLive,
        .number = bind(limits.slowlog_entries),
        .doc = "Entries that SLOWLOG keeps; older ones are dropped."},
       {.name = "latency.commandlog_request_larger_than",
        .alias = "commandlog-request-larger-than",
        .shape = integer(-1, kInt64Max),
        .fallback = "1048576",
        .change = ConfigChange::kLive,
        .number = bind(limits.large_request_bytes),
        .doc = "COMMANDLOG keeps commands whose request has so many bytes or more. -1: none."},
       {.name = "latency.commandlog_large_request_max_len",
        .alias = "commandlog-large-request-max-len",
        .shape = integer(0, kInt64Max),
        .fallback = "128",
        .change = ConfigChange::kLive,
        .number = bind(limits.large_request_entries),
        .doc = "Entries that COMMANDLOG keeps of such commands; older ones are dropped."},
       {.name = "latency.commandlog_reply_larger_than",
        .alias = "commandlog-reply-larger-than",
        .shape = integer(-1, kInt64Max),
        .fallback = "1048576",
        .change = ConfigChange::kLive,
        .number = bind(limits.large_reply_bytes),
        .doc = "COMMANDLOG keeps commands whose reply has so many bytes or more. -1: none."},
       {.name = "latency.commandlog_large_reply_max_len",
        .alias = "commandlog-large-reply-max-len",
        .shape = integer(0, kInt64Max),
        .fallback = "128",
        .change = ConfigChange::kLive,
        .number = bind(limits.large_reply_entries),
        .doc = "Entries that COMMANDLOG keeps of such commands; older ones are dropped."},
       {.name = "latency.busy_reply_threshold",
        .alias = "busy-reply-threshold",
        .old_alias = "lua-time-limit",
        .shape = duration(ConfigUnit::kMilliseconds, 0, kInt64Max),
        .fallback = "5000",
        .change = ConfigChange::kLive,
        .number = bind(limits.script_busy_ms),
        .doc = "Commands that wait for a script get BUSY once it has run for this long. 0: they "
               "keep waiting."},
       {.name = "latency.monitor_threshold",
        .alias = "latency-monitor-threshold",
        .shape = duration(ConfigUnit::kMilliseconds, 0, kInt64Max),
        .fallback = "0",
        .change = ConfigChange::kLive,
        .number = bind(limits.latency_threshold_ms),
        .doc = "LATENCY keeps events that took at least this long. 0: none."},
       {.name = "latency.tracking",
        .alias = "latency-tracking",
        .shape = flag(),
        .fallback = "yes",
        .change = ConfigChange::kLive,
        .number = bind(latency.tracking),
        .doc = "Keep a histogram of every command's time for INFO and LATENCY HISTOGRAM."},
       {.name = "latency.tracking_info_percentiles",
        .alias = "latency-tracking-info-percentiles",
        .shape = {.kind = ConfigKind::kList},
        .fallback = "50 99 99.9",
        .change = ConfigChange::kLive,
        .text = &latency.info_percentiles,
        .check = check_percentiles,
        .doc = "Percentiles that INFO latencystats prints."}});
}

void add_log_rows(std::vector<ConfigRow>& rows, Config::Log& log) {
  rows.insert(rows.end(),
              {{.name = "log.level",
                .alias = "loglevel",
                .shape = one_of(kLogLevelNames),
                .fallback = "notice",
                .change = ConfigChange::kLive,
                .number = bind(log.level),
                .doc = "Minimum severity that is logged."},
               {.name = "log.format",
                .alias = "log-format",
                .shape = one_of(kLogFormatNames),
                .fallback = "text",
                .change = ConfigChange::kLive,
                .number = bind(log.format),
                .doc = "Format of the log."},
               {.name = "log.file",
                .alias = "logfile",
                .shape = {.kind = ConfigKind::kText},
                .fallback = "",
                .text = &log.file,
                .takes_own_value = true,
                .doc = "File that the log is appended to. It is created again when it "
                       "has been renamed or removed. Empty: standard error."},
               {.name = "log.audit_file",
                .shape = {.kind = ConfigKind::kText},
                .fallback = "",
                .text = &log.audit_file,
                .doc = "File that the JSON lines of the audit log are appended to. Empty: "
                       "they are among the lines of the log, at any log.level."},
               {.name = "log.hide_user_data",
                .alias = "hide-user-data-from-log",
                .shape = flag(),
                .fallback = "no",
                .change = ConfigChange::kLive,
                .number = bind(log.hide_user_data),
                .doc = "Keeps the names of keys out of the log and the audit log. Values "
                       "are never in them."}});
}

void add_syslog_rows(std::vector<ConfigRow>& rows, Config::Log& log) {
  rows.insert(rows.end(), {{.name = "log.syslog_enabled",
                            .shape = flag(),
                            .fallback = "no",
                            .number = bind(log.syslog_enabled),
                            .doc = "Also send each line to syslog. Lines that it does not take at "
                                   "once are left out there."},
                           {.name = "log.syslog_ident",
                            .shape = {.kind = ConfigKind::kText},
                            .fallback = "dyno",
                            .text = &log.syslog_ident,
                            .doc = "The program's name in syslog."},
                           {.name = "log.syslog_facility",
                            .shape = one_of(kFacilityNames),
                            .fallback = "local0",
                            .number = bind(log.syslog_facility),
                            .doc = "The facility in syslog."},
                           {.name = "log.syslog_socket",
                            .shape = {.kind = ConfigKind::kText},
                            .fallback = "/dev/log",
                            .text = &log.syslog_socket,
                            .doc = "The datagram socket on which syslog listens."}});
}

void add_notify_rows(std::vector<ConfigRow>& rows, Config::Notify& notify) {
  rows.push_back(
      {.name = "notify.keyspace_events",
       .alias = "notify-keyspace-events",
       .shape = {.kind = ConfigKind::kText},
       .fallback = "",
       .change = ConfigChange::kLive,
       .text = &notify.keyspace_events,
       .check = check_event_letters,
       .doc = "Keyspace notifications, with the flags of Redis: K or E, or both, for the channels, "
              "and g$lshzxe (A for all of these), n and m for the events. Empty: none."});
}

std::string read_port(const Config& config) {
  return std::to_string(config.client.port.load(std::memory_order_relaxed));
}

std::string read_tls_port(const Config& config) {
  return std::to_string(config.client.tls_port.load(std::memory_order_relaxed));
}

std::string read_bind(const Config& config) {
  std::string out;
  for (const std::string& item : split_config_list(config.client.listen.get())) {
    const std::optional<ListenAddress> address = parse_listen_address(item);
    if (!address || address->host.empty()) continue;
    if (!out.empty()) out += ' ';
    out += address->host;
  }
  return out;
}

std::string read_unix_socket(const Config& config) {
  for (const std::string& item : split_config_list(config.client.listen.get())) {
    const std::optional<ListenAddress> address = parse_listen_address(item);
    if (address && !address->unix_path.empty()) return address->unix_path;
  }
  return "";
}

}  // namespace

std::string ConfigRow::config_name() const {
  if (!alias.empty()) return std::string(alias);
  std::string out(name.substr(name.find('.') + 1));
  std::replace(out.begin(), out.end(), '_', '-');
  return out;
}

std::string fold_config_name(std::string_view name) {
  std::string out = to_lower(name);
  std::replace(out.begin(), out.end(), '_', '-');
  std::replace(out.begin(), out.end(), '.', '-');
  return out;
}

std::vector<ConfigRow> config_rows(Config& config, Limits& limits) {
  std::vector<ConfigRow> rows;
  add_client_rows(rows, config.client, limits);
  add_client_buffer_rows(rows, config.client, limits);
  add_client_tls_rows(rows, config.client);
  add_sentinel_rows(rows, config.sentinel);
  add_peer_rows(rows, config.peer);
  add_ring_config_rows(rows, config);
  add_transfer_rows(rows, config);
  add_server_rows(rows, config.server, limits);
  add_memory_rows(rows, limits);
  add_encoding_rows(rows, limits);
  add_latency_rows(rows, config.latency, limits);
  add_log_rows(rows, config.log);
  add_syslog_rows(rows, config.log);
  add_notify_rows(rows, config.notify);
  add_module_rows(rows, limits.modules);
  add_redis_rows(rows);
  return rows;
}

std::vector<ConfigView> config_views() {
  return {{"port", "client.listen", read_port},
          {"tls-port", "client.tls_listen", read_tls_port},
          {"bind", "client.listen", read_bind},
          {"unixsocket", "client.listen", read_unix_socket}};
}

std::string_view config_section_doc(std::string_view section) {
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 21> kDocs = {{
      {"client", "Connections from clients."},
      {"sentinel", "How the node answers clients of Redis Sentinel."},
      {"peer", "Connections from the other nodes of the ring."},
      {"admin", "Monitoring and state changes over HTTP."},
      {"monitor", "The same without the paths that change anything."},
      {"ring", "This node's position in the ring, and replication."},
      {"storage", "Persistence, and more data than memory."},
      {"rdb", "RDB files, as Redis reads and writes them."},
      {"import", "Moving in from a running Redis or Valkey."},
      {"backup", "Backups that run by themselves, and restore any second."},
      {"followers", "Redis replicas: Redis or Valkey servers that copy this node by REPLICAOF."},
      {"server", "The process."},
      {"memory", "The memory limit and eviction."},
      {"encoding", "When small collections change to their large form."},
      {"latency", "What is recorded about slow commands."},
      {"log", "The log."},
      {"notify", "Keyspace notifications."},
      {"timeseries", "Time series whose command names no options."},
      {"search", "The defaults and limits of searches."},
      {"bloom", "Bloom filters whose command names no size or error rate."},
      {"cuckoo", "Cuckoo filters: the options of new ones, and how far all may grow."},
  }};
  for (const auto& [name, doc] : kDocs) {
    if (name == section) return doc;
  }
  return "";
}

}  // namespace dyno
