// SPDX-License-Identifier: Apache-2.0
#include "src/routing/ring_compactions.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "src/routing/transactions/cross_owner.h"

namespace dyno {

void RingCompactions::compact(std::vector<DueCompaction> due, std::span<const uint64_t> clients) {
  for (const uint64_t client : clients) replies_.hold_back(client);
  begin(std::move(due), replies_.find_client(clients.front()),
        [this, waiting = std::vector(clients.begin(), clients.end())] {
          for (const uint64_t client : waiting) replies_.release(client);
        });
}

void RingCompactions::compact_for(Client& client) {
  begin(std::exchange(client.due_compactions, {}), &client,
        [this, id = client.id, place = replies_.add_barrier(client)] {
          replies_.settle(id, place, {});
        });
}

void RingCompactions::begin(std::vector<DueCompaction> due, const Client* client,
                            std::function<void()> then) {
  // A transaction takes its steps one after another, and keeps all its locks to the end.
  constexpr size_t kKeysMax = 16;
  struct Waiting {
    size_t transactions = 0;
    std::function<void()> then;
  };
  const auto waiting = std::make_shared<Waiting>(Waiting{0, std::move(then)});
  std::ranges::sort(due);
  due.erase(std::unique(due.begin(), due.end()), due.end());
  Client session(home_, -1, "ring", "ring", false);
  const Level level = planner_.level_of(client == nullptr ? session : *client, /*write=*/true);
  for (auto next = due.begin(); next != due.end();) {
    session.db = next->db;
    RoutedRequest request{.facts = planner_.facts_of(session), .level = level};
    std::vector<std::string_view> words = {"TS._COMPACT"};
    for (; next != due.end() && next->db == session.db && words.size() <= kKeysMax; ++next) {
      words.emplace_back(next->key);
      request.keys.push_back({request.facts.db, next->key, planner_.token_of(next->key)});
    }
    ++waiting->transactions;
    cross_.run_command(session, *commands_.find(words), words, std::move(request),
                       [waiting](const std::string&) {
                         if (--waiting->transactions == 0) waiting->then();
                       });
  }
}

}  // namespace dyno
