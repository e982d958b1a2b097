// SPDX-License-Identifier: Apache-2.0
//
// The server's part for clients: who may connect, who is paused, who is closed for its memory, and
// what the log says about them.
#include <unistd.h>

#include <algorithm>

#include "engine/base/system_clock.h"
#include "src/acl/acl.h"
#include "src/clients/channels.h"
#include "src/clients/monitors.h"
#include "src/clients/tracking.h"
#include "src/network/client_placement.h"
#include "src/peers/request_text.h"
#include "src/server/server.h"

namespace dyno {

void Server::accept(AcceptedSocket socket) {
  int64_t connected = 0;
  for (const auto& thread : threads_) {
    connected += thread->stats().clients.load(std::memory_order_relaxed);
  }
  std::string_view refusal;
  const bool is_full = connected >= config_.client.maxclients.load(std::memory_order_relaxed);
  if (is_full) {
    refusal = "-ERR max number of clients reached\r\n";
  } else if (!socket.from_loopback && config_.client.protected_mode.load() &&
             !acl_->requires_password()) {
    refusal =
        "-DENIED Dyno is running in protected mode because protected mode is enabled and no "
        "password is set. Connect from this machine, set client.requirepass, or turn off "
        "client.protected_mode.\r\n";
  }
  if (!refusal.empty()) {
    stats_.connections_rejected.fetch_add(1, std::memory_order_relaxed);
    // A TLS client can only read the refusal after a handshake, which needs a network thread.
    if (socket.tls != nullptr && !is_full) {
      return placement_->thread_with_room().adopt(std::move(socket), refusal);
    }
    if (socket.tls == nullptr) {
      [[maybe_unused]] ssize_t written = ::write(socket.fd, refusal.data(), refusal.size());
    }
    socket.tls.reset();
    ::close(socket.fd);
    return;
  }
  stats_.connections_received.fetch_add(1, std::memory_order_relaxed);
  placement_->thread_with_room().adopt(std::move(socket));
}

void Server::pause(int64_t end_ms, bool all) {
  const bool is_on = pause_is_on();
  pause_all_.store(all || (is_on && pause_all_.load()));
  pause_end_ms_.store(is_on ? std::max(end_ms, pause_end_ms_.load()) : end_ms);
  threads_.front()->post([] {});
}

void Server::unpause() {
  pause_end_ms_.store(0);
  for (auto& thread : threads_) thread->resume_paused();
}

bool Server::pause_is_on() {
  int64_t end_ms = pause_end_ms_.load(std::memory_order_relaxed);
  if (end_ms == 0) [[likely]]
    return false;
  return unix_time_ms() < end_ms;
}

bool Server::holds_back(const Client& client, Args args) {
  if (!pause_is_on()) return false;
  const CommandSpec* spec = commands_.find(args);
  // Invalid commands are answered at once.
  if (spec == nullptr || !spec->has_arity(args)) return false;
  if (pause_all_.load()) return true;
  const auto is_held = [](const CommandSpec* each) {
    return (each->flags & kWrite) != 0 || may_replicate(*each);
  };
  // Queued commands wait with their EXEC.
  if (spec->name != "EXEC") return !client.in_multi && is_held(spec);
  return std::ranges::any_of(client.queue, is_held, &QueuedCommand::spec);
}

int64_t Server::client_memory_bytes() const {
  int64_t sum = 0;
  for (const auto& thread : threads_) {
    sum += thread->stats().client_memory_bytes.load(std::memory_order_relaxed);
  }
  return sum;
}

void Server::limit_client_memory() {
  int64_t limit = config_.client.memory_max.load(std::memory_order_relaxed);
  if (limit < 0) limit = limits_.maxmemory_bytes * -limit / 100;
  if (limit <= 0) return;
  int64_t total = client_memory_bytes();
  if (total <= limit) return;
  struct Candidate {
    int64_t bytes;
    uint64_t id;
    NetworkThread* thread;
  };
  std::vector<Candidate> candidates;
  clients_.for_each([&](const ClientFacts& facts, NetworkThread& thread) {
    if (facts.no_evict.load()) return;
    candidates.push_back({facts.memory_bytes.load(), facts.id, &thread});
  });
  std::sort(candidates.begin(), candidates.end(),
            [](const Candidate& a, const Candidate& b) { return a.bytes > b.bytes; });
  for (const Candidate& candidate : candidates) {
    if (total <= limit) break;
    total -= candidate.bytes;
    stats_.clients_over_memory_limit.fetch_add(1, std::memory_order_relaxed);
    candidate.thread->close_client(candidate.id, CloseReason::kMemory);
  }
}

void Server::forget(Client& client) {
  clients_.remove(client.id);
  if (client.monitor) monitors_->remove(client.id);
  channels_->unsubscribe_all(client);
  tracking_->stop(client);
}

void Server::log_protocol_error(const Client& client, std::string_view error) {
  stats_.protocol_errors.fetch_add(1, std::memory_order_relaxed);
  log_.write(LogLevel::kVerbose, "closing a client that breaks the protocol",
             {{"client", client.facts.address}, {"error", std::string(error)}});
}

// Threads that enter a new second together may allow a few warnings too many.
bool Server::may_warn_of_stranger() {
  constexpr int64_t kWarningsMax = 10;
  const int64_t second = unix_time_ms() / 1000;
  if (warned_second_.exchange(second) != second) warnings_.store(0);
  return warnings_.fetch_add(1) < kWarningsMax;
}

void Server::log_http(const Client& client) {
  stats_.protocol_errors.fetch_add(1, std::memory_order_relaxed);
  if (!may_warn_of_stranger()) return;
  log_.write(LogLevel::kWarning, "possible security attack: a client speaks HTTP to this port",
             {{"client", client.facts.address}});
}

void Server::note_end_of_tls(const Client& client) {
  if (!client.tls->error().empty()) {
    log_protocol_error(client, "TLS: " + client.tls->error());
  } else if (client.is_late(unix_time_ms())) {
    log_protocol_error(client, "no handshake of TLS in time");
  }
}

void Server::log_limit(const Client& client, std::string_view what, int64_t bytes_max) {
  auto& counter =
      what == "query buffer" ? stats_.clients_over_query_limit : stats_.clients_over_output_limit;
  counter.fetch_add(1, std::memory_order_relaxed);
  log_.write(LogLevel::kWarning, "closing a client over its limit",
             {{"client", client.facts.address},
              {"limit", std::string(what)},
              {"bytes_max", std::to_string(bytes_max)},
              {"change", what == "query buffer" ? "client.query_buffer_limit"
                                                : "client.output_buffer_limit"}});
}

}  // namespace dyno
