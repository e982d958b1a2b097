// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bloom/entry_form.h"

#include "engine/types/bloom/dump_forms.h"

namespace dyno::bloom {
namespace {

Entry* entry_of(int db, std::string_view name, bool has_deadline, std::unique_ptr<Filter> filter) {
  Entry* entry = Entry::make(kBloom, Encoding::kLarge, db, name, has_deadline, sizeof(void*));
  entry->set_large(filter.release());
  return entry;
}

size_t length(const Entry* entry) {
  return filter_in(entry).layers().size();
}

size_t value_bytes(const Entry* /*entry*/) {
  return sizeof(void*);
}

void destroy(Entry* entry) {
  delete &filter_in(entry);
}

bool destroy_some(Entry* entry, size_t /*budget*/) {
  destroy(entry);
  return true;
}

Entry* copy(const Entry* entry, int db, std::string_view name) {
  Entry* fresh =
      entry_of(db, name, entry->has_deadline(), std::make_unique<Filter>(filter_in(entry)));
  if (entry->has_deadline()) fresh->set_deadline(entry->deadline());
  return fresh;
}

std::string_view encoding_name(const Entry* /*entry*/) {
  return "raw";
}

size_t memory_bytes(const Entry* entry, size_t /*samples*/) {
  return memory::usable_bytes(entry) + filter_in(entry).memory_bytes();
}

void record(Key& key) {
  record_change(key, Change::kCreated);
  if (key.deadline() >= 0) key.record(EffectKind::kDeadline, {}, {}, key.deadline());
}

uint16_t save(const Entry* entry, std::string* out) {
  return save_filter(filter_in(entry), false, out);
}

void save_exactly(const Entry* entry, std::string* out) {
  save_filter(filter_in(entry), true, out);
}

OwnedEntry load(std::string_view* bytes, uint64_t string_bytes_max) {
  std::unique_ptr<Filter> filter = load_filter(bytes, string_bytes_max);
  return OwnedEntry(filter != nullptr ? entry_of(0, {}, false, std::move(filter)) : nullptr);
}

}  // namespace

const ValueOps kValueOps{length, value_bytes,   destroy,      destroy_some,
                         copy,   encoding_name, memory_bytes, record};
const RdbOps kRdbOps{
    .module = kModuleName, .save = save, .load = load, .save_exactly = save_exactly};

void store_filter(Key& key, std::unique_ptr<Filter> filter) {
  key.put(entry_of(key.db(), key.name(), false, std::move(filter)));
}

}  // namespace dyno::bloom
