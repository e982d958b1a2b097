// SPDX-License-Identifier: Apache-2.0
//
// Atomic transactions that read lists of several groups and append to them, beside commands on one
// list, with a fault at any step of the protocol. serializability.h judges what their clients saw.
// Each list has a counter, which must end as its length. The ledger lacks these keys.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulator/lock_hosts.h"
#include "tests/simulator/random.h"
#include "tests/simulator/serializability.h"

namespace dyno::simulator {

class Appends {
 public:
  Appends(World& world, LockHosts& hosts, uint64_t seed);
  ~Appends();

  void next();
  // Empty once all racks have the same lists.
  [[nodiscard]] std::string difference();
  void check_end();

 private:
  class Client;

  [[nodiscard]] RequestKey draw_list();
  void disturb(NodeIndex owner, const LockOrder& order);
  void strike(NodeIndex node);
  [[nodiscard]] bool is_judged() const;

  World& world_;
  LockHosts& hosts_;
  Random random_;
  const int64_t list_count_;
  const int64_t every_us_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<ListTransaction> history_;
  Lists lists_;  // The keys so far; filled in the end.
  // The next fault follows such an order, from then on.
  LockOrder::Verb trigger_ = LockOrder::Verb::kPrepare;
  int64_t armed_us_ = 0;
  bool has_lacked_logs_ = false;
};

}  // namespace dyno::simulator
