// SPDX-License-Identifier: Apache-2.0
//
// How pages leave memory (pager.h).
#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/keyspace/value.h"
#include "engine/paging/paged_value.h"
#include "engine/paging/pager.h"
#include "engine/types/hash/hash.h"

namespace dyno {
namespace {

constexpr size_t kWriteBytes = size_t{1} << 20;
// Pages that one step passes at most, when it finds nothing to do with them.
constexpr int kStepPages = 256;
// Without a rest now and then, threads that wait for the slot would find it locked again before
// they wake up.
constexpr int64_t kWorkUs = 400;
constexpr auto kRest = std::chrono::microseconds(20);

}  // namespace

// One call of page_out().
class Pager::Sweep {
 public:
  explicit Sweep(Pager& pager) : pager_(pager), first_number_(pager.next_number_) {}

  // Moves the hand until about `bytes` are free, or will be when the records are written.
  void run(int64_t bytes);
  // Writes the records, and frees their pages.
  [[nodiscard]] std::string finish();
  [[nodiscard]] int64_t freed() const { return freed_; }

 private:
  using Place = PageDirectory::Place;
  enum class Step : uint8_t {
    kPassed,  // Nothing was to be done there.
    kWorked,
    kEnded,  // The value has been swept to its end.
  };
  struct Leaving {
    uint64_t id;
    Absent page;
  };

  // The id of the value under the hand; 0 if there is none.
  [[nodiscard]] uint64_t value_at_hand();
  void pass_value(uint64_t id);
  // Locks the value's slot, after a rest if one is due. Does nothing if it stays locked.
  void visit(uint64_t id, const std::function<void(Entry*, Value&)>& work);
  [[nodiscard]] Step step(Entry* paged, Value& value);
  // The hand is in a stretch without a page, which ends where the page at `next` begins.
  [[nodiscard]] Step cut(Entry* paged, Value& value, Place next);
  [[nodiscard]] Step look_at(Entry* paged, Value& value, Place place);
  // Ends the page, so that it is cut anew.
  [[nodiscard]] Step absorb(Value& value, Place place);
  [[nodiscard]] bool may_leave(const Value& value, const Page& page) const;
  void free(Entry* paged, Value& value, Place place);

  Pager& pager_;
  const uint64_t first_number_;
  std::vector<PageDisk::Record> records_;
  std::vector<Leaving> leaving_;
  size_t record_bytes_ = 0;
  int64_t leaving_bytes_ = 0;
  int64_t freed_ = 0;
  std::optional<Absent> to_absorb_;
  int64_t now_us_ = monotonic_us();
  int64_t rested_us_ = now_us_;
};

uint64_t Pager::Sweep::value_at_hand() {
  const std::lock_guard lock(pager_.mutex_);
  if (!pager_.fresh_.empty()) return pager_.fresh_.front();
  return pager_.id_at(pager_.hand_);
}

void Pager::Sweep::pass_value(uint64_t id) {
  const std::lock_guard lock(pager_.mutex_);
  if (!pager_.fresh_.empty() && pager_.fresh_.front() == id) return pager_.fresh_.pop_front();
  pager_.hand_ = id + 1;
}

void Pager::Sweep::visit(uint64_t id, const std::function<void(Entry*, Value&)>& work) {
  now_us_ = monotonic_us();
  if (now_us_ - rested_us_ > kWorkUs) {
    std::this_thread::sleep_for(kRest);
    rested_us_ = now_us_ = monotonic_us();
  }
  pager_.with_value(id, work, ColdKeys::kMoverPatienceUs);
}

void Pager::Sweep::run(int64_t bytes) {
  // Twice round, since the first round may only find pages that were used.
  uint64_t ends_left = 2 * pager_.value_count_.load() + 1;
  while (freed_ + leaving_bytes_ < bytes && record_bytes_ < kWriteBytes && ends_left > 0) {
    const uint64_t id = value_at_hand();
    if (id == 0) return;
    Step done = Step::kEnded;
    visit(id, [&](Entry* paged, Value& value) { done = step(paged, value); });
    // A page that cannot be read stays as it is; commands that need it will say so.
    const std::optional<Absent> page = std::exchange(to_absorb_, {});
    if (page && !pager_.read(id, *page, /*dissolves=*/true, ColdKeys::kMoverPatienceUs).empty()) {
      visit(id, [&](Entry*, Value& value) {
        const std::optional<Place> place = find(value, *page, Page::State::kAway);
        if (place) value.hand = value.directory()[*place].end;
      });
    }
    if (done != Step::kEnded) continue;
    pass_value(id);
    --ends_left;
  }
}

Pager::Sweep::Step Pager::Sweep::step(Entry* paged, Value& value) {
  PageDirectory& directory = value.directory();
  // Sweeps for expired fields must find them all, and records have no deadlines.
  const bool must_stay = value.whole_reads > 0 || next_element_deadline(paged) != kNoDeadline;
  if (must_stay || value_ops(paged).length(paged) == 0) return Step::kEnded;
  Place place = directory.at_or_after(value.hand);
  for (int passed = 0; passed < kStepPages; ++passed) {
    if (place == directory.end() || value.hand < directory[place].begin) {
      if (cut(paged, value, place) == Step::kWorked) return Step::kWorked;
    }
    if (place == directory.end()) {
      value.hand = {};
      // It has become too small to be paged.
      if (directory.empty()) pager_.end(paged);
      return Step::kEnded;
    }
    if (look_at(paged, value, place) == Step::kWorked) return Step::kWorked;
    place = directory.next(place);
  }
  return Step::kPassed;
}

Pager::Sweep::Step Pager::Sweep::cut(Entry* paged, Value& value, Place next) {
  PageDirectory& directory = value.directory();
  const bool is_last = next == directory.end();
  const Boundary end = is_last ? Boundary::last() : directory[next].begin;
  if (value.hand >= end) return Step::kPassed;
  CutPage cut = cut_page(paged, value.hand, end, pager_.options_.page);
  if (cut.page.count == 0 || (cut.is_small && is_last)) return Step::kPassed;
  if (cut.is_small) return absorb(value, next);
  const uint64_t bytes = Value::bytes_of(paged->type(), cut.page.count, cut.page.bytes);
  value.measured_count += cut.page.count;
  value.measured_bytes += bytes;
  leaving_bytes_ += static_cast<int64_t>(bytes);
  record_bytes_ += cut.record.size();
  cut.page.number = pager_.next_number_++;
  records_.push_back({cut.page.number, std::move(cut.record)});
  leaving_.push_back({value.id, {cut.page.number, cut.page.begin}});
  value.hand = cut.page.end;
  directory.insert(std::move(cut.page));
  return Step::kWorked;
}

Pager::Sweep::Step Pager::Sweep::look_at(Entry* paged, Value& value, Place place) {
  Page& page = value.directory()[place];
  // An earlier sweep could not write it, or found it renumbered or its slot locked afterwards.
  const bool is_left = page.state() == Page::State::kLeaving && page.number < first_number_;
  if (is_left || (page.is_away() && has_strays(paged, page))) {
    value.hand = page.begin;
    return absorb(value, place);
  }
  value.hand = page.end;
  const bool was_used = std::exchange(page.is_used, false);
  if (page.state() != Page::State::kCopied || was_used || !may_leave(value, page)) {
    return Step::kPassed;
  }
  free(paged, value, place);
  return Step::kWorked;
}

Pager::Sweep::Step Pager::Sweep::absorb(Value& value, Place place) {
  const Page& page = value.directory()[place];
  if (page.is_away()) {
    to_absorb_ = {page.number, page.begin};
  } else {
    value.dissolve({place, value.directory().next(place)});
  }
  return Step::kWorked;
}

// The pages that commands need stay until the last one that they wait for has been there a while.
bool Pager::Sweep::may_leave(const Value& value, const Page& page) const {
  const int64_t stay_us = pager_.options_.stay_us;
  const bool are_awaited = value.reading_ended_us > now_us_ - stay_us;
  return value.whole_reads == 0 &&
         page.used_us <= (are_awaited ? value.reading_began_us : now_us_) - stay_us;
}

void Pager::Sweep::free(Entry* paged, Value& value, Place place) {
  const Page& page = value.directory()[place];
  freed_ += static_cast<int64_t>(Value::bytes_of(paged->type(), page.count, page.bytes));
  send_away(paged, place);
  pager_.count(paged);
}

std::string Pager::Sweep::finish() {
  if (records_.empty()) return {};
  pager_.has_records_ = true;
  if (std::string failure = pager_.disk_.write(records_); !failure.empty()) return failure;
  pager_.written_ += records_.size();
  for (const Leaving& each : leaving_) {
    visit(each.id, [&](Entry* paged, Value& value) {
      const std::optional<Place> place = find(value, each.page, Page::State::kLeaving);
      if (!place) return;
      value.directory().set_state(*place, Page::State::kCopied);
      if (may_leave(value, value.directory()[*place])) free(paged, value, *place);
    });
  }
  return {};
}

bool Pager::has_fresh() const {
  const std::lock_guard lock(mutex_);
  return !fresh_.empty();
}

std::string Pager::page_out(int64_t bytes, int64_t* freed) {
  Sweep sweep(*this);
  sweep.run(bytes);
  std::string failure = sweep.finish();
  *freed += sweep.freed();
  return failure;
}

}  // namespace dyno
