// SPDX-License-Identifier: Apache-2.0
//
// KEYS and FLUSHDB through the production routing, in a database of their own, beside MSETs of new
// keys. Each reply to KEYS must be that of one instant: it has every MSET whole or not at all,
// those that no flush can have followed, and none that a flush has followed.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "ring/core/machine.h"
#include "ring/core/node_index.h"
#include "tests/simulator/random.h"

namespace dyno::simulator {

class RoutedClients;
class World;

class WholeCommands {
 public:
  WholeCommands(World& world, RoutedClients& clients, uint64_t seed)
      : world_(world), clients_(clients), random_(seed ^ 0x3401e) {}

  void next();
  // Its process ends.
  void stop(NodeIndex node);
  [[nodiscard]] bool is_waiting() const { return reading_node_ != kNoNode; }
  [[nodiscard]] NodeIndex waiting_node() const { return reading_node_; }

 private:
  struct Call {
    int64_t began_us = 0;
    int64_t done_us = kNever;  // Unless it has succeeded.
    bool is_refused = false;
    std::vector<std::string> keys = {};  // Of an MSET.
  };

  void send(NodeIndex node, const std::vector<std::string>& words,
            std::function<void(const std::string&)> then);
  void write(NodeIndex node);
  void flush(NodeIndex node);
  void read(NodeIndex node);
  void end(Call& call, const std::string& reply) const;
  void judge(int64_t began_us, const std::string& reply);

  World& world_;
  RoutedClients& clients_;
  Random random_;
  std::vector<Call> writes_;
  std::vector<Call> flushes_;
  NodeIndex reading_node_ = kNoNode;  // It owes the reply to a command on all keys.
};

}  // namespace dyno::simulator
