// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/key_state.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/record/element_stamps.h"
#include "engine/replica/record/inline_counter.h"
#include "engine/replica/tombstone_digest.h"
#include "protocol/check.h"
#include "protocol/peer_version.h"

namespace dyno {

KeyState::KeyState(Replica& replica, SlotIndex slot, int db, std::string_view name)
    : replica_(replica),
      slot_(replica.slot(slot)),
      hash_(replica.key_hash(db, name)),
      shared_hash_(replica.hash().key(db, name)),
      flushed_(replica.flushed(db, name)),
      name_(name),
      record_(&scratch_),
      found_(slot_.find_with_notes(hash_)),
      tombstone_(ReplicaSlot::tombstone(found_.word)) {
  scratch_.db = db;
  if (found_.word == 0) return;
  if (ReplicaSlot::is_record(found_.word)) {
    record_ = ReplicaSlot::record(found_.word);
  } else if (ReplicaSlot::is_brief(found_.word)) {
    brief_ = ReplicaSlot::brief(found_.word);
    brief_->read(&scratch_);
  } else {
    replica.read_inline(found_, db, name, &scratch_);
  }
  knows_version_ = !record_->is_live || record_->type == kSketchType || record_->keeps_digest;
  was_awaiting_ = record_->awaits_collection;
  listed_before_ = record_->stamps.size();
}

KeyState::~KeyState() {
  if (!record_->is_live) {
    (void)version();
  } else if (record_->is_collection()) {
    if (!record_->keeps_digest) settle_version();
    if (record_->stamps.size() > listed_before_) shorten_stamps();
  }
  if (KeyHistory* history = slot_.history(hash_); history != nullptr && record_->is_live) {
    history->set_timed(record_->deadline_ms >= 0);
    if (!record_->awaits_collection || (record_->is_collection() && history->take_wanted())) {
      history->add_version(version() + tombstones_of(replica_.hash(), *record_, name_, floor()));
    }
  }
  if (record_->is_whole()) {
    // Its stamp says that everything older is gone, a deadline too.
    record_->awaits_collection = false;
    if (record_->deadline_ms < 0) record_->deadline_stamp = 0;
  }
  slot_.may_have_counters |= record_->counters != nullptr;
  const bool is_kept = record_ != &scratch_;
  auto [word, notes] = as_row();
  if (word != 0 || !is_worth_keeping()) {
    forget_tombstones();
  } else {
    if (record_->awaits_collection && !was_awaiting_) slot_.await(hash_);
    word = store();
  }
  BriefRecord::release(brief_);
  replica_.counts().change_tombstone(tombstone_, ReplicaSlot::tombstone(word));
  if (word == found_.word && notes == found_.notes) return;
  if (is_kept) delete record_;
  auto is_counted = [](uint64_t each) {
    return each != 0 && !ReplicaSlot::is_inline(each) ? 1 : 0;
  };
  const int added = is_counted(word) - is_counted(found_.word);
  if (added != 0) replica_.counts().records.fetch_add(added, std::memory_order_relaxed);
  word == 0 ? slot_.erase(hash_) : slot_.set(hash_, word, notes);
}

InlineRecord KeyState::as_row() const {
  const SharedCounter* counter = record_->only_counter();
  if (counter == nullptr) return InlineRecord::of(*record_);
  return InlineCounter::of(*record_, *counter, replica_.actor_numbers());
}

uint64_t KeyState::store() {
  if (BriefRecord::can_tell(*record_, name_)) {
    return ReplicaSlot::word(BriefRecord::write(*record_, std::exchange(brief_, nullptr), name_));
  }
  if (record_->counters != nullptr) record_->counters->pack();
  record_->stamps.pack();
  if (record_ != &scratch_) return found_.word;
  auto* kept = new KeyRecord(std::move(scratch_));
  kept->name = name_;
  return ReplicaSlot::word(kept);
}

// Flushes are never forgotten, so nothing older than the last one needs a tombstone.
bool KeyState::is_worth_keeping() const {
  if (record_->latest == 0) return false;
  return record_->is_live || record_->counters != nullptr || record_->latest >= flushed_;
}

// Called when the record is dropped: its tombstones no longer count.
void KeyState::forget_tombstones() {
  int64_t count = record_->tombstone_count();
  if (count != 0) count_tombstones(-count);
}

void KeyState::count_tombstones(int64_t change) {
  replica_.counts().element_tombstones.fetch_add(change, std::memory_order_relaxed);
}

void KeyState::add(Digest term) {
  record_->digest += term;
  slot_.digest += term;
}

void KeyState::subtract(Digest term) {
  record_->digest -= term;
  slot_.digest -= term;
}

Stamp KeyState::floor() const {
  Stamp other = record_->other_stamp == 0 ? 0 : record_->other_stamp + 1;
  return std::max({record_->clear, other, flushed_});
}

Stamp KeyState::expiry_floor(int64_t now_ms) const {
  // A log's entries are merged as of their own time, which may be before it has lapsed here.
  bool is_past = record_->lapsed || (record_->deadline_ms >= 0 && record_->deadline_ms <= now_ms);
  return is_past ? first_stamp_of(record_->deadline_ms) : 0;
}

Stamp KeyState::floor(int64_t now_ms) const {
  return std::max(floor(), expiry_floor(now_ms));
}

// --- The key ------------------------------------------------------------------------------------

namespace {

// The latest earlier stamp that a writer may have drawn; 0 if there is none.
Stamp stamp_before(Stamp stamp) {
  Stamp before = stamp - 1;
  return before != 0 && stamp_rack(before) == 0 ? before - 1 : before;
}

}  // namespace

bool KeyState::claim_type(Type type, Stamp stamp) {
  KeyRecord& record = *record_;
  note(stamp);
  if (record.type_stamp == 0 || record.type == type) {
    if (record.type != type) DYNO_CHECK(!record.is_live);
    record.type = type;
    record.type_stamp = std::max(record.type_stamp, stamp);
    return true;
  }
  if (!outranks(type, stamp)) {
    set_other_stamp(stamp < record.type_stamp ? stamp : stamp_before(stamp));
    return false;
  }
  drop_all();
  add_all_counter_terms(-1);
  Stamp former = stamp > record.type_stamp ? record.type_stamp : stamp_before(stamp);
  record.other_stamp = std::max(record.other_stamp, former);
  record.type = type;
  record.type_stamp = stamp;
  add_all_counter_terms(1);
  end_old_deadlines();
  await_collection();
  return true;
}

void KeyState::set_other_stamp(Stamp stamp) {
  note(stamp);
  if (stamp <= record_->other_stamp) return;
  add_all_counter_terms(-1);
  record_->other_stamp = stamp;
  add_all_counter_terms(1);
  end_old_deadlines();
  await_collection();
}

void KeyState::follow_flush(Stamp before) {
  const Stamp flushed = std::exchange(flushed_, before);
  add_all_counter_terms(-1);
  flushed_ = flushed;
  add_all_counter_terms(1);
  end_old_deadlines();
}

void KeyState::end_old_deadlines() {
  const Stamp floor = this->floor();
  if (record_->deadline_stamp != 0 && record_->deadline_stamp < floor) set_deadline(0, -1);
  if (record_->shelved_deadlines == nullptr) return;
  std::vector<std::string> fields;
  record_->shelved_deadlines->for_each([&](std::string_view field, const auto& deadline) {
    if (deadline.stamp < floor) fields.emplace_back(field);
  });
  for (const std::string& field : fields) {
    drop_shelved_deadline(ShelfName::type_of(field), ShelfName::element_of(field));
  }
}

Digest KeyState::deadline_term() const {
  bool counts = record_->is_live && (record_->deadline_ms >= 0 || record_->is_blessed) &&
                !record_->lapsed && !replica_.faults().digest_without_deadlines;
  return counts ? element_term(DigestHash::kDeadlinePart, record_->deadline_stamp) : Digest{};
}

Digest KeyState::field_deadline_term(ElementHash element_hash, Stamp stamp) const {
  return replica_.faults().digest_without_deadlines
             ? Digest{}
             : element_term(element_hash.shared ^ DigestHash::kDeadlinePart, stamp);
}

Digest KeyState::sketch_term(uint64_t registers_hash) const {
  return replica_.hash().term(shared_hash_, DigestHash::kSketchPart, registers_hash);
}

void KeyState::set_sketch_term(uint64_t registers_hash) {
  SketchRecord& sketch = *record_->sketch;
  if (sketch.registers_hash != 0) subtract(sketch_term(sketch.registers_hash));
  sketch.registers_hash = registers_hash;
  if (registers_hash != 0) add(sketch_term(registers_hash));
}

void KeyState::set_live(bool live) {
  subtract(deadline_term());
  record_->is_live = live;
  add(deadline_term());
  if (live) return;
  record_->keeps_digest = false;
  ElementStamps(*record_).clear();
}

void KeyState::drop_all() {
  KeyRecord& record = *record_;
  slot_.digest -= version();
  record.digest = {};
  record.keeps_digest = false;
  record.is_live = false;
  ElementStamps(record).clear();
  record.field_deadlines.reset();
  record.sketch.reset();
  record.parts.reset();
  if (record.list != nullptr) {
    record.list->ids.clear();
    record.list->changed = StampMap();
  }
  // Increments survive until a write has observed them.
  add_all_counter_terms(1);
}

void KeyState::set_clear(Stamp stamp) {
  KeyRecord& record = *record_;
  note(stamp);
  if (stamp <= record.clear) return;
  // A counter's digest depends on the floor.
  add_all_counter_terms(-1);
  record.clear = stamp;
  add_all_counter_terms(1);
  end_old_deadlines();
  (void)forget_gone(stamp - 1, SIZE_MAX);
  if (record.list != nullptr) collect_list(stamp - 1);
  await_collection();
}

void KeyState::set_deadline(Stamp stamp, int64_t deadline_ms, bool is_blessed) {
  subtract(deadline_term());
  // Counters show again what the former deadline hid.
  if (record_->lapsed) add_all_counter_terms(-1);
  bool was_lapsed = std::exchange(record_->lapsed, false);
  record_->deadline_stamp = stamp;
  record_->deadline_ms = deadline_ms;
  record_->is_blessed = is_blessed;
  if (is_blessed) replica_.note_peer_version(kPeerVersion3);
  if (was_lapsed) add_all_counter_terms(1);
  add(deadline_term());
  note(stamp);
}

void KeyState::lapse() {
  drop_all();
  mark_lapsed();
}

void KeyState::mark_lapsed() {
  subtract(deadline_term());
  add_all_counter_terms(-1);
  record_->lapsed = true;
  add_all_counter_terms(1);
  await_collection();
}

// The destructor tells the slot if it keeps a record; an inline one has no tombstones.
void KeyState::await_collection() {
  record_->awaits_collection = true;
}

}  // namespace dyno
