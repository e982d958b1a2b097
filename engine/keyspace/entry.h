// SPDX-License-Identifier: Apache-2.0
//
// One key with its value, in one allocation.
//
//   entry    := meta:u32 sizes:varint key added_type:u8? deadline:i64? value
//   meta     := type:3 encoding:3 has_deadline:1 has_copy:1 db:4 clock:20      low bits first
//   sizes    := key_size:32 db                          meta has the low bits of db, this the rest
//   value    := text | number | packed | integers | large | nothing
//   text     := size:varint byte[size]                  encodings kRaw, kRawEdited of a string
//   number   := zigzag varint                           encoding kNumber of a string
//   packed   := see packed.h                            encodings kPacked, kPackedTimed
//   integers := see integer_run.h                       encoding kIntegers
//   large    := pointer:u64                             encodings kLarge of a collection; owned
//   nothing  :=                                         encoding kCold: the value is on disk
//
// has_copy: an identical copy of the value is on disk (cold_keys.h).
//
// The clock is the time of the last access for eviction: seconds modulo 2^20, or with an LFU policy
// a logarithmic counter (8 bits) and the minute of its last decay (12 bits). Entries are plain
// memory: code that removes one from its table first frees what its value owns.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

#include "engine/memory/memory.h"

namespace dyno {

// The numbers are stored and replicated. There, 5 stands for a HyperLogLog (kSketchType).
enum class Type : uint8_t { kString = 0, kList = 1, kSet = 2, kZSet = 3, kHash = 4, kStream = 6 };
// The numbers that fit into three bits are below this one. In an entry, it means that a further
// byte names the type.
inline constexpr int kTypeLimit = 7;
// Such types have their numbers from here up to kTypeEnd (types/data_type.h).
inline constexpr int kFirstAddedType = 8;
inline constexpr int kTypeEnd = 20;

[[nodiscard]] constexpr bool is_added(Type type) {
  return static_cast<int>(type) >= kFirstAddedType;
}
// Whether replicas and the disk know its values as parts (replica/delta/part.h).
[[nodiscard]] constexpr bool has_parts(Type type) {
  return type >= Type::kStream;
}

// Whether its elements may have deadlines of their own.
[[nodiscard]] constexpr bool has_timed_elements(Type type) {
  return type == Type::kHash || type == Type::kSet;
}

// What TYPE answers. REQUIRES: a type has that number.
[[nodiscard]] std::string_view type_name(Type type);

enum class Encoding : uint8_t {
  kRaw = 0,          // A string as it was set.
  kNumber = 1,       // A string that is a canonical int64.
  kRawEdited = 2,    // A string changed in place; only OBJECT ENCODING tells it from kRaw.
  kPacked = 3,       // A small collection inside the entry.
  kIntegers = 4,     // A set of integers inside the entry, sorted.
  kLarge = 5,        // A collection of its own allocations.
  kPackedTimed = 6,  // A small hash inside the entry, some of whose fields had a deadline.
  kCold = 7,         // Of any type: no value here (cold_keys.h).
};

// Variable-length unsigned integers: seven bits a byte, low ones first.
[[nodiscard]] inline size_t varint_bytes(uint64_t value) {
  return value < 128 ? 1 : (70 - static_cast<size_t>(__builtin_clzll(value))) / 7;
}
inline uint8_t* write_varint(uint8_t* at, uint64_t value) {
  while (value >= 128) {
    *at++ = static_cast<uint8_t>(value | 128);
    value >>= 7;
  }
  *at++ = static_cast<uint8_t>(value);
  return at;
}
inline const uint8_t* read_varint(const uint8_t* at, uint64_t* value) {
  uint64_t byte = *at++;
  if (byte < 128) [[likely]] {
    *value = byte;
    return at;
  }
  uint64_t sum = byte & 127;
  for (int shift = 7;; shift += 7) {
    byte = *at++;
    sum |= (byte & 127) << shift;
    if (byte < 128) break;
  }
  *value = sum;
  return at;
}
[[nodiscard]] inline uint64_t zigzag(int64_t value) {
  return (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
}
[[nodiscard]] inline int64_t unzigzag(uint64_t value) {
  return static_cast<int64_t>(value >> 1) ^ -static_cast<int64_t>(value & 1);
}

class Entry {
 public:
  static constexpr uint32_t kClockBits = 20;
  static constexpr uint32_t kClockMask = (1u << kClockBits) - 1;

  // An entry whose value of `value_bytes` is yet to be written; clock 0.
  [[nodiscard]] static Entry* make(Type type, Encoding encoding, int db, std::string_view key,
                                   bool has_deadline, size_t value_bytes);
  // The same key, database, clock, deadline and has_copy with another type and value.
  [[nodiscard]] static Entry* make_like(const Entry* model, Type type, Encoding encoding,
                                        size_t value_bytes);
  // Makes room for a value of `value_bytes`, keeping the first `kept_bytes` of it. Returns where
  // the entry now is; the old address is no longer valid if it differs.
  [[nodiscard]] static Entry* resize_value(Entry* entry, size_t value_bytes, size_t kept_bytes);
  // Adds or removes the place for the deadline. `value_bytes` is the size of the value as it
  // stands. Returns where the entry now is, as resize_value() does.
  [[nodiscard]] static Entry* with_deadline(Entry* entry, bool has_deadline, size_t value_bytes);

  [[nodiscard]] Type type() const {
    if (!has_added_type()) [[likely]]
      return static_cast<Type>(meta_ & 7);
    const uint8_t number = after_key()[-1];
    // So that a comparison with one of the first types looks only at the three bits.
    if (number < kFirstAddedType) __builtin_unreachable();
    return static_cast<Type>(number);
  }
  [[nodiscard]] Encoding encoding() const { return static_cast<Encoding>((meta_ >> 3) & 7); }
  void set_encoding(Encoding encoding) {
    meta_ = (meta_ & ~(7u << 3)) | (static_cast<uint32_t>(encoding) << 3);
  }
  [[nodiscard]] bool has_deadline() const { return (meta_ >> 6) & 1; }
  [[nodiscard]] bool has_copy() const { return (meta_ >> 7) & 1; }
  void set_has_copy(bool has_copy) {
    meta_ = (meta_ & ~(1u << 7)) | (static_cast<uint32_t>(has_copy) << 7);
  }
  [[nodiscard]] int db() const {
    uint64_t sizes;
    read_varint(bytes(), &sizes);
    return static_cast<int>((meta_ >> 8 & kDbMask) | sizes >> kKeySizeBits << kDbBits);
  }
  [[nodiscard]] uint32_t clock() const { return meta_ >> 12; }
  void set_clock(uint32_t clock) { meta_ = (meta_ & 0xfff) | (clock << 12); }

  [[nodiscard]] std::string_view key() const {
    uint64_t sizes;
    const uint8_t* at = read_varint(bytes(), &sizes);
    return {reinterpret_cast<const char*>(at), static_cast<uint32_t>(sizes)};
  }
  // When the key expires, in milliseconds of Unix time; only with has_deadline().
  [[nodiscard]] int64_t deadline() const {
    int64_t at;
    std::memcpy(&at, after_key(), sizeof(at));
    return at;
  }
  [[nodiscard]] bool is_expired(int64_t now_ms) const {
    return has_deadline() && deadline() <= now_ms;
  }
  void set_deadline(int64_t at_ms) { std::memcpy(after_key(), &at_ms, sizeof(at_ms)); }

  [[nodiscard]] uint8_t* value() { return after_key() + (has_deadline() ? 8 : 0); }
  [[nodiscard]] const uint8_t* value() const { return const_cast<Entry*>(this)->value(); }
  // Bytes before the value.
  [[nodiscard]] size_t head_bytes() const {
    return static_cast<size_t>(value() - reinterpret_cast<const uint8_t*>(this));
  }

  // The object that holds a large collection; only with kLarge.
  template <class T>
  [[nodiscard]] T* large() const {
    T* object;
    std::memcpy(&object, value(), sizeof(object));
    return object;
  }
  template <class T>
  void set_large(T* object) {
    std::memcpy(value(), &object, sizeof(object));
  }

  // Strings.
  [[nodiscard]] bool is_number() const { return encoding() == Encoding::kNumber; }
  [[nodiscard]] std::string_view text() const {
    uint64_t size;
    const uint8_t* at = read_varint(value(), &size);
    return {reinterpret_cast<const char*>(at), size};
  }
  [[nodiscard]] int64_t number() const {
    uint64_t raw;
    read_varint(value(), &raw);
    return unzigzag(raw);
  }

 private:
  static constexpr uint32_t kDbBits = 4;
  static constexpr uint32_t kDbMask = (1u << kDbBits) - 1;
  static constexpr uint32_t kKeySizeBits = 32;

  [[nodiscard]] uint8_t* bytes() { return reinterpret_cast<uint8_t*>(this) + sizeof(meta_); }
  [[nodiscard]] const uint8_t* bytes() const {
    return reinterpret_cast<const uint8_t*>(this) + sizeof(meta_);
  }
  [[nodiscard]] bool has_added_type() const { return (meta_ & 7) == kTypeLimit; }
  [[nodiscard]] uint8_t* after_key() const {
    uint64_t sizes;
    const uint8_t* at = read_varint(bytes(), &sizes);
    return const_cast<uint8_t*>(at) + static_cast<uint32_t>(sizes) + (has_added_type() ? 1 : 0);
  }

  uint32_t meta_;
};
static_assert(sizeof(Entry) == 4);

}  // namespace dyno
