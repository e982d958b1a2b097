// SPDX-License-Identifier: Apache-2.0
//
// Sets: members without order, perhaps with a deadline each. Sets of integers are sorted runs
// inside the entry, other small ones lie packed there in the order of insertion, large ones in a
// table of their own; set_members.h has the layouts.
//
// Concurrent writers on replicas: for each member, the later of adding and removing it wins.
#include "engine/types/set/set.h"

#include <new>
#include <string>

#include "engine/base/stats.h"
#include "engine/execution/before_change.h"
#include "engine/keyspace/value.h"
#include "engine/types/shared/element_prefetch.h"
#include "engine/types/shared/pages.h"

namespace dyno {
namespace {

using MemberTable = Table<MemberTraits>;

SetMembers members_of(const Entry* entry) {
  return SetMembers(const_cast<Entry*>(entry));
}

bool is_large(const Entry* entry) {
  return entry->encoding() == Encoding::kLarge;
}

size_t length(const Entry* entry) {
  return members_of(entry).count();
}

size_t value_bytes(const Entry* entry) {
  switch (entry->encoding()) {
    case Encoding::kLarge:
      return sizeof(LargeSet*);
    case Encoding::kIntegers:
      return integer_run::bytes(entry->value());
    default:
      return packed::value_bytes(entry->value());
  }
}

void destroy(Entry* entry) {
  while (!SetMembers::destroy_some(entry, SIZE_MAX)) {
  }
}

Entry* copy(const Entry* entry, int db, std::string_view name) {
  size_t bytes = value_bytes(entry);
  Entry* copied =
      Entry::make(Type::kSet, entry->encoding(), db, name, entry->has_deadline(), bytes);
  if (entry->has_deadline()) copied->set_deadline(entry->deadline());
  if (!is_large(entry)) {
    std::memcpy(copied->value(), entry->value(), bytes);
    return copied;
  }
  auto* set = new (memory::allocate(sizeof(LargeSet))) LargeSet;
  const LargeSet& model = *entry->large<LargeSet>();
  model.members.for_each([&](uint64_t* word) {
    const MemberNode* node = MemberTable::node(*word);
    MemberNode* fresh = MemberNode::make(node->member(), node->is_timed());
    set->members.insert(element_position(fresh->member()), fresh);
    if (node->is_timed()) set->deadlines.push(model.deadline_of(node), fresh);
    return true;
  });
  copied->set_large(set);
  return copied;
}

std::string_view encoding_name(const Entry* entry) {
  if (is_large(entry)) return "hashtable";
  return entry->encoding() == Encoding::kIntegers ? "intset" : "listpack";
}

size_t memory_bytes(const Entry* entry, size_t samples) {
  size_t bytes = memory::usable_bytes(entry);
  if (!is_large(entry)) return bytes;
  const MemberTable& members = entry->large<LargeSet>()->members;
  bytes += sizeof(LargeSet) + members.memory_bytes() +
           entry->large<LargeSet>()->deadlines.memory_bytes();
  size_t seen = 0;
  size_t node_bytes = 0;
  members.for_each([&](uint64_t* word) {
    node_bytes += memory::usable_bytes(MemberTable::node(*word));
    return ++seen != samples;
  });
  return seen == 0 ? bytes : bytes + node_bytes * members.size() / seen;
}

uint64_t compact(Entry* entry, uint64_t cursor) {
  LargeSet* set = memory::out_of_thin_span(entry->large<LargeSet>());
  entry->set_large(set);
  if (cursor > UINT32_MAX) return 0;
  set->deadlines.leave_thin_span();
  const bool has_deadlines = set->deadlines.size() != 0;
  return static_cast<uint32_t>(set->members.leave_thin_spans(
      static_cast<uint32_t>(cursor), kCompactedAtOnce, [&](MemberNode* node) {
        if (has_deadlines && node->is_timed()) set->deadlines.moved(node->heap_index(), node);
      }));
}

int64_t next_deadline(const Entry* entry) {
  return members_of(entry).next_deadline();
}

[[gnu::cold]] void record_member(Key& key, std::string_view member, bool is_new) {
  key.record({.kind = EffectKind::kMember, .element = member, .is_new = is_new});
}

void record(Key& key) {
  const SetMembers members = members_of(key.entry());
  members.for_each([&](const packed::Item& item) {
    packed::Item::Buffer buffer;
    const std::string_view member = item.view(&buffer);
    record_member(key, member, true);
    const int64_t deadline_ms = members.is_timed() ? *members.deadline(member) : kNoDeadline;
    if (deadline_ms != kNoDeadline)
      key.record(EffectKind::kMemberDeadline, member, {}, deadline_ms);
    return true;
  });
  if (key.entry()->has_deadline()) {
    key.record(EffectKind::kDeadline, {}, {}, key.entry()->deadline());
  }
}

void prefetch_elements(const Entry* entry, std::span<const std::string_view> elements) {
  if (entry->encoding() == Encoding::kLarge)
    prefetch_in_table(entry->large<LargeSet>()->members, elements);
}

}  // namespace

const ValueOps kSetOps = {
    length,        value_bytes,  destroy, SetMembers::destroy_some, copy,
    encoding_name, memory_bytes, record,  prefetch_elements,        compact,
    next_deadline,
};

size_t Set::away() const {
  return members().large().pages->away();
}

void Set::prepare(std::string_view first, size_t count) {
  const Limits& limits = key_.context().limits;
  if (!key_.exists()) {
    key_.put(SetMembers::make(key_.db(), key_.name(), first, count, limits));
    return;
  }
  SetMembers target = members();
  target.prepare(count, limits);
  moved_to(target);
}

int64_t Set::add_all(Args members) {
  if (!key_.exists()) {
    size_t size = 0;
    Entry* fresh =
        SetMembers::make_of(key_.db(), key_.name(), members, key_.context().limits, &size);
    if (fresh != nullptr) {
      key_.put(fresh);
      if (key_.records()) record(key_);
      return static_cast<int64_t>(size);
    }
  }
  if (members.size() > 1) prepare(members[0], members.size());
  int64_t added = 0;
  for (std::string_view member : members) added += add(member);
  return added;
}

bool Set::add(std::string_view member) {
  return is_timed() ? add_to_timed(member) : add_plainly(member);
}

bool Set::add_to_timed(std::string_view member) {
  const int64_t deadline_ms = stored().deadline(member).value_or(kNoDeadline);
  if (has_passed(deadline_ms, key_.context().now_ms)) erase(member);
  const bool is_new = add_plainly(member);
  // To replicas, an addition ends the deadline.
  if (!is_new && deadline_ms != kNoDeadline)
    key_.record(EffectKind::kMemberDeadline, member, {}, deadline_ms);
  return is_new;
}

bool Set::add_plainly(std::string_view member) {
  const Limits& limits = key_.context().limits;
  if (!key_.exists()) key_.put(SetMembers::make(key_.db(), key_.name(), member, 1, limits));
  SetMembers target = members();
  bool is_new = target.add(member, limits);
  if (is_new) moved_to(target);
  if (is_new && key_.is_cold()) [[unlikely]]
    target.large().pages->change(member);
  if (key_.records()) [[unlikely]]
    record_member(key_, member, is_new);
  return is_new;
}

bool Set::erase(std::string_view member) {
  if (!key_.exists()) return false;
  SetMembers target = stored();
  const bool is_due = target.is_timed() && has_passed(target.deadline(member).value_or(kNoDeadline),
                                                      key_.context().now_ms);
  if (key_.records() && target.contains(member)) {
    key_.record(is_due ? EffectKind::kMemberExpired : EffectKind::kMemberErase, member);
  }
  if (!target.erase(member)) return false;
  moved_to(target);
  if (key_.is_cold()) [[unlikely]]
    target.large().pages->change(member);
  if (target.count() == 0 && (!key_.is_cold() || away() == 0)) key_.erase_empty();
  return !is_due;
}

void Set::set_deadline(std::string_view member, int64_t deadline_ms) {
  if (BeforeChange* before = BeforeChange::of(key_)) [[unlikely]]
    before->will_change_element(key_, member);
  SetMembers target = stored();
  if (key_.is_cold()) target.large().pages->change(member);
  target.set_deadline(member, deadline_ms);
  moved_to(target);
  if (deadline_ms != kNoDeadline) {
    Keyspace& keyspace = key_.context().keyspace;
    keyspace.set_deadline_flag(key_.slot(), key_.word(), true);
    keyspace.note_deadline(key_.slot(), deadline_ms);
  }
  key_.record(EffectKind::kMemberDeadline, member, {}, deadline_ms);
}

void Set::drop_due_of_timed() {
  const Context& context = key_.context();
  const bool has_due = stored().large().deadlines.top().deadline_ms <= context.now_ms;
  if (has_due && !context.leaves_expired()) expire_members(key_, context.now_ms);
}

int64_t expire_members(Key& key, int64_t now_ms) {
  Set set(key);
  int removed = 0;
  for (; set.is_timed() && removed < kExpiredAtOnceMax; ++removed) {
    const auto& soonest = set.stored().large().deadlines.top();
    if (soonest.deadline_ms > now_ms) break;
    // A copy, since the node is freed.
    set.erase(std::string(soonest.node->member()));
    stats().expired_members.add();
  }
  if (removed != 0) key.changed(events::kMembersExpired);
  if (!key.exists()) return kNoDeadline;
  if (!set.is_timed() && !key.entry()->has_deadline()) {
    key.context().keyspace.set_deadline_flag(key.slot(), key.word(), false);
  }
  return set.stored().next_deadline();
}

void Set::erase_all() {
  if (key_.records()) {
    members().for_each([&](const packed::Item& item) {
      packed::Item::Buffer buffer;
      key_.record(EffectKind::kMemberErase, item.view(&buffer));
      return true;
    });
  }
  key_.erase_empty();
}

bool Set::assign(Entry* fresh) {
  bool existed = key_.exists();
  if (SetMembers(fresh).count() == 0) {
    destroy_entry(fresh);
    if (existed) key_.erase();
    return existed;
  }
  if (key_.records()) {
    key_.record(EffectKind::kErase);
    key_.put(fresh);
    record(key_);
  } else {
    key_.put(fresh);
  }
  return true;
}

}  // namespace dyno
