// SPDX-License-Identifier: Apache-2.0
//
// A disk for hints (ring/core/hint_disk.h) in memory, which is slow and fails when a test says so.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "protocol/check.h"
#include "ring/core/hint_disk.h"

namespace dyno {

struct ModelHintDisk final : HintDisk {
  std::optional<SegmentId> write(std::string bytes) override {
    if (refuses()) return std::nullopt;
    segments[++last_id] = std::move(bytes);
    return last_id;
  }
  Read read(SegmentId id, std::string* bytes) override {
    const Read result = next_read();
    if (result == Read::kDone) *bytes = std::move(segments.at(id));
    return result;
  }
  void erase(SegmentId id) override { DYNO_CHECK(segments.erase(id) == 1); }

  std::function<bool()> refuses = [] { return false; };
  std::function<Read()> next_read = [] { return Read::kDone; };
  std::map<SegmentId, std::string> segments;
  SegmentId last_id = 0;
};

}  // namespace dyno
