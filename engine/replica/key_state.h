// SPDX-License-Identifier: Apache-2.0
//
// One key's replicated state, taken out of its slot for the length of a change. All changes of
// stamps, tombstones and digests go through it, whether the write was made here (origin.h) or at
// another replica (merge.h), so that both leave the same state behind.
//
// The destructor writes the record back, in the smallest form that says it all. REQUIRES: the slot
// is locked, and no other KeyState of the key is open. When one that has added elements ends, the
// value has exactly the elements that have stamps.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "engine/replica/delta/delta.h"
#include "engine/replica/record/key_record.h"
#include "engine/replica/record/shelf_name.h"
#include "engine/replica/replica.h"

namespace dyno {

// The outcome of KeyState::collect().
struct Collected {
  bool waits = false;     // Some tombstones are left.
  bool has_more = false;  // There was too much to look through at once: call again soon.
  FrameWriter told;       // Facts that the other replicas must learn.
  // The rest is for the node's log, which has to forget the same.
  bool forgot_tombstones = false;  // Of elements, or the stamps of registers.
  bool keeps_tombstones = false;   // Of elements, and later than the horizon.
  bool forgot_more = false;        // Something that only the key's whole state can tell it.
  FrameWriter gone_fields;         // The removals of fields whose deadlines are forgotten.
};

struct ElementHash {
  uint64_t local;   // Finds the element's stamp: Replica::element_hash().
  uint64_t shared;  // Stands for the element in digests: DigestHash::element().
};

class KeyState {
 public:
  // The version of so many elements takes some tenths of a microsecond to compute. For more,
  // storing it takes less than a byte each.
  static constexpr size_t kFewElements = 16;

  KeyState(Replica& replica, SlotIndex slot, int db, std::string_view name);
  ~KeyState();
  KeyState(const KeyState&) = delete;
  KeyState& operator=(const KeyState&) = delete;

  [[nodiscard]] KeyRecord* operator->() { return record_; }
  [[nodiscard]] const KeyRecord& record() const { return *record_; }
  [[nodiscard]] KeyRecord& record() { return *record_; }
  [[nodiscard]] std::string_view name() const { return name_; }

  // The key's share of the slot's digest. Strings and collections of few elements do not store it:
  // changes go to the slot's digest alone, and this computes it. REQUIRES, for such a collection:
  // the value has exactly the elements that have stamps.
  [[nodiscard]] Digest version();
  // Called before the value is overwritten, dropped or moved to disk: stores the version.
  void keep_version();
  // The version from the value and the stamps, whether it is stored or not. REQUIRES: no
  // collection on disk.
  [[nodiscard]] Digest recomputed_version();

  // Everything older than the floor is gone. With `now_ms`, the floor includes the key's deadline
  // if that has passed.
  [[nodiscard]] Stamp floor() const;
  [[nodiscard]] Stamp floor(int64_t now_ms) const;
  // The cut that applies to a counter. The expiry of the key or field counts once it is marked as
  // lapsed.
  [[nodiscard]] SharedCounter::Cut cut(std::string_view element,
                                       const SharedCounter& counter) const;
  // The first stamp that the deadline does not hide, if it has passed; else 0.
  [[nodiscard]] Stamp expiry_floor(int64_t now_ms) const;

  // --- Elements that are not counters: fields, members, and a whole string as the empty element.

  [[nodiscard]] ElementHash element_hash(std::string_view element) const {
    return {replica_.element_hash(hash_, element), replica_.hash().element(element)};
  }
  // The stamp of an existing element. For another, it is any of the key's, or 0.
  [[nodiscard]] Stamp element_stamp(ElementHash element_hash) const;
  // The element exists with `stamp`; `old` is its former stamp, 0 if it did not exist.
  void put_element(ElementHash element_hash, Stamp old, Stamp stamp);
  // The element was removed.
  void drop_element(ElementHash element_hash, Stamp old);
  // Keeps a tombstone of its removal, so that an older write is not taken for a new one.
  // Returns false if it had one that was as late.
  bool bury(Type type, std::string_view element, Stamp stamp);
  void unbury(Type type, std::string_view element);

  // The stamp of an existing field's deadline, 0: none. The field itself is up to put_element().
  void set_field_deadline(ElementHash element_hash, Stamp stamp);
  [[nodiscard]] Stamp field_deadline_stamp(ElementHash element_hash) const {
    return record_->field_deadlines == nullptr ? 0
                                               : record_->field_deadlines->find(element_hash.local);
  }
  // Here and below, `type` is kSet if the field is a member.
  [[nodiscard]] Stamp field_deadline_stamp(Type type, std::string_view field) const {
    const bool may_have = record_->field_deadlines != nullptr && record_->type == type;
    return may_have ? field_deadline_stamp(element_hash(field)) : 0;
  }
  [[nodiscard]] Digest field_deadline_term(ElementHash element_hash, Stamp stamp) const;
  // Any other deadline of a field (key_record.h). A field has one deadline, in either place.
  void shelve_deadline(Type type, std::string_view field, const KeyRecord::FieldDeadline& deadline);
  void drop_shelved_deadline(Type type, std::string_view field);
  [[nodiscard]] std::optional<KeyRecord::FieldDeadline> shelved_deadline(
      Type type, std::string_view field) const {
    const ShelvedDeadlines* all = record_->shelved_deadlines.get();
    return all == nullptr ? std::nullopt : all->find(ShelfName(type, field));
  }
  // The same, unless it says "no deadline".
  [[nodiscard]] std::optional<KeyRecord::FieldDeadline> shelved_expiry(
      Type type, std::string_view field) const {
    const ShelvedDeadlines* all = record_->shelved_deadlines.get();
    return all == nullptr ? std::nullopt : all->find_timed(ShelfName(type, field));
  }

  // --- Counters. Every change of a counter goes through change_counter(), which updates the
  // digest.

  template <class Change>
  void change_counter(std::string_view element, SharedCounter& counter, Change&& change) {
    add_counter_terms(element, counter, -1);
    change();
    add_counter_terms(element, counter, 1);
  }
  // The same for a change of nothing but one actor's total, at the cost of one actor.
  template <class Change>
  void change_total(std::string_view element, SharedCounter& counter, Actor actor,
                    Change&& change) {
    // A new actor may displace another.
    if (counter.type() != record_->type || counter.totals().size() == SharedCounter::kActorsMax) {
      return change_counter(element, counter, change);
    }
    const SharedCounter::Cut cut = this->cut(element, counter);
    const uint64_t hash = replica_.hash().element(element);
    subtract(total_terms(hash, counter, cut, actor));
    change();
    add(total_terms(hash, counter, cut, actor));
  }
  // Creates a counter for an element of that type, which has none. Its base is the element's
  // present value: `base`, to which this adds the stamp.
  SharedCounter& make_counter(Type type, std::string_view element, bool was_there,
                              SharedCounter::Base base);
  // A write of `base` on this node replaced everything that the counter held here.
  void replace_base(std::string_view element, SharedCounter& counter, SharedCounter::Base base);
  // Leaves no trace of it. REQUIRES: there is one.
  void drop_counter(Type type, std::string_view element);

  // --- Lists.

  void put_item(const ItemId& id, Stamp changed);
  void drop_items(size_t position, size_t count, Stamp stamp);
  void change_item(const ItemId& id, Stamp stamp);
  [[nodiscard]] Stamp item_stamp(const ItemId& id) const;
  // True if the item was removed and its tombstone has not been collected yet.
  [[nodiscard]] bool is_dead(const ItemId& id) const;
  // Keeps tombstones of `count` items of one command, with indexes from that of `first` on.
  void bury_items(const ItemId& first, uint32_t count, Stamp stamp);
  void unbury_item(const ItemId& id);

  // --- Parts (part_ops.h).
  [[nodiscard]] Digest part_term(std::string_view name, Stamp stamp, uint64_t detail) const {
    return replica_.hash().term(shared_hash_, replica_.hash().element(name), stamp, detail);
  }
  void add_part_term(Digest term) { add(term); }
  void drop_part_term(Digest term) { subtract(term); }
  // Called after the type has changed its record.
  void drop_empty_parts() {
    if (record_->parts != nullptr && record_->parts->empty()) record_->parts.reset();
  }

  // --- The key.

  // The length of its value; nothing while that may be on disk.
  [[nodiscard]] std::optional<size_t> length() const;
  // A fact gives the key this type. False if a later fact of another type overrides it.
  [[nodiscard]] bool claim_type(Type type, Stamp stamp);
  // Whether a fact of another type changes the key's type. If both have the same stamp, which no
  // two writes do, the larger type number wins.
  [[nodiscard]] bool outranks(Type type, Stamp stamp) const {
    return stamp > record_->type_stamp || (stamp == record_->type_stamp && type > record_->type);
  }
  void set_other_stamp(Stamp stamp);
  // Called first when the stamp of the key's flush has risen from `before`. Elements stay.
  void follow_flush(Stamp before);
  // Drops all elements and their digest; counters keep their totals.
  void drop_all();
  // The value has nothing below the floor any more, so later removals can pass over such counters.
  void spend_counters() {
    if (record_->counters != nullptr) record_->counters->spend_below(floor());
  }
  void set_live(bool live);
  void set_clear(Stamp stamp);
  void set_deadline(Stamp stamp, int64_t deadline_ms, bool is_blessed = false);
  // The deadline has passed. lapse() drops everything; after mark_lapsed() the caller drops what is
  // older than the deadline.
  void lapse();
  void mark_lapsed();
  // Sets the part of the digest that stands for a HyperLogLog's registers; 0: none.
  void set_sketch_term(uint64_t registers_hash);
  void note(Stamp stamp) {
    if (stamp > record_->latest) record_->latest = stamp;
  }

  // Calls observe(element, counter) for the counters that a removal of the whole key has to name.
  void for_each_to_observe(const std::function<void(std::string_view, SharedCounter&)>& observe);
  // Makes the expiry of the key or of a field final: what it hides is gone, and hidden increments
  // count as observed. Passes the facts that say so to `tell`.
  using Tell = std::function<void(const Fact&)>;
  void settle_expiry(const Tell& tell);
  void settle_field_expiry(Type type, std::string_view field, const Tell& tell);

  // Drops tombstones up to `horizon`, and those of elements up to `early` if that is later.
  void collect(Stamp horizon, Stamp early, Stamp now, Collected* collected);
  // Has collect() visit the key.
  void await_collection();

  // The parts of the digest that stand for an element, a counter, a list item, the deadline,
  // registers.
  [[nodiscard]] Digest element_term(uint64_t shared_hash, Stamp stamp) const {
    return replica_.hash().term(shared_hash_, shared_hash, stamp);
  }
  [[nodiscard]] Digest counter_terms(std::string_view element, const SharedCounter& counter) const;
  [[nodiscard]] Digest item_term(const ItemId& id, Stamp stamp) const;
  [[nodiscard]] Digest deadline_term() const;
  [[nodiscard]] Digest sketch_term(uint64_t registers_hash) const;

 private:
  // Called with -1 before the floor rises, and with 1 after it.
  void add_all_counter_terms(int sign);
  // Drops the deadlines that lie below the floor, which has risen.
  void end_old_deadlines();
  [[nodiscard]] bool is_worth_keeping() const;
  // Called at the end (key_value.cc).
  void settle_version();
  void shorten_stamps();
  // Gives the record an allocation of its own, and returns the word for that.
  [[nodiscard]] uint64_t store();
  // Without a word if the record needs one.
  [[nodiscard]] InlineRecord as_row() const;
  void forget_tombstones();
  void add(Digest term);
  void subtract(Digest term);
  // The part of the digest that stands for the total of one actor, or for those of all.
  [[nodiscard]] Digest total_terms(uint64_t shared_hash, const SharedCounter& counter,
                                   const SharedCounter::Cut& cut, std::optional<Actor> only) const;
  void add_counter_terms(std::string_view element, const SharedCounter& counter, int sign);
  void count_tombstones(int64_t change);
  // These three take one step of a round, and return whether it was the last.
  [[nodiscard]] bool forget_gone(Stamp horizon, size_t wanted);
  [[nodiscard]] bool collect_field_deadlines(Stamp horizon, Collected* collected);
  [[nodiscard]] bool collect_counters(Stamp horizon, Stamp now, const Tell& tell);
  void collect_list(Stamp horizon);
  // Returns whether some wait.
  [[nodiscard]] bool collect_parts(Stamp horizon, Collected* collected);
  // Whether the log has more counters that are gone than the key has elements and tombstones.
  [[nodiscard]] bool is_log_mostly_waste() const;
  void collect_deadline(Stamp horizon, Collected* collected);
  void observe_older(std::string_view element, SharedCounter& counter, Stamp upto,
                     const Tell& tell);
  [[nodiscard]] Tell adding_to(FrameWriter& frame) const;
  void collect_sketch(Stamp horizon);
  [[nodiscard]] bool awaits_more(Stamp horizon) const;

  Replica& replica_;
  ReplicaSlot& slot_;
  uint64_t hash_;
  uint64_t shared_hash_;  // As in digests.
  Stamp flushed_;         // No state is open while a flush takes effect.
  std::string_view name_;
  KeyRecord* record_;
  KeyRecord scratch_;
  InlineRecord found_;                // What the slot's map had.
  ReplicaSlot::Tombstone tombstone_;  // The tombstone that its word held.
  BriefRecord* brief_ = nullptr;      // The scratch record was read from it.
  size_t listed_before_ = 0;
  bool knows_version_ = true;  // The record's digest is the key's.
  bool was_awaiting_ = false;
};

}  // namespace dyno
