// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/apply/intent_cleanup.h"

#include <set>
#include <utility>

namespace dyno {
namespace {

void end_intent(WriteIntent& intent) {
  std::string records;
  const Stamp undone = intent.is_inherited() ? 0 : intent.stamp();
  TransactionRecord{TransactionRecord::Kind::kEnded, intent.id(), undone}.append_to(&records);
  if (intent.leader_state().is_leading())
    (void)intent.leader_state().write({.records = records}, [] {});
  intent.close();
}

}  // namespace

bool IntentCleanup::look(const LeaderState* leader_state) {
  const bool is_same = std::exchange(leader_state_, leader_state) == leader_state;
  const uint64_t aborts = intents_.aborts();
  const bool has_aborts = std::exchange(aborts_, aborts) != aborts;
  if (is_same && leader_state != nullptr && !has_aborts && !has_deposed()) return false;
  std::set<SharedIntent> taken(aborted_.begin(), aborted_.end());
  taken.insert(rejected_.begin(), rejected_.end());
  deposed_ = 0;
  has_open_deposed_ = false;
  for (const SharedIntent& intent : intents_.of(group_)) {
    if (&intent->leader_state() != leader_state) {
      ++deposed_;
      // An open one may be in use. Its participant ends when the coordinator is next heard, or not.
      intent->abort(WriteIntent::State::kPrepared);
      has_open_deposed_ |= intent->state() == WriteIntent::State::kOpen;
    }
    if (intent->state() == WriteIntent::State::kAborted && !taken.contains(intent))
      aborted_.push_back(intent);
  }
  return has_aborts;
}

bool IntentCleanup::advance(Now now, const LeaderState* leader_state) {
  const bool has_moved = look(leader_state);
  std::erase_if(aborted_, [&](const SharedIntent& intent) {
    const EntryStore::Rollback rollback = intent->roll_back(store_);
    if (rollback == EntryStore::Rollback::kGoesOn) return false;
    if (rollback == EntryStore::Rollback::kGivenUp) {
      applier_.reject(intent->frames(), /*is_stored=*/false);
      rejected_.push_back(intent);
    } else {
      deposed_ -= &intent->leader_state() != leader_state ? 1 : 0;
      end_intent(*intent);
    }
    return true;
  });
  due_us_ = now.mono_us + kMicrosPerMs;
  return has_moved;
}

void IntentCleanup::close() {
  if (applier_.has_rejected()) return;
  for (const SharedIntent& intent : std::exchange(rejected_, {})) end_intent(*intent);
}

}  // namespace dyno
