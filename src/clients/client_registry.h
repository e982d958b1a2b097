// SPDX-License-Identifier: Apache-2.0
//
// All connected clients by id, for CLIENT LIST, CLIENT KILL and other commands that reach clients
// of other threads. Thread-safe. A client is registered for its whole life.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>

#include "src/clients/client.h"

namespace dyno {

class ClientRegistry {
 public:
  // Ids are unique in a ring: they begin with the number of their node. JavaScript counts exactly
  // that far.
  static constexpr int kOwnIdBits = 42;
  static_assert(kNodesMax <= size_t{1} << (53 - kOwnIdBits));
  [[nodiscard]] static uint64_t node_of(uint64_t id) { return id >> kOwnIdBits; }
  void join_ring(NodeIndex self);

  // Assigns the next id and stores it in the facts.
  uint64_t add(ClientFacts& facts, ClientHome& thread);
  void remove(uint64_t id);
  // The client has moved to `thread`.
  void move(uint64_t id, ClientHome& thread);

  // Calls visit(facts, thread) for each client in order of id, under the registry's lock: it must
  // not call back into the registry.
  void for_each(const std::function<void(const ClientFacts&, ClientHome&)>& visit) const;
  // The same for one client; false when it is gone.
  bool with(uint64_t id, const std::function<void(const ClientFacts&, ClientHome&)>& visit) const;
  // The thread that serves it at present; null when it is gone.
  [[nodiscard]] ClientHome* home_of(uint64_t id) const;

  [[nodiscard]] size_t count() const;

 private:
  struct Place {
    ClientFacts* facts;
    ClientHome* thread;
  };
  mutable std::mutex mutex_;
  uint64_t next_id_ = 1;
  std::map<uint64_t, Place> places_;
};

}  // namespace dyno
