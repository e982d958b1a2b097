// SPDX-License-Identifier: Apache-2.0
#include "protocol/compression.h"

#include <zstd.h>

#include "protocol/check.h"

namespace dyno {
namespace {

// The fastest regular level: the thread that compresses also serves clients.
constexpr int kLevel = 1;

size_t checked(size_t result) {
  DYNO_CHECK(ZSTD_isError(result) == 0);
  return result;
}

// Appends exactly `size` bytes, or nothing.
bool decompress(ZSTD_DCtx* context, std::string_view compressed, size_t size, std::string* out) {
  const size_t start = out->size();
  out->resize(start + size);
  const size_t got =
      ZSTD_decompressDCtx(context, out->data() + start, size, compressed.data(), compressed.size());
  const bool is_whole = ZSTD_isError(got) == 0 && got == size;
  if (!is_whole) out->resize(start);
  return is_whole;
}

}  // namespace

struct Compression::Contexts {
  ~Contexts() {
    ZSTD_freeCCtx(compress);
    ZSTD_freeDCtx(decompress);
  }

  ZSTD_CCtx* compress = nullptr;
  ZSTD_DCtx* decompress = nullptr;
};

Compression::Compression() : contexts_(std::make_unique<Contexts>()) {}
Compression::~Compression() = default;

void Compression::shrink(std::string_view piece, std::string* out) {
  DYNO_CHECK(!piece.empty() && piece.size() <= kPieceBytesMax);
  ZSTD_CCtx*& context = contexts_->compress;
  if (context == nullptr) context = ZSTD_createCCtx();
  DYNO_CHECK(context != nullptr);
  size_t start = out->size();
  size_t room = ZSTD_compressBound(piece.size());
  out->resize(start + room);
  size_t size =
      ZSTD_compressCCtx(context, out->data() + start, room, piece.data(), piece.size(), kLevel);
  out->resize(start + checked(size));
}

bool Compression::restore(std::string_view compressed, size_t size, std::string* out) {
  ZSTD_DCtx*& context = contexts_->decompress;
  if (context == nullptr) context = ZSTD_createDCtx();
  DYNO_CHECK(context != nullptr);
  return size != 0 && size <= kPieceBytesMax && decompress(context, compressed, size, out);
}

std::string difference_from(std::string_view base, std::string_view bytes) {
  constexpr int kWindowBits = 31;  // The library takes no more than the two need.
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(),
                                                                     ZSTD_freeCCtx);
  DYNO_CHECK(context != nullptr);
  checked(ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, kLevel));
  checked(ZSTD_CCtx_setParameter(context.get(), ZSTD_c_windowLog, kWindowBits));
  checked(ZSTD_CCtx_setParameter(context.get(), ZSTD_c_enableLongDistanceMatching, 1));
  checked(ZSTD_CCtx_refPrefix(context.get(), base.data(), base.size()));
  // Pages that are not written take no memory.
  const size_t room = ZSTD_compressBound(bytes.size());
  const auto out = std::make_unique_for_overwrite<char[]>(room);
  return {out.get(),
          checked(ZSTD_compress2(context.get(), out.get(), room, bytes.data(), bytes.size()))};
}

bool apply_difference(std::string_view difference, size_t size, std::string* base) {
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                     ZSTD_freeDCtx);
  DYNO_CHECK(context != nullptr);
  checked(ZSTD_DCtx_refPrefix(context.get(), base->data(), base->size()));
  std::string bytes;
  if (!decompress(context.get(), difference, size, &bytes)) return false;
  base->swap(bytes);
  return true;
}

}  // namespace dyno
