// SPDX-License-Identifier: Apache-2.0
//
// The deadlines of a hash's fields that are not kept beside a value (key_record.h). Every field
// that has expired, or that an increment has created, leaves one until it is collected. Replicas
// compare their digest for every quorum write, so once that has been asked for it is kept up.
//
//   value := stamp:u64 lapsed:u8 at_ms:zigzag varint         of a row of name_table.h
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "engine/replica/name_table.h"
#include "engine/replica/slot_digest.h"

namespace dyno {

// Not thread-safe.
class ShelvedDeadlines {
 public:
  struct Deadline {
    Stamp stamp = 0;
    int64_t at_ms = -1;
    bool lapsed = false;

    [[nodiscard]] bool is_timed() const { return at_ms >= 0 || lapsed; }
    friend bool operator==(const Deadline&, const Deadline&) = default;
  };

  [[nodiscard]] size_t size() const { return all_.size(); }
  [[nodiscard]] bool empty() const { return all_.empty(); }
  [[nodiscard]] size_t memory_bytes() const { return sizeof(*this) + all_.memory_bytes(); }
  [[nodiscard]] std::optional<Deadline> find(std::string_view field) const;
  // The same, unless it says "no deadline". Needs no lookup if all do, as those of increments.
  [[nodiscard]] std::optional<Deadline> find_timed(std::string_view field) const;
  // Returns whether the field had none.
  bool put(std::string_view field, const Deadline& deadline);
  // REQUIRES: the field has one.
  void erase(std::string_view field);

  // These three are those of NameTable, with visit(field, deadline).
  template <class Visit>
  void for_each(Visit&& visit) const {
    all_.for_each([&](NameTable::Row row) { visit(row->name(), read(*row)); });
  }
  template <class Visit>
  uint32_t scan(uint32_t from, uint32_t wanted, Visit&& visit) const {
    return all_.scan(from, wanted, [&](NameTable::Row row) { visit(row->name(), read(*row)); });
  }
  template <class Visit>
  bool visit_next(size_t wanted, Visit&& visit) {
    return all_.visit_next(wanted, [&](const auto& node) { visit(node.name(), read(node)); });
  }
  [[nodiscard]] bool is_between_rounds() const { return all_.is_between_rounds(); }

  // The sum of hash.term(key, field, stamp, detail). The first call goes through all fields.
  // REQUIRES: the same arguments in every call.
  [[nodiscard]] Digest digest(const DigestHash& hash, uint64_t key, uint64_t detail);

 private:
  struct Sum {
    DigestHash hash;
    uint64_t key;
    uint64_t detail;
    Digest digest;

    [[nodiscard]] Digest term(std::string_view field, const Deadline& deadline) const {
      return hash.term(key, hash.element(field), deadline.stamp, detail);
    }
  };

  [[nodiscard]] static Deadline read(const NameTable::Node& node);
  // Takes a deadline that is about to end out of the sum and the count.
  void discount(const NameTable::Node& node);

  NameTable all_;
  std::unique_ptr<Sum> sum_;
  size_t timed_count_ = 0;
};

}  // namespace dyno
