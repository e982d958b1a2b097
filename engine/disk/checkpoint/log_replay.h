// SPDX-License-Identifier: Apache-2.0
//
// Recovery: what a write-ahead log has beyond the last checkpoint (checkpointer.h).
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "engine/disk/checkpoint/live_entries.h"
#include "engine/disk/checkpoint/write_buffer.h"
#include "engine/disk/log/log_folder.h"
#include "engine/disk/log/log_reader.h"
#include "protocol/token.h"

namespace dyno {

// If the log is damaged, this has all that came before the damage, and nothing later.
struct Replay {
  uint64_t checkpoint = 0;  // The first record that the checkpoint lacks.
  uint64_t oldest_segment = 0;
  LogEnd end;  // Never of the kind kRefused.
  std::shared_ptr<WriteBuffer> buffer = std::make_shared<WriteBuffer>();
  LiveEntries entries = {};
  size_t segments = 0;  // Since the checkpoint.
  // The log begins only later. So the damage may be that later checkpoints are lost.
  bool begins_later = false;
};

[[nodiscard]] Replay replay_log(LogFolder& folder, uint64_t checkpoint, const HashRule& rule);

}  // namespace dyno
