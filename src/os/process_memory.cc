// SPDX-License-Identifier: Apache-2.0
#include "src/os/process_memory.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <mutex>
#include <optional>
#include <vector>

#include "engine/memory/memory.h"
#include "protocol/check.h"

#if defined(DYNO_JEMALLOC)
#include <jemalloc/jemalloc.h>

// Read by jemalloc as the process starts. Pages that growing tables leave behind are rarely reused
// soon: they return to the system within about a second, even while the process is idle. That holds
// for allocations of many megabytes, too, which jemalloc by default returns as soon as they are
// freed: a large string passes through several buffers on its way to the replicas, and mapping new
// pages for each takes longer than copying the bytes.
const char* malloc_conf =
    "background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0,oversize_threshold:0";
#endif

namespace dyno {
namespace {

int64_t resident_bytes() {
  std::FILE* file = std::fopen("/proc/self/statm", "r");
  if (file == nullptr) return 0;
  long long total = 0;
  long long resident = 0;
  int read = std::fscanf(file, "%lld %lld", &total, &resident);
  std::fclose(file);
  return read == 2 ? resident * ::sysconf(_SC_PAGESIZE) : 0;
}

#if defined(DYNO_JEMALLOC)
int64_t jemalloc_bytes(const char* name) {
  size_t value = 0;
  size_t size = sizeof(value);
  return ::mallctl(name, &value, &size, nullptr, 0) == 0 ? static_cast<int64_t>(value) : 0;
}

// What the thread that makes it allocates from then on, and does not free. jemalloc counts that for
// each thread anyway.
class PassingWork {
 public:
  PassingWork() : before_(held_bytes()) {
    const std::lock_guard lock(all().mutex);
    all().works.push_back(this);
  }
  ~PassingWork() {
    const std::lock_guard lock(all().mutex);
    std::erase(all().works, this);
  }
  PassingWork(const PassingWork&) = delete;
  PassingWork& operator=(const PassingWork&) = delete;

  [[nodiscard]] static int64_t bytes_of_all() {
    const std::lock_guard lock(all().mutex);
    int64_t sum = 0;
    for (const PassingWork* work : all().works) {
      sum += std::max<int64_t>(work->held_bytes() - work->before_, 0);
    }
    return sum;
  }

 private:
  struct All {
    std::mutex mutex;
    std::vector<const PassingWork*> works;
  };
  // Never destroyed: RocksDB's threads end after main().
  static All& all() {
    static All* const all = new All();
    return *all;
  }
  static const uint64_t* thread_counter(const char* name) {
    uint64_t* counter = nullptr;
    size_t size = sizeof(counter);
    DYNO_CHECK(::mallctl(name, static_cast<void*>(&counter), &size, nullptr, 0) == 0);
    return counter;
  }
  [[nodiscard]] int64_t held_bytes() const {
    return static_cast<int64_t>(__atomic_load_n(allocated_, __ATOMIC_RELAXED) -
                                __atomic_load_n(freed_, __ATOMIC_RELAXED));
  }

  const uint64_t* allocated_ = thread_counter("thread.allocatedp");
  const uint64_t* freed_ = thread_counter("thread.deallocatedp");
  int64_t before_;
};
#endif

}  // namespace

ProcessMemory read_process_memory() {
  ProcessMemory memory;
  int64_t spans = memory::span_bytes();
  memory.resident = resident_bytes();
#if defined(DYNO_JEMALLOC)
  uint64_t epoch = 1;
  size_t size = sizeof(epoch);
  // Before and after, since a large buffer may come or go in between.
  memory.passing = PassingWork::bytes_of_all();
  ::mallctl("epoch", &epoch, &size, &epoch, size);
  memory.passing = std::max(memory.passing, PassingWork::bytes_of_all());
  memory.allocator = "jemalloc-" JEMALLOC_VERSION;
  memory.allocated = jemalloc_bytes("stats.allocated") + memory::small_used_bytes();
  memory.active = jemalloc_bytes("stats.active") + spans;
  memory.allocator_resident = jemalloc_bytes("stats.resident") + spans;
#else
  struct mallinfo2 info = ::mallinfo2();
  memory.allocator = "libc";
  memory.allocated = static_cast<int64_t>(info.uordblks + info.hblkhd) + memory::small_used_bytes();
  memory.active = static_cast<int64_t>(info.arena + info.hblkhd) + spans;
  memory.allocator_resident = memory.active;
#endif
  return memory;
}

void note_passing_work([[maybe_unused]] bool begins) {
#if defined(DYNO_JEMALLOC)
  static thread_local std::optional<PassingWork> work;
  work.reset();
  if (begins) work.emplace();
#endif
}

void resume_allocator_after_fork() {
#if defined(DYNO_JEMALLOC)
  bool runs = true;
  ::mallctl("background_thread", nullptr, nullptr, &runs, sizeof(runs));
#endif
}

void purge_process_memory() {
  memory::purge();
#if defined(DYNO_JEMALLOC)
  ::mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096: all arenas.
#else
  ::malloc_trim(0);
#endif
}

}  // namespace dyno
