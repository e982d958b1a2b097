// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/write_intent.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "protocol/check.h"
#include "ring/consensus/proposals/shared_logs.h"
#include "ring/core/planted_fault.h"

namespace dyno {

WriteIntent::WriteIntent(TransactionId id, SharedLeaderState leader_state, SharedLogs& logs,
                         LockPin pin)
    : id_(id), leader_state_(std::move(leader_state)), logs_(logs), pin_(std::move(pin)) {}

SharedIntent WriteIntent::open(TransactionId id, SharedLeaderState leader_state, SharedLogs& logs,
                               LockPin pin) {
  SharedIntent intent(new WriteIntent(id, std::move(leader_state), logs, std::move(pin)));
  logs.intents().add(intent);
  return intent;
}

void WriteIntent::inherit(TransactionId id, SharedLeaderState leader_state, SharedLogs& logs,
                          LockPin pin, const OpenTransactions::Open& open,
                          std::vector<Token> tokens) {
  SharedIntent intent(new WriteIntent(id, std::move(leader_state), logs, std::move(pin)));
  intent->is_inherited_ = true;
  intent->state_ = State::kPrepared;
  intent->stamp_ = open.stamp;
  intent->frames_ = open.frames;
  intent->tokens_ = std::move(tokens);
  intent->decider_ = open.others;
  logs.intents().add(std::move(intent));
}

bool WriteIntent::touches(std::span<const TokenRange> ranges) const {
  const std::lock_guard lock(mutex_);
  if (is_inherited_ || tokens_.empty()) return !is_inherited_ && !frames_.empty();
  return std::ranges::any_of(tokens_, [&](Token token) {
    const auto found = std::ranges::lower_bound(ranges, token, {}, &TokenRange::last);
    return found != ranges.end() && found->first <= token;
  });
}

void WriteIntent::write(const LeaderState::Written& written, std::shared_ptr<BeforeImages> images,
                        const std::function<void()>& store) {
  std::string records;
  TransactionRecord{TransactionRecord::Kind::kWrote, id_, written.stamp, written.frames}.append_to(
      &records);
  const std::lock_guard lock(mutex_);
  DYNO_CHECK(state() == State::kOpen && images != nullptr);
  images_ = std::move(images);
  if (stamp_ == 0) stamp_ = written.stamp;
  const bool has_flush = written.tokens.empty() || (tokens_.empty() && !frames_.empty());
  frames_ += written.frames;
  tokens_.insert(tokens_.end(), written.tokens.begin(), written.tokens.end());
  if (has_flush) tokens_.clear();
  (void)leader_state_->write({.stamp = written.stamp, .records = records}, store);
}

void WriteIntent::hold(std::vector<std::function<void()>> sends) {
  const std::lock_guard lock(mutex_);
  std::ranges::move(sends, std::back_inserter(sends_));
}

void WriteIntent::prepare(const GroupTerm& decider) {
  const std::lock_guard lock(mutex_);
  DYNO_CHECK(state() == State::kOpen);
  decider_ = {decider};
  std::string records;
  TransactionRecord{.kind = TransactionRecord::Kind::kPrepared, .id = id_, .others = decider_}
      .append_to(&records);
  index_ = leader_state_->write({.records = records}, [] {});
  state_ = State::kPrepared;
}

bool WriteIntent::commit(Commit commit) {
  using Kind = TransactionRecord::Kind;
  std::unique_lock lock(mutex_);
  if (state() != commit.from) return false;
  std::string records;
  const Kind kind = commit.participants.empty() ? Kind::kCommitted : Kind::kDecided;
  TransactionRecord{.kind = kind, .id = id_, .others = std::move(commit.participants)}.append_to(
      &records);
  index_ = leader_state_->write({.tokens = tokens_,
                                 .stamp = stamp_,
                                 .frames = frames_,
                                 .request_id = commit.request_id,
                                 .records = records,
                                 .is_apart = is_inherited_},
                                [this] {
                                  if (images_ != nullptr) images_->store(frames_);
                                });
  state_ = State::kCommitted;
  lock.unlock();
  if (!sends_.empty()) {
    CommitWait commit_wait;
    commit_wait.begin(std::make_shared<const LeaderStates>(LeaderStates{{leader_state_}}));
    commit_wait.note_written(*leader_state_, index());
    logs_.messages().hold(std::move(commit_wait), commit.now_us, std::move(sends_));
  }
  if (!is_inherited_) close();
  return true;
}

void WriteIntent::abort(State from) {
  const std::lock_guard lock(mutex_);
  if (state() != from) return;
  state_ = State::kAborted;
  logs_.intents().note_abort();
  logs_.wake_steward();
}

void WriteIntent::restate() {
  using Kind = TransactionRecord::Kind;
  const std::lock_guard lock(mutex_);
  if (state() > State::kPrepared) return;
  std::string records;
  TransactionRecord{Kind::kEnded, id_}.append_to(&records);
  TransactionRecord{Kind::kWrote, id_, stamp_, frames_}.append_to(&records);
  if (!decider_.empty()) {
    TransactionRecord{.kind = Kind::kPrepared, .id = id_, .others = decider_}.append_to(&records);
  }
  (void)leader_state_->write({.stamp = stamp_, .records = records}, [] {});
}

EntryStore::Rollback WriteIntent::roll_back(EntryStore& store) {
  DYNO_CHECK(state() == State::kAborted);
  if (images_ == nullptr || is_planted(PlantedFault::kKeepsAborted)) {
    return EntryStore::Rollback::kDone;
  }
  return store.roll_back(*images_, leader_state_->group().ranges);
}

void WriteIntent::close() {
  std::unique_lock lock(mutex_);
  // A later leader may commit what this one has prepared, but has none of its messages.
  if (state() == State::kAborted && !sends_.empty() && !decider_.empty() &&
      !leader_state_->is_leading()) {
    logs_.messages().note_loss();
  }
  const LockPin pin = std::move(pin_);
  const std::shared_ptr<BeforeImages> images = std::move(images_);
  lock.unlock();
  if (images != nullptr) images->release(leader_state_->group().ranges);
  logs_.intents().erase(*this);
}

// --- Write intents ------------------------------------------------------------------------------

void WriteIntents::add(SharedIntent intent) {
  const std::lock_guard lock(mutex_);
  auto& of_group = by_group_[intent->leader_state().group().id];
  const TransactionId id = intent->id();
  of_group.emplace(id, std::move(intent));
  ++count_;
}

void WriteIntents::erase(const WriteIntent& intent) {
  const std::lock_guard lock(mutex_);
  const auto group = by_group_.find(intent.leader_state().group().id);
  DYNO_CHECK(group != by_group_.end());
  auto at = group->second.lower_bound(intent.id());
  while (at->second.get() != &intent) ++at;
  group->second.erase(at);
  if (group->second.empty()) by_group_.erase(group);
  --count_;
}

SharedIntent WriteIntents::find(const LeaderState& leader_state, TransactionId id) const {
  for (SharedIntent& intent : of(id)) {
    if (&intent->leader_state() == &leader_state) return std::move(intent);
  }
  return nullptr;
}

std::vector<SharedIntent> WriteIntents::all() const {
  std::vector<SharedIntent> found;
  if (empty()) return found;
  const std::lock_guard lock(mutex_);
  for (const auto& [group, intents] : by_group_) {
    for (const auto& [id, intent] : intents) found.push_back(intent);
  }
  return found;
}

std::vector<SharedIntent> WriteIntents::of(GroupId group) const {
  std::vector<SharedIntent> found;
  if (empty()) return found;
  const std::lock_guard lock(mutex_);
  if (const auto at = by_group_.find(group); at != by_group_.end()) {
    for (const auto& [id, intent] : at->second) found.push_back(intent);
  }
  return found;
}

std::vector<SharedIntent> WriteIntents::of(TransactionId id) const {
  std::vector<SharedIntent> found;
  const std::lock_guard lock(mutex_);
  for (const auto& [group, intents] : by_group_) {
    for (auto [at, end] = intents.equal_range(id); at != end; ++at) found.push_back(at->second);
  }
  return found;
}

}  // namespace dyno
