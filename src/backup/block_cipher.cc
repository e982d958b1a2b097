// SPDX-License-Identifier: Apache-2.0
#include "src/backup/block_cipher.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <charconv>
#include <memory>

namespace dyno {
namespace {

constexpr size_t kCipherIdBytes = 8;
constexpr size_t kCipherSaltBytes = 32;
constexpr size_t kCipherTagBytes = 16;
constexpr size_t kCipherHeadBytes = kCipherIdBytes + kCipherSaltBytes;
static_assert(kCipherHeadBytes + kCipherTagBytes == BlockCipher::kAddedBytes);

const unsigned char* cipher_input(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

unsigned char* cipher_output(std::string* text) {
  return reinterpret_cast<unsigned char*>(text->data());
}

}  // namespace

std::optional<BlockCipher> BlockCipher::of(std::string_view digits) {
  BlockCipher cipher;
  if (digits.size() != 2 * cipher.key_.size()) return std::nullopt;
  for (size_t i = 0; i < cipher.key_.size(); ++i) {
    const char* pair = digits.data() + 2 * i;
    if (std::from_chars(pair, pair + 2, cipher.key_[i], 16).ptr != pair + 2) return std::nullopt;
  }
  cipher.id_ = cipher.derive("dyno key id").substr(0, kCipherIdBytes);
  return cipher.id_.empty() ? std::nullopt : std::optional(cipher);
}

std::string BlockCipher::derive(const std::string& purpose) const {
  std::string derived(32, '\0');
  const bool is_done =
      ::HMAC(::EVP_sha256(), key_.data(), static_cast<int>(key_.size()), cipher_input(purpose),
             purpose.size(), cipher_output(&derived), nullptr) != nullptr;
  return is_done ? derived : "";
}

bool BlockCipher::run(bool encrypts, std::string_view place, std::string* block) const {
  constexpr unsigned char kNonce[12] = {};
  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> owned(::EVP_CIPHER_CTX_new(),
                                                                         ::EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* gcm = owned.get();
  const std::string key = derive("dyno block " + block->substr(kCipherIdBytes, kCipherSaltBytes));
  unsigned char* text = cipher_output(block) + kCipherHeadBytes;
  const auto size = static_cast<int>(block->size() - kAddedBytes);
  unsigned char* tag = text + size;
  const auto control = [&](int what) {
    return ::EVP_CIPHER_CTX_ctrl(gcm, what, kCipherTagBytes, tag) == 1;
  };
  int done = 0;
  return gcm != nullptr && !key.empty() &&
         ::EVP_CipherInit_ex(gcm, ::EVP_aes_256_gcm(), nullptr, cipher_input(key), kNonce,
                             encrypts ? 1 : 0) == 1 &&
         ::EVP_CipherUpdate(gcm, nullptr, &done, cipher_input(place),
                            static_cast<int>(place.size())) == 1 &&
         ::EVP_CipherUpdate(gcm, text, &done, text, size) == 1 &&
         (encrypts || control(EVP_CTRL_GCM_SET_TAG)) &&
         ::EVP_CipherFinal_ex(gcm, tag, &done) == 1 && (!encrypts || control(EVP_CTRL_GCM_GET_TAG));
}

std::string BlockCipher::encrypt(std::string_view place, std::string* bytes) const {
  bytes->insert(0, id_ + std::string(kCipherSaltBytes, '\0')).append(kCipherTagBytes, '\0');
  const bool is_done = ::RAND_bytes(cipher_output(bytes) + kCipherIdBytes, kCipherSaltBytes) == 1 &&
                       run(/*encrypts=*/true, place, bytes);
  return is_done ? "" : "OpenSSL cannot encrypt it";
}

std::string BlockCipher::decrypt(std::string_view place, std::string* bytes) const {
  if (bytes->size() < kAddedBytes) return "it is truncated";
  const bool has_id = bytes->starts_with(id_);
  const bool is_authentic = run(/*encrypts=*/false, place, bytes);
  if (!has_id && !is_authentic) return "it was encrypted with another key";
  if (!has_id || !is_authentic) return "it is damaged: it fails its authentication";
  bytes->resize(bytes->size() - kCipherTagBytes);
  bytes->erase(0, kCipherHeadBytes);
  return "";
}

}  // namespace dyno
