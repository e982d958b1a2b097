// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/undo_logs.h"

#include <algorithm>

#include "engine/replica/undo_log.h"
#include "protocol/check.h"

namespace dyno {

std::vector<std::shared_ptr<UndoLog>> UndoLogs::of(std::optional<uint64_t> key_hash) const {
  std::vector<std::shared_ptr<UndoLog>> found;
  if (empty()) return found;
  const auto add_all = [&found](auto range) {
    for (auto at = range.first; at != range.second; ++at) {
      if (std::shared_ptr<UndoLog> log = at->second.shared.lock()) found.push_back(std::move(log));
    }
  };
  {
    const std::lock_guard lock(mutex_);
    add_all(key_hash ? by_key_.equal_range(*key_hash) : std::pair(by_key_.begin(), by_key_.end()));
    add_all(by_key_.equal_range(kAllKeys));
  }
  std::ranges::sort(found);
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

void UndoLogs::give_up(std::optional<uint64_t> key_hash) const {
  for (const std::shared_ptr<UndoLog>& log : of(key_hash)) log->give_up();
}

void UndoLogs::add(uint64_t key_hash, UndoLog& log) {
  const std::lock_guard lock(mutex_);
  by_key_.emplace(key_hash, Listed{&log, log.weak_from_this()});
  ++count_;
}

void UndoLogs::erase(uint64_t key_hash, const UndoLog& log) {
  const std::lock_guard lock(mutex_);
  const auto [first, end] = by_key_.equal_range(key_hash);
  const auto found =
      std::find_if(first, end, [&log](const auto& each) { return each.second.log == &log; });
  DYNO_CHECK(found != end);
  by_key_.erase(found);
  --count_;
}

}  // namespace dyno
