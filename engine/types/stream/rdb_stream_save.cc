// SPDX-License-Identifier: Apache-2.0
//
// Writes a stream in the format of Redis (rdb_stream.h).
#include <algorithm>
#include <cstring>

#include "engine/types/rdb_save.h"
#include "engine/types/stream/rdb_stream.h"
#include "engine/types/stream/stream_fields.h"
#include "protocol/number.h"

namespace dyno {
namespace {

void append_fixed(uint64_t value, size_t bytes, std::string* out) {
  out->append(reinterpret_cast<const char*>(&value), bytes);
}

// Builds a listpack (rdb_blob.h).
class ListpackWriter {
 public:
  void integer(int64_t value) {
    const size_t start = bytes_.size();
    const auto fits = [value](int bits) { return value >> (bits - 1) == value >> 63; };
    const auto raw = static_cast<uint64_t>(value);
    if (value >= 0 && value < 128) {
      append_fixed(raw, 1, &bytes_);
    } else if (fits(13)) {
      append_fixed(0xc0 | (raw >> 8 & 0x1f) | (raw & 0xff) << 8, 2, &bytes_);
    } else {
      // f1 to f4: two, three, four and eight bytes.
      const size_t width = fits(16) ? 2 : fits(24) ? 3 : fits(32) ? 4 : 8;
      append_fixed(0xf0 + std::min<size_t>(width - 1, 4), 1, &bytes_);
      append_fixed(raw, width, &bytes_);
    }
    end_item(start);
  }

  void text(std::string_view value) {
    if (int64_t number = 0; is_canonical_int64(value, &number)) return integer(number);
    const size_t start = bytes_.size();
    const uint64_t size = value.size();
    if (size < 64) {
      append_fixed(0x80 | size, 1, &bytes_);
    } else if (size < 4096) {
      append_fixed(0xe0 | size >> 8 | (size & 0xff) << 8, 2, &bytes_);
    } else {
      append_fixed(0xf0 | size << 8, 5, &bytes_);
    }
    bytes_.append(value);
    end_item(start);
  }

  [[nodiscard]] std::string_view finish() {
    bytes_.push_back('\xff');
    const uint64_t header = bytes_.size() | std::min<uint64_t>(count_, UINT16_MAX) << 32;
    std::memcpy(bytes_.data(), &header, kHeaderBytes);
    return bytes_;
  }

 private:
  static constexpr size_t kHeaderBytes = 6;

  // The item's size follows it, to be read backwards. Redis takes one more byte than is needed for
  // the largest size of each width but the first.
  void end_item(size_t start) {
    const uint64_t size = bytes_.size() - start;
    const size_t width = size <= 127 ? 1 : std::max<size_t>(varint_bytes(size + 1), 2);
    for (size_t i = width; i-- > 0;) {
      append_fixed((size >> (7 * i) & 127) | (i + 1 == width ? 0 : 128), 1, &bytes_);
    }
    ++count_;
  }

  std::string bytes_ = std::string(kHeaderBytes, '\0');
  uint64_t count_ = 0;
};

void save_id(StreamId id, std::string* out) {
  save_rdb_length(id.ms, out);
  save_rdb_length(id.seq, out);
}

void save_node(const IdLog& entries, const IdLog::Stretch& stretch, std::string* out) {
  constexpr int64_t kFlagSameNames = 2;
  constexpr int64_t kItemsBeforeFields = 3;
  const IdLog::Item first = *entries.find(stretch.ids.first);
  ListpackWriter pack;
  pack.integer(static_cast<int64_t>(stretch.count));
  pack.integer(0);
  pack.integer(static_cast<int64_t>(field_count(first)));
  for_each_field(first, [&](std::string_view name, std::string_view) { pack.text(name); });
  pack.integer(0);
  entries.for_each(stretch.ids, [&](const IdLog::Item& entry) {
    const bool has_names = entry.names != first.names;
    const auto count = static_cast<int64_t>(field_count(entry));
    pack.integer(has_names ? 0 : kFlagSameNames);
    pack.integer(static_cast<int64_t>(entry.id.ms - first.id.ms));
    pack.integer(static_cast<int64_t>(entry.id.seq - first.id.seq));
    if (has_names) pack.integer(count);
    for_each_field(entry, [&](std::string_view name, std::string_view value) {
      if (has_names) pack.text(name);
      pack.text(value);
    });
    pack.integer(kItemsBeforeFields + (has_names ? 1 + 2 * count : count));
    return true;
  });
  save_rdb_length(StreamId::kBytes, out);
  first.id.append_bytes(out);
  save_rdb_string(pack.finish(), out);
}

void save_group(const StreamGroup& group, uint8_t type, std::string* out) {
  const auto save_time = [out](int64_t ms) { append_fixed(static_cast<uint64_t>(ms), 8, out); };
  const GroupPosition position = group.position_before_late();
  save_rdb_string(group.name, out);
  save_id(position.last_id, out);
  if (type >= kRdbStreamCounted) save_rdb_length(static_cast<uint64_t>(position.entries_read), out);
  save_rdb_length(group.pending().size(), out);
  for (const auto& [id, entry] : group.pending()) {
    id.append_bytes(out);
    save_time(entry.is_released() ? 0 : entry.delivered_ms);
    save_rdb_length(entry.deliveries, out);
  }
  save_rdb_length(group.consumers().size(), out);
  for (const auto& [name, consumer] : group.consumers()) {
    save_rdb_string(name, out);
    save_time(consumer.seen_ms);
    if (type >= kRdbStreamActive) save_time(consumer.active_ms);
    save_rdb_length(consumer.pending.size(), out);
    for (const StreamId id : consumer.pending) id.append_bytes(out);
  }
  if (type < kRdbStreamReleased) return;
  save_rdb_length(group.released().size(), out);
  for (const StreamId id : group.released_in_turn()) id.append_bytes(out);
}

void save_producers(const StreamProducers& producers, std::string* out) {
  save_rdb_length(producers.head.seconds, out);
  save_rdb_length(producers.head.messages, out);
  save_rdb_length(producers.all().size(), out);
  for (const auto& [name, producer] : producers.all()) {
    save_rdb_string(name, out);
    save_rdb_length(producer.by_age.size(), out);
    for (const auto& [id, each] : producer.by_age) {
      save_rdb_string(each.message, out);
      save_id(id, out);
    }
  }
  save_rdb_length(producers.head.added, out);
  save_rdb_length(producers.head.duplicates, out);
}

}  // namespace

void save_rdb_stream(const StreamData& data, uint8_t type, std::string* out) {
  const IdLog& entries = data.entries();
  std::vector<IdLog::Stretch> nodes;
  for (IdRange rest; !rest.empty(); rest = IdRange::after(nodes.back().ids.last)) {
    const IdLog::Stretch stretch = entries.first_stretch(rest);
    if (stretch.count == 0) break;
    nodes.push_back(stretch);
  }
  out->push_back(static_cast<char>(type));
  save_rdb_length(nodes.size(), out);
  for (const IdLog::Stretch& node : nodes) save_node(entries, node, out);
  save_rdb_length(entries.size(), out);
  save_id(data.head.last_id, out);
  if (type >= kRdbStreamCounted) {
    save_id(data.first_entry_id(), out);
    save_id(data.head.max_deleted_id, out);
    save_rdb_length(data.head.entries_added, out);
  }
  save_rdb_length(data.groups().size(), out);
  for (const auto& [_, group] : data.groups()) save_group(group, type, out);
  if (type < kRdbStreamProducers) return;
  const StreamProducers none;
  save_producers(data.producers() != nullptr ? *data.producers() : none, out);
}

}  // namespace dyno
