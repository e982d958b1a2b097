// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/disk.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "tests/support/folded_log.h"

namespace dyno::simulator {

void Disk::append(std::span<const std::string_view> frames) {
  for (std::string_view frame : frames) {
    appended_.emplace_back([bytes = std::string(frame)](FrameLog& log) {
      log.append(std::array{std::string_view(bytes)});
    });
  }
}

void Disk::replace_slot(SlotIndex slot, std::string_view frames) {
  appended_.emplace_back(
      [slot, bytes = std::string(frames)](FrameLog& log) { log.replace_slot(slot, bytes); });
}

void Disk::replace_key(SlotIndex slot, int db, std::string_view name, std::string_view frame) {
  appended_.emplace_back([slot, db, key = std::string(name), bytes = std::string(frame)](
                             FrameLog& log) { log.replace_key(slot, db, key, bytes); });
}

void Disk::forget(SlotIndex slot, int db, std::string_view name, Stamp horizon) {
  appended_.emplace_back([slot, db, key = std::string(name), horizon](FrameLog& log) {
    log.forget(slot, db, key, horizon);
  });
}

void Disk::keep_flushes(std::span<const TokenRange> ranges, int db) {
  appended_.emplace_back([kept = std::vector(ranges.begin(), ranges.end()), db](FrameLog& log) {
    log.keep_flushes(kept, db);
  });
}

void Disk::hand_over(Stamp clock) {
  constexpr int64_t kOftenMs = 50;
  std::vector<LogPut>& puts = puts_.puts;
  if (logs_ != nullptr) {
    const std::vector<LogPut> later = std::exchange(puts, {});
    puts_.put_ahead(*logs_);
    puts.insert(puts.end(), later.begin(), later.end());
  }
  const bool has_news =
      !appended_.empty() || !puts.empty() || (!is_empty() && lineage_.gaps != lineage().gaps);
  if (!has_news && stamp_ms(known_) - stamp_ms(known()) < kOftenMs) return;
  records_.push_back(
      {std::exchange(appended_, {}), clock, known_, horizon_, lineage_, std::exchange(puts, {})});
  handed_ = records_.size();
}

// As src/peers/store/node_raft_disk.cc.
std::string Disk::survival() {
  if (awaited_ == Awaited::kNothing) return "of " + std::to_string(incarnation_);
  return std::to_string(copy_) + (awaited_ == Awaited::kSync ? "" : " " + std::to_string(boots_));
}

bool Disk::has(LogPosition position) {
  const bool has_it = position <= (awaited_ == Awaited::kSync ? synced_ : handed_);
  is_awaited_ |= !has_it;
  return has_it;
}

void Disk::lose_power(size_t kept) {
  cut(synced_ + kept);
  ++boots_;
  is_intact_ &= awaited_ == Awaited::kSync;
}

void Disk::cut(size_t count) {
  is_failing_ = false;
  appended_.clear();
  puts_ = {};
  logs_ = nullptr;
  records_.resize(count);
  handed_ = synced_ = count;
  known_ = known();
  horizon_ = horizon();
}

void Disk::lose_keys(std::span<const std::string> keys) {
  for (const std::string& key : keys) replace_key(0, 0, key, {});
  lineage_ = lineage();
  hand_over(clock());
  has_holes_ = true;
  ++copy_;
}

StoredLogs Disk::stored_logs() const {
  std::vector<LogPut> all;
  for (const Record& record : records_)
    all.insert(all.end(), record.puts.begin(), record.puts.end());
  return stored_after(all);
}

Stamp Disk::keep_known(Stamp known, Stamp horizon) {
  known_ = std::max(known_, known);
  horizon_ = std::max(horizon_, horizon);
  return std::min(known, known_at(syncs_known_ ? synced_ : handed_));
}

Stamp Disk::clock() const {
  return records_.empty() ? 0 : records_.back().clock;
}

void Disk::read(const std::function<void(std::string_view frame)>& visit) const {
  FoldedLog log(static_cast<uint32_t>(records_.size()));
  for (const Record& record : records_) {
    for (const Change& change : record.changes) change(log);
  }
  log.replay(visit);
}

}  // namespace dyno::simulator
