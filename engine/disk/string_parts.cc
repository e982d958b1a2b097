// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/string_parts.h"

#include <cstring>

namespace dyno {

bool PartSaver::save(Key& key, std::string* part) {
  if (!key.exists() || key.is_cold()) return false;
  if (saved_bytes_ == 0) {
    // The value may have changed since its form was checked.
    size_t unused = 0;
    if (disk_form(key.entry(), &unused) != DiskForm::kParts) return false;
    key.entry()->set_has_copy(true);
  } else if (!key.entry()->has_copy()) {
    return false;
  }
  const std::string_view text = key.entry()->text();
  part->assign(text.substr(saved_bytes_, kPartBytes));
  saved_bytes_ += part->size();
  is_done_ = saved_bytes_ == text.size();
  return true;
}

LooseValue make_loose_string(int db, std::string_view name, std::string_view text) {
  const size_t bytes = varint_bytes(text.size()) + text.size();
  LooseValue value;
  value.entry.reset(Entry::make(Type::kString, Encoding::kRaw, db, name, false, bytes));
  std::memcpy(write_varint(value.entry->value(), text.size()), text.data(), text.size());
  return value;
}

}  // namespace dyno
