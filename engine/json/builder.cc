// SPDX-License-Identifier: Apache-2.0
#include "engine/json/builder.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <unordered_map>
#include <vector>

namespace dyno::json {
namespace {

// The tag, and a byte each for size and count: enough for most containers.
constexpr size_t kShortHeadBytes = 3;
constexpr size_t kKeptBuilderBytes = 64 << 10;

thread_local ByteBuffer spare_builder_bytes;

struct Member {
  std::string_view name;
  std::string_view bytes;  // Of the name and the value.
};

Member take_member(const uint8_t** at) {
  const auto* first = reinterpret_cast<const char*>(*at);
  const std::string_view name = Packed::sized_text(*at);
  const std::string_view value =
      Packed(reinterpret_cast<const uint8_t*>(name.data() + name.size())).bytes();
  const Member member{name, {first, static_cast<size_t>(value.data() + value.size() - first)}};
  *at += member.bytes.size();
  return member;
}

bool has_name(const uint8_t* at, size_t count, std::string_view name) {
  for (; count > 0; --count) {
    if (take_member(&at).name == name) return true;
  }
  return false;
}

// For few members. Names are compared only if their sizes and ends are alike.
bool repeats_name(const uint8_t* first, size_t count) {
  uint64_t seen = 0;
  const uint8_t* at = first;
  for (size_t i = 0; i < count; ++i) {
    const std::string_view name = take_member(&at).name;
    const size_t ends = name.empty() ? 0 : static_cast<size_t>(name.front() * 5 + name.back());
    const uint64_t bit = uint64_t{1} << (name.size() * 11 + ends) % 64;
    if ((seen & bit) != 0 && has_name(first, i, name)) return true;
    seen |= bit;
  }
  return false;
}

}  // namespace

Builder::Builder() {
  out_.swap(spare_builder_bytes);
}

Builder::~Builder() {
  clear();
  if (spare_builder_bytes.capacity() == 0) out_.swap(spare_builder_bytes);
}

std::string_view Builder::items(size_t opened) const {
  return out_.view().substr(opened + kShortHeadBytes);
}

void Builder::drop_items(size_t opened) {
  out_.truncate(opened + kShortHeadBytes);
}

size_t Builder::open(Kind kind) {
  *out_.reserve(kShortHeadBytes) =
      static_cast<char>(kind == Kind::kArray ? tag::kArray : tag::kObject);
  out_.commit(kShortHeadBytes);
  return out_.size() - kShortHeadBytes;
}

void Builder::close(size_t opened, size_t count, bool may_repeat) {
  const size_t first = opened + kShortHeadBytes;
  if (*at(opened) == tag::kArray) {
    if (count >= kIndexedCount) index_elements(first, count);
  } else if (may_repeat || count >= kIndexedCount) {
    while (!index_members(first, count)) count = drop_repeated_members(first, count);
  }
  uint8_t head[20];
  uint8_t* end = write_varint(head, varint_bytes(count) + out_.size() - first);
  end = write_varint(end, count);
  std::memcpy(out_.data() + opened + 1, head, 2);
  out_.insert(first,
              {reinterpret_cast<const char*>(head) + 2, static_cast<size_t>(end - head) - 2});
}

void Builder::clear() {
  out_.clear();
  out_.shrink(kKeptBuilderBytes);
}

const uint8_t* Builder::at(size_t offset) const {
  return reinterpret_cast<const uint8_t*>(out_.view().data()) + offset;
}

void Builder::index_elements(size_t first, size_t count) {
  uint32_t offset = 0;
  for (size_t i = 0; i < count; ++i) {
    if (i % kIndexStride == 0) out_.append(&offset, sizeof(offset));
    offset += static_cast<uint32_t>(Packed(at(first + offset)).bytes().size());
  }
}

bool Builder::index_members(size_t first, size_t count) {
  const uint8_t* items = at(first);
  if (count < kIndexedCount) return !repeats_name(items, count);
  std::vector<uint32_t> offsets(count);
  const uint8_t* next = items;
  for (uint32_t& offset : offsets) {
    offset = static_cast<uint32_t>(next - items);
    take_member(&next);
  }
  const auto name_at = [items](uint32_t offset) { return Packed::sized_text(items + offset); };
  std::sort(offsets.begin(), offsets.end(),
            [&](uint32_t a, uint32_t b) { return name_at(a) < name_at(b); });
  for (size_t i = 1; i < count; ++i) {
    if (name_at(offsets[i - 1]) == name_at(offsets[i])) return false;
  }
  out_.append(offsets.data(), count * sizeof(uint32_t));
  return true;
}

size_t Builder::drop_repeated_members(size_t first, size_t count) {
  const std::string before(out_.view().substr(first));
  std::unordered_map<std::string_view, size_t> places;
  std::vector<std::string_view> kept;
  const auto* next = reinterpret_cast<const uint8_t*>(before.data());
  for (size_t i = 0; i < count; ++i) {
    const Member member = take_member(&next);
    const auto [place, is_new] = places.try_emplace(member.name, kept.size());
    if (is_new) kept.emplace_back();
    kept[place->second] = member.bytes;
  }
  out_.truncate(first);
  for (std::string_view member : kept) out_.append(member);
  return kept.size();
}

}  // namespace dyno::json
