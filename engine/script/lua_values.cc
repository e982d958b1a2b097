// SPDX-License-Identifier: Apache-2.0
#include "engine/script/lua_values.h"

#include <lua.hpp>

#include <cstdint>
#include <string>

#include "protocol/check.h"
#include "protocol/number.h"
#include "protocol/resp_item.h"

namespace dyno {
namespace {

// Limits for replies, since a table may contain itself, or another one a million times.
constexpr int kNestingMax = 200;
constexpr size_t kReplyBytesMax = size_t{256} << 20;

void push_field(lua_State* lua, const char* name, std::string_view text) {
  lua_createtable(lua, 0, 1);
  push_text(lua, text);
  lua_setfield(lua, -2, name);
}

void push_array(lua_State* lua, size_t count, std::string_view* bytes) {
  lua_createtable(lua, static_cast<int>(count), 0);
  for (size_t i = 1; i <= count; ++i) {
    push_reply(lua, bytes);
    lua_rawseti(lua, -2, static_cast<int>(i));
  }
}

// {map = {key = value, ...}}, or {set = {element = true, ...}}.
void push_pairs(lua_State* lua, const char* name, size_t count, std::string_view* bytes) {
  bool is_set = std::string_view(name) == "set";
  lua_createtable(lua, 0, 1);
  lua_createtable(lua, 0, static_cast<int>(count));
  for (size_t i = 0; i < count; ++i) {
    push_reply(lua, bytes);
    if (is_set) {
      lua_pushboolean(lua, 1);
    } else {
      push_reply(lua, bytes);
    }
    lua_rawset(lua, -3);
  }
  lua_setfield(lua, -2, name);
}

void push_verbatim(lua_State* lua, std::string_view text) {
  constexpr size_t kFormatBytes = 3;  // "txt:" comes first.
  lua_createtable(lua, 0, 1);
  push_field(lua, "format", text.substr(0, kFormatBytes));
  push_text(lua, text.substr(kFormatBytes + 1));
  lua_setfield(lua, -2, "string");
  lua_setfield(lua, -2, "verbatim_string");
}

// Numbers out of range give the same result as Redis on x86.
int64_t whole_part(double number) {
  constexpr double kEnd = 9223372036854775808.0;
  return number >= -kEnd && number < kEnd ? static_cast<int64_t>(number) : INT64_MIN;
}

// Writes a value, including nested ones.
class ValueWriter {
 public:
  ValueWriter(lua_State* lua, Reply& reply, int version)
      : lua_(lua), reply_(reply), version_(version), begun_(reply.begin()) {}

  // Pops the value on top of the stack and writes it.
  void write() {
    if (is_too_long()) return lua_pop(lua_, 1);
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        reply_.bulk(text_at(lua_, -1));
        break;
      case LUA_TNUMBER:
        reply_.integer(whole_part(lua_tonumber(lua_, -1)));
        break;
      case LUA_TBOOLEAN:
        write_boolean(lua_toboolean(lua_, -1) != 0);
        break;
      case LUA_TTABLE:
        write_table();
        break;
      default:
        reply_.null();
    }
    lua_pop(lua_, 1);
  }
  [[nodiscard]] bool is_too_long() const { return reply_.begin() - begun_ > kReplyBytesMax; }

 private:
  void write_boolean(bool value) {
    if (version_ == 3) return reply_.boolean(value);
    value ? reply_.integer(1) : reply_.null();
  }

  // Pushes a field of the table on top of the stack, if the field has that type.
  [[nodiscard]] bool push_if(const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  void write_table() {
    constexpr int kSlotsNeeded = 8;
    if (nesting_ >= kNestingMax || lua_checkstack(lua_, kSlotsNeeded) == 0) {
      return reply_.error("ERR reached lua stack limit");
    }
    ++nesting_;
    if (!write_marked()) write_array();
    --nesting_;
  }

  // Writes a table that stands for a type that Lua does not have. Returns false if it does not.
  [[nodiscard]] bool write_marked() {
    if (push_if("err", LUA_TSTRING)) {
      reply_.error(text_at(lua_, -1));
    } else if (push_if("ok", LUA_TSTRING)) {
      write_status(std::string(text_at(lua_, -1)));
    } else if (push_if("double", LUA_TNUMBER)) {
      reply_.number(lua_tonumber(lua_, -1));
    } else if (push_if("big_number", LUA_TSTRING)) {
      write_big_number(text_at(lua_, -1));
    } else if (push_if("verbatim_string", LUA_TTABLE)) {
      write_verbatim();
    } else if (push_if("map", LUA_TTABLE)) {
      write_pairs(/*is_set=*/false);
    } else if (push_if("set", LUA_TTABLE)) {
      write_pairs(/*is_set=*/true);
    } else {
      return false;
    }
    lua_pop(lua_, 1);
    return true;
  }

  void write_status(std::string text) {
    for (char& c : text) {
      if (c == '\r' || c == '\n') c = ' ';
    }
    reply_.simple(text);
  }

  void write_big_number(std::string_view digits) {
    bool is_line = digits.find_first_of("\r\n") == std::string_view::npos;
    if (reply_.version() != 3 || !is_line) return reply_.bulk(digits);
    reply_.raw("(");
    reply_.raw(digits);
    reply_.raw("\r\n");
  }

  void write_verbatim() {
    if (!push_if("string", LUA_TSTRING)) return reply_.null();
    std::string_view text = text_at(lua_, -1);
    lua_pushstring(lua_, "format");
    lua_rawget(lua_, -3);
    std::string_view format = text_at(lua_, -1);
    reply_.verbatim(text, format.size() == 3 ? format : "txt");
    lua_pop(lua_, 2);
  }

  // Counts first, since sizes precede elements: inserting a size later would move the bytes of
  // nested tables once per level.
  void write_pairs(bool is_set) {
    size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) ++count;
    is_set ? reply_.set(count) : reply_.map(count);
    lua_pushnil(lua_);
    while (lua_next(lua_, -2) != 0) {
      if (is_too_long()) {
        lua_pop(lua_, 2);
        break;
      }
      lua_pushvalue(lua_, -2);
      write();
      if (is_set) {
        lua_pop(lua_, 1);
      } else {
        write();
      }
    }
  }

  void write_array() {
    int count = 0;
    for (bool is_end = false; !is_end; lua_pop(lua_, 1)) {
      lua_rawgeti(lua_, -1, count + 1);
      is_end = lua_isnil(lua_, -1);
      if (!is_end) ++count;
    }
    reply_.array(static_cast<size_t>(count));
    for (int i = 1; i <= count && !is_too_long(); ++i) {
      lua_rawgeti(lua_, -1, i);
      write();
    }
  }

  lua_State* lua_;
  Reply& reply_;
  int version_;
  size_t begun_;
  int nesting_ = 0;
};

}  // namespace

void push_text(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

std::string_view text_at(lua_State* lua, int index) {
  size_t size = 0;
  const char* text = lua_tolstring(lua, index, &size);
  return text == nullptr ? std::string_view{} : std::string_view{text, size};
}

void push_error(lua_State* lua, std::string_view text) {
  push_field(lua, "err", text);
}

int raise_error(lua_State* lua, std::string_view error) {
  push_error(lua, error);
  return lua_error(lua);
}

std::string error_text(lua_State* lua, int index) {
  if (lua_istable(lua, index)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, index);
    return lua_isstring(lua, -1) ? std::string(text_at(lua, -1)) : "ERR unknown error";
  }
  std::string_view text = text_at(lua, index);
  return "ERR " + std::string(text.data() == nullptr ? luaL_typename(lua, index) : text);
}

void push_reply(lua_State* lua, std::string_view* bytes) {
  luaL_checkstack(lua, LUA_MINSTACK, "too deep a reply");
  const std::optional<RespItem> item = take_resp_item(bytes);
  DYNO_CHECK(item.has_value());
  const std::string_view line = item->text;
  const auto count = static_cast<size_t>(item->count);
  switch (item->kind) {
    case '+':
      return push_field(lua, "ok", line);
    case '-':
      return push_error(lua, line);
    case ':':
      return lua_pushnumber(lua, static_cast<double>(parse_int64(line).value_or(0)));
    case '#':
      return lua_pushboolean(lua, line == "t");
    case '_':
      return lua_pushnil(lua);
    case '(':
      return push_field(lua, "big_number", line);
    case ',':
      lua_createtable(lua, 0, 1);
      lua_pushnumber(lua, parse_double(line).value_or(0));
      return lua_setfield(lua, -2, "double");
    case '%':
      return push_pairs(lua, "map", count, bytes);
    case '~':
      return push_pairs(lua, "set", count, bytes);
    case '=':
      return push_verbatim(lua, item->text);
    default:
      // Arrays and bulk strings, which may be null in RESP2.
      if (item->count < 0) return lua_pushboolean(lua, 0);
      if (item->kind == '$') return push_text(lua, item->text);
      return push_array(lua, count, bytes);
  }
}

bool reply_value(lua_State* lua, Reply& reply, int version) {
  ValueWriter writer(lua, reply, version);
  writer.write();
  return !writer.is_too_long();
}

}  // namespace dyno
