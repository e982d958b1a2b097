// SPDX-License-Identifier: Apache-2.0
//
// The fields of a stream's entry as an item of its log (id_log.h): the names and the values are
// each a run of packed items (packed.h), in the order in which the client gave them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/types/shared/packed.h"
#include "engine/types/stream/id_log.h"

namespace dyno {

class FieldsBuilder {
 public:
  void add(std::string_view name, std::string_view value) {
    append(name, &names_);
    append(value, &values_);
  }
  // Valid until the next change.
  [[nodiscard]] IdLog::Item item(StreamId id) const { return {id, names_, values_}; }

  // Keeps the memory unless it is large.
  void clear() {
    constexpr size_t kKeptBytes = size_t{64} << 10;
    for (std::string* run : {&names_, &values_}) {
      run->capacity() > kKeptBytes ? std::string().swap(*run) : run->clear();
    }
  }

 private:
  static void append(std::string_view text, std::string* run) {
    const packed::Encoded encoded(text);
    const size_t size = run->size();
    run->resize(size + encoded.size());
    encoded.write(reinterpret_cast<uint8_t*>(run->data()) + size);
  }

  std::string names_;
  std::string values_;
};

[[nodiscard]] inline size_t field_count(const IdLog::Item& entry) {
  const auto* at = reinterpret_cast<const uint8_t*>(entry.names.data());
  size_t count = 0;
  for (const uint8_t* const end = at + entry.names.size(); at != end; at = packed::next(at))
    ++count;
  return count;
}

// Calls visit(name, value), both of them std::string_view.
template <class Visit>
void for_each_field(const IdLog::Item& entry, Visit&& visit) {
  const auto* name_at = reinterpret_cast<const uint8_t*>(entry.names.data());
  const auto* value_at = reinterpret_cast<const uint8_t*>(entry.values.data());
  for (const uint8_t* const end = name_at + entry.names.size(); name_at != end;) {
    const packed::Item name = packed::read(name_at);
    const packed::Item value = packed::read(value_at);
    packed::Item::Buffer name_buffer;
    packed::Item::Buffer value_buffer;
    visit(name.view(&name_buffer), value.view(&value_buffer));
    name_at = name.next;
    value_at = value.next;
  }
}

}  // namespace dyno
