// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/fact.h"

#include <cmath>
#include <optional>

#include "engine/types/byte_reader.h"

namespace dyno::json {
namespace {

constexpr uint8_t kWriteName = 0;
constexpr uint8_t kTotalName = 1;
constexpr uint8_t kOpeningName = 2;
constexpr uint8_t kEmptyingName = 3;

void append_sum(std::string* out, const Sum& sum) {
  append_varint(out, zigzag(static_cast<int64_t>(sum.whole)));
  append_fixed(out, sum.part);
}

Sum take_sum(ByteReader& in) {
  const auto whole = static_cast<uint64_t>(unzigzag(in.varint()));
  return {whole, in.fixed<double>()};
}

// All of a fact but its packed value, whose bytes are returned. Nothing if it is malformed.
std::optional<std::string_view> read_fact(const KeyPart& part, Fact* fact) {
  ByteReader name(part.name);
  ByteReader value(part.value);
  const auto first = name.fixed<uint8_t>();
  name.fixed<Stamp>();
  fact->version = part.stamp;
  if (first == kTotalName) {
    fact->form = Fact::Form::kTotal;
    fact->total.base = name.fixed<Version>();
    fact->total.actor = name.fixed<uint32_t>();
    fact->total.version = part.stamp;
    fact->total.own = take_sum(value);
    fact->total.seen = take_sum(value);
  } else if (first == kOpeningName) {
    fact->form = Fact::Form::kOpening;
  } else if (first == kEmptyingName) {
    fact->form = Fact::Form::kEmptying;
    fact->empties = value.fixed<uint8_t>() != 0;
  } else if (part.value.empty()) {
    fact->form = Fact::Form::kRemoval;
  } else {
    fact->place = value.varint();
  }
  fact->address = name.rest();
  if (first > kEmptyingName || name.failed() || value.failed()) return std::nullopt;
  return value.rest();
}

}  // namespace

std::string_view PartBuffer::name_of(std::string_view address, Stamp born) {
  name_.assign(1, kWriteName);
  append_fixed(&name_, born);
  return name_.append(address);
}

KeyPart PartBuffer::part_of(const Fact& fact, Stamp born) {
  value_.clear();
  if (fact.form == Fact::Form::kTotal) {
    name_.assign(1, kTotalName);
    append_fixed(&name_, born);
    append_fixed(&name_, fact.total.base);
    append_fixed(&name_, fact.total.actor);
    name_.append(fact.address);
    append_sum(&value_, fact.total.own);
    append_sum(&value_, fact.total.seen);
    value_.append(Scalar(fact.total.result).packed().bytes());
    return {.name = name_, .value = value_, .stamp = fact.version, .born = born};
  }
  if (fact.form == Fact::Form::kWrite) {
    append_varint(&value_, fact.place);
    value_.append(fact.value.bytes());
  }
  (void)name_of(fact.address, born);
  if (fact.form == Fact::Form::kOpening) name_[0] = kOpeningName;
  if (fact.form == Fact::Form::kEmptying) {
    name_[0] = kEmptyingName;
    value_.push_back(fact.empties ? 1 : 0);
  }
  return {.name = name_, .value = value_, .stamp = fact.version, .born = born};
}

bool is_valid_part(const KeyPart& part) {
  if (is_root(part)) {
    return !part.is_gone && part.birth() == part.stamp && is_packed_value(part.value, kDepthMax);
  }
  Fact fact;
  const std::optional<std::string_view> packed = read_fact(part, &fact);
  const std::optional<size_t> depth = address_depth(fact.address);
  if (!packed || !depth || *depth > kDepthMax) return false;
  const Stamp born = root_of(part);
  if (born == 0 || born >= part.stamp || (!part.is_gone && part.born != born)) return false;
  if (fact.form == Fact::Form::kRemoval) return *depth > 0;
  if (fact.form == Fact::Form::kOpening || fact.form == Fact::Form::kEmptying) {
    return !part.is_gone && packed->empty() && *depth < kDepthMax &&
           (*depth == 0) == (fact.form == Fact::Form::kEmptying);
  }
  if (fact.form == Fact::Form::kWrite) {
    return *depth > 0 && is_packed_value(*packed, kDepthMax - *depth);
  }
  const Total& total = fact.total;
  return total.base >= kRootVersion && total.base < part.stamp && std::isfinite(total.own.part) &&
         std::isfinite(total.seen.part) && is_packed_value(*packed, 0) &&
         Packed(*packed).kind() == Kind::kNumber;
}

Stamp root_of(const KeyPart& part) {
  return is_root(part) ? part.stamp : ByteReader(part.name.substr(1)).fixed<Stamp>();
}

Fact fact_of(const KeyPart& part) {
  Fact fact;
  const Packed packed(read_fact(part, &fact).value());
  if (fact.form == Fact::Form::kWrite) fact.value = packed;
  if (fact.form == Fact::Form::kTotal) fact.total.result = packed.number();
  return fact;
}

}  // namespace dyno::json
