// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/raft/log_receiver.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "protocol/check.h"

namespace dyno {
namespace {

// A string that grows by itself is copied again and again, and may end with twice its size.
void append_frames(const EntryPiece& piece, std::string* frames) {
  // The size is trusted with only so many times what has arrived.
  constexpr uint64_t kTrust = 64;
  const size_t needed = frames->size() + piece.frames.size();
  if (needed > frames->capacity()) {
    std::string larger;
    larger.reserve(std::min(piece.frame_bytes, kTrust * needed));
    *frames = std::move(larger.append(*frames));
  }
  *frames += piece.frames;
}

}  // namespace

void LogReceiver::truncate(uint64_t index, uint64_t* commit, Changes* changes) {
  std::ranges::move(log_.truncate(std::max(index, log_.base())),
                    std::back_inserter(changes->removed));
  if (index >= *commit) return;
  // Only after a majority has lost entries.
  if (index < log_.base()) log_.reset(index, log_.history());
  changes->reset_at = *commit = index;
}

// This member may be the only other one that has stored some of the trimmed entries.
bool LogReceiver::begin_anew(const Append& message, uint64_t applied, uint64_t* commit,
                             Changes* changes) {
  const uint64_t common =
      common_prefix(log_.history(), log_.last(), message.history, message.before);
  truncate(common, commit, changes);
  *commit = common;
  if (applied < common) return false;
  log_.reset(message.before, message.history);
  *commit = message.before;
  changes->reset_at = common;
  return true;
}

bool LogReceiver::add_pieces(const Append& message, uint64_t* commit, Changes* changes) {
  uint64_t index = message.before + 1;
  for (const EntryPiece& piece : message.pieces) {
    if (piece.term < log_.term_at(index - 1) || piece.term == 0 || piece.term > message.term) {
      return false;
    }
    if (log_.term_at(index) != piece.term) {
      if (piece.offset == 0) {
        partial_ = std::make_shared<LogEntry>(LogEntry{piece.term, index, piece.stamp, piece.seal});
      }
      const bool fits =
          partial_ != nullptr && partial_->index == index && partial_->term == piece.term &&
          partial_->frames.size() + partial_->records.size() + partial_->replies.size() ==
              piece.offset;
      if (!fits) return false;
      append_frames(piece, &partial_->frames);
      partial_->records += piece.records;
      partial_->replies += piece.replies;
      if (piece.is_last) {
        truncate(index - 1, commit, changes);
        DYNO_CHECK(log_.last() == index - 1);
        log_.append(std::exchange(partial_, nullptr));
      }
    }
    if (!piece.is_last) break;
    matched_ = std::max(matched_, index++);
  }
  return true;
}

LogReceiver::Changes LogReceiver::receive(const Append& message, uint64_t applied,
                                          uint64_t* commit) {
  if (message.term != answer_.term) {
    answer_ = {.term = message.term};
    matched_ = 0;
    first_last_ = message.last;
    partial_.reset();
    is_urgent_ = true;
  }
  DYNO_CHECK(log_.base() <= applied && applied <= *commit && *commit <= log_.last());
  const uint64_t committed = *commit;
  Changes changes;
  const bool follows = message.before == 0 || (message.before_term != 0 &&
                                               log_.term_at(message.before) == message.before_term);
  bool is_accepted =
      follows || (!message.history.empty() && begin_anew(message, applied, commit, &changes));
  if (is_accepted) {
    matched_ = std::max(matched_, message.before);
    is_accepted = add_pieces(message, commit, &changes);
  }
  matched_ = std::min(matched_, log_.last());
  *commit = std::max(*commit, std::min(message.commit, matched_));
  // A committed entry leaves the log only in a way that the member is told of.
  DYNO_CHECK(*commit <= log_.last() && (*commit >= committed || changes.reset_at));
  changes.has_all = is_accepted && matched_ >= first_last_;
  is_urgent_ |= !is_accepted || !answer_.is_accepted || message.pieces.empty() ||
                partial_ != nullptr || matched_ == answer_.stored;
  answer_.is_accepted = is_accepted;
  answer_.sent_us = message.sent_us;
  answer_.serial = message.serial;
  return changes;
}

std::optional<Appended> LogReceiver::take_answer(uint64_t stored, uint64_t applied) {
  DYNO_CHECK(stored <= log_.last());
  stored = std::min(stored, matched_);
  // What was merged is told with the next entries, if the disk is at work on some.
  const bool is_news =
      stored != answer_.stored || (applied != answer_.applied && stored == matched_);
  if (!std::exchange(is_urgent_, false) && !(answer_.is_accepted && is_news)) return std::nullopt;
  answer_.stored = stored;
  answer_.applied = applied;
  Appended answer = answer_;
  if (!answer.is_accepted) {
    answer.stored = log_.last();
    answer.history = log_.history();
  }
  return answer;
}

}  // namespace dyno
