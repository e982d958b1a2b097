// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/log/raft_log.h"

#include <algorithm>
#include <utility>

#include "engine/replica/delta/delta.h"
#include "protocol/check.h"
#include "ring/core/allocated_bytes.h"

namespace dyno {
namespace {

// A member that has missed more elections copies what differs.
constexpr size_t kTrimmedTermsMax = 16;

uint64_t end_of_term(std::span<const TermStart> history, size_t place, uint64_t last) {
  return place + 1 < history.size() ? std::min(history[place + 1].first - 1, last) : last;
}

uint64_t writes_in(const LogEntry& entry) {
  uint64_t writes = entry.records.empty() ? 0 : 1;
  for (std::string_view frames = entry.frames; !frames.empty(); ++writes) (void)take_frame(&frames);
  return writes;
}

}  // namespace

uint64_t common_prefix(std::span<const TermStart> a, uint64_t a_last, std::span<const TermStart> b,
                       uint64_t b_last) {
  for (size_t i = a.size(); i-- > 0;) {
    const auto same = std::ranges::find(b, a[i]);
    if (same == b.end()) continue;
    return std::min(end_of_term(a, i, a_last),
                    end_of_term(b, static_cast<size_t>(same - b.begin()), b_last));
  }
  return 0;
}

uint64_t RaftLog::term_at(uint64_t index) const {
  const auto later = std::ranges::upper_bound(history_, index, {}, &TermStart::first);
  return index > last() || later == history_.begin() ? 0 : std::prev(later)->term;
}

const LogAmount& RaftLog::total_through(uint64_t index) const {
  index = std::min(index, last());
  return index <= base_ ? base_total_ : held_[index - base_ - 1].total;
}

uint64_t RaftLog::bytes_between(uint64_t after, uint64_t through) const {
  return through <= after ? 0 : total_through(through).bytes - total_through(after).bytes;
}

void RaftLog::append(SharedEntry entry) {
  DYNO_CHECK(entry->index == last() + 1 && entry->term >= last_term());
  if (entry->term != last_term()) history_.push_back({entry->term, entry->index});
  LogAmount total = total_through(last());
  total += {.entries = entry->has_writes() ? 1U : 0U,
            .writes = writes_in(*entry),
            .bytes = allocated_bytes(sizeof(LogEntry)) + sizeof(Held)};
  for (const std::string* part : {&entry->frames, &entry->replies, &entry->records}) {
    total.bytes += allocated_bytes(part->capacity() + 1);
  }
  held_.push_back({std::move(entry), total});
}

std::vector<SharedEntry> RaftLog::truncate(uint64_t index) {
  DYNO_CHECK(index >= base_);
  std::vector<SharedEntry> removed;
  for (; last() > index; held_.pop_back()) removed.push_back(std::move(held_.back().entry));
  drop_later_terms();
  return removed;
}

void RaftLog::trim(uint64_t index) {
  DYNO_CHECK(index <= last());
  for (; base_ < index; ++base_) {
    base_total_ = held_.front().total;
    held_.pop_front();
  }
  while (history_.size() > kTrimmedTermsMax && history_[kTrimmedTermsMax].first <= base_) {
    history_.erase(history_.begin());
  }
}

void RaftLog::reset(uint64_t index, std::vector<TermStart> history) {
  base_total_ = total_through(last());
  held_.clear();
  base_ = index;
  history_ = std::move(history);
  drop_later_terms();
}

void RaftLog::drop_later_terms() {
  std::erase_if(history_, [this](const TermStart& start) { return start.first > last(); });
}

}  // namespace dyno
