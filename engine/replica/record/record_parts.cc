// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/record_parts.h"

namespace dyno {

RecordParts RecordParts::of(KeyRecord& record) {
  return {.listed = &record.stamps,
          .field_deadlines = record.field_deadlines.get(),
          .list = record.list.get(),
          .counters = record.counters.get(),
          .gone = record.gone.get(),
          .shelved_deadlines = record.shelved_deadlines.get()};
}

// The cursor's upper half is the number of a part, its lower half that part's own cursor.
uint64_t RecordParts::leave_thin_spans(uint64_t cursor) const {
  uint64_t next_part = 0;
  // True if the part has more to move.
  const auto step = [&](auto* part) {
    if (cursor >> 32 != next_part++) return false;
    const uint32_t next =
        part == nullptr ? 0 : part->leave_thin_spans(static_cast<uint32_t>(cursor));
    cursor = next == 0 ? next_part << 32 : (next_part - 1) << 32 | next;
    return next != 0;
  };
  const bool has_more = step(listed) || step(stamps) || step(field_deadlines) || step(counters) ||
                        step(gone) || step(shelved_deadlines) ||
                        (list != nullptr && (step(&list->ids) || step(&list->changed) ||
                                             step(&list->dead) || step(&list->dying)));
  return has_more ? cursor : 0;
}

}  // namespace dyno
