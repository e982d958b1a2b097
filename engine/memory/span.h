// SPDX-License-Identifier: Apache-2.0
//
// Spans: stretches of 64 KiB of one reserved range of addresses, each holding objects of one size
// class.
//
// A span's description lies outside of it, so that its objects can use all of it. Growing tables
// leave spans behind while small entries stay, so the two have separate areas.
//
// Huge pages halve the cost of a random access, but make unused bytes resident and take the kernel
// milliseconds to create. So the first 8 MiB of an area come from the system page by page, as
// objects are first written. When a larger area grows, another thread has already put its next
// stretches of 2 MiB on huge pages. Stretches that filled up without a huge page, or lost it when
// some of their spans were given back, get one only when the process is idle, since all its page
// faults wait for that.
//
// A span's owner guards its fields with its own lock; any thread may call the functions. Those that
// memory.cc calls to allocate and free wait for the kernel only if an area outgrows what
// prepare_pages_of_spans() has committed for it (system_pages.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace dyno::memory {

inline constexpr size_t kSpanBytes = 64 * 1024;

// May lie at any multiple of four.
struct [[gnu::packed, gnu::aligned(4)]] FreeObject {
  FreeObject* next;
};

enum class SpanArea : uint8_t { kEntries = 0, kTables = 1 };

struct Span {
  Span* next;
  Span* previous;
  FreeObject* free;
  uint32_t free_count;
  uint32_t carved_bytes;  // What lies beyond has never been handed out.
  // Whether the span is to be emptied. Read without a lock by threads that may move its objects.
  enum Fate : uint32_t {
    kStays = 0,
    kThin = 1,   // There is room for its objects in other spans.
    kStray = 2,  // Its objects can move into a hole at a lower address.
  } fate;
};

// Read on every free: set once, before the first object exists.
struct SpanRange {
  char* begin = nullptr;
  size_t bytes = 0;
  uint8_t* class_of_span = nullptr;  // 0: a free span.
  Span* spans = nullptr;
};
extern SpanRange span_range;
// Otherwise the first use does. A server calls it before it starts threads: under `ulimit -v` it
// takes nearly all addresses for a moment, in which they would get no stacks.
void reserve_span_range();

[[nodiscard]] inline bool in_spans(const void* object) {
  return static_cast<size_t>(static_cast<const char*>(object) - span_range.begin) <
         span_range.bytes;
}
// The next two are only for objects that are in_spans().
[[nodiscard]] inline size_t class_in_spans(const void* object) {
  return span_range
      .class_of_span[static_cast<size_t>(static_cast<const char*>(object) - span_range.begin) /
                     kSpanBytes];
}
[[nodiscard]] inline Span* span_of(const void* object) {
  return span_range.spans +
         static_cast<size_t>(static_cast<const char*>(object) - span_range.begin) / kSpanBytes;
}
[[nodiscard]] inline char* begin_of(const Span* span) {
  return span_range.begin + static_cast<size_t>(span - span_range.spans) * kSpanBytes;
}

// Any address as a number of 48 bits with the same alignment, which is small for most objects in
// spans; and back.
[[nodiscard]] uint64_t offset_of(const void* object);
[[nodiscard]] void* object_at(uint64_t offset);

// Takes an empty span for objects of this class; its bytes are uninitialized. It has the lowest
// free address of its area, so that used spans lie close together.
[[nodiscard]] Span* take_span(SpanArea area, uint8_t size_class);
// Every part of the span has been handed out at least once. That holds until it is given back.
void note_carved(const Span* span);
// No object of the span is live. `carved` says whether note_carved() was called for it.
void give_back_span(Span* span, bool carved);

// Bytes of the spans that are taken.
[[nodiscard]] int64_t taken_span_bytes();
// Commits addresses and prepares huge pages for what growing areas will use next; false when none
// has grown since the last call. To be called every few milliseconds by a thread that no request
// waits for.
bool prepare_pages_of_spans();
// Turns one full stretch into a huge page; false when none is left. Takes up to some milliseconds,
// during which other threads' page faults wait.
bool make_huge_page_of_spans();
// The spans of the tables' area that lie beyond where it would end without its holes: their objects
// could move into the holes. Empty when the holes are few. Some of these spans may be free.
[[nodiscard]] std::span<Span> stray_spans();
// Returns the pages of free spans to the system: of those that have been free since the last call,
// or of all.
void return_spare_spans(bool all);

// Ends the process, as Redis does when the system refuses it memory.
[[noreturn]] void out_of_memory(size_t bytes);

}  // namespace dyno::memory
