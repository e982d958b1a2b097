// SPDX-License-Identifier: Apache-2.0
//
// Merges facts into one key: its value in the keyspace and its replicated state together. This file
// has the rules for each kind of fact; key_state.h has what they share.
//
// REQUIRES: the slot is locked until finish() has been called.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/live_key.h"
#include "engine/replica/key_edits.h"
#include "engine/replica/key_state.h"
#include "engine/replica/merge.h"
#include "engine/replica/replica_sketch.h"
#include "engine/types/hash/field_search.h"
#include "engine/types/zset/zset.h"

namespace dyno {

class KeyMerge {
 public:
  KeyMerge(Replica& replica, int db, std::string_view name, KeyHash hash, FrameOrigin origin,
           int64_t now_ms, MergeOutcome* outcome);

  void apply(const std::vector<Fact>& facts);
  // For a fault that tests plant: `latest` is the last stamp of the write that follows.
  void expect(Stamp latest) { is_beaten_ = latest < state_->latest; }
  // Called when the floor has risen: removes everything older.
  void rise() {
    purge();
    refresh_counters();
    state_.spend_counters();
  }
  // Takes out what a transaction has written (key_edits.cc).
  void retract(const KeyEdits& edits);
  // Updates deadline and liveness, and notifies watchers and waiting clients.
  void finish();
  // A deadline has moved after what it hid was dropped here.
  [[nodiscard]] bool has_lost_state() const { return has_lost_state_; }
  // Whether the fact is a patch that was refused because it changes another version of the string.
  [[nodiscard]] bool has_refused(const Fact& fact) const {
    return fact.kind == FactKind::kPatch && std::ranges::binary_search(refused_, fact.stamp);
  }
  [[nodiscard]] const KeyState& state() const { return state_; }

 private:
  void apply(const Fact& fact);
  // If the key's deadline has passed, removes everything older than it.
  void lapse_if_due();
  void tell_expiry();
  // Whether the fact is below the floor and so changes nothing.
  [[nodiscard]] bool is_older(const Fact& fact);
  // Whether the key has the type that the fact gave it, and the fact is not below the floor.
  [[nodiscard]] bool admits(const Fact& fact, Type type);
  // The fact lost to `winner`, which counts as a rival unless its writer certainly knew the fact.
  void lose(const Fact& fact, Stamp winner);
  // Gives the key this type, unless a later fact of another type overrides it.
  void claim(Type type, Stamp stamp);
  void count_conflict(const Fact& fact, Stamp old);
  // Part of the key's state was dropped here and must be requested from another replica.
  void pull() { lacks_state_ = has_lost_state_ = true; }

  void clear(Stamp stamp);
  void set_deadline(const Fact& fact);
  void drop_value();

  void set_value(const Fact& fact);
  void patch_value(const Fact& fact);
  void raise_registers();
  void store_string(std::string_view bytes);

  void put_field(const Fact& fact);
  void put_member(const Fact& fact);
  void put_score(const Fact& fact);
  void store_score(const ZSetView::Place& place, std::string_view member, double score);
  void erase_element(const Fact& fact, Type type);

  // Deadlines of fields and, with kSet, of members (field_merge.cc).
  void set_field_deadline(const Fact& fact);
  [[nodiscard]] bool replaces_due_deadline(const Fact& fact);
  [[nodiscard]] KeyRecord::FieldDeadline field_deadline(Type type, std::string_view field);
  void place_field_deadline(Type type, std::string_view field,
                            const KeyRecord::FieldDeadline& deadline);
  void expire_field(Type type, std::string_view field);
  void mark_lapsed_deadline(Type type, std::string_view field);
  void shelve_field_deadline(Type type, std::string_view field);
  void shelve_field_deadlines();
  void unshelve_field_deadline(Type type, std::string_view field, Stamp value_stamp);
  void end_field_deadline(Type type, std::string_view field, Stamp value_stamp);
  [[nodiscard]] bool is_due(int64_t at_ms) const { return at_ms >= 0 && at_ms <= now_ms_; }

  // If the element is a counter, keeps the fact, which concerns its base, for merge_counters().
  [[nodiscard]] bool is_of_counter(const Fact& fact, Type type);
  // Whether a fact wins over the element that exists since `old` or was removed at `gone`.
  [[nodiscard]] bool wins(const Fact& fact, Stamp old, Stamp gone, bool larger_bytes);

  void put_item(const Fact& fact);
  [[nodiscard]] bool removes_items(const Fact& fact);
  void erase_items(const std::vector<Fact>& facts);

  // Parts (key_parts.cc).
  class OfParts;
  void put_part(const Fact& fact);
  void erase_part(const Fact& fact);
  void purge_parts(Stamp floor);
  void retract_part(Type type, std::string_view name);

  void retract_element(Type type, std::string_view element);
  void retract_item(const ItemId& id);
  void retract_patches(const KeyEdits& edits);

  struct CounterFact {
    Type type;
    const Fact* fact;
  };
  void merge_counters();
  // REQUIRES: all facts are of one counter.
  void merge_counter(std::span<const CounterFact> facts);
  // Returns whether one of the facts is a write of the base.
  bool add_to_counter(SharedCounter& counter, std::span<const CounterFact> facts);
  // Sets the element to its counter's value.
  void refresh(Type type, std::string_view element, const SharedCounter& counter);
  void refresh_field(std::string_view field, const std::string& text, Stamp base);
  void refresh_score(std::string_view member, double score);
  void refresh_counters();
  // Whether the value has the element. Copies its text or score to `base`, if that is given.
  [[nodiscard]] bool has_live(Type type, std::string_view element,
                              SharedCounter::Base* base = nullptr);
  void remove_live(Type type, std::string_view element);

  [[nodiscard]] bool goes_as_a_whole(Stamp floor);
  void purge();
  void purge_cold(Stamp floor);
  void purge_string(Stamp floor);
  void purge_sketch(Stamp floor);
  void purge_hash(Stamp floor);
  void purge_set(Stamp floor);
  void purge_zset(Stamp floor);
  void purge_list(Stamp floor);

  [[nodiscard]] Key& key() { return live_.key(); }
  [[nodiscard]] Stamp floor() const { return state_.floor(now_ms_); }

  Replica& replica_;
  FrameOrigin origin_;
  int64_t now_ms_;
  MergeOutcome* outcome_;
  KeyState state_;
  LiveKey live_;
  std::vector<CounterFact> counter_facts_;  // Facts still to be merged.
  std::vector<RaisedAt> raised_;            // Registers still to be merged.
  Stamp lapsed_at_ = 0;                     // The deadline that had passed before the merge.
  Stamp cleared_ = 0;                       // Stamp of the string that a clear removed; 0: none.
  bool changed_ = false;
  bool has_lapsed_ = false;  // The key existed before the merge, which found it due.
  const KeyEvent* lapsed_elements_ = nullptr;  // Likewise, some of its elements: their event.
  bool is_beaten_ = false;
  bool lacks_state_ = false;
  bool has_lost_state_ = false;
  std::vector<Stamp> refused_;  // Stamps of refused patches; finish() sorts them.
  FieldSearch search_;          // For facts of fields that follow each other.
};

}  // namespace dyno
