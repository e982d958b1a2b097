// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/rocks_key_census.h"

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <numeric>

#include "engine/disk/checkpoint/record.h"
#include "engine/disk/store/rocks_status.h"
#include "engine/disk/store/store_failure.h"

namespace dyno {
namespace {

// Nothing shows that two blocks are adjacent, so the search ends after so many bits of the names,
constexpr int kDepthMax = 256;
// and so many ranges for one slot of one file.
constexpr size_t kRangesMax = 16'384;

// Halfway by the first eight bytes in which they differ.
std::string middle_of(std::string low, std::string high) {
  const auto shared = static_cast<size_t>(std::ranges::mismatch(low, high).in1 - low.begin());
  low.resize(shared + sizeof(uint64_t));
  high.resize(low.size());
  return low.substr(0, shared) + numbered_name(std::midpoint(number_of_name(low.substr(shared)),
                                                             number_of_name(high.substr(shared))));
}

bool is_same_file(const rocksdb::TableProperties& one, const rocksdb::TableProperties& other) {
  return one.orig_file_number == other.orig_file_number && one.db_session_id == other.db_session_id;
}

}  // namespace

std::string KeyCensus::open(std::span<const DataFile> damaged) {
  const auto name_of = [](const std::filesystem::path& path) { return path.filename(); };
  rocksdb::TablePropertiesCollection files;
  const rocksdb::Status status = db_.GetPropertiesOfAllTables(&files);
  for (const DataFile& each : damaged) {
    for (const auto& [path, file] : files) {
      if (name_of(path) == name_of(each.path)) damaged_.push_back(file);
    }
  }
  return text(status);
}

std::string KeyCensus::add_keys(SlotIndex slot, std::set<std::string>* keys) const {
  Range range{RecordKey{slot, 0, {}}.bytes(),
              RecordKey{static_cast<SlotIndex>(slot + 1), 0, {}}.bytes()};
  for (const auto& damaged : damaged_) {
    if (std::string why = search(*damaged, range, keys); !why.empty()) return why;
  }
  const auto is_sound = [this](const File& file) {
    return std::ranges::none_of(damaged_, [&](auto& each) { return is_same_file(file, *each); });
  };
  return walk(is_sound, Direction::kForward, &range, keys);
}

std::string KeyCensus::search(const File& damaged, const Range& slot,
                              std::set<std::string>* keys) const {
  const auto is_it = [&](const File& file) { return is_same_file(file, damaged); };
  std::deque ranges{slot};
  for (size_t count = 0; count < kRangesMax && !ranges.empty(); ++count, ranges.pop_front()) {
    Range& range = ranges.front();
    const std::string first = walk(is_it, Direction::kForward, &range, keys);
    std::string last = is_damage(first) ? walk(is_it, Direction::kBackward, &range, keys) : first;
    if (!last.empty() && !is_damage(last)) return last;
    // A failure names its block.
    if (last.empty() || last == first) continue;
    const std::string middle = middle_of(range.begin, range.end);
    const bool is_inside = range.begin < middle && middle < range.end;
    if (!is_inside || range.depth == kDepthMax) continue;
    ranges.push_back({range.begin, middle, range.depth + 1});
    ranges.push_back({middle, range.end, range.depth + 1});
  }
  return {};
}

std::string KeyCensus::walk(const std::function<bool(const File&)>& is_read, Direction direction,
                            Range* range, std::set<std::string>* keys) const {
  const std::string begin = range->begin;
  const std::string end = range->end;
  const rocksdb::Slice lower(begin);
  const rocksdb::Slice upper(end);
  rocksdb::ReadOptions options;
  options.iterate_lower_bound = &lower;
  options.iterate_upper_bound = &upper;
  options.table_filter = is_read;
  const std::unique_ptr<rocksdb::Iterator> record(db_.NewIterator(options));
  const bool is_forward = direction == Direction::kForward;
  is_forward ? record->SeekToFirst() : record->SeekToLast();
  for (; record->Valid(); is_forward ? record->Next() : record->Prev()) {
    keys->insert(record->key().ToString());
  }
  if (record->status().ok()) return {};
  // It looks beyond a key before it shows it, and so fails at the sound one next to the damage.
  std::string last;
  const bool has_last = record->GetProperty("rocksdb.iterator.internal-key", &last).ok();
  if (has_last && begin < last && last < end) {
    keys->insert(last);
    (is_forward ? range->begin : range->end) = last;
  }
  return text(record->status());
}

}  // namespace dyno
