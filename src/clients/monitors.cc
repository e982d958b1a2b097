// SPDX-License-Identifier: Apache-2.0
#include "src/clients/monitors.h"

#include <cstdio>

#include "engine/base/system_clock.h"
#include "protocol/quote.h"
#include "src/clients/client_home.h"

namespace dyno {

void Monitors::add(uint64_t id, ClientHome& thread) {
  std::lock_guard lock(mutex_);
  monitors_.emplace_back(id, &thread);
  note_count();
}

void Monitors::remove(uint64_t id) {
  std::lock_guard lock(mutex_);
  std::erase_if(monitors_, [&](const auto& each) { return each.first == id; });
  note_count();
}

void Monitors::note_count() {
  has_any_.store(!monitors_.empty());
  executor_.set_monitored(!monitors_.empty());
}

ClientHome* Monitors::show(int db, const std::string& address, Args args) {
  int64_t now_us = unix_time_us();
  char head[64];
  std::snprintf(head, sizeof(head), "+%lld.%06lld [%d ", static_cast<long long>(now_us / 1000000),
                static_cast<long long>(now_us % 1000000), db);
  std::string line = head + address + "]";
  for (std::string_view arg : args) line += " " + quoted_bytes(arg);
  line += "\r\n";
  ClientHome* late = nullptr;
  std::lock_guard lock(mutex_);
  std::erase_if(monitors_, [&](const auto& each) {
    const auto& [id, thread] = each;
    if (thread->is_late()) late = thread;
    if (thread->show(id, line)) return false;
    thread->close_client(id, CloseReason::kOutputLimit);
    return true;
  });
  if (monitors_.empty()) note_count();
  return late;
}

}  // namespace dyno
