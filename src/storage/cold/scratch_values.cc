// SPDX-License-Identifier: Apache-2.0
#include "src/storage/cold/scratch_values.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string_view>
#include <thread>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/disk/cold_value.h"
#include "engine/disk/state_loader.h"
#include "engine/execution/effect_tap.h"
#include "engine/execution/live_key.h"
#include "src/storage/host/store_options.h"

namespace dyno {
namespace {

constexpr const char* kFolder = "spill";
// The maximum number of remembered records to erase.
constexpr size_t kForgottenMax = size_t{1} << 20;
// The mark of a value that is stored in parts; no other mark begins like this (cold_value.h).
constexpr std::string_view kInParts = "\2";
// The mark of a value that was not saved; no value has it.
constexpr std::string_view kUnsaved = "\3";
// For a value in parts: how much is written at once, and how long its slot is
// left alone between two parts.
constexpr size_t kWriteBytes = size_t{1} << 20;
constexpr auto kRest = std::chrono::microseconds(100);
// While values are written, RocksDB's own compactions return the space of erased ones.
constexpr int64_t kIdleUs = 1'000'000;
constexpr int64_t kRetryUs = 500'000;

std::string part_name(uint64_t number, uint32_t index) {
  return numbered_name(number) + numbered_name(index);
}

}  // namespace

ScratchValues::ScratchValues(const StorageContext& context)
    : ValueStore(store_), context_(context), space_(store_, context.log) {}

void ScratchValues::remove_former(const StorageContext& context) {
  ScratchSpace::remove_former(store_options(context, kFolder).path);
}

std::string ScratchValues::open() {
  RocksStore::Options options = store_options(context_, kFolder);
  options.is_scratch = true;
  std::string why = store_.open(options);
  if (!why.empty()) return "storage: " + options.path + ": " + why;
  return {};
}

// A value with a copy on disk gets an empty mark, which no other value has, and is not written.
bool ScratchValues::mark(Key& key, Leaving* value) {
  {
    // A value that is written now might be erased together with the data before the flush.
    std::lock_guard lock(mutex_);
    if (forgotten_.has_all) return false;
  }
  const DiskForm form = disk_form(key.entry(), &value->memory_bytes);
  if (form == DiskForm::kNone || form == DiskForm::kPages) return false;
  const bool has_stamps = EffectTap::stamper_of(context_.executor) != nullptr;
  if (has_stamps && !may_be_cold(context_.ring->replica(), key.entry())) return false;
  value->mark.clear();
  if (key.entry()->has_copy()) return true;
  if (form == DiskForm::kWhole) return save_cold_value(key, &value->mark);
  value->mark = kInParts;
  return true;
}

bool ScratchValues::is_failing() const {
  const std::lock_guard lock(mutex_);
  return !figures_.write_failure.empty();
}

bool ScratchValues::may_leave(const Leaving& value) {
  return value.mark.empty() || !is_failing();
}

void ScratchValues::write(std::vector<Leaving>& values) {
  if (!is_failing() || monotonic_us() - failed_us_ >= kRetryUs) {
    // Erasing single records takes space, too, which they themselves may have filled.
    if (is_failing() && has_records_ && Keyspace::cold_count() == 0) give_up_copies();
    if (try_write(values)) return;
    failed_us_ = monotonic_us();
  }
  std::erase_if(values, [](const Leaving& each) { return !each.mark.empty(); });
}

// No key becomes cold meanwhile, since that is for the calling thread to do.
void ScratchValues::give_up_copies() {
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    Slot& slot = context_.keyspace.slot(static_cast<SlotIndex>(i));
    const std::lock_guard lock(slot.lock);
    slot.table.for_each([](uint64_t* word) {
      EntryTable::node(*word)->set_has_copy(false);
      return true;
    });
  }
  has_records_ = false;
  forget_all();
}

bool ScratchValues::try_write(std::vector<Leaving>& values) {
  Forgotten forgotten;
  {
    std::lock_guard lock(mutex_);
    forgotten = std::exchange(forgotten_, {});
  }
  const bool has_new = std::any_of(values.begin(), values.end(),
                                   [](const Leaving& each) { return !each.mark.empty(); });
  if (has_new) written_us_ = monotonic_us();
  has_records_ |= has_new;
  if (!has_new && forgotten.is_empty() && !is_failing()) {
    if (monotonic_us() - written_us_ > kIdleUs) space_.reclaim();
    return true;
  }
  bool forgets_data = false;
  if (is_failing()) (void)store_.resume(&forgets_data);
  std::string failure = write(forgotten, values);
  if (!failure.empty()) forget(std::move(forgotten));
  for (Leaving& each : values) {
    if (failure.empty() && each.mark == kInParts) failure = write_parts(each);
  }
  note_write(failure);
  return failure.empty();
}

// Erases first, then writes: a key of the batch may have been cold before, and used since.
std::string ScratchValues::write(const Forgotten& forgotten, const std::vector<Leaving>& values) {
  RocksStore::Batch records;
  for (const ColdName& name : forgotten.names) records.erase({name.slot, name.db, name.text});
  uint64_t erased = forgotten.names.size();
  for (const Parts& parts : forgotten.parts) {
    erased += parts.count;
    for (uint32_t i = 0; i < parts.count; ++i) records.erase(part_name(parts.number, i));
  }
  uint64_t bytes = 0;
  uint64_t written = 0;
  for (const Leaving& each : values) {
    if (each.mark.empty() || each.mark == kInParts) continue;
    ++written;
    records.put({each.name.slot, each.name.db, each.name.text}, each.mark);
    bytes += each.mark.size();
  }
  std::string failure;
  if (forgotten.has_all) failure = space_.erase_all();
  if (failure.empty()) failure = space_.write(records);
  if (!failure.empty()) return failure;
  space_.note_erased(erased);
  space_.note_written(written);
  std::lock_guard lock(mutex_);
  figures_.written_bytes += bytes;
  figures_.written += written;
  return {};
}

std::string ScratchValues::write_parts(Leaving& value) {
  Parts parts{next_number_++, 0};
  bool is_whole = false;
  std::string failure = save_parts(value.name, &parts, &is_whole);
  space_.note_written(parts.count);
  std::lock_guard slot_lock(context_.keyspace.slot(value.name.slot).lock);
  LiveKey live(context_.executor, value.name.db, value.name.text, INT64_MIN);
  const Key& key = live.key();
  const bool is_same = key.exists() && !key.is_cold() && key.entry()->has_copy();
  std::lock_guard lock(mutex_);
  if (is_same && is_whole) {
    parts_[value.name] = parts;
    ++figures_.written;
    value.mark.clear();
  } else {
    if (is_same) key.entry()->set_has_copy(false);
    forgotten_.parts.push_back(parts);
    value.mark = kUnsaved;
  }
  return failure;
}

std::string ScratchValues::save_parts(const ColdName& name, Parts* parts, bool* is_whole) {
  PartSaver saver;
  RocksStore::Batch records;
  // Allocates the memory before the slot is locked.
  std::string part(PartSaver::kPartBytes, '\0');
  while (!saver.is_done()) {
    // Without a rest, threads that wait for the slot would find it locked again before they wake
    // up. Also, the system rarely preempts a thread that has just slept, while it holds the lock.
    std::this_thread::sleep_for(kRest);
    {
      std::lock_guard lock(context_.keyspace.slot(name.slot).lock);
      LiveKey live(context_.executor, name.db, name.text, INT64_MIN);
      if (!saver.save(live.key(), &part)) return {};
    }
    records.put(part_name(parts->number, parts->count++), part);
    if (records.byte_count() < kWriteBytes && !saver.is_done()) continue;
    const size_t bytes = records.byte_count();
    std::string failure = space_.write(records);
    if (!failure.empty()) return failure;
    std::lock_guard lock(mutex_);
    figures_.written_bytes += bytes;
  }
  *is_whole = true;
  return {};
}

void ScratchValues::make(Returning& value, const std::function<void()>& pause) {
  Parts parts;
  {
    std::lock_guard lock(mutex_);
    auto found = parts_.find(value.name);
    if (found == parts_.end()) return;
    parts = found->second;
  }
  std::string text;
  text.reserve(parts.count * PartSaver::kPartBytes);
  std::string part;
  for (uint32_t index = 0; index < parts.count; ++index) {
    pause();
    value.failure = store_.get(part_name(parts.number, index), &part);
    if (value.failure.empty() && part.empty()) value.failure = "a part is missing";
    if (!value.failure.empty()) return;
    text.append(part);
  }
  value.value = make_loose_string(value.name.db, value.name.text, text);
}

bool ScratchValues::restore(Key& key, Returning& value) {
  if (value.value.entry != nullptr) return restore_cold_value(key, value.value);
  return restore_cold_value(key, value.bytes);
}

void ScratchValues::note_write(const std::string& failure) {
  {
    std::lock_guard lock(mutex_);
    if (!failure.empty()) ++figures_.failures;
    if (std::exchange(figures_.write_failure, failure).empty() == failure.empty()) return;
    figures_.failing_since_ms = failure.empty() ? 0 : unix_time_ms();
  }
  context_.refuse_writes(failure);
  context_.log.write(
      failure.empty() ? LogLevel::kNotice : LogLevel::kWarning,
      failure.empty() ? "the disk takes values again" : "values cannot be moved to disk",
      {{"error", failure}});
}

void ScratchValues::forget(const ColdName& name) {
  std::lock_guard lock(mutex_);
  if (auto found = parts_.find(name); found != parts_.end()) {
    forgotten_.parts.push_back(found->second);
    parts_.erase(found);
    return;
  }
  if (forgotten_.names.size() >= kForgottenMax) {
    ++figures_.forgotten_lost;
    return;
  }
  forgotten_.names.push_back(name);
}

// Records that could not be erased are erased later.
void ScratchValues::forget(Forgotten forgotten) {
  std::lock_guard lock(mutex_);
  forgotten_.has_all |= forgotten.has_all;
  std::move(forgotten.names.begin(), forgotten.names.end(), std::back_inserter(forgotten_.names));
  std::move(forgotten.parts.begin(), forgotten.parts.end(), std::back_inserter(forgotten_.parts));
}

void ScratchValues::forget_all() {
  std::lock_guard lock(mutex_);
  forgotten_ = {.has_all = true, .names = {}, .parts = {}};
  parts_.clear();
}

ScratchValues::Figures ScratchValues::figures() const {
  Figures figures;
  {
    std::lock_guard lock(mutex_);
    figures = figures_;
  }
  figures.store = store_.figures();
  return figures;
}

}  // namespace dyno
