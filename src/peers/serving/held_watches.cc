// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/held_watches.h"

#include "engine/execution/blocking.h"
#include "engine/execution/executor.h"

namespace dyno {

Version HeldWatches::watch(Context& context, std::string_view name, uint64_t elections) {
  const std::lock_guard lock(mutex_);
  const Watches::key_type key(context.db, name);
  if (!newer_.contains(key)) {
    auto known = older_.extract(key);
    if (newer_bytes_ >= kBytesMax) drop_older();
    newer_.insert(std::move(known));
    // The session and the slot have the name, too.
    newer_bytes_ += sizeof(Watch) + kWatchBytes + 3 * name.size();
  }
  Watch& watch = newer_[key];
  if (!watch.is_valid()) {
    executor_.unwatch(watch.session);
    Context own{executor_, context.keyspace, context.limits, watch.session, context.reply};
    own.db = context.db;
    executor_.watch(own, name);
    watch.number = ++last_number_;
  }
  return {watch.number, process_ + elections};
}

bool HeldWatches::holds(int db, const std::string& name, Version version,
                        uint64_t elections) const {
  const std::lock_guard lock(mutex_);
  for (const Watches* watches : {&newer_, &older_}) {
    const auto found = watches->find({db, name});
    if (found == watches->end()) continue;
    return found->second.is_valid() &&
           version == Version{found->second.number, process_ + elections};
  }
  return false;
}

void HeldWatches::look(int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (newer_until_ms_ != 0 && now_ms >= newer_until_ms_) drop_older();
  if (newer_until_ms_ == 0) newer_until_ms_ = now_ms + kKeptMs;
}

size_t HeldWatches::size() const {
  const std::lock_guard lock(mutex_);
  return newer_.size() + older_.size();
}

void HeldWatches::drop_older() {
  for (auto& [key, watch] : older_) executor_.unwatch(watch.session);
  older_ = std::exchange(newer_, {});
  newer_bytes_ = 0;
  newer_until_ms_ = 0;
}

}  // namespace dyno
