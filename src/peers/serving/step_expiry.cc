// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/step_expiry.h"

#include <algorithm>
#include <mutex>

#include "engine/types/hash/hash_fields.h"
#include "engine/types/set/set_members.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

// Whether the command looks only at the elements that it names behind its key.
bool names_its_elements(const CommandSpec& spec, Args args) {
  if (spec.group == CommandGroup::kSet) {
    return (spec.flags & kFast) != 0 && args.size() >= 3 && spec.name != "SPOP";
  }
  return spec.group == CommandGroup::kHash && args.size() >= 3 && spec.name != "HSCAN" &&
         spec.name != "HRANDFIELD";
}

// A hash whose fields expire all the time would never let a script end if all of them counted. Nor
// would such a set.
int64_t expiry_of_used_fields(const CommandTable& commands, const Entry* entry,
                              std::string_view step, int64_t began_ms) {
  if (!has_timed_elements(entry->type()) || entry->encoding() == Encoding::kCold) return INT64_MAX;
  const bool is_set = entry->type() == Type::kSet;
  const HashFields fields(const_cast<Entry*>(entry));
  const SetMembers members(const_cast<Entry*>(entry), began_ms);
  const int64_t of_any = is_set ? members.next_deadline() : fields.next_deadline(began_ms);
  if (of_any == kNoDeadline) return INT64_MAX;
  const CommandGroup group = is_set ? CommandGroup::kSet : CommandGroup::kHash;
  int64_t soonest = INT64_MAX;
  for_each_request(step, [&](Args args) {
    const CommandSpec* spec = commands.find(args);
    if (spec != nullptr && (spec->flags & kFast) != 0 && spec->group != group) {
      // It sees only whether the key exists.
      soonest = std::min(soonest,
                         std::max(of_any, is_set ? members.lasts_until() : fields.lasts_until()));
      return;
    }
    if (spec == nullptr || spec->group != group || !names_its_elements(*spec, args)) {
      soonest = of_any;
      return;
    }
    for (const std::string_view word : args.subspan(2)) {
      const int64_t deadline_ms = is_set ? members.deadline(word).value_or(kNoDeadline)
                                         : fields.find(word, began_ms).deadline_ms;
      if (deadline_ms != kNoDeadline) soonest = std::min(soonest, deadline_ms);
    }
  });
  return soonest;
}

}  // namespace

int64_t exchange_expiry(Executor& executor, Participant& participant, const Outbox::Run& step,
                        int64_t began_ms) {
  Keyspace& keyspace = executor.keyspace();
  int64_t soonest = INT64_MAX;
  for (const RequestKey& key : step.keys) {
    const KeyHash hash = keyspace.hash(key.name);
    const std::lock_guard lock(keyspace.slot(hash.slot()).lock);
    const uint64_t* word = keyspace.find_word(hash, key.db, key.name);
    const Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
    Participant::Expiry expiry;
    if (entry != nullptr && !entry->is_expired(began_ms)) {
      if (entry->has_deadline()) expiry.of_key_ms = entry->deadline();
      expiry.of_field_ms =
          expiry_of_used_fields(executor.commands(), entry, step.command, began_ms);
    }
    soonest = std::min(soonest, participant.exchange_expiry(key, expiry));
  }
  return soonest;
}

}  // namespace dyno
