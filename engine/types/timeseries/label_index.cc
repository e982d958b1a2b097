// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/label_index.h"

#include "engine/base/bit_mix.h"
#include "engine/types/timeseries/entry_form.h"

namespace dyno::timeseries {
namespace {

memory::Text posting_name(Label label) {
  return memory::Text(label.first).append("=").append(label.second);
}

}  // namespace

LabelIndex& LabelIndex::of(Keyspace& keyspace) {
  return static_cast<LabelIndex&>(
      keyspace.observers().label_index([&] { return std::make_unique<LabelIndex>(keyspace); }));
}

void LabelIndex::note_loaded(Context& context, std::string_view key) {
  of(context.keyspace).look_at(context.db, key, false);
}

void LabelIndex::on_change_of_all() {
  const std::lock_guard lock(mutex_);
  by_label_.clear();
  unknown_.clear();
  for (std::unique_ptr<Listed>& listed : by_slot_) listed.reset();
  ++clearings_;
  is_built_ = false;
}

void LabelIndex::post(const Listed::value_type& listed, bool is_present) {
  if (!listed.second)
    return is_present ? void(unknown_.insert(&listed)) : void(unknown_.erase(&listed));
  for (const Label& label : labels_in(*listed.second)) {
    const auto posting = by_label_.try_emplace(posting_name(label)).first;
    is_present ? void(posting->second.insert(&listed)) : void(posting->second.erase(&listed));
    if (posting->second.empty()) by_label_.erase(posting);
  }
}

void LabelIndex::look_at(int db, std::string_view key, bool is_building) {
  const KeyHash hash = keyspace_.hash(key);
  const uint64_t* word = keyspace_.find_word(hash, db, key);
  const Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
  std::optional<std::string_view> labels = "";
  if (entry != nullptr && entry->type() == kTimeSeries) {
    if (entry->encoding() == Encoding::kCold) {
      labels.reset();
    } else {
      // Most changes are samples.
      Series& series = series_in(entry);
      const uint64_t place =
          (uint64_t{hash.token} << 32 | hash.inner) + static_cast<uint64_t>(db + 1) * kGoldenRatio;
      if (std::exchange(series.indexed_as, place) == place && !is_building) return;
      labels = series.labels();
    }
  }
  std::unique_ptr<Listed>& listed = by_slot_[hash.slot()];
  if (listed == nullptr && labels == "") return;
  Name name(db, key);
  const auto old = listed == nullptr ? Listed::iterator() : listed->find(name);
  const bool had = listed != nullptr && old != listed->end();
  if (!had && labels == "") return;
  const std::lock_guard lock(mutex_);
  if (had) {
    post(*old, false);
    listed->erase(old);
  }
  if (labels != "") {
    if (listed == nullptr) listed = std::make_unique<Listed>();
    post(*listed->emplace(std::move(name), labels).first, true);
  }
  if (listed->empty()) listed.reset();
}

void LabelIndex::build(Context& context) {
  keyspace_.observers().subscribe(*this, {.changes = true});
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    const auto lock = context.lock_slot(static_cast<SlotIndex>(i));
    (void)keyspace_.slot(static_cast<SlotIndex>(i)).table.for_each([this](const uint64_t* word) {
      const Entry* entry = EntryTable::node(*word);
      if (entry->type() == kTimeSeries) look_at(entry->db(), entry->key(), /*is_building=*/true);
      return true;
    });
  }
}

std::vector<const LabelIndex::Posting*> LabelIndex::fewest_for(const LabelFilter& filter) const {
  std::vector<const Posting*> fewest;
  size_t least = SIZE_MAX;
  for (const LabelFilter::Condition& condition : filter.conditions) {
    if (!condition.selects()) continue;
    std::vector<const Posting*> postings;
    size_t count = 0;
    for (const std::string& value : condition.values) {
      const auto found = by_label_.find(posting_name({condition.name, value}));
      if (found != by_label_.end()) count += postings.emplace_back(&found->second)->size();
    }
    if (count < least) fewest = std::move(postings);
    least = std::min(least, count);
  }
  if (least == SIZE_MAX) {
    for (const auto& [name, posting] : by_label_) fewest.push_back(&posting);
  }
  fewest.push_back(&unknown_);
  return fewest;
}

std::vector<std::string> LabelIndex::candidates(Context& context, const LabelFilter& filter) {
  LabelIndex& index = of(context.keyspace);
  std::unique_lock lock(index.mutex_);
  while (!index.is_built_) {
    const uint64_t clearings = index.clearings_;
    lock.unlock();
    index.build(context);
    lock.lock();
    index.is_built_ |= clearings == index.clearings_;
  }
  std::vector<std::string> keys;
  for (const Posting* posting : index.fewest_for(filter)) {
    for (const Listed::value_type* each : *posting) {
      const auto& [name, labels] = *each;
      if (name.first == context.db && (!labels || filter.matches(*labels))) {
        keys.emplace_back(name.second);
      }
    }
  }
  lock.unlock();
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace dyno::timeseries
