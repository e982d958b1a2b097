// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/brief_edit.h"

#include <algorithm>

#include "engine/replica/record/brief_layout.h"
#include "engine/replica/record/stamp_code.h"

namespace dyno {

BriefEdit::BriefEdit(BriefRecord* brief, Type type) : brief_(brief) {
  static_assert(kPlaceCount == kStampCount);
  if (brief == nullptr) return;
  head_ = brief->head();
  const uint32_t foreign =
      type == Type::kList ? kHasCounters | kFormMask << kStampsShift : kFormMask << kListShift;
  if (type_in(head_) != type || is_of_gone(head_) || eviction_count(head_) != 0 ||
      (head_ & (foreign | kHasFieldDeadlines)) != 0) {
    return;
  }
  latest_ = brief->latest();
  const uint8_t* at = stamps_begin_ = brief->stamps_begin(head_);
  StampCode code{latest_, 0};
  for (size_t i = 0; i < kPlaceCount; ++i) {
    at = code.read(at, head_ >> (kCodesShift + i * StampCode::kBits), &stamps_[i]);
    code.near = stamps_[kBase];
  }
  if (stamps_[kOtherStamp] != 0 || (type == Type::kList && stamps_[kBase] != 0)) return;
  if ((head_ & kHasDeadline) != 0) {
    uint64_t deadline;
    at = read_varint(at, &deadline);
    deadline_ms_ = coded_deadline_ms(stamps_[kDeadlineStamp], deadline);
  }
  contents_ = at;
}

size_t BriefEdit::pushable_size() const {
  const uint32_t form = head_ >> kListShift & kFormMask;
  if (form == kNone) return shape() < FewStamps::kItemsMax ? shape() : 0;
  const uint8_t* at = few_stamps();
  if (form == kObject) return take_address<ListRecord>(&at)->ids.size();
  uint64_t size;
  (void)read_varint(at + kAddressBytes, &size);
  return size < ItemIds::kChunkRuns ? size : 0;
}

const uint8_t* BriefEdit::counters_begin() const {
  const uint8_t* at = FewStamps::skip(few_stamps(), shape(), type_in(head_));
  if (stamps_[kBase] != 0) ++at;
  return (head_ >> kStampsShift & kFormMask) == kNone ? at : at + kAddressBytes;
}

bool BriefEdit::copy_counters(FewCounters* counters) const {
  if ((head_ & kHasCounters) == 0) return false;
  const uint8_t* at = counters_begin();
  if (*at == 0) return false;
  (void)counters->read(at, type_in(head_), latest_);
  return true;
}

uint8_t* BriefEdit::write_stamps(uint8_t* bytes, Stamp stamp, uint32_t* head) const {
  StampCode code{std::max(latest_, stamp), 0};
  uint8_t* at = put(bytes + kBitsBytes, code.latest);
  at = std::copy<const uint8_t*>(brief_->bytes() + kHeadBytes, stamps_begin_, at);
  *head = head_ & ~(((1U << kPlaceCount * StampCode::kBits) - 1) << kCodesShift);
  for (size_t i = 0; i < kPlaceCount; ++i) {
    const Stamp each = i == kTypeStamp ? std::max(stamps_[i], stamp) : stamps_[i];
    *head |= code.of(each) << (kCodesShift + i * StampCode::kBits);
    at = code.write(at, each);
    code.near = stamps_[kBase];
  }
  if ((head_ & kHasDeadline) == 0) return at;
  return write_varint(at, deadline_code(stamps_[kDeadlineStamp], deadline_ms_));
}

FewStamps::Copy BriefEdit::begin_contents(uint8_t* contents, Stamp stamp, Digest change) const {
  const uint8_t* from = contents_ + 1;
  uint8_t* to = contents + 1;
  if (keeps_digest()) to = put(to, take<Digest>(&from) + change);
  return {from, to, shape(), {latest_, stamps_[kDeadlineStamp]}, std::max(latest_, stamp)};
}

BriefRecord* BriefEdit::push(const ItemId& id, Digest change) {
  std::array<uint8_t, kRecordBytesMax> bytes;
  uint32_t head;
  uint8_t* const contents = write_stamps(bytes.data(), id.stamp, &head);
  FewStamps::Copy copy = begin_contents(contents, id.stamp, change);
  const uint32_t form = head >> kListShift & kFormMask;
  if (form == kNone) {
    copy.items_and(id);
  } else if (form == kObject) {
    auto* list = take_address<ListRecord>(&copy.from);
    list->ids.push(id);
    copy.to = put_address(copy.to, list);
  } else {
    const size_t size = pushable_size();
    void* chunk = ItemIds::push_to_chunk(take_address<void>(&copy.from), id);
    copy.to = write_varint(put_address(copy.to, chunk), size + 1);
  }
  *contents = contents_of(copy.shape);
  return BriefRecord::store({bytes.data(), copy.to}, head, brief_);
}

BriefRecord* BriefEdit::set_counters(const FewCounters& counters, Stamp stamp, Digest change) {
  std::array<uint8_t, kRecordBytesMax> bytes;
  uint32_t head;
  uint8_t* const contents = write_stamps(bytes.data(), stamp, &head);
  FewStamps::Copy copy = begin_contents(contents, stamp, change);
  copy.elements();
  *contents = contents_of(copy.shape);
  uint8_t* const at = std::copy(copy.from, counters_begin(), copy.to);
  return BriefRecord::store({bytes.data(), counters.write(at, copy.latest)}, head, brief_);
}

}  // namespace dyno
