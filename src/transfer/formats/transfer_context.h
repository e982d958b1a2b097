// SPDX-License-Identifier: Apache-2.0
//
// What imports and exports use of the rest of the process. All of it outlives them.
#pragma once

#include <functional>

#include "engine/execution/executor.h"
#include "src/clients/client_pause.h"
#include "src/clients/client_registry.h"
#include "src/clients/replica_mode.h"
#include "src/config/config.h"
#include "src/os/late_pointer.h"
#include "src/stats/log.h"
#include "src/storage/host/write_refusals.h"

namespace dyno {

class FeedSources;
class NetworkThreads;
class RingNode;

struct TransferContext {
  // A socket on which this node serves a client with all permissions; -1 with errno set.
  [[nodiscard]] int connect() const;
  [[nodiscard]] bool is_durable() const { return config.storage.mode == StorageMode::kDurable; }
  void warn(const std::string& text) const { log.write(LogLevel::kWarning, text); }

  Config& config;
  const Log& log;
  Executor& executor;
  NetworkThreads& threads;
  ClientRegistry& clients;
  ClientPause& pause;
  ReplicaMode& mode;
  WriteRefusals& refusals;
  LatePointer<RingNode> ring = {};  // Null on a single node.
  FeedSources* sources = nullptr;
};

// Gets the error, which is empty after a success. Called on another thread.
using WhenDone = std::function<void(const std::string& error)>;

}  // namespace dyno
