// SPDX-License-Identifier: Apache-2.0
#include "src/config/setup_review.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include "engine/base/system_clock.h"
#include "src/config/listen_address.h"

namespace dyno {
namespace {

bool has_few_racks(const Config&, const SetupFacts& facts) {
  if (facts.topology == nullptr) return !facts.is_of_ring;
  return std::ranges::any_of(facts.topology->dcs(), [](const Topology::DataCenter& dc) {
    return !dc.racks.empty() && dc.racks.size() < 3;
  });
}

bool has_unsafe_level(const Config& config, const SetupFacts& facts) {
  const auto is_unsafe = [](Level level) {
    return level == Level::kDcOne || level == Level::kDcPrimary;
  };
  const SharedLevels& levels = config.ring.levels;
  return facts.is_of_ring && (is_unsafe(levels.read.get()) || is_unsafe(levels.write.get()));
}

bool has_open_client_port(const Config& config, const SetupFacts& facts) {
  const Config::Client& client = config.client;
  const bool asks_for_certificate =
      client.tls_auth_clients == TlsAuthClients::kYes ||
      (client.tls_auth_clients == TlsAuthClients::kAuto && !client.tls_ca_file.empty());
  return !facts.has_password &&
         (is_beyond_loopback(client.listen.get()) ||
          (!asks_for_certificate && is_beyond_loopback(client.tls_listen.get())));
}

constexpr SetupFinding kSetupFindings[] = {
    {"review:racks",
     "Fewer than three racks: there is no quorum while one node is down. Give each datacenter "
     "three racks.",
     has_few_racks},
    {"review:disk", "No disk: a restart loses the node's writes. Set storage.mode = durable.",
     [](const Config& config, const SetupFacts&) {
       return config.storage.mode != StorageMode::kDurable;
     }},
    {"review:backup",
     "No backup in the last two days, and none is planned: replicas do not undo a wrong FLUSHALL. "
     "Set backup.path, or run redis-cli --rdb daily.",
     [](const Config& config, const SetupFacts& facts) {
       return !has_backup(config, facts.backup_ms);
     }},
    {"review:level",
     "An unsafe level: a failure can lose acknowledged writes, or show old values. Set "
     "ring.read_consistency and ring.write_consistency to dc_quorum.",
     has_unsafe_level},
    {"review:memory",
     "No memory limit: the system kills a node that outgrows its machine. Set memory.maxmemory.",
     [](const Config&, const SetupFacts& facts) { return !facts.has_memory_limit; }},
    {"review:client_port",
     "An open port: clients of other machines have no password to give. Set client.requirepass.",
     has_open_client_port},
    {"review:peer_port",
     "An open port: whoever reaches peer.listen can read and write all keys. Set "
     "peer.allow_unauthenticated = false.",
     [](const Config& config, const SetupFacts& facts) {
       return facts.is_of_ring && config.peer.allow_unauthenticated &&
              config.peer.encrypt != PeerEncrypt::kAll;
     }},
    {"review:admin_port",
     "An open port: admin.listen is beyond loopback, where passwords travel without TLS. Keep it "
     "on loopback, and use monitor.listen for monitoring.",
     [](const Config& config, const SetupFacts&) {
       return is_beyond_loopback(config.admin.listen.get());
     }},
};

}  // namespace

std::span<const SetupFinding> all_setup_findings() {
  return kSetupFindings;
}

bool has_backup(const Config& config, int64_t backup_ms) {
  constexpr int64_t kRecentMs = int64_t{48} * 3600 * 1000;
  return !config.rdb.save.empty() || !config.backup.path.empty() ||
         unix_time_ms() - backup_ms <= kRecentMs;
}

int64_t last_snapshot_ms(const Config& config) {
  int64_t last_ms = 0;
  std::error_code error;
  std::filesystem::directory_iterator each(config.storage.path.get() + "/snapshots", error);
  for (; !error && each != std::filesystem::directory_iterator(); each.increment(error)) {
    struct stat folder {};
    if (::stat(each->path().c_str(), &folder) != 0) continue;
    last_ms = std::max(last_ms, int64_t{folder.st_mtim.tv_sec} * 1000);
  }
  return last_ms;
}

}  // namespace dyno
