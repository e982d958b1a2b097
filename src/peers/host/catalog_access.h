// SPDX-License-Identifier: Apache-2.0
//
// What the requests of clients need of the ring's catalog (ring/membership/catalog_quorum.h).
// CatalogKeeper has the answers. Any thread may ask, and is called back on another.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "engine/execution/command.h"

namespace dyno {

// While it exists, no other client of the ring changes the catalog.
struct CatalogTurn {
  uint64_t number = 0;
  std::atomic<bool> has_lapsed{false};  // Its client has kept it for too long.
};

class CatalogAccess {
 public:
  // Whether the command needs the turn. REQUIRES: it has its arity.
  [[nodiscard]] virtual bool is_change(const CommandSpec& spec, Args args) const = 0;
  // `then` gets the turn, or else the error for the client.
  using TurnThen = std::function<void(std::shared_ptr<CatalogTurn>, std::string error)>;
  virtual void request_turn(int64_t timeout_ms, TurnThen then) = 0;

  // Until then no user can have been revoked without this node knowing. Monotonic; INT64_MAX if the
  // ring has no users, or prefers to stay available.
  [[nodiscard]] int64_t lease_us() const { return lease_us_.load(std::memory_order_relaxed); }
  // `then` gets nothing when the lease is back, or else the error for the client.
  virtual void await_lease(int64_t timeout_ms, std::function<void(std::string error)> then) = 0;

 protected:
  ~CatalogAccess() = default;

  std::atomic<int64_t> lease_us_{INT64_MAX};
};

}  // namespace dyno
