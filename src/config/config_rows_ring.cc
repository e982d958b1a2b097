// SPDX-License-Identifier: Apache-2.0
//
// The settings of the ring and of the data on disk: what concerns more than this process' memory.
#include <array>
#include <chrono>
#include <utility>

#include "engine/base/replication.h"
#include "src/config/config_checks.h"
#include "src/config/config_shapes.h"

namespace dyno {
namespace {

// In the order of Level.
constexpr std::array<std::string_view, kLevelCount> kLevelNames = {
    "dc_one", "dc_quorum", "dc_safe_quorum", "dc_each_safe_quorum", "dc_primary"};
constexpr std::array<std::string_view, 3> kHashNames = {"xxhash", "murmur", "dynomite"};
constexpr std::array<std::string_view, 2> kFailoverNames = {"datacenter", "all"};
constexpr std::array<std::string_view, 2> kScopeNames = {"node", "ring"};
constexpr std::array<std::string_view, 3> kStorageModeNames = {"off", "spill", "durable"};
constexpr std::array<std::string_view, 3> kFsyncNames = {"always", "everysec", "no"};

NumberBinding bind_level(SharedLevel& level) {
  return {&level,
          [](const void* at) {
            return static_cast<int64_t>(static_cast<const SharedLevel*>(at)->get());
          },
          [](void* at, int64_t value) {
            const auto now = std::chrono::system_clock::now().time_since_epoch();
            static_cast<SharedLevel*>(at)->set(static_cast<Level>(value),
                                               now / std::chrono::milliseconds(1));
          }};
}

ConfigRow ring_text(std::string_view name, std::string_view alias, ConfigKind kind,
                    std::string_view fallback, ConfigText& text, std::string_view doc) {
  return {.name = name,
          .alias = alias,
          .shape = {.kind = kind},
          .fallback = fallback,
          .text = &text,
          .doc = doc};
}

void add_http_rows(std::vector<ConfigRow>& rows, Config& config) {
  rows.insert(
      rows.end(),
      {{.name = "admin.listen",
        .alias = "admin-listen",
        .shape = {.kind = ConfigKind::kText},
        .fallback = kAdminListenDefault,
        .text = &config.admin.listen,
        .doc = "Address of the admin port: HTTP with /info, /metrics, /healthz, /readyz, "
               "/cluster_describe, /state and more; /help has all paths. Empty: none. When another "
               "process has the port of the default, a warning says so and this process serves "
               "without."},
       {.name = "admin.password",
        .alias = "admin-password",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "",
        .change = ConfigChange::kLive,
        .text = &config.admin.password,
        .sensitive = true,
        .doc = "Password for the paths of the admin port that change something, sent as a bearer "
               "token or by basic authentication with any user name. A user who may administer "
               "needs none."},
       {.name = "admin.hosts",
        .alias = "admin-hosts",
        .shape = {.kind = ConfigKind::kList},
        .fallback = "",
        .change = ConfigChange::kLive,
        .text = &config.admin.hosts,
        .doc = "Public DNS names by which the two HTTP ports are called, such as db.example.com or "
               "*.example.com. Requests with another one in their Host header are refused."},
       {.name = "monitor.listen",
        .alias = "monitor-listen",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "",
        .text = &config.monitor.listen,
        .check = check_monitor_listen,
        .doc = "Address of the read-only HTTP port for metrics, health checks and the console, "
               "such as *:9121. Empty: none."}});
}

// Which node of which ring this is.
void add_place_rows(std::vector<ConfigRow>& rows, Config& config) {
  Config::Ring& ring = config.ring;
  rows.insert(
      rows.end(),
      {ring_text("ring.cluster", "ring-cluster", ConfigKind::kText, "dyno", ring.cluster,
                 "Name of the cluster; nodes of another one are refused."),
       ring_text("ring.dc", "ring-dc", ConfigKind::kText, "dc1", ring.dc,
                 "Datacenter of this node."),
       ring_text("ring.rack", "ring-rack", ConfigKind::kText, "rack1", ring.rack,
                 "Rack of this node. Every rack holds all the data, so the number of racks is the "
                 "replication factor of a datacenter."),
       ring_text("ring.tokens", "ring-tokens", ConfigKind::kList, "0", ring.tokens,
                 "Tokens of this node, from 0 to 4294967295, in ascending order. The node owns the "
                 "range from each token up to the next token in its rack. With ring.join: auto, "
                 "the default there, for an even share of the rack, or none for a spare."),
       ring_text("ring.seeds", "ring-seeds", ConfigKind::kList, "", ring.seeds,
                 "The nodes that found the ring, as host:port:rack:dc:token, with one entry per "
                 "token. This node's own entry is optional, so all nodes can share one list. Only "
                 "its addresses may change: further nodes use ring.join. Empty: a single node "
                 "without replication."),
       ring_text("ring.dcs", "ring-dcs", ConfigKind::kList, "", ring.dcs,
                 "The order of the datacenters in ring.seeds, if that is not alphabetical. "
                 "The order numbers their racks, and must never change."),
       ring_text(
           "ring.key_groups", "ring-key-groups", ConfigKind::kList, "", ring.key_groups,
           "Prefixes whose keys share an owner, as if the prefix were a hash tag. In "
           "\"bull:*:\", * stands for the text up to the next colon. The list must be equal on "
           "all nodes, and can never change."),
       {.name = "ring.hash",
        .alias = "ring-hash",
        .shape = one_of(kHashNames),
        .fallback = "xxhash",
        .number = bind(ring.hash),
        .doc = "Hash function for tokens. murmur is Dynomite's function with the hash tags of "
               "Redis. dynomite is that function with ring.hash_tag, and makes /cluster_describe "
               "show tokens as Dynomite's clients read them. Neither takes a seed. It must be "
               "equal on all nodes, and can never change."},
       {.name = "ring.hash_tag",
        .alias = "ring-hash-tag",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "",
        .text = &ring.hash_tag,
        .check = check_hash_tag,
        .doc = "With ring.hash = dynomite, the two characters around the part of a key that is "
               "hashed, such as {}. Empty: the whole key is hashed. It must be equal on all nodes, "
               "and can never change."},
       {.name = "ring.hash_seed",
        .alias = "hash-seed",
        .shape = integer(0, kInt64Max),
        .fallback = "0",
        .number = bind(ring.hash_seed),
        .doc = "Seed of the token hash. It must be equal on all nodes, and can never change."},
       {.name = "ring.trust_own_users",
        .shape = flag(),
        .fallback = "no",
        .number = bind(ring.trust_own_users),
        .is_temporary = true,
        .doc = "Lets users sign in although no other node has answered since the start. They may "
               "have been deleted meanwhile. The process also serves them without a majority. For "
               "the last node of a ring."},
       {.name = "ring.scope",
        .alias = "ring-scope",
        .shape = one_of(kScopeNames),
        .fallback = "ring",
        .number = bind(ring.scope),
        .doc = "Whether users, functions, scripts, CONFIG SET, keyspace notifications and INFO "
               "keyspace belong to one node or to the whole ring. Give all nodes the same value."},
       {.name = "ring.redis_cluster",
        .alias = "cluster-enabled",
        .shape = flag(),
        .fallback = "no",
        .number = bind(ring.redis_cluster),
        .doc = "Serve Redis Cluster clients: keys get the same slots as in Redis Cluster, and "
               "CLUSTER shows this datacenter's nodes as masters. It must be equal on all nodes, "
               "and can never change."},
       {.name = "ring.redirect",
        .shape = flag(),
        .fallback = "yes",
        .change = ConfigChange::kLive,
        .number = bind(ring.redirect),
        .doc = "With ring.redis_cluster, return MOVED for keys that CLUSTER shows at another node, "
               "so that clients reload their slot map. Turn it off for standalone clients."}});
}

void add_min_replicas_rows(std::vector<ConfigRow>& rows, Config::Ring& ring) {
  rows.insert(
      rows.end(),
      {{.name = "ring.min_replicas",
        .alias = "min-replicas-to-write",
        .old_alias = "min-slaves-to-write",
        .shape = integer(0, kInt32Max),
        .fallback = "0",
        .change = ConfigChange::kLive,
        .number = bind(ring.min_replicas),
        .doc = "Refuse a write with NOREPLICAS unless its key has so many replicas up in this "
               "datacenter, besides the one that runs it. A single node has none."},
       {.name = "ring.min_replicas_max_lag",
        .alias = "min-replicas-max-lag",
        .old_alias = "min-slaves-max-lag",
        .shape = duration(ConfigUnit::kSeconds, 0, kInt32Max),
        .fallback = "10",
        .change = ConfigChange::kLive,
        .number = bind(ring.min_replicas_lag_s),
        .doc = "How long a replica that is connected but silent counts for ring.min_replicas. 0 "
               "turns that check off."}});
}

// How it joins a ring that runs.
void add_join_rows(std::vector<ConfigRow>& rows, Config::Ring& ring) {
  rows.insert(
      rows.end(),
      {ring_text("ring.join", "ring-join", ConfigKind::kList, "", ring.join,
                 "Peer addresses of nodes of a running ring, as host:port; a name may have several "
                 "addresses. The node asks them until one admits it, and takes its members and "
                 "settings from the ring. ring.seeds is then not needed."),
       ring_text("ring.node", "ring-node", ConfigKind::kText, "", ring.node,
                 "Name of a node with ring.join. A node with the name of a dead member replaces "
                 "it. A name of the form host:port is also the address at which the others dial "
                 "the node. Empty: its peer address."),
       {.name = "ring.move_rate",
        .alias = "ring-move-rate",
        .shape = bytes(0, int64_t{1} << 40),
        .fallback = "32mb",
        .change = ConfigChange::kLive,
        .number = bind(ring.move_rate),
        .doc = "Bytes per second that this node copies from another one when ranges move to it. 0: "
               "no limit."}});
}

// What requests ask of other nodes.
void add_request_rows(std::vector<ConfigRow>& rows, Config& config) {
  Config::Ring& ring = config.ring;
  rows.insert(
      rows.end(),
      {{.name = "ring.read_consistency",
        .alias = "read-consistency",
        .shape = one_of(kLevelNames),
        .fallback = "dc_quorum",
        .change = ConfigChange::kLive,
        .number = bind_level(ring.levels.read),
        .is_reapplied = true,
        .doc = "Where reads run: at any replica (dc_one), at the primary (dc_primary), or at the "
               "elected leader or under its read lease. At dc_each_safe_quorum they first ask the "
               "other datacenters. A change at run time applies to all nodes, including those that "
               "start later."},
       {.name = "ring.write_consistency",
        .alias = "write-consistency",
        .shape = one_of(kLevelNames),
        .fallback = "dc_quorum",
        .change = ConfigChange::kLive,
        .number = bind_level(ring.levels.write),
        .is_reapplied = true,
        .doc = "Where writes run, as for ring.read_consistency. At a quorum level they wait for a "
               "majority of racks, at dc_each_safe_quorum in every datacenter. If no level is set, "
               "one of two racks goes on alone when the other is down."},
       {.name = "ring.primary_rack",
        .alias = "ring-primary-rack",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "",
        .text = &ring.primary_rack,
        .doc = "The rack of this datacenter that has the leaders and primaries while it is up. The "
               "others follow in the order of their names. Empty: the first by name."},
       {.name = "ring.failover",
        .alias = "ring-failover",
        .shape = one_of(kFailoverNames),
        .fallback = "datacenter",
        .number = bind(ring.failover),
        .doc = "Where a request fails over when its owner in this rack is down: to the other racks "
               "of this datacenter, or to all datacenters."},
       {.name = "ring.timeout",
        .alias = "ring-timeout",
        .shape = duration(ConfigUnit::kMilliseconds, 10, 600'000),
        .fallback = "1800",
        .change = ConfigChange::kLive,
        .number = bind(ring.timeout_ms),
        .doc = "How long a request may wait for other nodes before it is answered with an error. "
               "A large one gets a second more for each 10 MB. Keep it below the timeouts of "
               "clients."},
       {.name = "ring.refuse_cross_slot",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(ring.refuses_cross_slot),
        .doc = "Return CROSSSLOT for a command whose keys have several owners, instead of locking "
               "them. Redirects imply it."},
       {.name = "ring.shutdown_wait",
        .alias = "ring-shutdown-wait",
        .shape = duration(ConfigUnit::kSeconds, 0, kInt32Max),
        .fallback = "300",
        .change = ConfigChange::kLive,
        .number = bind(ring.shutdown_wait_s),
        .doc = "How long a node that is told to stop keeps serving while a bootstrapping replica "
               "copies data from it. A second signal ends the wait."}});
}

// What may wait for other nodes.
void add_hint_rows(std::vector<ConfigRow>& rows, Config::Ring& ring) {
  rows.insert(
      rows.end(),
      {{.name = "ring.hint_limit",
        .alias = "ring-hint-limit",
        .shape = bytes(1 << 20, int64_t{1} << 40),
        .fallback = "64mb",
        .number = bind(ring.hint_bytes_max),
        .doc = "Memory for hinted handoff, per thread and peer: the writes that the peer has not "
               "acknowledged. Beyond this and ring.hint_disk_limit, anti-entropy delivers the "
               "writes, and the peer counts for no quorum on them."},
       {.name = "ring.hint_disk_limit",
        .alias = "ring-hint-disk-limit",
        .shape = bytes(0, int64_t{1} << 40),
        .fallback = "256mb",
        .number = bind(ring.hint_disk_bytes_max),
        .doc = "Disk space in storage.path for hints beyond ring.hint_limit, per thread and peer. "
               "Unused if storage.mode is off."},
       {.name = "ring.hint_window",
        .alias = "ring-hint-window",
        .shape = duration(ConfigUnit::kSeconds, 0, kInt32Max),
        .fallback = "10800",
        .number = bind(ring.hint_window_s),
        .doc = "How long a majority of racks waits for a down node. It is then given up: "
               "tombstones are purged, and it bootstraps when it returns. The window is at most a "
               "minute while tombstones take an eighth of maxmemory. 0: wait forever."},
       {.name = "ring.pending_limit",
        .alias = "ring-pending-limit",
        .shape = bytes(1 << 20, int64_t{1} << 40),
        .fallback = "256mb",
        .number = bind(ring.pending_bytes_max),
        .doc = "Memory per thread for requests that wait for other nodes, and for replies queued "
               "behind them. At the limit, pipelines pause. If the requests alone exceed it, "
               "further ones get TRYAGAIN."},
       {.name = "ring.log_conflicts",
        .alias = "ring-log-conflicts",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(ring.log_conflicts),
        .doc = "Log each write that lost to a concurrent one, with its key and type; at most ten "
               "a second."}});
}

void add_mesh_rows(std::vector<ConfigRow>& rows, Config& config) {
  Config::Ring& ring = config.ring;
  rows.insert(rows.end(),
              {{.name = "ring.full_mesh_max",
                .alias = "ring-full-mesh-max",
                .shape = integer(0, kInt32Max),
                .fallback = "24",
                .number = bind(ring.full_mesh_max),
                .doc = "In a ring of up to this many nodes, each thread stays connected to each "
                       "node. In a larger one, this node keeps one connection to each node that "
                       "shares no keys with it, and opens more on demand."},
               {.name = "ring.link_idle_timeout",
                .alias = "ring-link-idle-timeout",
                .shape = duration(ConfigUnit::kMilliseconds, 1000, kInt32Max),
                .fallback = "30000",
                .number = bind(ring.link_idle_ms),
                .doc = "A connection that was opened on demand is closed after so long without "
                       "use."}});
}

// Between data centers.
void add_wan_rows(std::vector<ConfigRow>& rows, Config& config) {
  Config::Ring& ring = config.ring;
  rows.insert(rows.end(),
              {{.name = "ring.wan_compression",
                .alias = "ring-wan-compression",
                .shape = flag(),
                .fallback = "yes",
                .number = bind(ring.wan_compression),
                .doc = "Compress cross-datacenter traffic."},
               {.name = "ring.wan_rate",
                .alias = "ring-wan-rate",
                .shape = bytes(0, int64_t{1} << 40),
                .fallback = "0",
                .number = bind(ring.wan_rate),
                .doc = "Bandwidth limit from this node to each other datacenter, in compressed "
                       "bytes per second. Throttled writes wait as hints. Heartbeats, requests and "
                       "replies never wait, and take up to half of the rate from writes. Repair "
                       "from each remote node has the same limit. 0: no limit."}});
}

void add_storage_rows(std::vector<ConfigRow>& rows, Config& config) {
  Config::Storage& storage = config.storage;
  rows.insert(
      rows.end(),
      {{.name = "storage.mode",
        .shape = one_of(kStorageModeNames),
        .fallback = kHasReplication ? "durable" : "off",
        .number = bind(storage.mode),
        .doc = "durable: all data is on disk and survives a restart; with the policy noeviction, "
               "it can also exceed memory.maxmemory. off: a pure cache, in memory only. spill: a "
               "cache whose values beyond memory.maxmemory move to disk, and return when used."},
       {.name = "storage.path",
        .alias = "dir",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "data",
        .text = &storage.path,
        .doc = "Data directory, created if it is missing. Each node needs its own."},
       {.name = "storage.fsync",
        .alias = "appendfsync",
        .shape = one_of(kFsyncNames),
        .fallback = "always",
        .change = ConfigChange::kLive,
        .number = bind(storage.fsync),
        .doc =
            "What an acknowledged write survives. always: a power loss; the reply waits for a "
            "sync, which clients share. everysec: a power loss, except for the last second. no: "
            "a crash of the process. With a redis.conf, or with the flags --appendonly or --save, "
            "the default is Redis' everysec."},
       {.name = "storage.await_write",
        .shape = flag(),
        .fallback = "yes",
        .number = bind(storage.await_write),
        .doc = "With storage.fsync = everysec, a reply waits until the operating system has the "
               "write, which then survives a crash of the process, as in Redis. Otherwise a "
               "crash loses the last tens of milliseconds."},
       {.name = "storage.salvage",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(storage.salvage),
        .is_temporary = true,
        .doc = "Accept data loss, as docs/operating/troubleshooting.md describes: of values in "
               "corrupt files, and at startup also of writes after corruption in the log, of "
               "writes that only down racks have, and of data removed by a flush that ran outside "
               "the ring. CONFIG REWRITE does not store it."},
       {.name = "storage.scrub_interval",
        .shape = duration(ConfigUnit::kSeconds, 0, kInt32Max),
        .fallback = "86400",
        .change = ConfigChange::kLive,
        .number = bind(storage.scrub_interval_s),
        .doc =
            "In durable mode, how often all data files are checked, so that corruption is repaired "
            "while memory still has the data. 0: check a file only after a failure on it."},
       {.name = "storage.queue_limit",
        .shape = bytes(1 << 20, int64_t{1} << 36),
        .fallback = "64mb",
        .number = bind(storage.queue_bytes_max),
        .doc = "Memory for writes queued for the disk. Beyond it, write commands wait."},
       {.name = "storage.cache",
        .shape = bytes(1 << 20, int64_t{1} << 40),
        .fallback = "64mb",
        .number = bind(storage.cache_bytes),
        .doc = "Size of the block cache."},
       {.name = "storage.buffer",
        .shape = bytes(1 << 20, int64_t{1} << 32),
        .fallback = "16mb",
        .number = bind(storage.buffer_bytes),
        .doc = "Recent writes take up to three times this much memory. A checkpoint begins at the "
               "latest when the log is eight times as long."},
       {.name = "storage.readers",
        .shape = integer(1, 64),
        .fallback = "4",
        .number = bind(storage.readers),
        .doc = "Threads that read cold values from disk."}});
}

}  // namespace

void add_ring_config_rows(std::vector<ConfigRow>& rows, Config& config) {
  add_http_rows(rows, config);
  add_place_rows(rows, config);
  add_join_rows(rows, config.ring);
  add_min_replicas_rows(rows, config.ring);
  add_request_rows(rows, config);
  add_hint_rows(rows, config.ring);
  add_mesh_rows(rows, config);
  add_wan_rows(rows, config);
  add_storage_rows(rows, config);
}

}  // namespace dyno
