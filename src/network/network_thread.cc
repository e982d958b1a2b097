// SPDX-License-Identifier: Apache-2.0
#include "src/network/network_thread.h"

#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "engine/base/error_counts.h"
#include "engine/base/system_clock.h"
#include "engine/execution/blocking.h"
#include "engine/execution/command_names.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/memory/memory.h"
#include "engine/types/shared/element_prefetch.h"
#include "protocol/words.h"
#include "src/clients/long_commands.h"
#include "src/clients/sentinel_port.h"
#include "src/clients/tracking.h"
#include "src/network/client_placement.h"
#include "src/peers/lane_driver.h"
#include "src/peers/members/catalog_keeper.h"
#include "src/peers/news/client_news.h"
#include "src/peers/ring_node.h"
#include "src/peers/serving/request_text.h"
#include "src/peers/store/written_frames.h"
#include "src/routing/ring_gate.h"
#include "src/stats/command_stats.h"
#include "src/storage/disk_tier.h"
#include "src/storage/spill.h"
#include "src/storage/storage.h"
#include "src/storage/write_log.h"

namespace dyno {
namespace {

// A client's replies are written early when they exceed this, instead of piling up.
constexpr size_t kFlushBytes = 256 * 1024;
// See defers_replies(). On busy nodes, a round trip takes some milliseconds.
constexpr int64_t kDeferralUs = 5000;
// Sent to one client before the others have their turn.
constexpr size_t kSentBytesMax = 512 * 1024;
// Time per tick for freeing memory and for expired keys, before the sockets are looked at again.
constexpr int64_t kReclaimBudgetUs = 500;
constexpr int64_t kExpireBudgetUs = 500;
constexpr int64_t kVisitPeriodMs = 100;
constexpr int64_t kCompactionPeriodMs = 10;
constexpr int64_t kChoicePeriodMs = 100;  // For choosing the spans that compaction empties.

uint32_t share_begin(int index, int count) {
  return kSlotCount * static_cast<uint32_t>(index) / static_cast<uint32_t>(count);
}

// Commands with so short a name and so few arguments are never long: GET, SET, DEL and TTL of one
// key.
bool is_short(Args args) {
  return args[0].size() == 3 &&
         (args.size() == 2 || (args.size() == 3 && (args[0][0] | 32) == 's'));
}

// For figures that only one thread changes.
void add_to(std::atomic<int64_t>& figure, int64_t amount) {
  figure.store(figure.load(std::memory_order_relaxed) + amount, std::memory_order_relaxed);
}

// A browser that was tricked into posting to this port: none of what follows may run.
bool is_http(std::string_view word) {
  return word.size() >= 4 && (word[0] | 32) >= 'h' &&
         (is_word(word, "POST") || is_word(word, "Host:"));
}

// Of the commands that Redis allows while it loads.
bool needs_lane_or_data(const Client& client, const CommandSpec& spec) {
  if (spec.name == "EXEC") return !client.multi_failed && !client.queue.empty();
  if (spec.name.starts_with("RING")) return spec.name != "RING|STATUS" && spec.name != "RING|TASKS";
  return spec.keys.first != 0 || spec.name.starts_with("DEBUG") || spec.name == "PUBLISH" ||
         spec.name.starts_with("PUBSUB");
}

}  // namespace

NetworkThread::NetworkThread(const NetworkContext& context, const ClientPlacement* placement,
                             int index, int count)
    : context_(context),
      placement_(placement),
      index_(index),
      count_(count),
      begin_slot_(share_begin(index, count)),
      end_slot_(share_begin(index + 1, count)),
      compactor_(context.executor.keyspace(), begin_slot_, end_slot_),
      clock_sweep_(context.executor.keyspace(), begin_slot_, end_slot_) {
  batch_.reserve(kBatchMax);
}

NetworkThread::~NetworkThread() = default;

void NetworkThread::join_ring(RingNode& node) {
  lane_ = node.make_lane(*this, loop_);
  gate_ = std::make_unique<RingGate>(node, node.replica(), context_.executor, context_.config,
                                     lane_->lane(), *this, &node.locks(), &context_.search);
  lane_->set_gate(*gate_);
  if (index_ == 0) busy_signal_.store(&lane_->busy_signal());
  news_ = &node.client_news();
  catalog_ = node.catalog();
  has_disk_or_ring_ = is_dormant_ = true;
}

void NetworkThread::wake() {
  loop_.post([this] {
    is_dormant_ = false;
    lane_->wake();
    resume_all();
  });
}

void NetworkThread::release_clients() {
  loop_.post([this] {
    holds_clients_ = false;
    resume_all();
  });
}

bool NetworkThread::has_long_command() const {
  return std::ranges::any_of(clients_, [](const auto& each) { return each.second->detached; });
}

void NetworkThread::join_disks(const DiskTier& disks) {
  replica_ = disks.replica();
  storage_ = disks.storage();
  spill_ = disks.spill();
  has_disk_or_ring_ |= spill_ != nullptr;
}

void NetworkThread::drive(uint64_t taken_turn) {
  if (taken_turn != 0 && !take_over(taken_turn)) return;
  try {
    loop_.run([this](std::span<const EventLoop::Ready> ready) { on_ready(ready); },
              [this](int64_t now_ms) { return on_tick(now_ms); });
  } catch (const TakenOver&) {
    // Another thread drives the loop; this one has handed back the client that it still owned.
  }
}

void NetworkThread::end() {
  // Clients get the replies that are already written, then the connection ends. Replies to writes
  // that did not reach the disk are dropped.
  while (!clients_.empty()) {
    Client& client = *clients_.begin()->second;
    if (client.detached) hold_for_others(client);
    if (storage_ == nullptr || client.held_until <= storage_->safe()) {
      [[maybe_unused]] bool open = client.send(SIZE_MAX);
    }
    close(client, CloseReason::kAsked);
  }
  closed_.clear();
}

void NetworkThread::hand_over_pending(uint64_t id) {
  Client* client = find_client(id);
  if (client != nullptr) when_back(*client, [this](Client& back) { hand_over(back); });
}

void NetworkThread::hand_over(Client& client) {
  const bool has_batch = client.pending.hand_over(&client.out);
  if (client.parked && client.pending.size() <= client.parked_until) {
    client.parked = client.waits_on_ring = false;
    end_ring_pop(client);
    schedule(client);
  }
  after_requests(client, /*may_defer=*/!has_batch);
}

bool NetworkThread::defers_replies(Client& client) {
  const bool awaits_value = client.paused && client.awaits_disk;
  const bool awaits_nodes = kHasReplication && !client.pending.empty() && !client.waits_on_ring;
  if (!awaits_value && !awaits_nodes) [[likely]]
    return false;
  if (client.out.empty() || client.subscribed || client.monitor) return false;
  // What was never offered to the client must not count against its limits.
  const OutputLimit& limit = output_limit(client);
  for (const int64_t bytes_max :
       {int64_t{kFlushBytes}, limit.bytes_hard.load(), limit.bytes_soft.load()}) {
    if (bytes_max != 0 && std::cmp_greater(client.out.size(), bytes_max)) return false;
  }
  if (client.replies_due_us == 0) {
    client.replies_due_us = monotonic_us() + kDeferralUs;
    deferrals_.push_back({client.id, client.replies_due_us});
  }
  return true;
}

int64_t NetworkThread::send_deferred() {
  if (deferrals_.empty()) return INT64_MAX;
  for (const int64_t now_us = monotonic_us(); !deferrals_.empty(); deferrals_.pop_front()) {
    const int64_t due_us = deferrals_.front().due_us;
    if (due_us > now_us) return (due_us - now_us) / 1000 + 1;
    Client* client = find_client(deferrals_.front().client);
    if (client == nullptr) continue;
    when_back(*client, [this, due_us](Client& back) {
      if (back.replies_due_us == due_us) after_requests(back);
    });
  }
  return INT64_MAX;
}

void NetworkThread::schedule(Client& client) {
  if (client.scheduled) return;
  client.scheduled = true;
  scheduled_.push_back(&client);
}

void NetworkThread::on_ready(std::span<const EventLoop::Ready> ready) {
  for (const EventLoop::Ready& each : ready) {
    if (kHasReplication && !each.member->is_client) [[unlikely]] {
      lane_->on_ready(static_cast<PeerLink&>(*each.member), each.events);
      continue;
    }
    Client& client = static_cast<Client&>(*each.member);
    if (client.closing != CloseReason::kNone) continue;
    if (each.events & EPOLLOUT) {
      flush(client);
      if (client.is_done()) close(client, CloseReason::kPeerClosed);
    }
    if (client.closing != CloseReason::kNone || client.is_gone) continue;
    // A client with requests left over from the last turn is read when those have run.
    if (!client.scheduled && (each.events & (EPOLLIN | EPOLLHUP | EPOLLERR))) {
      add_to(stats_.reads, 1);
      const bool is_gone = (each.events & (EPOLLHUP | EPOLLERR)) != 0;
      if (!client.receive()) {
        is_gone || !client.has_sent_all ? lose(client) : end_input(client);
      } else if (over_query_limit(client)) {
        close(client, CloseReason::kQueryLimit);
      } else {
        schedule(client);
      }
    }
  }
}

int NetworkThread::on_tick(int64_t now_ms) {
  // When the clock is set back, everything is due at once.
  if (now_ms < now_ms_)
    next_visit_ms_ = next_expiry_ms_ = next_compaction_ms_ = next_choice_ms_ = 0;
  now_ms_ = now_ms;
  time_out_waiters(now_ms);
  context_.executor.clear_departed();
  if (!scheduled_.empty()) {
    serving_.swap(scheduled_);
    serve();
    serving_.clear();
    now_ms = now_ms_;
  }
  closed_.clear();
  if (is_dormant_) [[unlikely]]
    return scheduled_.empty() ? static_cast<int>(kVisitPeriodMs) : 0;
  if (now_ms >= next_visit_ms_) {
    visit_clients(now_ms);
    if (storage_ != nullptr) storage_->log().look_at_time();
    memory::return_idle();
    next_visit_ms_ = now_ms + kVisitPeriodMs;
  }
  if (now_ms >= next_compaction_ms_) {
    if (index_ == 0 && now_ms >= next_choice_ms_) {
      Compactor::choose();
      next_choice_ms_ = now_ms + kChoicePeriodMs;
    }
    compactor_.run(replica_);
    clock_sweep_.run(context_.executor.limits(), now_ms);
    // When processors are scarce, all threads together spend no more on it than the threads in use
    // would.
    const size_t idle = static_cast<size_t>(count_) - threads_in_use();
    next_compaction_ms_ = now_ms + kCompactionPeriodMs * static_cast<int64_t>(1 + idle);
  }
  bool busy = context_.executor.keyspace().reclaimer().keep_up(kReclaimBudgetUs, &reclaimed_);
  if (now_ms >= next_expiry_ms_) busy |= expire(now_ms);
  if (is_of_ring()) lane_->turn();
  const int64_t deferred_ms = std::min(send_deferred(), resume_throttled());
  if (context_.chores.evict_on() || !scheduled_.empty()) return 0;
  if (busy) return 1;
  int64_t sleep_ms = std::min({next_visit_ms_ - now_ms, deferred_ms, int64_t{10}});
  if (!timeouts_.empty()) sleep_ms = std::min(sleep_ms, timeouts_.begin()->first + 1 - now_ms);
  if (is_of_ring()) sleep_ms = std::min(sleep_ms, lane_->sleep_ms());
  return static_cast<int>(std::max<int64_t>(sleep_ms, 0));
}

// A long turn may create more keys than the usual budget removes. So while work is left, it gets a
// third of the time.
bool NetworkThread::expire(int64_t now_ms) {
  constexpr int64_t kBudgetUsMax = 25'000;
  const int64_t earned_us = expiry_left_us_ == 0 ? 0 : (monotonic_us() - expiry_left_us_) / 2;
  const int64_t budget_us = std::clamp(earned_us, kExpireBudgetUs, kBudgetUsMax);
  const bool has_more = context_.chores.expire(begin_slot_, end_slot_, now_ms, budget_us);
  expiry_left_us_ = has_more ? monotonic_us() : 0;
  next_expiry_ms_ = now_ms + (has_more ? 1 : 10);
  if (has_more) add_to(stats_.hurried_expiries, 1);
  return has_more;
}

bool NetworkThread::may_run(const Client& client) const {
  return client.waiter == nullptr && !client.paused && !client.parked && !client.awaits_reader &&
         !client.close_after_reply;
}

// Takes the request by value: if the loop is taken over meanwhile, the batch is gone.
void NetworkThread::run_request(Request request) {
  Client& client = *request.client;
  Args args(batch_args_.data() + request.first_arg, request.arg_count);
  if (!args.empty() && is_http(args[0])) [[unlikely]] {
    context_.client_log.log_http(client);
    return close(client, CloseReason::kProtocol);
  }
  if (client.out.size() > kUnsentBytesMax && is_ahead_of_reader(client)) [[unlikely]] {
    client.awaits_reader = true;
    return;
  }
  if (command_names.has_changes() && !args.empty() && !client.is_internal) [[unlikely]] {
    if (!take_true_name(request, args)) return;
  }
  if (client.is_at_sentinel_port && !args.empty()) [[unlikely]]
    return run_as_sentinel(request, args);
  if (!client.share.is_free() && !args.empty()) [[unlikely]] {
    if (user_limits_take(request, args)) return;
  }
  if (context_.replica_mode.get() != ReplicaMode::State::kOff && !args.empty()) [[unlikely]] {
    if (replica_mode_takes(request, args)) return;
  }
  if (!args.empty() && context_.pause.holds_back(client, args)) [[unlikely]]
    return postpone(client);
  if (LongCommands::are_crowded() && !args.empty() &&
      may_take_long(context_.executor, args, client.in_multi)) [[unlikely]]
    return pause(client);
  if ((client.subscribed || client.monitor) && !args.empty() && awaits_messages(client, args))
      [[unlikely]]
    return;
  if (context_.config.ring.demands_replicas() && !args.empty()) [[unlikely]] {
    if (replica_minimum_takes(request, args)) return;
  }
  if (has_disk_or_ring_ && !args.empty()) [[unlikely]] {
    if (holds_clients_ || (is_of_ring() && context_.fence.holds())) return pause(client);
    if (is_dormant_) {
      if (dormancy_takes(request, args)) return;
    } else {
      if (client.has_sent_all && refuses_late_pop(client, args)) return;
      // There is a spill in either mode of storage.
      if (spill_ != nullptr && disk_holds_back(client, args, request.size)) return pause(client);
      if (is_of_ring() && ring_takes(request, args)) return;
    }
  }
  if (args.empty()) {
    client.in.consume(request.size);
    client.parsed -= request.size;
    return;
  }
  execute(request, args);
  if (!client.awaits_disk) [[likely]]
    client.parsed -= request.size;
  end_request(client, request.size);
}

// Neither a pause, the disk nor the ring holds these requests back.
void NetworkThread::run_as_sentinel(const Request& request, Args args) {
  const CommandSpec* spec = context_.executor.commands().find(args);
  if (spec == nullptr || !is_for_sentinel_port(*spec))
    return refuse(request, unknown_command(args));
  Client& client = *request.client;
  execute(request, args);
  client.parsed -= request.size;
  end_request(client, request.size);
}

bool NetworkThread::replica_minimum_takes(const Request& request, Args args) {
  Client& client = *request.client;
  if (client.is_internal || !client.authenticated || is_dormant_) return false;
  const CommandSpec* spec = context_.executor.commands().find(args);
  if (spec == nullptr || !spec->has_arity(args)) return false;
  const auto is_refused = [&](const CommandSpec& each, Args its_args) {
    return each.writes(its_args) && !(is_of_ring() && gate_->has_enough_replicas(each, its_args));
  };
  if (spec->name == "EXEC") {
    client.multi_failed |= std::ranges::any_of(client.queue, [&](const QueuedCommand& queued) {
      return is_refused(*queued.spec, queued.args);
    });
    return false;
  }
  if (!is_refused(*spec, args)) return false;
  refuse(request, *spec, "NOREPLICAS Not enough good replicas to write.");
  return true;
}

bool NetworkThread::dormancy_takes(const Request& request, Args args) {
  Client& client = *request.client;
  const CommandSpec* spec = context_.executor.commands().find(args);
  if (spec == nullptr || !spec->has_arity(args)) return false;
  if ((spec->flags & kLoading) != 0) {
    if (!client.authenticated || !needs_lane_or_data(client, *spec)) return false;
    pause(client);
    return true;
  }
  if (!client.authenticated) return false;
  refuse(request, *spec, kLoadingError);
  return true;
}

bool NetworkThread::replica_mode_takes(const Request& request, Args args) {
  const Client& client = *request.client;
  if (client.is_internal || !client.authenticated) return false;
  const CommandSpec* spec = context_.executor.commands().find(args);
  if (spec == nullptr || !spec->has_arity(args)) return false;
  if (context_.replica_mode.get() == ReplicaMode::State::kLoading) {
    if ((spec->flags & (kLoading | kAdmin)) != 0 && !spec->writes(args)) return false;
    refuse(request, *spec, kLoadingError);
  } else {
    if (!spec->writes(args) || !context_.config.import.read_only.load()) return false;
    refuse(request, *spec, "READONLY You can't write against a read only replica.");
  }
  return true;
}

void NetworkThread::refuse(const Request& request, const CommandSpec& spec,
                           std::string_view error) {
  context_.executor.observer()->on_rejected(spec);
  refuse(request, error);
}

bool NetworkThread::take_true_name(Request& request, Args args) {
  const std::optional<std::string_view> name = command_names.true_name(args[0]);
  if (!name) {
    refuse(request, unknown_command(args));
    return false;
  }
  request.is_renamed = *name != args[0];
  batch_args_[request.first_arg] = *name;
  return true;
}

void NetworkThread::refuse(const Request& request, std::string_view error) {
  Client& client = *request.client;
  client.reply_begun = client.out.size();
  client.led.is_on = false;
  client.multi_failed |= client.in_multi;
  count_error(error);
  client.reply.error(error);
  client.parsed -= request.size;
  end_request(client, request.size);
}

bool NetworkThread::ring_takes(const Request& request, Args args) {
  Client& client = *request.client;
  std::string_view bytes = client.in.view().substr(0, request.size);
  std::string with_true_name;
  if (request.is_renamed) [[unlikely]] {
    append_request(&with_true_name, {args.begin(), args.end()});
    bytes = with_true_name;
  }
  const KeyHash* hash = request.prefetched ? &request.prefetch.hash : nullptr;
  Tracking::ExecKeys queued;
  if (client.tracks_keys) [[unlikely]]
    queued = Tracking::keys_of_exec(client, args);
  const std::vector<std::string> written = context_.tracking.keys_to_write(client, args);
  ForwardedCommands::Queue transaction;
  if (client.in_multi) [[unlikely]]
    transaction = forwarded_.queue_of(client, args);
  switch (gate_->take(client, args, bytes, hash)) {
    case RingGate::Take::kHere:
      return false;
    case RingGate::Take::kParked:
      return true;
    case RingGate::Take::kTaken:
      break;
  }
  if (client.tracks_keys) [[unlikely]] {
    context_.tracking.note_read_elsewhere(client, args, queued, [&](std::string_view key) {
      return gate_->is_followed(client, key, news_->feeds());
    });
  }
  if (!written.empty()) [[unlikely]]
    context_.tracking.note_write_elsewhere(client, written);
  forwarded_.note_taken(client, args, bytes, std::move(transaction));
  client.consume_request(request.size);
  client.parsed -= request.size;
  if (client.awaited_thread != nullptr) [[unlikely]]
    await_delivery(client, *std::exchange(client.awaited_thread, nullptr));
  return true;
}

void NetworkThread::await_catalog(Client& client) {
  std::string reply(client.out.view().substr(client.reply_begun));
  client.out.truncate(client.reply_begun);
  const ReplyPlace place = make_place();
  place->silent = reply.empty();
  client.pending.add(place, false, {});
  hold_pipeline(client);
  // A node that lacks a script says so itself, the replies of a transaction must not be lost, and
  // a file that was written is this node's alone.
  const std::string_view name = client.last_command->name;
  const bool may_fail =
      name != "EXEC" && name != "SCRIPT|LOAD" && name != "ACL|SAVE" && name != "CONFIG|REWRITE";
  const auto settle = [this, may_fail, id = client.id, reply = std::move(reply),
                       weak = std::weak_ptr(place)](const std::string& trouble) {
    const ReplyPlace kept = weak.lock();
    if (kept == nullptr) return;
    const std::string error = "CLUSTERDOWN the change was made, but " + trouble;
    const bool fails = may_fail && !trouble.empty();
    if (fails) count_error(error);
    kept->settle(fails ? "-" + error + "\r\n" : reply);
    hand_over_pending(id);
  };
  catalog_->await(context_.config.ring.timeout_ms, [this, settle](std::string trouble) {
    loop_.post([settle, trouble = std::move(trouble)] { settle(trouble); });
  });
}

void NetworkThread::execute(const Request& request, Args args) {
  Client& client = *request.client;
  client.reply_begun = client.out.size();
  Executor& executor = context_.executor;
  const Executor::Prefetch* prefetch = request.prefetched ? &request.prefetch : nullptr;
  const int64_t now_ms = now_ms_;
  const uint64_t position = written_position_;
  uint64_t turn = turn_.load(std::memory_order_relaxed) + 1;
  running_ = &client;
  // The scope ends before the turn, after which the client may be another thread's.
  const auto run = [&] {
    const WrittenFrames::InTenures scope(client.led.messages, client.led.receipt_if_on());
    executor.run(client, args, client.reply, now_ms, prefetch);
  };
  if (is_short(args)) {
    // A short command skips the exchange in end_turn(), unless it has to wait for one that may be
    // long.
    SleepMark mark(&turn_, turn);
    run();
    if (!mark.is_set()) [[likely]]
      return;
    return end_turn(client, request.size, turn, position);
  }
  // Earlier writes do not wait for a command that may take long.
  if (is_of_ring() && !WrittenFrames::empty()) {
    const CommandSpec* spec = context_.executor.commands().find(args);
    constexpr uint32_t kLong = kLocksAll | kLocksItself | kRunsScript | kMovableKeys;
    if (spec != nullptr && (spec->flags & kLong) != 0) lane_->publish(WrittenFrames::take());
  }
  // From here to the exchange in end_turn() the loop's fields may belong to another thread.
  turn_.store(turn, std::memory_order_release);
  run();
  end_turn(client, request.size, turn, position);
}

// Follows a command that may have been long. Does not return if the loop was taken over.
void NetworkThread::end_turn(const Client& client, size_t size, uint64_t turn, uint64_t position) {
  if (turn_.compare_exchange_strong(turn, turn + 1, std::memory_order_acq_rel)) [[likely]] {
    // Deadlines that the next command sets count from when it runs.
    now_ms_ = unix_time_ms();
    return;
  }
  const bool is_logged = position != WriteLog::position_of_thread();
  leave_loop([this, id = client.id, size, written = WrittenFrames::take(), is_logged]() mutable {
    take_back(*clients_.at(id), size, std::move(written), is_logged);
  });
}

bool NetworkThread::run_for_lane(Client& session, Args args, int64_t now_ms) {
  uint64_t turn = turn_.load(std::memory_order_relaxed) + 1;
  running_ = nullptr;
  if (is_short(args)) {
    SleepMark mark(&turn_, turn);
    context_.executor.run(session, args, session.reply, now_ms);
    if (!mark.is_set()) return true;
  } else {
    turn_.store(turn, std::memory_order_release);
    context_.executor.run(session, args, session.reply, now_ms);
  }
  return turn_.compare_exchange_strong(turn, turn + 1, std::memory_order_acq_rel);
}

// Other replies may still have to arrive before these bytes.
void NetworkThread::put_in_order(Client& client, std::string_view bytes) {
  if (!kHasReplication || client.pending.empty()) return client.out.append(bytes);
  client.pending.add_ready(bytes);
}

void NetworkThread::after_command(Client& client) {
  if (client.reply.take_cut() && client.reply_mode == ReplyMode::kOn) [[unlikely]] {
    context_.client_log.log_limit(client, "output buffer", output_limit(client).bytes_hard.load());
    return close(client, CloseReason::kOutputLimit);
  }
  if (client.reply_mode != ReplyMode::kOn) [[unlikely]] {
    client.out.truncate(client.reply_begun);
    client.out.append(client.confirmations.view());
    client.confirmations.clear();
    // The reply of a blocking command is still to come.
    const bool is_over = client.waiter == nullptr;
    if (client.reply_mode == ReplyMode::kSkipThis && is_over) client.reply_mode = ReplyMode::kOn;
    if (client.reply_mode == ReplyMode::kSkipNext) client.reply_mode = ReplyMode::kSkipThis;
  }
  if (client.waiter != nullptr) [[unlikely]] {
    client.facts.set_waiter(client.waiter);
    stats_.blocked_clients.fetch_add(1, std::memory_order_relaxed);
    if (client.waiter->end_ms() != 0) timeouts_.insert({client.waiter->end_ms(), client.id});
  }
  if (kHasReplication && has_disk_or_ring_) [[unlikely]] {
    if (is_durable()) note_written(client);
    const bool is_held = client.led.is_on && gate_->hold_reply(client);
    if (std::exchange(client.has_changed_catalog, false) && !client.close_after_reply) {
      await_catalog(client);
    } else if (is_of_ring() && !is_held && !client.pending.empty()) {
      client.pending.add_ready(client.out.view().substr(client.reply_begun));
      client.out.truncate(client.reply_begun);
    }
  }
  if (client.awaited_thread != nullptr) [[unlikely]] {
    await_delivery(client, *std::exchange(client.awaited_thread, nullptr));
  }
  if (client.out.size() <= kFlushBytes) [[likely]]
    return;
  flush(client);
  // The rest of the pipeline may ask for as much again, many times.
  if (client.closing == CloseReason::kNone) (void)over_limits(client, now_ms_);
}

void NetworkThread::fail_protocol(Client& client, const std::string& error) {
  context_.stats.unknown();
  client.reply.error("ERR " + error);
  context_.client_log.log_protocol_error(client, error);
  client.close_after_reply = true;
  client.protocol_failed = false;
}

void NetworkThread::after_requests(Client& client, bool may_defer) {
  if (client.protocol_failed && may_run(client) && client.pending.empty()) {
    fail_protocol(client, client.parser.error());
  }
  if (!may_defer || !defers_replies(client)) flush(client);
  if (client.closing != CloseReason::kNone) return;
  if (client.close_after_reply && client.out.empty()) return close(client, CloseReason::kAsked);
  if (client.is_done() || (client.is_gone && client.waiter != nullptr))
    return close(client, CloseReason::kPeerClosed);
  if (over_limits(client, now_ms_)) return;
  limit_unread(client);
  client.publish();
  if (surplus_.clients != 0) [[unlikely]]
    give_away(client);
}

bool NetworkThread::over_query_limit(const Client& client) {
  auto query_max = context_.config.client.query_buffer_bytes_max.load(std::memory_order_relaxed);
  if (static_cast<int64_t>(client.in.size() + client.queue_bytes) <= query_max) return false;
  context_.client_log.log_limit(client, "query buffer", query_max);
  return true;
}

const OutputLimit& NetworkThread::output_limit(const Client& client) const {
  static constinit const OutputLimit kNone;
  if (client.is_transfer) [[unlikely]]
    return kNone;
  auto kind = client.subscribed ? ClientClass::kPubsub
              : client.monitor  ? ClientClass::kReplica
                                : ClientClass::kNormal;
  return context_.config.client.output_limits[static_cast<size_t>(kind)];
}

bool NetworkThread::over_limits(Client& client, int64_t now_ms) {
  if (over_query_limit(client)) {
    close(client, CloseReason::kQueryLimit);
    return true;
  }
  const OutputLimit& limit = output_limit(client);
  auto size = static_cast<int64_t>(client.out.size());
  int64_t hard = limit.bytes_hard.load(std::memory_order_relaxed);
  int64_t soft = limit.bytes_soft.load(std::memory_order_relaxed);
  bool over = hard != 0 && size > hard;
  if (soft != 0 && size > soft) {
    if (client.soft_limit_since_ms == 0) client.soft_limit_since_ms = now_ms;
    over |= now_ms - client.soft_limit_since_ms >
            1000 * limit.soft_seconds.load(std::memory_order_relaxed);
  } else {
    client.soft_limit_since_ms = 0;
  }
  // A client that has not logged in gets only errors and a greeting; this one does not read them.
  constexpr int64_t kStrangerBytesMax = int64_t{64} << 10;
  over |= !client.authenticated && size > kStrangerBytesMax;
  if (!over) return false;
  context_.client_log.log_limit(client, "output buffer", hard);
  close(client, CloseReason::kOutputLimit);
  return true;
}

void NetworkThread::flush(Client& client) {
  client.replies_due_us = 0;
  if (is_durable() && disk_holds_reply(client)) return;
  if (client.has_news && news_hold_output(client)) [[unlikely]]
    return;
  int64_t in_before = client.net_in;
  int64_t out_before = client.net_out;
  if (client.is_gone) client.out.clear();
  const bool open = client.is_gone || client.send(kSentBytesMax);
  if (client.net_out != out_before) {
    client.last_use_ms = now_ms_;
    add_to(stats_.writes, 1);
  }
  add_to(stats_.input_bytes, in_before);
  add_to(stats_.output_bytes, client.net_out - out_before);
  client.net_in = 0;
  client.share.note_sent(client.net_out - out_before);
  client.share.report();
  if (!open) return lose(client);
  if (client.awaits_reader && !is_ahead_of_reader(client)) [[unlikely]] {
    client.awaits_reader = false;
    schedule(client);
  }
  if (client.tracks_keys) [[unlikely]]
    context_.tracking.release(client);
  bool wants = client.wants_room();
  if (wants != client.waits_for_write) {
    client.waits_for_write = wants;
    watch_socket(client);
  }
  if (client.close_after_reply && client.out.empty() && client.parsed == 0) {
    close(client, CloseReason::kAsked);
  }
}

// A client that has only finished sending still gets its replies, but waits for no element.
void NetworkThread::end_input(Client& client) {
  if (client.replies_due_us != 0) flush(client);
  if (client.closing != CloseReason::kNone) return;
  if (!client.is_owed_replies()) return close(client, CloseReason::kPeerClosed);
  client.sent_all_us = monotonic_us();
  if (client.pops_on_ring) gate_->end_waiting(client);
  watch_socket(client);
}

bool NetworkThread::refuses_late_pop(Client& client, Args args) {
  constexpr uint32_t kPop = kBlocking | kWrite;
  const CommandSpec* spec = context_.executor.commands().find(args);
  if (spec == nullptr || (spec->flags & kPop) != kPop) return false;
  if (client.in_multi || !client.pending.empty()) return false;
  if (!client.is_gone && monotonic_us() - client.sent_all_us <= kLastPopsUs) return false;
  if (client.reply_mode == ReplyMode::kOn) {
    client.reply.error("TRYAGAIN nothing is popped for a client that has closed its connection");
  }
  client.close_after_reply = true;
  return true;
}

// The requests that have been read still run, as they would have if none had had to wait, but not
// for long: see visit_clients().
void NetworkThread::lose(Client& client) {
  const bool is_blocked = client.waits_on_ring || client.waiter != nullptr;
  if (client.in.empty() || is_blocked || !(client.scheduled || client.is_owed_replies())) {
    return close(client, CloseReason::kPeerClosed);
  }
  client.is_gone = client.has_sent_all = true;
  client.last_use_ms = now_ms_;
  client.out.clear();
  loop_.remove(client.facts.fd);
  if (std::exchange(client.awaits_reader, false)) schedule(client);
}

void NetworkThread::watch_socket(Client& client) {
  if (client.is_gone) return;
  uint32_t events = 0;
  if (!client.has_sent_all && !client.is_backed_up) events |= EPOLLIN;
  if (client.waits_for_write) events |= EPOLLOUT;
  loop_.modify(client.facts.fd, events, &client);
}

// Limits the input of clients whose requests wait for other nodes or for the disk.
void NetworkThread::limit_unread(Client& client) {
  constexpr size_t kWaitingBytesMax = size_t{1} << 20;
  const bool waits = (client.parked && !client.waits_on_ring) || client.paused;
  const bool is_backed_up = waits && client.in.size() > kWaitingBytesMax;
  if (std::exchange(client.is_backed_up, is_backed_up) != is_backed_up) watch_socket(client);
}

}  // namespace dyno
