// SPDX-License-Identifier: Apache-2.0
//
// A key as a hash. All code that reads or writes hashes goes through it: only its mutators change a
// hash, and they record the changes.
//
// The key is missing or a hash. Guarded by the lock of the key's slot.
#pragma once

#include <string_view>

#include "engine/execution/context.h"
#include "engine/types/hash/hash_fields.h"

namespace dyno {

class Hash {
 public:
  // A `search` speeds up a series of find() and set(), and allows no other change.
  explicit Hash(Key& key, FieldSearch* search = nullptr) : key_(key), search_(search) {}

  // Fields that are not due.
  [[nodiscard]] size_t size() const {
    return key_.exists() ? fields().count_live(now_ms()) + (key_.is_cold() ? away() : 0) : 0;
  }
  // A field that is not due, valid until the next change of the hash.
  [[nodiscard]] FieldPlace find(std::string_view field) const {
    if (!key_.exists()) return {};
    return fields().find(field, now_ms());
  }
  // The key exists.
  [[nodiscard]] HashFields fields() const { return HashFields(key_.entry(), search_); }

  // Sets a field, creating a missing key; true when the field is new.
  bool set(std::string_view field, std::string_view value);
  // The same for a counter: `value` is the field's old value, 0 if it was missing, plus `amount`.
  // The field keeps its deadline.
  void add(std::string_view field, std::string_view value, int64_t amount);
  void add(std::string_view field, std::string_view value, long double amount);
  // Sets pairs of fields and values; returns how many fields are new. As in Redis, the encoding is
  // chosen first, by checking all arguments against the limits.
  int64_t set_all(Args pairs);
  // True when the field existed and was not due. Erases the key with its last field.
  bool erase(std::string_view field);
  // The field exists. Milliseconds of Unix time, or kNoDeadline.
  void set_deadline(std::string_view field, int64_t deadline_ms);
  // Removes fields past their deadline, and the key with its last field. Writers call this first.
  void drop_due();

 private:
  [[nodiscard]] int64_t now_ms() const { return key_.context().now_ms; }
  void moved_to(const HashFields& fields) {
    if (fields.entry() != key_.entry()) key_.moved(fields.entry());
  }

  // For a hash that is paged (pages.h): how many fields are on disk, and that one will change.
  [[nodiscard]] size_t away() const;
  [[gnu::cold]] void note_change(std::string_view field) const;

  // False when the field existed and was not due.
  bool write(std::string_view field, std::string_view value, HashFields::Deadline deadline);
  [[gnu::noinline]] bool set_and_record(std::string_view field, std::string_view value);
  // A field that is due counts as gone: its expiry is recorded before it is written or erased.
  [[gnu::cold]] void record_due(std::string_view field);
  [[gnu::cold]] void record_added(std::string_view field, std::string_view value, bool is_new,
                                  Amount amount, std::string_view sum_before = {});
  [[nodiscard]] bool must_be_large(Args pairs) const;
  void make_large();
  [[gnu::noinline]] int64_t set_many(Args pairs);

  Key& key_;
  FieldSearch* search_;
};

// Removes the fields of a hash that are past their deadline, at most a thousand or so at a time.
// Returns the next deadline, which may be past, or -1 when no field has one. Erases the key when it
// removes the last field. The key exists and is a hash.
int64_t expire_fields(Key& key, int64_t now_ms);

}  // namespace dyno
