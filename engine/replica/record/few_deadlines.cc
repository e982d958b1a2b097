// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/few_deadlines.h"

#include <algorithm>

namespace dyno {

size_t FewDeadlines::place_of(std::string_view field) const {
  size_t at = 0;
  for (; at < entries_.size(); at = next(at)) {
    const std::string_view here = field_at(at);
    // The last byte tells most names apart.
    if (here.size() == field.size() && (field.empty() || here.back() == field.back()) &&
        here == field) {
      break;
    }
  }
  return at;
}

std::optional<Stamp> FewDeadlines::find(std::string_view field) const {
  const size_t at = place_of(field);
  return at == entries_.size() ? std::nullopt : std::optional(stamp_at(at));
}

bool FewDeadlines::add(std::string_view field, Stamp stamp) {
  if (kHeadBytes + entries_.size() + kFieldAt + field.size() > kBytesMax) return false;
  entries_.append(reinterpret_cast<const char*>(&stamp), sizeof(stamp));
  entries_.push_back(static_cast<char>(field.size()));
  entries_.append(field);
  ++count_;
  return true;
}

std::optional<Stamp> FewDeadlines::take(std::string_view field) {
  const size_t at = place_of(field);
  if (at == entries_.size()) return std::nullopt;
  const Stamp stamp = stamp_at(at);
  entries_.erase(at, next(at) - at);
  --count_;
  return stamp;
}

uint8_t* FewDeadlines::write(uint8_t* at) const {
  *at++ = count_;
  *at++ = static_cast<uint8_t>(entries_.size());
  return std::copy(entries_.begin(), entries_.end(), at);
}

FewDeadlines FewDeadlines::read(const uint8_t* at) {
  // A further field seldom takes more, so it seldom needs a second allocation.
  constexpr size_t kSpareBytes = 32;
  FewDeadlines few;
  few.count_ = static_cast<uint8_t>(count_of(at));
  const size_t size = bytes_of(at) - kHeadBytes;
  few.entries_.reserve(size + kSpareBytes);
  few.entries_.assign(reinterpret_cast<const char*>(at + kHeadBytes), size);
  return few;
}

}  // namespace dyno
