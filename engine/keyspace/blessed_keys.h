// SPDX-License-Identifier: Apache-2.0
//
// The keys that BLESS exempts from eviction. They are rare, so entries have no bit for it. A key is
// listed until it leaves its table; another value under its name keeps the blessing.
//
// The lock of a slot guards its list. The two counts are for any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "protocol/token.h"

namespace dyno {

// The only flag of BLESS.
inline constexpr std::string_view kNoEvict = "NO-EVICT";
// What may_store() calls them.
inline constexpr std::string_view kBlessings = "Blessed keys";

class BlessedKeys {
 public:
  [[nodiscard]] int64_t count() const { return count_.load(std::memory_order_acquire); }
  [[nodiscard]] bool has_had_any() const { return has_had_any_.load(); }

  // Databases are physical ones.
  [[nodiscard]] bool has(SlotIndex slot, int db, std::string_view name) const {
    return has_any_in(slot) && slots_[slot]->contains(View(db, name));
  }
  [[nodiscard]] bool has_any_in(SlotIndex slot) const {
    return count() != 0 && slots_[slot] != nullptr;
  }
  void add(SlotIndex slot, int db, std::string_view name);
  void erase(SlotIndex slot, int db, std::string_view name);
  void clear(SlotIndex slot);

 private:
  using View = std::pair<int, std::string_view>;
  struct Order {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return View(a.first, a.second) < View(b.first, b.second);
    }
  };
  using Names = std::set<std::pair<int, std::string>, Order>;

  std::once_flag made_;
  std::unique_ptr<std::unique_ptr<Names>[]> slots_;  // Made with the first blessing.
  std::atomic<int64_t> count_{0};
  std::atomic<bool> has_had_any_{false};
};

}  // namespace dyno
