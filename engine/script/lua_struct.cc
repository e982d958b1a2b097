// SPDX-License-Identifier: Apache-2.0
#include "engine/script/lua_struct.h"

#include <lua.hpp>

#include <algorithm>
#include <bit>
#include <climits>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/script/lua_values.h"
#include "engine/script/packed_bits.h"

namespace dyno {
namespace {

constexpr int kIntegerBytesMax = 32;
constexpr struct {
  char option;
  size_t size;
} kSizes[] = {{'b', 1}, {'B', 1}, {'h', 2}, {'H', 2}, {'l', 8},
              {'L', 8}, {'T', 8}, {'f', 4}, {'d', 8}, {'x', 1}};

bool is_digit(char character) {
  return character >= '0' && character <= '9';
}

bool is_number(char option) {
  return std::string_view("bBhHlLTiIfd").find(option) != std::string_view::npos;
}

// Reads the format, a function's first argument, option by option.
class StructFormat {
 public:
  struct Option {
    char name;
    size_t size;
    size_t padding;  // Zeros before it.
  };

  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(luaL_checkstring(lua, 1)) {}

  // The next option; nothing at the end. `position` is where its padding or its value begins.
  std::optional<Option> next(size_t position);
  [[nodiscard]] std::endian order() const { return order_; }

 private:
  size_t take_size(char name);
  void change(char name);
  int take_count(int otherwise);

  lua_State* lua_;
  const char* rest_;
  std::endian order_ = std::endian::native;
  size_t alignment_ = 1;
};

std::optional<StructFormat::Option> StructFormat::next(size_t position) {
  if (*rest_ == '\0') return std::nullopt;
  char name = *rest_++;
  size_t size = take_size(name);
  if (size == 0 || name == 'c') return Option{name, size, 0};
  // As in Redis, integers of 3 bytes and other odd sizes are not aligned to multiples of their
  // size.
  size_t unit = std::min(size, alignment_);
  return Option{name, size, (unit - (position & (unit - 1))) & (unit - 1)};
}

// 0 if the size depends on the argument, and for options without a value.
size_t StructFormat::take_size(char name) {
  for (auto [fixed, size] : kSizes) {
    if (fixed == name) return size;
  }
  if (name == 'c') return static_cast<size_t>(take_count(1));
  if (name == 'i' || name == 'I') {
    int size = take_count(sizeof(int));
    if (size <= kIntegerBytesMax) return static_cast<size_t>(size);
    luaL_error(lua_, "integral size %d is larger than limit of %d", size, kIntegerBytesMax);
  }
  if (name != 's') change(name);
  return 0;
}

void StructFormat::change(char name) {
  if (name == '<') {
    order_ = std::endian::little;
  } else if (name == '>') {
    order_ = std::endian::big;
  } else if (name == '!') {
    int alignment = take_count(alignof(double));
    alignment_ = static_cast<size_t>(alignment);
    if (std::has_single_bit(alignment_)) return;
    luaL_error(lua_, "alignment %d is not a power of 2", alignment);
  } else if (name != ' ') {
    luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", name));
  }
}

int StructFormat::take_count(int otherwise) {
  if (!is_digit(*rest_)) return otherwise;
  int64_t count = 0;
  while (is_digit(*rest_)) {
    count = 10 * count + (*rest_++ - '0');
    if (count > INT_MAX) luaL_error(lua_, "integral size overflow");
  }
  return static_cast<int>(count);
}

// The integer part in two's complement. Numbers that are too large give the same result as on x86.
uint64_t integer_bits(double number) {
  if (number >= 0x1p64) return 0;
  if (number >= 0) return static_cast<uint64_t>(number);
  return number >= -0x1p63 ? static_cast<uint64_t>(static_cast<int64_t>(number)) : 1ULL << 63;
}

uint64_t number_bits(char option, double number) {
  if (option == 'd') return std::bit_cast<uint64_t>(number);
  if (option == 'f') return std::bit_cast<uint32_t>(static_cast<float>(number));
  return integer_bits(number);
}

double number_from(char option, uint64_t bits, size_t size) {
  if (option == 'd') return std::bit_cast<double>(bits);
  if (option == 'f') return std::bit_cast<float>(static_cast<uint32_t>(bits));
  bool has_sign = option >= 'a';
  return has_sign ? static_cast<double>(with_sign(bits, size)) : static_cast<double>(bits);
}

int pack_struct(lua_State* lua) {
  constexpr char kZeros[kIntegerBytesMax] = {};
  StructFormat format(lua);
  // Stands for a missing argument, which would otherwise be one of the buffer's values on the
  // stack.
  lua_pushnil(lua);
  luaL_Buffer packed;
  luaL_buffinit(lua, &packed);
  size_t position = 0;
  int argument = 2;
  while (std::optional<StructFormat::Option> option = format.next(position)) {
    auto [name, size, padding] = *option;
    luaL_addlstring(&packed, kZeros, padding);
    if (is_number(name)) {
      char bytes[kIntegerBytesMax];
      write_bits(number_bits(name, luaL_checknumber(lua, argument++)), size, format.order(), bytes);
      luaL_addlstring(&packed, bytes, size);
    } else if (name == 'c' || name == 's') {
      size_t given = 0;
      const char* text = luaL_checklstring(lua, argument++, &given);
      if (size == 0) size = given;
      luaL_argcheck(lua, given >= size, argument, "string too short");
      luaL_addlstring(&packed, text, size);
      if (name == 's') luaL_addlstring(&packed, kZeros, 1);
      if (name == 's') ++size;
    } else {
      luaL_addlstring(&packed, kZeros, size);
    }
    position += padding + size;
  }
  luaL_pushresult(&packed);
  return 1;
}

// Pushes the string with which `data` begins, and returns the number of bytes read.
size_t unpack_string(lua_State* lua, StructFormat::Option option, std::string_view data) {
  if (option.name == 's') {
    size_t size = data.find('\0');
    if (size == std::string_view::npos) luaL_error(lua, "unfinished string in data");
    push_text(lua, data.substr(0, size));
    return size + 1;
  }
  size_t size = option.size;
  if (size == 0) {
    bool has_size = lua_gettop(lua) > 2 && lua_isnumber(lua, -1) != 0;
    if (!has_size) luaL_error(lua, "format 'c0' needs a previous size");
    size = integer_bits(lua_tonumber(lua, -1));
    lua_pop(lua, 1);
    luaL_argcheck(lua, size <= data.size(), 2, "data string too short");
  }
  push_text(lua, data.substr(0, size));
  return size;
}

// unpack(format, data [, position]): returns the values and the position after them.
int unpack_struct(lua_State* lua) {
  StructFormat format(lua);
  luaL_checkstring(lua, 2);
  std::string_view data = text_at(lua, 2);
  auto position = static_cast<size_t>(luaL_optinteger(lua, 3, 1));
  luaL_argcheck(lua, position > 0, 3, "offset must be 1 or greater");
  --position;
  lua_settop(lua, 2);
  while (std::optional<StructFormat::Option> option = format.next(position)) {
    auto [name, size, padding] = *option;
    position += padding;
    bool is_there = size <= data.size() && position <= data.size() - size;
    luaL_argcheck(lua, is_there, 2, "data string too short");
    luaL_checkstack(lua, LUA_MINSTACK, "too many results");
    if (is_number(name)) {
      uint64_t bits = read_bits(data.substr(position, size), format.order());
      lua_pushnumber(lua, number_from(name, bits, size));
    } else if (name == 'c' || name == 's') {
      size = unpack_string(lua, *option, data.substr(position));
    }
    position += size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(position + 1));
  return lua_gettop(lua) - 2;
}

int packed_size(lua_State* lua) {
  StructFormat format(lua);
  size_t position = 0;
  while (std::optional<StructFormat::Option> option = format.next(position)) {
    luaL_argcheck(lua, option->name != 's', 1, "option 's' has no fixed size");
    bool is_fixed = option->name != 'c' || option->size > 0;
    luaL_argcheck(lua, is_fixed, 1, "option 'c0' has no fixed size");
    position += option->padding + option->size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(position));
  return 1;
}

}  // namespace

void push_struct_library(lua_State* lua) {
  static constexpr luaL_Reg kFunctions[] = {
      {"pack", pack_struct}, {"unpack", unpack_struct}, {"size", packed_size}, {nullptr, nullptr}};
  lua_newtable(lua);
  luaL_register(lua, nullptr, kFunctions);
}

}  // namespace dyno
