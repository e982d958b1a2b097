// SPDX-License-Identifier: Apache-2.0
//
// Makes Lua hash all bytes of a long string.
//
// Lua 5.1 keeps every string in one hash table, and hashes at most 31 bytes of each. Texts of one
// length that differ only elsewhere, such as JSON documents with different ids, all lie in one
// chain: creating n of them takes n * n steps, and so does using them as keys.
//
// No setting changes that, so the linker redirects the library's calls of the one function that
// creates strings (meson.build). Strings of less than 32 bytes go straight on to the library, and
// keep the order that they have in Redis' tables. Longer ones are looked up by a hash of all their
// bytes; a new one is created by the library, and then moved to the chain of that hash.
//
// This reads private structures of Lua 5.1.5, the last release of that language.
#pragma once

struct lua_State;

namespace dyno {

// Stops the process unless the library has those structures, and its calls are redirected. To be
// called in protected mode, before the state has any long string.
void check_string_hash(lua_State* lua);

}  // namespace dyno
