// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/client_table.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"

namespace dyno {
namespace {

bool is_at_rest(const Client& client) {
  const bool waits = client.waiter != nullptr || client.paused || client.parked || client.held;
  const bool has_work =
      client.scheduled || client.parsed != 0 || !client.out.empty() || client.waits_for_write;
  const bool is_bound = client.monitor || client.subscribed;
  return !waits && !has_work && client.pending.empty() && !client.detached && !is_bound &&
         !client.close_after_reply && client.closing == CloseReason::kNone;
}

}  // namespace

Client& ClientTable::add(std::unique_ptr<Client> client) {
  const uint64_t id = client->id;
  const auto [added, is_new] = clients_.emplace(id, std::move(client));
  DYNO_CHECK(is_new);
  return *added->second;
}

bool ClientTable::has_detached() const {
  return std::ranges::any_of(clients_, [](const auto& each) { return each.second->detached; });
}

std::vector<Client*> ClientTable::resting() const {
  std::vector<Client*> found;
  for (const auto& [id, client] : clients_) {
    if (is_at_rest(*client)) found.push_back(client.get());
  }
  return found;
}

std::unique_ptr<Client> ClientTable::take_surplus(Client& client) {
  if (surplus_ == 0 || !is_at_rest(client)) return nullptr;
  --surplus_;
  return take(client);
}

std::unique_ptr<Client> ClientTable::take(Client& client) {
  auto entry = clients_.extract(client.id);
  DYNO_CHECK(!entry.empty());
  return std::move(entry.mapped());
}

}  // namespace dyno
