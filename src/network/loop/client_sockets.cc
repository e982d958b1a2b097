// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/client_sockets.h"

#include <sys/ioctl.h>

#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/system_clock.h"
#include "src/clients/tracking.h"
#include "src/routing/ring_gate.h"
#include "src/stats/command_stats.h"

namespace dyno {
namespace {

// Sent to one client before the others have their turn.
constexpr size_t kSentBytesMax = 512 * 1024;
constexpr int64_t kQuietMs = 500;  // After this, a client's buffers are released.
// A client that has closed its sending side may be gone: its last replies wait no longer than this.
constexpr int64_t kLastRepliesMs = 10'000;

bool has_timed_out(const Client& client, int64_t now_ms, int64_t timeout_ms) {
  const bool waits = client.waiter != nullptr || client.paused || client.held;
  const bool may_time_out = !waits && !client.monitor && !client.subscribed &&
                            !client.is_transfer && client.pending.empty();
  const int64_t idle_ms = now_ms - client.last_use_ms;
  return (timeout_ms > 0 && may_time_out && idle_ms > timeout_ms) ||
         (client.has_sent_all && idle_ms > kLastRepliesMs) || client.is_late(now_ms);
}

}  // namespace

void ClientSockets::enter_loop(Client& client) {
  if (parts_.loop.add(client.facts.fd, EPOLLIN, &client)) return;
  parts_.context.log.write(
      LogLevel::kWarning,
      "a client is disconnected, since the system watches no further socket: see "
      "fs.epoll.max_user_watches");
  client.is_gone = client.has_sent_all = true;
  parts_.queue.schedule(client);
}

void ClientSockets::on_ready(Client& client, uint32_t events) {
  if (client.closing != CloseReason::kNone) return;
  if (events & EPOLLOUT) {
    flush(client);
    if (client.is_done()) close(client, CloseReason::kPeerClosed);
  }
  if (client.closing != CloseReason::kNone || client.is_gone) return;
  // A client with requests left over from the last turn is read when those have run.
  if (client.scheduled || (events & (EPOLLIN | EPOLLHUP | EPOLLERR)) == 0) return;
  NetworkStats::add(parts_.stats.reads, 1);
  const bool is_gone = (events & (EPOLLHUP | EPOLLERR)) != 0;
  if (!client.receive()) {
    is_gone || !client.has_sent_all ? lose(client) : end_input(client);
  } else if (parts_.limits.is_over_query_limit(client)) {
    close(client, CloseReason::kQueryLimit);
  } else {
    parts_.queue.schedule(client);
  }
}

void ClientSockets::flush(Client& client) {
  client.replies_due_us = 0;
  if (parts_.durable.is_on() && parts_.durable.holds(client)) return;
  if (client.has_news && parts_.awaits_nodes(client)) [[unlikely]]
    return;
  int64_t in_before = client.net_in;
  int64_t out_before = client.net_out;
  if (client.is_gone) client.out.clear();
  if (client.resends.is_on()) [[unlikely]]
    client.resends.guard_first_reply(&client.out, client.is_answered());
  const bool open = client.is_gone || client.send(kSentBytesMax);
  if (client.resends.is_on() && client.out.empty() && client.is_answered()) [[unlikely]]
    client.resends.end_turn();
  NetworkStats& stats = parts_.stats;
  if (client.net_out != out_before) {
    client.last_use_ms = parts_.now_ms;
    NetworkStats::add(stats.writes, 1);
  }
  if (!client.is_internal) [[likely]] {
    NetworkStats::add(stats.input_bytes, in_before);
    NetworkStats::add(stats.output_bytes, client.net_out - out_before);
  }
  client.net_in = 0;
  client.share.note_sent(client.net_out - out_before);
  client.share.report();
  if (!open) return lose(client);
  if (client.awaits_reader && !parts_.limits.is_ahead_of_reader(client)) [[unlikely]] {
    client.awaits_reader = false;
    parts_.queue.schedule(client);
  }
  if (client.tracks_keys) [[unlikely]]
    parts_.context.tracking.release(client);
  bool wants = client.wants_room();
  if (wants != client.waits_for_write) {
    client.waits_for_write = wants;
    watch(client);
  }
  if (client.close_after_reply && client.out.empty() && client.parsed == 0) {
    close(client, CloseReason::kAsked);
  }
}

void ClientSockets::end_turn(Client& client, bool may_defer) {
  if (client.protocol_failed && may_run(client) && client.pending.empty()) fail_protocol(client);
  if (!may_defer || !defers_replies(client)) flush(client);
  if (client.closing != CloseReason::kNone) return;
  if (client.close_after_reply && client.out.empty()) return close(client, CloseReason::kAsked);
  if (client.is_done() || (client.is_gone && client.waiter != nullptr))
    return close(client, CloseReason::kPeerClosed);
  if (close_if_over_limits(client)) return;
  limit_unread(client);
  client.publish();
  if (parts_.clients.has_surplus()) [[unlikely]]
    parts_.give_away(client);
}

void ClientSockets::fail_protocol(Client& client) {
  const std::string& error = client.parser.error();
  parts_.context.stats.unknown();
  client.reply.error("ERR " + error);
  parts_.context.client_log.log_protocol_error(client, error);
  client.close_after_reply = true;
  client.protocol_failed = false;
}

bool ClientSockets::defers_replies(Client& client) {
  if (!DeferredReplies::is_worthwhile(client)) [[likely]]
    return false;
  if (!parts_.limits.may_keep_output(client)) return false;
  if (client.replies_due_us == 0) deferred_.add(client, monotonic_us());
  return true;
}

int64_t ClientSockets::send_deferred() {
  if (deferred_.empty()) return INT64_MAX;
  const int64_t now_us = monotonic_us();
  while (const auto due = deferred_.take_due(now_us)) {
    parts_.clients.when_back(due->client, [this, due_us = due->due_us](Client& client) {
      if (client.replies_due_us == due_us) end_turn(client);
    });
  }
  return deferred_.sleep_ms(now_us);
}

void ClientSockets::send_durable() {
  for (Client* client : parts_.durable.take_held()) {
    client->held = false;
    // A client whose command runs elsewhere is not this thread's; it is checked when it comes back.
    if (client->closing == CloseReason::kNone && !client->detached) end_turn(*client);
  }
}

// What the kernel still has counts, too: closing a socket with unread requests discards it.
bool ClientSockets::has_delivered() const {
  return std::ranges::all_of(parts_.clients.all(), [](const auto& entry) {
    const Client& client = *entry.second;
    if (client.detached || client.is_gone) return true;
    int unsent = 0;
    if (!client.facts.unix_socket && ::ioctl(client.facts.fd, TIOCOUTQ, &unsent) != 0) return true;
    return client.out.empty() && unsent == 0;
  });
}

void ClientSockets::close(Client& client, CloseReason reason) {
  if (client.closing != CloseReason::kNone) return;
  client.closing = reason;
  if (client.tls != nullptr) [[unlikely]]
    parts_.context.client_log.note_end_of_tls(client);
  parts_.end_session(client);
  leave_loop(client);
  parts_.queue.forget(client);
  parts_.durable.forget(client);
  if (client.is_internal) parts_.stats.internal_clients.fetch_sub(1, std::memory_order_relaxed);
  parts_.clients.retire(client);
  parts_.stats.clients.fetch_sub(1, std::memory_order_relaxed);
}

bool ClientSockets::close_if_over_limits(Client& client, int64_t now_ms) {
  const CloseReason reason = parts_.limits.breach(client, now_ms);
  if (reason == CloseReason::kNone) return false;
  close(client, reason);
  return true;
}

void ClientSockets::visit(int64_t now_ms) {
  const int64_t timeout_ms =
      1000 * parts_.context.config.client.timeout_s.load(std::memory_order_relaxed);
  int64_t memory = 0;
  std::vector<Client*> idle;
  for (const auto& [id, client] : parts_.clients.all()) {
    if (client->detached) continue;
    client->shrink_buffers(now_ms - client->last_use_ms > kQuietMs);
    // When all clients together use too much memory, these figures show the largest.
    client->publish();
    memory += client->facts.memory_bytes.load(std::memory_order_relaxed);
    if (has_timed_out(*client, now_ms, timeout_ms)) {
      idle.push_back(client.get());
    } else if (client->soft_limit_since_ms != 0 && close_if_over_limits(*client, now_ms)) {
      break;  // The set of clients has changed; the rest is visited next time.
    }
  }
  for (Client* client : idle) close(*client, CloseReason::kIdle);
  parts_.clients.free_closed();
  parts_.stats.client_memory_bytes.store(memory, std::memory_order_relaxed);
}

void ClientSockets::close_all() {
  while (!parts_.clients.all().empty()) {
    Client& client = *parts_.clients.all().begin()->second;
    if (client.detached) parts_.durable.hold_for_others(client);
    if (parts_.durable.is_safe(client)) (void)client.send(SIZE_MAX);
    close(client, CloseReason::kAsked);
  }
  parts_.clients.free_closed();
}

// A client that has only finished sending still gets its replies, but waits for no element.
void ClientSockets::end_input(Client& client) {
  if (client.replies_due_us != 0) flush(client);
  if (client.closing != CloseReason::kNone) return;
  if (!client.is_owed_replies()) return close(client, CloseReason::kPeerClosed);
  client.sent_all_us = monotonic_us();
  if (client.pops_on_ring) gate_->end_waiting(client);
  watch(client);
}

// The requests that have been read still run, as they would have if none had had to wait, but not
// for long: see visit().
void ClientSockets::lose(Client& client) {
  const bool is_blocked = client.waits_on_ring || client.waiter != nullptr;
  if (client.in.empty() || is_blocked || !(client.scheduled || client.is_owed_replies())) {
    return close(client, CloseReason::kPeerClosed);
  }
  client.is_gone = client.has_sent_all = true;
  client.last_use_ms = parts_.now_ms;
  client.out.clear();
  leave_loop(client);
  if (std::exchange(client.awaits_reader, false)) parts_.queue.schedule(client);
}

void ClientSockets::watch(Client& client) {
  if (client.is_gone) return;
  uint32_t events = 0;
  if (!client.has_sent_all && !client.is_backed_up) events |= EPOLLIN;
  if (client.waits_for_write) events |= EPOLLOUT;
  parts_.loop.modify(client.facts.fd, events, &client);
}

// Limits the input of clients whose requests wait for other nodes or for the disk.
void ClientSockets::limit_unread(Client& client) {
  constexpr size_t kWaitingBytesMax = size_t{1} << 20;
  const bool waits = (client.parked && !client.waits_on_ring) || client.paused;
  const bool is_backed_up = waits && client.in.size() > kWaitingBytesMax;
  if (std::exchange(client.is_backed_up, is_backed_up) != is_backed_up) watch(client);
}

}  // namespace dyno
