// SPDX-License-Identifier: Apache-2.0
//
// A view of bytes that never change, which keeps their owner alive. It passes large values from
// one thread or layer to the next without copying them.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace dyno {

class SharedBytes {
 public:
  // Fewer bytes cost less to copy than to treat apart.
  static constexpr size_t kWorthBytes = size_t{2} << 20;

  SharedBytes() = default;
  SharedBytes(std::shared_ptr<const void> owner, std::string_view bytes)
      : owner_(std::move(owner)), bytes_(bytes) {}
  explicit SharedBytes(std::string bytes) {
    auto owner = std::make_shared<const std::string>(std::move(bytes));
    bytes_ = *owner;
    owner_ = std::move(owner);
  }

  [[nodiscard]] std::string_view view() const { return bytes_; }
  [[nodiscard]] size_t size() const { return bytes_.size(); }

 private:
  std::shared_ptr<const void> owner_;
  std::string_view bytes_;
};

}  // namespace dyno
