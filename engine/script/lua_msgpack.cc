// SPDX-License-Identifier: Apache-2.0
#include "engine/script/lua_msgpack.h"

#include <lua.hpp>

#include <algorithm>
#include <bit>
#include <climits>
#include <cstdint>
#include <string_view>

#include "engine/script/lua_sandbox.h"
#include "engine/script/lua_values.h"
#include "engine/script/packed_bits.h"

namespace dyno {
namespace {

constexpr int kPackedNestingMax = 16;

// The first byte of a value. Formats for larger sizes follow those for smaller ones.
enum Format : uint8_t {
  kShortMap = 0x80,
  kShortArray = 0x90,
  kShortText = 0xa0,
  kNil = 0xc0,
  kFalse = 0xc2,
  kTrue = 0xc3,
  kFloat = 0xca,
  kDouble = 0xcb,
  kUnsigned8 = 0xcc,
  kUnsigned64 = 0xcf,
  kSigned8 = 0xd0,
  kSigned64 = 0xd3,
  kText8 = 0xd9,
  kText16 = 0xda,
  kText32 = 0xdb,
  kArray16 = 0xdc,
  kArray32 = 0xdd,
  kMap16 = 0xde,
  kMap32 = 0xdf,
  kShortNegative = 0xe0,
};

// A buffer whose memory Lua counts, and that is freed when a Lua error is raised.
class CountedBytes {
 public:
  explicit CountedBytes(lua_State* lua) : lua_(lua), allocate_(lua_getallocf(lua, &allocator_)) {}
  ~CountedBytes() { allocate_(allocator_, bytes_, capacity_, 0); }
  CountedBytes(const CountedBytes&) = delete;
  CountedBytes& operator=(const CountedBytes&) = delete;

  // Appends room for `size` bytes, which the caller fills.
  char* extend(size_t size) {
    if (size > capacity_ - size_) grow(std::max(size_ + size, 2 * capacity_));
    size_ += size;
    return bytes_ + size_ - size;
  }
  [[nodiscard]] std::string_view view() const { return {bytes_, size_}; }

 private:
  void grow(size_t capacity) {
    void* grown = allocate_(allocator_, bytes_, capacity_, capacity);
    if (grown == nullptr) luaL_error(lua_, "not enough memory");
    bytes_ = static_cast<char*>(grown);
    capacity_ = capacity;
  }

  lua_State* lua_;
  void* allocator_ = nullptr;
  lua_Alloc allocate_;
  char* bytes_ = nullptr;
  size_t size_ = 0;
  size_t capacity_ = 0;
};

class Packer {
 public:
  explicit Packer(lua_State* lua) : lua_(lua), packed_(lua) {}

  // Adds the value on top of the stack, which is nested in `nesting` tables.
  void add(int nesting);
  [[nodiscard]] std::string_view view() const { return packed_.view(); }

 private:
  void add_format(int format, uint64_t bits = 0, size_t size = 0);
  void add_count(Format shortest, size_t short_max, Format of_16_bits, size_t count);
  void add_number(double number);
  void add_integer(int64_t integer);
  void add_text(std::string_view text);
  void add_table(int nesting);

  lua_State* lua_;
  CountedBytes packed_;
};

void Packer::add(int nesting) {
  int type = lua_type(lua_, -1);
  if (type == LUA_TNUMBER) {
    add_number(lua_tonumber(lua_, -1));
  } else if (type == LUA_TSTRING) {
    add_text(text_at(lua_, -1));
  } else if (type == LUA_TBOOLEAN) {
    add_format(lua_toboolean(lua_, -1) != 0 ? kTrue : kFalse);
  } else if (type == LUA_TTABLE && nesting < kPackedNestingMax) {
    add_table(nesting + 1);
  } else {
    add_format(kNil);
  }
}

// Adds a format byte and the lowest `size` bytes of `bits`.
void Packer::add_format(int format, uint64_t bits, size_t size) {
  char* bytes = packed_.extend(1 + size);
  bytes[0] = static_cast<char>(format);
  write_bits(bits, size, std::endian::big, bytes + 1);
}

void Packer::add_count(Format shortest, size_t short_max, Format of_16_bits, size_t count) {
  if (count <= short_max) return add_format(shortest + static_cast<int>(count));
  bool is_large = count > UINT16_MAX;
  add_format(of_16_bits + (is_large ? 1 : 0), count, is_large ? 4 : 2);
}

void Packer::add_number(double number) {
  if (number >= -0x1p63 && number < 0x1p63) {
    auto integer = static_cast<int64_t>(number);
    if (static_cast<double>(integer) == number) return add_integer(integer);
  }
  auto rounded = static_cast<float>(number);
  if (rounded == number) {
    add_format(kFloat, std::bit_cast<uint32_t>(rounded), sizeof rounded);
  } else {
    add_format(kDouble, std::bit_cast<uint64_t>(number), sizeof number);
  }
}

void Packer::add_integer(int64_t integer) {
  if (integer >= -32 && integer <= INT8_MAX) return add_format(static_cast<int>(integer));
  auto bits = static_cast<uint64_t>(integer);
  int width = 0;  // Logarithm of the size in bytes.
  if (integer > 0) {
    while (width < 3 && bits >> (8 << width) != 0) ++width;
    return add_format(kUnsigned8 + width, bits, size_t{1} << width);
  }
  while (width < 3 && with_sign(bits, size_t{1} << width) != integer) ++width;
  add_format(kSigned8 + width, bits, size_t{1} << width);
}

void Packer::add_text(std::string_view text) {
  constexpr size_t kShortMax = 31;
  if (text.size() > kShortMax && text.size() <= UINT8_MAX) {
    add_format(kText8, text.size(), 1);
  } else {
    add_count(kShortText, kShortMax, kText16, text.size());
  }
  std::copy(text.begin(), text.end(), packed_.extend(text.size()));
}

void Packer::add_table(int nesting) {
  constexpr size_t kShortMax = 15;
  luaL_checkstack(lua_, LUA_MINSTACK, "too deep a table");
  // Packing nested references to the same table can take forever.
  end_if_due(lua_);
  size_t count = 0;
  double last = 0;
  bool has_indexes = true;
  for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
    ++count;
    double index = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
    has_indexes = has_indexes && index >= 1 && index <= INT_MAX && static_cast<int>(index) == index;
    last = std::max(last, index);
  }
  if (has_indexes && last == static_cast<double>(count)) {
    add_count(kShortArray, kShortMax, kArray16, count);
    for (int i = 1; i <= static_cast<int>(count); ++i) {
      lua_rawgeti(lua_, -1, i);
      add(nesting);
      lua_pop(lua_, 1);
    }
    return;
  }
  add_count(kShortMap, kShortMax, kMap16, count);
  for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
    lua_pushvalue(lua_, -2);
    add(nesting);
    lua_pop(lua_, 1);
    add(nesting);
  }
}

class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view packed) : lua_(lua), rest_(packed) {}

  // Pushes the next value.
  void push_next();
  [[nodiscard]] size_t left() const { return rest_.size(); }

 private:
  std::string_view take(size_t size);
  uint64_t take_bits(size_t size) { return read_bits(take(size), std::endian::big); }
  void push_long(uint8_t format);
  void push_array(size_t count);
  void push_map(size_t count);

  lua_State* lua_;
  std::string_view rest_;
};

std::string_view Unpacker::take(size_t size) {
  if (size > rest_.size()) luaL_error(lua_, "Missing bytes in input.");
  std::string_view taken = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return taken;
}

void Unpacker::push_next() {
  auto format = static_cast<uint8_t>(take_bits(1));
  // The check also covers nested tables, which are unpacked by recursion.
  luaL_checkstack(lua_, LUA_MINSTACK,
                  "too many return values at once; use unpack_one or unpack_limit instead.");
  end_if_due(lua_);
  if (format < kShortMap || format >= kShortNegative) {
    lua_pushinteger(lua_, static_cast<int8_t>(format));
  } else if (format < kShortArray) {
    push_map(format - kShortMap);
  } else if (format < kShortText) {
    push_array(format - kShortArray);
  } else if (format < kNil) {
    push_text(lua_, take(format - kShortText));
  } else {
    push_long(format);
  }
}

// Pushes a value whose first byte is only its type and the size of what follows.
void Unpacker::push_long(uint8_t format) {
  if (format >= kUnsigned8 && format <= kSigned64) {
    // As in Redis, integers beyond the largest signed one become negative.
    size_t size = size_t{1} << format % 4;
    uint64_t bits = take_bits(size);
    bool has_sign = format >= kSigned8;
    return lua_pushinteger(lua_, has_sign ? with_sign(bits, size) : static_cast<int64_t>(bits));
  }
  switch (format) {
    case kNil:
      return lua_pushnil(lua_);
    case kFalse:
    case kTrue:
      return lua_pushboolean(lua_, format == kTrue);
    case kFloat:
      return lua_pushnumber(lua_, std::bit_cast<float>(static_cast<uint32_t>(take_bits(4))));
    case kDouble:
      return lua_pushnumber(lua_, std::bit_cast<double>(take_bits(8)));
    case kText8:
      return push_text(lua_, take(take_bits(1)));
    case kText16:
      return push_text(lua_, take(take_bits(2)));
    case kText32:
      return push_text(lua_, take(take_bits(4)));
    case kArray16:
      return push_array(take_bits(2));
    case kArray32:
      return push_array(take_bits(4));
    case kMap16:
      return push_map(take_bits(2));
    case kMap32:
      return push_map(take_bits(4));
    default:
      luaL_error(lua_, "Bad data format in input.");
  }
}

// Tables grow with their elements, since the count may be larger than the input.
void Unpacker::push_array(size_t count) {
  lua_newtable(lua_);
  for (size_t i = 1; i <= count; ++i) {
    push_next();
    lua_rawseti(lua_, -2, static_cast<int>(i));
  }
}

void Unpacker::push_map(size_t count) {
  lua_newtable(lua_);
  for (size_t i = 0; i < count; ++i) {
    push_next();
    push_next();
    lua_rawset(lua_, -3);
  }
}

int pack_msgpack(lua_State* lua) {
  int count = lua_gettop(lua);
  luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
  luaL_checkstack(lua, LUA_MINSTACK, "too many arguments");
  Packer packer(lua);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    packer.add(0);
    lua_pop(lua, 1);
  }
  push_text(lua, packer.view());
  return 1;
}

int unpack_msgpack(lua_State* lua) {
  luaL_checkstring(lua, 1);
  lua_settop(lua, 1);
  Unpacker unpacker(lua, text_at(lua, 1));
  while (unpacker.left() > 0) unpacker.push_next();
  return lua_gettop(lua) - 1;
}

// Returns the offset after the values, or -1 at the end, followed by up to `limit` values.
int unpack_from(lua_State* lua, int limit, int offset) {
  if (limit == 0 && offset == 0) return unpack_msgpack(lua);
  luaL_checkstring(lua, 1);
  lua_settop(lua, 1);
  std::string_view packed = text_at(lua, 1);
  int size = static_cast<int>(packed.size());
  if (offset < 0 || limit < 0) {
    // Redis also prints the size in place of the limit.
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.", offset,
                      size);
  }
  if (offset > size) {
    return luaL_error(lua, "Start offset %d greater than input length %d.", offset, size);
  }
  Unpacker unpacker(lua, packed.substr(static_cast<size_t>(offset)));
  for (int i = 0; i < limit && unpacker.left() > 0; ++i) unpacker.push_next();
  lua_pushinteger(lua, unpacker.left() == 0 ? -1 : size - static_cast<int>(unpacker.left()));
  lua_insert(lua, 2);
  return lua_gettop(lua) - 1;
}

// unpack_one(packed [, offset])
int unpack_one(lua_State* lua) {
  return unpack_from(lua, 1, luaL_optint(lua, 2, 0));
}

// unpack_limit(packed, limit [, offset])
int unpack_limit(lua_State* lua) {
  int limit = luaL_checkint(lua, 2);
  return unpack_from(lua, limit, luaL_optint(lua, 3, 0));
}

}  // namespace

void push_msgpack_library(lua_State* lua) {
  static constexpr luaL_Reg kFunctions[] = {
      {"pack", pack_msgpack},         {"unpack", unpack_msgpack}, {"unpack_one", unpack_one},
      {"unpack_limit", unpack_limit}, {nullptr, nullptr},
  };
  lua_newtable(lua);
  luaL_register(lua, nullptr, kFunctions);
}

}  // namespace dyno
