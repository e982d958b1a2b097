// SPDX-License-Identifier: Apache-2.0
#include "ring/replication/hint_shelf.h"

#include <utility>

#include "protocol/check.h"
#include "protocol/peer_message.h"

namespace dyno {
namespace {

struct ShelfEntry {
  uint64_t order = 0;
  Stamp stamp = 0;
  std::vector<Token> tokens;
  std::string_view frame;
  void visit(auto& codec) { codec(order, stamp, tokens, frame); }
};

}  // namespace

bool HintShelf::push(const OrderedFrame& entry) {
  const Frame& frame = *entry.frame;
  ++size_;
  slots_.insert_tokens(frame.tokens);
  const size_t bytes = disk_bytes_ + open_.size() + frame.bytes.size();
  if (disk_ == nullptr || bytes >= limits_.disk_bytes_max) return false;
  BodyWriter writer(&open_);
  ShelfEntry{entry.order, frame.stamp, frame.tokens, frame.bytes}.visit(writer);
  if (open_.size() < limits_.segment_bytes) return true;
  disk_bytes_ += open_.size();
  const std::optional<HintDisk::SegmentId> id = disk_->write(std::exchange(open_, {}));
  if (id) segments_.push_back(*id);
  return id.has_value();
}

HintDisk::Read HintShelf::pop(std::vector<OrderedFrame>* frames) {
  DYNO_CHECK(!empty());
  std::string bytes;
  if (segments_.empty()) {
    bytes.swap(open_);
  } else {
    const HintDisk::Read read = disk_->read(segments_.front(), &bytes);
    if (read != HintDisk::Read::kDone) return read;
    disk_->erase(segments_.front());
    segments_.pop_front();
    disk_bytes_ -= bytes.size();
  }
  BodyReader reader(bytes);
  for (std::string_view rest = bytes; !rest.empty(); reader.rest(rest)) {
    DYNO_CHECK(!empty());
    ShelfEntry entry;
    entry.visit(reader);
    Frame frame{entry.stamp, std::move(entry.tokens), std::string(entry.frame)};
    frames->push_back({entry.order, std::make_shared<const Frame>(std::move(frame))});
    --size_;
  }
  if (empty()) slots_.clear();
  return HintDisk::Read::kDone;
}

void HintShelf::clear() {
  for (HintDisk::SegmentId id : std::exchange(segments_, {})) disk_->erase(id);
  std::string().swap(open_);
  size_ = disk_bytes_ = 0;
  slots_.clear();
}

}  // namespace dyno
