// SPDX-License-Identifier: Apache-2.0
#include "src/admin/info_metrics.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <utility>
#include <vector>

#include "protocol/number.h"
#include "protocol/words.h"
#include "src/admin/metric_family.h"
#include "src/commands/info.h"

namespace dyno {
namespace {

struct FieldMetric {
  std::string_view field;
  std::string_view name;  // A counter if it ends in _total, otherwise a gauge.
  std::string_view help;
  double per_unit = 1;
};
constexpr FieldMetric kFieldMetrics[] = {
    {"connected_clients", "clients_connected", "Clients that are connected."},
    {"blocked_clients", "clients_blocked", "Clients that wait in a blocking command."},
    {"maxclients", "clients_max", "The value of client.maxclients."},
    {"total_connections_received", "connections_received_total",
     "Connections that clients have opened."},
    {"rejected_connections", "connections_rejected_total",
     "Connections that were refused at client.maxclients."},
    {"total_commands_processed", "commands_executed_total",
     "Commands that ran on this node, for clients of any node."},
    {"total_net_input_bytes", "network_receive_bytes_total", "Bytes read from clients."},
    {"total_net_output_bytes", "network_transmit_bytes_total", "Bytes sent to clients."},
    {"used_memory", "memory_used_bytes", "Memory that is allocated."},
    {"used_memory_peak", "memory_peak_bytes", "The most memory that was allocated."},
    {"used_memory_dataset", "memory_dataset_bytes", "Memory of keys and values."},
    {"mem_not_counted_for_evict", "memory_exempt_bytes",
     "Memory of hints and tombstones, which does not count towards the limit."},
    {"maxmemory", "memory_max_bytes", "The value of memory.maxmemory; 0 if there is no limit."},
    {"keyspace_hits", "keyspace_hits_total", "Reads that found their key."},
    {"keyspace_misses", "keyspace_misses_total", "Reads that did not find their key."},
    {"expired_keys", "keys_expired_total", "Keys that have expired."},
    {"evicted_keys", "keys_evicted_total", "Keys that were evicted for lack of memory."},
    {"pubsub_messages_dropped", "pubsub_messages_dropped_total",
     "Messages dropped because a peer or a thread was too far behind."},
    {"pubsub_clients_closed", "pubsub_clients_closed_total",
     "Subscribers disconnected because they may have missed a message."},
    {"acl_access_denied_auth", "authentication_failures_total",
     "Attempts to authenticate that failed."},
    {"network_threads", "network_threads", "Threads that may serve clients."},
    {"eventloop_cycles", "eventloop_cycles_total", "Turns of the network threads."},
    {"eventloop_duration_sum", "eventloop_busy_seconds_total", "The time that those turns took.",
     1e6},
    {"eventloop_duration_max", "eventloop_longest_seconds",
     "The longest turn, since the start or CONFIG RESETSTAT.", 1e6},
    {"loading", "loading", "1 while a ring node reads its disk or bootstraps."},
    {"aof_enabled", "storage_durable", "1 if storage.mode is durable."},
    {"rdb_last_save_time", "backup_last_timestamp_seconds",
     "Unix time of the last snapshot or RDB file; before the first, that of the data's creation."},
    {"rdb_last_export_time", "export_last_timestamp_seconds",
     "Unix time of this process' last RDB file, which holds the whole ring; 0 before the first."},
    {"rdb_saves", "backups_total", "Snapshots and RDB files that this process has made."},
    {"backup_restorable_time", "backup_restorable_timestamp_seconds",
     "The newest second that backup.path can restore; 0 if there is none."},
    {"backup_is_failing", "backup_is_failing", "1 while this node cannot write to backup.path."},
    {"followers", "followers",
     "Redis replicas of this node: Redis or Valkey servers that copy it by REPLICAOF."},
    {"follower_full_syncs", "follower_copies_total",
     "Full copies that Redis replicas have asked for."},
    {"storage_disk_bytes", "storage_disk_bytes", "Disk space of the data."},
    {"storage_log_bytes", "storage_log_bytes", "Disk space of the write-ahead log."},
    {"storage_pages_disk_bytes", "storage_pages_disk_bytes", "Disk space of paged collections."},
    {"storage_queue_bytes", "storage_queue_bytes", "Writes that are queued for the disk."},
    {"storage_compaction_debt_bytes", "storage_compaction_debt_bytes",
     "What compaction has yet to rewrite."},
    {"storage_appended_bytes", "storage_appended_bytes_total", "Bytes written to the log."},
    {"storage_syncs", "storage_syncs_total", "Syncs of the log."},
    {"storage_failures", "storage_failures_total", "Attempts to write that failed."},
    {"storage_failing_since", "storage_failing_since_timestamp_seconds",
     "Unix time since which the disk rejects writes, or 0."},
    {"storage_is_stalled", "storage_is_stalled", "1 while requests wait for the disk for seconds."},
    {"storage_is_stuck", "storage_is_stuck",
     "1 while memory is full and no value can move to disk."},
    {"storage_is_damaged", "storage_is_damaged", "1 while a file is known to be corrupt."},
    {"storage_keeps_damaged", "storage_keeps_damaged", "1 while damaged files are set aside."},
    {"storage_rewrites", "storage_rewrites_total",
     "Rewrites of the data that corruption has caused."},
    {"storage_cold_keys", "storage_cold_keys", "Keys whose value is on disk only, or paged."},
    {"storage_values_moved", "storage_values_moved_total", "Values that have left memory."},
    {"storage_values_read", "storage_values_read_total", "Values that were read back from disk."},
    {"storage_read_usec", "storage_read_seconds_total", "The time that those reads took.", 1e6},
    {"storage_values_not_read", "storage_read_failures_total", "Reads of values that failed."},
    {"storage_keys_to_restore", "storage_keys_to_restore",
     "Unreadable keys that no replica has restored yet."},
    {"ring_nodes", "ring_nodes", "Nodes of the ring."},
    {"ring_nodes_up", "ring_nodes_up", "Nodes that answer this one, itself included."},
    {"ring_nodes_normal", "ring_nodes_normal", "Nodes that this one sees as NORMAL."},
    {"ring_groups_without_leader", "ring_groups_without_leader",
     "Groups of this datacenter whose requests fail for lack of a leader."},
    {"ring_elections_won", "ring_elections_won_total", "Elections that this node has won."},
    {"ring_read_leases", "ring_read_leases", "Groups whose reads this node answers as a follower."},
    {"ring_log_bytes", "ring_log_bytes", "The memory of the logs of this node's groups."},
    {"ring_log_entries_undone", "ring_log_entries_undone_total",
     "Entries that this node wrote as a leader, and that were not committed."},
    {"ring_open_transactions", "ring_open_transactions",
     "Transactions over several groups that this node's logs have not finished."},
    {"ring_links_missing", "ring_links_missing", "Missing connections to nodes that are up."},
    {"ring_links_closed", "ring_links_closed_total",
     "Connections of peers that were closed for breaking the protocol."},
    {"ring_hint_writes", "ring_hint_writes",
     "Writes of this node that peers have not acknowledged, outside of the leaders' logs."},
    {"ring_hint_bytes", "ring_hint_bytes", "The memory of those writes."},
    {"ring_hint_slots", "ring_hint_slots",
     "Slots that peers have to compare, since writes were not kept."},
    {"ring_requests_waiting", "ring_requests_waiting", "Requests that wait for other nodes."},
    {"ring_requests_forwarded", "ring_requests_forwarded_total",
     "Requests that were sent to another node."},
    {"ring_batches_forwarded", "ring_batches_forwarded_total",
     "Messages that have carried requests to another node, often many in one."},
    {"ring_requests_split", "ring_requests_split_total",
     "Commands that were split among several owners, without locks."},
    {"ring_requests_failed_over", "ring_requests_failed_over_total",
     "Requests that did not run at the preferred replica."},
    {"ring_requests_refused", "ring_requests_refused_total",
     "Requests that failed, and were not applied."},
    {"ring_requests_unknown", "ring_requests_unknown_total",
     "Requests that failed, with an unknown outcome."},
    {"ring_cross_owner_commands", "ring_cross_owner_commands_total",
     "Commands and transactions that locked keys of several owners."},
    {"ring_cross_owner_round_trips", "ring_cross_owner_round_trips_total",
     "The round trips that those have waited for."},
    {"ring_cross_owner_unknown", "ring_cross_owner_unknown_total",
     "Those that were interrupted after a write."},
    {"ring_lock_waits", "ring_lock_waits_total", "Requests for locks that had to wait here."},
    {"ring_lock_commands_held_up", "ring_lock_commands_held_up_total",
     "How often other commands have found a key locked here."},
    {"ring_read_repairs", "ring_read_repairs_total",
     "Stale copies that this node has replaced for a request."},
    {"ring_repair_keys", "ring_repair_keys_total", "Keys that repairs and bootstraps have copied."},
    {"ring_repair_bytes", "ring_repair_bytes_total", "The size of those keys."},
    {"ring_conflicts", "ring_conflicts_total", "Writes that lost to a concurrent one."},
    {"ring_tombstones", "ring_tombstones", "Deletions that are kept until all replicas know them."},
    {"ring_marks_ahead", "ring_marks_ahead_total", "Claims of peers to have writes of the future."},
    {"ring_wan_bytes", "ring_wan_bytes_total",
     "Bytes sent to other datacenters, after compression."},
};

using InfoNumbers = std::map<std::string, std::string, std::less<>>;

InfoNumbers info_numbers(const Info& info) {
  InfoNumbers numbers;
  const auto add = [&numbers](std::string name, std::string_view value) {
    const auto is_odd = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) == 0; };
    std::ranges::replace_if(name, is_odd, '_');
    if (parse_int64(value) || parse_double(value)) numbers[std::move(name)] = value;
  };
  info.for_each_field([&](std::string_view name, std::string_view value) {
    add(std::string(name), value);
    if (!name.starts_with("db")) return;
    // db0:keys=2,expires=1 has several numbers: db0_expires, and one of dyno_keys.
    for (const std::string_view part : plain_words(value, ",")) {
      const size_t equals = part.find('=');
      if (equals == std::string_view::npos || part.starts_with("keys=")) continue;
      add(std::string(name) + "_" + std::string(part.substr(0, equals)), part.substr(equals + 1));
    }
  });
  return numbers;
}

// Units must be base units, and written out.
bool is_conventional(std::string_view name) {
  static constexpr std::string_view kForbidden[] = {
      "s",  "sec",  "ms",   "us",    "ns",      "kb",           "mb",
      "gb", "bits", "days", "hours", "minutes", "milliseconds", "microseconds"};
  return std::ranges::none_of(plain_words(name, "_"), [](std::string_view word) {
    return std::ranges::find(kForbidden, word) != std::end(kForbidden);
  });
}

// Takes the fields that it uses out of `numbers`.
void add_process(int64_t started_ms, InfoNumbers& numbers, std::string* page) {
  const auto number = [&](const char* name) {
    const double value = parse_double(numbers.at(name)).value_or(0);
    numbers.erase(name);
    return value;
  };
  const auto add = [page](std::string_view name, std::string_view help, double value) {
    MetricFamily(page, name, name.ends_with("_total") ? "counter" : "gauge", help,
                 /*is_of_process=*/true)
        .add("", metric_value(value, 1));
  };
  add("process_cpu_seconds_total", "Processor time of the process.",
      number("used_cpu_sys") + number("used_cpu_user"));
  add("process_resident_memory_bytes", "Memory of the process, by the kernel's count.",
      number("used_memory_rss"));
  add("process_start_time_seconds", "Unix time at which the process started.",
      static_cast<double>(started_ms) / 1e3);
}

}  // namespace

void add_info_metrics(const Info& info, int64_t started_ms, std::string* page) {
  InfoNumbers numbers = info_numbers(info);
  add_process(started_ms, numbers, page);
  for (const FieldMetric& metric : kFieldMetrics) {
    const auto found = numbers.find(metric.field);
    if (found == numbers.end()) continue;
    MetricFamily(page, metric.name, metric.name.ends_with("_total") ? "counter" : "gauge",
                 metric.help)
        .add("", metric_value(parse_double(found->second).value_or(0), metric.per_unit));
    numbers.erase(found);
  }
  for (const auto& [name, value] : numbers) {
    if (!is_conventional(name)) continue;
    MetricFamily(page, name, "untyped", "The field of INFO.").add("", value);
  }
}

}  // namespace dyno
