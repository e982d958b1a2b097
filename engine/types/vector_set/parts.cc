// SPDX-License-Identifier: Apache-2.0
#include "engine/types/vector_set/parts.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/execution/before_change.h"
#include "engine/types/byte_reader.h"
#include "engine/types/vector_set/entry_form.h"

namespace dyno::vector_set {
namespace {

struct Content {
  Shape shape;
  Embedding embedding;
  std::string_view attributes;
};

std::string value_of(const VectorSet& set, const Element& element) {
  const Embedding embedding = set.embedding_of(element);
  std::string value;
  value.reserve(20 + embedding.bytes.size() + element.attributes().size());
  append_varint(&value, set.shape().dimensions);
  append_varint(&value, set.shape().input_dimensions);
  append_varint(&value, set.shape().links);
  append_fixed(&value, set.shape().quantization);
  append_fixed(&value, embedding.norm);
  append_fixed(&value, embedding.range);
  value.append(embedding.bytes).append(element.attributes());
  return value;
}

// Of a malformed value, the shape is not valid or the embedding does not fit it.
Content content_of(std::string_view value) {
  ByteReader reader(value);
  Content content{{reader.varint(), reader.varint(), reader.varint(), reader.fixed<Quantization>()},
                  {.norm = reader.fixed<float>(), .range = reader.fixed<float>()}};
  content.embedding.bytes = reader.bytes(content.shape.vector_bytes());
  content.attributes = reader.rest();
  return content;
}

bool is_valid(const KeyPart& part) {
  if (part.is_gone) return true;
  const Content content = content_of(part.value);
  return part.born == 0 && content.shape.is_valid() && content.embedding.fits(content.shape);
}

struct SetRecord final : PartRecord {
  [[nodiscard]] bool empty() const override { return stamps.empty(); }
  [[nodiscard]] Births births() const override {
    Births all;
    for (const auto& [name, stamp] : stamps) all.add(stamp);
    return all;
  }
  [[nodiscard]] Stamp stamp_of(std::string_view name) const {
    const auto found = stamps.find(name);
    return found == stamps.end() ? 0 : found->second;
  }
  void note(std::string_view name, Stamp stamp) {
    if (std::pair(stamp, name) <= std::pair(latest, std::string_view(latest_name))) return;
    latest = stamp;
    latest_name = name;
  }

  memory::NameMap<Stamp> stamps;         // Of all elements.
  memory::NameMap<memory::Text> hidden;  // The values of those that have another shape.
  // The latest element. It is looked for only while some are hidden; 0 if it is not known.
  Stamp latest = 0;
  memory::Text latest_name;
};

// Gives the element that timestamp, or takes it out of the record if that is 0.
void restamp(PartState& state, std::string_view name, Stamp stamp, bool shows = true) {
  auto& record = state.make<SetRecord>();
  auto row = record.stamps.lower_bound(name);
  if (row == record.stamps.end() || row->first != name) {
    row = record.stamps.emplace_hint(row, name, 0);
  } else if (const auto hidden = record.hidden.find(name); hidden != record.hidden.end()) {
    record.hidden.erase(hidden);
  } else {
    state.drop_term(name, row->second);
  }
  if (stamp == 0) {
    if (name == record.latest_name) record.latest = 0;
    record.stamps.erase(row);
    return;
  }
  row->second = stamp;
  if (record.latest != 0) record.note(name, stamp);
  if (shows) state.add_term(name, stamp);
}

// REQUIRES: the record has the element.
std::string current_value(PartState& state, std::string_view name) {
  const auto& hidden = state.find<SetRecord>()->hidden;
  if (const auto found = hidden.find(name); found != hidden.end())
    return std::string(found->second);
  const VectorSet& set = set_in(state.key().entry());
  return value_of(set, *set.find(name));
}

// --- Writes -------------------------------------------------------------------------------------

void write_removal(PartWrite& write, std::string_view name) {
  const Stamp stamp = write.stamp_after(write.find<SetRecord>()->stamp_of(name));
  restamp(write, name, 0);
  write.emit({.name = name, .stamp = stamp, .is_gone = true});
}

void write_effect(PartWrite& write, const Effect& effect) {
  const std::string_view name = effect.element;
  const SetRecord* record = write.find<SetRecord>();
  // Otherwise they would show when the last element that this client sees is removed.
  while (record != nullptr && !record->hidden.empty()) {
    const std::string other(record->hidden.begin()->first);
    write.will_change(other);
    write_removal(write, other);
  }
  if (effect.kind == EffectKind::kPartErase) return write_removal(write, name);
  const Stamp seen = std::max(record == nullptr ? 0 : record->stamp_of(name), write.gone(name));
  const Stamp stamp = write.stamp_after(seen);
  write.claim(stamp);
  write.unbury(name);
  restamp(write, name, stamp);
  write.emit({.name = name, .value = effect.value, .stamp = stamp, .prev = seen});
}

// --- Merges -------------------------------------------------------------------------------------

void show(Key& key, std::string_view name, const Content& content) {
  VectorSet& set = set_in(key.entry());
  set.set_attributes(set.put(name, content.embedding), content.attributes);
}

// Takes the element out of the value, if it is there.
void conceal(PartMerge& merge, std::string_view name) {
  Key& key = merge.key();
  const Element* element = key.exists() ? set_in(key.entry()).find(name) : nullptr;
  if (element == nullptr) return;
  set_in(key.entry()).size() == 1 ? key.drop() : erase_element(key, *element);
  merge.changed();
}

void change_shape(PartMerge& merge, const Shape& shape) {
  auto& record = *merge.find<SetRecord>();
  Key& key = merge.key();
  if (key.exists()) {
    const VectorSet& set = set_in(key.entry());
    for (const Element& element : set.elements()) {
      record.hidden.emplace(element.name(), std::string_view(value_of(set, element)));
      merge.drop_term(element.name(), record.stamp_of(element.name()));
    }
  }
  store_set(key, std::make_unique<VectorSet>(shape));
  std::erase_if(record.hidden, [&](const auto& row) {
    const Content content = content_of(row.second);
    if (content.shape != shape) return false;
    show(key, row.first, content);
    merge.add_term(row.first, record.stamp_of(row.first));
    return true;
  });
  merge.changed();
}

// Gives the set the shape of the latest element.
void settle(PartMerge& merge) {
  auto& record = *merge.find<SetRecord>();
  if (record.hidden.empty()) {
    record.latest = 0;
  } else {
    if (record.latest == 0) {
      for (const auto& [name, stamp] : record.stamps) record.note(name, stamp);
    }
    const auto latest = record.hidden.find(record.latest_name);
    if (latest != record.hidden.end()) change_shape(merge, content_of(latest->second).shape);
  }
  if (merge.key().exists()) ask_for_links(merge.key());
}

void merge_part(PartMerge& merge, const KeyPart& part) {
  auto& record = merge.make<SetRecord>();
  const Stamp old = record.stamp_of(part.name);
  const Stamp here = std::max(old, merge.gone(part.name));
  if (part.stamp < here) return merge.lose(here);
  if (part.stamp == old && part.value <= current_value(merge, part.name)) return;
  if (part.prev < old) merge.count_conflict(old);
  merge.unbury(part.name);
  const Content content = content_of(part.value);
  Key& key = merge.key();
  if (!key.exists()) store_set(key, std::make_unique<VectorSet>(content.shape));
  const bool shows = set_in(key.entry()).shape() == content.shape;
  restamp(merge, part.name, part.stamp, shows);
  if (shows) {
    show(key, part.name, content);
    merge.changed();
  } else {
    record.hidden.emplace(part.name, part.value);
    conceal(merge, part.name);
  }
  settle(merge);
}

void retract(PartMerge& merge, std::string_view name) {
  if (merge.find<SetRecord>()->stamp_of(name) == 0) return;
  restamp(merge, name, 0);
  conceal(merge, name);
  settle(merge);
}

bool erase_part(PartMerge& merge, const KeyPart& tombstone) {
  if (tombstone.stamp <= merge.find<SetRecord>()->stamp_of(tombstone.name)) return false;
  retract(merge, tombstone.name);
  return true;
}

void purge(PartMerge& merge, Stamp floor) {
  std::vector<std::string> older;
  for (const auto& [name, stamp] : merge.make<SetRecord>().stamps) {
    if (stamp < floor) older.emplace_back(name);
  }
  // Mending the graph around each would take longer than building that of the rest.
  Key& key = merge.key();
  if (key.exists() && 2 * older.size() > set_in(key.entry()).size()) {
    set_in(key.entry()).unlink_all();
  }
  for (const std::string& name : older) {
    restamp(merge, name, 0);
    conceal(merge, name);
  }
  settle(merge);
}

// --- States -------------------------------------------------------------------------------------

// A name may be empty, so the cursor's step tells whether it has one.
bool tell_all(PartTeller& teller, PartCursor* cursor) {
  const auto& stamps = teller.find<SetRecord>()->stamps;
  auto row = cursor->step == 0 ? stamps.begin() : stamps.upper_bound(cursor->name);
  for (; row != stamps.end(); ++row) {
    const auto& [name, stamp] = *row;
    if (!teller.wants(stamp)) continue;
    teller.tell({.name = name, .value = current_value(teller, name), .stamp = stamp});
    if (!teller.is_full()) continue;
    *cursor = {.step = 1, .name = std::string(name)};
    return false;
  }
  return true;
}

void tell_one(PartTeller& teller, std::string_view name) {
  const SetRecord* record = teller.find<SetRecord>();
  const Stamp stamp = record == nullptr ? 0 : record->stamp_of(name);
  if (stamp != 0) teller.tell({.name = name, .value = current_value(teller, name), .stamp = stamp});
}

void for_each_term(PartState& state, const PartOps::VisitTerm& visit) {
  const auto& record = *state.find<SetRecord>();
  for (const auto& [name, stamp] : record.stamps) {
    if (!record.hidden.contains(name)) visit(name, stamp, 0);
  }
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

void will_change(Key& key, std::string_view name) {
  if (BeforeChange* before = BeforeChange::of(key)) before->will_change_element(key, name);
}

void record_element(Key& key, const Element& element) {
  if (!key.records()) return;
  key.record(EffectKind::kPart, element.name(), value_of(set_in(key.entry()), element));
}

}  // namespace dyno::vector_set
