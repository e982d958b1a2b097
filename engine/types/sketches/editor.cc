// SPDX-License-Identifier: Apache-2.0
#include "engine/types/sketches/editor.h"

#include "engine/types/sketches/cell_list.h"

namespace dyno::sketches {
namespace {

// Until finish(), the timestamp of a cell whose old bytes have been noted.
constexpr Stamp kNoted = kStampTopBit;

}  // namespace

Editor::Editor(Key& key) : Editor(*key.entry()->large<Sketch>()) {
  if (!key.records()) return;
  recording_ = &key;
  if (const uint8_t rack = key.context().effects->ring_rack(); rack != 0) own_ = rack;
}

void Editor::replace(const Cell& old, std::string_view bytes) {
  if (old.bytes == bytes) return;
  if (recording_ != nullptr && old.stamp != kNoted) append_cell(&before_, old, sketch_.born());
  sketch_.put({old.address, recording_ != nullptr ? kNoted : old.stamp, bytes});
}

void Editor::write(uint32_t table, uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    const Cell old = sketch_.cell(address_of(table, offset / kBlockBytes));
    char block[kBlockBytes];
    std::memcpy(block, old.bytes.data(), kBlockBytes);
    const size_t within = offset % kBlockBytes;
    const size_t size = bytes.copy(block + within, kBlockBytes - within);
    replace(old, {block, kBlockBytes});
    bytes.remove_prefix(size);
    offset += size;
  }
}

void Editor::add_to_sum(uint64_t offset, int64_t amount) {
  put(own_, offset, sketch_.table(own_).get<uint64_t>(offset) + static_cast<uint64_t>(amount));
}

void Editor::put_text(uint64_t index, std::string_view text) {
  replace(sketch_.cell(address_of(kTextTable, index)), text);
}

void Editor::finish() {
  if (before_.empty()) return;
  std::string changed;
  changed.reserve(sizeof(Stamp) + before_.size());
  append_fixed(&changed, sketch_.born());
  for_each_listed(before_, sketch_.born(), [&](const Cell& old) {
    const std::string_view bytes = sketch_.cell(old.address).bytes;
    if (bytes != old.bytes) append_cell(&changed, old, sketch_.born());
    sketch_.put({old.address, old.stamp, bytes});
  });
  before_.clear();
  if (changed.size() == sizeof(Stamp)) return;
  recording_->record(EffectKind::kPart, {}, changed, 0, static_cast<int64_t>(Change::kEdited));
}

}  // namespace dyno::sketches
