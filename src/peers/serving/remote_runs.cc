// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/remote_runs.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/memory/memory.h"
#include "engine/replica/key_prefetch.h"
#include "protocol/check.h"
#include "protocol/peer_version.h"
#include "protocol/resp_request.h"
#include "ring/consensus/log/reply_table.h"
#include "src/acl/acl.h"
#include "src/clients/key_slots.h"
#include "src/clients/long_commands.h"
#include "src/os/event_loop.h"
#include "src/peers/serving/due_compactions.h"
#include "src/peers/serving/held_watches.h"
#include "src/peers/serving/node_locks.h"
#include "src/peers/serving/request_text.h"
#include "src/peers/serving/running_part.h"
#include "src/peers/store/logged_flush.h"
#include "src/peers/store/own_keys.h"
#include "src/peers/store/written_frames.h"
#include "src/storage/cold/spill.h"
#include "src/storage/disk_tier.h"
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
// After so long in a turn, a run begins no further command, and no further run begins.
constexpr int64_t kRunMs = 5;
constexpr int64_t kTurnUs = 50 * kMicrosPerMs;
// More long commands at once would only take the processors from each other, and from the loop.
constexpr size_t kAwayMax = 4;
// Transactions hold their locks for less, unless they are slow.
constexpr int64_t kSharedWaitUs = 20 * kMicrosPerMs;
constexpr int64_t kImagesOfFlushBytes = int64_t{4} << 20;
constexpr std::string_view kTooManyReplies =
    "TRYAGAIN too many large replies at once: ask for less";
constexpr std::string_view kTooLate = "TRYAGAIN the request has waited too long";

bool may_use_any_key(const CommandTable& commands, Args args) {
  const CommandSpec* spec = commands.find(args);
  return spec != nullptr && spec->has_arity(args) &&
         ((spec->flags & (kRunsScript | kLocksItself)) != 0 ||
          (spec->locks_all != nullptr && spec->locks_all(args)));
}

bool may_log_reply(const Replica& replica, std::string_view reply) {
  return reply.size() <= kLoggedReplyBytesMax || replica.version_refusal(kPeerVersion3, {}).empty();
}

}  // namespace

RemoteRuns::RemoteRuns(Node node, LaneHost& thread, EventLoop& loop, Lane& lane, RingStore& store,
                       LogDisk* log, ReplyWindows::Unsent unsent)
    : node_(std::move(node)),
      thread_(thread),
      loop_(loop),
      lane_(lane),
      store_(store),
      log_(log),
      windows_(std::move(unsent)),
      places_(node_.context.executor) {}

RemoteRuns::~RemoteRuns() = default;

std::unique_ptr<Client> RemoteRuns::make_session() {
  return std::make_unique<Client>(thread_, -1, "ring", "ring", false);
}

// Answers each command of the run with the error, but a transaction only once.
void RemoteRuns::refuse(const Outbox::Run& run, std::string_view text) {
  const std::string error = "-" + std::string(text) + "\r\n";
  const auto facts = decode_session_facts(run.context);
  std::string replies;
  if (facts && !facts->is_transaction) {
    for_each_request(run.command, [&](Args) { replies += error; });
  }
  if (replies.empty()) replies = error;
  lane_.ran(ring_now(), run.run, {std::move(replies)});
}

// A new leader does not know when its predecessor has written.
void RemoteRuns::note_elections() {
  const uint64_t elections = elections_of(lane_.replicas().view().leaders);
  if (std::exchange(elections_, elections) != elections) node_.locks.note_atomic_write({});
}

void RemoteRuns::end_turn() {
  note_elections();
  reply_bytes_ = 0;
  spent_us_ = 0;
  windows_.end_turn();
}

void RemoteRuns::catch_up() {
  is_behind_ = false;
  windows_.reopen();
  if (parked_.empty()) return;
  for (const auto& job : parked_) reply_bytes_ += job->progress.replies.size();
  std::ranges::move(retried_, std::back_inserter(parked_));
  retried_ = std::exchange(parked_, {});
  parked_slots_.clear();
  thread_.await_disk();
}

void RemoteRuns::queue(std::vector<Outbox::Run>& runs) {
  DYNO_CHECK(fresh_.empty());
  fresh_.swap(runs);
}

void RemoteRuns::run_queued() {
  while (!retried_.empty()) {
    std::unique_ptr<Job> job = std::move(retried_.front());
    retried_.pop_front();
    retry(std::move(job));
  }
  while (next_fresh_ < fresh_.size()) {
    const size_t end = next_fresh_ + prefetch(std::span(fresh_).subspan(next_fresh_));
    while (next_fresh_ < end) start(fresh_[next_fresh_++]);
  }
  fresh_.clear();
  next_fresh_ = 0;
  limit_watermark();
}

size_t RemoteRuns::prefetch(std::span<const Outbox::Run> runs) {
  KeyPrefetch keys(node_.replica);
  size_t taken = 0;
  do {
    for (const RequestKey& key : runs[taken].keys) {
      if (keys.room() != 0) keys.add(key.db, key.name);
    }
    ++taken;
  } while (taken < runs.size() && runs[taken].keys.size() <= keys.room());
  keys.finish();
  return taken;
}

void RemoteRuns::start(Outbox::Run& run) {
  if (!current_) current_ = std::make_unique<Job>();
  // It could take an element that was pushed after its client had gone.
  if (run.has_come_late && lane_.coordinator().is_withdrawn(run.run)) [[unlikely]] {
    return lane_.ran(ring_now(), run.run, {std::string(Coordinator::kWithdrawnReply)});
  }
  current_->run = std::move(run);
  current_->order.reset();
  if (has_lock_order(current_->run.context)) [[unlikely]] {
    if (auto order = take_lock_order(&current_->run.context))
      current_->order.emplace(std::move(*order));
  }
  if (awaits_link(*current_)) {
    note_needs(*current_);
    return park_for_link(std::move(current_));
  }
  if (has_too_many_replies()) return refuse(std::exchange(current_->run, {}), kTooManyReplies);
  if (delays_bystanders(*current_)) [[unlikely]] {
    return lane_.hand_back(ring_now(), std::exchange(current_->run, {}).run);
  }
  if (!parked_.empty() || is_full() || is_out_of_time() || LongCommands::are_crowded()) {
    note_needs(*current_);
    if (has_to_wait(*current_)) return park(std::move(current_));
  }
  try_current(/*is_late=*/false);
}

void RemoteRuns::retry(std::unique_ptr<Job> job) {
  if (job->away) return park(std::move(job));
  // It could take an element that was pushed after its client had gone.
  if (ring_now().mono_us >= job->progress.overtaken_us &&
      lane_.coordinator().is_withdrawn(job->run.run)) {
    lane_.publish(std::move(job->progress.frames));
    return lane_.ran(ring_now(), job->run.run, {std::string(Coordinator::kWithdrawnReply)});
  }
  const bool is_late = ring_now().mono_us > job->run.begins_by_us;
  if (!is_late && awaits_link(*job)) return park_for_link(std::move(job));
  if (job->progress.replies.empty() && !(job->order && job->order->is_admitted()) &&
      has_too_many_replies(windows_.unsent(job->run.link))) {
    // Keys may have been evicted for its first command.
    lane_.publish(std::move(job->progress.frames));
    return refuse(job->run, kTooManyReplies);
  }
  if (!is_late && delays_bystanders(*job)) return lane_.hand_back(ring_now(), job->run.run);
  job->progress.lock_epoch = 0;
  AwaitedValue& awaited = job->progress.awaited;
  if (awaited.request != 0 && !node_.context.disks.spill()->is_reading(awaited)) awaited = {};
  if (!is_late && (awaited.request != 0 || has_to_wait(*job))) return park(std::move(job));
  current_ = std::move(job);
  try_current(is_late);
}

void RemoteRuns::note_needs(Job& job) {
  const RingContext& context = node_.context;
  job.slots.clear();
  job.needs_memory = false;
  for_each_request(job.run.command, [&](Args args) {
    const CommandSpec* spec = context.executor.commands().find(args);
    if (spec == nullptr) return;
    job.needs_memory |= (spec->flags & (kDenyOom | kRunsScript)) != 0;
    if (job.order) return;
    std::ranges::copy(key_slots(context.keyspace, *spec, args), std::back_inserter(job.slots));
  });
}

bool RemoteRuns::is_full() const {
  const Spill* spill = node_.context.disks.spill();
  Storage* storage = node_.context.disks.storage();
  return (spill != nullptr && spill->is_over()) || (storage != nullptr && storage->log().is_full());
}

bool RemoteRuns::has_too_many_replies(size_t earlier_bytes) const {
  return std::cmp_greater(earlier_bytes + reply_bytes_,
                          node_.context.config.ring.pending_bytes_max.load());
}

bool RemoteRuns::is_out_of_time() const {
  return spent_us_ > kTurnUs;
}

bool RemoteRuns::lacks_thread(const Job& job) const {
  if (away_count_ < kAwayMax && !LongCommands::are_crowded()) return false;
  const RingContext& context = node_.context;
  bool needs_one = false;
  for_each_request(job.run.command, [&](Args args) {
    needs_one |= may_take_long(context.executor, args, /*in_multi=*/false);
  });
  return needs_one;
}

bool RemoteRuns::delays_bystanders(Job& job) {
  const Progress& made = job.progress;
  const bool meets_long_ones = store_.clock.hold_count() != 0 || LongCommands::exist();
  if (!meets_long_ones && made.lock_epoch == 0) return false;
  if (!job.run.may_go_back || !is_shared(job.run.context)) return false;
  if (!made.replies.empty() || !made.frames.empty()) return false;
  if (made.lock_epoch != 0) {
    return meets_long_ones || monotonic_us() - made.parked_us > kSharedWaitUs;
  }
  note_needs(job);
  return std::ranges::any_of(job.slots, [this](SlotIndex slot) {
    return parked_slots_.contains(slot) || node_.context.keyspace.slot(slot).lock.is_locked();
  });
}

bool RemoteRuns::awaits_link(const Job& job) {
  // Its replies would only take memory for longer, and values that it has fetched leave again.
  const bool has_begun = !job.progress.replies.empty() || job.progress.attempts.disk_turn != 0;
  return job.run.link != 0 && !has_begun && !windows_.admit(job.run.link);
}

void RemoteRuns::park_for_link(std::unique_ptr<Job> job) {
  job->progress.overtaken_us = 0;
  parked_.push_back(std::move(job));
}

bool RemoteRuns::has_to_wait(const Job& job) const {
  if (is_out_of_time()) return true;
  const Spill* spill = node_.context.disks.spill();
  // What it has waited for may be what fills memory: see Spill::holds_back().
  const bool needs_room = job.needs_memory && job.progress.attempts.disk_asks == 0;
  if (needs_room && spill != nullptr && spill->is_over()) return true;
  Storage* storage = node_.context.disks.storage();
  if (job.run.write && storage != nullptr && storage->log().is_full()) return true;
  const auto is_parked = [this](SlotIndex slot) { return parked_slots_.contains(slot); };
  return std::ranges::any_of(job.slots, is_parked) || lacks_thread(job);
}

void RemoteRuns::park(std::unique_ptr<Job> job) {
  if (!job->away && job->progress.overtaken_us == kNever) {
    job->progress.parked_us = ring_now().mono_us;
    job->progress.overtaken_us = job->progress.parked_us + kLastPopsUs;
  }
  for (SlotIndex slot : job->slots) ++parked_slots_[slot];
  const Job& parked = *parked_.emplace_back(std::move(job));
  if (parked.away) return;
  is_behind_ |= is_out_of_time();
  // What it waits for may have arrived before the disk knew that it waits.
  thread_.await_disk();
  if (const uint64_t epoch = parked.progress.lock_epoch; epoch != 0) {
    if (epoch != node_.locks.epoch()) thread_.disk_moved();
    return;
  }
  const AwaitedValue& awaited = parked.progress.awaited;
  const bool is_coming = awaited.request == 0 ? is_behind_ || is_full() || parked_.size() > 1 ||
                                                    LongCommands::are_crowded()
                                              : node_.context.disks.spill()->is_reading(awaited);
  if (!is_coming) thread_.disk_moved();
}

void RemoteRuns::try_current(bool is_late) {
  if ((current_->order || node_.locks.has_any()) && !passes_locks(&is_late)) [[unlikely]]
    return;
  began_us_ = monotonic_us();
  if (!session_) session_ = make_session();
  if (!WrittenFrames::empty()) lane_.publish(WrittenFrames::take());
  Job& job = *current_;
  Client& session = *session_;
  const uint64_t position = WriteLog::position_of_thread();
  session.attempts = job.progress.attempts;
  Attempt attempt;
  attempt.is_late = is_late;
  Progress& made = attempt.progress;
  made.before = store_.clock.clock();
  auto facts = decode_session_facts(job.run.context);
  session.queues_for_ring = false;
  session.owns_locks = job.order.has_value();
  job.wait = facts ? facts->wait : WaitPlace{};
  session.last_atomic_write = {};
  session.wait_id = job.wait.id;
  session.never_blocks = job.wait.step >= WaitPlace::Step::kTries;
  session.former_waiter = job.wait.id == 0 ? nullptr : places_.find(job.wait.id);
  if (facts && job.order) apply_order(job.order->order(), session, &*facts);
  if (!facts) {
    session.reply.error("ERR the forwarded request cannot be read");
  } else if (facts->only_node != kNoNode && facts->only_node != node_.ring.self()) {
    session.reply.error("TRYAGAIN the request is meant for another node");
  } else if (facts->switched && !serves_layout(*facts->switched)) {
    session.out.append(kMovedError);
  } else {
    // A part of a transaction has its keys locked.
    session.given_up_us = job.order ? kNever : job.run.begins_by_us;
    made.commit_wait.begin(job.run.leader_states, job.run.request_id);
    if (job.order) job.order->begin(&made.commit_wait);
    // A flush by itself is aborted only if a node fails now, which is not worth a copy of all data.
    if (job.order && facts->part_of.starts_with("FLUSH") &&
        memory::used_bytes() > kImagesOfFlushBytes) {
      job.order->keep_no_images();
    }
    const FlushScope flush_scope =
        job.order && job.order->order().is_whole
            ? scope_of_flushes(made.commit_wait,
                               node_.ring.topology()->node(node_.ring.self()).held)
            : FlushScope({});
    const RunningPart part(job.order ? &job.order->order().id : nullptr, made.commit_wait);
    const WrittenFrames::AsLeader scope(
        &node_.logs.messages(), job.run.leader_states ? &made.commit_wait : nullptr,
        job.run.keeps_frames && made.commit_wait.participant() == nullptr);
    const bool is_step = job.order && job.order->order().verb == LockOrder::Verb::kStep;
    const int64_t began_ms = is_step ? unix_time_ms() : 0;
    if (job.order && job.order->order().may_end) [[unlikely]] {
      try_script(session, *facts, job, &attempt);
    } else {
      run_requests(session, *facts, job, &attempt);
    }
    if (is_step && attempt.ran == Ran::kDone && has_lapsed(job, began_ms)) {
      session.out.clear();
      session.out.append(kLapsedError);
    }
  }
  made.replies = session.out.view();
  session.out.clear();
  session.shrink_buffers();
  made.frames = WrittenFrames::take();
  // A command that waits has no reply yet: its next attempt gives the only one.
  if (attempt.ran == Ran::kDone && facts && facts->switched &&
      facts->switched != node_.own_keys.switched() && made.frames.empty() &&
      !made.commit_wait.has_written()) {
    made.replies = kMovedError;
  }
  made.is_logged = position != WriteLog::position_of_thread();
  made.attempts = session.attempts;
  made.due_compactions = std::exchange(session.due_compactions, {});
  if (attempt.ran == Ran::kAwaitsDisk) {
    made.lock_epoch = session.awaits_lock;
    if (made.lock_epoch == 0) made.awaited = Spill::wanted_by_thread();
  }
  if (!attempt.has_loop) [[unlikely]] {
    return thread_.leave_loop([this, &job, attempt = std::move(attempt)]() mutable {
      take_back(job, std::move(attempt));
    });
  }
  spent_us_ += monotonic_us() - began_us_;
  if (!conclude(job, std::move(attempt), session_)) return park(std::move(current_));
  // Moving a run out frees its bytes, which may be many.
  (void)std::exchange(job.run, {});
}

bool RemoteRuns::serves_layout(uint32_t switched) const {
  const SharedView view = node_.ring.view();
  return lane_.topology().document().switched == switched &&
         (!view->awaits_handoff || view->is_handoff_late);
}

Quiet RemoteRuns::quiet_of(const Job& job, AtomicWrite own) {
  const Outbox::Run& run = job.run;
  // All that a transaction sees was written before its locks.
  if (job.order && job.order->order().verb != LockOrder::Verb::kLock) return {};
  if (run.leader_states == nullptr || lane_.replicas().view().leaders == nullptr) return {};
  note_elections();
  return {node_.locks.atomic_writes().quiet_us(monotonic_us(), run.keys, own)};
}

bool RemoteRuns::conclude(Job& job, Attempt attempt, std::unique_ptr<Client>& session) {
  Progress& made = attempt.progress;
  reply_bytes_ += made.replies.size();
  if (job.run.link != 0) windows_.note_reply(job.run.link, made.replies.size());
  Progress earlier = std::exchange(job.progress, {});
  made.parked_us = earlier.parked_us;
  made.overtaken_us = earlier.overtaken_us;
  if (!earlier.replies.empty() || !earlier.frames.empty()) {
    made.replies = std::move(earlier.replies.append(made.replies));
    made.frames.insert(made.frames.begin(), std::make_move_iterator(earlier.frames.begin()),
                       std::make_move_iterator(earlier.frames.end()));
    made.is_logged |= earlier.is_logged;
    if (earlier.before != 0) made.before = earlier.before;
  }
  if (made.commit_wait.leader_states() == nullptr) made.commit_wait.begin(job.run.leader_states);
  if (earlier.commit_wait.leader_states() != nullptr) made.commit_wait.add(earlier.commit_wait);
  made.uses_any_key |= earlier.uses_any_key;
  std::ranges::move(earlier.due_compactions, std::back_inserter(made.due_compactions));
  if (attempt.ran == Ran::kDone) {
    if (job.wait.id != 0)
      places_.note_visit(job.wait.id, job.wait.step == WaitPlace::Step::kLeaves);
    const Quiet quiet = quiet_of(job, session->last_atomic_write);
    if (auto order = std::exchange(job.order, std::nullopt)) {
      made.replies =
          order->conclude(order_place(), job.run, made.replies, &made.commit_wait, &made.frames);
    }
    append_due_compactions(made.due_compactions, &made.replies);
    const bool may_log = may_log_reply(node_.replica, made.replies);
    lane_.ran(
        ring_now(), job.run.run,
        {std::move(made.replies), std::move(made.frames), made.is_logged ? log_->end() : 0,
         std::move(made.commit_wait), made.uses_any_key, /*was_served=*/false, quiet, may_log});
    return true;
  }
  if (made.lock_epoch == ReadPermit::kRefused) {
    lane_.publish(std::move(made.frames));
    lane_.hand_back(ring_now(), job.run.run);
    return true;
  }
  if (attempt.ran == Ran::kBlocked) {
    // Before every command, keys may be evicted.
    lane_.publish(std::move(made.frames));
    begin_wait(job, std::move(session));
    job.order.reset();
    return true;
  }
  if (made.frames.empty()) made.before = 0;
  job.progress = std::move(made);
  job.run.command.erase(0, attempt.ran_bytes);
  note_needs(job);
  is_behind_ |= attempt.ran == Ran::kOutOfTime;
  return false;
}

void RemoteRuns::take_over() {
  spent_us_ += monotonic_us() - began_us_;
  ++away_count_;
  current_->away = {std::move(session_), store_.clock.hold_watermark(), nullptr};
  note_needs(*current_);
  park(std::move(current_));
}

void RemoteRuns::tell_of_long_runs() {
  constexpr int64_t kEveryUs = 100 * kMicrosPerMs;
  if (away_count_ == 0) return;
  const Now now = ring_now();
  if (now.mono_us < next_telling_us_) return;
  next_telling_us_ = now.mono_us + kEveryUs;
  for (const auto* jobs : {&parked_, &retried_}) {
    for (const auto& job : *jobs) {
      if (job->away) lane_.still_runs(now, job->run.run);
    }
  }
}

// The job stays in its place among the parked ones if it is not done.
void RemoteRuns::take_back(Job& job, Attempt attempt) {
  Away away = *std::exchange(job.away, std::nullopt);
  --away_count_;
  const uint64_t run = job.run.run;
  for (SlotIndex slot : job.slots) {
    if (--parked_slots_.at(slot) == 0) parked_slots_.erase(slot);
  }
  if (conclude(job, std::move(attempt), away.session)) {
    std::erase_if(parked_, [&](const auto& each) { return each.get() == &job; });
  } else {
    for (SlotIndex slot : job.slots) ++parked_slots_[slot];
  }
  if (away.served) served(run, away.served);
  limit_watermark();
  store_.clock.release_watermark(away.watermark_hold);
  retry_soon();
}

void RemoteRuns::limit_watermark() {
  Stamp least = 0;
  for (const auto& job : parked_) {
    const Stamp before = job->progress.before;
    if (before != 0 && (least == 0 || before < least)) least = before;
  }
  store_.clock.limit_watermark(least);
}

void RemoteRuns::prepare(Client& session, const SessionFacts& facts, const Outbox::Run& run) {
  session.db = facts.db;
  session.protocol = facts.protocol;
  session.no_touch = facts.no_touch;
  session.id = facts.writer;
  session.authenticated = true;
  session.awaits_disk = false;
  session.is_forwarded = session.is_routed = true;
  session.is_reported_elsewhere = facts.is_reported;
  session.read_permit = session.led.permit_for(run);
  session.takes_only_local = run.leader_states != nullptr;
  // The rack may have been divided since the request began.
  const RangeSet& held = lane_.topology().node(node_.ring.self()).held;
  const bool holds_all = held.size() == 1 && held.front() == kAllTokens && run.runs_all_keys;
  session.takes_turn = session.owns_locks && held == RangeSet{kAllTokens};
  session.script_reach =
      facts.scripts_reach_keys && holds_all ? ScriptReach::kAll : ScriptReach::kNone;
  session.permissions = facts.user.empty() ? nullptr : node_.context.acl.of_scripts(facts.user);
  session.reply.set_version(facts.protocol);
  session.part_of =
      facts.part_of.empty() ? nullptr : node_.context.executor.commands().find_name(facts.part_of);
  session.note_reply = nullptr;
  if (run.request_id != 0) {
    session.note_reply = [&replica = node_.replica, request_id = run.request_id](
                             Token token, std::string_view reply) {
      WrittenFrames::add_reply(token, request_id, may_log_reply(replica, reply) ? reply : "");
    };
  }
  session.wake = [this, id = run.run](const std::shared_ptr<Waiter>& waiter) {
    loop_.post([this, id, waiter] { served(id, waiter); });
  };
}

void RemoteRuns::run_requests(Client& session, const SessionFacts& facts, const Job& job,
                              Attempt* attempt) {
  Executor& executor = node_.context.executor;
  const Outbox::Run& run = job.run;
  // Read now, since the job may be away later.
  const size_t earlier_bytes = job.progress.replies.size();
  const Attempts attempts = job.progress.attempts;
  prepare(session, facts, run);
  if (!facts.watched.empty() && !watches_hold(session, facts, attempt)) {
    executor.end_multi(session);
    session.out.clear();
    // WATCH itself waits for the disk if a client that waits in its slot needs a value.
    if (session.awaits_disk) {
      attempt->ran = Ran::kAwaitsDisk;
    } else {
      session.reply.null_array();
    }
    return;
  }
  // proto-max-bulk-len is a matter of the client's node.
  const RequestLimits limits;
  RequestParser& parser = session.parser;
  std::string_view requests = run.command;
  const int64_t began_ms = unix_time_ms();
  for (int64_t now_ms = began_ms; !requests.empty(); now_ms = unix_time_ms()) {
    if (now_ms - began_ms > kRunMs && !facts.is_transaction && !session.in_multi) {
      attempt->ran = Ran::kOutOfTime;
      return;
    }
    if (facts.is_transaction) {
      session.out.clear();
      // They are those of its EXEC, and each command before that would reset them.
      session.attempts = attempts;
    }
    if (parser.parse(requests, limits) != RequestParser::Status::kRequest) {
      session.reply.error("ERR the forwarded request cannot be read");
      parser = {};
      break;
    }
    const size_t replied = session.out.size();
    session.reply.set_bytes_max(replied + kReplyBytesMax);
    if (attempt->is_late || earlier_bytes + replied > kRunReplyBytesMax) {
      session.reply.error(attempt->is_late ? kTooLate : kTooManyReplies);
    } else if (!parser.args().empty()) {
      if (run.leader_states != nullptr && !attempt->progress.uses_any_key) {
        attempt->progress.uses_any_key = may_use_any_key(executor.commands(), parser.args());
      }
      run_command(session, parser.args(), now_ms, attempt);
    }
    if (session.reply.take_cut()) [[unlikely]] {
      session.out.truncate(replied);
      session.reply.error(
          "ERR the reply is too large for another node to tell; what the command wrote stays");
    }
    requests.remove_prefix(parser.size());
    parser.next();
    if (parser.memory_bytes() > kParserBytesMax) parser = {};
    if (session.waiter != nullptr) {
      attempt->ran = Ran::kBlocked;
      return;
    }
    if (session.awaits_disk) {
      // Nothing of a transaction runs before its EXEC: all of it is queued again.
      executor.end_multi(session);
      session.out.truncate(facts.is_transaction ? 0 : replied);
      attempt->ran = Ran::kAwaitsDisk;
      return;
    }
    if (!facts.is_transaction) attempt->ran_bytes = run.command.size() - requests.size();
  }
  // The session serves all peers, whatever one of them has left unfinished.
  if (facts.is_transaction || session.in_multi || session.owns_locks) executor.end_multi(session);
}

void RemoteRuns::run_command(Client& session, Args args, int64_t now_ms, Attempt* attempt) {
  if (attempt->has_loop) [[likely]] {
    attempt->has_loop = thread_.run_for_lane(session, args, now_ms);
  } else {
    node_.context.executor.run(session, args, session.reply, now_ms);
  }
}

// Watches the keys first, and then checks that their versions are unchanged: so one of the two
// notices any change in between.
bool RemoteRuns::watches_hold(Client& session, const SessionFacts& facts, Attempt* attempt) {
  for (const WatchedVersion& watched : facts.watched) {
    session.db = watched.db;
    std::array<std::string_view, 2> args = {"WATCH", watched.key};
    run_command(session, args, unix_time_ms(), attempt);
    if (session.out.view() != "+OK\r\n" || !is_unchanged(watched)) return false;
    session.out.clear();
  }
  session.db = facts.db;
  return true;
}

// See RING WATCH in commands/ring_commands.cc.
bool RemoteRuns::is_unchanged(const WatchedVersion& watched) {
  if (watched.version == Version{}) return true;
  const uint64_t elections = elections_of(node_.ring.view()->leaders);
  if (node_.held_watches.holds(watched.db, watched.key, watched.version, elections)) return true;
  if (!node_.has_versions()) return false;
  const RequestKey key{watched.db, watched.key, node_.context.keyspace.hash(watched.key).token};
  return store_.keys.version(key, false).low == watched.version.low &&
         store_.keys.latest(key) <= watched.version.high;
}

}  // namespace dyno
