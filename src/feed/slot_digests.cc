// SPDX-License-Identifier: Apache-2.0
#include "src/feed/slot_digests.h"

#include <cstring>

namespace dyno {
namespace {

constexpr uint16_t kSlotIsKept = 0x8000;
constexpr size_t kSlotNoteBytes = sizeof(uint16_t) + sizeof(uint64_t);

}  // namespace

void SlotDigests::Note::append_to(std::string* notes) const {
  const auto head = static_cast<uint16_t>(is_kept ? slot | kSlotIsKept : slot);
  char note[kSlotNoteBytes];
  std::memcpy(note, &head, sizeof(head));
  std::memcpy(note + sizeof(head), &digest, sizeof(digest));
  notes->append(note, sizeof(note));
}

std::optional<SlotDigests::Note> SlotDigests::Note::take(std::string_view* notes) {
  if (notes->size() < kSlotNoteBytes) return std::nullopt;
  uint16_t head = 0;
  std::memcpy(&head, notes->data(), sizeof(head));
  Note note{static_cast<SlotIndex>(head % kSlotIsKept), kUnknown, head >= kSlotIsKept};
  if (note.slot >= kSlotCount) return std::nullopt;
  std::memcpy(&note.digest, notes->data() + sizeof(head), sizeof(note.digest));
  notes->remove_prefix(kSlotNoteBytes);
  return note;
}

std::optional<SlotDigests> SlotDigests::of(std::string_view bytes) {
  if (bytes.size() != kBytes) return std::nullopt;
  SlotDigests digests;
  std::memcpy(digests.digests_.data(), bytes.data(), kBytes);
  return digests;
}

std::string_view SlotDigests::bytes() const {
  return {reinterpret_cast<const char*>(digests_.data()), kBytes};
}

bool SlotDigests::add(std::string_view notes) {
  while (const std::optional<Note> note = Note::take(&notes)) {
    digests_[note->slot] = note->digest;
    if (note->is_kept) kept_.set(note->slot);
  }
  return notes.empty();
}

}  // namespace dyno
