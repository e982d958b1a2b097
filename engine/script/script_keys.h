// SPDX-License-Identifier: Apache-2.0
//
// Which keys a script will use, as far as can be known before it runs. That chooses the quickest
// way to run it, and never changes its result.
//
// The text is examined once: in most scripts, each call plainly takes its keys from KEYS. Of the
// others, the runs under locks show which keys they use. The result is kept as Script::keys_used.
#pragma once

#include <memory>
#include <string_view>

#include "engine/execution/command.h"
#include "engine/script/script_library.h"

namespace dyno {

// Never kUnexamined, kOpaqueSeen or kComputedSeen. In a library, `keys` stands for KEYS.
[[nodiscard]] ScriptKeys examine_script(std::string_view text, const CommandTable& commands);

// The script of an EVAL or its kin, examined; null if this node does not have it.
[[nodiscard]] std::shared_ptr<const Script> script_of(const CommandSpec& spec, Args args,
                                                      const CommandTable& commands);
// Whether it is likely to stay at the owner of its declared keys. `is_tagged`: the first of them
// has a hash tag or is in a key group.
[[nodiscard]] bool keeps_to_keys(const Script& script, bool is_tagged);
// A run under locks has ended, and has used keys in this way.
void note_run(const Script& script, bool has_left_keys, bool was_wide);
// Learns from the error of a script that has run at one owner, and has needed another.
void note_script_error(std::string_view reply);

}  // namespace dyno
