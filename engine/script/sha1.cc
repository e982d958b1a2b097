// SPDX-License-Identifier: Apache-2.0
#include "engine/script/sha1.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <array>

#include "protocol/check.h"
#include "protocol/hex.h"

namespace dyno {

std::string sha1_hex(std::string_view text) {
  // EVP_sha1() would look the algorithm up for each EVAL.
  static const EVP_MD* const algorithm = ::EVP_MD_fetch(nullptr, "SHA1", nullptr);
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  DYNO_CHECK(::EVP_Digest(text.data(), text.size(), digest.data(), nullptr, algorithm, nullptr) ==
             1);
  return hex_of(digest);
}

}  // namespace dyno
