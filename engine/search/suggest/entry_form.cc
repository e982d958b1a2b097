// SPDX-License-Identifier: Apache-2.0
#include "engine/search/suggest/entry_form.h"

#include <cmath>
#include <string>

#include "engine/search/suggest/parts.h"
#include "engine/types/rdb_module.h"

namespace dyno::suggest {
namespace {

constexpr uint16_t kVersionWithPayloads = 1;
constexpr uint16_t kVersionWithCounts = 2;

Entry* entry_of(int db, std::string_view name, bool has_deadline, const Dictionary& dictionary) {
  Entry* entry = Entry::make(kSuggestions, Encoding::kLarge, db, name, has_deadline, sizeof(void*));
  entry->set_large(new Dictionary(dictionary));
  return entry;
}

void destroy(Entry* entry) {
  delete &dictionary_in(entry);
}

bool destroy_some(Entry* entry, size_t budget) {
  if (!dictionary_in(entry).destroy_some(budget)) return false;
  destroy(entry);
  return true;
}

Entry* copy(const Entry* entry, int db, std::string_view name) {
  Entry* fresh = entry_of(db, name, entry->has_deadline(), dictionary_in(entry));
  if (entry->has_deadline()) fresh->set_deadline(entry->deadline());
  return fresh;
}

void record(Key& key) {
  dictionary_in(key.entry()).for_each([&](const auto& each) { record_suggestion(key, each); });
  if (key.deadline() >= 0) key.record(EffectKind::kDeadline, {}, {}, key.deadline());
}

uint16_t save(const Entry* entry, std::string* out) {
  ModuleWriter writer(kModuleName, kVersionWithPayloads, out);
  writer.put_unsigned(dictionary_in(entry).size());
  dictionary_in(entry).for_each([&](const Dictionary::Suggestion& each) {
    writer.put_c_string(each.text);
    writer.put_double(each.score);
    writer.put_c_string(each.payload);
  });
  return writer.finish();
}

// Redis has an empty dictionary if it has ignored all that was added. Here no key is empty.
OwnedEntry load(std::string_view* bytes, uint64_t string_bytes_max) {
  ModuleReader reader(bytes, string_bytes_max);
  if (reader.version() > kVersionWithCounts) return nullptr;
  OwnedEntry entry(entry_of(0, {}, false, {}));
  Dictionary& dictionary = dictionary_in(entry.get());
  for (uint64_t left = reader.take_unsigned(); left > 0; --left) {
    const std::string text = reader.take_c_string();
    const auto score = static_cast<float>(reader.take_double());
    const std::string payload =
        reader.version() >= kVersionWithPayloads ? reader.take_c_string() : std::string();
    if (reader.version() >= kVersionWithCounts) (void)reader.take_unsigned();
    if (!reader.is_good() || !Dictionary::may_have(text) || std::isnan(score)) return nullptr;
    dictionary.put({text, score, payload});
  }
  if (!reader.finish() || dictionary.size() == 0) return nullptr;
  return entry;
}

}  // namespace

const ValueOps kValueOps = {
    .length = [](const Entry* entry) { return dictionary_in(entry).size(); },
    .value_bytes = [](const Entry*) { return sizeof(void*); },
    .destroy = destroy,
    .destroy_some = destroy_some,
    .copy = copy,
    .encoding_name = [](const Entry*) { return std::string_view("raw"); },
    .memory_bytes =
        [](const Entry* entry, size_t) {
          return memory::usable_bytes(entry) + dictionary_in(entry).memory_bytes();
        },
    .record = record,
};

const RdbOps kRdbOps = {.module = kModuleName, .save = save, .load = load};

Dictionary& make_dictionary(Key& key) {
  if (!key.exists()) key.put(entry_of(key.db(), key.name(), false, {}));
  return dictionary_in(key.entry());
}

}  // namespace dyno::suggest
