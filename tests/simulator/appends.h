// SPDX-License-Identifier: Apache-2.0
//
// Atomic transactions that read lists of several groups and append to them, beside commands on one
// list, with a fault at any step of the protocol. list_history.h has what their clients saw.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulator/list_history.h"
#include "tests/simulator/lock_hosts.h"
#include "tests/simulator/random.h"

namespace dyno::simulator {

class Appends {
 public:
  Appends(World& world, LockHosts& hosts, uint64_t seed);
  ~Appends();

  void next();
  [[nodiscard]] ListHistory& history() { return history_; }

 private:
  class Client;

  void disturb(NodeIndex owner, const LockOrder& order);
  void strike(NodeIndex node);

  World& world_;
  LockHosts& hosts_;
  Random random_;
  ListHistory history_;
  const int64_t every_us_;
  std::vector<std::unique_ptr<Client>> clients_;
  // The next fault follows such an order, from then on.
  LockOrder::Verb trigger_ = LockOrder::Verb::kPrepare;
  int64_t armed_us_ = 0;
};

}  // namespace dyno::simulator
