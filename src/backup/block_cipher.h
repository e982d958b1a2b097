// SPDX-License-Identifier: Apache-2.0
//
// Encrypts and authenticates blocks of bytes with AES-256-GCM. This format is stored, and never
// changes:
//
//   block := key_id:8 salt:32 ciphertext tag:16
//
// The salt is random, and the block's own key is HMAC-SHA256(key, "dyno block " salt). So no key is
// used twice, and the nonce is 12 zeros. `key_id` begins HMAC-SHA256(key, "dyno key id"), and only
// tells a wrong key from damage. The tag also covers the block's *place*, so that a block cannot
// stand in for another. Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace dyno {

class BlockCipher {
 public:
  static constexpr size_t kAddedBytes = 8 + 32 + 16;

  // Nothing unless they are 64 hexadecimal digits.
  [[nodiscard]] static std::optional<BlockCipher> of(std::string_view digits);

  // Both work in place, and return the error.
  [[nodiscard]] std::string encrypt(std::string_view place, std::string* bytes) const;
  [[nodiscard]] std::string decrypt(std::string_view place, std::string* bytes) const;

 private:
  // HMAC-SHA256; empty after a failure.
  [[nodiscard]] std::string derive(const std::string& purpose) const;
  // Over a whole block, whose tag it writes or checks.
  [[nodiscard]] bool run(bool encrypts, std::string_view place, std::string* block) const;

  std::array<unsigned char, 32> key_{};
  std::string id_;
};

}  // namespace dyno
