// SPDX-License-Identifier: Apache-2.0
//
// The settings of the ring and of the data on disk: what concerns more than this process' memory.
#include <array>
#include <chrono>
#include <utility>

#include "src/config/config_checks.h"
#include "src/config/config_shapes.h"

namespace dyno {
namespace {

// In the order of Level.
constexpr std::array<std::string_view, 4> kLevelNames = {"dc_one", "dc_quorum", "dc_safe_quorum",
                                                         "dc_each_safe_quorum"};
constexpr std::array<std::string_view, 2> kHashNames = {"xxhash", "murmur"};
constexpr std::array<std::string_view, 2> kFailoverNames = {"datacenter", "all"};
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

// Which node of which ring this is.
void add_place_rows(std::vector<ConfigRow>& rows, Config& config) {
  Config::Ring& ring = config.ring;
  rows.insert(
      rows.end(),
      {ring_text("admin.listen", "admin-listen", ConfigKind::kText, kAdminListenDefault,
                 config.admin.listen,
                 "Address of the admin port: HTTP with /info, /metrics, /healthz, /readyz, "
                 "/cluster_describe, /state and more; /help has all paths. It asks for no "
                 "password. Empty: none. When another process has the port of the default, a "
                 "warning says so and this process serves without."),
       ring_text("ring.cluster", "ring-cluster", ConfigKind::kText, "dyno", ring.cluster,
                 "Name of the cluster; nodes of another one are refused."),
       ring_text("ring.dc", "ring-dc", ConfigKind::kText, "dc1", ring.dc,
                 "Data center of this node."),
       ring_text("ring.rack", "ring-rack", ConfigKind::kText, "rack1", ring.rack,
                 "Rack of this node. Every rack holds the whole data, so that a data center has "
                 "as many copies as racks."),
       ring_text("ring.tokens", "ring-tokens", ConfigKind::kList, "0", ring.tokens,
                 "Tokens of this node, 0 to 4294967295, ascending: it owns from each of them up to "
                 "the next one in its rack."),
       ring_text("ring.seeds", "ring-seeds", ConfigKind::kList, "", ring.seeds,
                 "All other nodes, as host:port:rack:dc:token; of a node with several tokens one "
                 "entry each. This node's own entry may be among them, so that all nodes can "
                 "share one list. Empty: this node is alone and replicates nothing."),
       ring_text("ring.dcs", "ring-dcs", ConfigKind::kList, "", ring.dcs,
                 "The data centers in the order in which they came to the ring, when that is not "
                 "the alphabet's: their racks are numbered in it, for ever."),
       ring_text("ring.retired", "ring-retired", ConfigKind::kList, "", ring.retired,
                 "Data centers that are no more. Their nodes stay in ring.seeds, since the numbers "
                 "of their racks are not given again."),
       {.name = "ring.hash",
        .alias = "ring-hash",
        .shape = one_of(kHashNames),
        .fallback = "xxhash",
        .number = bind(ring.hash),
        .doc = "The hash that makes a key's token; murmur is Dynomite's, and takes no seed. The "
               "same on all nodes, for ever."},
       {.name = "ring.hash_seed",
        .alias = "hash-seed",
        .shape = integer(0, kInt64Max),
        .fallback = "0",
        .number = bind(ring.hash_seed),
        .doc = "Seed of the hash that makes a key's token; the same on all nodes, for ever."},
       {.name = "ring.redis_cluster",
        .alias = "cluster-enabled",
        .shape = flag(),
        .fallback = "no",
        .number = bind(ring.redis_cluster),
        .doc = "Serve the clients of Redis Cluster: keys have the slots that they have there, and "
               "CLUSTER shows the nodes of this data center as its masters. The same on all nodes, "
               "for ever."},
       {.name = "ring.redirect",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(ring.redirect),
        .doc = "With ring.redis_cluster: answer MOVED for keys that CLUSTER shows at another node, "
               "so that clients read the map anew. Other clients take that for an error."}});
}

// What requests ask of other nodes, and what may wait for them.
void add_request_rows(std::vector<ConfigRow>& rows, Config& config) {
  Config::Ring& ring = config.ring;
  rows.insert(
      rows.end(),
      {{.name = "ring.read_consistency",
        .alias = "read-consistency",
        .shape = one_of(kLevelNames),
        .fallback = "dc_one",
        .change = ConfigChange::kLive,
        .number = bind_level(ring.levels.read),
        .is_reapplied = true,
        .doc = "How many racks a read asks: one; a majority of the data center's; a majority that "
               "holds what is answered; the same in every data center. A change at run time is "
               "for all nodes, also those that start later."},
       {.name = "ring.write_consistency",
        .alias = "write-consistency",
        .shape = one_of(kLevelNames),
        .fallback = "dc_one",
        .change = ConfigChange::kLive,
        .number = bind_level(ring.levels.write),
        .is_reapplied = true,
        .doc = "How many racks have applied a write before it is answered; as read_consistency."},
       {.name = "ring.failover",
        .alias = "ring-failover",
        .shape = one_of(kFailoverNames),
        .fallback = "datacenter",
        .number = bind(ring.failover),
        .doc = "Where a request may run when its owner in this rack is away: in the other racks "
               "of the data center, or in all."},
       {.name = "ring.timeout",
        .alias = "ring-timeout",
        .shape = duration(ConfigUnit::kMilliseconds, 10, 600'000),
        .fallback = "2000",
        .change = ConfigChange::kLive,
        .number = bind(ring.timeout_ms),
        .doc = "How long a request may wait for other nodes before it is answered with an error."},
       {.name = "ring.hint_limit",
        .alias = "ring-hint-limit",
        .shape = bytes(1 << 20, int64_t{1} << 40),
        .fallback = "64mb",
        .number = bind(ring.hint_bytes_max),
        .doc = "What each thread keeps in memory of the writes that a peer has not "
               "acknowledged, as while it is away. Beyond it, and ring.hint_disk_limit, only the "
               "slots to be compared are kept, and the peer counts for no quorum of those writes."},
       {.name = "ring.hint_disk_limit",
        .alias = "ring-hint-disk-limit",
        .shape = bytes(0, int64_t{1} << 40),
        .fallback = "256mb",
        .number = bind(ring.hint_disk_bytes_max),
        .doc = "What each thread keeps in storage.path for a peer that is away, beyond "
               "ring.hint_limit. Nothing if storage.mode is off."},
       {.name = "ring.hint_window",
        .alias = "ring-hint-window",
        .shape = duration(ConfigUnit::kSeconds, 0, kInt32Max),
        .fallback = "10800",
        .number = bind(ring.hint_window_s),
        .doc = "How long a majority of the racks waits for a node that is away. Then it is given "
               "up: the others forget what was removed, and when it comes back it copies all "
               "data anew. A minute at most when tombstones take an eighth of maxmemory. "
               "0: it is never given up."},
       {.name = "ring.pending_limit",
        .alias = "ring-pending-limit",
        .shape = bytes(1 << 20, int64_t{1} << 40),
        .fallback = "256mb",
        .number = bind(ring.pending_bytes_max),
        .doc = "What each thread keeps of requests that wait for other nodes, and of replies that "
               "wait behind theirs. Beyond it a pipeline waits for its replies, and when requests "
               "alone are more, further ones are refused with TRYAGAIN."},
       {.name = "ring.log_conflicts",
        .alias = "ring-log-conflicts",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(ring.log_conflicts),
        .doc = "Log each write that lost to a concurrent one, with its key and type; at most ten "
               "a second."}});
}

// Between data centers.
void add_wan_rows(std::vector<ConfigRow>& rows, Config& config) {
  Config::Ring& ring = config.ring;
  rows.insert(
      rows.end(),
      {{.name = "ring.wan_compression",
        .alias = "ring-wan-compression",
        .shape = flag(),
        .fallback = "yes",
        .number = bind(ring.wan_compression),
        .doc = "Compress what is sent to nodes of other data centers."},
       {.name = "ring.wan_rate",
        .alias = "ring-wan-rate",
        .shape = bytes(0, int64_t{1} << 40),
        .fallback = "0",
        .number = bind(ring.wan_rate),
        .doc = "Bytes per second that this node sends to each other data center, after "
               "compression. Writes wait for their turn, within ring.hint_limit; heartbeats, "
               "requests and answers do not wait, and take up to half of it from writes. It pulls "
               "states from each node there no faster either. 0: no limit."}});
}

void add_storage_rows(std::vector<ConfigRow>& rows, Config& config) {
  Config::Storage& storage = config.storage;
  rows.insert(
      rows.end(),
      {{.name = "storage.mode",
        .shape = one_of(kStorageModeNames),
        .fallback = "off",
        .number = bind(storage.mode),
        .doc = "off: the data lives in memory alone. spill: what memory.maxmemory has no room for "
               "moves to disk and comes back when it is used. durable: all of it is on disk too, "
               "and there again after a restart; with memory.maxmemory_policy = noeviction, what "
               "memory.maxmemory has no room for is there alone until it is used."},
       {.name = "storage.path",
        .alias = "dir",
        .shape = {.kind = ConfigKind::kText},
        .fallback = "data",
        .text = &storage.path,
        .doc = "Directory of the data on disk; made when it is not there. Of one node alone."},
       {.name = "storage.fsync",
        .alias = "appendfsync",
        .shape = one_of(kFsyncNames),
        .fallback = "everysec",
        .change = ConfigChange::kLive,
        .number = bind(storage.fsync),
        .doc = "What a write that was answered survives. always: the loss of power; the answer "
               "waits for the disk, many clients for one sync. everysec: the loss of power, but "
               "for the last second. no: the end of the process."},
       {.name = "storage.salvage",
        .shape = flag(),
        .fallback = "no",
        .change = ConfigChange::kLive,
        .number = bind(storage.salvage),
        .is_temporary = true,
        .doc = "Accepts a loss of data, as docs/operating/disk-failures.md describes: of "
               "values that a damaged "
               "file makes unreadable. At a start also of the writes behind damage in the log, of "
               "those that only absent racks have, or of what a flush apart from the ring removes "
               "there. CONFIG REWRITE does not store it."},
       {.name = "storage.scrub_interval",
        .shape = duration(ConfigUnit::kSeconds, 0, kInt32Max),
        .fallback = "86400",
        .change = ConfigChange::kLive,
        .number = bind(storage.scrub_interval_s),
        .doc =
            "With durable, how often all data files are read, so that damage is found and mended "
            "while memory still has the data. 0: only a file is read of which a failure is known."},
       {.name = "storage.queue_limit",
        .shape = bytes(1 << 20, int64_t{1} << 36),
        .fallback = "64mb",
        .number = bind(storage.queue_bytes_max),
        .doc = "Writes on their way to the disk; beyond it commands that write wait."},
       {.name = "storage.cache",
        .shape = bytes(1 << 20, int64_t{1} << 40),
        .fallback = "64mb",
        .number = bind(storage.cache_bytes),
        .doc = "Memory for blocks read from disk."},
       {.name = "storage.buffer",
        .shape = bytes(1 << 20, int64_t{1} << 32),
        .fallback = "16mb",
        .number = bind(storage.buffer_bytes),
        .doc = "Memory in which writes are gathered before they become a file; up to three of "
               "them. The log, which a start after a crash reads again, grows to about as much."},
       {.name = "storage.readers",
        .shape = integer(1, 64),
        .fallback = "4",
        .number = bind(storage.readers),
        .doc = "Threads that read values back from disk that memory had no room for."}});
}

}  // namespace

void add_ring_config_rows(std::vector<ConfigRow>& rows, Config& config) {
  add_place_rows(rows, config);
  add_request_rows(rows, config);
  add_wan_rows(rows, config);
  add_storage_rows(rows, config);
}

}  // namespace dyno
