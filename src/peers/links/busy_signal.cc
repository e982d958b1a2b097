// SPDX-License-Identifier: Apache-2.0
#include "src/peers/links/busy_signal.h"

#include <pthread.h>

#include <string>
#include <utility>

#include "protocol/peer_message.h"

namespace dyno {

void BusySignal::note_turn(int64_t now_us) {
  clockid_t clock{};
  ::pthread_getcpuclockid(::pthread_self(), &clock);
  cpu_clock_.store(clock, std::memory_order_relaxed);
  turned_us_.store(now_us, std::memory_order_release);
}

void BusySignal::set_links(std::vector<Link*> links) {
  const std::lock_guard lock(mutex_);
  links_ = std::move(links);
}

void BusySignal::forget(const Link& link) {
  const std::lock_guard lock(mutex_);
  std::erase(links_, &link);
}

void BusySignal::look(int64_t now_us, bool has_long_command) {
  const int64_t turned_us = turned_us_.load(std::memory_order_acquire);
  if (turned_us == 0 || now_us - looked_us_ < kPeriodUs) return;
  looked_us_ = now_us;
  timespec cpu{};
  ::clock_gettime(cpu_clock_.load(std::memory_order_relaxed), &cpu);
  const int64_t cpu_ns = cpu.tv_sec * 1'000'000'000 + cpu.tv_nsec;
  const bool has_worked = std::exchange(cpu_ns_, cpu_ns) != cpu_ns || has_long_command;
  if (now_us - turned_us < kPeriodUs || now_us - turned_us > kBusyUsMax || !has_worked) return;
  std::string message;
  write_message_bytes(MessageKind::kBusy, kSkip, 0, {}, &message);
  const std::lock_guard lock(mutex_);
  for (Link* link : links_) link->interject(message);
}

}  // namespace dyno
