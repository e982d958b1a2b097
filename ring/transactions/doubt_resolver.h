// SPDX-License-Identifier: Apache-2.0
//
// Decides prepared transactions whose coordinator is silent, by cooperative termination: the owner
// asks the others, and commits if one of them has. One that says no refuses the coordinator
// from then on, so if all say no, nobody will commit. While some do not answer it asks again, until
// its locks expire.
#pragma once

#include <memory>

#include "ring/transactions/lock_table.h"
#include "ring/transactions/transaction_host.h"

namespace dyno {

// For the host's thread. Each thread may have one.
class DoubtResolver {
 public:
  DoubtResolver(TransactionHost& host, LockTable& table, NodeIndex self)
      : host_(host), table_(table), self_(self) {}

  // Call at LockTable::next_timeout().
  void handle_timeout();

 private:
  using Doubted = std::shared_ptr<const Doubt>;

  void ask_others(const Doubted& doubt);
  void commit(const Doubted& doubt);
  // Unless it is decided by then.
  void again(const Doubted& doubt, void (DoubtResolver::*step)(const Doubted&));

  TransactionHost& host_;
  LockTable& table_;
  const NodeIndex self_;
};

}  // namespace dyno
