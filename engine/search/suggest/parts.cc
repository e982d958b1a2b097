// SPDX-License-Identifier: Apache-2.0
#include "engine/search/suggest/parts.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

#include "engine/search/suggest/entry_form.h"
#include "engine/types/byte_reader.h"

namespace dyno::suggest {
namespace {

std::string part_value_of(const Dictionary::Suggestion& suggestion) {
  std::string value;
  append_fixed(&value, suggestion.score);
  return value.append(suggestion.payload);
}

Dictionary::Suggestion suggestion_in(const KeyPart& part) {
  ByteReader reader(part.value);
  const auto score = reader.fixed<float>();
  return {part.name, score, reader.rest()};
}

bool is_valid(const KeyPart& part) {
  return part.is_gone ||
         (part.born == 0 && Dictionary::may_have(part.name) && part.value.size() >= sizeof(float) &&
          !std::isnan(suggestion_in(part).score));
}

struct DictionaryRecord final : PartRecord {
  [[nodiscard]] bool empty() const override { return stamps.empty(); }
  [[nodiscard]] Births births() const override {
    Births all;
    for (const auto& [text, stamp] : stamps) all.add(stamp);
    return all;
  }

  memory::NameMap<Stamp> stamps;
};

// 0 if there is no such suggestion.
Stamp stamp_of(const PartState& state, std::string_view text) {
  const auto* record = state.find<DictionaryRecord>();
  if (record == nullptr) return 0;
  const auto found = record->stamps.find(text);
  return found == record->stamps.end() ? 0 : found->second;
}

// A timestamp of 0 takes it out of the record.
void restamp(PartState& state, std::string_view text, Stamp stamp) {
  auto& stamps = state.make<DictionaryRecord>().stamps;
  const auto [row, is_new] = stamps.try_emplace(memory::Text(text));
  if (!is_new) state.drop_term(text, row->second);
  if (stamp == 0) return static_cast<void>(stamps.erase(row));
  row->second = stamp;
  state.add_term(text, stamp);
}

std::string current_value(PartState& state, std::string_view text) {
  return part_value_of(dictionary_in(state.key().entry()).find(text));
}

void write_effect(PartWrite& write, const Effect& effect) {
  const std::string_view text = effect.element;
  const Stamp seen = std::max(stamp_of(write, text), write.gone(text));
  const Stamp stamp = write.stamp_after(seen);
  if (effect.kind == EffectKind::kPartErase) {
    restamp(write, text, 0);
    return write.emit({.name = text, .stamp = stamp, .is_gone = true});
  }
  write.claim(stamp);
  write.unbury(text);
  restamp(write, text, stamp);
  write.emit({.name = text, .value = effect.value, .stamp = stamp, .prev = seen});
}

void merge_part(PartMerge& merge, const KeyPart& part) {
  const Stamp old = stamp_of(merge, part.name);
  const Stamp here = std::max(old, merge.gone(part.name));
  if (part.stamp < here) return merge.lose(here);
  if (part.stamp == old && part.value <= current_value(merge, part.name)) return;
  if (part.prev < old) merge.count_conflict(old);
  merge.unbury(part.name);
  restamp(merge, part.name, part.stamp);
  make_dictionary(merge.key()).put(suggestion_in(part));
  merge.changed();
}

void retract(PartMerge& merge, std::string_view text) {
  if (stamp_of(merge, text) == 0) return;
  restamp(merge, text, 0);
  Key& key = merge.key();
  if (!key.exists()) return;
  Dictionary& dictionary = dictionary_in(key.entry());
  dictionary.erase(text);
  if (dictionary.size() == 0) key.drop();
  merge.changed();
}

bool erase_part(PartMerge& merge, const KeyPart& tombstone) {
  if (tombstone.stamp <= stamp_of(merge, tombstone.name)) return false;
  retract(merge, tombstone.name);
  return true;
}

void purge(PartMerge& merge, Stamp floor) {
  std::vector<std::string> older;
  for (const auto& [text, stamp] : merge.make<DictionaryRecord>().stamps) {
    if (stamp < floor) older.emplace_back(text);
  }
  for (const std::string& text : older) retract(merge, text);
}

void tell_one(PartTeller& teller, std::string_view text) {
  if (const Stamp stamp = stamp_of(teller, text); stamp != 0) {
    teller.tell({.name = text, .value = current_value(teller, text), .stamp = stamp});
  }
}

bool tell_all(PartTeller& teller, PartCursor* cursor) {
  const auto& stamps = teller.find<DictionaryRecord>()->stamps;
  for (auto row = stamps.upper_bound(cursor->name); row != stamps.end(); ++row) {
    if (!teller.wants(row->second)) continue;
    tell_one(teller, row->first);
    if (!teller.is_full()) continue;
    cursor->name = std::string_view(row->first);
    return false;
  }
  return true;
}

void for_each_term(PartState& state, const PartOps::VisitTerm& visit) {
  for (const auto& [text, stamp] : state.find<DictionaryRecord>()->stamps) visit(text, stamp, 0);
}

}  // namespace

const PartFormat kPartFormat = {is_valid};

const PartOps kPartOps = {.write = write_effect,
                          .merge = merge_part,
                          .erase = erase_part,
                          .purge = purge,
                          .tell_all = tell_all,
                          .for_each_term = for_each_term,
                          .tell_one = tell_one,
                          .retract = retract};

void record_suggestion(Key& key, const Dictionary::Suggestion& suggestion) {
  if (key.records()) key.record(EffectKind::kPart, suggestion.text, part_value_of(suggestion));
}

}  // namespace dyno::suggest
