// SPDX-License-Identifier: Apache-2.0
#include "engine/search/index/key_reader.h"

#include <chrono>
#include <thread>

#include "engine/execution/key_locks.h"
#include "engine/replica/key_export.h"
#include "engine/search/schema/arguments.h"
#include "protocol/byte_buffer.h"

namespace dyno::search {

bool KeyReader::with_slot(SlotIndex slot, const std::function<void()>& visit) {
  constexpr int64_t kLookUs = 2000;
  SlotLock::Guard guard;
  while (!setting_.holds_all && !guard) {
    guard = setting_.executor.keyspace().slot(slot).lock.guard_within(kLookUs);
    if (!guard && (!setting_.is_patient || !effort_.has_time())) return false;
  }
  visit();
  return true;
}

void KeyReader::for_each_key(SlotIndex slot, const std::function<void(std::string_view)>& visit) {
  Keyspace& keyspace = setting_.executor.keyspace();
  const int db = keyspace.physical_db(0);
  keyspace.slot(slot).table.for_each([&](const uint64_t* word) {
    const Entry* entry = EntryTable::node(*word);
    if (entry->db() == db) visit(entry->key());
    return true;
  });
}

std::optional<Digest> KeyReader::version_of(std::string_view key) const {
  if (setting_.replica == nullptr || setting_.holds_all) return std::nullopt;
  Keyspace& keyspace = setting_.executor.keyspace();
  const KeyHash hash = keyspace.hash(key);
  const int db = keyspace.physical_db(0);
  KeyLocks* locks = setting_.locks;
  if (locks != nullptr && locks->has_any() && locks->is_locked(hash.token)) return std::nullopt;
  if (keyspace.find_word(hash, db, key) == nullptr) return std::nullopt;
  // A timestamp that is ahead of the machine's clock may be drawn again after its write is lost.
  constexpr int64_t kSkewMs = 1000;
  const Stamp latest = setting_.replica->latest_of(hash.slot(), db, key);
  if (latest == 0 || stamp_ms(latest) > unix_time_ms() + kSkewMs) return std::nullopt;
  const Digest version = key_version(*setting_.replica, db, key);
  return version == Digest{} ? std::nullopt : std::optional(version);
}

bool KeyReader::is_locked_out(Token token) const {
  KeyLocks* locks = setting_.locks;
  if (locks == nullptr || setting_.owns_locks || !locks->has_any()) return false;
  return setting_.is_patient ? locks->holds_up({&token, 1}, /*writes=*/false)
                             : locks->is_locked(token);
}

bool KeyReader::is_provisional(Token token) const {
  return setting_.holds_all || (setting_.owns_locks && setting_.locks->is_locked(token));
}

// As the command would that reads the same, so that a paged hash stays paged.
std::string KeyReader::warm(const Reading& reading) const {
  Executor& executor = setting_.executor;
  std::vector<std::string_view> args = {"HGETALL", reading.key};
  const Definition& definition = reading.definition;
  if (!reading.needs_all) {
    args.front() = "HMGET";
    for (const Field& field : definition.fields) args.push_back(field.identifier);
    for (const Field& field : definition.filter_fields) args.push_back(field.identifier);
    for (const auto* field :
         {&definition.score_field, &definition.language_field, &definition.payload_field}) {
      if (*field) args.push_back((*field)->identifier);
    }
  }
  Session session;
  ByteBuffer refusal;
  Reply reply(&refusal);
  Context context{executor, executor.keyspace(), executor.limits(), session, reply};
  context.spec = executor.commands().find(args);
  context.args = args;
  context.now_ms = setting_.now_ms;
  context.db = executor.keyspace().physical_db(0);
  context.in_exec = true;
  if (executor.cold_gate()->read_now(context)) return "";
  const std::string_view line = refusal.view();
  return std::string(line.substr(1, line.size() - 3)) + " (key " + cited(reading.key) + ")";
}

bool KeyReader::read(const Reading& reading) {
  Keyspace& keyspace = setting_.executor.keyspace();
  const KeyHash hash = keyspace.hash(reading.key);
  const auto find = [&]() -> Entry* {
    const uint64_t* word = keyspace.find_word(hash, keyspace.physical_db(0), reading.key);
    Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
    return is_document(reading.definition, entry, setting_.now_ms) ? entry : nullptr;
  };
  while (true) {
    const bool has_room =
        setting_.holds_all || !keyspace.has_chilled() || keyspace.cold_keys()->has_room();
    bool is_done = false;
    std::string failure;
    const bool has_locked = with_slot(hash.slot(), [&] {
      const Need need = reading.need();
      is_done = need == Need::kNothing;
      if (is_done || (need == Need::kChanged && is_locked_out(hash.token))) return;
      Entry* entry = find();
      if (entry != nullptr && keyspace.is_cold(hash, entry->db(), reading.key)) {
        if (!has_room || !(failure = warm(reading)).empty()) return;
        entry = find();
      }
      reading.visit(entry, hash.token);
      is_done = true;
    });
    if (is_done || !has_locked || !setting_.is_patient) return is_done;
    if (!failure.empty()) effort_.fail(failure);
    if (!effort_.has_time()) return false;
    std::this_thread::sleep_for(std::chrono::microseconds(200));
  }
}

}  // namespace dyno::search
