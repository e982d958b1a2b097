// SPDX-License-Identifier: Apache-2.0
//
// An index that follows the keyspace. Each search first catches up with the backlog, so it sees all
// that was written before it began. A thread in the background does the same, so that little is
// left for searches. After a restart, it begins with what its store has saved.
//
// Thread-safe. Nobody waits for a slot while holding the index's lock.
#pragma once

#include <atomic>
#include <memory>

#include "engine/search/index/backlog.h"
#include "engine/search/index/index.h"
#include "engine/search/index/index_store.h"
#include "engine/search/index/key_reader.h"
#include "engine/search/index/turn_lock.h"

namespace dyno::search {

class LiveIndex {
 public:
  explicit LiveIndex(SharedDefinition definition, std::shared_ptr<IndexStore> store = nullptr);

  [[nodiscard]] const SharedDefinition& definition() const { return definition_; }
  [[nodiscard]] const std::shared_ptr<Backlog>& backlog() const { return backlog_; }
  [[nodiscard]] IndexStore* store() const { return store_.get(); }
  // A search would have little to catch up with, or that has been waited for long enough.
  [[nodiscard]] bool is_searchable() const { return is_nearly_current() && !awaits_graphs_.load(); }
  [[nodiscard]] bool is_built() const { return backlog_->unscanned() == kSlotCount; }
  [[nodiscard]] double share_built() const { return backlog_->unscanned() / double{kSlotCount}; }
  // As of the last link_vectors().
  [[nodiscard]] size_t waiting_vectors() const { return waiting_vectors_.load(); }
  [[nodiscard]] size_t linked_vectors() const { return linked_vectors_.load(); }

  // Returns a moment of the backlog. If the reader is patient and its effort has not failed, the
  // index has all changes up to then, and nothing that has expired.
  uint64_t catch_up(KeyReader& reader);
  // Gives the vectors their saved links, once the documents are there. One thread calls these two.
  void restore_graphs();
  // For about a millisecond. False if no vector waits any more.
  bool link_vectors();
  void read(const std::function<void(const Index&)>& visit) const;

  // A command has named it. Only TEMPORARY indexes count that.
  void note_use() {
    if (definition_->idle_s != 0) uses_.fetch_add(1);
  }
  [[nodiscard]] uint64_t uses() const { return uses_.load(); }

 private:
  [[nodiscard]] bool is_nearly_current() const;
  // False if saved documents are left.
  bool restore(KeyReader& reader);
  void scan(KeyReader& reader);
  // With `are_noted`, only those that still are.
  void refresh(KeyReader& reader, const std::vector<std::string>& keys, bool are_noted);
  void apply();
  // Takes steps under the lock for a short while. False once a step has returned that.
  bool take_turn(const std::function<bool()>& step);

  const SharedDefinition definition_;
  const std::shared_ptr<Backlog> backlog_;
  std::atomic<uint64_t> uses_{0};
  const std::shared_ptr<IndexStore> store_;
  std::atomic<bool> awaits_documents_;  // From the store, as the next.
  std::atomic<bool> awaits_graphs_;
  std::atomic<size_t> restored_documents_{0};
  mutable std::atomic<int64_t> lags_since_us_{monotonic_us()};
  mutable TurnLock lock_;
  std::unique_ptr<Index> index_;
  std::atomic<size_t> waiting_vectors_{0};
  std::atomic<size_t> linked_vectors_{0};
};

}  // namespace dyno::search
