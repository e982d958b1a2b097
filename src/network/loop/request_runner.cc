// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/request_runner.h"

#include <optional>
#include <vector>

#include "engine/base/error_counts.h"
#include "engine/base/system_clock.h"
#include "engine/execution/command_names.h"
#include "protocol/check.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/clients/long_commands.h"
#include "src/clients/sentinel_port.h"
#include "src/network/loop/ring_handoff.h"
#include "src/peers/serving/request_text.h"
#include "src/peers/store/written_frames.h"
#include "src/stats/slow_log.h"
#include "src/storage/log/write_log.h"

namespace dyno {
namespace {

// Time for serving in a turn, before the sockets are looked at again.
constexpr int64_t kServeBudgetUs = 500;

// A browser that was tricked into posting to this port: none of what follows may run.
bool is_http(std::string_view word) {
  return word.size() >= 4 && (word[0] | 32) >= 'h' &&
         (is_word(word, "POST") || is_word(word, "Host:"));
}

// For a request that has just run here.
[[gnu::cold]] void log_large(const NetworkContext& context, const Client& client, Args args,
                             size_t request_bytes, size_t reply_bytes) {
  const CommandSpec* spec = client.last_command;
  if (client.awaits_disk || spec == nullptr) return;
  if ((spec->flags & kNoSlowlog) != 0 && spec->name != "EXEC") return;
  const Limits& limits = context.executor.limits();
  const auto add = [&](SlowLog& log, size_t bytes, int64_t threshold, int64_t kept) {
    if (!LargeCommands::reaches(bytes, threshold)) return;
    log.add(static_cast<int64_t>(bytes), SlowLog::shortened(without_passwords(args)),
            client.facts.address, client.name.substr(0, SlowLog::kNameBytesMax), kept);
  };
  add(context.large_commands.requests, request_bytes, limits.large_request_bytes,
      limits.large_request_entries);
  add(context.large_commands.replies, reply_bytes, limits.large_reply_bytes,
      limits.large_reply_entries);
}

// CLIENT REPLY OFF or SKIP.
void apply_reply_mode(Client& client) {
  client.out.truncate(client.reply_begun);
  client.out.append(client.confirmations.view());
  client.confirmations.clear();
  // The reply of a blocking command is still to come.
  const bool is_over = client.waiter == nullptr;
  if (client.reply_mode == ReplyMode::kSkipThis && is_over) client.reply_mode = ReplyMode::kOn;
  if (client.reply_mode == ReplyMode::kSkipNext) client.reply_mode = ReplyMode::kSkipThis;
}

}  // namespace

void RequestRunner::join_ring(RingHandoff& ring, std::function<void()> publish_written) {
  ring_ = &ring;
  publish_written_ = std::move(publish_written);
  has_disk_or_ring_ = true;
}

void RequestRunner::serve() {
  RunQueue& queue = parts_.queue;
  queue.begin_serving();
  // That was on behalf of other nodes.
  parts_.durable.skip_written();
  for (Client* client : queue.serving()) {
    if (!client->is_gone) client->last_use_ms = parts_.now_ms;
  }
  // Serves in rounds until no client has a complete request left. Each round takes at most one
  // batch from a client, so that a long pipeline does not make others wait for its end. Clients
  // that arrive meanwhile wait no longer than the budget; what is left is served first in the next
  // turn.
  int64_t end_us = monotonic_us() + kServeBudgetUs;
  bool is_late = false;
  std::vector<Client*> left(queue.serving().begin(), queue.serving().end());
  while (!left.empty()) {
    std::vector<Client*> more;
    size_t next = 0;
    while (next < left.size() && !is_late) {
      Client& client = *left[next++];
      if (client.closing != CloseReason::kNone) continue;
      const bool has_more = parse(client);
      if (parts_.batch.is_full()) {
        run_batch();
        is_late = monotonic_us() >= end_us;
      }
      bool ended = client.closing != CloseReason::kNone || client.protocol_failed;
      if (!ended && has_more && may_run(client)) more.push_back(&client);
    }
    run_batch();
    if (is_late) {
      left.erase(left.begin(), left.begin() + static_cast<ptrdiff_t>(next));
      left.insert(left.end(), more.begin(), more.end());
      for (Client* client : left) {
        if (client->closing == CloseReason::kNone) queue.schedule(*client);
      }
      break;
    }
    left.swap(more);
  }
  for (Client* client : queue.serving()) {
    if (client->closing != CloseReason::kNone) continue;
    if (is_of_ring()) client->pending.end_batch();
    parts_.sockets.end_turn(*client, /*may_defer=*/true);
  }
  queue.end_serving();
}

bool RequestRunner::parse(Client& client) {
  if (!may_run(client) || client.protocol_failed) return false;
  const NetworkContext& context = parts_.context;
  // A password was required when the client connected, but is not any more.
  if (!client.authenticated && !context.acl.requires_password()) client.authenticated = true;
  RequestLimits limits;
  limits.bulk_bytes_max = context.executor.limits().bulk_bytes_max;
  limits.authenticated = client.authenticated && !client.is_at_sentinel_port;
  const int64_t reply_max =
      parts_.limits.output_limit(client).bytes_hard.load(std::memory_order_relaxed);
  // Even without a limit, a reply that the machine cannot hold is too much.
  const int64_t machine_max = context.executor.limits().machine_bytes / 2;
  client.reply.set_bytes_max(static_cast<size_t>(reply_max == 0 ? machine_max : reply_max));
  return parts_.batch.parse(client, limits);
}

void RequestRunner::run_batch() {
  RequestBatch& batch = parts_.batch;
  batch.prefetch();
  for (const ParsedRequest& request : batch.requests()) {
    Client& client = *request.client;
    if (client.closing != CloseReason::kNone) continue;
    if (may_run(client)) {
      run_request(request);
    } else if (client.awaits_disk && client.paused && request.arg_count != 0) {
      parts_.disk.ask_ahead(client, batch.args(request));
    }
  }
  batch.clear();
}

// Takes the request by value: if the loop is taken over meanwhile, the batch is gone.
void RequestRunner::run_request(ParsedRequest request) {
  const NetworkContext& context = parts_.context;
  Client& client = *request.client;
  const Args args = parts_.batch.args(request);
  if (!args.empty() && is_http(args[0])) [[unlikely]] {
    context.client_log.log_http(client);
    return parts_.sockets.close(client, CloseReason::kProtocol);
  }
  if (client.out.size() > BufferLimits::kUnsentBytesMax && parts_.limits.is_ahead_of_reader(client))
      [[unlikely]] {
    client.awaits_reader = true;
    return;
  }
  if (args.empty()) [[unlikely]] {
    client.in.consume(request.size);
    client.parsed -= request.size;
    return;
  }
  if (command_names.has_changes() && !client.is_internal) [[unlikely]] {
    if (is_unknown_by_name(request, args)) return;
  }
  if (client.purpose != Purpose::kAny) [[unlikely]]
    note_purpose(client, context.executor.commands().find(args));
  if (client.is_at_sentinel_port) [[unlikely]]
    return run_as_sentinel(request, args);
  if (!client.share.is_free()) [[unlikely]] {
    if (is_throttled(request, args)) return;
  }
  if (context.replica_mode.get() != ReplicaMode::State::kOff) [[unlikely]] {
    if (is_stopped_by(parts_.rules.as_replica(client, args), request)) return;
  }
  if (context.pause.holds_back(client, args)) [[unlikely]]
    return parts_.queue.postpone(client);
  if (LongCommands::are_crowded() && may_take_long(context.executor, args, client.in_multi))
      [[unlikely]]
    return parts_.queue.pause(client);
  if ((client.subscribed || client.monitor) && parts_.pushes.pauses_listener(client, args))
      [[unlikely]]
    return;
  if (context.config.ring.demands_replicas()) [[unlikely]] {
    if (is_stopped_by(parts_.rules.by_replica_minimum(client, args), request)) return;
  }
  if (has_disk_or_ring_) [[unlikely]] {
    if (is_for_disk_or_ring(request, args)) return;
  }
  execute(request, args);
  if (!client.awaits_disk) [[likely]]
    client.parsed -= request.size;
  end_request(client, request.size);
}

// Neither a pause, the disk nor the ring holds these requests back.
void RequestRunner::run_as_sentinel(const ParsedRequest& request, Args args) {
  const CommandSpec* spec = parts_.context.executor.commands().find(args);
  if (spec == nullptr || !is_for_sentinel_port(*spec))
    return refuse(request, unknown_command(args));
  Client& client = *request.client;
  execute(request, args);
  client.parsed -= request.size;
  end_request(client, request.size);
}

// Otherwise the request gets its command's true name.
bool RequestRunner::is_unknown_by_name(ParsedRequest& request, Args args) {
  const std::optional<std::string_view> name = command_names.true_name(args[0]);
  name ? parts_.batch.rename(request, *name) : refuse(request, unknown_command(args));
  return !name;
}

bool RequestRunner::is_throttled(const ParsedRequest& request, Args args) {
  const auto outcome = parts_.throttle.admit(*request.client, args, monotonic_us());
  if (outcome == UserThrottle::Outcome::kTooManyConnections) {
    request.client->close_after_reply = true;
    refuse(request, kTooManyOfUser);
  }
  return outcome != UserThrottle::Outcome::kRuns;
}

bool RequestRunner::is_stopped_by(const Ruling& ruling, const ParsedRequest& request) {
  if (ruling.kind == Ruling::kWaits) parts_.queue.pause(*request.client);
  if (ruling.kind == Ruling::kRefused) {
    parts_.context.executor.observer()->on_rejected(*ruling.spec);
    refuse(request, ruling.error);
  }
  return ruling.kind != Ruling::kRuns;
}

bool RequestRunner::is_for_disk_or_ring(const ParsedRequest& request, Args args) {
  Client& client = *request.client;
  const RequestRules& rules = parts_.rules;
  if (rules.holds_all() || (is_of_ring() && parts_.context.fence.holds())) {
    parts_.queue.pause(client);
    return true;
  }
  if (rules.is_dormant()) return is_stopped_by(rules.while_dormant(client, args), request);
  if (client.has_sent_all && rules.is_late_pop(client, args, monotonic_us())) {
    if (client.reply_mode == ReplyMode::kOn) {
      client.reply.error("TRYAGAIN nothing is popped for a client that has closed its connection");
    }
    client.close_after_reply = true;
    return true;
  }
  if (parts_.disk.has_disk() && parts_.disk.holds_back(client, args, request.size)) {
    parts_.queue.pause(client);
    return true;
  }
  if (!is_of_ring()) return false;
  if (client.resends.is_between_turns()) [[unlikely]] {
    if (is_held_for_switch(client, args)) return true;
  }
  const Take taken = ring_->take(request, args);
  if (taken == Take::kTaken && client.awaited_thread != nullptr) [[unlikely]]
    parts_.pushes.pause_publisher(client);
  return taken != Take::kHere;
}

bool RequestRunner::is_held_for_switch(Client& client, Args args) {
  if (client.resends.is_held() && client.has_sent_all) {
    // It has sent the requests to the new master.
    parts_.sockets.close(client, CloseReason::kPeerClosed);
    return true;
  }
  if (parts_.context.switch_hold.is_on() && !client.subscribed && !is_word(args[0], "SENTINEL")) {
    client.resends.hold_turn();
    parts_.queue.pause(client);
    return true;
  }
  client.resends.begin_turn();
  return false;
}

void RequestRunner::refuse(const ParsedRequest& request, std::string_view error) {
  Client& client = *request.client;
  client.reply_begun = client.out.size();
  client.led.is_on = false;
  // An earlier request may have waited here, and then gone to another node.
  client.awaits_disk = false;
  client.multi_failed |= client.in_multi;
  count_error(error);
  client.reply.error(error);
  client.parsed -= request.size;
  end_request(client, request.size);
}

void RequestRunner::execute(const ParsedRequest& request, Args args) {
  Client& client = *request.client;
  client.reply_begun = client.out.size();
  const NetworkContext& context = parts_.context;
  Executor& executor = context.executor;
  const Executor::Prefetch* prefetch = request.prefetched ? &request.prefetch : nullptr;
  const int64_t now_ms = parts_.now_ms;
  const uint64_t position = parts_.durable.position();
  const bool is_short = CommandTurn::is_short(args);
  // On a ring, the log of a group holds such replies back.
  const bool awaits_seen = parts_.durable.is_on() && !is_of_ring();
  // Earlier writes do not wait for a command that may take long.
  if (!is_short && is_of_ring() && !WrittenFrames::empty()) {
    const CommandSpec* spec = executor.commands().find(args);
    constexpr uint32_t kLong = kLocksAll | kLocksItself | kRunsScript | kMovableKeys;
    if (spec != nullptr && (spec->flags & kLong) != 0) publish_written_();
  }
  const CommandTurn::End end = parts_.turn.run(&client, is_short, [&] {
    // The scope ends before the turn, after which the client may be another thread's.
    const WrittenFrames::AsLeader scope(client.led.messages, client.led.commit_wait_if_on());
    executor.run(client, args, client.reply, now_ms, prefetch);
    // Its own write is behind all that it has seen.
    if (awaits_seen && !client.awaits_disk && WriteLog::position_of_thread() == position) {
      parts_.durable.note_seen(client, args, prefetch == nullptr ? nullptr : &prefetch->hash);
    }
    const size_t reply_bytes = client.out.size() - client.reply_begun;
    if (LargeCommands::reaches(request.size, executor.limits().large_request_bytes) ||
        LargeCommands::reaches(reply_bytes, executor.limits().large_reply_bytes)) [[unlikely]] {
      log_large(context, client, args, request.size, reply_bytes);
    }
  });
  if (end == CommandTurn::End::kBrief) [[likely]]
    return;
  if (end == CommandTurn::End::kTakenOver) [[unlikely]]
    parts_.leave_loop({client.id, request.size, position != WriteLog::position_of_thread()});
  DYNO_CHECK(end == CommandTurn::End::kKept);
  // Deadlines that the next command sets count from when it runs.
  parts_.now_ms = unix_time_ms();
}

void RequestRunner::end_request(Client& client, size_t size) {
  if (client.awaits_disk) [[unlikely]]
    return parts_.disk.pause(client, size);
  client.consume_request(size);
  after_command(client);
}

void RequestRunner::after_command(Client& client) {
  if (client.reply.take_cut() && client.reply_mode == ReplyMode::kOn) [[unlikely]] {
    parts_.context.client_log.log_limit(client, "output buffer",
                                        parts_.limits.output_limit(client).bytes_hard.load());
    return parts_.sockets.close(client, CloseReason::kOutputLimit);
  }
  if (client.reply_mode != ReplyMode::kOn) [[unlikely]]
    apply_reply_mode(client);
  if (client.waiter != nullptr) [[unlikely]]
    parts_.blocked.add(client);
  if (kHasReplication && has_disk_or_ring_) [[unlikely]] {
    if (parts_.durable.is_on()) parts_.durable.note_written(client);
    if (is_of_ring()) ring_->place_reply(client);
  }
  if (client.awaited_thread != nullptr) [[unlikely]]
    parts_.pushes.pause_publisher(client);
  if (client.out.size() <= BufferLimits::kFlushBytes) [[likely]]
    return;
  parts_.sockets.flush(client);
  // The rest of the pipeline may ask for as much again, many times.
  if (client.closing == CloseReason::kNone) parts_.sockets.close_if_over_limits(client);
}

void RequestRunner::leave_behind(Client& client) {
  client.detached = true;
  client.held_args = parts_.batch.abandon();
  parts_.sockets.leave_loop(client);
  // The turn of these clients was cut short anywhere between reading and the last reply.
  for (Client* other : parts_.queue.serving()) {
    if (other == &client || other->closing != CloseReason::kNone) continue;
    if (other->parsed != 0) forget_parsed(*other);
    parts_.queue.schedule(*other);
  }
  parts_.queue.end_serving();
}

void RequestRunner::take_back(Client& client, const LongCommand& command) {
  DYNO_CHECK(client.detached);
  client.detached = false;
  client.held_args.clear();
  client.held_args.shrink_to_fit();
  forget_parsed(client);
  client.waits_for_write = false;
  // The command ran on another thread.
  if (command.is_logged && !DurableReplies::awaits_commit(client))
    parts_.durable.hold_for_others(client);
  parts_.durable.skip_written();
  if (!client.is_gone) parts_.sockets.enter_loop(client);
  end_request(client, command.size);
  const auto deferred = std::exchange(client.deferred, {});
  parts_.queue.schedule(client);
  for (const auto& act : deferred) {
    if (client.closing == CloseReason::kNone) act(client);
  }
}

}  // namespace dyno
