// SPDX-License-Identifier: Apache-2.0
//
// What each family of this folder's commands uses of the process; a body gets it with parts_of().
// The server binds them all before it serves. `ring` is null on a node without one.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "src/commands/all_commands.h"
#include "src/commands/command_host.h"
#include "src/os/late_pointer.h"
#include "src/server/ring_founding.h"

namespace dyno {

class Acl;
class Backups;
class Channels;
class ClientLog;
class ClientPause;
class ClientRegistry;
class CommandStats;
class DiskTier;
class IndexKeeper;
class Info;
class KeyLoads;
struct LargeCommands;
class LatencyEvents;
class Log;
class MemoryBudget;
class Monitors;
class NetworkThreads;
class PersistenceInfo;
class RecentRates;
class ReplicaFeeds;
class ReplicaMode;
class ReplicationInfo;
class RingNode;
class Sentinel;
class ShutdownRequest;
class SlowLog;
class Tracking;
class Transfers;

struct AclFamily {
  static constexpr auto& kRows = kAclCommands;
  const Config& config;
  Acl& acl;
  const ClientRegistry& clients;
};

struct ClientFamily {
  static constexpr auto& kRows = kClientCommands;
  const Config& config;
  Acl& acl;
  const ClientRegistry& clients;
  ClientPause& pause;
  Monitors& monitors;
};

struct ClusterFamily {
  static constexpr auto& kRows = kClusterCommands;
  const Config& config;
  const LatePointer<RingNode>& ring;
  const std::string& run_id;
};

struct ConfigFamily {
  static constexpr auto& kRows = kConfigCommands;
  const Config& config;
  ConfigTable& config_table;
  const Log& log;
  Acl& acl;
  RecentRates& rates;
  CommandStats& stats;
  NetworkThreads& threads;
  ClientLog& client_log;
};

struct ConnectionFamily {
  static constexpr auto& kRows = kConnectionCommands;
  const Config& config;
  const Log& log;
  Acl& acl;
  ClientLog& client_log;
  Channels& channels;
  Monitors& monitors;
  Tracking& tracking;
  Sentinel& sentinel;
  const LatePointer<RingNode>& ring;
};

struct DebugFamily {
  static constexpr auto& kRows = kDebugCommands;
  const Config& config;
};

struct HotKeysFamily {
  static constexpr auto& kRows = kHotKeysCommands;
  KeyLoads& loads;
};

struct InfoFamily {
  static constexpr auto& kRows = kInfoCommands;
  const Info& info;
};

struct LatencyFamily {
  static constexpr auto& kRows = kLatencyCommands;
  LatencyEvents& latency_events;
  CommandStats& stats;
};

struct MemberFamily {
  static constexpr auto& kRows = kMemberCommands;
  const LatePointer<RingNode>& ring;
};

struct MemoryFamily {
  static constexpr auto& kRows = kMemoryCommands;
  MemoryBudget& memory;
  NetworkThreads& threads;
};

struct MigrateFamily {
  static constexpr auto& kRows = kMigrateCommands;
  const LatePointer<RingNode>& ring;
  const std::atomic<bool>& stopping;
};

struct PubSubFamily {
  static constexpr auto& kRows = kPubSubCommands;
  Channels& channels;
  const LatePointer<RingNode>& ring;
};

struct RingFamily {
  static constexpr auto& kRows = kRingCommands;
  Config& config;
  ConfigTable& config_table;
  const Log& log;
  const DiskTier& disks;
  const LatePointer<RingNode>& ring;
  int64_t started_ms;
  // RING CREATE. The main thread calls `done` with the error, which is empty after a success.
  std::function<void(FoundingOrder, std::function<void(const std::string&)> done)> create_ring;
  // RING RECALL: see src/server/founder_recall.h. Returns why the node goes on.
  std::function<std::string(std::string_view contact, std::string_view peer_address)> recall;
};

struct SearchFamily {
  static constexpr auto& kRows = kSearchCommands;
  IndexKeeper& index_keeper;
  const LatePointer<RingNode>& ring;
};

struct SentinelFamily {
  static constexpr auto& kRows = kSentinelCommands;
  const Config& config;
  Sentinel& sentinel;
};

struct ServerFamily {
  static constexpr auto& kRows = kServerCommands;
  const Log& log;
  const DiskTier& disks;
  Transfers& transfers;
  const LatePointer<RingNode>& ring;
  ShutdownRequest& shutdown;
  const ReplicationInfo& replication;
};

struct SlowLogFamily {
  static constexpr auto& kRows = kSlowLogCommands;
  SlowLog& slow_log;
  SlowLog& slow_runs;
  LargeCommands& large;
};

struct StorageFamily {
  static constexpr auto& kRows = kStorageCommands;
  const DiskTier& disks;
  Transfers& transfers;
  const LatePointer<RingNode>& ring;
  const PersistenceInfo& persistence;
};

struct TrackingFamily {
  static constexpr auto& kRows = kTrackingCommands;
  Tracking& tracking;
  const LatePointer<RingNode>& ring;
};

struct TransferFamily {
  static constexpr auto& kRows = kTransferCommands;
  const Config& config;
  ConfigTable& config_table;
  const DiskTier& disks;
  const LatePointer<RingNode>& ring;
  Transfers& transfers;
  Backups& backups;
  ReplicaFeeds& redis_replicas;
  const ReplicaMode& replica_mode;
};

}  // namespace dyno
