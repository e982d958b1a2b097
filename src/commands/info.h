// SPDX-License-Identifier: Apache-2.0
//
// The state of the process, as INFO shows it: lines "name:value" in sections, with the names that
// clients, tools and dashboards for Redis expect. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "engine/execution/session.h"
#include "src/os/late_pointer.h"

namespace dyno {

class Acl;
class Channels;
class Client;
class ClientLog;
class ClientRegistry;
class CommandStats;
class ConfigTable;
class Executor;
class MemoryBudget;
class NetworkThreads;
class PersistenceInfo;
class RecentRates;
class ReplicationInfo;
class RingNode;
class Sentinel;
class Tracking;
struct Config;

class Info {
 public:
  struct Parts {
    const Config& config;
    ConfigTable& config_table;
    Executor& executor;
    Acl& acl;
    const ClientRegistry& clients;
    ClientLog& client_log;
    Channels& channels;
    Tracking& tracking;
    CommandStats& stats;
    RecentRates& rates;
    MemoryBudget& memory;
    NetworkThreads& threads;
    Sentinel& sentinel;
    const PersistenceInfo& persistence;
    const ReplicationInfo& replication;
    const LatePointer<RingNode>& ring;
    const std::string& run_id;
    int64_t started_ms;
  };
  explicit Info(const Parts& parts) : parts_(parts) {}

  // `names` are INFO's arguments. Unless it `may_lock` slots, keys are counted without.
  [[nodiscard]] std::string text(Args names, bool may_lock) const;
  // For a client that takes the node for a Sentinel. It may not have signed in.
  [[nodiscard]] std::string sentinel_text(const Client& client, Args names) const;
  // Visits the fields of the sections; without any, of the default ones.
  using VisitField = std::function<void(std::string_view name, std::string_view value)>;
  void for_each_field(const VisitField& visit, Args names = {}) const;

 private:
  const Parts parts_;
};

}  // namespace dyno
