// SPDX-License-Identifier: Apache-2.0
//
// Moves the elements of a page (shared/pages.h) between a collection and the page's record. To
// clients and replicas that is no change, so nothing is recorded or signalled.
//
//   record  := element+                    in the collection's order
//   element := name:bytes value:bytes      the value is a field's, a score's eight bytes, or a
//                                          list's item, which has no name
//   bytes   := size:varint byte[size]
//
// Types with parts have records of their own (types/paging_ops.h).
//
// All functions take the entry of a paged value, whose slot is locked.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "engine/base/limits.h"
#include "engine/keyspace/entry.h"
#include "engine/types/shared/pages.h"

namespace dyno {

// A page is cut when it has reached either number. The last one of a stretch may be twice as large.
struct PageSize {
  size_t elements = 64;
  size_t bytes = 4096;
};

struct CutPage {
  Page page;  // Its count is 0 if the stretch is empty.
  std::string record;
  bool is_small = false;  // It is all of the stretch, and much less than a page should be.
};
// Makes a page of the first elements from `from` up to, not including, `to`; changes nothing.
// REQUIRES: no page lies between the two.
[[nodiscard]] CutPage cut_page(Entry* entry, const Boundary& from, const Boundary& to,
                               PageSize size);

// Calls visit(name) for the first elements in memory from `from` up to `to`, about a page of them,
// and returns where the others begin. For a large hash, set or sorted set, paged or not.
[[nodiscard]] Boundary visit_stretch(Entry* entry, const Boundary& from, const Boundary& to,
                                     const std::function<void(std::string_view)>& visit);

// Whether a hash, set or sorted set has this element in memory.
[[nodiscard]] bool is_in_memory(Entry* entry, std::string_view name);
// The name of any element that it has there, each as likely; `random` returns 64 fresh bits.
// REQUIRES: it has one.
[[nodiscard]] std::string_view draw_in_memory(Entry* entry,
                                              const std::function<uint64_t()>& random);

// Frees the page's elements, and marks it as away. REQUIRES: its record is on disk.
void send_away(Entry* entry, PageDirectory::Place place);

// Whether members in memory lie within a page that is away.
[[nodiscard]] bool has_strays(Entry* entry, const Page& page);

// Gives a page that is away its elements. If it has strays, that ends the page. Returns false and
// changes nothing if the record cannot be the page's.
[[nodiscard]] bool bring_back(Entry* entry, PageDirectory::Place place, std::string_view record,
                              const Limits& limits);

}  // namespace dyno
