// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/entry_form.h"

#include "engine/execution/before_change.h"
#include "engine/types/byte_reader.h"
#include "engine/types/shared/pages.h"
#include "protocol/check.h"

namespace dyno::timeseries {
namespace {

size_t samples_in_memory(const Entry* entry) {
  Samples& samples = series_in(entry).samples;
  return samples.size() - (samples.pages() == nullptr ? 0 : samples.pages()->away());
}

Entry* copy_entry(const Entry* entry, int db, std::string_view name) {
  auto series = std::make_unique<Series>(series_in(entry));
  series->samples.pages() = nullptr;
  series->indexed_as = 0;
  Entry* fresh = make_entry(db, name, std::move(series));
  if (!entry->has_deadline()) return fresh;
  fresh = Entry::with_deadline(fresh, true, sizeof(void*));
  fresh->set_deadline(entry->deadline());
  return fresh;
}

void record_change(Key& key, Change change, Effect effect) {
  effect.kind = EffectKind::kPart;
  effect.count = static_cast<int64_t>(change);
  effect.at_head = BeforeChange::of(key) != nullptr;
  key.record(effect);
}

void record_whole(Key& key) {
  if (key.records()) record_change(key, Change::kCreated, {});
  if (key.deadline() >= 0) key.record(EffectKind::kDeadline, {}, {}, key.deadline());
}

}  // namespace

const ValueOps kValueOps{
    .length = samples_in_memory,
    .value_bytes = [](const Entry*) { return sizeof(void*); },
    .destroy = [](Entry* entry) { delete &series_in(entry); },
    .destroy_some =
        [](Entry* entry, size_t) {
          delete &series_in(entry);
          return true;
        },
    .copy = copy_entry,
    .encoding_name = [](const Entry*) { return std::string_view("raw"); },
    .memory_bytes =
        [](const Entry* entry, size_t) {
          return memory::usable_bytes(entry) + series_in(entry).memory_bytes();
        },
    .record = record_whole,
};

Entry* make_entry(int db, std::string_view name, std::unique_ptr<Series> series) {
  Entry* entry = Entry::make(kTimeSeries, Encoding::kLarge, db, name, false, sizeof(void*));
  entry->set_large(series.release());
  return entry;
}

TimeRange range_of(const Effect& effect) {
  return {effect.position, ByteReader(effect.element).fixed<Time>()};
}

void create_series(Key& key, std::unique_ptr<Series> series) {
  key.put(make_entry(key.db(), key.name(), std::move(series)));
  record_whole(key);
}

void put_sample(Key& key, Sample sample, std::optional<double> before) {
  if (key.records()) {
    record_change(key, Change::kSample,
                  {.position = sample.time,
                   .score = sample.value,
                   .is_new = !before,
                   .score_before = before.value_or(0)});
  }
  series_in(key.entry()).samples.put(sample);
}

void erase_samples(Key& key, TimeRange range, Change change) {
  if (key.records()) {
    std::string last;
    append_fixed(&last, range.last);
    record_change(key, change, {.element = last, .position = range.first});
  }
  series_in(key.entry()).samples.erase(range);
}

void put_section(Key& key, Section section, std::string_view bytes) {
  if (key.records()) {
    record_change(key, Change::kSection,
                  {.value = bytes, .position = static_cast<int64_t>(section)});
  }
  DYNO_CHECK(series_in(key.entry()).set_section(section, bytes));
}

}  // namespace dyno::timeseries
