// SPDX-License-Identifier: Apache-2.0
//
// A stream's replicated state, beside its value: the stamp of each part that exists
// (stream_part.h). Of all parts but entries it also has the values, so that it can tell them
// to other replicas exactly as they were written.
//
//   stamp := ms:svarint logical:varint rack:u8       of an entry; ms counts from that of its ID
//   row   := stamp:u64 size:varint value             of any other part
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "engine/memory/containers.h"
#include "engine/replica/record/name_table.h"
#include "engine/replica/record/part_record.h"
#include "engine/types/stream/group_record.h"
#include "engine/types/stream/id_log.h"
#include "engine/types/stream/stream_part.h"

namespace dyno {

// Not thread-safe. Functions that take a part and a name take that part's name.
class StreamRecord final : public PartRecord {
 public:
  struct Row {
    Stamp stamp = 0;         // 0: there is no such part.
    std::string_view value;  // Empty for an entry. Valid until the record changes.
  };
  using Groups = memory::NameMap<GroupRecord>;

  [[nodiscard]] bool empty() const override { return entries_.empty() && others_.empty(); }
  [[nodiscard]] Births births() const override;
  [[nodiscard]] Row find(const StreamPart& part, std::string_view name) const;
  // Calls visit(id, stamp) until it returns false.
  template <class Visit>
  void for_each_entry(IdRange range, Visit&& visit) const {
    entries_.for_each(range,
                      [&](const IdLog::Item& each) { return visit(each.id, stamp_of(each)); });
  }
  // As NameTable::scan(), with visit(name, Row) for the parts that are not entries.
  template <class Visit>
  uint32_t scan_others(uint32_t from, uint32_t wanted, Visit&& visit) const {
    return others_.scan(from, wanted, [&](NameTable::Row row) { visit(row->name(), read(*row)); });
  }
  // Calls visit(name, stamp) for all parts.
  void for_each(const std::function<void(std::string_view, Stamp)>& visit) const;

  // REQUIRES: is_stream_part(name, value).
  void put(const StreamPart& part, std::string_view name, std::string_view value, Stamp stamp);
  void erase(const StreamPart& part, std::string_view name);
  void erase_entries(IdRange range) { entries_.erase(range); }

  // The groups that have a position.
  [[nodiscard]] Groups& groups() { return groups_; }
  [[nodiscard]] GroupRecord* find_group(std::string_view name);

  // The entries that have been here, whether they still exist or not. Once this process has written
  // to the stream, it also has all later stamps of its rack.
  StampSet seen;
  // The last entry that this process has added; 0: none.
  Stamp last_added = 0;

 private:
  [[nodiscard]] static Stamp stamp_of(const IdLog::Item& entry);
  [[nodiscard]] static Row read(const NameTable::Node& node);

  IdLog entries_;
  NameTable others_;
  Groups groups_;
};

}  // namespace dyno
