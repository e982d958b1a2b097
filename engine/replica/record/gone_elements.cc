// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/gone_elements.h"

#include <array>
#include <bit>
#include <cstring>

namespace dyno {
namespace {

Digest term(const DigestHash& hash, std::string_view name, Stamp stamp) {
  return hash.term(0, hash.element(name), stamp);
}

}  // namespace

Stamp GoneElements::read(const NameTable::Node& node) {
  Stamp stamp;
  std::memcpy(&stamp, node.value(), sizeof(stamp));
  return stamp;
}

Stamp GoneElements::find(std::string_view name) const {
  const NameTable::Row row = stamps_.find(name);
  return row ? read(*row) : 0;
}

bool GoneElements::add(const DigestHash& hash, std::string_view name, Stamp stamp) {
  const NameTable::Row row = stamps_.find(name);
  if (row && read(*row) >= stamp) return false;
  const auto value = std::bit_cast<std::array<uint8_t, sizeof(stamp)>>(stamp);
  digest_ += term(hash, name, stamp);
  if (row) digest_ -= term(hash, name, read(*row));
  stamps_.put(row, name, value);
  return true;
}

bool GoneElements::erase(const DigestHash& hash, std::string_view name) {
  const NameTable::Row row = stamps_.find(name);
  if (!row) return false;
  digest_ -= term(hash, name, read(*row));
  stamps_.erase(row);
  return true;
}

bool GoneElements::erase_until(const DigestHash& hash, Stamp stamp, size_t wanted) {
  return stamps_.visit_next(wanted, [&](const NameTable::Node& node) {
    if (read(node) <= stamp) erase(hash, node.name());
  });
}

}  // namespace dyno
