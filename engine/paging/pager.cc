// SPDX-License-Identifier: Apache-2.0
#include "engine/paging/pager.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/effect_tap.h"
#include "engine/execution/executor.h"
#include "engine/execution/live_key.h"
#include "engine/keyspace/access_clock.h"
#include "engine/keyspace/value.h"
#include "engine/paging/paged_value.h"
#include "engine/paging/stored_size.h"
#include "engine/types/list/list_nodes.h"
#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kFewPages = 64;
constexpr size_t kElementSamples = 64;
constexpr size_t kErasedAtOnce = 1 << 16;
// Far below the size from which a value is paged (cold_value.cc), so that none goes to and fro.
constexpr uint64_t kSmallElements = 1024;
constexpr uint64_t kSmallBytes = uint64_t{256} << 10;
constexpr uint64_t kLookedAtOnce = 16;

constexpr std::string_view kTooMuchAtOnce =
    "OOM the command needs more of this value at once than fits into 'maxmemory': read it in "
    "ranges, or with a scan";
constexpr std::string_view kTooLarge =
    "OOM on a ring, and with storage.mode = durable, a value cannot grow beyond 'maxmemory'";

}  // namespace

Pager::Pager(Executor& executor, PageDisk& disk, const Options& options)
    : executor_(executor), keyspace_(executor.keyspace()), disk_(disk), options_(options) {
  keyspace_.set_pager(this, this);
}

Pager::~Pager() {
  keyspace_.set_pager(nullptr, nullptr);
}

Pager::Figures Pager::figures() const {
  return {value_count_.load(), memory_bytes_.load(), whole_reads_.load(),
          written_.load(),     read_.load(),         read_under_lock_.load()};
}

// --- The life of a paged value ------------------------------------------------------------------

void Pager::begin(Key& key) {
  Entry* entry = key.entry();
  auto value = std::make_unique<Value>(obsolete_);
  value->db = key.db();
  value->name = key.name();
  const ValueOps& ops = value_ops(entry);
  const size_t length = std::max<size_t>(ops.length(entry), 1);  // A stream may be empty.
  value->measured_bytes = ops.memory_bytes(entry, kElementSamples) / length;
  // Its size as one of Redis' listpacks cannot be kept up.
  if (entry->type() == Type::kList) entry->large<ListNodes>()->is_quicklist = true;
  pages_of(entry) = value.get();
  keyspace_.mark_paged(key.slot(), key.word());
  count(entry);
  const std::lock_guard lock(mutex_);
  const uint64_t id = value->id = next_id_++;
  values_.emplace(id, std::move(value));
  value_count_.store(values_.size());
  fresh_.push_back(id);
}

void Pager::rename(Key& key) {
  keyspace_.mark_paged(key.slot(), key.word());
  Value& value = Value::of(key.entry());
  const std::lock_guard lock(mutex_);
  value.db = key.db();
  value.name = key.name();
}

void Pager::forget(Entry* paged) {
  const Value& value = Value::of(paged);
  pages_of(paged) = nullptr;
  memory_bytes_ -= value.counted_bytes;
  const std::lock_guard lock(mutex_);
  forgotten_.push_back(std::move(values_.extract(value.id).mapped()));
  value_count_.store(values_.size());
}

void Pager::forget_all() {
  memory_bytes_.store(0);
  const std::lock_guard lock(mutex_);
  for (auto& [_, value] : values_) forgotten_.push_back(std::move(value));
  values_.clear();
  value_count_.store(0);
}

void Pager::end(Entry* paged) {
  DYNO_CHECK(Value::of(paged).away() == 0);
  LiveKey live(executor_, paged->db(), paged->key(), INT64_MIN);
  keyspace_.warm(live.key().slot(), live.key().word());
  forget(paged);
}

std::optional<Pager::Absent> Pager::end_unless_away(Entry* paged) {
  const PageDirectory& directory = Value::of(paged).directory();
  if (const PageDirectory::Place place = directory.next_away({}); place != directory.end()) {
    return Absent{directory[place].number, directory[place].begin};
  }
  // Otherwise it would be the first to leave again.
  set_returned_clock(paged, executor_.limits(), unix_time_ms(), /*random=*/0);
  end(paged);
  return std::nullopt;
}

void Pager::end_small() {
  std::optional<Absent> next;
  auto look = [&](Entry* paged, Value& value) {
    const ValueOps& ops = value_ops(paged);
    const bool is_small =
        value.away() + ops.length(paged) <= kSmallElements &&
        value.away_bytes(paged->type()) + ops.memory_bytes(paged, /*samples=*/0) <= kSmallBytes;
    next = is_small ? end_unless_away(paged) : std::nullopt;
  };
  for (uint64_t left = std::min(kLookedAtOnce, value_count_.load()); left > 0; --left) {
    std::unique_lock lock(mutex_);
    const uint64_t id = id_at(small_hand_);
    lock.unlock();
    small_hand_ = id + 1;
    // A page that cannot be read stays as it is; commands that need it will say so.
    while (with_value(id, look, ColdKeys::kMoverPatienceUs) && next &&
           read(id, *next, /*dissolves=*/false, ColdKeys::kMoverPatienceUs).empty()) {
    }
  }
}

uint64_t Pager::id_at(uint64_t hand) const {
  if (values_.empty()) return 0;
  const auto next = values_.lower_bound(hand);
  return (next == values_.end() ? values_.begin() : next)->first;
}

void Pager::count(const Entry* paged) {
  Value& value = Value::of(paged);
  const auto bytes = static_cast<int64_t>(value.bytes_of(value_ops(paged).length(paged)));
  const int64_t more = bytes - std::exchange(value.counted_bytes, bytes);
  if (more != 0) memory_bytes_ += more;
}

bool Pager::with_value(uint64_t id, const std::function<void(Entry*, Value&)>& visit,
                       int64_t patience_us) {
  // Repeated only if the key is renamed or removed between the two locks.
  for (;;) {
    std::unique_lock own_lock(mutex_);
    const auto found = values_.find(id);
    if (found == values_.end()) return false;
    const int db = found->second->db;
    const std::string name = found->second->name;
    own_lock.unlock();
    const KeyHash hash = keyspace_.hash(name);
    const auto lock = keyspace_.slot(hash.slot()).lock.guard_within(patience_us);
    if (!lock) return false;
    Entry* paged = keyspace_.find_paged(hash, db, name);
    if (paged == nullptr || Value::of(paged).id != id) continue;
    visit(paged, Value::of(paged));
    return true;
  }
}

std::optional<PageDirectory::Place> Pager::find(Value& value, const Absent& page,
                                                Page::State state) {
  const Pages::Span span = value.directory().holding(page.begin);
  if (span.begin == span.end) return std::nullopt;
  const Page& found = value.directory()[span.begin];
  if (found.number != page.number || found.state() != state) return std::nullopt;
  return span.begin;
}

std::string Pager::erase_obsolete() {
  std::unique_lock lock(mutex_);
  const std::vector<std::unique_ptr<Value>> forgotten = std::exchange(forgotten_, {});
  const bool is_all = values_.empty();
  lock.unlock();
  std::vector<uint64_t> numbers = obsolete_.take();
  if (is_all) {
    std::string failure = has_records_ ? disk_.erase_all() : std::string();
    has_records_ = !failure.empty();
    return failure;
  }
  for (const std::unique_ptr<Value>& value : forgotten) {
    PageDirectory& directory = value->directory();
    directory.for_each(directory.all(), [&](const Page& page) { numbers.push_back(page.number); });
  }
  for (std::span<const uint64_t> rest = numbers; !rest.empty();) {
    const size_t count = std::min(rest.size(), kErasedAtOnce);
    if (std::string failure = disk_.erase(rest.first(count)); !failure.empty()) {
      for (uint64_t number : rest) obsolete_.add(number);
      return failure;
    }
    rest = rest.subspan(count);
  }
  return {};
}

// --- Commands and merges ------------------------------------------------------------------------

std::string_view Pager::refusal(const Reach& reach, bool is_inner) const {
  const int64_t maxmemory = executor_.limits().maxmemory_bytes;
  if (maxmemory <= 0) return {};
  const uint64_t limit = std::max(static_cast<uint64_t>(maxmemory), options_.loaded_bytes_min);
  const Entry* paged = reach.entry();
  if (Value::bytes_of(paged->type(), reach.missing(), reach.missing_bytes()) > limit) {
    return kTooMuchAtOnce;
  }
  // Repair, compaction and a restart handle a key's state as a whole.
  if (EffectTap::stamper_of(executor_) == nullptr || !reach.grows() || is_inner) return {};
  Value& value = Value::of(paged);
  const uint64_t away = value.away_bytes(paged->type());
  // The first estimate is cheap, but knows nothing of elements that were removed.
  const ValueOps& ops = value_ops(paged);
  const uint64_t length = ops.length(paged);
  const uint64_t overhead = std::min(reach.size() * kStoredElementBytes, kStoredBytesMax);
  const bool is_stored = executor_.limits().has_names_on_disk != 0;
  const uint64_t room = is_stored ? std::min(limit, kStoredBytesMax - overhead) : limit;
  const auto seems_to_fit = [&] { return away + value.bytes_of(length) <= room; };
  if (seems_to_fit() || away + ops.memory_bytes(paged, kElementSamples) <= room) return {};
  // One long element misleads both, unless most have been measured.
  if (value.measured_count < length / 2) {
    value.measured_bytes = ops.memory_bytes(paged, /*samples=*/0);
    value.measured_count = length;
  }
  if (seems_to_fit()) return {};
  return room == limit ? kTooLarge : kTooLargeToStore;
}

bool Pager::admit(const Reach& reach) {
  Value& value = Value::of(reach.entry());
  const bool is_here = reach.missing() == 0;
  if (reach.is_all()) {
    value.wants_all = true;
    if (is_here) end(reach.entry());
    return is_here;
  }
  const int64_t now_us = reach.spans().empty() ? 0 : monotonic_us();
  for (const Pages::Span& span : reach.spans()) {
    value.directory().for_each(span, [&](Page& page) {
      page.is_used = true;
      page.used_us = now_us;
      if (page.is_away()) value.wanted[page.number] = page.begin;
    });
  }
  count(reach.entry());
  return is_here;
}

std::string Pager::put_in(Entry* paged, PageDirectory::Place place, std::string_view record) {
  Page& page = Value::of(paged).directory()[place];
  page.is_used = true;
  page.used_us = monotonic_us();
  if (!bring_back(paged, place, record, executor_.limits())) return "a page is missing or damaged";
  ++read_;
  count(paged);
  return {};
}

std::string Pager::read_now(const Reach& reach) {
  Value& value = Value::of(reach.entry());
  // A page that comes back may end, which would move the others.
  std::vector<Absent> pages;
  for (const Pages::Span& span :
       reach.is_all() ? std::vector{value.directory().all()} : reach.spans()) {
    value.directory().for_each(span, [&](const Page& page) {
      if (page.is_away()) pages.push_back({page.number, page.begin});
    });
  }
  std::string record;
  for (const Absent& page : pages) {
    const std::optional<PageDirectory::Place> place = find(value, page, Page::State::kAway);
    if (!place) continue;
    ++read_under_lock_;
    std::string failure = disk_.read(page.number, &record);
    if (failure.empty()) failure = put_in(reach.entry(), *place, record);
    if (!failure.empty()) return failure;
  }
  if (reach.is_all()) end(reach.entry());
  return {};
}

std::string Pager::read(uint64_t id, const Absent& page, bool dissolves, int64_t patience_us) {
  std::string record;
  const std::string unread = disk_.read(page.number, &record);
  std::string failure;
  auto put = [&](Entry* paged, Value& value) {
    std::optional<PageDirectory::Place> place = find(value, page, Page::State::kAway);
    if (!place) return;
    failure = unread.empty() ? put_in(paged, *place, record) : unread;
    place = dissolves ? find(value, page, Page::State::kCopied) : std::nullopt;
    if (place) value.dissolve({*place, value.directory().next(*place)});
  };
  with_value(id, put, patience_us);
  return failure;
}

std::string Pager::read_all(uint64_t id, const GoOn& go_on) {
  std::string failure;
  std::optional<Absent> next;
  auto find_next = [&](Entry* paged, Value&) { next = end_unless_away(paged); };
  ++whole_reads_;
  with_value(id, [](Entry*, Value& value) { ++value.whole_reads; });
  while (failure.empty() && go_on(true) && with_value(id, find_next) && next) {
    failure = read(id, *next);
    next.reset();
  }
  with_value(id, [](Entry*, Value& value) { --value.whole_reads; });
  --whole_reads_;
  return failure;
}

std::optional<std::string> Pager::read_wanted(int db, std::string_view name, const GoOn& go_on) {
  if (!has_values()) return std::nullopt;
  const KeyHash hash = keyspace_.hash(name);
  std::unique_lock lock(keyspace_.slot(hash.slot()).lock);
  const Entry* paged = keyspace_.find_paged(hash, db, name);
  if (paged == nullptr) return std::nullopt;
  Value& value = Value::of(paged);
  const uint64_t id = value.id;
  const std::map<uint64_t, Boundary> wanted = std::exchange(value.wanted, {});
  value.reading_began_us = monotonic_us();
  value.reading_ended_us = INT64_MAX;
  lock.unlock();
  std::string failure;
  for (const auto& [number, begin] : wanted) {
    if (!go_on(wanted.size() > kFewPages)) break;
    if (std::string why = read(id, {number, begin}); !why.empty()) failure = std::move(why);
  }
  bool wants_all = false;
  with_value(id, [&](Entry*, Value& same) {
    same.reading_ended_us = monotonic_us();
    wants_all = std::exchange(same.wants_all, false);
  });
  return wants_all && failure.empty() ? read_all(id, go_on) : failure;
}

}  // namespace dyno
