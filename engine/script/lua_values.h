// SPDX-License-Identifier: Apache-2.0
//
// Converts replies to Lua values and back, as Redis documents it.
//
//   reply            Lua                                     and back
//   integer          number                                  integer, without its fraction
//   bulk string      string                                  the same
//   status, error    {ok = text}, {err = text}               the same
//   array            table                                   the same, up to the first nil
//   null             false; after setresp(3) nil             null
//   RESP3's others   {double = n}, {map = t}, {set = t}, {big_number = text},
//                    {verbatim_string = {string = text, format = text}}, true and false
#pragma once

#include <string>
#include <string_view>

#include "protocol/resp_reply.h"

struct lua_State;

namespace dyno {

void push_text(lua_State* lua, std::string_view text);
// The value of a string or a number at `index`.
[[nodiscard]] std::string_view text_at(lua_State* lua, int index);
// Pushes {err = text}, which represents an error in scripts.
void push_error(lua_State* lua, std::string_view text);
// Raises such an error; does not return.
int raise_error(lua_State* lua, std::string_view error);
// The text of an uncaught error. `index` is positive.
[[nodiscard]] std::string error_text(lua_State* lua, int index);
// Pushes the first reply in `bytes` and removes it from them.
void push_reply(lua_State* lua, std::string_view* bytes);
// Pops the value on top of the stack and replies with it. `version` is the one that the script has
// set with redis.setresp. Returns false if the reply is too long; it is then cut at any place.
[[nodiscard]] bool reply_value(lua_State* lua, Reply& reply, int version);

}  // namespace dyno
