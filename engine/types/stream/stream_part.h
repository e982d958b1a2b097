// SPDX-License-Identifier: Apache-2.0
//
// For effects, replicas and the disk, a stream is a map of *parts*, each with a name and a value.
// These bytes are stored and sent to other nodes, so they never change.
//
//   part      name                     value
//   head      'h'                      last:id entries_added:varint max_deleted:id
//   entry     'e' key                  (field:bytes value:bytes)+
//   position  'g' group rack:u8        see types/stream/rack_position.h
//   consumer  'c' group consumer       seen_ms:svarint active_ms:svarint
//   pending   'p' group key            delivered_ms:svarint deliveries:varint consumer
//             if it is released        (-2 - turn):svarint deliveries:varint
//   producers 's'                      seconds messages added duplicates, as varints
//   message   'm' producer message     id; the producer is written as a group is
//
//   key   := ms:u64 seq:u64            big-endian, so that names sort as IDs do; no entry has 0-0
//   group := size:u32 byte[size]       big-endian
//   id    := ms:varint seq:varint
//   bytes := size:varint byte[size]
//
// Each rack has its own position in a group. Effects know no racks: there the rack is 0, and the
// value is last:id entries_read:svarint.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/types/stream/stream_data.h"
#include "engine/types/stream/stream_fields.h"

namespace dyno {

// The name of a part.
struct StreamPart {
  enum class Kind : char {
    kHead = 'h',
    kEntry = 'e',
    kPosition = 'g',
    kConsumer = 'c',
    kPending = 'p',
    kProducers = 's',
    kMessage = 'm',
  };

  // Nothing if it is malformed. Views point into the name.
  [[nodiscard]] static std::optional<StreamPart> read(std::string_view name);
  [[nodiscard]] std::string name() const;

  Kind kind = Kind::kHead;
  std::string_view group = {};     // Or the producer.
  std::string_view consumer = {};  // Or the message.
  StreamId id = {};
  uint8_t rack = 0;
};

// Builds a value.
class PartBytes {
 public:
  PartBytes& number(uint64_t value);
  PartBytes& signed_number(int64_t value) { return number(zigzag(value)); }
  PartBytes& id(StreamId value) { return number(value.ms).number(value.seq); }
  PartBytes& bytes(std::string_view value) { return number(value.size()).rest(value); }
  PartBytes& rest(std::string_view value);
  [[nodiscard]] std::string take() { return std::move(bytes_); }

 private:
  std::string bytes_;
};

// Takes a value apart. Safe on any bytes: once something is wrong, all results are 0 or empty.
class PartParser {
 public:
  explicit PartParser(std::string_view value) : rest_(value) {}

  [[nodiscard]] uint64_t number(uint64_t most = UINT64_MAX);
  // A time or a count, or -1.
  [[nodiscard]] int64_t optional_number();
  [[nodiscard]] StreamId id();
  [[nodiscard]] std::string_view bytes();
  [[nodiscard]] std::string_view rest() { return std::exchange(rest_, {}); }

  [[nodiscard]] bool has_more() const { return !rest_.empty(); }
  // All was read, and nothing was wrong.
  [[nodiscard]] bool is_done() const { return is_good_ && rest_.empty(); }
  void fail() {
    is_good_ = false;
    rest_ = {};
  }

 private:
  std::string_view rest_;
  bool is_good_ = true;
};

struct ConsumerTimes {
  int64_t seen_ms = 0;
  int64_t active_ms = 0;
};

struct PendingValue {
  int64_t delivered_ms = 0;
  uint64_t deliveries = 0;
  std::string_view consumer;
  bool is_released = false;
};

[[nodiscard]] std::string part_value(const StreamHead& head);
[[nodiscard]] std::string part_value(const IdLog::Item& entry);
[[nodiscard]] std::string part_value(const GroupPosition& position);
[[nodiscard]] std::string part_value(const StreamConsumer& consumer);
[[nodiscard]] std::string part_value(const PendingEntry& entry);
[[nodiscard]] std::string part_value(const ProducerHead& head);
[[nodiscard]] std::string part_value(StreamId of_message);

// These return nothing, or false, for a malformed value. `fields` may be null.
[[nodiscard]] std::optional<StreamHead> read_stream_head(std::string_view value);
[[nodiscard]] bool read_entry_fields(std::string_view value, FieldsBuilder* fields);
[[nodiscard]] std::optional<GroupPosition> read_group_position(std::string_view value);
[[nodiscard]] std::optional<ConsumerTimes> read_consumer_times(std::string_view value);
[[nodiscard]] std::optional<PendingValue> read_pending_value(std::string_view value);
[[nodiscard]] std::optional<ProducerHead> read_producer_head(std::string_view value);
[[nodiscard]] std::optional<StreamId> read_message_id(std::string_view value);

}  // namespace dyno
