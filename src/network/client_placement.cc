// SPDX-License-Identifier: Apache-2.0
#include "src/network/client_placement.h"

#include <time.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "src/network/network_thread.h"

namespace dyno {
namespace {

constexpr auto kPeriod = std::chrono::milliseconds(100);
// The latest measurement's weight in the average, which then covers about the last half second.
constexpr double kWeight = 0.2;
// Another thread is used when nearly a whole processor is free for it, and one fewer when half a
// processor is lacking; in between nothing changes.
constexpr double kToGrow = 0.7;
constexpr double kToShrink = 0.5;

double own_seconds() {
  timespec time{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

size_t clients_of(const NetworkThread& thread) {
  return static_cast<size_t>(
      std::max<int64_t>(thread.stats().clients.load(std::memory_order_relaxed), 0));
}

}  // namespace

ClientPlacement::ClientPlacement(std::span<const std::unique_ptr<NetworkThread>> threads,
                                 bool adapts)
    : threads_(threads),
      // Without this figure nothing can be measured: all threads serve clients.
      adapts_(adapts && threads.size() > 1 && read_spare_time().has_value()),
      in_use_(threads.size()),
      free_(static_cast<double>(threads.size())) {}

void ClientPlacement::measure() {
  const Clock::time_point now = Clock::now();
  if (!adapts_ || now - measured_at_ < kPeriod) return;
  std::optional<SpareTime> spare = read_spare_time();
  if (!spare) return;
  const double own_s = own_seconds();
  const double took_s = std::chrono::duration<double>(now - measured_at_).count();
  // This process' own niced threads count twice, which errs towards more threads.
  const double free = (own_s - own_s_ + spare->seconds - spare_.seconds) / took_s;
  const bool is_comparable = spare->scope == spare_.scope;
  measured_at_ = now;
  own_s_ = own_s;
  spare_ = std::move(*spare);
  if (!is_comparable) return;
  free_ += kWeight * (free - free_);
  const size_t in_use = threads_in_use();
  const auto used = static_cast<double>(in_use);
  if (free_ < used - kToShrink && in_use > 1) in_use_.store(in_use - 1);
  if (free_ > used + kToGrow && in_use < threads_.size()) in_use_.store(in_use + 1);
}

NetworkThread& ClientPlacement::thread_with_room() const {
  const auto in_use = threads_.first(threads_in_use());
  return **std::min_element(in_use.begin(), in_use.end(), [](const auto& a, const auto& b) {
    return clients_of(*a) < clients_of(*b);
  });
}

ClientPlacement::Surplus ClientPlacement::surplus_of(const NetworkThread& thread) const {
  const auto in_use = threads_.first(threads_in_use());
  size_t all = 0;
  for (const auto& each : threads_) all += clients_of(*each);
  const size_t own = clients_of(thread);
  const bool is_in_use = std::any_of(in_use.begin(), in_use.end(),
                                     [&](const auto& each) { return each.get() == &thread; });
  // Clients come and go: only a very uneven distribution is worth moving any.
  const size_t share = (all + in_use.size() - 1) / in_use.size();
  const size_t limit = is_in_use ? share + share / 2 + 1 : 0;
  if (own <= limit) return {};
  NetworkThread& to = thread_with_room();
  const size_t room = share - std::min(share, clients_of(to));
  return {&to, std::min(is_in_use ? own - share : own, room)};
}

}  // namespace dyno
