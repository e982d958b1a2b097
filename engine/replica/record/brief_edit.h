// SPDX-License-Identifier: Apache-2.0
//
// One write to the brief record of a collection (brief_record.h) that copies the parts which it
// does not concern as they are. BriefRecord::read() would make objects of all of them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "engine/replica/record/brief_record.h"
#include "engine/replica/record/few_stamps.h"

namespace dyno {

class BriefEdit {
 public:
  // `brief` may be null.
  BriefEdit(BriefRecord* brief, Type type);

  // Whether the key exists at that time and has the type, has had no other lately, and has no
  // evictions and no fields that will expire. All that follows requires it.
  [[nodiscard]] bool is_plain(int64_t now_ms) const {
    return contents_ != nullptr && (deadline_ms_ < 0 || deadline_ms_ > now_ms);
  }
  [[nodiscard]] Stamp latest() const { return latest_; }
  [[nodiscard]] Stamp clear() const { return stamps_[kClear]; }
  [[nodiscard]] bool keeps_digest() const { return (*contents_ & 1) != 0; }

  // The length of a list; 0 if a further item would change the form of its identities.
  [[nodiscard]] size_t pushable_size() const;
  // False unless the key has counters, and all are in the record.
  [[nodiscard]] bool copy_counters(FewCounters* counters) const;

  // Either of these ends the edit, and returns the record, which may have moved. `change` is that
  // of the key's digest.
  // REQUIRES: pushable_size() != 0, and the item is later than latest().
  [[nodiscard]] BriefRecord* push(const ItemId& id, Digest change);
  // REQUIRES: copy_counters() has given them, and an increment at `stamp` has changed one.
  [[nodiscard]] BriefRecord* set_counters(const FewCounters& counters, Stamp stamp, Digest change);

 private:
  // In the order of the record.
  enum Place : size_t { kBase, kTypeStamp, kClear, kDeadlineStamp, kOtherStamp, kPlaceCount };

  [[nodiscard]] uint8_t shape() const { return *contents_ >> 1; }
  [[nodiscard]] const uint8_t* few_stamps() const {
    return contents_ + 1 + (keeps_digest() ? sizeof(Digest) : 0);
  }
  [[nodiscard]] const uint8_t* counters_begin() const;
  // Writes what comes before the contents, for a write at `stamp`. Returns the end.
  [[nodiscard]] uint8_t* write_stamps(uint8_t* bytes, Stamp stamp, uint32_t* head) const;
  // Writes the digest, if there is one, behind the byte `contents`.
  [[nodiscard]] FewStamps::Copy begin_contents(uint8_t* contents, Stamp stamp, Digest change) const;
  [[nodiscard]] uint8_t contents_of(uint8_t shape) const {
    return static_cast<uint8_t>(shape << 1 | (*contents_ & 1));
  }

  BriefRecord* brief_;
  uint32_t head_ = 0;
  Stamp latest_ = 0;
  std::array<Stamp, kPlaceCount> stamps_{};
  int64_t deadline_ms_ = -1;
  const uint8_t* stamps_begin_ = nullptr;
  const uint8_t* contents_ = nullptr;  // Null if the record is not plain at any time.
};

}  // namespace dyno
