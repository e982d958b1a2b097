// SPDX-License-Identifier: Apache-2.0
//
// A key as a stream. Commands change streams only through these mutators, which record the changes
// as parts (stream_part.h). Unlike other collections, a stream exists even without entries.
//
// In these effects, `element` is the name of a part. All are recorded after the change, or while
// the part is being removed.
//
//   kPart       value: the part's. is_new, for a group's position: the group begins anew there.
//               Otherwise it has been given all entries up to that ID.
//   kPartErase  The part is removed.
//   kPartTrim   That entry and all before it are removed.
//
// The key is missing or a stream. Guarded by the lock of the key's slot.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/keyspace/value.h"
#include "engine/types/stream/stream_data.h"

namespace dyno {

struct StreamPart;

[[nodiscard]] inline StreamData& stream_of(const Entry* entry) {
  return *entry->large<StreamData>();
}

extern const ValueOps kStreamOps;

// An entry that owns the data.
[[nodiscard]] Entry* make_stream_entry(int db, std::string_view name, bool has_deadline,
                                       StreamData* data);

class Stream {
 public:
  explicit Stream(Key& key) : key_(key) {}

  // REQUIRES, for all but the next one: the key exists.
  [[nodiscard]] StreamData& data() const { return stream_of(key_.entry()); }

  // REQUIRES: the key is missing. The caller then adds an entry or a group.
  void create();

  // --- Entries ---

  // REQUIRES: the ID is above the last. `fields` are names and values in turn.
  void add(StreamId id, Args fields);
  // Returns whether the entry existed.
  bool erase(StreamId id);
  // Returns how many entries went.
  uint64_t trim(const TrimRule& rule);
  void set_head(const StreamHead& head);

  // --- Groups ---

  // The group goes on behind this position, whatever it has read so far.
  void set_position(StreamGroup& group, const GroupPosition& position);
  // It has been given all entries up to `through`, and is now at `position`.
  void advance(StreamGroup& group, StreamId through, const GroupPosition& position);
  void erase_group(StreamGroup& group);

  // The consumer, which is created if it is new, has asked for entries. That alone is not recorded:
  // an idle poll must not write.
  StreamConsumer& see_consumer(StreamGroup& group, std::string_view name);
  // It has got some. That is recorded once a second.
  void note_active(const StreamGroup& group, StreamConsumer& consumer);
  void erase_consumer(StreamGroup& group, StreamConsumer& consumer);

  void put_pending(StreamGroup& group, StreamId id, const PendingEntry& entry);
  // Returns whether the entry was pending.
  bool erase_pending(StreamGroup& group, StreamId id);

  // --- Idempotent producers ---

  // The entry that the message has become, if that is still remembered.
  [[nodiscard]] std::optional<StreamId> find_message(MessageName name) const;
  // Also forgets some messages that are too old, or too many.
  void remember_message(MessageName name, StreamId id);
  void forget_messages();
  void set_producer_head(const ProducerHead& head);

  // In place of Key::changed() when no entries have changed: as in Redis, that does not concern
  // clients that watch or track the key. With `wakes`, waiting clients are looked at.
  void changed_groups(bool wakes = false);

 private:
  template <class Value>
  void record(const StreamPart& part, const Value& value);
  uint64_t trim_unreferenced(const TrimRule& rule);
  // Of the entries up to `last`.
  void erase_references(StreamId last);
  void forget_message(MessageName name);
  void record_erase(const StreamPart& part);
  void record_position(StreamGroup& group, const GroupPosition& position, bool is_new);
  void record_consumer(const StreamGroup& group, StreamConsumer& consumer);

  Key& key_;
};

}  // namespace dyno
