// SPDX-License-Identifier: Apache-2.0
#include "protocol/decompressor.h"

#include <lz4frame.h>
#include <zstd.h>

#include "protocol/check.h"

namespace dyno {
namespace {

class Lz4Decompressor final : public Decompressor {
 public:
  Lz4Decompressor() {
    LZ4F_dctx* made = nullptr;
    DYNO_CHECK(LZ4F_isError(LZ4F_createDecompressionContext(&made, LZ4F_VERSION)) == 0);
    context_.reset(made);
  }

  Step step(std::string_view in, std::span<char> out) override {
    Step done{.taken = in.size(), .written = out.size()};
    const size_t wanted =
        LZ4F_decompress(context_.get(), out.data(), &done.written, in.data(), &done.taken, nullptr);
    if (LZ4F_isError(wanted) != 0) return {.error = LZ4F_getErrorName(wanted)};
    done.ends_frame = wanted == 0;
    return done;
  }

 private:
  std::unique_ptr<LZ4F_dctx, decltype(&LZ4F_freeDecompressionContext)> context_{
      nullptr, LZ4F_freeDecompressionContext};
};

class ZstdDecompressor final : public Decompressor {
 public:
  ZstdDecompressor() { DYNO_CHECK(context_ != nullptr); }

  Step step(std::string_view in, std::span<char> out) override {
    ZSTD_inBuffer from{in.data(), in.size(), 0};
    ZSTD_outBuffer to{out.data(), out.size(), 0};
    const size_t wanted = ZSTD_decompressStream(context_.get(), &to, &from);
    if (ZSTD_isError(wanted) != 0) return {.error = ZSTD_getErrorName(wanted)};
    return {.taken = from.pos, .written = to.pos, .ends_frame = wanted == 0};
  }

 private:
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context_{ZSTD_createDCtx(),
                                                                      ZSTD_freeDCtx};
};

}  // namespace

std::unique_ptr<Decompressor> Decompressor::lz4() {
  return std::make_unique<Lz4Decompressor>();
}

std::unique_ptr<Decompressor> Decompressor::zstd() {
  return std::make_unique<ZstdDecompressor>();
}

}  // namespace dyno
