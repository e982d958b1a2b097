// SPDX-License-Identifier: Apache-2.0
//
// Puts parts into a stream and takes them out (types/stream/stream_part.h), once the merge has decided
// that they win. The value follows from the parts that exist, whatever their order was:
//
//   stream     It exists as long as any part does.
//   last ID    The head's, or that of the last entry if that is higher.
//   group      It exists as long as it has a position or a consumer. record/group_record.h says how
//              far it has read, and which entries are late.
//   consumer   It exists as long as it has a part or a pending entry.
//
// So what is written while another rack removes its group or its stream stays, as a field of a hash
// does, and no pending entry is hidden.
//
// REQUIRES: the key is missing or a stream, and the pages of the entries concerned are in memory.
#pragma once

#include <string_view>

#include "engine/execution/context.h"
#include "engine/replica/key_state.h"
#include "engine/types/stream/stream_data.h"
#include "engine/types/stream/stream_record.h"

namespace dyno {

// Makes the entry late in each group that has passed it without delivering it, and in no other.
void note_lateness(StreamRecord& record, StreamData& data, StreamId id, Stamp stamp);

class StreamMerge {
 public:
  StreamMerge(KeyState& state, Key& key) : state_(state), key_(key) {}

  // `old` is the stamp that the part has had, or 0.
  void put(const StreamPart& part, std::string_view name, std::string_view value, Stamp old,
           Stamp stamp);
  // REQUIRES: the part exists, with the stamp `old`.
  void erase(const StreamPart& part, std::string_view name, Stamp old);

 private:
  [[nodiscard]] StreamRecord& record() { return *state_->stream; }
  [[nodiscard]] StreamData& data();
  // These create what is missing, as implied.
  [[nodiscard]] StreamGroup& group_of(const StreamPart& part);
  [[nodiscard]] static StreamConsumer& consumer_of(StreamGroup& group, std::string_view name);

  void follow_head();
  void put_position(const StreamPart& part, std::string_view name, std::string_view value,
                    Stamp old, Stamp stamp);
  // Finds the late entries among these, of which none is late so far.
  void find_late(GroupRecord& positions, StreamGroup& group, IdRange range);
  // Takes the group's position from its record, and finds all its late entries anew.
  void renew_position(StreamGroup& group);
  void end_lateness(GroupRecord& positions, StreamGroup& group, const RackPosition::Pass& pass);
  // Removes the consumer, which may be null, and then the group, if nothing implies them any more.
  void tidy(StreamGroup& group, StreamConsumer* consumer);

  KeyState& state_;
  Key& key_;
};

}  // namespace dyno
