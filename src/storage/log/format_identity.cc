// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/format_identity.h"

#include "src/storage/log/record_names.h"

namespace dyno {

void FormatIdentity::add_once_to(RocksStore::Batch* batch) {
  const std::string_view identity = needed();
  add(identity, batch);
  written_ = identity;
}

void FormatIdentity::add(std::string_view identity, RocksStore::Batch* batch) const {
  if (!identity.empty() && identity != written_) batch->put(record_names::kIdentity, identity);
}

std::string_view FormatIdentity::needed() {
  const bool has_further = replica_.keyspace().has_further_databases();
  if (const uint32_t types = replica_.types_had(); types >> kFirstAddedType != 0) {
    std::string& identity = with_types_[{types, has_further}];
    if (identity.empty()) identity = texts_.with_types(types, has_further);
    return identity;
  }
  if (has_further) return texts_.with_further_databases;
  if (is_left_.load() || !replica_.has_had(Type::kStream)) return {};
  return texts_.with_streams;
}

}  // namespace dyno
