// SPDX-License-Identifier: Apache-2.0
#include "engine/memory/system_pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <fstream>

namespace dyno::memory {
namespace {

// Of "always [madvise] never", that is "[madvise]". Empty if there is no such file.
std::string marked_word(const std::string& path) {
  std::ifstream file(path);
  for (std::string word; file >> word;) {
    if (word.starts_with('[')) return word;
  }
  return {};
}

}  // namespace

void* reserve_addresses(size_t bytes) {
  void* at = ::mmap(nullptr, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (at == MAP_FAILED) return nullptr;
  ::madvise(at, bytes, MADV_DONTDUMP);
  return at;
}

bool commit_addresses(void* begin, size_t bytes) {
  static const auto page_bytes = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  const size_t before = reinterpret_cast<uintptr_t>(begin) % page_bytes;
  char* page = static_cast<char*>(begin) - before;
  if (::mprotect(page, before + bytes, PROT_READ | PROT_WRITE) != 0) return false;
  ::madvise(page, before + bytes, MADV_DODUMP);
  return true;
}

bool are_huge_pages_allowed(const std::string& settings) {
  // From Linux 6.8 on, each size of page has a setting of its own.
  std::string mode = marked_word(settings + "/hugepages-2048kB/enabled");
  if (mode.empty() || mode == "[inherit]") mode = marked_word(settings + "/enabled");
  return !mode.empty() && mode != "[never]";
}

}  // namespace dyno::memory
