// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/slot_side.h"

#include <algorithm>

#include "engine/keyspace/keyspace.h"
#include "protocol/contains.h"

namespace dyno {
namespace {

// The thread that reports changes also serves them, so each thread has its own counter.
uint64_t next_order() {
  static thread_local uint64_t order = 0;
  return ++order;
}

std::string side_name(int db, std::string_view key) {
  std::string full;
  append_database(db, &full);
  return full.append(key);
}

struct SideKey {
  int db;
  std::string_view name;
};

// The inverse of side_name().
SideKey side_key(std::string_view full) {
  const int db = take_database(&full).value_or(0);
  return {db, full};
}

// For a map by side_name().
template <class Map>
void swap_names(int a, int b, Map* map) {
  Map swapped;
  while (!map->empty()) {
    auto entry = map->extract(map->begin());
    const auto [db, key] = side_key(entry.key());
    if (db == a || db == b) entry.key() = side_name(a + b - db, key);
    swapped.insert(std::move(entry));
  }
  *map = std::move(swapped);
}

}  // namespace

bool SlotSide::watch(int db, std::string_view key, std::shared_ptr<WatchState> watcher) {
  auto& watchers = watchers_[side_name(db, key)];
  if (contains(watchers, watcher)) return false;
  watchers.push_back(std::move(watcher));
  return true;
}

void SlotSide::unwatch(int db, std::string_view key, const WatchState* watcher) {
  const auto is_it = [&](const auto& each) { return each.get() == watcher; };
  const auto has_it = [&](const auto& each) {
    return side_key(each.first).name == key && std::ranges::any_of(each.second, is_it);
  };
  auto found = watchers_.find(side_name(db, key));
  // SWAPDB may have moved it while the slot was locked by another.
  if (found == watchers_.end() || !has_it(*found)) found = std::ranges::find_if(watchers_, has_it);
  if (found == watchers_.end()) return;
  std::erase_if(found->second, is_it);
  if (found->second.empty()) watchers_.erase(found);
}

void SlotSide::on_change(const KeyChange& change) {
  if (watchers_.empty()) return;
  auto found = watchers_.find(side_name(change.db, change.key));
  if (found == watchers_.end()) return;
  for (auto& watcher : found->second) watcher->touched.store(true);
}

void SlotSide::touch_if(const std::function<bool(int, std::string_view)>& exists) {
  for (auto& [full, watchers] : watchers_) {
    const auto [db, key] = side_key(full);
    if (!exists(db, key)) continue;
    for (auto& watcher : watchers) watcher->touched.store(true);
  }
}

void SlotSide::note_flush() {
  const auto asks = [](const auto& waiter) { return waiter->is_ready != nullptr; };
  for (const auto& [full, queue] : queues_) {
    const auto [db, key] = side_key(full);
    if (std::ranges::any_of(queue, asks)) changed_.push_back({next_order(), db, std::string(key)});
  }
}

void SlotSide::swap_dbs(int a, int b,
                        const std::function<bool(int db, std::string_view key)>& exists,
                        std::vector<Waiter*>* waiters) {
  touch_if([&](int db, std::string_view key) {
    return (db == a || db == b) && (exists(a, key) || exists(b, key));
  });
  swap_names(a, b, &watchers_);
  swap_names(a, b, &queues_);
  for (const auto& [full, queue] : queues_) {
    const auto [db, key] = side_key(full);
    if (db != a && db != b) continue;
    dbs_.insert(db);
    for (const auto& waiter : queue) waiters->push_back(waiter.get());
    changed_.push_back({next_order(), db, std::string(key)});
  }
}

bool SlotSide::wait(const std::shared_ptr<Waiter>& waiter, std::string_view key,
                    const std::shared_ptr<Waiter>& former) {
  Queue& queue = queues_[side_name(waiter->db, key)];
  const auto place = former == nullptr ? queue.end() : std::ranges::find(queue, former);
  if (place != queue.begin() && *std::prev(place) == waiter) return false;
  queue.insert(place, waiter);
  dbs_.insert(waiter->db);
  if (!waiter->has_destination) return true;
  Destination& destination = destinations_[waiter->destination];
  destination.hash = waiter->destination_hash;
  ++destination.waiters;
  ++destination_slots_[destination.hash.slot()];
  return true;
}

void SlotSide::leave(const Waiter* waiter, std::string_view key) {
  auto found = queues_.find(side_name(waiter->db, key));
  if (found == queues_.end()) return;
  Queue& queue = found->second;
  auto at = std::find_if(queue.begin(), queue.end(),
                         [&](const auto& each) { return each.get() == waiter; });
  if (at != queue.end()) remove(&queue, at);
  if (queue.empty()) queues_.erase(found);
}

void SlotSide::changed(int db, std::string_view key) {
  if (queues_.empty() || !queues_.contains(side_name(db, key))) return;
  changed_.push_back({next_order(), db, std::string(key)});
}

SlotSide::Queue* SlotSide::waiters(int db, std::string_view key) {
  auto found = queues_.find(side_name(db, key));
  return found == queues_.end() ? nullptr : &found->second;
}

SlotSide::Queue::iterator SlotSide::remove(Queue* queue, Queue::iterator at) {
  if ((*at)->has_destination) {
    auto found = destinations_.find((*at)->destination);
    const SlotIndex slot = found->second.hash.slot();
    if (--destination_slots_[slot] == 0) destination_slots_.erase(slot);
    if (--found->second.waiters == 0) destinations_.erase(found);
  }
  return queue->erase(at);
}

void SlotSide::tidy(int db, std::string_view key) {
  auto found = queues_.find(side_name(db, key));
  if (found != queues_.end() && found->second.empty()) queues_.erase(found);
}

void SlotSide::for_each_cold(const Keyspace& keyspace,
                             const std::function<void(const std::string&, int)>& visit) const {
  const auto has_cold = [&](const auto& each) { return keyspace.cold_count(each.first) != 0; };
  if (std::ranges::none_of(destination_slots_, has_cold)) return;
  for (const auto& [key, destination] : destinations_) {
    for (const int db : dbs_) {
      if (keyspace.is_all_cold(destination.hash, db, key)) visit(key, db);
    }
  }
}

}  // namespace dyno
