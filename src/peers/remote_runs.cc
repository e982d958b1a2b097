// SPDX-License-Identifier: Apache-2.0
#include "src/peers/remote_runs.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "engine/blocking.h"
#include "engine/system_clock.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/key_slots.h"
#include "src/network/event_loop.h"
#include "src/network/network_thread.h"
#include "src/peers/ring_node.h"
#include "src/peers/written_frames.h"
#include "src/server.h"
#include "src/storage/spill.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

// The parser keeps at most this much memory between requests.
constexpr size_t kParserBytesMax = size_t{16} << 10;
// The largest reply of a command, except for a single string, which may be larger.
constexpr size_t kReplyBytesMax = size_t{128} << 20;
// Once the replies of a run are this large, its other commands are refused. With the largest string
// after that, they still fit into one message.
constexpr size_t kRunReplyBytesMax = size_t{256} << 20;
constexpr size_t kAsideMax = 8;
// After so long in a turn, a run begins no further command, and no further run begins.
constexpr int64_t kRunMs = 5;
constexpr int64_t kTurnUs = 50 * kMicrosPerMs;
constexpr std::string_view kTooManyReplies =
    "TRYAGAIN too many large replies at once: ask for less";

// Calls visit(args) for the requests of a forwarded command.
void for_each_request(std::string_view bytes, size_t bulk_bytes_max, auto visit) {
  RequestLimits limits;
  limits.bulk_bytes_max = bulk_bytes_max;
  RequestParser parser;
  while (!bytes.empty() && parser.parse(bytes, limits) == RequestParser::Status::kRequest) {
    visit(parser.args());
    bytes.remove_prefix(parser.size());
    parser.next();
  }
}

}  // namespace

RemoteRuns::RemoteRuns(RingNode& node, NetworkThread& thread, EventLoop& loop, Lane& lane,
                       RingStore& store, LogDisk* log)
    : node_(node), thread_(thread), loop_(loop), lane_(lane), store_(store), log_(log) {}

RemoteRuns::~RemoteRuns() = default;

std::unique_ptr<Client> RemoteRuns::make_session() {
  return std::make_unique<Client>(node_.server(), thread_, -1, "ring", "ring", false);
}

bool RemoteRuns::run_aside(const Outbox::Run& run) {
  constexpr std::string_view kHead = "*2\r\n$4\r\n";
  constexpr std::string_view kLong = "KEYS";
  const bool is_long = run.command.starts_with(kHead) &&
                       is_word(std::string_view(run.command).substr(kHead.size(), 4), kLong);
  const auto facts = is_long ? decode_session_facts(run.context) : std::nullopt;
  if (!facts || facts->is_transaction || facts->only_node != node_.self()) return false;
  if (aside_ == kAsideMax) return refuse(run, "TRYAGAIN too many KEYS run here"), true;
  ++aside_;
  side_.post([this, hold = store_.hold_watermark(), run = run, facts = *facts]() mutable {
    const std::unique_ptr<Client> session = make_session();
    RequestParser parser;
    (void)run_requests(*session, facts, run, parser, 0);
    // Before every command, keys may be evicted.
    loop_.post([this, hold, id = run.run, reply = std::string(session->out.view()),
                evicted = WrittenFrames::take()]() mutable {
      --aside_;
      lane_.publish(std::move(evicted));
      store_.release_watermark(hold);
      lane_.ran(ring_now(), id, std::move(reply), {});
    });
  });
  return true;
}

// Answers each command of the run with the error, but a transaction only once.
void RemoteRuns::refuse(const Outbox::Run& run, std::string_view text) {
  const std::string error = "-" + std::string(text) + "\r\n";
  const auto facts = decode_session_facts(run.context);
  std::string replies;
  if (facts && !facts->is_transaction) {
    for_each_request(run.command, node_.server().limits().bulk_bytes_max,
                     [&](Args) { replies += error; });
  }
  if (replies.empty()) replies = error;
  lane_.ran(ring_now(), run.run, std::move(replies), {});
}

void RemoteRuns::begin_turn() {
  reply_bytes_ = 0;
  spent_us_ = 0;
}

void RemoteRuns::catch_up(size_t unsent_bytes) {
  reply_bytes_ += unsent_bytes;
  for (const Parked& each : parked_) reply_bytes_ += each.progress.replies.size();
  is_behind_ = false;
  try_parked();
}

void RemoteRuns::run(Outbox::Run& run) {
  if (has_too_many_replies()) return refuse(run, kTooManyReplies);
  if (run_aside(run)) return;
  if (!parked_.empty() || is_full() || is_out_of_time()) {
    Parked parked = needs_of(run);
    if (has_to_wait(parked)) {
      parked.run = std::move(run);
      return park(std::move(parked));
    }
  }
  Progress progress;
  if (try_run(run, progress)) return;
  Parked parked = needs_of(run);
  parked.run = std::move(run);
  parked.progress = std::move(progress);
  park(std::move(parked));
  limit_watermark();
}

RemoteRuns::Parked RemoteRuns::needs_of(const Outbox::Run& run) {
  Server& server = node_.server();
  Parked parked;
  parked.is_write = run.write;
  for_each_request(run.command, server.limits().bulk_bytes_max, [&](Args args) {
    const CommandSpec* spec = server.commands().find(args);
    if (spec == nullptr) return;
    parked.needs_memory |= (spec->flags & (kDenyOom | kRunsScript)) != 0;
    std::ranges::copy(key_slots(server.keyspace(), *spec, args), std::back_inserter(parked.slots));
  });
  return parked;
}

bool RemoteRuns::is_full() const {
  const Spill* spill = node_.server().spill();
  Storage* storage = node_.server().storage();
  return (spill != nullptr && spill->is_over()) || (storage != nullptr && storage->log().is_full());
}

bool RemoteRuns::has_too_many_replies() const {
  return std::cmp_greater(reply_bytes_, node_.server().config().ring.pending_bytes_max.load());
}

bool RemoteRuns::is_out_of_time() const {
  return spent_us_ > kTurnUs;
}

bool RemoteRuns::has_to_wait(const Parked& parked) const {
  if (is_out_of_time()) return true;
  const Spill* spill = node_.server().spill();
  // What it has waited for may be what fills memory: see Spill::holds_back().
  const bool needs_room = parked.needs_memory && parked.progress.disk_asks == 0;
  if (needs_room && spill != nullptr && spill->is_over()) return true;
  Storage* storage = node_.server().storage();
  if (parked.is_write && storage != nullptr && storage->log().is_full()) return true;
  return std::any_of(parked.slots.begin(), parked.slots.end(),
                     [this](SlotIndex slot) { return parked_slots_.contains(slot); });
}

void RemoteRuns::park(Parked parked) {
  for (SlotIndex slot : parked.slots) ++parked_slots_[slot];
  parked_.push_back(std::move(parked));
  is_behind_ |= is_out_of_time();
  // What it waits for may have arrived before the disk knew that it waits.
  thread_.await_disk();
  const Spill* spill = node_.server().spill();
  const AwaitedValue& awaited = parked_.back().progress.awaited;
  const bool is_coming = awaited.request == 0 ? is_behind_ || is_full() || parked_.size() > 1
                                              : spill->is_reading(awaited);
  if (!is_coming) thread_.disk_moved();
}

void RemoteRuns::try_parked() {
  if (parked_.empty()) return;
  const Spill* spill = node_.server().spill();
  std::deque<Parked> waiting;
  waiting.swap(parked_);
  parked_slots_.clear();
  thread_.await_disk();
  for (Parked& each : waiting) {
    if (each.progress.replies.empty() && has_too_many_replies()) {
      refuse(each.run, kTooManyReplies);
      continue;
    }
    AwaitedValue& awaited = each.progress.awaited;
    if (awaited.request != 0 && !spill->is_reading(awaited)) awaited = {};
    if (awaited.request == 0 && !has_to_wait(each) && try_run(each.run, each.progress)) continue;
    park(std::move(each));
  }
  limit_watermark();
}

bool RemoteRuns::try_run(Outbox::Run& run, Progress& progress) {
  const int64_t began_us = monotonic_us();
  if (!session_) session_ = make_session();
  if (run.keeps_frames) WrittenFrames::keep_apart();
  Stamp before = store_.clock();
  const uint64_t position = WriteLog::position_of_thread();
  Client& session = *session_;
  session.out.clear();
  session.disk_asks = progress.disk_asks;
  Ran ran = Ran::kDone;
  auto facts = decode_session_facts(run.context);
  if (!facts) {
    session.reply.error("ERR the forwarded request cannot be read");
  } else if (facts->only_node != kNoNode && facts->only_node != node_.self()) {
    session.reply.error("TRYAGAIN the request is meant for another node");
  } else {
    if (const auto waits = tickets_.find(facts->ticket); waits != tickets_.end())
      end_wait(waits->second);
    ran = run_requests(session, *facts, run, parser_, progress.replies.size());
  }
  if (ran == Ran::kBlocked) {
    const int64_t deadline_ms = session.waiter->deadline_ms;
    if (deadline_ms != 0) deadlines_.insert({deadline_ms, run.run});
    blocked_[run.run] = {std::move(session_), facts->ticket};
    if (facts->ticket != 0) tickets_[facts->ticket] = run.run;
    lane_.blocked(run.run);
    return true;
  }
  std::string replies(session.out.view());
  reply_bytes_ += replies.size();
  session.out.clear();
  session.shrink_buffers();
  const bool is_logged = progress.is_logged || position != WriteLog::position_of_thread();
  std::vector<Frame> frames = WrittenFrames::take();
  if (!progress.replies.empty()) {
    replies = std::move(progress.replies.append(replies));
    frames.insert(frames.begin(), std::make_move_iterator(progress.frames.begin()),
                  std::make_move_iterator(progress.frames.end()));
    if (progress.before != 0) before = progress.before;
  }
  if (ran == Ran::kDone) {
    lane_.ran(ring_now(), run.run, std::move(replies), std::move(frames),
              is_logged ? log_->end() : 0);
  } else {
    progress = {std::move(replies), std::move(frames), is_logged, 0, session.disk_asks};
    if (!progress.frames.empty()) progress.before = before;
    if (ran == Ran::kAwaitsDisk) progress.awaited = Spill::wanted_by_thread();
    is_behind_ |= ran == Ran::kOutOfTime;
  }
  spent_us_ += monotonic_us() - began_us;
  return ran == Ran::kDone;
}

void RemoteRuns::limit_watermark() {
  Stamp least = 0;
  for (const Parked& each : parked_) {
    const Stamp before = each.progress.before;
    if (before != 0 && (least == 0 || before < least)) least = before;
  }
  store_.limit_watermark(least);
}

RemoteRuns::Ran RemoteRuns::run_requests(Client& session, const SessionFacts& facts,
                                         Outbox::Run& run, RequestParser& parser,
                                         size_t earlier_bytes) {
  Executor& executor = node_.server().executor();
  session.db = facts.db;
  session.protocol = facts.protocol;
  session.no_touch = facts.no_touch;
  session.authenticated = true;
  session.awaits_disk = false;
  session.is_forwarded = true;
  session.takes_only_local = run.write && run.is_quorum;
  session.script_reach = facts.scripts_reach_keys ? ScriptReach::kKeys : ScriptReach::kNone;
  session.permissions = facts.user.empty() ? nullptr : node_.server().acl().of_scripts(facts.user);
  session.reply.set_version(facts.protocol);
  session.wake = [this, id = run.run](const std::shared_ptr<Waiter>& waiter) {
    loop_.post([this, id, waiter] { served(id, waiter); });
  };
  if (!facts.watched.empty() && !watches_hold(session, facts)) {
    executor.end_multi(session);
    session.out.clear();
    session.reply.null_array();
    return Ran::kDone;
  }
  // proto-max-bulk-len is a matter of the client's node.
  const RequestLimits limits;
  std::string_view requests = run.command;
  const int64_t began_ms = unix_time_ms();
  for (int64_t now_ms = began_ms; !requests.empty(); now_ms = unix_time_ms()) {
    if (now_ms - began_ms > kRunMs && !facts.is_transaction && !session.in_multi) {
      run.command.erase(0, run.command.size() - requests.size());
      return Ran::kOutOfTime;
    }
    if (facts.is_transaction) session.out.clear();
    if (parser.parse(requests, limits) != RequestParser::Status::kRequest) {
      session.reply.error("ERR the forwarded request cannot be read");
      parser = {};
      break;
    }
    const size_t replied = session.out.size();
    session.reply.set_bytes_max(replied + kReplyBytesMax);
    if (earlier_bytes + replied > kRunReplyBytesMax) {
      session.reply.error(kTooManyReplies);
    } else if (!parser.args().empty()) {
      executor.run(session, parser.args(), session.reply, now_ms);
    }
    if (session.reply.take_cut()) [[unlikely]] {
      session.out.truncate(replied);
      session.reply.error(
          "ERR the reply is too large for another node to tell; what the command wrote stays");
    }
    const size_t parsed = parser.size();
    requests.remove_prefix(parsed);
    parser.next();
    if (parser.memory_bytes() > kParserBytesMax) parser = {};
    if (session.waiter != nullptr) return Ran::kBlocked;
    if (session.awaits_disk) {
      // Nothing of a transaction runs before its EXEC: all of it is queued again.
      executor.end_multi(session);
      session.out.truncate(facts.is_transaction ? 0 : replied);
      if (!facts.is_transaction) {
        run.command.erase(0, run.command.size() - requests.size() - parsed);
      }
      return Ran::kAwaitsDisk;
    }
  }
  // The session serves all peers, whatever one of them has left unfinished.
  if (facts.is_transaction || session.in_multi) executor.end_multi(session);
  return Ran::kDone;
}

// Watches the keys first, and then checks that their versions are unchanged: so one of the two
// notices any change in between.
bool RemoteRuns::watches_hold(Client& session, const SessionFacts& facts) {
  Executor& executor = node_.server().executor();
  for (const WatchedVersion& watched : facts.watched) {
    session.db = watched.db;
    std::array<std::string_view, 2> args = {"WATCH", watched.key};
    executor.run(session, args, session.reply, unix_time_ms());
    if (!is_unchanged(watched)) return false;
  }
  session.db = facts.db;
  session.out.clear();
  return true;
}

// See RING WATCH in commands/ring_commands.cc.
bool RemoteRuns::is_unchanged(const WatchedVersion& watched) {
  if (node_.topology().is_single_replica()) {
    return node_.held_watches().holds(watched.db, watched.key, watched.version);
  }
  const RequestKey key{watched.db, watched.key, node_.server().keyspace().hash(watched.key).token};
  return store_.version(key, false).low == watched.version.low &&
         store_.latest(key) <= watched.version.high;
}

void RemoteRuns::served(uint64_t run, const std::shared_ptr<Waiter>& waiter) {
  auto found = blocked_.find(run);
  if (found == blocked_.end() || found->second.session->waiter != waiter) return;
  if (waiter->keys.size() > 1) node_.server().executor().leave_queues(waiter);
  std::string reply(waiter->reply.view());
  reply_bytes_ += reply.size();
  forget_blocked(run);
  // The element that it received was removed by another client's write.
  lane_.ran(ring_now(), run, std::move(reply), {}, log_ == nullptr ? 0 : log_->end());
}

void RemoteRuns::time_out(int64_t now_ms) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now_ms) {
    const uint64_t run = deadlines_.begin()->second;
    deadlines_.erase(deadlines_.begin());
    end_wait(run);
  }
}

void RemoteRuns::end_waits_of(NodeIndex node) {
  std::vector<uint64_t> runs;
  for (const auto& [ticket, run] : tickets_) {
    if (ticket >> SessionFacts::kClientBits == node) runs.push_back(run);
  }
  for (uint64_t run : runs) end_wait(run);
}

void RemoteRuns::end_wait(uint64_t run) {
  const std::shared_ptr<Waiter> waiter = blocked_.at(run).session->waiter;
  if (!waiter->claim()) return;
  node_.server().executor().leave_queues(waiter);
  Reply reply(&waiter->reply, waiter->protocol);
  reply.null_array();
  forget_blocked(run);
  lane_.ran(ring_now(), run, std::string(waiter->reply.view()), {});
}

void RemoteRuns::forget_blocked(uint64_t run) {
  const auto found = blocked_.find(run);
  deadlines_.erase({found->second.session->waiter->deadline_ms, run});
  const auto ticket = tickets_.find(found->second.ticket);
  if (ticket != tickets_.end() && ticket->second == run) tickets_.erase(ticket);
  blocked_.erase(found);
}

}  // namespace dyno
