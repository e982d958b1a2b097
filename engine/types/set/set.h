// SPDX-License-Identifier: Apache-2.0
//
// A key as a set. All code that reads or writes sets goes through it: only its mutators change a
// set, and they record the changes.
//
// The key is missing or a set. Guarded by the lock of the key's slot.
#pragma once

#include <string_view>

#include "engine/execution/context.h"
#include "engine/types/set/set_members.h"

namespace dyno {

// What may_store() calls them.
inline constexpr std::string_view kTimedMembers = "TTLs of set members";

class Set {
 public:
  explicit Set(Key& key) : key_(key) {}

  // Reads see no members that are due.
  [[nodiscard]] size_t size() const {
    return key_.exists() ? members().count() + (key_.is_cold() ? away() : 0) : 0;
  }
  [[nodiscard]] bool contains(std::string_view member) const {
    return key_.exists() && members().contains(member);
  }
  // The key exists.
  [[nodiscard]] SetMembers members() const {
    return SetMembers(key_.entry(), key_.context().now_ms);
  }
  // The same with those that are due.
  [[nodiscard]] SetMembers stored() const { return SetMembers(key_.entry()); }
  [[nodiscard]] bool is_timed() const { return key_.exists() && stored().is_timed(); }

  // Prepares for `count` insertions, beginning with `first`: creates a missing key in the encoding
  // that suits them. The caller inserts next, so that the empty set is never visible.
  void prepare(std::string_view first, size_t count);
  // Adds members; returns how many are new. Creates a missing key.
  int64_t add_all(Args members);
  // True when the member is new, or was due; otherwise it keeps its deadline. Creates a missing
  // key.
  bool add(std::string_view member);
  // True when the member existed and was not due. Erases the key with its last member.
  bool erase(std::string_view member);
  // The member exists. Milliseconds of Unix time, or kNoDeadline.
  void set_deadline(std::string_view member, int64_t deadline_ms);
  // Removes members past their deadline, and the key with its last member. Writers call this first.
  void drop_due() {
    if (is_timed()) [[unlikely]]
      drop_due_of_timed();
  }
  // Removes all members of a set that exists and is not timed, and erases the key.
  void erase_all();
  // Removes a random member of such a set, after calling visit(const packed::Item&) on it.
  // Erases the key with its last member.
  template <class Visit>
  void take_random(Visit&& visit);
  // Replaces whatever the key holds by a set that is in no table; an empty one erases the key. True
  // when anything changed.
  bool assign(Entry* fresh);

 private:
  // For a set that is paged (pages.h): how many members are on disk.
  [[nodiscard]] size_t away() const;
  void moved_to(const SetMembers& members) {
    if (members.entry() != key_.entry()) key_.moved(members.entry());
  }

  bool add_plainly(std::string_view member);
  [[gnu::noinline]] bool add_to_timed(std::string_view member);
  void drop_due_of_timed();

  Key& key_;
};

// As expire_fields() of hash.h, for a set.
int64_t expire_members(Key& key, int64_t now_ms);

template <class Visit>
void Set::take_random(Visit&& visit) {
  SetMembers target = members();
  auto draw = [&] { return key_.context().random(); };
  auto see = [&](const packed::Item& item) {
    visit(item);
    packed::Item::Buffer buffer;
    if (key_.records()) key_.record(EffectKind::kMemberErase, item.view(&buffer));
  };
  if (target.is_large()) {
    target.take_random(draw, [&](std::string_view member) {
      see(packed::Item{packed::Item::Kind::kText, member, 0, 0, nullptr});
    });
  } else {
    auto index = static_cast<uint32_t>(draw() % target.count());
    see(target.at(index));
    target.erase_at(index);
    moved_to(target);
  }
  if (target.count() == 0) key_.erase_empty();
}

}  // namespace dyno
