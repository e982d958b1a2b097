// SPDX-License-Identifier: Apache-2.0
//
// A node's indexes and their aliases. It tells each index of the keys that change. Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "engine/keyspace/key_observer.h"
#include "engine/search/index/live_index.h"
#include "engine/search/schema/lexicon.h"

namespace dyno::search {

struct Declarations {
  static constexpr size_t kMost = 1024;  // Of each.

  std::map<std::string, SharedDefinition, std::less<>> indexes = {};
  std::map<std::string, std::string, std::less<>> aliases = {};
  SharedLexicon lexicon = std::make_shared<Lexicon>();
};

using SharedIndex = std::shared_ptr<LiveIndex>;

class Indexes final : public KeyObserver {
 public:
  // Null if the index is not to be saved.
  using MakeStore = std::function<std::shared_ptr<IndexStore>(const SharedDefinition&)>;

  Indexes(Keyspace& keyspace, MakeStore make_store)
      : keyspace_(keyspace), make_store_(std::move(make_store)) {}
  ~Indexes() override { keyspace_.observers().unsubscribe(*this); }

  [[nodiscard]] bool empty() const { return version_.load() == 0; }
  [[nodiscard]] bool has_dictionaries() const { return has_dictionaries_.load(); }
  [[nodiscard]] SharedLexicon lexicon() const;
  // By its name or an alias. Null if there is none.
  [[nodiscard]] SharedIndex find(std::string_view name) const;
  [[nodiscard]] std::vector<SharedIndex> all() const;
  [[nodiscard]] Declarations declarations() const;
  // An index whose definition stays the same keeps its contents. Returns the others, since it takes
  // long to free them.
  [[nodiscard]] std::vector<SharedIndex> adopt(Declarations declarations);

  void on_change(const KeyChange& change) override;
  void on_change_of_all() override;

 private:
  Keyspace& keyspace_;
  const MakeStore make_store_;
  // Of the set of indexes, and unique in the process; 0: it is empty.
  std::atomic<uint64_t> version_{0};
  std::atomic<bool> has_dictionaries_{false};
  mutable std::mutex mutex_;
  Declarations declarations_;
  std::map<std::string, SharedIndex, std::less<>> live_;
};

}  // namespace dyno::search
