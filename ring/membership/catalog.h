// SPDX-License-Identifier: Apache-2.0
//
// What all nodes of a ring share outside the keyspace: a map from a kind and a name to a value or a
// tombstone. The later stamp wins, so catalogs merge in any order. The floor of a kind removes its
// entries up to a stamp without tombstones. Kinds that this version does not know are kept, too.
//
// Each change, made here or merged, begins an *edition*, so that a peer can ask for the changes
// since the last one that it has seen.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/catalog_messages.h"

namespace dyno {

// The numbers are part of the protocol and of the disk format.
enum class CatalogKind : uint8_t {
  kUser = 1,
  kLibrary = 2,
  kScript = 3,
  kSetting = 4,
  kUserFiles = 5,
  kIndex = 6,
  kIndexAlias = 7,
  kSynonym = 8,
  kDictionaryWord = 9,
  kIndexUse = 10,
  kLevel = 11,
  kSettingFiles = 12,
};

// Views in the entries that it returns are valid until the next change.
class Catalog {
 public:
  // By kind. The empty name stands for the floor.
  using Names = std::map<CatalogKind, std::set<std::string>>;

  // A stamp above all that are known, and not before this time.
  [[nodiscard]] uint64_t draw(int64_t unix_ms);
  // Until the next call, stamps are drawn as at this time. So a node that was paused during its
  // turn (catalog_quorum.h) does not outrank the turns that have followed.
  void stop_clock(std::optional<int64_t> unix_ms) { stopped_ms_ = unix_ms; }
  // Without a value, the name is removed. REQUIRES: the name is not empty.
  void put(CatalogKind kind, std::string_view name, std::optional<std::string_view> value,
           int64_t unix_ms);
  void raise_floor(CatalogKind kind, uint64_t stamp);
  // Takes an entry of another catalog, unless a later one is known.
  void merge(const CatalogEntry& entry);
  // What merge() has changed since the last call.
  [[nodiscard]] Names take_merged() { return std::exchange(merged_, {}); }

  [[nodiscard]] std::optional<std::string_view> find(CatalogKind kind, std::string_view name) const;
  // When the name was last changed, by the clock of the node that did it; 0: never.
  [[nodiscard]] int64_t changed_ms(CatalogKind kind, std::string_view name) const;
  // Those that exist, the latest first.
  [[nodiscard]] std::vector<CatalogEntry> existing(CatalogKind kind) const;
  // With tombstones and floors.
  [[nodiscard]] size_t size() const { return items_.size(); }
  // Equal catalogs have equal digests.
  [[nodiscard]] uint64_t digest() const { return digest_; }
  [[nodiscard]] uint64_t edition() const { return edition_; }

  struct Changes {
    std::vector<CatalogEntry> entries;  // In the order in which they were made.
    uint64_t upto = 0;                  // The edition up to which they are complete.
  };
  // They end with the one that exceeds `bytes_max`.
  [[nodiscard]] Changes changes_since(uint64_t edition, size_t bytes_max = SIZE_MAX) const;

 private:
  struct Item {
    uint64_t stamp = 0;
    bool exists = false;
    std::string value;
    uint64_t hash = 0;
    uint64_t edition = 0;
  };
  using Items = std::map<std::pair<CatalogKind, std::string>, Item>;

  [[nodiscard]] static CatalogEntry entry_of(const Items::value_type& item);
  // False if it changes nothing.
  bool take(const CatalogEntry& entry);

  Items items_;
  Names merged_;
  uint64_t latest_ = 0;
  std::optional<int64_t> stopped_ms_;
  uint64_t digest_ = 0;
  uint64_t edition_ = 0;
};

}  // namespace dyno
