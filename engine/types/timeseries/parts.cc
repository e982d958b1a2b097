// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/parts.h"

#include <functional>
#include <vector>

#include "engine/types/byte_reader.h"
#include "engine/types/timeseries/entry_form.h"
#include "engine/types/timeseries/part_format.h"
#include "engine/types/timeseries/series_record.h"
#include "protocol/check.h"

namespace dyno::timeseries {
namespace {

constexpr Samples::Order kAscending = Samples::Order::kForward;
using Tell = std::function<void(const KeyPart&)>;

// Keeps the key's one term right while the record changes.
class RecordEdit {
 public:
  explicit RecordEdit(PartState& state) : state_(state), record_(state.make<SeriesRecord>()) {
    if (!record_.empty()) state_.drop_term({}, record_.born.latest, detail());
  }
  ~RecordEdit() {
    if (record_.empty()) return;
    state_.add_term({}, record_.born.latest, detail());
    state_.await_collection();
  }
  RecordEdit(const RecordEdit&) = delete;
  RecordEdit& operator=(const RecordEdit&) = delete;

  SeriesRecord* operator->() const { return &record_; }
  SeriesRecord& operator*() const { return record_; }

 private:
  [[nodiscard]] uint64_t detail() const { return record_.detail(record_.sum_of_samples); }

  PartState& state_;
  SeriesRecord& record_;
};

// --- Telling ------------------------------------------------------------------------------------

void tell_samples(std::span<const Sample> samples, Stamp stamp, const Tell& tell) {
  tell({PartName::of(samples).text(), part_value(samples), stamp});
}

// Neighbours with the same timestamp make a run.
void tell_stamped(const SeriesRecord& record, std::span<const Sample> samples, const Tell& tell) {
  StampFinder stamps(record);
  while (!samples.empty()) {
    const Stamp stamp = stamps.find(samples.front().time);
    size_t count = 1;
    while (count < samples.size() && stamps.find(samples[count].time) == stamp) ++count;
    tell_samples(samples.first(count), stamp, tell);
    samples = samples.subspan(count);
  }
}

void tell_cuts(const SeriesRecord& record, TimeRange range, const Tell& tell) {
  record.cuts.for_each(range, [&](TimeRange cut, Stamp stamp) {
    tell({PartName{PartName::kCut, cut}.text(), {}, stamp});
  });
}

// What is left of the writes of that name.
void tell_named(PartState& state, const PartName& name, const Tell& tell) {
  SeriesRecord& record = state.make<SeriesRecord>();
  const Series& series = series_in(state.key().entry());
  if (name.kind == PartName::kHead) return tell({name.text(), {}, record.born.latest});
  if (name.kind == PartName::kSection) {
    const Stamp stamp = record.written(name.section).stamp;
    if (stamp != 0) tell({name.text(), series.section(name.section), stamp});
    return;
  }
  tell_cuts(record, name.times, tell);
  series.samples.scan(name.times, kAscending, [&](std::span<Sample> some) {
    tell_stamped(record, some, tell);
    return true;
  });
}

void tell_one_part(PartTeller& teller, std::string_view text) {
  const std::optional<PartName> name = PartName::read(text);
  if (!name || !teller.key().is(kTimeSeries)) return;
  tell_named(teller, *name, [&teller](const KeyPart& part) { teller.tell(part); });
}

bool tell_all_parts(PartTeller& teller, PartCursor* cursor) {
  if (!teller.key().is(kTimeSeries)) return true;
  const Tell tell = [&teller](const KeyPart& part) { teller.tell(part); };
  const SeriesRecord& record = teller.make<SeriesRecord>();
  tell_named(teller, {}, tell);
  if (cursor->step == 0) {
    for (const Section section : kSections) tell_named(teller, PartName::of(section), tell);
    tell_cuts(record, {}, tell);
  }
  const Samples& samples = series_in(teller.key().entry()).samples;
  const Time from = time_of_cursor(*cursor);
  const TimeRange at_hand = samples.in_memory({from, kTimeMax}, kAscending);
  Time told = from - 1;
  samples.scan(at_hand, kAscending, [&](std::span<Sample> some) {
    tell_stamped(record, some, tell);
    told = some.back().time;
    return !teller.is_full();
  });
  if (samples.empty() || told >= samples.last().time) return true;
  *cursor = {.step = 1, .first = static_cast<uint64_t>(told + 1)};
  return false;
}

void visit_series_term(PartState& state, const PartOps::VisitTerm& visit) {
  if (!state.key().is(kTimeSeries)) return;
  const Samples& samples = series_in(state.key().entry()).samples;
  uint64_t sum = 0;
  Block block;
  for (size_t i = 0; i < samples.chunk_count(); ++i) {
    if (samples.chunk(i).is_away) {
      sum += samples.chunk(i).away_hash;
    } else {
      for (const Sample sample : samples.read(i, &block)) sum += hash_of(sample);
    }
  }
  const SeriesRecord& record = state.make<SeriesRecord>();
  visit({}, record.born.latest, record.detail(sum));
}

// --- Writes -------------------------------------------------------------------------------------

void count_range_out(SeriesRecord& record, const Samples& samples, TimeRange range) {
  samples.scan(range, kAscending, [&record](std::span<Sample> some) {
    for (const Sample sample : some) record.count_out(sample);
    return true;
  });
  record.stamps.erase(range);
}

//   image := 'U' name latest:u64 (name:sized value:sized stamp:u64)*
//
// Names overlap, so telling one later might tell the transaction's own writes. An image has all
// that restores its name, and they are retracted from the last to the first.
void keep_before_image(PartWrite& write, const PartName& name) {
  std::string image = static_cast<char>(PartName::kBeforeImage) + name.text();
  append_fixed(&image, write.make<SeriesRecord>().born.latest);
  tell_named(write, name, [&image](const KeyPart& part) {
    append_label(&image, {part.name, part.value});
    append_fixed(&image, part.stamp);
  });
  write.will_change(image);
}

void write_whole(PartWrite& write, SeriesRecord& record, Stamp stamp) {
  const Tell emit = [&write](const KeyPart& part) { write.emit(part); };
  const Series& series = series_in(write.key().entry());
  for (const Section section : kSections) {
    const std::string bytes = series.section(section);
    if (bytes.empty()) continue;
    record.written(section) = {stamp, section_hash(bytes)};
    emit({PartName::of(section).text(), bytes, stamp});
  }
  series.samples.scan({}, kAscending, [&](std::span<Sample> some) {
    for (const Sample sample : some) record.count_in(sample);
    tell_samples(some, stamp, emit);
    record.set_stamps(some, stamp);
    return true;
  });
}

PartName name_of_change(const Effect& effect) {
  const auto change = static_cast<Change>(effect.count);
  if (change == Change::kCreated) return {};
  if (change == Change::kSample) return {PartName::kSample, {effect.position, effect.position}};
  if (change == Change::kSection) return PartName::of(static_cast<Section>(effect.position));
  return {PartName::kCut, range_of(effect)};
}

void write_series_effect(PartWrite& write, const Effect& effect) {
  const PartName name = name_of_change(effect);
  const SeriesRecord* former = write.find<SeriesRecord>();
  if (effect.at_head && name.kind != PartName::kHead && former != nullptr) {
    keep_before_image(write, name);
  }
  const Stamp stamp = write.stamp_after(former == nullptr ? 0 : former->born.latest);
  write.claim(stamp);
  const RecordEdit record(write);
  record->born.add(stamp);
  ++record->logged_parts;
  if (name.kind == PartName::kHead) return write_whole(write, *record, stamp);
  std::string value(effect.value);
  if (name.kind == PartName::kSample) {
    Sample sample{effect.position, effect.score};
    if (!effect.is_new) record->count_out({sample.time, effect.score_before});
    record->count_in(sample);
    value = part_value({&sample, 1});
    record->set_stamps({&sample, 1}, stamp);
  } else if (name.kind == PartName::kSection) {
    record->written(name.section) = {stamp, section_hash(value)};
  } else {
    count_range_out(*record, series_in(write.key().entry()).samples, name.times);
    record->cuts.add(name.times, stamp);
  }
  write.emit({name.text(), value, stamp});
}

// --- Merges -------------------------------------------------------------------------------------

// Changes a series and its record together.
class SeriesMerge {
 public:
  explicit SeriesMerge(PartMerge& merge)
      : merge_(merge), record_(merge), series_(series_in(merge.key().entry())) {}

  [[nodiscard]] SeriesRecord& record() const { return *record_; }

  void merge(const KeyPart& part) {
    const PartName name = PartName::read(part.name).value();
    bool wins = part.stamp > record_->born.latest;
    if (name.kind == PartName::kSection) {
      wins |= merge_section(name.section, part);
    } else if (name.kind == PartName::kCut) {
      wins |= record_->cuts.add(name.times, part.stamp);
      erase_below(name.times, part.stamp);
    } else if (name.kind != PartName::kHead) {
      Block block;
      wins |= merge_samples(samples_of_part(name, part.value, &block), part.stamp);
    }
    record_->born.add(part.stamp);
    ++record_->logged_parts;
    if (!wins) merge_.lose(rival_);
  }

  void set_section(Section section, std::string_view bytes, Stamp stamp) {
    record_->written(section) = {stamp, stamp == 0 ? 0 : section_hash(bytes)};
    DYNO_CHECK(series_.set_section(section, bytes));
    merge_.changed();
  }

  // Removes the samples of the range that were written before the floor.
  void erase_below(TimeRange range, Stamp floor) {
    Samples kept;
    Samples kept_stamps;
    const uint64_t count = record_->sample_count;
    StampFinder stamps(*record_);
    series_.samples.scan(range, kAscending, [&](std::span<Sample> some) {
      for (const Sample sample : some) {
        const Stamp stamp = stamps.find(sample.time);
        if (stamp < floor) {
          record_->count_out(sample);
          continue;
        }
        kept.put(sample);
        if (stamp != record_->settled) kept_stamps.put({sample.time, std::bit_cast<double>(stamp)});
      }
      return true;
    });
    if (record_->sample_count == count) return;
    replace(&series_.samples, range, kept);
    replace(&record_->stamps, range, kept_stamps);
    merge_.changed();
  }

 private:
  static void replace(Samples* samples, TimeRange range, const Samples& kept) {
    samples->erase(range);
    kept.scan({}, kAscending, [samples](std::span<Sample> some) {
      samples->put(some);
      return true;
    });
  }

  bool merge_section(Section section, const KeyPart& part) {
    const SeriesRecord::Written here = record_->written(section);
    if (std::pair(part.stamp, section_hash(part.value)) <= std::pair(here.stamp, here.hash)) {
      if (here.stamp > part.stamp) rival_ = here.stamp;
      return false;
    }
    set_section(section, part.value, part.stamp);
    return true;
  }

  bool merge_samples(std::span<Sample> samples, Stamp stamp) {
    SampleFinder values(series_.samples);
    StampFinder stamps(*record_);
    size_t winners = 0;
    bool differs = false;
    for (const Sample sample : samples) {
      const std::optional<double> value = values.find(sample.time);
      const Sample old{sample.time, value.value_or(0)};
      const Stamp here =
          value ? stamps.find(sample.time) : record_->cuts.stamp_of({sample.time, sample.time});
      if (here > stamp && here != record_->settled) rival_ = std::max(rival_, here);
      if (here > stamp || (value && here == stamp && sample.bits() <= old.bits())) continue;
      if (value) record_->count_out(old);
      record_->count_in(sample);
      differs |= !value || old.bits() != sample.bits();
      samples[winners++] = sample;
    }
    if (winners == 0) return false;
    if (differs) {
      series_.samples.put(samples.first(winners));
      merge_.changed();
    }
    record_->set_stamps(samples.first(winners), stamp);
    return true;
  }

  PartMerge& merge_;
  RecordEdit record_;
  Series& series_;
  Stamp rival_ = 0;
};

void merge_series_part(PartMerge& merge, const KeyPart& part) {
  Key& key = merge.key();
  if (!key.exists()) {
    key.put(make_entry(key.db(), key.name(), std::make_unique<Series>()));
    merge.changed();
  }
  SeriesMerge(merge).merge(part);
}

void purge_series(PartMerge& merge, Stamp floor) {
  const Births born = merge.make<SeriesRecord>().born;
  if (born.oldest >= floor) return;
  if (born.latest < floor || !merge.key().exists()) {
    *RecordEdit(merge) = SeriesRecord();
    if (merge.key().exists()) merge.key().drop();
    return merge.changed();
  }
  SeriesMerge series(merge);
  SeriesRecord& record = series.record();
  for (const Section section : kSections) {
    const Stamp stamp = record.written(section).stamp;
    if (stamp != 0 && stamp < floor) series.set_section(section, {}, 0);
  }
  series.erase_below({}, floor);
  record.cuts.forget_below(floor);
  record.born.oldest = floor;
}

void retract_to_image(PartMerge& merge, std::string_view image) {
  if (!image.starts_with(PartName::kBeforeImage) || !merge.key().is(kTimeSeries)) return;
  image.remove_prefix(1);
  const PartName name = PartName::take(&image).value();
  SeriesMerge series(merge);
  if (name.kind == PartName::kSection) {
    series.set_section(name.section, {}, 0);
  } else {
    series.erase_below(name.times, UINT64_MAX);
    series.record().cuts.forget(name.times);
  }
  ByteReader in(image);
  const auto latest = in.fixed<Stamp>();
  // A flush may have come meanwhile.
  const Stamp floor = series.record().born.oldest;
  while (!in.rest().empty()) {
    const KeyPart part{in.sized(), in.sized(), in.fixed<Stamp>()};
    if (part.stamp >= floor) series.merge(part);
  }
  series.record().born.latest = std::max(latest, floor);
}

}  // namespace

const PartOps kPartOps{
    .write = write_series_effect,
    .merge = merge_series_part,
    .erase = nullptr,
    .purge = purge_series,
    .tell_all = tell_all_parts,
    .for_each_term = visit_series_term,
    .tell_one = tell_one_part,
    .collect = [](PartRecord& record,
                  Stamp horizon) { return static_cast<SeriesRecord&>(record).settle(horizon); },
    .retract = retract_to_image};

std::optional<TimeRange> times_of_part(std::string_view name) {
  if (name.starts_with(PartName::kBeforeImage)) name.remove_prefix(1);
  const std::optional<PartName> part = PartName::take(&name);
  return part && part->has_times() ? std::optional(part->times) : std::nullopt;
}

Time time_of_cursor(const PartCursor& cursor) {
  return cursor.step == 0 ? 0 : static_cast<Time>(std::min<uint64_t>(cursor.first, kTimeMax));
}

}  // namespace dyno::timeseries
