// SPDX-License-Identifier: Apache-2.0
//
// The `cjson` library for scripts: encode, decode, null and the settings. The original library
// aborts the process if a text outgrows an int, and leaks memory if Lua runs out of it, so both are
// ruled out before it is called.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <variant>

struct lua_State;

namespace dyno {

// The settings of cjson, as one interpreter sees them. As in Redis, a node has one set for scripts
// and one for functions, and a change lasts. Scripts run in parallel, so each works on a copy, and
// publishes the settings that it has changed when it ends.
class JsonSettings {
 public:
  enum class Of : uint8_t { kScripts, kFunctions };
  // The arguments of all functions that change settings, one after the other.
  using Value = std::variant<bool, int, std::string>;
  using Values = std::array<Value, 9>;

  // Brings back the defaults. Any thread.
  static void reset(Of of);

  void begin_run(Of of) {
    of_ = of;
    is_fetched_ = is_changed_ = false;
  }
  void publish() {
    if (is_changed_) [[unlikely]]
      publish_changes();
  }

  // The settings of the present run.
  [[nodiscard]] const Values& values();
  void set(size_t index, Value value);
  // Whether the interpreter's instance of the library has to be given values() before it is used.
  [[nodiscard]] bool is_library_stale() const { return is_library_stale_; }
  void set_library_stale(bool is_stale) { is_library_stale_ = is_stale; }

 private:
  void publish_changes();

  Of of_ = Of::kScripts;
  bool is_fetched_ = false;
  bool is_changed_ = false;
  bool is_library_stale_ = true;
  uint64_t edition_ = 0;  // Of the node's set that values_ equals; 0 if none.
  Values values_;
  Values fetched_;
};

// `settings` must outlive `lua`.
void push_json_library(lua_State* lua, JsonSettings* settings);

}  // namespace dyno
