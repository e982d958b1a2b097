// SPDX-License-Identifier: Apache-2.0
#include "src/storage/kept_values.h"

#include <utility>

#include "engine/replica/key_export.h"

namespace dyno {
namespace {

// How often a log that is behind is checked for failure.
constexpr int64_t kDrainMs = 500;

}  // namespace

bool KeptValues::mark(Key& key, Leaving* value) {
  if (!may_go(replica_, key, &value->memory_bytes)) return false;
  const Digest version = written_version(replica_, key.db(), key.name());
  value->mark.assign(reinterpret_cast<const char*>(&version), sizeof(version));
  return true;
}

std::string KeptValues::write(std::vector<Leaving>& values) {
  if (values.empty()) return {};
  // Their writes were appended before they were marked.
  uint64_t position = log_.appended();
  if (position == synced_ && !log_.is_failing()) return {};
  // Waits even for a slow disk: otherwise memory would grow.
  while (!log_.drain(kDrainMs, position)) {
    if (log_.is_failing()) return "the disk does not take what was written";
  }
  std::string why = store_.sync();
  if (why.empty()) synced_ = position;
  return why;
}

void KeptValues::make(Returning& value, const std::function<void()>& pause) {
  value.value = loader_.load(value.name.db, value.name.text, value.bytes, pause);
}

}  // namespace dyno
