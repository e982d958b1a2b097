// SPDX-License-Identifier: Apache-2.0
//
// Memory of the data set: small objects in finely stepped size classes, the rest from the process
// allocator.
//
// An entry of 26 bytes costs 28 here but 32 in a general allocator, which aligns to 16; one of 53
// bytes costs 56 instead of 64. Over millions of small entries users notice the difference. Objects
// of one size class share spans (span.h). Each thread allocates from and frees to its own lists;
// batches move between them and the span's own list under the class' lock (the scheme of TCMalloc's
// thread caches, Ghemawat and Menage). A span whose objects are all free serves any class again,
// and its pages go back to the system.
//
// Any thread may free what another allocated. Allocation never returns null: when the system
// refuses memory, the process stops, as in Redis; maxmemory is the limit that clients see as an
// error.
#pragma once

#include <cstddef>
#include <cstdint>

namespace dyno::memory {

// Largest object served from spans.
inline constexpr size_t kSmallBytesMax = 8192;

// Aligned to 8 bytes; to 64 when `size` is a multiple of 64.
[[nodiscard]] void* allocate(size_t size);
// Aligned to 4 bytes, in finer steps.
[[nodiscard]] void* allocate_tight(size_t size);
void release(void* object);

// Bytes that the object at `object` may use, at least what was asked for.
[[nodiscard]] size_t usable_bytes(const void* object);
// What usable_bytes() would be for a new object of `size`.
[[nodiscard]] size_t rounded_bytes(size_t size);
[[nodiscard]] size_t rounded_tight_bytes(size_t size);

// Bytes in live objects, of all threads. Exact when the threads are idle, else approximate.
[[nodiscard]] int64_t used_bytes();
// The calling thread's part of that: what it allocated less what it freed, including objects that
// other threads had allocated.
[[nodiscard]] int64_t thread_used_bytes();
// The part of used_bytes() that lives in spans.
[[nodiscard]] int64_t small_used_bytes();
// Bytes of spans, whether their objects are live or not.
[[nodiscard]] int64_t span_bytes();

// Thin spans, which have lost an eighth of their objects or more, are emptied by moving the rest.
// Chooses them anew and returns their number; for the time being they get no new objects. Takes
// some ten microseconds if there are none. With `strays`, also chooses spans that could move into
// holes at lower addresses.
size_t choose_thin_spans(bool strays = true);
// The object is in such a span: its owner should move() it.
[[nodiscard]] bool in_thin_span(const void* object);
// Moves the object to another span, with the same alignment; returns its new address.
[[nodiscard]] void* move(void* object);
// Where the object is after a move() out of a thin span, if it was in one. It may be null.
template <class T>
[[nodiscard]] T* out_of_thin_span(T* object) {
  return in_thin_span(object) ? static_cast<T*>(move(object)) : object;
}
// Objects moved since the process started.
[[nodiscard]] uint64_t moved_objects();

// To be called now and then by each thread that allocates: gives back the free objects in its lists
// that it has not used since the last call. Takes some ten microseconds.
void return_idle();
// The next three change the pages that the memory lies on; they are for a thread that no request
// waits for.
// Every few milliseconds: while the data set grows, prepares huge pages for its next objects; false
// when it has not grown since the last call.
bool prepare_pages();
// Turns one more full stretch of 2 MiB into a huge page; false when there is none. Takes up to some
// milliseconds, during which the process' page faults wait: only for idle times.
bool make_huge_page();
// About ten times a second: returns the pages of spans that have been spare since the last call.
void return_spare_pages();
// Gives back all free objects that the calling thread holds, and the pages of all spare spans.
void purge();

}  // namespace dyno::memory
