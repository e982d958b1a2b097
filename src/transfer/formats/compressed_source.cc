// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/compressed_source.h"

#include "protocol/quote.h"

namespace dyno {

bool CompressedSource::read_into(ByteBuffer* buffer) {
  if (!error_.empty() || (decompressor_ == nullptr && !read_envelope())) return false;
  while (!has_ended_ && (may_hold_output_ || !stored_.unread().empty() || read_stored())) {
    const Decompressor::Step step =
        decompressor_->step(stored_.unread(), {buffer->reserve(kReadBytes), kReadBytes});
    if (!step.error.empty()) {
      error_ = "the compressed data is damaged (" + std::string(step.error) + ")";
      return false;
    }
    stored_.consume(step.taken);
    buffer->commit(step.written);
    may_hold_output_ = step.written == kReadBytes && !step.ends_frame;
    has_ended_ = step.ends_frame && kind_ == Kind::kRdb;
    if (step.written != 0) return true;
  }
  return false;
}

bool CompressedSource::read_envelope() {
  constexpr size_t kEnvelopeBytes = 7;
  while (stored_.unread().size() < kEnvelopeBytes) {
    if (!read_stored()) return false;
  }
  const std::string_view envelope = stored_.unread().substr(0, kEnvelopeBytes);
  const auto has_codec = [&](char codec) {
    return envelope == std::string(kMagic) + '\1' + codec + '\0' + static_cast<char>(kind_);
  };
  if (has_codec(1)) {
    decompressor_ = Decompressor::lz4();
  } else if (has_codec(2)) {
    decompressor_ = Decompressor::zstd();
  } else {
    error_ = std::string("expected Valkey's header of ") +
             (kind_ == Kind::kRdb ? "an RDB file" : "a replication stream") +
             " that is compressed with LZ4 or Zstandard; got " + quoted_bytes(envelope);
    return false;
  }
  stored_.consume(kEnvelopeBytes);
  return true;
}

}  // namespace dyno
