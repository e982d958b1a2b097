// SPDX-License-Identifier: Apache-2.0
//
// The part of UndoLog that keeps images.
#include "engine/replica/undo_log.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/cold_keys.h"
#include "engine/keyspace/flush_scope.h"
#include "engine/replica/delta/frame_cut.h"
#include "engine/replica/key_export.h"
#include "engine/replica/key_facts.h"
#include "engine/replica/origin.h"
#include "engine/replica/part_ops.h"
#include "engine/types/string/string.h"

namespace dyno {
namespace {

// The key's state, which the running command may have open.
class BorrowedState {
 public:
  BorrowedState(Replica& replica, int db, std::string_view name)
      : state_(Origin::open_state(db, name)) {
    if (state_ == nullptr) {
      state_ = &own_.emplace(replica, replica.keyspace().hash(name).slot(), db, name);
    }
  }

  [[nodiscard]] KeyState& operator*() const { return *state_; }
  [[nodiscard]] KeyRecord* operator->() const { return &state_->record(); }

 private:
  std::optional<KeyState> own_;
  KeyState* state_;
};

bool can_keep_edits(Key& key, const KeyRecord& record) {
  if (record.latest == 0 || record.lapsed || record.type == kSketchType) return false;
  if (has_parts(record.type)) return key.exists() && part_ops(record.type).retract != nullptr;
  // A collection that is gone for the moment may have very many tombstones.
  return record.type != Type::kString ||
         (record.counters == nullptr && String(key).size() > Origin::kWholeStringBytes);
}

}  // namespace

UndoLog::~UndoLog() {
  forget_keys({&kAllTokens, 1});
  if (has_flush_) all_->erase(UndoLogs::kAllKeys, *this);
}

void UndoLog::release(Ranges ranges) {
  const std::lock_guard lock(mutex_);
  forget_keys(ranges);
}

void UndoLog::forget_keys(Ranges ranges) {
  std::erase_if(keys_, [&](const auto& each) {
    const bool goes = has_token(ranges, each.second.token);
    if (goes) all_->erase(each.first, *this);
    return goes;
  });
}

UndoLog::Known& UndoLog::know(int db, std::string_view name) {
  const auto [known, is_new] = keys_.try_emplace(replica_.key_hash(db, name));
  if (is_new) {
    known->second.token = replica_.keyspace().hash(name).token;
    all_->add(known->first, *this);
  }
  return known->second;
}

UndoLog::Image* UndoLog::edited(int db, std::string_view name) {
  const auto known = keys_.find(replica_.key_hash(db, name));
  Image* last = known == keys_.end() ? nullptr : known->second.last;
  return last != nullptr && last->edits != nullptr && !has_given_up_ ? last : nullptr;
}

UndoLog::Image* UndoLog::add_state(int db, std::string_view name, int64_t now_ms) {
  const KeyHash hash = replica_.keyspace().hash(name);
  if (replica_.keyspace().is_cold(hash, db, name) || !rollbacks_.empty()) give_up();
  if (has_given_up_) return nullptr;
  const BorrowedState state(replica_, db, name);
  // The deadline that is about to remove it may be the transaction's.
  if (!state->lapsed && state->deadline_ms >= 0) now_ms = std::min(now_ms, state->deadline_ms - 1);
  Image& image = images_.emplace_back(
      Image{.token = hash.token, .db = db, .as_of_ms = now_ms, .name = std::string(name)});
  FrameWriter part;
  KeyFacts facts(replica_, *state, &part);
  std::string next;
  for (StatePlace place; place.step != StatePlace::kEnd; part.clear()) {
    facts.write_part(now_ms, kFullFrameBytes, &place, &next);
    if (!part.empty()) image.frames += part.finish();
  }
  return &image;
}

void UndoLog::keep_state(int db, std::string_view name, int64_t now_ms) {
  Known& known = know(db, name);
  if (known.last != nullptr && known.last->edits == nullptr) return;
  known.last = add_state(db, name, now_ms);
  if (known.last != nullptr) known.last->is_changed = true;
}

// --- The transaction's commands -----------------------------------------------------------------

void UndoLog::will_use(Key& key) {
  const int64_t now_ms = key.context().now_ms;
  const std::lock_guard lock(mutex_);
  // Until it is read, it can only be replaced.
  if (has_given_up_ || (key.exists() && key.entry()->encoding() == Encoding::kCold)) return;
  Known& known = know(key.db(), key.name());
  if (known.last != nullptr && known.last->edits == nullptr) return;
  {
    const BorrowedState state(replica_, key.db(), key.name());
    if (can_keep_edits(key, (*state).record())) {
      if (known.last != nullptr && known.last->edits->type == state->type) return;
      const size_t size = key.is(Type::kString) ? String(key).size() : 0;
      known.last =
          &images_.emplace_back(Image{.token = known.token,
                                      .db = key.db(),
                                      .as_of_ms = now_ms,
                                      .name = std::string(key.name()),
                                      .edits = std::make_unique<KeyEdits>(replica_, *state, size)});
      return;
    }
  }
  known.last = add_state(key.db(), key.name(), now_ms);
}

void UndoLog::will_put(Key& key, Type type) {
  {
    const std::lock_guard lock(mutex_);
    const Image* image = edited(key.db(), key.name());
    if (image != nullptr && image->edits->type == type && type != Type::kString) return;
  }
  will_replace(key);
}

void UndoLog::will_replace(Key& key) {
  will_overwrite(key.db(), key.name(), key.context().now_ms);
  key.find();  // Reading its value from the disk may have moved it.
}

void UndoLog::will_overwrite(int db, std::string_view name, int64_t now_ms) {
  Keyspace& keyspace = replica_.keyspace();
  const KeyHash hash = keyspace.hash(name);
  if (!has_given_up_ && keyspace.is_all_cold(hash, db, name)) {
    ColdKeys& cold = *keyspace.cold_keys();
    const bool may_read = ++reads_ <= kReadsMax && !cold.is_far_over();
    if (!may_read || !cold.read_now(hash.slot(), db, name).empty()) give_up();
  }
  const std::lock_guard lock(mutex_);
  keep_state(db, name, now_ms);
}

void UndoLog::will_change_element(Key& key, std::string_view name) {
  const std::lock_guard lock(mutex_);
  const Image* image = edited(key.db(), key.name());
  if (image == nullptr) return;
  image->edits->keep_element(*BorrowedState(replica_, key.db(), key.name()), name, true);
}

void UndoLog::will_change_item(Key& key, size_t index, std::string_view value) {
  const std::lock_guard lock(mutex_);
  const Image* image = edited(key.db(), key.name());
  if (image == nullptr) return;
  image->edits->keep_item(*BorrowedState(replica_, key.db(), key.name()), index, value);
}

void UndoLog::will_patch(Key& key, size_t offset, size_t size) {
  const std::lock_guard lock(mutex_);
  const Image* image = edited(key.db(), key.name());
  if (image == nullptr || offset >= image->edits->size) return;
  String::Buffer buffer;
  const std::string_view bytes = String(key).view(&buffer).substr(offset, size);
  image->edits->patches.push_back({offset, std::string(bytes)});
}

KeyEdits* UndoLog::will_record(const Effect& effect, int64_t now_ms) {
  if (effect.kind == EffectKind::kErase) will_overwrite(effect.db, effect.key, now_ms);
  const std::lock_guard lock(mutex_);
  const auto known = keys_.find(replica_.key_hash(effect.db, effect.key));
  Image* last = known == keys_.end() ? nullptr : known->second.last;
  // Even a read removes fields that have expired, and that stays right.
  const bool is_expiry = effect.kind == EffectKind::kFieldExpired ||
                         effect.kind == EffectKind::kMemberExpired ||
                         effect.kind == EffectKind::kEmptied;
  if (last == nullptr && is_expiry) return nullptr;
  const bool is_whole = effect.kind == EffectKind::kString ||
                        effect.kind == EffectKind::kIncrement ||
                        effect.kind == EffectKind::kRegisters;
  if (last == nullptr || (is_whole && last->edits != nullptr)) give_up();
  if (has_given_up_) {
    (void)know(effect.db, effect.key);
    return nullptr;
  }
  last->is_changed = true;
  return last->edits.get();
}

void UndoLog::will_flush(int db, int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(has_flush_, true)) all_->add(UndoLogs::kAllKeys, *this);
  for (uint32_t slot = 0; slot < kSlotCount && !has_given_up_; ++slot) {
    for (const NamedKey& key : replicated_keys(replica_, static_cast<SlotIndex>(slot), db)) {
      if (!FlushScope::contains(replica_.keyspace().hash(key.name).token)) continue;
      if (Image* image = add_state(key.db, key.name, now_ms)) image->is_changed = true;
    }
  }
  images_.push_back({.db = db,
                     .is_changed = true,
                     .flushes = std::make_unique<FlushMap>(replica_.flushes()),
                     .flushed_ranges = FlushScope::ranges()});
  for (auto& [key_hash, known] : keys_) {
    if (known.last != nullptr && (db < 0 || known.last->db == db)) known.last = nullptr;
  }
}

// --- Everything else ----------------------------------------------------------------------------

void UndoLog::will_expire(int db, std::string_view name, int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (edited(db, name) != nullptr) keep_state(db, name, now_ms);
}

void UndoLog::tell_all(Replica& replica, const Delta& delta, int64_t now_ms) {
  for (const auto& undo : replica.undo_logs().of(replica.key_hash(delta.db, delta.key))) {
    undo->will_merge(delta, now_ms);
  }
}

void UndoLog::will_merge(const Delta& delta, int64_t now_ms) {
  if (rolling_back == this || delta.facts.empty()) return;
  const std::lock_guard lock(mutex_);
  if (const Image* image = edited(delta.db, delta.key)) {
    const bool is_due = (*BorrowedState(replica_, delta.db, delta.key)).expiry_floor(now_ms) != 0;
    if (is_due || image->edits->type == Type::kString) keep_state(delta.db, delta.key, now_ms);
  }
  if (has_given_up_) return;
  FrameWriter frame;
  for (const Fact& fact : delta.facts) frame.add(delta.db, delta.key, fact);
  merged_.push_back({.token = replica_.keyspace().hash(delta.key).token,
                     .as_of_ms = now_ms,
                     .frames = std::string(frame.finish())});
}

}  // namespace dyno
