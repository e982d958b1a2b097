// SPDX-License-Identifier: Apache-2.0
//
// A set of slots that always takes 2 KiB: what remains of a hint that grew too large.
#pragma once

#include <bitset>
#include <span>
#include <string>
#include <string_view>

#include "protocol/token.h"
#include "protocol/token_range.h"

namespace dyno {

class SlotSet {
 public:
  static constexpr size_t kBytes = kSlotCount / 8;

  void insert(SlotIndex slot) {
    size_ += contains(slot) ? 0 : 1;
    bits_.set(slot);
  }
  void erase(SlotIndex slot) {
    size_ -= contains(slot) ? 1 : 0;
    bits_.reset(slot);
  }
  void insert_all() {
    bits_.set();
    size_ = kSlotCount;
  }
  // The slots of a frame's tokens (frame.h).
  void insert_tokens(std::span<const Token> tokens) {
    if (tokens.empty()) insert_all();
    for (Token token : tokens) insert(slot_of(token));
  }
  void insert_ranges(std::span<const TokenRange> ranges) {
    for (const TokenRange& range : ranges) {
      for (uint32_t slot = slot_of(range.first); slot <= slot_of(range.last); ++slot) {
        insert(static_cast<SlotIndex>(slot));
      }
    }
  }
  void clear() { *this = {}; }
  void merge(const SlotSet& other) { size_ = (bits_ |= other.bits_).count(); }
  [[nodiscard]] bool contains(SlotIndex slot) const { return bits_.test(slot); }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] size_t size() const { return size_; }

  // One bit per slot, low bits first; empty if every slot is in the set.
  [[nodiscard]] std::string to_bytes() const {
    if (bits_.all()) return {};
    std::string bytes(kBytes, '\0');
    for (size_t slot = 0; slot < kSlotCount; ++slot) {
      if (bits_.test(slot)) bytes[slot / 8] = static_cast<char>(bytes[slot / 8] | 1 << slot % 8);
    }
    return bytes;
  }
  // False if the bytes do not encode a set.
  [[nodiscard]] bool from_bytes(std::string_view bytes) {
    if (bytes.empty()) {
      insert_all();
      return true;
    }
    if (bytes.size() != kBytes) return false;
    for (size_t slot = 0; slot < kSlotCount; ++slot) {
      bits_.set(slot, (static_cast<unsigned char>(bytes[slot / 8]) >> slot % 8 & 1) != 0);
    }
    size_ = bits_.count();
    return true;
  }

 private:
  std::bitset<kSlotCount> bits_;
  size_t size_ = 0;  // Streams ask for it in every turn.
};

}  // namespace dyno
