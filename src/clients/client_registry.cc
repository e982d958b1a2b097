// SPDX-License-Identifier: Apache-2.0
#include "src/clients/client_registry.h"

namespace dyno {

void ClientRegistry::join_ring(NodeIndex self) {
  std::lock_guard lock(mutex_);
  next_id_ += uint64_t{self} << kOwnIdBits;
}

uint64_t ClientRegistry::add(ClientFacts& facts, ClientHome& thread) {
  std::lock_guard lock(mutex_);
  facts.id = next_id_++;
  places_.emplace(facts.id, Place{&facts, &thread});
  return facts.id;
}

void ClientRegistry::remove(uint64_t id) {
  std::lock_guard lock(mutex_);
  places_.erase(id);
}

void ClientRegistry::move(uint64_t id, ClientHome& thread) {
  std::lock_guard lock(mutex_);
  auto found = places_.find(id);
  // The client may already have closed on its new thread.
  if (found != places_.end()) found->second.thread = &thread;
}

void ClientRegistry::for_each(
    const std::function<void(const ClientFacts&, ClientHome&)>& visit) const {
  std::lock_guard lock(mutex_);
  for (const auto& [_, place] : places_) visit(*place.facts, *place.thread);
}

bool ClientRegistry::with(uint64_t id,
                          const std::function<void(const ClientFacts&, ClientHome&)>& visit) const {
  std::lock_guard lock(mutex_);
  auto found = places_.find(id);
  if (found == places_.end()) return false;
  visit(*found->second.facts, *found->second.thread);
  return true;
}

ClientHome* ClientRegistry::home_of(uint64_t id) const {
  std::lock_guard lock(mutex_);
  auto found = places_.find(id);
  return found == places_.end() ? nullptr : found->second.thread;
}

size_t ClientRegistry::count() const {
  std::lock_guard lock(mutex_);
  return places_.size();
}

}  // namespace dyno
