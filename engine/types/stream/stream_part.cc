// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_part.h"

#include <cstring>

namespace dyno {
namespace {

constexpr size_t kGroupSizeBytes = sizeof(uint32_t);
constexpr int64_t kFirstRelease = -2;

template <class Value>
std::optional<Value> if_done(const PartParser& parser, const Value& value) {
  return parser.is_done() ? std::optional(value) : std::nullopt;
}

}  // namespace

std::optional<StreamPart> StreamPart::read(std::string_view name) {
  if (name.empty()) return std::nullopt;
  StreamPart part{static_cast<Kind>(name.front())};
  name.remove_prefix(1);
  if (part.kind != Kind::kHead && part.kind != Kind::kEntry && part.kind != Kind::kProducers) {
    uint32_t size = 0;
    if (name.copy(reinterpret_cast<char*>(&size), sizeof(size)) < sizeof(size)) return std::nullopt;
    size = __builtin_bswap32(size);
    if (name.size() - kGroupSizeBytes < size) return std::nullopt;
    part.group = name.substr(kGroupSizeBytes, size);
    name.remove_prefix(kGroupSizeBytes + size);
  }
  switch (part.kind) {
    case Kind::kHead:
    case Kind::kProducers:
      return name.empty() ? std::optional(part) : std::nullopt;
    case Kind::kEntry:
    case Kind::kPending:
      if (name.size() != StreamId::kBytes) return std::nullopt;
      part.id = StreamId::of_bytes(name);
      if (part.kind == Kind::kEntry && part.id == StreamId{}) return std::nullopt;
      return part;
    case Kind::kPosition:
      if (name.size() != 1) return std::nullopt;
      part.rack = static_cast<uint8_t>(name.front());
      return part;
    case Kind::kConsumer:
    case Kind::kMessage:
      part.consumer = name;
      return part;
  }
  return std::nullopt;
}

std::string StreamPart::name() const {
  std::string bytes(1, static_cast<char>(kind));
  if (kind == Kind::kHead || kind == Kind::kProducers) return bytes;
  bytes.reserve(1 + kGroupSizeBytes + group.size() + consumer.size() + StreamId::kBytes);
  if (kind != Kind::kEntry) {
    const uint32_t size = __builtin_bswap32(static_cast<uint32_t>(group.size()));
    bytes.append(reinterpret_cast<const char*>(&size), sizeof(size)).append(group);
  }
  if (kind == Kind::kEntry || kind == Kind::kPending) id.append_bytes(&bytes);
  if (kind == Kind::kPosition) bytes.push_back(static_cast<char>(rack));
  if (kind == Kind::kConsumer || kind == Kind::kMessage) bytes.append(consumer);
  return bytes;
}

PartBytes& PartBytes::number(uint64_t value) {
  uint8_t varint[10];
  const auto size = static_cast<size_t>(write_varint(varint, value) - varint);
  return rest({reinterpret_cast<const char*>(varint), size});
}

PartBytes& PartBytes::rest(std::string_view value) {
  bytes_.append(value);
  return *this;
}

uint64_t PartParser::number(uint64_t most) {
  uint64_t value = 0;
  for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
    const auto byte = static_cast<uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    value |= uint64_t{byte & 127U} << shift;
    if (byte >= 128) continue;
    const bool is_shortest = shift == 0 || (byte != 0 && value >> shift == byte);
    if (is_shortest && value <= most) return value;
    break;
  }
  fail();
  return 0;
}

int64_t PartParser::optional_number() {
  const int64_t value = unzigzag(number());
  if (value >= -1) return value;
  fail();
  return 0;
}

StreamId PartParser::id() {
  const uint64_t ms = number();
  return {ms, number()};
}

std::string_view PartParser::bytes() {
  const uint64_t size = number();
  if (size > rest_.size()) fail();
  const std::string_view taken = rest_.substr(0, size);
  rest_.remove_prefix(taken.size());
  return taken;
}

std::string part_value(const StreamHead& head) {
  return PartBytes().id(head.last_id).number(head.entries_added).id(head.max_deleted_id).take();
}

std::string part_value(const IdLog::Item& entry) {
  PartBytes out;
  for_each_field(
      entry, [&](std::string_view name, std::string_view value) { out.bytes(name).bytes(value); });
  return out.take();
}

std::string part_value(const GroupPosition& position) {
  return PartBytes().id(position.last_id).signed_number(position.entries_read).take();
}

std::string part_value(const StreamConsumer& consumer) {
  return PartBytes().signed_number(consumer.seen_ms).signed_number(consumer.active_ms).take();
}

std::string part_value(const PendingEntry& entry) {
  PartBytes out;
  out.signed_number(entry.is_released() ? kFirstRelease - entry.delivered_ms : entry.delivered_ms);
  return out.number(entry.deliveries).rest(entry.consumer->name).take();
}

std::string part_value(const ProducerHead& head) {
  PartBytes out;
  return out.number(head.seconds)
      .number(head.messages)
      .number(head.added)
      .number(head.duplicates)
      .take();
}

std::string part_value(StreamId of_message) {
  return PartBytes().id(of_message).take();
}

std::optional<StreamHead> read_stream_head(std::string_view value) {
  PartParser in(value);
  const StreamHead head{in.id(), in.number(INT64_MAX), in.id()};
  return if_done(in, head);
}

bool read_entry_fields(std::string_view value, FieldsBuilder* fields) {
  PartParser in(value);
  do {
    const std::string_view name = in.bytes();
    const std::string_view text = in.bytes();
    if (fields != nullptr) fields->add(name, text);
  } while (in.has_more());
  return in.is_done();
}

std::optional<GroupPosition> read_group_position(std::string_view value) {
  PartParser in(value);
  const GroupPosition position{in.id(), in.optional_number()};
  return if_done(in, position);
}

std::optional<ConsumerTimes> read_consumer_times(std::string_view value) {
  PartParser in(value);
  const ConsumerTimes times{in.optional_number(), in.optional_number()};
  return if_done(in, times);
}

std::optional<PendingValue> read_pending_value(std::string_view value) {
  PartParser in(value);
  PendingValue pending{unzigzag(in.number()), in.number(INT64_MAX), in.rest()};
  pending.is_released = pending.delivered_ms <= kFirstRelease;
  if (pending.is_released) pending.delivered_ms = kFirstRelease - pending.delivered_ms;
  if (pending.is_released && (!pending.consumer.empty() || pending.delivered_ms > INT64_MAX / 2))
    in.fail();
  return if_done(in, pending);
}

std::optional<ProducerHead> read_producer_head(std::string_view value) {
  PartParser in(value);
  const ProducerHead head{in.number(ProducerHead::kSecondsMax),
                          in.number(ProducerHead::kMessagesMax), in.number(INT64_MAX),
                          in.number(INT64_MAX)};
  if (head.seconds == 0 || head.messages == 0) in.fail();
  return if_done(in, head);
}

std::optional<StreamId> read_message_id(std::string_view value) {
  PartParser in(value);
  const StreamId id = in.id();
  return if_done(in, id);
}

}  // namespace dyno
