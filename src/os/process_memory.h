// SPDX-License-Identifier: Apache-2.0
//
// The process' memory, as counted by the data set's own spans, the allocator and the kernel.
#pragma once

#include <cstdint>
#include <string_view>

namespace dyno {

struct ProcessMemory {
  int64_t allocated = 0;           // Bytes in live objects, the data set's and all others.
  int64_t active = 0;              // Pages that hold them.
  int64_t allocator_resident = 0;  // Pages held by the allocators.
  int64_t resident = 0;            // The process, by the kernel's count.
  // Part of `allocated`: what threads hold since they called note_passing_work(true). Only jemalloc
  // tells that; with another allocator it is 0.
  int64_t passing = 0;
  std::string_view allocator;
};

// Takes some microseconds. Any thread.
[[nodiscard]] ProcessMemory read_process_memory();
// The calling thread begins or ends work whose memory will be free when that ends.
void note_passing_work(bool begins);
// Gives unused pages back to the system.
void purge_process_memory();
// In the child: the allocator's background thread has stayed with the parent.
void resume_allocator_after_fork();

}  // namespace dyno
