// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_record.h"

#include <cstring>
#include <string>

namespace dyno {

Births StreamRecord::births() const {
  Births all;
  for_each([&](std::string_view, Stamp stamp) { all.add(stamp); });
  return all;
}

Stamp StreamRecord::stamp_of(const IdLog::Item& entry) {
  uint64_t ms = 0;
  uint64_t logical = 0;
  const auto* at = reinterpret_cast<const uint8_t*>(entry.values.data());
  at = read_varint(read_varint(at, &ms), &logical);
  const uint64_t unix_ms = entry.id.ms + static_cast<uint64_t>(unzigzag(ms));
  return make_stamp(static_cast<int64_t>(unix_ms), static_cast<uint32_t>(logical), *at);
}

StreamRecord::Row StreamRecord::read(const NameTable::Node& node) {
  Row row;
  std::memcpy(&row.stamp, node.value(), sizeof(Stamp));
  uint64_t size = 0;
  const uint8_t* at = read_varint(node.value() + sizeof(Stamp), &size);
  row.value = {reinterpret_cast<const char*>(at), size};
  return row;
}

StreamRecord::Row StreamRecord::find(const StreamPart& part, std::string_view name) const {
  if (part.kind == StreamPart::Kind::kEntry) {
    const std::optional<IdLog::Item> entry = entries_.find(part.id);
    return {entry ? stamp_of(*entry) : 0, {}};
  }
  const NameTable::Row row = others_.find(name);
  return row ? read(*row) : Row{};
}

void StreamRecord::for_each(const std::function<void(std::string_view, Stamp)>& visit) const {
  for_each_entry({}, [&](StreamId id, Stamp stamp) {
    visit(StreamPart{.kind = StreamPart::Kind::kEntry, .id = id}.name(), stamp);
    return true;
  });
  others_.for_each([&](NameTable::Row row) { visit(row->name(), read(*row).stamp); });
}

void StreamRecord::put(const StreamPart& part, std::string_view name, std::string_view value,
                       Stamp stamp) {
  PartBytes out;
  if (part.kind == StreamPart::Kind::kEntry) {
    const auto rack = static_cast<char>(stamp_rack(stamp));
    out.signed_number(static_cast<int64_t>(static_cast<uint64_t>(stamp_ms(stamp)) - part.id.ms));
    const std::string bytes = out.number(stamp_logical(stamp)).rest({&rack, 1}).take();
    return entries_.put({part.id, {}, bytes});
  }
  out.rest({reinterpret_cast<const char*>(&stamp), sizeof(stamp)});
  const std::string row = out.bytes(value).take();
  others_.put(others_.find(name), name, {reinterpret_cast<const uint8_t*>(row.data()), row.size()});
  if (part.kind != StreamPart::Kind::kPosition) return;
  GroupRecord* group = find_group(part.group);
  if (group == nullptr) group = &groups_[memory::Text(part.group)];
  group->put(part.rack, {stamp, *RackPosition::read(value)});
}

void StreamRecord::erase(const StreamPart& part, std::string_view name) {
  if (part.kind == StreamPart::Kind::kEntry) return erase_entries({part.id, part.id});
  others_.erase(others_.find(name));
  if (part.kind != StreamPart::Kind::kPosition) return;
  const auto group = groups_.find(part.group);
  group->second.erase(part.rack);
  if (group->second.racks().empty()) groups_.erase(group);
}

GroupRecord* StreamRecord::find_group(std::string_view name) {
  const auto found = groups_.find(name);
  return found == groups_.end() ? nullptr : &found->second;
}

}  // namespace dyno
