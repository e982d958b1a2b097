// SPDX-License-Identifier: Apache-2.0
#include "src/stats/hot_keys.h"

#include <algorithm>
#include <cmath>
#include <random>

namespace dyno {

void HotKeys::note(int db, const CommandSpec& spec, Args args) {
  // Random gaps, lest a client's pattern of commands hide some of them.
  static thread_local std::minstd_rand random;
  static thread_local uint32_t to_skip = 0;
  const uint32_t gap = gap_.load(std::memory_order_relaxed);
  if (to_skip > 0 && to_skip < 2 * gap) {
    --to_skip;
    return;
  }
  if (gap == 0) return;
  to_skip = static_cast<uint32_t>(random() % (2 * gap - 1));
  // The calls of a script count by themselves.
  std::vector<int> indexes;
  if ((spec.flags & kRunsScript) != 0 || !CommandTable::key_indexes(spec, args, &indexes)) return;
  constexpr size_t kKeysOfCommandMax = 16;
  indexes.resize(std::min(indexes.size(), kKeysOfCommandMax));
  for (const int index : indexes) add(db, args[static_cast<size_t>(index)], spec.name, gap);
}

void HotKeys::add(int db, std::string_view name, std::string_view command, uint32_t commands) {
  // No command waits for the sample.
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock) return;
  if (tallies_.size() >= kKeysMax) {
    std::vector<double> counts;
    for (const auto& [key, tally] : tallies_) counts.push_back(tally.commands + tally.unfaded);
    const auto middle = counts.begin() + kKeysMax / 2;
    std::ranges::nth_element(counts, middle);
    std::erase_if(tallies_, [&](const auto& entry) {
      return entry.second.commands + entry.second.unfaded <= *middle;
    });
  }
  Tally& tally = tallies_[{db, std::string(name.substr(0, kNameBytesMax))}];
  tally.unfaded += commands;
  tally.samples += 1;
  tally.command = command;
}

void HotKeys::advance(double seconds, double commands_per_second) {
  constexpr double kMemorySeconds = 10;
  constexpr double kGapMax = 1e6;
  const double kept = std::exp(-seconds / kMemorySeconds);
  const std::lock_guard lock(mutex_);
  for (auto& [key, tally] : tallies_) {
    tally.commands = tally.commands * kept + std::exchange(tally.unfaded, 0);
    tally.samples *= kept;
  }
  seconds_ = is_on() ? seconds_ * kept + seconds : 0;
  gap_ = static_cast<uint32_t>(std::clamp(commands_per_second / kSamplesPerSecond, 1.0, kGapMax));
}

void HotKeys::stop() {
  const std::lock_guard lock(mutex_);
  gap_ = 0;
  tallies_.clear();
  seconds_ = 0;
}

std::vector<HotKeys::Key> HotKeys::hottest(size_t count) const {
  constexpr double kSamplesMin = 8;
  std::vector<Key> keys;
  std::unique_lock lock(mutex_);
  for (const auto& [key, tally] : tallies_) {
    if (tally.samples < kSamplesMin || tally.commands == 0 || seconds_ == 0) continue;
    keys.push_back({key.first, key.second, tally.command, tally.commands / seconds_});
  }
  lock.unlock();
  std::ranges::sort(keys, std::greater<>(), &Key::per_second);
  keys.resize(std::min(keys.size(), count));
  return keys;
}

bool HotKeys::has_sampled() const {
  const std::lock_guard lock(mutex_);
  return seconds_ > 0;
}

}  // namespace dyno
