// SPDX-License-Identifier: Apache-2.0
//
// What the allocator asks of the kernel. Addresses are reserved once, and committed as they are
// needed: only committed ones count towards the limit of vm.overcommit_memory=2, and only they are
// part of a core dump.
#pragma once

#include <cstddef>
#include <string>

namespace dyno::memory {

// Addresses that may not be used yet; null when the system does not grant so many.
[[nodiscard]] void* reserve_addresses(size_t bytes);
// Makes the pages of these reserved addresses usable, as zeros unless they were usable already.
// False when the system refuses.
[[nodiscard]] bool commit_addresses(void* begin, size_t bytes);

// False where the administrator has set transparent huge pages to `never`, or the kernel has none.
// The kernel itself ignores that setting when it is told to collapse pages.
[[nodiscard]] bool are_huge_pages_allowed(
    const std::string& settings = "/sys/kernel/mm/transparent_hugepage");

}  // namespace dyno::memory
