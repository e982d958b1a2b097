// SPDX-License-Identifier: Apache-2.0
//
// The parts of a key's record that grow with its elements, whichever form the record has: for
// moving them out of thin spans (memory.h), a few allocations at a time.
#pragma once

#include <cstdint>

#include "engine/replica/record/key_record.h"

namespace dyno {

// Each may be null. Valid until the record changes.
struct RecordParts {
  [[nodiscard]] static RecordParts of(KeyRecord& record);

  [[nodiscard]] bool operator==(const RecordParts&) const = default;
  // As ValueOps::compact.
  [[nodiscard]] uint64_t leave_thin_spans(uint64_t cursor) const;

  ListedStamps* listed = nullptr;
  StampMap* stamps = nullptr;
  StampMap* field_deadlines = nullptr;
  ListRecord* list = nullptr;
  CounterMap* counters = nullptr;
  GoneElements* gone = nullptr;
  ShelvedDeadlines* shelved_deadlines = nullptr;
};

}  // namespace dyno
