// SPDX-License-Identifier: Apache-2.0
//
// The deadlines of a hash's fields that are not kept beside a value (key_record.h). Every field
// that has expired, or that an increment has created, leaves one until it is collected. Replicas
// compare their digest for every quorum write, so once that has been asked for it is kept up.
// They are rows of a table, unless they are few and none has a time (few_deadlines.h).
//
//   value := stamp:u64 lapsed:u8 at_ms:zigzag varint         of a row of name_table.h
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "engine/replica/record/few_deadlines.h"
#include "engine/replica/record/name_table.h"
#include "engine/replica/record/slot_digest.h"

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

  ShelvedDeadlines() = default;
  explicit ShelvedDeadlines(FewDeadlines few) : few_(std::move(few)) {}

  [[nodiscard]] size_t size() const { return few_.size() + rows_.size(); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] size_t memory_bytes() const {
    return sizeof(*this) + few_.memory_bytes() + rows_.memory_bytes();
  }
  // As that of NameTable.
  uint32_t leave_thin_spans(uint32_t from) { return rows_.leave_thin_spans(from); }
  // Null unless these are all deadlines.
  [[nodiscard]] const FewDeadlines* as_few() const { return few_.empty() ? nullptr : &few_; }
  [[nodiscard]] std::optional<Deadline> find(std::string_view field) const;
  // The same, unless it says "no deadline". Needs no lookup if all do, as those of increments.
  [[nodiscard]] std::optional<Deadline> find_timed(std::string_view field) const;
  // Returns whether the field had none.
  bool put(std::string_view field, const Deadline& deadline);
  // REQUIRES: the field has one.
  void erase(std::string_view field);

  // These three are those of NameTable, with visit(field, deadline), which must not change any. A
  // few are all visited at once.
  template <class Visit>
  void for_each(Visit&& visit) const {
    visit_few(visit);
    rows_.for_each([&](NameTable::Row row) { visit(row->name(), read(*row)); });
  }
  template <class Visit>
  uint32_t scan(uint32_t from, uint32_t wanted, Visit&& visit) const {
    visit_few(visit);
    return rows_.scan(from, wanted, [&](NameTable::Row row) { visit(row->name(), read(*row)); });
  }
  template <class Visit>
  bool visit_next(size_t wanted, Visit&& visit) {
    visit_few(visit);
    return rows_.visit_next(wanted, [&](const auto& node) { visit(node.name(), read(node)); });
  }
  [[nodiscard]] bool is_between_rounds() const { return rows_.is_between_rounds(); }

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
  void visit_few(auto& visit) const {
    few_.for_each([&](std::string_view field, Stamp stamp) { visit(field, Deadline{stamp}); });
  }
  // `found` is what the table finds for the field.
  void put_row(NameTable::Row found, std::string_view field, const Deadline& deadline);
  // Removes the field's deadline if it is one of a few.
  [[nodiscard]] bool take_of_few(std::string_view field);
  // Takes a deadline that is about to end out of the sum and the count.
  void discount(std::string_view field, const Deadline& deadline);

  FewDeadlines few_;  // Empty if the table has any.
  NameTable rows_;
  std::unique_ptr<Sum> sum_;
  size_t timed_count_ = 0;
};

}  // namespace dyno
