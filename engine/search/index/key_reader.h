// SPDX-License-Identifier: Apache-2.0
//
// Reads keys of database 0 for an index, one at a time and each under its slot's lock. It brings
// values back from the disk, and does not read what another transaction has not committed.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/executor.h"
#include "engine/replica/record/slot_digest.h"
#include "engine/search/schema/document.h"
#include "engine/search/schema/effort.h"

namespace dyno {
class Replica;
}

namespace dyno::search {

class KeyReader {
 public:
  struct Setting {
    Executor& executor;
    KeyLocks* locks = nullptr;  // Null without a ring.
    int64_t now_ms = 0;
    bool holds_all = false;   // The caller has locked all slots.
    bool owns_locks = false;  // The caller is a transaction of the ring that has locked all keys.
    // False: it passes over a key that it cannot read at once, and the effort does not fail.
    bool is_patient = true;
    bool has_memory = true;      // For building an index.
    Replica* replica = nullptr;  // Null unless the keys outlive the process.

    [[nodiscard]] bool is_in_transaction() const { return holds_all || owns_locks; }
  };

  KeyReader(const Setting& setting, Effort& effort) : setting_(setting), effort_(effort) {}

  [[nodiscard]] const Setting& setting() const { return setting_; }
  [[nodiscard]] Effort& effort() { return effort_; }

  // The calls are made under the lock. Both return false if they have made none.
  bool with_slot(SlotIndex slot, const std::function<void()>& visit);
  // In a slot that is locked.
  void for_each_key(SlotIndex slot, const std::function<void(std::string_view)>& visit);
  // Likewise. It is the same after a restart, and needs no value from the disk. Nothing if the key
  // is missing, or if a transaction may be changing it.
  [[nodiscard]] std::optional<Digest> version_of(std::string_view key) const;

  enum class Need : uint8_t { kNothing, kUnchanged, kChanged };
  struct Reading {
    const Definition& definition;
    std::string_view key;
    bool needs_all = false;  // Else only the fields that the definition names.
    std::function<Need()> need;
    // The entry is null unless is_document().
    std::function<void(Entry*, Token)> visit;
  };
  bool read(const Reading& reading);
  // What it reads of such a key is not for others to see yet.
  [[nodiscard]] bool is_provisional(Token token) const;

 private:
  [[nodiscard]] bool is_locked_out(Token token) const;
  // Returns why it cannot.
  [[nodiscard]] std::string warm(const Reading& reading) const;

  const Setting setting_;
  Effort& effort_;
};

}  // namespace dyno::search
