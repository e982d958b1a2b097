// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/checkpoint/log_replay.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/disk/checkpoint/write_batch.h"

namespace dyno {
namespace {

// The log was synced up to its first record after the checkpoint, so no earlier end is torn.
Replay without_log(uint64_t checkpoint, LogEnd end) {
  if (end.kind != LogEnd::Kind::kUnreadable) end.kind = LogEnd::Kind::kDamaged;
  end.next = checkpoint;
  Replay none;
  none.checkpoint = none.oldest_segment = checkpoint;
  none.end = std::move(end);
  return none;
}

}  // namespace

Replay replay_log(LogFolder& folder, uint64_t checkpoint, const HashRule& rule) {
  std::optional<uint64_t> oldest;
  const LogEnd first = read_log(folder, checkpoint, [&](const LogRecord& record) {
    const std::optional<WriteBatch> batch = WriteBatch::decode(record.payload, {}, nullptr);
    if (batch) oldest = batch->oldest_segment();
    return false;
  });
  if (!oldest) {
    Replay none = without_log(checkpoint, first);
    std::vector<LogFolder::Listed> all;
    none.begins_later = folder.list(&all).empty() && !all.empty() &&
                        all.back().first > checkpoint &&
                        std::ranges::count(all, checkpoint, &LogFolder::Listed::first) == 0;
    return none;
  }
  Replay replay;
  replay.checkpoint = checkpoint;
  replay.oldest_segment = *oldest;
  replay.end = read_log(folder, *oldest, [&](const LogRecord& record) {
    const bool is_new = record.number >= checkpoint;
    const std::optional<WriteBatch> batch =
        WriteBatch::decode(record.payload, replay.entries, is_new ? &rule : nullptr);
    if (!batch) return false;
    batch->apply_to(replay.buffer.get());
    batch->apply_to(&replay.entries, record.segment);
    replay.segments += is_new && record.number == record.segment ? 1 : 0;
    return true;
  });
  if (replay.end.next <= checkpoint) return without_log(checkpoint, replay.end);
  if (replay.end.kind == LogEnd::Kind::kRefused) replay.end.kind = LogEnd::Kind::kDamaged;
  return replay;
}

}  // namespace dyno
