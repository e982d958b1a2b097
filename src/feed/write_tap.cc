// SPDX-License-Identifier: Apache-2.0
#include "src/feed/write_tap.h"

#include <algorithm>
#include <map>
#include <utility>

#include "src/peers/serving/running_part.h"

namespace dyno {

struct WriteTap::Pending {
  static constexpr size_t kFewKeys = 16;

  [[nodiscard]] bool empty() const { return count == 0 && flushes.empty(); }

  [[nodiscard]] WrittenKey& key_of(const Effect& effect, const Keyspace& keyspace) {
    for (size_t i = count; i > 0 && count - i < kFewKeys; --i) {
      if (keys[i - 1].db == effect.db && keys[i - 1].name == effect.key) return keys[i - 1];
    }
    if (count >= kFewKeys) {
      for (size_t i = places.size(); i < count; ++i) places[{keys[i].db, keys[i].name}] = i;
      const auto known = places.find({effect.db, std::string(effect.key)});
      if (known != places.end()) return keys[known->second];
    }
    if (count == keys.size()) keys.emplace_back();
    WrittenKey& fresh = keys[count++];
    fresh.db = effect.db;
    fresh.name = effect.key;
    fresh.token = keyspace.hash(effect.key).token;
    fresh.commands.clear();
    return fresh;
  }

  void flush(int db) {
    keys.resize(count);
    std::erase_if(keys, [db](const WrittenKey& key) { return db < 0 || key.db == db; });
    count = keys.size();
    places.clear();
  }

  void clear() {
    for (size_t i = 0; i < count; ++i) keys[i].commands.clear();
    if (keys.size() > kFewKeys) keys = std::vector<WrittenKey>();
    count = 0;
    places.clear();
    flushes.clear();
    is_flushing = false;
  }

  std::vector<WrittenKey> keys;  // The first `count` are in use; the others keep their memory.
  size_t count = 0;
  std::map<Capture::Name, size_t> places;  // Once there are many.
  std::vector<int> flushes;
  bool is_flushing = false;  // The command at hand.
  uint64_t command = 0;
};

WriteTap::Pending& WriteTap::pending() {
  static thread_local Pending pending;
  return pending;
}

WriteTap::~WriteTap() {
  if (captures_.empty()) return;
  executor_.keyspace().observers().unsubscribe(*this);
  listen(executor_, /*listens=*/false);
}

bool WriteTap::change(const std::function<void()>& edit) {
  Keyspace& keyspace = executor_.keyspace();
  if (keyspace.lock_all_unless_busy().busy_with != BusyWith::kNothing) return false;
  edit();
  listen(executor_, !captures_.empty());
  keyspace.observers().subscribe(*this, {.changes = !captures_.empty()});
  keyspace.unlock_all();
  return true;
}

bool WriteTap::attach(std::shared_ptr<Capture> capture, const WriteIntents* intents) {
  return change([&] {
    captures_.push_back(std::move(capture));
    if (intents != nullptr) intents_ = intents;
  });
}

bool WriteTap::detach(const Capture& capture) {
  return change(
      [&] { std::erase_if(captures_, [&](const auto& each) { return each.get() == &capture; }); });
}

void WriteTap::record(const Effect& effect) {
  Pending& p = pending();
  const Keyspace& keyspace = executor_.keyspace();
  if (effect.kind == EffectKind::kFlush) {
    p.flush(effect.db);
    p.flushes.push_back(effect.db < 0 ? -1 : keyspace.client_db(effect.db));
    p.is_flushing = true;
  } else {
    p.key_of(effect, keyspace).commands.add(effect, std::exchange(recording, nullptr), p.command);
  }
  if (EffectRecorder* stamper = behind()) stamper->record(effect);
}

void WriteTap::will_overwrite(int db, std::string_view key) {
  if (EffectRecorder* stamper = behind()) stamper->will_overwrite(db, key);
}

int64_t WriteTap::now_ms(int64_t unix_ms) {
  return behind() == nullptr ? unix_ms : behind()->now_ms(unix_ms);
}

void WriteTap::begin_command(int64_t now_ms) {
  Pending& p = pending();
  ++p.command;
  p.is_flushing = false;
  if (EffectRecorder* stamper = behind()) stamper->begin_command(now_ms);
}

void WriteTap::commit() {
  if (EffectRecorder* stamper = behind()) stamper->commit();
  Pending& p = pending();
  if (p.empty()) return;
  WrittenBatch batch{p.flushes, std::span(p.keys).first(p.count)};
  if (const RunningPart* part = RunningPart::current()) {
    batch.part_of = part->id();
    if (part->is_withheld() && intents_ != nullptr) batch.intents = intents_->of(part->id());
  }
  for (const auto& capture : captures_) capture->add(batch);
  p.clear();
}

bool WriteTap::refuses_swap() const {
  return behind() != nullptr && behind()->refuses_swap();
}

std::string WriteTap::type_refusal(Type type) const {
  return behind() == nullptr ? std::string() : behind()->type_refusal(type);
}

std::string WriteTap::version_refusal(uint16_t version, std::string_view things) const {
  return behind() == nullptr ? std::string() : behind()->version_refusal(version, things);
}

uint8_t WriteTap::ring_rack() const {
  return behind() == nullptr ? uint8_t{0} : behind()->ring_rack();
}

void WriteTap::on_change(const KeyChange& change) {
  if (!pending().empty()) return;
  const Token token = executor_.keyspace().hash(change.key).token;
  for (const auto& capture : captures_) capture->note_stale(change.db, change.key, token);
}

void WriteTap::on_change_of_all() {
  if (pending().is_flushing) return;
  for (const auto& capture : captures_) {
    capture->add_break("databases were swapped, or flushed by another node");
  }
}

}  // namespace dyno
