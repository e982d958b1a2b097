// SPDX-License-Identifier: Apache-2.0
//
// Transfers between accounts of several owners, beside readers of all accounts, with the production
// transactions, lock tables and resolvers (ring/transactions/). The ledger lacks their keys.
//
// Always: an answer tells the truth about what was applied, and no lock outlasts its coordinator by
// more than the timeout. While no owner fails: readers find the sum 0, and a prepared transfer
// is applied on all owners or none, whatever becomes of its coordinator.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "ring/core/outbox.h"
#include "ring/transactions/doubt_resolver.h"
#include "ring/transactions/transaction.h"
#include "tests/simulator/conditions.h"

namespace dyno::simulator {

class World;

class Transfers {
 public:
  // The scenes that have transfers.
  [[nodiscard]] static bool are_in(Scene scene) {
    return scene == Scene::kTransfers || scene == Scene::kLostCoordinators ||
           scene == Scene::kLockedHandovers;
  }

  Transfers(World& world, uint64_t seed);
  ~Transfers();

  void begin();
  // A process starts. Returns its lock table.
  [[nodiscard]] const LockTable* start(NodeIndex node);
  // It holds locks or coordinates.
  [[nodiscard]] bool is_busy(NodeIndex node) const;
  // Both are false for what belongs to other clients.
  [[nodiscard]] bool take_answer(const Outbox::Answer& answer);
  [[nodiscard]] bool take_run(NodeIndex node, uint16_t lane, const Outbox::Run& run);
  void check_end();

 private:
  class Host;
  struct Node;
  struct Transfer;
  using Then = std::function<void(std::string)>;

  void next();
  void open_book();
  [[nodiscard]] RequestKey account(int64_t number) const;
  [[nodiscard]] bool is_judged(const Transfer& transfer);
  void read_all(Transfer& transfer);
  void move_at_one_owner(Transfer& transfer);
  void move_prepared(Transfer& transfer);
  void move_by_steps(Transfer& transfer, bool takes_turn);
  // Adds to the account by a read and a write.
  void add_by_steps(Transfer& transfer, const RequestKey& key, int64_t amount, const Then& then);
  void end(Transfer& transfer, const std::string& error);

  void run(NodeIndex node, uint16_t lane, const Outbox::Run& run);
  void arm(NodeIndex node);
  void check_locks(NodeIndex node);

  World& world_;
  Random random_;
  const Level level_;
  const int64_t timeout_us_;
  TransactionCounts counts_;
  std::vector<std::unique_ptr<Node>> nodes_;  // Of all processes so far.
  std::map<NodeIndex, Node*> present_;
  std::vector<std::unique_ptr<Transfer>> transfers_;
  std::map<uint64_t, Then> unanswered_;
  uint64_t last_number_ = 0;
  // A book is a set of accounts. A new one is opened when the promises about the old one are void.
  uint64_t book_ = 0;
  uint64_t book_health_ = 0;
  uint64_t book_expired_ = 0;
};

}  // namespace dyno::simulator
