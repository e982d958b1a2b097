// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/apply/transaction_resolver.h"

#include <algorithm>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// Most coordinators are quicker.
constexpr int64_t kQuestionsEveryUs = 50 * kMicrosPerMs;
constexpr size_t kAskedMax = 256;
// The records of a transaction that keeps more of the log are written again.
constexpr uint64_t kPinnedBytesMax = uint64_t{8} << 20;

}  // namespace

TransactionResolver::TransactionResolver(SharedLeaderState leader_state, const RaftLog& log,
                                         const OpenTransactions& open, SharedLogs& logs,
                                         EntryStore& store)
    : leader_state_(std::move(leader_state)),
      log_(log),
      open_(open),
      logs_(logs),
      old_through_(leader_state_->first()) {
  for (const auto& [id, each] : open_.all()) {
    if (each.kind == TransactionRecord::Kind::kWrote) write({TransactionRecord::Kind::kEnded, id});
    if (each.kind != TransactionRecord::Kind::kPrepared) continue;
    const bool has_flush = store.has_flush(each.frames);
    std::vector<Token> tokens = has_flush ? std::vector<Token>() : store.tokens_in(each.frames);
    const bool locks = logs_.locks() != nullptr && !is_planted(PlantedFault::kInheritsNoLocks);
    LockPin pin = locks ? logs_.locks()->seize(id, tokens, has_flush) : nullptr;
    WriteIntent::inherit(id, leader_state_, logs_, std::move(pin), each, std::move(tokens));
  }
}

TransactionResolver::~TransactionResolver() {
  for (const SharedIntent& intent : merging_) intent->close();
}

void TransactionResolver::write(TransactionRecord record) {
  std::string records;
  record.append_to(&records);
  (void)leader_state_->write({.records = records}, [] {});
}

void TransactionResolver::handle_question(NodeIndex from, const TransactionQuestion& question) {
  if (asked_.size() == kAskedMax) return;
  Asked asked{from, question};
  std::erase_if(asked.question.transactions, [this](const AskedTransaction& each) {
    const bool is_held = logs_.locks() != nullptr && logs_.locks()->may_decide(each.id);
    return each.term > leader_state_->term() ||
           (is_held && !is_planted(PlantedFault::kAbsentWhileHeld));
  });
  // A participant that has ended by now has written all that it will.
  asked.index = leader_state_->last();
  if (!asked.question.transactions.empty()) asked_.push_back(std::move(asked));
}

void TransactionResolver::answer(const Asked& asked, Messages* messages) const {
  TransactionAnswer body{.answerer = leader_state_->group().id};
  for (const AskedTransaction& each : asked.question.transactions) {
    const OpenTransactions::Open* open = open_.find(each.id);
    if (open == nullptr || open->kind == TransactionRecord::Kind::kWrote) {
      body.absent.push_back(each.id);
    } else if (open->kind == TransactionRecord::Kind::kDecided) {
      body.decided.push_back(each.id);
    }
  }
  messages->answers.push_back({asked.from, asked.question.asker, std::move(body)});
}

bool TransactionResolver::handle_answer(Now now, const TransactionAnswer& answer) {
  const auto find = [&](TransactionId id) {
    const OpenTransactions::Open* open = open_.find(id);
    const bool concerns = open != nullptr &&
                          std::ranges::count(open->others, answer.answerer, &GroupTerm::group) != 0;
    return concerns ? open : nullptr;
  };
  const size_t merging = merging_.size();
  for (const TransactionId id : answer.decided) {
    const SharedIntent intent =
        find(id) == nullptr ? nullptr : logs_.intents().find(*leader_state_, id);
    if (intent != nullptr && intent->commit({.now_us = now.mono_us}) && intent->is_inherited()) {
      merging_.push_back(intent);
    }
  }
  for (const TransactionId id : answer.absent) {
    const OpenTransactions::Open* open = find(id);
    if (open == nullptr) continue;
    if (open->kind == TransactionRecord::Kind::kDecided) {
      std::set<GroupId>& finished = finished_[id];
      if (finished.insert(answer.answerer).second && finished.size() == open->others.size()) {
        write({TransactionRecord::Kind::kEnded, id});
      }
    } else if (const SharedIntent intent = logs_.intents().find(*leader_state_, id)) {
      intent->abort(WriteIntent::State::kPrepared);
    }
  }
  return merging_.size() != merging;
}

void TransactionResolver::ask(Messages* messages) {
  std::erase_if(finished_, [this](const auto& each) { return open_.find(each.first) == nullptr; });
  std::map<GroupId, Question> questions;
  for (const auto& [id, open] : open_.all()) {
    const bool is_decided = open.kind == TransactionRecord::Kind::kDecided;
    if (is_decided && is_planted(PlantedFault::kForgetsDecisions)) {
      write({TransactionRecord::Kind::kEnded, id});
    }
    if (!is_decided && open.index > old_through_) continue;
    const auto finished = finished_.find(id);
    for (const GroupTerm& other : open.others) {
      if (finished != finished_.end() && finished->second.contains(other.group)) continue;
      Question& question = questions[other.group];
      if (other.epoch >= question.to.epoch) question.to = other;
      question.body.asker = leader_state_->group().id;
      question.body.transactions.push_back({id, other.term});
    }
  }
  for (auto& [group, question] : questions) messages->questions.push_back(std::move(question));
}

void TransactionResolver::restate(uint64_t commit) {
  if (commit < restated_ || log_.bytes_between(open_.first_needed(), commit) < kPinnedBytesMax) {
    return;
  }
  for (const auto& [id, open] : open_.all()) {
    // Its own records must not be the reason.
    constexpr uint64_t kTimesItsSize = 8;
    const uint64_t most = kPinnedBytesMax + kTimesItsSize * open.frames.size();
    if (log_.bytes_between(open.index, commit) < most) continue;
    const auto finished = finished_.find(id);
    if (open.kind != TransactionRecord::Kind::kDecided) {
      if (const SharedIntent intent = logs_.intents().find(*leader_state_, id)) intent->restate();
    } else if (finished == finished_.end() || finished->second.size() < open.others.size()) {
      write({.kind = TransactionRecord::Kind::kDecided, .id = id, .others = open.others});
    }
  }
  restated_ = leader_state_->last();
}

void TransactionResolver::advance(Now now, uint64_t commit, uint64_t applied, Messages* messages) {
  for (; !asked_.empty() && asked_.front().index <= commit; asked_.pop_front()) {
    answer(asked_.front(), messages);
  }
  std::erase_if(merging_, [applied](const SharedIntent& intent) {
    if (intent->index() <= applied) intent->close();
    return intent->index() <= applied;
  });
  if (open_.all().empty()) {
    finished_.clear();
    due_us_ = kNever;
  } else if (due_us_ == kNever) {
    due_us_ = now.mono_us + kQuestionsEveryUs;
  } else if (now.mono_us >= due_us_) {
    ask(messages);
    restate(commit);
    old_through_ = commit;
    due_us_ = now.mono_us + kQuestionsEveryUs;
  }
}

}  // namespace dyno
