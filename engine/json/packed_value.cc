// SPDX-License-Identifier: Apache-2.0
#include "engine/json/packed_value.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <vector>

#include "engine/types/byte_reader.h"

namespace dyno::json {
namespace {

constexpr double kPowersOfTen[] = {1e0, 1e1, 1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                   1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};

template <class T>
T fixed_at(const void* at, size_t index = 0) {
  T value;
  std::memcpy(&value, static_cast<const char*>(at) + index * sizeof(T), sizeof(T));
  return value;
}

bool skip_valid_value(ByteReader& in, size_t depth_max);

// The index has each member once, by strictly ascending names.
bool is_member_index(const char* items, const std::vector<uint32_t>& starts, const char* index) {
  std::string_view before;
  for (size_t i = 0; i < starts.size(); ++i) {
    const auto offset = fixed_at<uint32_t>(index, i);
    if (!std::binary_search(starts.begin(), starts.end(), offset)) return false;
    const auto name = Packed::sized_text(reinterpret_cast<const uint8_t*>(items) + offset);
    if (i > 0 && name <= before) return false;
    before = name;
  }
  return true;
}

bool is_container_body(Kind kind, std::string_view body, size_t depth_max) {
  ByteReader in(body);
  const uint64_t count = in.varint();
  if (in.failed() || count > body.size()) return false;
  const char* items = in.rest().data();
  const bool is_indexed = count >= kIndexedCount;
  std::vector<uint32_t> starts;
  const char* names[kIndexedCount];
  size_t name_sizes[kIndexedCount];
  for (size_t i = 0; i < count; ++i) {
    if (is_indexed && (kind == Kind::kObject || i % kIndexStride == 0)) {
      starts.push_back(static_cast<uint32_t>(in.rest().data() - items));
    }
    if (kind == Kind::kObject) {
      const std::string_view name = in.sized();
      if (!is_indexed) {
        for (size_t j = 0; j < i; ++j) {
          if (std::string_view(names[j], name_sizes[j]) == name) return false;
        }
        names[i] = name.data();
        name_sizes[i] = name.size();
      }
    }
    if (!skip_valid_value(in, depth_max)) return false;
  }
  const std::string_view index = in.rest();
  if (index.size() != starts.size() * sizeof(uint32_t)) return false;
  if (kind == Kind::kObject) return is_member_index(items, starts, index.data());
  return starts.empty() || std::memcmp(starts.data(), index.data(), index.size()) == 0;
}

bool skip_valid_value(ByteReader& in, size_t depth_max) {
  const auto first = in.fixed<uint8_t>();
  if (first >= tag::kShortString) {
    in.bytes(first - tag::kShortString);
  } else if (first == tag::kInteger || (first >= tag::kDecimal && first < tag::kDecimalEnd)) {
    in.varint();
  } else if (first == tag::kLarge) {
    return in.fixed<int64_t>() < 0;
  } else if (first == tag::kReal) {
    if (!std::isfinite(in.fixed<double>())) return false;
  } else if (first == tag::kString) {
    in.sized();
  } else if (first == tag::kArray || first == tag::kObject) {
    const Kind kind = first == tag::kArray ? Kind::kArray : Kind::kObject;
    return depth_max > 0 && is_container_body(kind, in.sized(), depth_max - 1);
  } else if (first > tag::kTrue) {
    return false;
  }
  return !in.failed();
}

}  // namespace

size_t Packed::depth() const {
  if (!is_container()) return 0;
  size_t deepest = 0;
  for (Items items(*this); items.left() > 0;) deepest = std::max(deepest, items.next().depth());
  return deepest + 1;
}

Number Packed::number() const {
  const uint8_t first = *at_;
  if (first < tag::kNull) return Number::of(int64_t{first});
  if (first == tag::kLarge) return Number::of(fixed_at<uint64_t>(at_ + 1));
  if (first == tag::kReal) return Number::of(fixed_at<double>(at_ + 1));
  uint64_t raw;
  read_varint(at_ + 1, &raw);
  if (first == tag::kInteger) return Number::of(unzigzag(raw));
  return Number::of(static_cast<double>(unzigzag(raw)) / kPowersOfTen[first - tag::kDecimal]);
}

Packed Packed::element(size_t index) const {
  const Items items(*this);
  if (index >= items.left()) return {};
  const uint8_t* at = items.at();
  if (const size_t entries = index_size(Kind::kArray, items.left())) {
    at += fixed_at<uint32_t>(end() - entries * sizeof(uint32_t), index / kIndexStride);
    index %= kIndexStride;
  }
  for (; index > 0; --index) at = Packed(at).end();
  return Packed(at);
}

Packed Packed::member(std::string_view name) const {
  Items items(*this);
  if (items.left() < kIndexedCount) {
    for (std::string_view own; items.left() > 0;) {
      const Packed value = items.next(&own);
      if (own == name) return value;
    }
    return {};
  }
  const uint8_t* index = end() - items.left() * sizeof(uint32_t);
  for (size_t low = 0, high = items.left(); low < high;) {
    const size_t middle = (low + high) / 2;
    const std::string_view own = sized_text(items.at() + fixed_at<uint32_t>(index, middle));
    const int order = own.compare(name);
    if (order == 0) return Packed(end_of(own));
    if (order < 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return {};
}

Scalar::Scalar(const Number& number) {
  if (number.form == Number::Form::kReal) {
    bytes_[0] = tag::kReal;
    std::memcpy(bytes_ + 1, &number.real, sizeof(number.real));
  } else if (number.form == Number::Form::kLarge) {
    bytes_[0] = tag::kLarge;
    std::memcpy(bytes_ + 1, &number.whole, sizeof(number.whole));
  } else if (number.whole >= 0 && number.whole < tag::kNull) {
    bytes_[0] = static_cast<uint8_t>(number.whole);
  } else {
    bytes_[0] = tag::kInteger;
    write_varint(bytes_ + 1, zigzag(number.whole));
  }
}

bool is_packed_value(std::string_view bytes, size_t depth_max) {
  ByteReader in(bytes);
  return bytes.size() <= UINT32_MAX && skip_valid_value(in, depth_max) && in.is_done();
}

}  // namespace dyno::json
