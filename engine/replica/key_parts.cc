// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/key_parts.h"

#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/key_facts.h"
#include "engine/replica/key_merge.h"
#include "engine/replica/origin_write.h"
#include "engine/replica/part_ops.h"
#include "engine/types/data_type.h"
#include "protocol/check.h"

namespace dyno {

const PartOps& part_ops(Type type) {
  return *data_type(type).parts;
}

// --- State --------------------------------------------------------------------------------------

Key& PartState::key() {
  if (key_ == nullptr) {
    key_ = &looked_up_.emplace(replica_.executor(), state_->db, state_.name(), INT64_MIN).key();
  }
  return *key_;
}

PartRecord* PartState::record() const {
  return state_->type == type_ ? state_->parts.get() : nullptr;
}

void PartState::set_record(std::unique_ptr<PartRecord> record) {
  DYNO_CHECK(state_->type == type_);
  replica_.note_type(type_);
  state_->parts = std::move(record);
}

void PartState::add_term(std::string_view name, Stamp stamp, uint64_t detail) {
  state_.add_part_term(state_.part_term(name, stamp, detail));
}

void PartState::drop_term(std::string_view name, Stamp stamp, uint64_t detail) {
  state_.drop_part_term(state_.part_term(name, stamp, detail));
}

Stamp PartState::gone(std::string_view name) const {
  return state_->gone_stamp(type_, name);
}

void PartState::unbury(std::string_view name) {
  state_.unbury(type_, name);
}

void PartState::note_later_part() {
  replica_.note_type(Type{kFirstAddedType});
}

void PartState::await_collection() {
  state_.await_collection();
}

Stamp PartState::horizon() const {
  return replica_.horizon();
}

// The parts of a key that does not exist go with its record.
bool KeyState::collect_parts(Stamp horizon, Collected* collected) {
  const PartOps& ops = part_ops(record_->type);
  if (ops.collect == nullptr || !record_->is_live) return false;
  const PartsCollected parts = ops.collect(*record_->parts, horizon);
  collected->forgot_more |= parts.forgot;
  return parts.waits;
}

// --- Writes -------------------------------------------------------------------------------------

void PartWrite::emit(const KeyPart& part) {
  state_.note(part.stamp);
  if (part.is_gone) (void)state_.bury(type_, part.name, part.stamp);
  send(part);
}

uint8_t PartWrite::rack() const {
  return replica_.clock().rack();
}

Actor PartWrite::actor() const {
  return replica_.actor();
}

class Origin::Write::OfParts final : public PartWrite {
 public:
  explicit OfParts(Write& write)
      : PartWrite(write.replica_, write.state_, write.effect_.type, nullptr), write_(write) {}

  Stamp stamp_after(Stamp after) override { return write_.stamp_after(after); }
  void claim(Stamp birth) override {
    write_.claim(type_, birth);
    write_.come_alive();
  }
  void will_change(std::string_view name) override {
    if (write_.edits_ != nullptr) write_.edits_->keep_element(state_, name, /*may_exist=*/true);
  }

 private:
  void send(const KeyPart& part) override { write_.emit_apart(as_fact(type_, part)); }

  Write& write_;
};

void Origin::Write::write_parts() {
  OfParts parts(*this);
  part_ops(effect_.type).write(parts, effect_);
  state_.drop_empty_parts();
}

namespace {

// Other replicas get adopted parts by repair.
class PartAdoption final : public PartWrite, public EffectRecorder {
 public:
  PartAdoption(Replica& replica, KeyState& state, Stamp stamp)
      : PartWrite(replica, state, state->type, nullptr), stamp_(stamp) {}

  void record(const Effect& effect) override {
    if (effect.kind >= EffectKind::kPart) part_ops(type_).write(*this, effect);
  }
  Stamp stamp_after(Stamp /*after*/) override { return stamp_; }
  void claim(Stamp /*birth*/) override {}

 private:
  void send(const KeyPart& /*part*/) override {}

  const Stamp stamp_;
};

}  // namespace

void adopt_parts(Replica& replica, KeyState& state, Key& key, Stamp stamp) {
  PartAdoption adoption(replica, state, stamp);
  key.context().effects = &adoption;
  value_ops(key.entry()).record(key);
  key.context().effects = nullptr;
}

// --- Merges -------------------------------------------------------------------------------------

class KeyMerge::OfParts final : public PartMerge {
 public:
  // `stamp` is that of the part at hand.
  OfParts(KeyMerge& merge, Stamp stamp)
      : PartMerge(merge.replica_, merge.state_, merge.state_->type, &merge.key()),
        merge_(merge),
        stamp_(stamp) {}
  ~OfParts() { state_.drop_empty_parts(); }

  void lose(Stamp winner) override { merge_.lose({.stamp = stamp_}, winner); }
  void count_conflict(Stamp lost) override {
    if (merge_.origin_ == FrameOrigin::kWrite) replica_.conflict(state_.name(), type_, lost);
  }
  void changed() override { merge_.changed_ = true; }

 private:
  KeyMerge& merge_;
  const Stamp stamp_;
};

void KeyMerge::put_part(const Fact& fact) {
  const Type type = type_of_part(fact);
  if (state_->type != type) return lose(fact, state_->type_stamp);
  const Stamp birth = birth_of(fact);
  if (birth < floor()) {
    // Hidden by a deadline, but not gone for good.
    if (birth >= state_.floor()) lapsed_at_ = std::max(lapsed_at_, floor());
    return lose(fact, floor());
  }
  OfParts parts(*this, fact.stamp);
  part_ops(type).merge(parts, as_part(fact));
}

void KeyMerge::erase_part(const Fact& fact) {
  const Type type = type_of_part(fact);
  replica_.note_type(type);
  if (fact.stamp < floor()) return;
  const PartOps& ops = part_ops(type);
  if (state_->type == type && state_->parts != nullptr && ops.erase != nullptr) {
    OfParts parts(*this, fact.stamp);
    if (!ops.erase(parts, as_part(fact))) return;
  }
  (void)state_.bury(type, fact.element, fact.stamp);
}

void KeyMerge::retract_part(Type type, std::string_view name) {
  if (state_->type != type || state_->parts == nullptr) return;
  OfParts parts(*this, 0);
  part_ops(type).retract(parts, name);
}

void KeyMerge::purge_parts(Stamp floor) {
  OfParts parts(*this, floor);
  part_ops(state_->type).purge(parts, floor);
}

// --- States -------------------------------------------------------------------------------------

class KeyFacts::OfParts final : public PartTeller {
 public:
  OfParts(KeyFacts& facts, size_t bytes_max)
      : PartTeller(facts.replica_, facts.state_, facts.state_->type, &facts.key()),
        facts_(facts),
        bytes_max_(bytes_max) {}

  void tell(const KeyPart& part) override { facts_.add(as_fact(type_, part)); }
  [[nodiscard]] bool is_full() const override { return facts_.frame_->byte_count() >= bytes_max_; }
  [[nodiscard]] bool wants(Stamp stamp) const override {
    return stamp > facts_.since_ && (facts_.until_ == 0 || stamp <= facts_.until_);
  }

 private:
  KeyFacts& facts_;
  const size_t bytes_max_;
};

namespace {

PartCursor part_cursor_at(const StatePlace& place) {
  return {place.index, place.stamp, place.inserted, std::string(place.name)};
}

}  // namespace

bool KeyFacts::parts(size_t bytes_max, StatePlace* place, std::string* name) {
  DYNO_CHECK(!key().exists() || key().entry()->encoding() != Encoding::kCold);
  PartCursor cursor = part_cursor_at(*place);
  OfParts teller(*this, bytes_max);
  if (part_ops(state_->type).tell_all(teller, &cursor)) return true;
  *name = std::move(cursor.name);
  *place = {.position = 1,
            .index = cursor.step,
            .stamp = cursor.first,
            .inserted = cursor.second,
            .name = *name};
  return false;
}

void KeyFacts::add_parts(const StatePlace& place, Reach* reach) {
  const auto from = paging_of(reach->entry()).place_of_cursor(part_cursor_at(place));
  if (from) reach->add_pages(*from);
}

void KeyFacts::part(std::string_view name) {
  const PartOps& ops = part_ops(state_->type);
  OfParts teller(*this, SIZE_MAX);
  // Otherwise the name is from when the key had another type.
  if (ops.tell_one != nullptr) ops.tell_one(teller, name);
}

}  // namespace dyno
