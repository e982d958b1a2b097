// SPDX-License-Identifier: Apache-2.0
#include "src/commands/replication_info.h"

#include <algorithm>

#include "engine/base/system_clock.h"
#include "src/backup/replica_feeds.h"
#include "src/commands/info_section.h"
#include "src/commands/ring_replicas.h"
#include "src/config/config.h"
#include "src/server/sentinel.h"
#include "src/transfer/transfers.h"

namespace dyno {
namespace {

using ImportPhase = ImportStatus::Phase;

// Both in the order of ImportPhase.
constexpr std::string_view kImportPhaseNames[] = {"none",   "connecting", "snapshot", "streaming",
                                                  "failed", "ending",     "copied"};
constexpr std::string_view kRoleStates[] = {"",     "connect", "sync", "connected",
                                            "none", "none",    "none"};

void add_snapshot_progress(const ImportStatus& status, int64_t silent_s, Section& s) {
  const int64_t total = status.snapshot_bytes;
  const int64_t read = status.snapshot_read_bytes;
  s.add("master_sync_total_bytes", total);
  s.add("master_sync_read_bytes", read);
  s.add("master_sync_left_bytes", total < 0 ? -1 : total - read);
  s.add_number("master_sync_perc", "%.2f",
               total <= 0 ? 0 : 100 * static_cast<double>(read) / static_cast<double>(total));
  s.add("master_sync_last_io_seconds_ago", silent_s);
}

void add_source(const ImportStatus& status, bool is_read_only, Section& s) {
  const bool is_up = status.phase == ImportPhase::kStreaming;
  const int64_t now_us = monotonic_us();
  const int64_t silent_s = status.heard_us == 0 ? -1 : (now_us - status.heard_us) / 1'000'000;
  s.add("master_host", status.source.host);
  s.add("master_port", status.source.port);
  s.add("master_link_status", is_up ? "up" : "down");
  s.add("master_last_io_seconds_ago", is_up ? silent_s : -1);
  s.add("master_sync_in_progress", status.phase == ImportPhase::kSnapshot ? 1 : 0);
  s.add("slave_read_repl_offset", status.read_offset);
  s.add("slave_repl_offset", status.offset);
  if (status.phase == ImportPhase::kSnapshot) add_snapshot_progress(status, silent_s, s);
  if (!is_up) s.add("master_link_down_since_seconds", (now_us - status.down_since_us) / 1'000'000);
  // Sentinel never promotes a replica of this priority.
  s.add("slave_priority", 0);
  s.add("slave_read_only", is_read_only ? 1 : 0);
  s.add("replica_announced", 1);
  s.add("import_state", kImportPhaseNames[static_cast<size_t>(status.phase)]);
  s.add("import_snapshot_keys", status.snapshot_keys);
  s.add("import_full_syncs", status.full_syncs);
  s.add("import_partial_syncs", status.partial_syncs);
  s.add("import_skipped", status.skipped);
  s.add("import_missing_users", status.missing_users);
}

void add_named_master(const ClientAddress& master, int64_t offset, Section& s) {
  s.add("master_host", master.host);
  s.add("master_port", master.any_port_for(/*is_tls=*/false));
  s.add("master_link_status", "up");
  s.add("master_sync_in_progress", 0);
  s.add("slave_repl_offset", offset);
  s.add("slave_priority", 0);
  s.add("slave_read_only", 0);
}

void add_redis_replicas(const ReplicaFeeds::Figures& figures, Section& s) {
  s.add("followers", figures.connected.size());
  size_t number = 0;
  for (const ReplicaFeed::Status& each : figures.connected) {
    s.add("follower" + std::to_string(number++),
          "addr=" + each.address + ",state=" + (each.has_file ? "online" : "copying") + ",offset=" +
              std::to_string(each.offset) + ",acknowledged=" + std::to_string(each.acknowledged));
  }
  s.add("follower_full_syncs", figures.full_syncs);
  s.add("follower_partial_syncs", figures.partial_syncs);
}

void reply_role_in_ring(const std::optional<Sentinel::Node>& master, const RingNode* ring,
                        bool is_tls, Reply& reply) {
  const RingReplicas replicas = RingReplicas::of(ring, /*is_master=*/!master);
  if (master) {
    reply.array(5);
    reply.bulk("slave");
    reply.bulk(master->clients.host);
    reply.integer(master->clients.any_port_for(is_tls));
    reply.bulk("connected");
    return reply.integer(replicas.offset);
  }
  reply.array(3);
  reply.bulk("master");
  reply.integer(replicas.offset);
  reply.array(replicas.online.size());
  for (const RingReplicas::Replica& each : replicas.online) {
    reply.array(3);
    reply.bulk(each.address.host);
    reply.bulk_int(each.address.any_port_for(is_tls));
    reply.bulk_int(each.offset);
  }
}

}  // namespace

void ReplicationInfo::add(std::string* text) const {
  ImportStatus status = parts_.transfers.follower().status();
  const bool imports = status.phase != ImportPhase::kNone;
  Section s(text, "Replication");
  const std::optional<Sentinel::Node> master = imports ? std::nullopt : parts_.sentinel.followed();
  const RingReplicas replicas = RingReplicas::of(parts_.ring, /*is_master=*/!imports && !master);
  s.add("role", imports || master ? "slave" : "master");
  if (master) add_named_master(master->clients, replicas.offset, s);
  if (imports) add_source(status, parts_.ring == nullptr && parts_.config.import.read_only, s);
  std::ranges::replace_if(
      status.error, [](char ch) { return ch == '\r' || ch == '\n'; }, ' ');
  if (imports || !status.error.empty()) s.add("import_error", status.error);
  s.add("connected_slaves", replicas.online.size());
  for (size_t i = 0; i < replicas.online.size(); ++i) {
    const auto& [address, offset] = replicas.online[i];
    s.add("slave" + std::to_string(i),
          "ip=" + address.host + ",port=" + std::to_string(address.any_port_for(/*is_tls=*/false)) +
              ",state=online,offset=" + std::to_string(offset) + ",lag=0");
  }
  add_redis_replicas(parts_.redis_replicas.figures(), s);
  s.add("master_failover_state", "no-failover");
  s.add("master_replid", status.history.empty() ? parts_.run_id : status.history);
  s.add("master_replid2", std::string(40, '0'));
  s.add("master_repl_offset", imports || !status.history.empty() ? status.offset : replicas.offset);
  s.add("second_repl_offset", int64_t{-1});
  s.add("repl_backlog_active", int64_t{0});
  s.add("repl_backlog_size", int64_t{0});
  s.add("repl_backlog_first_byte_offset", int64_t{0});
  s.add("repl_backlog_histlen", int64_t{0});
}

void ReplicationInfo::reply_role(const Client& client, Reply& reply) const {
  if (client.is_at_sentinel_port) {
    reply.array(2);
    reply.bulk("sentinel");
    reply.array(1);
    return reply.bulk(parts_.config.sentinel.master_name.get());
  }
  const ImportStatus status = parts_.transfers.follower().status();
  if (status.phase == ImportPhase::kNone) {
    return reply_role_in_ring(parts_.sentinel.followed(), parts_.ring, client.tls != nullptr,
                              reply);
  }
  reply.array(5);
  reply.bulk("slave");
  reply.bulk(status.source.host);
  reply.integer(status.source.port);
  reply.bulk(kRoleStates[static_cast<size_t>(status.phase)]);
  reply.integer(status.history.empty() ? -1 : status.offset);
}

}  // namespace dyno
