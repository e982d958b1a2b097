// SPDX-License-Identifier: Apache-2.0
#include "engine/search/index/indexes.h"

namespace dyno::search {

SharedIndex Indexes::find(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  auto found = live_.find(name);
  if (found == live_.end()) {
    const auto alias = declarations_.aliases.find(name);
    if (alias != declarations_.aliases.end()) found = live_.find(alias->second);
  }
  return found == live_.end() ? nullptr : found->second;
}

std::vector<SharedIndex> Indexes::all() const {
  const std::lock_guard lock(mutex_);
  std::vector<SharedIndex> indexes;
  for (const auto& [name, index] : live_) indexes.push_back(index);
  return indexes;
}

SharedLexicon Indexes::lexicon() const {
  const std::lock_guard lock(mutex_);
  return declarations_.lexicon;
}

Declarations Indexes::declarations() const {
  const std::lock_guard lock(mutex_);
  return declarations_;
}

std::vector<SharedIndex> Indexes::adopt(Declarations declarations) {
  static std::atomic<uint64_t> versions{0};
  const std::lock_guard lock(mutex_);
  declarations_ = std::move(declarations);
  has_dictionaries_.store(!declarations_.lexicon->dictionaries.empty());
  std::vector<SharedIndex> gone;
  std::erase_if(live_, [&](const auto& each) {
    const auto now = declarations_.indexes.find(each.first);
    const bool stays = now != declarations_.indexes.end() &&
                       now->second->bytes == each.second->definition()->bytes;
    if (!stays) gone.push_back(each.second);
    return !stays;
  });
  for (const auto& [name, definition] : declarations_.indexes) {
    if (live_.contains(name)) continue;
    live_.emplace(name, std::make_shared<LiveIndex>(definition, make_store_(definition)));
  }
  // Before anybody can scan a slot for a new index.
  version_.store(live_.empty() ? 0 : ++versions);
  keyspace_.observers().subscribe(*this, {.changes = !live_.empty()});
  return gone;
}

// Each thread has a copy of the list, so that writes of other keys share no lock.
void Indexes::on_change(const KeyChange& change) {
  struct Followed {
    std::vector<std::string> prefixes;
    std::weak_ptr<Backlog> backlog;
  };
  static thread_local uint64_t version = 0;
  static thread_local std::vector<Followed> backlogs;
  if (change.db != keyspace_.physical_db(0)) return;
  if (const uint64_t now = version_.load(); std::exchange(version, now) != now) {
    backlogs.clear();
    const std::lock_guard lock(mutex_);
    for (const auto& [name, index] : live_) {
      backlogs.push_back({index->definition()->prefixes, index->backlog()});
    }
  }
  std::optional<bool> is_gone;
  for (const Followed& each : backlogs) {
    if (!has_prefix(change.key, each.prefixes)) continue;
    if (!is_gone.has_value()) {
      is_gone = keyspace_.find_word(keyspace_.hash(change.key), change.db, change.key) == nullptr;
    }
    if (const auto backlog = each.backlog.lock()) backlog->note(change.key, *is_gone);
  }
}

void Indexes::on_change_of_all() {
  const std::lock_guard lock(mutex_);
  for (const auto& [name, index] : live_) index->backlog()->begin_anew();
}

}  // namespace dyno::search
