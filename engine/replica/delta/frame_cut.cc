// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/delta/frame_cut.h"

#include "engine/replica/delta/delta_kinds.h"
#include "protocol/check.h"

namespace dyno {

void cut_frame(std::string_view frame, const std::function<void(std::string_view)>& visit,
               size_t full_bytes) {
  if (frame.size() <= full_bytes) return visit(frame);
  FrameWriter part;
  std::string_view element;
  auto add = [&](const Delta& delta) {
    for (const Fact& fact : delta.facts) {
      // Half of a counter would show a value that it never had. Items have no element.
      const bool goes_on = fact.element == element && !is_of_item(fact);
      // The next frame begins with the key's name again, which may be long.
      if (!goes_on && !part.empty() && part.byte_count() >= full_bytes + 2 * delta.key.size()) {
        visit(part.finish());
        part.clear();
      }
      part.add(delta.db, delta.key, fact);
      element = fact.element;
    }
    return true;
  };
  DYNO_CHECK(read_frame_in_parts(frame, kPartFacts, std::ref(add)).empty());
  if (!part.empty()) visit(part.finish());
}

}  // namespace dyno
