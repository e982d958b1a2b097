// SPDX-License-Identifier: Apache-2.0
//
// What stream commands need of a stream whose entries are partly on disk (command_reach.h).
#pragma once

#include "engine/commands/command_reach.h"

namespace dyno {

// REQUIRES: the command is one for streams, and the value is a stream.
void add_stream_command(const CommandKey& key, Reach* reach);

}  // namespace dyno
