// SPDX-License-Identifier: Apache-2.0
//
// The counters of a key by the names of their elements (element_name.h). One is an object only
// while a command or a merge uses it, or if it has more actors than counter_bytes.h can encode;
// otherwise it is packed: with all others if they are few (few_counters.h), else into a row.
//
//   value := latest:u64 near:varint counter            of a row of name_table.h
//
// latest and near are the reference stamps of the counter (counter_bytes.h); near is stored as its
// distance to latest.
//
// A counter is spent if it only waits for collection: all its increments are observed, and its base
// is gone. A key that expires and is filled again has far more spent counters than others, since
// collection takes a while. So the table marks their rows, and removals and expiries of the key
// skip them. Where nearly all are spent, the names of the others are listed, too.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "engine/replica/record/few_counters.h"
#include "engine/replica/record/map_round.h"
#include "engine/replica/record/name_table.h"
#include "engine/replica/record/shared_counter.h"
#include "engine/replica/record/slot_digest.h"

namespace dyno {

// Not thread-safe.
class CounterMap {
 public:
  CounterMap() = default;
  explicit CounterMap(FewCounters few) : few_(std::move(few)) {}

  [[nodiscard]] size_t size() const;
  [[nodiscard]] bool empty() const { return size() == 0; }
  // Besides the object itself, and without what counters of very many actors hold. O(1).
  [[nodiscard]] size_t memory_bytes() const;
  // For prefetching.
  [[nodiscard]] const NameTable& table() const { return packed_; }
  // As that of NameTable.
  uint32_t leave_thin_spans(uint32_t from) { return packed_.leave_thin_spans(from); }

  // The counter, for changes; null if there is none. Valid until pack().
  [[nodiscard]] SharedCounter* find(std::string_view name);
  // A copy, for reading. Leaves the counter packed, so it is fit for reading all counters of a key.
  [[nodiscard]] std::optional<SharedCounter> read(std::string_view name) const;
  // Whether there is a counter. Leaves it packed, so it is fit for checking all elements of a key.
  [[nodiscard]] bool has(std::string_view name) const;
  // Adds a counter that does not exist yet, of the type that its name begins with.
  SharedCounter& add(std::string_view name);
  // REQUIRES: the counter was found or added since pack().
  void erase(const std::string& name);
  // Calls visit(name, const SharedCounter&) for all, in no particular order. visit() must not
  // change the map, nor call find(), nor keep its arguments.
  template <class Visit>
  void for_each(Visit&& visit) const {
    packed_.for_each([&](Row row) { visit_packed(row, visit); });
    few_.for_each(std::ref(visit));
    visit_objects(visit);
  }
  // The same, but may leave out those that are spent.
  template <class Visit>
  void for_each_unspent(Visit&& visit) {
    for_each_unspent_row([&](Row row) { visit_packed(row, visit); });
    few_.for_each([&](std::string_view name, const SharedCounter& counter) {
      if (!is_spent(counter)) visit(name, counter);
    });
    visit_objects(visit);
  }
  // Visits a stretch as Table::scan does, and after the last stretch the counters without rows.
  // Returns the next position, or 0 at the end.
  template <class Visit>
  uint32_t scan(uint32_t from, uint32_t wanted, Visit&& visit) const {
    const uint32_t next = packed_.scan(from, wanted, [&](Row row) { visit_packed(row, visit); });
    if (next != 0) return next;
    few_.for_each(std::ref(visit));
    visit_objects(visit);
    return 0;
  }
  // Goes round all counters in steps, so that nobody waits for a million of them. Each call
  // continues where the last one ended and calls visit(name, const SharedCounter&) for about
  // `wanted` counters; visit() returns whether the counter is due. Returns true at the end of the
  // round.
  template <class Visit>
  bool visit_next(uint32_t wanted, Visit&& visit) {
    if (is_between_rounds()) is_calm_ = true;
    uint32_t visited = 0;
    auto look_at = [&](std::string_view name, const SharedCounter& counter) {
      ++visited;
      if (visit(name, counter)) is_calm_ = false;
    };
    // A stretch ends with its segment, which may have far fewer.
    while (next_ <= UINT32_MAX) {
      if (visited >= wanted) return false;
      next_ = packed_.scan(static_cast<uint32_t>(next_), wanted - visited,
                           [&](Row row) { visit_packed(row, look_at); });
      if (next_ == 0) next_ = uint64_t{UINT32_MAX} + 1;
    }
    few_.for_each(std::ref(look_at));
    if (objects_ != nullptr) {
      for (const auto& [name, counter] : objects_->open) look_at(name, counter);
      const auto look_at_large = [&](auto at) { look_at(at->first, at->second); };
      if (!objects_->round.visit_next(objects_->large, wanted, look_at_large)) return false;
    }
    next_ = 0;
    return true;
  }
  [[nodiscard]] bool is_between_rounds() const { return next_ == 0; }
  // True if no counter was due in the last round, and none was found or added since it began.
  [[nodiscard]] bool is_calm() const { return is_between_rounds() && is_calm_; }
  // Calls change(name, counter) for all counters, unpacking one at a time: a million objects would
  // take hundreds of megabytes. change() must not use the map.
  // Without `with_spent`, it may leave out those that are spent.
  void change_all(const std::function<void(std::string_view, SharedCounter&)>& change,
                  bool with_spent = true);
  // Bases older than `floor` are gone for good, and so are the elements that showed them.
  void spend_below(Stamp floor);
  // Called when the changes are done: packs the counters.
  void pack();
  // Null unless these are all counters, and a map made of them would do as well as this one.
  [[nodiscard]] const FewCounters* as_few() const;

  // For collection (key_collect.cc): by this stamp some replica had observed each increment that
  // the key's deadline hides. 0: not yet; kObserving: this round sees to it.
  static constexpr Stamp kObserving = UINT64_MAX;
  [[nodiscard]] Stamp expiry_observed() const { return expiry_observed_; }
  void set_expiry_observed(Stamp stamp) { expiry_observed_ = stamp; }

  // A digest of the stamps of all bases that are not older than `floor`, the same for all keys. The
  // first call goes through all counters, and so does one with another floor unless all bases are
  // older; after that, every change updates the digest. Packs the counters.
  [[nodiscard]] Digest bases(const DigestHash& hash, Stamp floor);

 private:
  using Row = NameTable::Row;
  using Objects = std::map<std::string, SharedCounter, std::less<>>;

  struct Unpacked {
    Objects open;   // Unpacked since the last pack().
    Objects large;  // Those with too many actors to pack.
    size_t open_rows = 0;
    MapRound round;  // Through `large`.
  };

  // An increment opens one counter, and packs it again. Each thread keeps the memory for the next.
  struct Spare {
    std::unique_ptr<Unpacked> objects;
    Objects::node_type node;
  };

  // The digest over all counters that are not open.
  struct Bases {
    DigestHash hash;
    Stamp floor;
    Digest sum;
    Stamp latest = 0;  // No base is later.

    void add(std::string_view name, const SharedCounter& counter);
    [[nodiscard]] Digest term(std::string_view name, const SharedCounter& counter) const;
  };

  // Flags of rows. That of an open counter is out of date, and only keeps its place.
  static constexpr uint64_t kUnspent = 0;
  static constexpr uint64_t kSpent = 1;
  static constexpr uint64_t kOpen = 2;

  [[nodiscard]] bool is_spent(const SharedCounter& counter) const {
    return !counter.is_alive({.base = spent_below_});
  }
  [[nodiscard]] uint64_t flags_of(const SharedCounter& counter) const {
    return is_spent(counter) ? kSpent : kUnspent;
  }
  static void visit_packed(Row row, auto& visit) {
    if (row.flags() != kOpen) visit(row->name(), read(row));
  }
  void visit_objects(auto& visit) const {
    if (objects_ == nullptr) return;
    for (const Objects* objects : {&objects_->open, &objects_->large}) {
      for (const auto& [name, counter] : *objects) visit(std::string_view(name), counter);
    }
  }
  // visit() may write the row and set its flags.
  void for_each_unspent_row(const std::function<void(Row)>& visit);
  void note_unspent(std::string_view name);
  [[nodiscard]] static SharedCounter read(Row row);
  static void read(Row row, SharedCounter* counter);
  // Into the row, or into a new one if that is null.
  void write(Row row, std::string_view name, const SharedCounter& counter);
  // Returns whether there was one.
  bool erase_row(std::string_view name);
  // False, and it has no row any longer, if it has too many actors.
  [[nodiscard]] bool pack(std::string_view name, const SharedCounter& counter);
  [[nodiscard]] Objects& open();
  [[nodiscard]] static Spare& spare();
  // The thread's spare node, made if it has none. Its counter holds anything.
  [[nodiscard]] static Objects::node_type& spare_node();
  SharedCounter& put_open(std::string_view name, Objects::node_type node);
  // The same for a counter that was packed.
  SharedCounter& put_unpacked(std::string_view name, Objects::node_type node);

  FewCounters few_;  // Empty if the table has any.
  NameTable packed_;
  std::unique_ptr<Unpacked> objects_;
  std::unique_ptr<Bases> bases_;  // Null until bases() is called.
  // Has the names of all packed counters that are not spent, and perhaps others. Null unless they
  // are few among many.
  std::unique_ptr<std::set<std::string, std::less<>>> unspent_;
  // Where the round continues among the packed counters; 0: at the beginning; 2^32: past them.
  uint64_t next_ = 0;
  Stamp spent_below_ = 0;
  Stamp expiry_observed_ = 0;
  bool is_calm_ = false;
};

}  // namespace dyno
