// SPDX-License-Identifier: Apache-2.0
#include "src/storage/cold/kept_values.h"

#include <utility>

#include "engine/replica/key_export.h"

namespace dyno {
namespace {

// How often a log that is behind is checked for failure.
constexpr int64_t kDrainMs = 500;

}  // namespace

std::string KeptValues::mark_of(const Key& key) {
  const Digest version = written_version(replica_, key.db(), key.name());
  return {reinterpret_cast<const char*>(&version), sizeof(version)};
}

bool KeptValues::is_unchanged(const Leaving& value) {
  const std::lock_guard lock(mutex_);
  const auto found = returned_.find(value.name);
  return found != returned_.end() && found->second == value.mark;
}

bool KeptValues::mark(Key& key, Leaving* value) {
  if (!may_go(replica_, key, &value->memory_bytes)) return false;
  value->mark = mark_of(key);
  return true;
}

bool KeptValues::may_leave(const Leaving& value) {
  return !log_.is_failing() || is_unchanged(value);
}

bool KeptValues::sync() {
  if (log_.is_failing()) return false;
  const uint64_t position = log_.appended();
  if (position == synced_) return true;
  const uint64_t failures = log_.figures().failures;
  // Waits even for a slow disk: otherwise memory would grow.
  while (!log_.drain(kDrainMs, position)) {
    if (log_.is_failing()) return false;
  }
  if (const std::string why = store_.sync(); !why.empty()) {
    log_.report_failure(why);
    return false;
  }
  // The files may have been opened again in between, without what was not synced.
  if (log_.figures().failures != failures) return false;
  synced_ = position;
  return true;
}

void KeptValues::write(std::vector<Leaving>& values) {
  // Their writes were appended before they were marked.
  if (!values.empty() && !sync()) {
    std::erase_if(values, [&](const Leaving& each) { return !is_unchanged(each); });
  }
  if (store_.is_suspect()) {
    std::erase_if(values, [&](const Leaving& each) {
      return !store_.read_key({each.name.slot, each.name.db, each.name.text}).failure.empty();
    });
  }
  const std::lock_guard lock(mutex_);
  if (!returned_.empty() && !log_.has_failed()) returned_ = {};
}

void KeptValues::note_left(const ColdName& name) {
  const std::lock_guard lock(mutex_);
  if (!returned_.empty()) returned_.erase(name);
}

bool KeptValues::restore(Key& key, Returning& value) {
  if (!loader_.give(key, value.value)) return false;
  if (!log_.has_failed()) return true;
  std::string mark = mark_of(key);
  const std::lock_guard lock(mutex_);
  returned_[value.name] = std::move(mark);
  return true;
}

void KeptValues::make(Returning& value, const std::function<void()>& pause) {
  value.value = loader_.load(value.name.db, value.name.text, value.bytes, pause);
}

void KeptValues::make_at_once(Returning& value) {
  value.value = loader_.load_at_once(value.name.db, value.name.text, value.bytes);
}

}  // namespace dyno
