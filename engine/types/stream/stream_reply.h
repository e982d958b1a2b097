// SPDX-License-Identifier: Apache-2.0
//
// Parts of replies that several stream commands have.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/types/stream/stream_fields.h"
#include "engine/types/stream/stream_group.h"

namespace dyno {

// Answers the error of a parser (stream_arguments.h), and returns whether there is one.
[[nodiscard]] inline bool refuses(Context& c, const std::string& error) {
  if (!error.empty()) c.error(error);
  return !error.empty();
}

// A client's word as errors quote it.
[[nodiscard]] inline std::string quoted_word(std::string_view word) {
  return "'" + std::string(word.substr(0, word.find('\0'))) + "'";
}

[[nodiscard]] inline std::string no_key_or_group(std::string_view key, std::string_view group) {
  return "NOGROUP No such key " + quoted_word(key) + " or consumer group " + quoted_word(group);
}

[[nodiscard]] inline std::string no_group(std::string_view key, std::string_view group) {
  return "NOGROUP No such consumer group " + quoted_word(group) + " for key name " +
         quoted_word(key);
}

[[nodiscard]] inline int64_t idle_ms(const Context& c, const PendingEntry& entry) {
  return entry.is_released() ? c.now_ms : std::max<int64_t>(c.now_ms - entry.delivered_ms, 0);
}

[[nodiscard]] inline bool is_idle_for(const Context& c, const PendingEntry& entry, int64_t ms) {
  return entry.is_released() || idle_ms(c, entry) >= ms;
}

inline void reply_id(Reply& reply, StreamId id) {
  StreamId::TextBuffer buffer;
  reply.bulk(id.text(&buffer));
}

inline void reply_count(Reply& reply, uint64_t count) {
  reply.integer(static_cast<int64_t>(count));
}

// The caller adds `more` elements.
inline void reply_entry(Reply& reply, const IdLog::Item& entry, size_t more = 0) {
  reply.array(2 + more);
  reply_id(reply, entry.id);
  reply.array(2 * field_count(entry));
  for_each_field(entry, [&](std::string_view name, std::string_view value) {
    reply.bulk(name);
    reply.bulk(value);
  });
}

// An array of the first or last `count` entries in the range. REQUIRES: count > 0.
inline void reply_entries(Reply& reply, const IdLog& entries, IdRange range, uint64_t count,
                          bool is_reverse = false) {
  const size_t begun = reply.begin();
  uint64_t written = 0;
  const auto write = [&](const IdLog::Item& entry) {
    reply_entry(reply, entry);
    return ++written < count;
  };
  is_reverse ? entries.for_each_reverse(range, write) : entries.for_each(range, write);
  reply.finish_array(begun, written);
}

}  // namespace dyno
