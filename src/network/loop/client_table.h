// SPDX-License-Identifier: Apache-2.0
//
// Owns the clients that live on one thread, and finds them by id. A closed client stays in memory
// until free_closed(), since the lists of the current turn may still point to it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "src/clients/client.h"

namespace dyno {

class ClientTable {
 public:
  using ById = std::unordered_map<uint64_t, std::unique_ptr<Client>>;

  Client& add(std::unique_ptr<Client> client);
  // Null if the client lives elsewhere, or is closed.
  [[nodiscard]] Client* find(uint64_t id) const {
    const auto found = clients_.find(id);
    return found == clients_.end() ? nullptr : found->second.get();
  }
  [[nodiscard]] const ById& all() const { return clients_; }
  // Calls act(client) at once, or when the client is back if its long command still runs. Not at
  // all if it is not here.
  template <class Act>
  void when_back(uint64_t id, const Act& act) const {
    Client* client = find(id);
    if (client == nullptr) return;
    if (!client->detached) [[likely]]
      return act(*client);
    client->deferred.emplace_back(act);
  }
  // A command of one of the clients runs beside the loop.
  [[nodiscard]] bool has_detached() const;

  void retire(Client& client) { closed_.push_back(take(client)); }
  void free_closed() { closed_.clear(); }

  // So many clients are to move to another thread.
  void set_surplus(size_t clients) { surplus_ = clients; }
  [[nodiscard]] bool has_surplus() const { return surplus_ != 0; }
  // Those that have nothing in progress, so that they could live on any thread.
  [[nodiscard]] std::vector<Client*> resting() const;
  // Gives the client up, if it is at rest and there is a surplus; else null.
  [[nodiscard]] std::unique_ptr<Client> take_surplus(Client& client);

 private:
  [[nodiscard]] std::unique_ptr<Client> take(Client& client);

  ById clients_;
  std::vector<std::unique_ptr<Client>> closed_;
  size_t surplus_ = 0;
};

}  // namespace dyno
