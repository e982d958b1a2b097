// SPDX-License-Identifier: Apache-2.0
//
// The scripts that clients have sent to this node, by their SHA-1, for EVALSHA. Bounded: when there
// are too many, the older half is dropped. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace dyno {

// What a ring knows of the keys that a script uses (engine/script/script_keys.h).
enum class ScriptKeys : uint8_t {
  kUnexamined,
  kDeclared,    // Its text shows that it uses no others.
  kOpaque,      // Its text does not show which it uses.
  kComputed,    // It takes names from elsewhere than KEYS.
  kOpaqueSeen,  // As those two, and it has run with the hash tags of its declared keys only.
  kComputedSeen,
  kUndeclared,  // It has used others.
  kWide,        // It looks at whole databases.
};

// A function (function_registry.h) is a script with a name of its own and no text.
struct Script {
  std::string text;
  std::string name;  // Its SHA-1 in lower-case hexadecimal digits.
  uint32_t flags;    // See shebang.h.
  // A run has used a key that was not among its arguments: later runs lock all slots.
  mutable std::atomic<bool> reaches_all{false};
  mutable std::atomic<ScriptKeys> keys_used{ScriptKeys::kUnexamined};
  // It has met another in a deadlock over several owners: see ring/transactions/transaction.h.
  mutable std::atomic<int64_t> takes_turn_until_us{0};

  Script(std::string_view its_text, std::string its_name, uint32_t its_flags)
      : text(its_text), name(std::move(its_name)), flags(its_flags) {}
};

class ScriptLibrary {
 public:
  std::shared_ptr<const Script> add(std::string_view text, uint32_t flags);
  // Null if there is none. The name may be in upper case.
  [[nodiscard]] std::shared_ptr<const Script> find(std::string_view name) const;
  void clear();

  // Allows scripts to use any key, as in Redis, because this node has them all. Otherwise, they may
  // use only the keys that they are given.
  void set_all_keys_here(bool are_here = true) { all_keys_here_.store(are_here); }
  [[nodiscard]] bool all_keys_here() const { return all_keys_here_.load(); }

  // Changes when scripts are dropped: whoever caches scripts must drop them, too.
  [[nodiscard]] uint64_t edition() const { return edition_.load(std::memory_order_relaxed); }
  [[nodiscard]] int64_t count() const;
  [[nodiscard]] int64_t text_bytes() const;

 private:
  void forget_oldest();

  mutable std::mutex mutex_;
  std::unordered_map<std::string, std::shared_ptr<const Script>> scripts_;
  std::deque<std::string> names_;  // In order of arrival.
  size_t text_bytes_ = 0;
  std::atomic<uint64_t> edition_{0};
  std::atomic<bool> all_keys_here_{false};
};

// The library of this process.
[[nodiscard]] ScriptLibrary& script_library();

}  // namespace dyno
