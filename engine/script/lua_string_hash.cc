// SPDX-License-Identifier: Apache-2.0
#include "engine/script/lua_string_hash.h"

#include <lua.hpp>

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/check.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

static_assert(LUA_VERSION_NUM == 501 && sizeof(void*) == 8);

namespace dyno {

// What Lua calls a TString. The bytes follow.
struct LuaString {
  LuaString* next;
  uint8_t type;
  uint8_t colors;
  uint8_t keyword;
  uint32_t hash;
  size_t size;

  [[nodiscard]] std::string_view text() const {
    return {reinterpret_cast<const char*>(this + 1), size};
  }
};

// The library's luaS_newlstr, and what is called in its place.
LuaString* intern_by_sample(lua_State* lua, const char* bytes,
                            size_t size) asm("__real__Z12luaS_newlstrP9lua_StatePKcm");
LuaString* intern_by_all_bytes(lua_State* lua, const char* bytes,
                               size_t size) asm("__wrap__Z12luaS_newlstrP9lua_StatePKcm");

namespace {

constexpr size_t kSampledBytesMin = 32;
constexpr uint8_t kWhites = 3;  // The collector's two colors of objects that it has not reached.

// The beginnings of a global_State and of a lua_State.
struct LuaGlobals {
  LuaString** chains;
  uint32_t string_count;
  int chain_count;  // A power of two.
  lua_Alloc allocate;
  void* allocator;
  uint8_t white;

  [[nodiscard]] LuaString*& chain(uint32_t hash) const {
    return chains[hash & static_cast<uint32_t>(chain_count - 1)];
  }
};
struct LuaThread {
  void* next;
  uint8_t type;
  uint8_t colors;
  uint8_t status;
  void* top;
  void* base;
  LuaGlobals* globals;
};

LuaGlobals& globals_of(lua_State* lua) {
  return *reinterpret_cast<LuaThread*>(lua)->globals;
}

// Without a seed, so that pairs() has the same order on every node.
uint32_t hash_of_all_bytes(std::string_view text) {
  return static_cast<uint32_t>(XXH3_64bits(text.data(), text.size()));
}

LuaString* find_interned(const LuaGlobals& globals, uint32_t hash, std::string_view text) {
  LuaString* string = globals.chain(hash);
  while (string != nullptr && (string->hash != hash || string->text() != text))
    string = string->next;
  return string;
}

const LuaString* push_interned(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
  return reinterpret_cast<const LuaString*>(lua_tostring(lua, -1)) - 1;
}

}  // namespace

[[gnu::used]] LuaString* intern_by_all_bytes(lua_State* lua, const char* bytes, size_t size) {
  if (size < kSampledBytesMin) return intern_by_sample(lua, bytes, size);
  const LuaGlobals& globals = globals_of(lua);
  const uint32_t hash = hash_of_all_bytes({bytes, size});
  if (LuaString* found = find_interned(globals, hash, {bytes, size})) {
    // The collector was about to free it.
    if ((found->colors & ~globals.white & kWhites) != 0) found->colors ^= kWhites;
    return found;
  }
  // No table has it as a key yet, so its hash may still change.
  LuaString* made = intern_by_sample(lua, bytes, size);
  LuaString** link = &globals.chain(made->hash);
  while (*link != made) link = &(*link)->next;
  *link = made->next;
  made->hash = hash;
  made->next = globals.chain(hash);
  globals.chain(hash) = made;
  return made;
}

void check_string_hash(lua_State* lua) {
  const LuaGlobals& globals = globals_of(lua);
  void* allocator = nullptr;
  DYNO_CHECK(globals.allocate == lua_getallocf(lua, &allocator) && globals.allocator == allocator);

  constexpr std::string_view kLong = "a text that is too long for Lua to hash all of it";
  constexpr std::string_view kShort = kLong.substr(0, kSampledBytesMin - 1);
  const LuaString* string = push_interned(lua, kShort);
  DYNO_CHECK(string->type == LUA_TSTRING && string == find_interned(globals, string->hash, kShort));
  string = push_interned(lua, kLong);
  DYNO_CHECK(string == find_interned(globals, hash_of_all_bytes(kLong), kLong));
  DYNO_CHECK(string->colors == (globals.white & kWhites));
  lua_pop(lua, 2);
}

}  // namespace dyno
