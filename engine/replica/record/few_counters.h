// SPDX-License-Identifier: Apache-2.0
//
// The counters of a key that has few of them (counter_map.h), one after the other in a string of
// bytes. It can be part of the key's brief record (brief_record.h): a table and its nodes would
// take several times as much as the hash whose fields they count. A change of one counter leaves
// the bytes of the others as they are.
//
//   few     := count:u8 size:varint actor:u32 origin prefix_size:u8 body       size: of the body
//   body    := prefix entry{count}                                     all elements begin alike
//   entry   := head:varint first [latest] (sum | size:varint counter) suffix
//   head    := is_plain:1 is_early:1 has_latest:1 size of the rest      low bits first
//   origin  := distance before the key's latest stamp; see stamp_code.h
//   first   := distance after the origin, or before it if is_early
//   latest  := distance after first
//   sum     := zigzag varint                                           if is_plain
//
// first and latest are the reference stamps of the counter (counter_bytes.h). A plain counter is
// nothing but one whole total of `actor`; its generation is first, its stamp latest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/record/shared_counter.h"

namespace dyno {

// Names are those of element_name.h. Not thread-safe.
class FewCounters {
 public:
  // Each lookup passes over half of them, and each write of the key copies them twice.
  static constexpr size_t kBodyBytesMax = 512;
  static constexpr size_t kBytesMax = 2 + sizeof(Actor) + 2 * kVarintBytesMax + kBodyBytesMax;

  [[nodiscard]] size_t size() const { return count_; }
  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] size_t memory_bytes() const { return body_.capacity(); }
  [[nodiscard]] Type type() const { return type_; }
  [[nodiscard]] bool has(std::string_view name) const { return find(name).has_value(); }
  [[nodiscard]] std::optional<SharedCounter> read(std::string_view name) const;
  // Moves it into `counter`, whose memory is used again. False if there is none.
  [[nodiscard]] bool take(std::string_view name, SharedCounter* counter);
  // False if there is no room, or the others are of another type. REQUIRES: !has(name), and
  // CounterBytes can tell the counter.
  [[nodiscard]] bool add(std::string_view name, const SharedCounter& counter);
  // The arguments are valid during the call only. visit() must not change the counters.
  void for_each(const std::function<void(std::string_view, const SharedCounter&)>& visit) const;

  // Writes `few`, which never begins with 0. REQUIRES: !empty(), room for kBytesMax bytes. Returns
  // the end.
  [[nodiscard]] uint8_t* write(uint8_t* at, Stamp latest) const;
  // Reads it. Returns the end.
  [[nodiscard]] const uint8_t* read(const uint8_t* at, Type type, Stamp latest);

 private:
  struct Entry {
    uint64_t head;
    std::string_view bytes;  // All of the entry.
    std::string_view rest;   // What follows the head.

    [[nodiscard]] std::string_view suffix() const;
  };

  [[nodiscard]] std::string_view prefix() const { return {body_.data(), prefix_size_}; }
  [[nodiscard]] std::string_view entries() const {
    return std::string_view(body_).substr(prefix_size_);
  }
  // Removes the first of them.
  [[nodiscard]] static Entry take_first(std::string_view* entries);
  [[nodiscard]] std::optional<Entry> find(std::string_view name) const;
  // The memory of `counter` is used again.
  void read(const Entry& entry, SharedCounter* counter) const;
  [[nodiscard]] bool is_plain(const SharedCounter& counter) const;
  // Moves what `element` lacks of the prefix into the entries. False if there is no room.
  [[nodiscard]] bool share_prefix(std::string_view element);

  std::string body_;
  Stamp origin_ = 0;
  Actor actor_ = 0;
  uint8_t count_ = 0;
  uint8_t prefix_size_ = 0;
  Type type_ = Type::kString;
};

}  // namespace dyno
