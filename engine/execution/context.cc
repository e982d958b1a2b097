// SPDX-License-Identifier: Apache-2.0
#include "engine/execution/context.h"

#include <climits>

#include "engine/base/bit_mix.h"
#include "engine/base/fixed_draws.h"
#include "engine/base/replication.h"
#include "engine/base/stats.h"
#include "engine/execution/before_change.h"
#include "engine/execution/blocking.h"
#include "engine/execution/command.h"
#include "engine/execution/effect_tap.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/access_clock.h"
#include "engine/keyspace/blessed_keys.h"
#include "engine/keyspace/read_sample.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/keyspace/value.h"
#include "protocol/check.h"
#include "protocol/number.h"

namespace dyno {
namespace {

bool keeps_cold(const Context& context) {
  return context.spec != nullptr && context.spec->keeps_cold(context.args);
}

uint64_t& draw_state() {
  static thread_local uint64_t state = element_seed() ^ reinterpret_cast<uintptr_t>(&state);
  return state;
}

}  // namespace

void fix_draws(uint64_t seed) {
  draw_state() = seed;
}

uint64_t Context::random() {
  return split_mix(&draw_state());
}

bool read_integer(Context& context, std::string_view text, int64_t* value) {
  const auto parsed = parse_int64(text);
  if (parsed) {
    *value = *parsed;
  } else {
    context.error(errors::kNotInteger);
  }
  return parsed.has_value();
}

std::optional<int> read_int(Context& context, std::string_view text) {
  auto number = parse_int64(text);
  if (!number) {
    context.error(errors::kNotInteger);
  } else if (*number < INT_MIN || *number > INT_MAX) {
    context.error("ERR value is out of range, value must between -2147483648 and 2147483647");
  } else {
    return static_cast<int>(*number);
  }
  return std::nullopt;
}

bool may_store(Context& context, uint16_t version, std::string_view things) {
  if (!context.records()) return true;
  const std::string refusal = context.effects->version_refusal(version, things);
  if (!refusal.empty()) context.error(refusal);
  return refusal.empty();
}

Key::Key(Context& context, std::string_view name, Use use) : Key(context, name, use, context.db) {}

Key::Key(Context& context, std::string_view name, Use use, int db)
    : context_(context), name_(name), db_(db), position_(0), slot_([&]() -> Slot& {
        KeyHash hash = context.hash(name);
        position_ = position_in_slot(hash.inner, db);
        return context.keyspace.slot(hash.slot());
      }()) {
  DYNO_CHECK(slot_.lock.is_locked());
  locate(use);
  if (BeforeChange* before = BeforeChange::of(*this)) [[unlikely]] {
    const bool writes = context.spec != nullptr && (context.spec->flags & kWrite) != 0;
    if (writes || use == Use::kWrite) before->will_use(*this);
  }
}

void Key::find() {
  word_ = is_hidden_ ? nullptr : slot_.table.find(position_, {name_, db_});
}

void Key::locate(Use use) {
  find();
  if (word_ != nullptr && (EntryTable::flags(*word_) & kWordCold)) [[unlikely]] {
    const bool is_paged = entry()->encoding() != Encoding::kCold;
    DYNO_CHECK(is_paged || use == Use::kPeek || use == Use::kReplace || keeps_cold(context_));
  }
  if (word_ != nullptr && entry()->is_expired(context_.now_ms)) [[unlikely]] {
    expire();
  }
  if (use == Use::kRead) {
    (word_ != nullptr ? stats().keyspace_hits : stats().keyspace_misses).add();
  }
  if (word_ == nullptr) {
    if (use == Use::kRead) tell(events::kMiss);
    return;
  }
  if (context_.no_touch || (use != Use::kRead && use != Use::kWrite)) return;
  if (context_.limits.policy_is_lrm()) [[unlikely]]
    return;
  if (kHasReplication && ReadSample::is_on() && use == Use::kRead) [[unlikely]]
    return touch_and_sample();
  touch();
}

bool Context::leaves_expired() const {
  return spec != nullptr && (spec->flags & kReadonly) != 0 && keyspace.keeps_expired(now_ms);
}

void Key::expire() {
  if (context_.leaves_expired()) {
    is_hidden_ = true;
    word_ = nullptr;
    return;
  }
  record(EffectKind::kExpired);
  drop();
  if (slot_.side != nullptr) slot_.side->changed(db_, name_);
  stats().expired_keys.add();
  context_.keyspace.touch(slot_, db_, name_);
  tell(events::kExpired);
}

void Key::touch_and_sample() {
  const uint32_t clock = entry()->clock();
  touch();
  if (entry()->clock() == clock) return;
  const Limits& limits = context_.limits;
  ReadSample::add(db_, name_,
                  limits.policy_is_lfu() ? lfu_counter(entry(), limits, context_.now_ms) : 0);
}

void Key::touch() {
  if (word_ == nullptr) return;
  touch_clock(entry(), context_.limits, context_.now_ms,
              context_.limits.policy_is_lfu() ? context_.random() : 0);
}

void Key::count_lookup() const {
  if (word_ != nullptr) {
    stats().keyspace_hits.add();
  } else {
    stats().keyspace_misses.add();
    tell(events::kMiss);
  }
}

void Key::put(Entry* fresh) {
  if (BeforeChange* before = BeforeChange::of(*this)) [[unlikely]]
    before->will_put(*this, fresh->type());
  if (word_ != nullptr) {
    if (records() && type() != Type::kString && fresh->type() == Type::kString) [[unlikely]] {
      context_.effects->will_overwrite(db_, name_);
    }
    inherit_clock(fresh, entry(), context_.limits, context_.now_ms);
    context_.keyspace.replace(slot_, word_, fresh);
  } else {
    set_initial_clock(fresh, context_.limits, context_.now_ms);
    word_ = context_.keyspace.insert(slot_, position_, fresh);
    if (inherits_blessing_) [[unlikely]] {
      inherits_blessing_ = false;
      context_.keyspace.blessed().add(context_.hash(name_).slot(), db_, name_);
    }
    tell(events::kNew);
  }
}

void Key::drop() {
  context_.keyspace.remove(slot_, position_, word_);
  word_ = nullptr;
}

Entry* Key::take() {
  Entry* taken = context_.keyspace.take(slot_, position_, word_);
  word_ = nullptr;
  return taken;
}

void Key::erase() {
  record(EffectKind::kErase);
  drop();
}

void Key::erase_empty() {
  record(EffectKind::kEmptied);
  drop();
}

void Key::begin_anew() {
  record(EffectKind::kErase);
  inherits_blessing_ = is_blessed();
  if (exists()) drop();
}

void Key::set_blessed(bool is_blessed) {
  if (is_blessed == this->is_blessed()) return;
  BlessedKeys& blessed = context_.keyspace.blessed();
  const SlotIndex slot = context_.hash(name_).slot();
  is_blessed ? blessed.add(slot, db_, name_) : blessed.erase(slot, db_, name_);
  record(EffectKind::kBlessing, {}, {}, 0, is_blessed ? 1 : 0);
}

void Key::set_deadline(int64_t at_ms) {
  Entry* old = entry();
  bool wanted = at_ms >= 0;
  if (old->has_deadline() != wanted) {
    Entry* fresh = Entry::with_deadline(old, wanted, value_ops(old).value_bytes(old));
    moved(fresh);
    stats().deadlines.add(db_, wanted ? 1 : -1);
  }
  if (wanted) {
    entry()->set_deadline(at_ms);
    context_.keyspace.note_deadline(slot_, at_ms);
    context_.keyspace.set_deadline_flag(slot_, word_, true);
  } else if (next_element_deadline(entry()) < 0) {
    context_.keyspace.set_deadline_flag(slot_, word_, false);
  }
  record(EffectKind::kDeadline, {}, {}, at_ms);
}

void Key::record(Effect effect) {
  effect.db = db_;
  effect.key = name_;
  if (effect.kind >= EffectKind::kPart) effect.type = type();
  EffectTap::recording = this;
  context_.effects->record(effect);
  // A transaction's undo log may have read the value from the disk, and so moved the key.
  if (effect.kind == EffectKind::kErase && word_ != nullptr && context_.keyspace.has_cold_keys())
      [[unlikely]]
    find();
}

void Key::record_parts(EffectKind kind, std::string_view element, std::string_view value,
                       int64_t position, int64_t count) {
  record({.kind = kind, .element = element, .value = value, .position = position, .count = count});
}

inline void Key::signal() {
  stats().changes.add();
  if (context_.limits.policy_is_lrm() && !context_.no_touch) [[unlikely]] {
    find();  // Another key's change may have moved it.
    touch();
  }
  if (context_.keyspace.has_cold_keys()) [[unlikely]] {
    find();  // Another key's change may have moved it.
    context_.keyspace.end_copy(slot_, word_);
  }
  if (slot_.side != nullptr || context_.keyspace.observers().want_changes()) [[unlikely]] {
    context_.keyspace.touch(slot_, db_, name_, context_.session.id);
    if (slot_.side != nullptr) slot_.side->changed(db_, name_);
  }
}

void Key::changed() {
  signal();
  if (context_.keyspace.told_events() != 0 && context_.spec != nullptr) [[unlikely]]
    publish_change(event_of(*context_.spec));
}

void Key::changed(const KeyEvent& event) {
  signal();
  if (context_.keyspace.told_events() != 0) [[unlikely]]
    publish_change(&event);
}

void Key::publish(const KeyEvent& event) const {
  // Without a command, the key comes from another replica or from disk.
  const bool is_new = context_.spec != nullptr && !context_.replaces;
  if (event.kind == kNewEvent && !is_new) return;
  // The temporary sessions of served waiters and background work have run no command.
  Session* by = context_.session.last_command != nullptr ? &context_.session : nullptr;
  context_.executor.tell(event, db_, name_, by);
}

void Key::publish_change(const KeyEvent* event) const {
  const CommandSpec* whole = context_.session.part_of;
  const bool is_part = whole != nullptr && event != nullptr && event->kind == kGenericEvent;
  if (is_part) event = event_of_store(*whole, exists());
  if (event == nullptr) return;
  if (exists() || event->gone != KeyEvent::Gone::kOnlyDel) tell(*event);
  if (!exists() && event->gone != KeyEvent::Gone::kSame) tell(events::kDel);
}

}  // namespace dyno
