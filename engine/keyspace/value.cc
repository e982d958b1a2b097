// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/value.h"

namespace dyno {

const ValueOps& value_ops(Type type) {
  switch (type) {
    case Type::kString:
      return kStringOps;
    case Type::kList:
      return kListOps;
    case Type::kSet:
      return kSetOps;
    case Type::kZSet:
      return kZSetOps;
    case Type::kHash:
      return kHashOps;
    default:
      return registered_value_ops(type);
  }
}

int64_t next_element_deadline(const Entry* entry) {
  if (!has_timed_elements(entry->type()) || entry->encoding() == Encoding::kCold) return -1;
  return value_ops(entry).next_deadline(entry);
}

void destroy_entry(Entry* entry) {
  if (entry->encoding() == Encoding::kLarge) value_ops(entry).destroy(entry);
  memory::release(entry);
}

}  // namespace dyno
