// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/origin.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/execution/live_key.h"
#include "engine/keyspace/blessed_keys.h"
#include "engine/keyspace/flush_scope.h"
#include "engine/replica/key_export.h"
#include "engine/replica/origin_write.h"
#include "engine/replica/plain_counter.h"
#include "engine/replica/plain_field.h"
#include "engine/replica/plain_list.h"
#include "engine/replica/plain_string.h"
#include "engine/replica/undo_log.h"
#include "engine/replica/unlogged_stamps.h"
#include "protocol/check.h"

namespace dyno {
namespace {

// Up to this many frames, a token's frame is found by a linear search.
constexpr size_t kFewFrames = 16;

// A follower answers nobody while it merges a frame. So once a leader's write needs several frames
// anyway, the further ones are this small. Its log keeps them together.
constexpr size_t kLoggedFrameBytes = size_t{64} << 10;

// The memory of a longer key is not kept for the next command.
constexpr size_t kKeptKeyBytes = 4096;

// Whether a command may have many such effects in a row. Only commands on keys that they name have
// any, and those keep their locks until they commit.
bool comes_in_series(EffectKind kind) {
  switch (kind) {
    case EffectKind::kField:
    case EffectKind::kFieldErase:
    case EffectKind::kMember:
    case EffectKind::kMemberErase:
    case EffectKind::kScore:
    case EffectKind::kScoreErase:
    case EffectKind::kListInsert:
    case EffectKind::kListErase:
    case EffectKind::kPart:
    case EffectKind::kPartErase:
      return true;
    default:
      return false;
  }
}

Stamp draw_stamp(Replica& replica, int64_t now_ms) {
  for (;;) {
    const Stamp stamp = replica.clock().draw(now_ms);
    if (replica.sink() == nullptr || is_unlogged_stamp(stamp) != draws_logged_stamps) return stamp;
  }
}

// The other replicas get them at once, so they outlast a rollback.
void keep_evictions(Replica& replica, std::span<const std::string_view> frames, int64_t now_ms) {
  std::vector<Delta> deltas;
  for (const std::string_view frame : frames) {
    DYNO_CHECK(read_frame(frame, &deltas).empty());
    for (const Delta& delta : deltas) UndoLog::tell_all(replica, delta, now_ms);
  }
}

}  // namespace

Origin::Pending& Origin::pending() {
  static thread_local Pending pending;
  return pending;
}

// DEL and MSET may have a million keys, each with a token of its own.
FrameWriter& Origin::Pending::frame(Token token, Cut cut) {
  size_t place = frame_count;
  if (frame_count <= kFewFrames) {
    while (place > 0 && frames[place - 1].token != token) --place;
  } else {
    auto known = places.find(token);
    place = known == places.end() ? 0 : known->second;
  }
  if (place > closed_count) {
    TokenFrame& open = frames[place - 1];
    const size_t bytes = open.frame.byte_count();
    // The next frame would begin with the key's name again, which may be long.
    if (bytes < full_bytes + 2 * open.frame.key_bytes()) return open.frame;
    const bool goes_on =
        cut == Cut::kNo || (cut == Cut::kRatherNot && !std::exchange(open.is_overdue, true));
    if (goes_on && bytes < kFrameBytesMax / 3) return open.frame;
    closed_count = frame_count;
  }
  if (frame_count >= kFewFrames) frames[frame_count - 1].frame.fit();
  if (frame_count == frames.size()) frames.emplace_back();
  TokenFrame& fresh = frames[frame_count++];
  fresh.token = token;
  fresh.stamp = stamp;
  fresh.is_overdue = false;
  if (frame_count > kFewFrames) {
    for (size_t i = places.empty() ? 0 : frame_count - 1; i < frame_count; ++i) {
      places[frames[i].token] = i + 1;
    }
  }
  return fresh.frame;
}

void Origin::Pending::clear_frames() {
  for (size_t i = 0; i < frame_count; ++i) frames[i].frame.clear();
  frame_count = closed_count = 0;
  full_bytes = kFullFrameBytes;
  if (places.empty()) return;
  places = std::unordered_map<Token, size_t>();
  frames = std::vector<TokenFrame>();
  finished = std::vector<std::string_view>();
}

void Origin::Pending::close() {
  if (!state) return;
  state.reset();
  if (key.size() > kKeptKeyBytes) std::string().swap(key);
}

Stamp Origin::Pending::stamp_after(Replica& replica, Stamp after) {
  if (stamp > after) return stamp;
  stamp = draw_stamp(replica, now_ms);
  next_item = 0;
  // A key's stamps may be ahead of the clock, but by no more than a peer's stamps may.
  while (stamp <= after) {
    replica.clock().advance_to(after);
    stamp = draw_stamp(replica, now_ms);
  }
  return stamp;
}

void Origin::Write::emit_observed(std::string_view element, const SharedCounter& counter,
                                  Stamp stamp) {
  for (const Total& total : counter.totals()) {
    Fact fact{.kind = FactKind::kObserved, .type = counter.type(), .stamp = total.stamp};
    fact.element = element;
    fact.total = total;
    emit(fact);
  }
  state_.note(stamp);
}

// A write at the stamp has seen all increments.
void Origin::Write::observe(std::string_view element, SharedCounter& counter, Stamp stamp) {
  emit_observed(element, counter, stamp);
  state_.change_counter(element, counter, [&] { counter.observe_all(); });
}

void Origin::Write::emit_total(std::string_view element, Type type, const Total& total) {
  Fact fact{.kind = FactKind::kTotal, .type = type, .stamp = total.stamp};
  fact.element = element;
  fact.total = total;
  emit(fact);
}

// --- Whole keys ---------------------------------------------------------------------------------

// A write gives the key this type. Counters of this type that another type had hidden did not exist
// for the command, so the write observes them, lest they reappear beside what it writes.
void Origin::Write::claim(Type type, Stamp stamp) {
  if (state_->type != type) observe_counters(stamp, type);
  // To clients, registers and strings are one type. So the deadline survives when one becomes the
  // other, although a change of type removes everything older.
  const int64_t deadline_ms =
      state_->is_live && state_->type != type ? state_->deadline_ms : int64_t{-1};
  (void)state_.claim_type(type, stamp);
  if (deadline_ms < 0) return;
  state_.set_deadline(stamp, deadline_ms);
  emit({.kind = FactKind::kDeadline, .stamp = stamp, .number = deadline_ms});
}

// A clear or a flush ends the key's deadlines, so counters whose observations never arrive would
// stay for ever. But a replica that gets these first reads their pages, which may take longer than
// a quorum waits. It is likely to have paged collections if this node has values on disk.
bool Origin::Write::observes_first() const {
  if (state_->is_collection() && replica_.keyspace().has_chilled()) return false;
  return state_->deadline_ms >= 0 || state_->field_deadlines != nullptr;
}

void Origin::Write::clear(Stamp stamp) {
  const bool is_first = observes_first();
  if (is_first) observe_counters(stamp);
  emit({.kind = FactKind::kClear, .stamp = stamp});
  if (!is_first) observe_counters(stamp);
  state_.drop_all();
  state_.set_clear(stamp);
  state_.spend_counters();
}

void Origin::Write::observe_counters(Stamp stamp, std::optional<Type> only) {
  state_.for_each_to_observe([&](std::string_view element, SharedCounter& counter) {
    if (only && counter.type() != *only) return;
    if (!element.empty()) cut_ = Cut::kYes;
    observe(element, counter, stamp);
  });
}

void Origin::Write::evict() {
  // Remove only what is here now: a newer write that is still on its way survives.
  Stamp stamp = stamp_after(0);
  Stamp upto = state_->latest + 1;
  if (stamp_rack(upto) == 0) ++upto;
  if (replica_.faults().eviction_deletes_now) upto = stamp_after(state_->latest);
  const int64_t deadline_ms = state_->lapsed ? -1 : state_->deadline_ms;
  clear(upto);
  // What survives was written to a key with this deadline, and its client relies on that.
  if (deadline_ms >= 0) {
    state_.set_deadline(upto, deadline_ms);
    emit({.kind = FactKind::kDeadline, .stamp = upto, .number = deadline_ms});
  }
  // The clear has an old stamp, but its tombstone must stay until every replica knows of it. So the
  // frame also says, with the current stamp, that an item is gone which never existed.
  Fact never{.kind = FactKind::kItemGone, .stamp = stamp};
  never.item.stamp = stamp;
  emit(never);
  state_.bury_items(never.item, 1, stamp);
}

// The first write after a key's deadline makes the expiry final: an extension that is still on its
// way cannot bring back what this node took for gone.
void Origin::Write::revive() {
  // Another thread may have seen the deadline pass just after this command had read the time.
  const int64_t due_ms =
      std::min(state_->deadline_ms, pending().now_ms + HybridClock::kLeadMaxMs / 2);
  Stamp stamp = stamp_after(std::max(state_->deadline_stamp, make_stamp(due_ms, 0, 1)));
  state_.settle_expiry([this](const Fact& fact) { emit_apart(fact); });
  state_.spend_counters();
  state_.note(stamp);
  if (!state_->lapsed) return;
  state_.set_deadline(stamp, -1);
  emit({.kind = FactKind::kDeadline, .stamp = stamp, .number = -1});
}

// A new key has no deadline, whatever an earlier key of that name had. The frame says so even if
// this node knows of no deadline: another node that did not know of the earlier key's end may have
// set one that is still on its way.
void Origin::Write::end_deadline() {
  const Stamp now = pending().stamp;
  const bool has_none = state_->deadline_ms < 0 && state_->deadline_stamp >= now;
  if (has_none || state_->clear >= now) return;
  Stamp stamp = stamp_after(state_->deadline_stamp);
  state_.set_deadline(stamp, -1);
  emit({.kind = FactKind::kDeadline, .stamp = stamp, .number = -1});
}

void Origin::Write::come_alive() {
  if (state_->is_live) return;
  end_deadline();
  state_.set_live(true);
}

void Origin::Write::set_deadline() {
  bool just_set = pending().stamp != 0 && state_->clear == pending().stamp;
  if (effect_.position < 0 && state_->deadline_ms < 0 && just_set) return;
  Stamp stamp = stamp_after(state_->deadline_stamp);
  state_.set_deadline(stamp, effect_.position);
  emit({.kind = FactKind::kDeadline, .stamp = stamp, .number = effect_.position});
}

// A deadline hides what is older than its time. But a command goes by the time at which it began,
// and its stamp may be later: what it has written would then stay for ever.
bool Origin::Write::is_overtaken(int64_t deadline_ms) {
  const Pending& p = pending();
  return deadline_ms > p.now_ms && p.stamp != 0 && deadline_ms <= stamp_ms(p.stamp);
}

void Origin::Write::delay_deadline() {
  LiveKey live(replica_.executor(), effect_.db, effect_.key, INT64_MIN);
  // The command may have set another one, whose effect is still to come.
  if (live.key().deadline() != state_->deadline_ms) return;
  // With its old stamp it beats only its old time, and no deadline that another rack has set since.
  const Stamp stamp = state_->deadline_stamp;
  const int64_t at_ms = stamp_ms(pending().stamp) + 1;
  live.key().set_deadline(at_ms);
  state_.set_deadline(stamp, at_ms);
  emit({.kind = FactKind::kDeadline, .stamp = stamp, .number = at_ms});
}

// To replicas, a clear or another deadline ends the blessing, which outlasts them for clients.
void Origin::Write::follow_blessing() {
  if (!state_->is_live || state_->lapsed) return;
  const bool is_blessed = replica_.keyspace().blessed().has(hash_.slot(), effect_.db, effect_.key);
  if (is_blessed == state_->is_blessed) return;
  const Stamp stamp = stamp_after(state_->deadline_stamp);
  const int64_t at_ms = state_->deadline_ms;
  state_.set_deadline(stamp, at_ms, is_blessed);
  emit({.kind = FactKind::kDeadline, .is_blessed = is_blessed, .stamp = stamp, .number = at_ms});
}

// --- Effects ------------------------------------------------------------------------------------

bool Origin::Write::ends_key() const {
  return effect_.kind <= EffectKind::kEvicted || effect_.kind == EffectKind::kString;
}

// Mutators have reported what they overwrite, and all items (execution/before_change.h).
void Origin::Write::keep_element() {
  if (effect_.kind >= EffectKind::kField && effect_.kind <= EffectKind::kScoreErase) {
    edits_->keep_element(state_, effect_.element, /*may_exist=*/!effect_.is_new);
  }
}

void Origin::Write::run() {
  if (!replica_.slot(hash_.slot()).is_adopted) return;
  if (edits_ != nullptr) [[unlikely]]
    keep_element();
  if (state_->lapsed && !ends_key()) revive();
  translate();
  if (state_->is_live && !state_->lapsed && is_overtaken(state_->deadline_ms) &&
      !replica_.clock().has_strayed()) {
    delay_deadline();
  }
  const bool may_count =
      effect_.kind == EffectKind::kFieldIncrement || effect_.kind == EffectKind::kFieldDeadline;
  if (may_count && state_->field_deadlines != nullptr) delay_field_deadline();
  if (state_->is_blessed || replica_.keyspace().blessed().count() != 0) [[unlikely]]
    follow_blessing();
}

void Origin::Write::translate() {
  switch (effect_.kind) {
    case EffectKind::kExpired:
      if (!replica_.clock().has_strayed() || stamp_ms(state_->latest) < state_->deadline_ms) {
        return state_.lapse();
      }
      [[fallthrough]];
    case EffectKind::kErase:
      if (replica_.log() != nullptr) pending().rewrites.note_clear(state_);
      return clear(stamp_after(state_->latest));
    case EffectKind::kEmptied:
      return state_.set_live(false);
    case EffectKind::kEvicted:
      return evict();
    case EffectKind::kDeadline:
      return set_deadline();
    case EffectKind::kBlessing:
      return;
    case EffectKind::kString:
      return set_string();
    case EffectKind::kIncrement:
      return increment(Type::kString, {});
    case EffectKind::kPatch:
      return patch_string();
    case EffectKind::kRegisters:
      return raise_registers();
    case EffectKind::kField:
      return put_element(Type::kHash, FactKind::kField);
    case EffectKind::kFieldIncrement:
      return increment(Type::kHash, effect_.element);
    case EffectKind::kFieldErase:
      return erase_element(Type::kHash, FactKind::kFieldGone);
    case EffectKind::kFieldExpired:
    case EffectKind::kMemberExpired:
      return expire_field();
    case EffectKind::kFieldDeadline:
    case EffectKind::kMemberDeadline:
      return set_field_deadline();
    case EffectKind::kMember:
      return put_element(Type::kSet, FactKind::kMember);
    case EffectKind::kMemberErase:
      return erase_element(Type::kSet, FactKind::kMemberGone);
    case EffectKind::kScore:
      return put_element(Type::kZSet, FactKind::kScore);
    case EffectKind::kScoreIncrement:
      return increment(Type::kZSet, effect_.element);
    case EffectKind::kScoreErase:
      return erase_element(Type::kZSet, FactKind::kScoreGone);
    case EffectKind::kListInsert:
      return insert_item();
    case EffectKind::kListSet:
      return set_item();
    case EffectKind::kListErase:
      return erase_items(static_cast<size_t>(effect_.position), static_cast<size_t>(effect_.count),
                         stamp_after(0), [this](const Fact& fact) { emit_apart(fact); });
    case EffectKind::kPart:
    case EffectKind::kPartErase:
    case EffectKind::kPartTrim:
      return write_parts();
    case EffectKind::kFlush:
      break;
  }
  DYNO_CHECK(false);
}

KeyState& Origin::open(int db, std::string_view key) {
  Pending& p = pending();
  if (p.is_open(db, key)) return *p.state;
  p.close();
  p.key = key;
  p.hash = replica_.keyspace().hash(key);
  return p.state.emplace(replica_, p.hash.slot(), db, p.key);
}

KeyState* Origin::open_state(int db, std::string_view key) {
  Pending& p = pending();
  return p.is_open(db, key) ? &*p.state : nullptr;
}

KeyEdits* Origin::keep_undoable(const Effect& effect) {
  Pending& p = pending();
  if (effect.kind != EffectKind::kExpired && effect.kind != EffectKind::kEvicted) {
    UndoLog* own = UndoLog::of_thread();
    return own == nullptr ? nullptr : own->will_record(effect, p.now_ms);
  }
  for (const auto& undo : replica_.undo_logs().of(replica_.key_hash(effect.db, effect.key))) {
    if (effect.kind == EffectKind::kExpired) undo->will_expire(effect.db, effect.key, p.now_ms);
    p.has_evicted_undoable |= effect.kind == EffectKind::kEvicted;
  }
  return nullptr;
}

void Origin::will_overwrite(int db, std::string_view key) {
  if (UndoLog* undo = UndoLog::of_thread()) undo->will_overwrite(db, key, pending().now_ms);
  KeyState& state = open(db, key);
  if (replica_.log() != nullptr) pending().rewrites.note_clear(state);
  state.keep_version();
}

void Origin::record(const Effect& effect) {
  Pending& p = pending();
  if (effect.kind == EffectKind::kFlush) return flush(effect);
  KeyEdits* edits = nullptr;
  if (UndoLog::of_thread() != nullptr || !replica_.undo_logs().empty()) [[unlikely]]
    edits = keep_undoable(effect);
  const bool is_open = edits != nullptr || p.is_open(effect.db, effect.key);
  if (!is_open && effect.kind == EffectKind::kListInsert && record_plain_push(effect)) return;
  if (is_open || comes_in_series(effect.kind)) {
    KeyState& state = open(effect.db, effect.key);
    if (p.closed_count != 0 && p.full_bytes != kLoggedFrameBytes && replica_.sink() != nullptr &&
        replica_.is_sole_writer(p.hash.token)) {
      p.full_bytes = kLoggedFrameBytes;
    }
    Write(replica_, effect, p.hash, state, edits).run();
    // As objects, a million counters would take hundreds of megabytes.
    if (state->counters != nullptr) state->counters->pack();
    return;
  }
  p.close();
  const KeyHash hash = replica_.keyspace().hash(effect.key);
  if (!record_plain(effect, hash) && !record_plain_sum(effect, hash) &&
      !record_plain_increment(effect, hash) && !record_plain_field(effect, hash)) {
    KeyState state(replica_, hash.slot(), effect.db, effect.key);
    Write(replica_, effect, hash, state).run();
  }
}

bool Origin::record_plain(const Effect& effect, KeyHash hash, bool is_sum) {
  Pending& p = pending();
  const bool is_value = effect.kind == EffectKind::kString && !effect.keeps_deadline;
  if (!is_value && (effect.kind != EffectKind::kDeadline || p.stamp == 0)) return false;
  PlainString state(replica_, hash.slot(), effect.db, effect.key);
  if (!state.is_plain() || !replica_.slot(hash.slot()).is_adopted) return false;
  if (is_sum && state.is_timed()) return false;
  if (!is_value && (state.stamp() != p.stamp || state.is_timed())) return false;
  if (!is_value && effect.position < 0) return true;
  if (!is_value && effect.position <= stamp_ms(p.stamp)) return false;
  Fact fact{.stamp = is_value ? p.stamp_after(replica_, state.stamp()) : p.stamp,
            .prev = state.stamp(),
            .value = effect.element,
            .number = effect.position};
  if (!InlineRecord::fits(fact.stamp)) return false;
  // Each kind takes only its own parts.
  auto emit = [&, &frame = p.frame(hash.token, Pending::cut_before(effect.kind))](FactKind kind) {
    fact.kind = kind;
    frame.add(effect.db, effect.key, fact);
  };
  if (is_value) emit(FactKind::kClear);
  emit(is_value ? FactKind::kValue : FactKind::kDeadline);
  state.set(fact.stamp, !is_value);
  return true;
}

bool Origin::record_plain_sum(const Effect& effect, KeyHash hash) {
  if (effect.kind != EffectKind::kIncrement || !replica_.is_sole_writer(hash.token)) return false;
  Effect value = effect;
  value.kind = EffectKind::kString;
  return record_plain(value, hash, /*is_sum=*/true);
}

bool Origin::record_plain_increment(const Effect& effect, KeyHash hash) {
  if (effect.kind != EffectKind::kIncrement || !effect.before.empty()) return false;
  Pending& p = pending();
  PlainCounter state(replica_, hash.slot(), effect.db, effect.key);
  if (!state.is_plain(p.now_ms) || state.is_new() != effect.is_new || effect.amount.part != 0 ||
      !replica_.slot(hash.slot()).is_adopted ||
      (state.is_new() && replica_.is_sole_writer(hash.token))) {
    return false;
  }
  const Stamp stamp = p.stamp_after(replica_, state.latest());
  if (!state.is_plain(stamp_ms(stamp))) return false;
  FrameWriter& frame = p.frame(hash.token, Pending::Cut::kYes);
  if (effect.is_new) {
    frame.add(effect.db, effect.key, {.kind = FactKind::kDeadline, .stamp = stamp, .number = -1});
  }
  Fact fact{.kind = FactKind::kTotal, .type = Type::kString, .stamp = stamp};
  fact.total = state.add(stamp, effect.amount.whole);
  frame.add(effect.db, effect.key, fact);
  return true;
}

bool Origin::record_plain_field(const Effect& effect, KeyHash hash) {
  if (effect.kind != EffectKind::kFieldIncrement || effect.is_new || !effect.before.empty() ||
      effect.amount.part != 0 || !replica_.slot(hash.slot()).is_adopted) {
    return false;
  }
  Pending& p = pending();
  PlainField state(replica_, hash.slot(), effect.db, effect.key, effect.element);
  if (!state.is_plain(p.now_ms) || (p.stamp != 0 && p.stamp <= state.latest())) return false;
  const Stamp stamp = p.stamp_after(replica_, state.latest());
  if (!state.is_plain(stamp_ms(stamp))) return false;
  const std::optional<Total> total = state.add(stamp, effect.amount);
  if (!total) return false;
  Fact fact{.kind = FactKind::kTotal, .type = Type::kHash, .stamp = stamp};
  fact.element = effect.element;
  fact.total = *total;
  p.frame(hash.token, Pending::Cut::kYes).add(effect.db, effect.key, fact);
  return true;
}

bool Origin::record_plain_push(const Effect& effect) {
  Pending& p = pending();
  p.close();
  const KeyHash hash = replica_.keyspace().hash(effect.key);
  if (!replica_.slot(hash.slot()).is_adopted) return false;
  PlainList state(replica_, hash.slot(), effect.db, effect.key);
  if (!state.is_plain(p.now_ms) || (p.stamp != 0 && p.stamp <= state.latest())) return false;
  const bool is_head = effect.position == 0;
  if (!is_head && static_cast<size_t>(effect.position) != state.size()) return false;
  const Stamp stamp = p.stamp_after(replica_, state.latest());
  if (!state.is_plain(stamp_ms(stamp))) return false;
  Fact fact{.kind = FactKind::kItem, .stamp = stamp, .value = effect.element};
  fact.item = {is_head, p.next_item++, stamp};
  state.push(fact.item);
  p.frame(hash.token, Pending::Cut::kYes).add(effect.db, effect.key, fact);
  return true;
}

void Origin::begin_command(int64_t now_ms) {
  Pending& p = pending();
  p.close();
  p.now_ms = now_ms;
  p.stamp = 0;
  p.next_item = 0;
}

void Origin::hand_on() {
  Pending& p = pending();
  p.finished.clear();
  for (size_t i = 0; i < p.frame_count; ++i) {
    Pending::TokenFrame& each = p.frames[i];
    p.finished.push_back(each.frame.finish());
    replica_.remember(p.finished.back());
    if (FrameSink* sink = replica_.sink()) sink->emit(each.token, each.stamp, p.finished.back());
  }
}

void Origin::seal() {
  Pending& p = pending();
  p.has_sealed = true;
  hand_on();
  if (replica_.log() != nullptr)
    p.sealed.insert(p.sealed.end(), p.finished.begin(), p.finished.end());
  p.clear_frames();
}

void Origin::commit() {
  Pending& p = pending();
  p.close();
  const bool has_sealed = std::exchange(p.has_sealed, false);
  if (p.frame_count == 0 && !has_sealed) return p.rewrites.run(replica_, p.now_ms);
  hand_on();
  if (std::exchange(p.has_evicted_undoable, false)) keep_evictions(replica_, p.finished, p.now_ms);
  if (!p.sealed.empty()) p.finished.insert(p.finished.begin(), p.sealed.begin(), p.sealed.end());
  const auto store = [this, &p] {
    FrameLog* log = replica_.log();
    if (log == nullptr) return;
    log->append(p.finished);
    if (!p.sealed.empty()) log->mark(std::nullopt);
    for (size_t i = 0; i < p.frame_count; ++i) log->mark(slot_of(p.frames[i].token));
  };
  replica_.sink() == nullptr ? store() : replica_.sink()->commit(store);
  p.clear_frames();
  if (!p.sealed.empty()) {
    p.sealed = std::vector<std::string>();
    p.finished = std::vector<std::string_view>();
  }
  p.rewrites.run(replica_, p.now_ms);
}

// --- Flushing -----------------------------------------------------------------------------------

// Increments survive a flush that has not seen them, so the flush states which ones it has seen.
bool Origin::observe_flushed(const NamedKey& key, Stamp stamp, bool is_before) {
  const Effect erase{.kind = EffectKind::kErase, .db = key.db, .key = key.name};
  const KeyHash hash = replica_.keyspace().hash(key.name);
  {
    KeyState state(replica_, hash.slot(), key.db, key.name);
    Write write(replica_, erase, hash, state);
    if (is_before && !write.observes_first()) return false;
    write.observe_counters(stamp);
  }
  seal();
  return true;
}

void Origin::flush(const Effect& effect) {
  // A flush that named no ranges would be one of all tokens.
  if (replica_.ranges().empty()) return;
  Pending& p = pending();
  p.close();
  if (UndoLog* undo = UndoLog::of_thread()) undo->will_flush(effect.db, p.now_ms);
  seal();
  p.stamp = draw_stamp(replica_, p.now_ms);
  FrameWriter frame;
  // Another replica may have keys there of which this one has not heard yet.
  const bool has_further = replica_.keyspace().has_further_databases() ||
                           replica_.executor().database_count() > kFirstDatabaseCount;
  const int db = effect.db >= 0 || has_further ? effect.db : Flush::kFirstDatabases;
  write_flush({db, p.stamp, FlushScope::is_limited() ? FlushScope::ranges() : replica_.ranges()},
              &frame);
  std::vector<NamedKey> later;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    for (NamedKey& key : counting_keys(replica_, static_cast<SlotIndex>(i), effect.db)) {
      if (!FlushScope::contains(replica_.keyspace().hash(key.name).token)) continue;
      if (!observe_flushed(key, p.stamp, /*is_before=*/true)) later.push_back(std::move(key));
    }
  }
  const std::string_view bytes = frame.finish();
  if (FrameSink* sink = replica_.sink()) sink->emit_everywhere(p.stamp, bytes);
  if (replica_.log() != nullptr) p.sealed.emplace_back(bytes);
  for (const NamedKey& key : later) (void)observe_flushed(key, p.stamp, /*is_before=*/false);
  replica_.forget_flushed(db, p.stamp);
}

}  // namespace dyno
