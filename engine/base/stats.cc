// SPDX-License-Identifier: Apache-2.0
#include "engine/base/stats.h"

#include <mutex>
#include <vector>

#include "engine/base/uncounted.h"

namespace dyno {
namespace {

// Counters outlive their threads, so that sums never fall.
struct AllStats {
  std::mutex mutex;
  std::vector<ThreadStats*> all;
};

AllStats& all_stats() {
  static AllStats* instance = new AllStats;
  return *instance;
}

ThreadStats* make_stats() {
  auto* made = new ThreadStats;
  std::lock_guard lock(all_stats().mutex);
  all_stats().all.push_back(made);
  return made;
}

ThreadStats*& thread_stats() {
  static thread_local ThreadStats* own = make_stats();
  return own;
}

}  // namespace

int64_t DatabaseCounters::sum() const {
  int64_t sum = 0;
  for (int db = 0, end = groups_.end(); db < end; db += kFirstDatabaseCount) {
    const Group* group = groups_.find(db);
    if (group == nullptr) continue;
    for (const Counter& each : *group) sum += each.get();
  }
  return sum;
}

ThreadStats& stats() {
  return *thread_stats();
}

Uncounted::Uncounted() : counted_(thread_stats()) {
  static thread_local ThreadStats unread;
  thread_stats() = &unread;
}

Uncounted::~Uncounted() {
  thread_stats() = counted_;
}

void for_each_stats(void (*visit)(ThreadStats&, void*), void* argument) {
  std::lock_guard lock(all_stats().mutex);
  for (ThreadStats* each : all_stats().all) visit(*each, argument);
}

}  // namespace dyno
