// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/raft/followers.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

#include "protocol/check.h"
#include "protocol/peer_message.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

constexpr uint64_t kMessageBytes = uint64_t{256} << 10;
constexpr uint64_t kPieceHeadBytes = 32;
constexpr uint64_t kUnansweredBytesMax = uint64_t{4} << 20;
constexpr uint64_t kUnmergedBytesMax = uint64_t{16} << 20;
// A commit is told with the next entry, or else so long after the last.
constexpr int64_t kTellCommitUs = 2 * kMicrosPerMs;

}  // namespace

Followers::Followers(Now now, const Group& group, const LogLinks& links, const RaftLog& log,
                     uint64_t term)
    : group_(group), links_(links), log_(log), term_(term) {
  for (const NodeIndex node : group.members) {
    if (node == links.self) continue;
    followers_.push_back(
        {.node = node, .heard_us = now.mono_us, .busy_us = now.mono_us, .next = log.last() + 1});
  }
}

// It may be another process, which has nothing.
void Followers::link_up(NodeIndex node) {
  for (Follower& each : followers_) {
    if (each.node != node) continue;
    each = {.node = node,
            .witnessed = each.witnessed,
            .heard_us = each.heard_us,
            .busy_us = each.busy_us,
            .answered_us = each.answered_us,
            .answered_serial = each.serial,
            .next = log_.last() + 1,
            .serial = each.serial,
            .rewound_serial = each.serial,
            .reads = each.reads};
    each.reads.revoke();
  }
}

void Followers::note_busy(Now now, NodeIndex node) {
  for (Follower& each : followers_) {
    if (node == each.node || node == links_.self) each.busy_us = now.mono_us;
  }
}

void Followers::handle_appended(Now now, NodeIndex from, const Appended& answer) {
  DYNO_CHECK(answer.term == term_);
  const auto found = std::ranges::find(followers_, from, &Follower::node);
  if (found == followers_.end() || answer.serial > found->serial) return;
  Follower& follower = *found;
  follower.heard_us = follower.busy_us = now.mono_us;
  follower.answered_us = std::clamp(answer.sent_us, follower.answered_us, now.mono_us);
  follower.answered_serial = std::max(follower.answered_serial, answer.serial);
  follower.rank = answer.rank;
  follower.reads.note_answered(answer.serial);
  if (answer.serial <= follower.rewound_serial) return;
  follower.is_matched = answer.is_accepted;
  follower.is_caught_up = answer.is_accepted && answer.is_caught_up;
  if (!answer.is_caught_up) follower.witnessed = 0;
  const bool may_read = allows_reads_ && follower.is_caught_up && !links_.topology.is_gone(from);
  if (may_read ? follower.reads.grant(now, answer.reads_asked_us, lease_us())
               : follower.reads.revoke()) {
    follower.due_us = std::min(follower.due_us, now.mono_us);
  }
  if (answer.is_accepted) {
    follower.stored = std::min(answer.stored, log_.last());
    follower.applied = std::min(answer.applied, log_.last());
    if (answer.is_caught_up) follower.witnessed = follower.stored;
    return;
  }
  const uint64_t next =
      common_prefix(answer.history, answer.stored, log_.history(), log_.last()) + 1;
  DYNO_CHECK(next <= log_.last() + 1);
  follower.stored = 0;
  follower.applied = std::min(answer.applied, next - 1);
  follower.next = next;
  follower.offset = 0;
  follower.rewound_serial = follower.serial;
  // One that is to begin anew may have entries to merge first, and is asked again and again.
  const int64_t pause_us = next <= log_.base() ? kTellCommitUs : 0;
  follower.due_us = std::min(follower.due_us, now.mono_us + pause_us);
}

bool Followers::has_room(const Follower& follower, uint64_t commit) const {
  // Until it has answered, it gets one message.
  const uint64_t most = follower.is_matched ? kUnansweredBytesMax : 1;
  return follower.next > log_.base() && follower.next <= log_.last() &&
         follower.serial - follower.answered_serial < most &&
         (!follower.is_matched ||
          // The entry that it is merging may be of any size.
          log_.bytes_between(follower.applied + 1, std::min(commit, follower.next - 1)) <
              kUnmergedBytesMax);
}

void Followers::add_pieces(Follower& follower, Append* message) const {
  DYNO_CHECK(follower.next > log_.base());
  for (uint64_t bytes = 0; bytes < kMessageBytes && follower.next <= log_.last();) {
    const LogEntry& entry = *log_.at(follower.next);
    EntryPiece piece{entry.term, entry.stamp, entry.seal, follower.offset};
    uint64_t sent = follower.offset;
    uint64_t room = kMessageBytes;
    const auto take = [&](std::string_view part) {
      const uint64_t first = std::min<uint64_t>(sent, part.size());
      const std::string_view taken = part.substr(first, room);
      sent -= first;
      room -= taken.size();
      return taken;
    };
    piece.frames = take(entry.frames);
    piece.records = take(entry.records);
    // A follower of version 2 takes the replies only from the last piece.
    const bool splits_replies = entry.replies.size() > kMessageBytesMax - 4 * kMessageBytes;
    if (splits_replies) piece.replies = take(entry.replies);
    uint64_t end = follower.offset + kMessageBytes - room;
    if (!splits_replies && end == entry.frames.size() + entry.records.size()) {
      piece.replies = entry.replies;
      end += entry.replies.size();
    }
    piece.is_last = end == entry.frames.size() + entry.records.size() + entry.replies.size();
    piece.frame_bytes = entry.frames.size();
    const uint64_t size = kPieceHeadBytes + end - follower.offset;
    message->pieces.push_back(piece);
    follower.offset = piece.is_last ? 0 : end;
    follower.next += piece.is_last ? 1 : 0;
    follower.serial += size;
    bytes += size;
  }
}

void Followers::send(Now now, uint64_t commit, const std::vector<uint64_t>& settled, uint32_t seal,
                     bool majority_has_lost_state) {
  DYNO_CHECK(commit <= log_.last() && log_.last_term() <= term_);
  for (Follower& each : followers_) {
    // A leader's log only grows.
    DYNO_CHECK(each.stored <= log_.last() && each.next <= log_.last() + 1);
    if (!links_.peers[each.node].is_linked) continue;
    if (each.is_matched && each.told_commit < commit) {
      each.due_us = std::min(each.due_us, each.sent_us + kTellCommitUs);
    }
    while (now.mono_us >= each.due_us || has_room(each, commit)) {
      Append message{.term = term_, .sent_us = now.mono_us, .commit = commit, .seal = seal};
      message.last = log_.last();
      message.unix_ms = now.unix_ms;
      message.settled = settled;
      message.majority_has_lost_state = majority_has_lost_state;
      const bool begins_anew = each.next <= log_.base();
      if (begins_anew) {
        each.next = log_.base() + 1;
        each.offset = 0;
        each.is_matched = false;
        message.history = log_.history();
      }
      message.before = each.next - 1;
      message.before_term = log_.term_at(message.before);
      if (!begins_anew && has_room(each, commit)) add_pieces(each, &message);
      message.serial = ++each.serial;
      each.reads.tell(&message);
      (void)links_.send(each.node, MessageKind::kAppend, group_.id, message);
      each.told_commit = commit;
      each.sent_us = now.mono_us;
      each.due_us = now.mono_us + kHeartbeatUs;
    }
  }
}

int64_t Followers::next_timeout() const {
  int64_t next = look_again_us_;
  for (const Follower& each : followers_) {
    if (links_.peers[each.node].is_linked) next = std::min(next, each.due_us);
  }
  return next;
}

template <class Value>
Value Followers::by_majority(Value own, Value Follower::*field) const {
  const size_t quorum = group_.quorum(links_.topology);
  const auto is_reached = [&](Value value) {
    const auto has_it = [&](const Follower& each) {
      return each.*field >= value && !links_.topology.is_gone(each.node);
    };
    return static_cast<size_t>(std::ranges::count_if(followers_, has_it) + (own >= value)) >=
           quorum;
  };
  Value best = is_reached(own) ? own : std::numeric_limits<Value>::min();
  for (const Follower& each : followers_) {
    if (each.*field > best && is_reached(each.*field)) best = each.*field;
  }
  return best;
}

uint64_t Followers::stored_by_majority(uint64_t own) const {
  return by_majority(own, &Follower::stored);
}

uint64_t Followers::stored_by_readers(Now now, uint64_t stored) {
  uint64_t least = stored;
  look_again_us_ = kNever;
  for (Follower& each : followers_) {
    if (each.reads.look_at_lag(now, each.stored, stored)) each.due_us = 0;
    const int64_t until_us = each.reads.binds_until_us();
    if (each.stored >= stored || now.mono_us >= until_us) continue;
    if (!is_planted(PlantedFault::kCommitsPastReaders)) least = std::min(least, each.stored);
    look_again_us_ = std::min({look_again_us_, until_us, now.mono_us + LeaseGrant::kLagUs});
  }
  return least;
}

void Followers::allow_reads(bool allows) {
  if (!std::exchange(allows_reads_, allows) || allows) return;
  for (Follower& each : followers_) {
    if (each.reads.revoke()) each.due_us = 0;
  }
}

int64_t Followers::reads_until_us() const {
  int64_t until_us = INT64_MIN;
  for (const Follower& each : followers_)
    until_us = std::max(until_us, each.reads.binds_until_us());
  return until_us;
}

uint64_t Followers::witnessed() const {
  if (group_.quorum(links_.topology) == 1 || is_planted(PlantedFault::kServesAlone)) {
    return log_.last();
  }
  uint64_t most = 0;
  for (const Follower& each : followers_) {
    if (!links_.topology.is_gone(each.node)) most = std::max(most, each.witnessed);
  }
  return most;
}

int64_t Followers::lease_us() const {
  return by_majority(kNever - kLeaseUs, &Follower::answered_us) + kLeaseUs;
}

int64_t Followers::heard_us() const {
  return by_majority(kNever, &Follower::busy_us);
}

}  // namespace dyno
