// SPDX-License-Identifier: Apache-2.0
//
// Puts parts into a stream and takes them out (stream_part.h), once the merge has decided
// that they win. The value follows from the parts that exist, whatever their order was:
//
//   stream     It exists as long as any part does.
//   last ID    The head's, or that of the last entry if that is higher.
//   group      It exists as long as it has a position, a consumer or a pending entry.
//              group_record.h says how far it has read, and which entries are late.
//   consumer   It exists as long as it has a part or a pending entry.
//
// So what is written while another rack removes its group or its stream stays, as a field of a hash
// does, and no pending entry is hidden.
//
// REQUIRES: the key is missing or a stream, and the pages of the entries concerned are in memory.
#pragma once

#include <string_view>

#include "engine/execution/context.h"
#include "engine/replica/part_ops.h"
#include "engine/types/stream/stream_data.h"
#include "engine/types/stream/stream_record.h"

namespace dyno {

// These change the record and the digest, but not the value. `name` is the part's, and `old` its
// former stamp or 0.
void put_stream_part(PartState& state, const StreamPart& part, std::string_view name,
                     std::string_view value, Stamp old, Stamp stamp);
void drop_stream_part(PartState& state, const StreamPart& part, std::string_view name, Stamp old);

// Makes the entry late in each group that has passed it without delivering it, and in no other.
void note_lateness(StreamRecord& record, StreamData& data, StreamId id, Stamp stamp);

class StreamMerge {
 public:
  explicit StreamMerge(PartState& state) : state_(state), key_(state.key()) {}

  // `old` is the stamp that the part has had, or 0.
  void put(const StreamPart& part, std::string_view name, std::string_view value, Stamp old,
           Stamp stamp);
  // REQUIRES: the part exists, with the stamp `old`.
  void erase(const StreamPart& part, std::string_view name, Stamp old);

 private:
  [[nodiscard]] StreamRecord& record() { return *state_.find<StreamRecord>(); }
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

  PartState& state_;
  Key& key_;
};

}  // namespace dyno
