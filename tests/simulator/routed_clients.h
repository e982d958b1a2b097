// SPDX-License-Identifier: Apache-2.0
//
// Connections that speak to the production routing (routed_node.h), with default settings: they
// pipeline commands on lists, MULTI over several owners, and WATCH. Their history must be strictly
// serializable, where a read under WATCH is part of its transaction. The requests of one connection
// must also take effect on each key in their order.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "ring/core/topology.h"
#include "tests/simulator/list_history.h"
#include "tests/simulator/whole_commands.h"

namespace dyno {
struct Config;
}

namespace dyno::simulator {

class RoutedNode;

class RoutedClients {
 public:
  RoutedClients(World& world, uint64_t seed);
  ~RoutedClients();

  // A process starts or ends.
  RoutedNode& start(NodeIndex node);
  void stop(NodeIndex node);
  // REQUIRES: it is up.
  [[nodiscard]] RoutedNode& at(NodeIndex node) { return *nodes_.at(node); }

  void begin();
  // Empty once all is answered, no locks are left, and all racks have the same lists.
  [[nodiscard]] std::string unrest() const;
  [[nodiscard]] bool has_lacked_logs() const { return history_.has_lacked_logs(); }
  void check_end() { history_.check_end(); }

 private:
  class Connection;

  void next();

  World& world_;
  Random random_;
  ListHistory history_;
  WholeCommands whole_;
  const int64_t every_us_;
  const std::unique_ptr<Config> config_;
  std::map<NodeIndex, std::unique_ptr<RoutedNode>> nodes_;  // Those that are up.
  std::vector<std::unique_ptr<Connection>> connections_;    // Some may be null.
};

}  // namespace dyno::simulator
