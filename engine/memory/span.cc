// SPDX-License-Identifier: Apache-2.0
#include "engine/memory/span.h"

#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "engine/memory/system_pages.h"

namespace dyno::memory {
namespace {

constexpr size_t kHugePageBytes = 2u << 20;
constexpr size_t kSpansPerHugePage = kHugePageBytes / kSpanBytes;
// From so many carved spans on, a stretch gets a huge page: at most an eighth of it is then
// resident but unused.
constexpr size_t kCarvedSpansMin = kSpansPerHugePage * 7 / 8;
// An area of at least this size prepares the pages that it will use next. In a smaller one, memory
// that is resident but unused would weigh too much.
constexpr size_t kPreparingSpansMin = (8u << 20) / kSpanBytes;
// How much an area prepares: a share of its size, within these bounds.
constexpr size_t kAheadSpansMin = kSpansPerHugePage / 2;
constexpr size_t kAheadSpansMax = 4 * kSpansPerHugePage;
constexpr size_t kAheadShare = 64;
// How much is committed beyond an area's end: a share of its size, and at least this. It is renewed
// when half is left, which is more than is ever prepared.
constexpr size_t kCommittedSpansMin = 3 * kAheadSpansMax;
constexpr size_t kCommittedShare = 32;
// An area that has not grown for so many calls of return_spare_spans() lets go of what it prepared.
constexpr int kRestCalls = 10;

constexpr uint64_t kAddressMask = (uint64_t{1} << 48) - 1;

// The most spans that stray_spans() returns.
constexpr size_t kStraySpansMax = 1024;

#if defined(MADV_COLLAPSE)
constexpr int kCollapse = MADV_COLLAPSE;
#else
constexpr int kCollapse = 25;  // Linux 6.1; an older kernel refuses it.
#endif

constexpr size_t kNone = SIZE_MAX;

struct HugePage {
  uint8_t carved_spans;
  bool is_made;
  bool is_listed;  // In carved_huge_pages.
};

// Spans in a heap, the lowest address first.
class LowestFirst {
 public:
  [[nodiscard]] size_t size() const { return heap_.size(); }
  [[nodiscard]] bool empty() const { return heap_.empty(); }
  [[nodiscard]] Span* top() const { return heap_.front(); }
  void push(Span* span) {
    heap_.push_back(span);
    std::push_heap(heap_.begin(), heap_.end(), std::greater<>());
  }
  Span* pop() {
    std::pop_heap(heap_.begin(), heap_.end(), std::greater<>());
    return pop_any();
  }
  // Any span but the lowest, as long as there is another.
  Span* pop_any() {
    Span* span = heap_.back();
    heap_.pop_back();
    return span;
  }

 private:
  std::vector<Span*> heap_;
};

// One half of the range.
struct Area {
  size_t begin = 0;
  size_t end = 0;            // Spans from here on have never been used.
  size_t committed_end = 0;  // Nor may those from here on be touched, or their descriptions.
  size_t prepared_end = 0;   // Those from `end` to here lie on huge pages already.
  size_t preparing = kNone;  // The first of a huge page that is being made beyond `end`.
  size_t seen_end = 0;       // Where prepare_pages_of_spans() saw it end.
  size_t rest_end = 0;       // Where return_spare_spans() saw it end, so many calls in turn.
  int rest_calls = 0;
  LowestFirst spare;     // Free, their pages still resident.
  LowestFirst returned;  // The same, pages given back.
  size_t spare_low = 0;  // The fewest spare since return_spare_spans().
};

struct Spans {
  std::mutex mutex;
  std::array<Area, 2> areas;
  size_t spans_per_area = 0;
  HugePage* huge_pages = nullptr;
  std::vector<size_t> carved_huge_pages;  // Candidates for huge pages; checked again then.
  std::atomic<int64_t> bytes{0};
  // Held while the kernel is asked to change pages; taken before `mutex`, which is never held
  // during calls that take long.
  std::mutex pages_mutex;
};

Spans* reserve_spans() {
  constexpr size_t kRangeBytesMin = size_t{1} << 29;
  auto* made = new Spans;
  for (size_t bytes = size_t{1} << 42; bytes >= kRangeBytesMin;
       bytes -= std::bit_floor(bytes - 1) / 8) {
    // Under a limit such as `ulimit -v`, large values, buffers and stacks need room, too.
    void* at = reserve_addresses(bytes + bytes / 2);
    if (at == nullptr) continue;
    ::munmap(static_cast<char*>(at) + bytes, bytes / 2);
    uintptr_t aligned =
        (reinterpret_cast<uintptr_t>(at) + kHugePageBytes - 1) & ~uintptr_t{kHugePageBytes - 1};
    span_range.begin = reinterpret_cast<char*>(aligned);
    size_t range_bytes = bytes - 2 * kHugePageBytes;  // Halves of whole huge pages.
    size_t count = range_bytes / kSpanBytes;
    span_range.class_of_span = static_cast<uint8_t*>(reserve_addresses(count));
    span_range.spans = static_cast<Span*>(reserve_addresses(count * sizeof(Span)));
    made->huge_pages =
        static_cast<HugePage*>(reserve_addresses(count / kSpansPerHugePage * sizeof(HugePage)));
    if (span_range.class_of_span == nullptr || span_range.spans == nullptr ||
        made->huge_pages == nullptr) {
      out_of_memory(count * sizeof(Span));
    }
    ::madvise(span_range.begin, range_bytes, MADV_NOHUGEPAGE);
    made->spans_per_area = count / 2;
    made->areas[1].begin = made->areas[1].end = made->areas[1].committed_end = made->spans_per_area;
    span_range.bytes = range_bytes;
    return made;
  }
  out_of_memory(kRangeBytesMin);
}

Spans& all_spans() {
  static Spans* instance = reserve_spans();
  return *instance;
}

size_t huge_page_of(const Span* span) {
  return static_cast<size_t>(span - span_range.spans) / kSpansPerHugePage;
}

Area& area_of(Spans& all, const Span* span) {
  return all.areas[static_cast<size_t>(span - span_range.spans) / all.spans_per_area];
}

char* begin_of_huge_page(size_t index) {
  return span_range.begin + index * kHugePageBytes;
}

void list_if_full(Spans& all, size_t index) {
  HugePage& huge_page = all.huge_pages[index];
  if (huge_page.carved_spans < kCarvedSpansMin || huge_page.is_made || huge_page.is_listed) return;
  huge_page.is_listed = true;
  all.carved_huge_pages.push_back(index);
}

// Gives back the pages of free spans, which come in ascending order of their addresses.
void return_pages(Spans& all, std::span<Span* const> spans) {
  for (size_t i = 0; i < spans.size();) {
    size_t index = huge_page_of(spans[i]);
    bool was_made;
    {
      std::lock_guard lock(all.mutex);
      was_made = std::exchange(all.huge_pages[index].is_made, false);
    }
    // The kernel would gradually fill a huge page's holes again, unless told otherwise.
    if (was_made) ::madvise(begin_of_huge_page(index), kHugePageBytes, MADV_NOHUGEPAGE);
    while (i < spans.size() && huge_page_of(spans[i]) == index) {
      size_t count = 1;
      while (i + count < spans.size() && spans[i + count] == spans[i] + count &&
             huge_page_of(spans[i + count]) == index) {
        ++count;
      }
      ::madvise(begin_of(spans[i]), count * kSpanBytes, MADV_DONTNEED);
      i += count;
    }
  }
}

size_t round_up_to_huge_page(size_t span) {
  return (span + kSpansPerHugePage - 1) / kSpansPerHugePage * kSpansPerHugePage;
}

// Commits the spans from `first` up to `end`, with all that describes them.
bool commit_spans(const Spans& all, size_t first, size_t end) {
  const size_t count = end - first;
  return commit_addresses(span_range.class_of_span + first, count) &&
         commit_addresses(span_range.spans + first, count * sizeof(Span)) &&
         commit_addresses(all.huge_pages + first / kSpansPerHugePage,
                          count / kSpansPerHugePage * sizeof(HugePage)) &&
         commit_addresses(span_range.begin + first * kSpanBytes, count * kSpanBytes);
}

// Keeps take_span() from having to commit. If the system refuses, that will try for less.
void commit_ahead(Spans& all, Area& area) {
  std::unique_lock lock(all.mutex);
  const size_t ahead = std::max(kCommittedSpansMin, (area.end - area.begin) / kCommittedShare);
  const size_t first = area.committed_end;
  const size_t end =
      std::min(round_up_to_huge_page(area.end + ahead), area.begin + all.spans_per_area);
  if (first >= std::min(area.end + ahead / 2, end)) return;
  lock.unlock();
  if (!commit_spans(all, first, end)) return;
  lock.lock();
  area.committed_end = std::max(area.committed_end, end);
}

// Gives back the huge pages that were prepared for an area and are still unused.
void drop_prepared(Area& area, Spans& all) {
  size_t first = round_up_to_huge_page(area.end);
  for (; first < area.prepared_end; first += kSpansPerHugePage) {
    size_t index = first / kSpansPerHugePage;
    // Under the lock, so that no thread takes a span there meanwhile; it takes only microseconds.
    ::madvise(begin_of_huge_page(index), kHugePageBytes, MADV_DONTNEED);
    ::madvise(begin_of_huge_page(index), kHugePageBytes, MADV_NOHUGEPAGE);
    all.huge_pages[index].is_made = false;
  }
  area.prepared_end = std::min(area.prepared_end, round_up_to_huge_page(area.end));
}

// Where the area's next huge page should be made; kNone when it has enough or does not grow.
size_t next_to_prepare(Area& area) {
  if (std::exchange(area.seen_end, area.end) == area.end) return kNone;
  size_t used = area.end - area.begin;
  if (used < kPreparingSpansMin) return kNone;
  size_t next = std::max(area.prepared_end, round_up_to_huge_page(area.end));
  if (next - area.end >= std::clamp(used / kAheadShare, kAheadSpansMin, kAheadSpansMax))
    return kNone;
  return next + kSpansPerHugePage <= area.committed_end ? next : kNone;
}

}  // namespace

SpanRange span_range;

void reserve_span_range() {
  (void)all_spans();
}

uint64_t offset_of(const void* object) {
  // The range begins elsewhere once it is reserved.
  (void)all_spans();
  return (reinterpret_cast<uintptr_t>(object) - reinterpret_cast<uintptr_t>(span_range.begin)) &
         kAddressMask;
}

void* object_at(uint64_t offset) {
  return reinterpret_cast<void*>((reinterpret_cast<uintptr_t>(span_range.begin) + offset) &
                                 kAddressMask);
}

Span* take_span(SpanArea wanted, uint8_t size_class) {
  Spans& all = all_spans();
  std::lock_guard lock(all.mutex);
  Area& area = all.areas[static_cast<size_t>(wanted)];
  Span* span;
  if (!area.spare.empty() && (area.returned.empty() || area.spare.top() < area.returned.top())) {
    span = area.spare.pop();
    area.spare_low = std::min(area.spare_low, area.spare.size());
  } else if (!area.returned.empty()) {
    span = area.returned.pop();
  } else {
    // Skips a huge page that is being made, rather than wait for it.
    if (area.end == area.preparing) area.end += kSpansPerHugePage;
    if (area.end >= area.begin + all.spans_per_area) out_of_memory(kSpanBytes);
    if (area.end >= area.committed_end) {
      const size_t end = round_up_to_huge_page(area.end + 1);
      if (!commit_spans(all, area.committed_end, end)) out_of_memory(kHugePageBytes);
      area.committed_end = end;
    }
    span = span_range.spans + area.end++;
  }
  all.bytes.fetch_add(kSpanBytes, std::memory_order_relaxed);
  span_range.class_of_span[span - span_range.spans] = size_class;
  *span = Span{};
  return span;
}

void note_carved(const Span* span) {
  Spans& all = all_spans();
  std::lock_guard lock(all.mutex);
  size_t index = huge_page_of(span);
  ++all.huge_pages[index].carved_spans;
  list_if_full(all, index);
}

void give_back_span(Span* span, bool carved) {
  Spans& all = all_spans();
  std::lock_guard lock(all.mutex);
  if (carved) --all.huge_pages[huge_page_of(span)].carved_spans;
  all.bytes.fetch_sub(kSpanBytes, std::memory_order_relaxed);
  span_range.class_of_span[span - span_range.spans] = 0;
  area_of(all, span).spare.push(span);
}

int64_t taken_span_bytes() {
  return all_spans().bytes.load(std::memory_order_relaxed);
}

bool prepare_pages_of_spans() {
  Spans& all = all_spans();
  std::lock_guard tending(all.pages_mutex);
  bool grows = false;
  for (Area& area : all.areas) {
    commit_ahead(all, area);
    size_t first;
    {
      std::lock_guard lock(all.mutex);
      grows |= area.seen_end != area.end;
      first = next_to_prepare(area);
      area.preparing = first;
    }
    if (first == kNone) continue;
    size_t index = first / kSpansPerHugePage;
    char* begin = begin_of_huge_page(index);
    ::madvise(begin, kHugePageBytes, MADV_HUGEPAGE);
    // The first write creates the page. Unlike most calls to the kernel, it does not block other
    // threads' page faults.
    std::atomic_ref(*begin).store(0, std::memory_order_relaxed);
    std::lock_guard lock(all.mutex);
    all.huge_pages[index].is_made = true;
    area.preparing = kNone;
    if (area.end <= first) {
      area.prepared_end = first + kSpansPerHugePage;
    } else {
      for (size_t i = 0; i < kSpansPerHugePage; ++i) area.spare.push(span_range.spans + first + i);
    }
  }
  return grows;
}

bool make_huge_page_of_spans() {
  Spans& all = all_spans();
  std::lock_guard tending(all.pages_mutex);
  char* begin = nullptr;
  {
    std::lock_guard lock(all.mutex);
    while (begin == nullptr) {
      if (all.carved_huge_pages.empty()) return false;
      size_t index = all.carved_huge_pages.back();
      all.carved_huge_pages.pop_back();
      HugePage& huge_page = all.huge_pages[index];
      huge_page.is_listed = false;
      if (huge_page.is_made || huge_page.carved_spans < kCarvedSpansMin) continue;
      huge_page.is_made = true;
      begin = begin_of_huge_page(index);
    }
  }
  ::madvise(begin, kHugePageBytes, MADV_HUGEPAGE);
  // If this fails, the kernel's own search for huge pages may find the stretch later.
  if (are_huge_pages_allowed()) ::madvise(begin, kHugePageBytes, kCollapse);
  return true;
}

std::span<Span> stray_spans() {
  Spans& all = all_spans();
  std::lock_guard lock(all.mutex);
  const Area& area = all.areas[static_cast<size_t>(SpanArea::kTables)];
  size_t holes = area.spare.size() + area.returned.size();
  if (holes < kSpansPerHugePage) return {};
  // Leaves a margin, so that all objects that move find holes.
  size_t dense_end = area.end - holes + kSpansPerHugePage / 2;
  return {span_range.spans + dense_end, std::min(area.end - dense_end, kStraySpansMax)};
}

void return_spare_spans(bool all_of_them) {
  Spans& all = all_spans();
  std::lock_guard tending(all.pages_mutex);
  for (Area& area : all.areas) {
    std::vector<Span*> leaving;
    {
      std::lock_guard lock(all.mutex);
      size_t count = all_of_them ? area.spare.size() : area.spare_low;
      for (; count != 0; --count) leaving.push_back(area.spare.pop_any());
      area.spare_low = area.spare.size();
      area.rest_calls =
          std::exchange(area.rest_end, area.end) == area.end ? area.rest_calls + 1 : 0;
      if (all_of_them || area.rest_calls >= kRestCalls) drop_prepared(area, all);
    }
    std::sort(leaving.begin(), leaving.end());
    return_pages(all, leaving);
    std::lock_guard lock(all.mutex);
    for (Span* span : leaving) area.returned.push(span);
  }
}

void out_of_memory(size_t bytes) {
  std::fprintf(stderr, "out of memory for %zu bytes: see ulimit -v and memory.maxmemory\n", bytes);
  std::abort();
}

}  // namespace dyno::memory
