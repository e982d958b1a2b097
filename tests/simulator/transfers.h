// SPDX-License-Identifier: Apache-2.0
//
// Transfers between accounts of several owners, beside readers of all accounts, at DC_PRIMARY: with
// transactions that are not atomic. The ledger lacks their keys.
//
// Always: an answer tells the truth about what was applied. While no owner fails: readers find the
// sum 0, and a prepared transfer is applied on all owners or none, whatever becomes of its
// coordinator.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "ring/transactions/transaction.h"
#include "tests/simulator/conditions.h"
#include "tests/simulator/lock_hosts.h"

namespace dyno::simulator {

class World;

class Transfers {
 public:
  // The scenes that have transfers.
  [[nodiscard]] static bool are_in(Scene scene) {
    return scene == Scene::kTransfers || scene == Scene::kLostCoordinators ||
           scene == Scene::kLockedHandovers;
  }

  Transfers(World& world, LockHosts& hosts, uint64_t seed);
  ~Transfers();

  void begin();
  void check_end();

 private:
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

  void note_run(const LockOrder& order, const Outbox::Run& run);

  World& world_;
  LockHosts& hosts_;
  Random random_;
  std::vector<std::unique_ptr<Transfer>> transfers_;
  // A book is a set of accounts. A new one is opened when the promises about the old one are void.
  uint64_t book_ = 0;
  uint64_t book_health_ = 0;
  uint64_t book_expired_ = 0;
};

}  // namespace dyno::simulator
