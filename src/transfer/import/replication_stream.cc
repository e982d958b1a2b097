// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/replication_stream.h"

namespace dyno {

ReplicationStream::ReplicationStream(ServerLink& link, int64_t offset)
    : link_(link),
      begin_(link.offset()),
      origin_(offset - static_cast<int64_t>(begin_)),
      reader_(std::in_place, link) {
  decompress();
}

bool ReplicationStream::receive(int wait_ms) {
  if (compressed_ && compressed_->fill()) return true;
  if (!link_.fill_within(wait_ms)) return false;
  decompress();
  return true;
}

// Only its first byte tells whether the source compresses the stream.
void ReplicationStream::decompress() {
  if (!compressed_ && link_.offset() == begin_ &&
      link_.unread().starts_with(CompressedSource::kMagic.front())) {
    origin_ = offset();
    reader_.emplace(compressed_.emplace(link_, CompressedSource::Kind::kCommands));
  }
  if (compressed_) static_cast<void>(compressed_->fill());
}

const ByteSource& ReplicationStream::bytes() const {
  if (compressed_) return *compressed_;
  return link_;
}

std::string ReplicationStream::error() const {
  return compressed_ && reader_->error().empty() ? compressed_->error() : reader_->error();
}

}  // namespace dyno
