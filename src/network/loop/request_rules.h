// SPDX-License-Identifier: Apache-2.0
//
// Which requests the node's present state refuses, or makes wait: while it reads its disk, is being
// founded, follows another server, or lacks replicas. Unknown and malformed commands always pass,
// and get the executor's error.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/execution/command.h"
#include "src/clients/client.h"
#include "src/clients/replica_mode.h"
#include "src/config/config.h"

namespace dyno {

class RingGate;

struct Ruling {
  enum Kind : uint8_t { kRuns, kWaits, kRefused };
  Kind kind = kRuns;
  const CommandSpec* spec = nullptr;  // Of a refused request, as is the next.
  std::string_view error = {};
};

class RequestRules {
 public:
  RequestRules(const Config& config, const CommandTable& commands, const ReplicaMode& mode)
      : config_(config), commands_(commands), mode_(mode) {}

  // The thread is dormant from then until wake(): it runs only commands that need neither the data
  // nor its lane.
  void join_ring(RingGate& gate) {
    gate_ = &gate;
    is_dormant_ = true;
  }
  void wake() { is_dormant_ = false; }
  [[nodiscard]] bool is_dormant() const { return is_dormant_; }
  // All requests wait while a ring is being founded.
  void set_holds_all(bool holds) { holds_all_ = holds; }
  [[nodiscard]] bool holds_all() const { return holds_all_; }

  // REQUIRES: is_dormant().
  [[nodiscard]] Ruling while_dormant(const Client& client, Args args) const;
  // REQUIRES: the replica mode is not kOff.
  [[nodiscard]] Ruling as_replica(const Client& client, Args args) const;
  // By ring.min_replicas, which is not 0. An EXEC runs, but its transaction may have failed.
  [[nodiscard]] Ruling by_replica_minimum(Client& client, Args args) const;
  // For a client that has_sent_all: nobody might receive the element. See kLastPopsUs.
  [[nodiscard]] bool is_late_pop(const Client& client, Args args, int64_t now_us) const;

 private:
  // Null unless the client has signed in, and the command can have these arguments.
  [[nodiscard]] const CommandSpec* judged_command(const Client& client, Args args) const;

  const Config& config_;
  const CommandTable& commands_;
  const ReplicaMode& mode_;
  RingGate* gate_ = nullptr;
  bool is_dormant_ = false;
  bool holds_all_ = false;
};

}  // namespace dyno
