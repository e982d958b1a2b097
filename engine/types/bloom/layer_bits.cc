// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bloom/layer_bits.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstring>

namespace dyno::bloom {
namespace {

// The kernel gives pages that were handed back to it as zeros, when they are next used.
void clear_lazily(char* begin, size_t size) {
  constexpr size_t kUnit = size_t{2} << 20;  // A multiple of any page size.
  const size_t head = std::min(size, -reinterpret_cast<uintptr_t>(begin) % kUnit);
  size_t whole = (size - head) / kUnit * kUnit;
  if (whole != 0 && ::madvise(begin + head, whole, MADV_DONTNEED) != 0) whole = 0;
  std::memset(begin, 0, head);
  std::memset(begin + head + whole, 0, size - head - whole);
}

}  // namespace

LayerBits::LayerBits(size_t bytes)
    : bytes_(bytes), used_(bytes <= kStretchBytes ? 0 : bytes / kStretchBytes / 64 + 1) {
  const size_t size = (bytes + 7) / 8 * 8;
  words_.reset(static_cast<uint64_t*>(memory::allocate(size)));
  clear_lazily(reinterpret_cast<char*>(words_.get()), size);
}

LayerBits::LayerBits(const LayerBits& other) : LayerBits(other.bytes_) {
  used_ = other.used_;
  other.for_each_run(0, bytes_, [this](size_t offset, std::string_view run) {
    std::memcpy(reinterpret_cast<char*>(words_.get()) + offset, run.data(), run.size());
  });
}

bool LayerBits::is_used(size_t offset) const {
  if (used_.empty()) return bytes().find_first_not_of('\0') != std::string_view::npos;
  const size_t stretch = offset / kStretchBytes;
  return (used_[stretch / 64] >> stretch % 64 & 1) != 0;
}

void LayerBits::for_each_run(size_t offset, size_t size,
                             const std::function<void(size_t, std::string_view)>& visit) const {
  const std::string_view all = bytes().substr(0, offset + size);
  for (size_t at = offset; at < all.size(); at += kStretchBytes) {
    const size_t first = at;
    while (at < all.size() && is_used(at)) at += kStretchBytes;
    if (at != first) visit(first, all.substr(first, at - first));
  }
}

}  // namespace dyno::bloom
