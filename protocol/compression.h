// SPDX-License-Identifier: Apache-2.0
//
// Compresses the bytes of links with Zstandard (RFC 8878, libzstd). Each piece is independent, so
// only working memory is kept between two of them.
//
// Not thread-safe: each thread that compresses has its own.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace dyno {

class Compression {
 public:
  // Of one piece, uncompressed.
  static constexpr size_t kPieceBytesMax = size_t{1} << 20;

  Compression();
  ~Compression();

  // Appends the piece's compressed form. Incompressible data grows only slightly.
  // REQUIRES: 1 to kPieceBytesMax bytes.
  void shrink(std::string_view piece, std::string* out);
  // Appends the decompressed piece. Returns false and appends nothing unless `compressed`
  // decompresses to exactly `size` bytes, 1 to kPieceBytesMax. Allocates for `size`, never for what
  // the bytes claim.
  [[nodiscard]] bool restore(std::string_view compressed, size_t size, std::string* out);

 private:
  struct Contexts;
  std::unique_ptr<Contexts> contexts_;  // Created on first use.
};

// `bytes` compressed with `base` as the dictionary, as by `zstd --patch-from`: small if the two are
// alike. Each has at most a GiB.
[[nodiscard]] std::string difference_from(std::string_view base, std::string_view bytes);
// Turns `base` into those bytes. Returns false and changes nothing unless they are exactly `size`.
[[nodiscard]] bool apply_difference(std::string_view difference, size_t size, std::string* base);

}  // namespace dyno
