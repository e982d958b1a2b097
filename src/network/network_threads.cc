// SPDX-License-Identifier: Apache-2.0
#include "src/network/network_threads.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "src/acl/acl.h"
#include "src/os/control_group.h"

namespace dyno {
namespace {

// `placement` is not constructed yet.
std::vector<std::unique_ptr<NetworkThread>> make_threads(const NetworkContext& context,
                                                         const ClientPlacement* placement) {
  std::vector<std::unique_ptr<NetworkThread>> threads;
  const int count = thread_count(context.config);
  for (int i = 0; i < count; ++i) {
    threads.push_back(std::make_unique<NetworkThread>(context, placement, i, count));
  }
  return threads;
}

}  // namespace

int thread_count(const Config& config) {
  const auto configured = static_cast<int>(config.server.threads.load());
  return configured > 0 ? configured : std::min(usable_cores(), kNetworkThreadsMax);
}

NetworkThreads::NetworkThreads(const NetworkContext& context)
    : context_(context),
      threads_(make_threads(context, &placement_)),
      placement_(threads_, context.config.server.threads.load() == 0) {}

int64_t NetworkThreads::connected_clients() const {
  int64_t connected = 0;
  for (const auto& thread : threads_) {
    connected += thread->stats().clients.load(std::memory_order_relaxed) -
                 thread->stats().internal_clients.load(std::memory_order_relaxed);
  }
  return connected;
}

void NetworkThreads::accept(AcceptedSocket socket) {
  std::string_view refusal;
  const bool is_full =
      connected_clients() >= context_.config.client.maxclients.load(std::memory_order_relaxed);
  if (is_full) {
    refusal = "-ERR max number of clients reached\r\n";
  } else if (!socket.from_loopback && context_.config.client.protected_mode.load() &&
             !context_.acl.requires_password()) {
    refusal =
        "-DENIED Dyno is running in protected mode because protected mode is enabled and no "
        "password is set. Connect from this machine, set client.requirepass, or turn off "
        "client.protected_mode.\r\n";
  }
  if (!refusal.empty()) {
    context_.client_log.counts().connections_rejected.fetch_add(1, std::memory_order_relaxed);
    // A TLS client can only read the refusal after a handshake, which needs a network thread.
    if (socket.tls != nullptr && !is_full) {
      return placement_.thread_with_room().adopt(std::move(socket), refusal);
    }
    if (socket.tls == nullptr) {
      [[maybe_unused]] ssize_t written = ::write(socket.fd, refusal.data(), refusal.size());
    }
    socket.tls.reset();
    ::close(socket.fd);
    return;
  }
  context_.client_log.counts().connections_received.fetch_add(1, std::memory_order_relaxed);
  placement_.thread_with_room().adopt(std::move(socket));
}

void NetworkThreads::disk_moved() {
  for (const auto& thread : threads_) thread->disk_moved();
}

void NetworkThreads::resume_paused() {
  for (const auto& thread : threads_) thread->resume_paused();
}

bool NetworkThreads::while_still(const std::function<void()>& task) {
  constexpr int kAttempts = 20;
  constexpr auto kPatience = std::chrono::milliseconds(100);
  struct Halt {
    std::mutex mutex;
    std::condition_variable changed;
    size_t still = 0;
    bool is_over = false;
  };
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const auto halt = std::make_shared<Halt>();
    for (const auto& thread : threads_) {
      thread->post([halt, &thread = *thread] {
        std::unique_lock lock(halt->mutex);
        halt->is_over |= thread.has_long_command();
        ++halt->still;
        halt->changed.notify_all();
        halt->changed.wait(lock, [&] { return halt->is_over; });
      });
    }
    std::unique_lock lock(halt->mutex);
    halt->changed.wait_for(lock, 5 * kPatience,
                           [&] { return halt->is_over || halt->still == threads_.size(); });
    const bool is_still = !halt->is_over && halt->still == threads_.size();
    if (is_still) task();
    halt->is_over = true;
    halt->changed.notify_all();
    lock.unlock();
    if (is_still) return true;
    std::this_thread::sleep_for(kPatience);
  }
  return false;
}

int64_t NetworkThreads::client_memory_bytes() const {
  int64_t sum = 0;
  for (const auto& thread : threads_) {
    sum += thread->stats().client_memory_bytes.load(std::memory_order_relaxed);
  }
  return sum;
}

void NetworkThreads::limit_client_memory() {
  int64_t limit = context_.config.client.memory_max.load(std::memory_order_relaxed);
  if (limit < 0) limit = context_.executor.limits().maxmemory_bytes * -limit / 100;
  if (limit <= 0) return;
  int64_t total = client_memory_bytes();
  if (total <= limit) return;
  struct Candidate {
    int64_t bytes;
    uint64_t id;
    ClientHome* thread;
  };
  std::vector<Candidate> candidates;
  context_.clients.for_each([&](const ClientFacts& facts, ClientHome& thread) {
    if (facts.no_evict.load()) return;
    candidates.push_back({facts.memory_bytes.load(), facts.id, &thread});
  });
  std::sort(candidates.begin(), candidates.end(),
            [](const Candidate& a, const Candidate& b) { return a.bytes > b.bytes; });
  for (const Candidate& candidate : candidates) {
    if (total <= limit) break;
    total -= candidate.bytes;
    context_.client_log.counts().clients_over_memory_limit.fetch_add(1, std::memory_order_relaxed);
    candidate.thread->close_client(candidate.id, CloseReason::kMemory);
  }
}

}  // namespace dyno
