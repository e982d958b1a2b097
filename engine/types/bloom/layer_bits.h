// SPDX-License-Identifier: Apache-2.0
//
// The bits of a layer. They count as memory at once, but a stretch of them is first touched when
// one of its bits is set. So creating, copying and sending a large layer costs what it holds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "engine/memory/containers.h"

namespace dyno::bloom {

class LayerBits {
 public:
  explicit LayerBits(size_t bytes);
  LayerBits(const LayerBits& other);
  LayerBits(LayerBits&&) = default;
  LayerBits& operator=(LayerBits&&) = default;

  [[nodiscard]] std::string_view bytes() const {
    return {reinterpret_cast<const char*>(words_.get()), bytes_};
  }
  [[nodiscard]] uint64_t word(size_t index) const { return words_.get()[index]; }
  void set_word(size_t index, uint64_t word) {
    words_.get()[index] = word;
    const size_t stretch = index * 8 / kStretchBytes;
    if (!used_.empty()) used_[stretch / 64] |= uint64_t{1} << stretch % 64;
  }

  // Calls visit(offset, bytes) for runs that have all bits that are set in the range.
  // REQUIRES: `offset` is a multiple of kStretchBytes.
  void for_each_run(size_t offset, size_t size,
                    const std::function<void(size_t, std::string_view)>& visit) const;

  static constexpr size_t kStretchBytes = 1024;

 private:
  struct Release {
    void operator()(uint64_t* words) const { memory::release(words); }
  };

  [[nodiscard]] bool is_used(size_t offset) const;

  size_t bytes_;
  std::unique_ptr<uint64_t, Release> words_;
  memory::Vector<uint64_t> used_;  // A bit for each stretch; none if there is only one.
};

}  // namespace dyno::bloom
