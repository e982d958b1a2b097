// SPDX-License-Identifier: Apache-2.0
//
// How a large value of a type that is made of parts lies partly on disk (pages.h). The key's slot
// is locked in all calls. paging/page_elements.h has the contracts of those that move pages.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/keyspace/entry.h"
#include "engine/types/shared/pages.h"

namespace dyno {

struct CommandKey;
struct CutPage;
struct PageSize;
struct PartCursor;
class Reach;

struct PagingOps {
  // Where a kLarge value points to its pages; the pointer is null unless it is paged.
  Pages*& (*pages)(const Entry* entry);
  // The memory of what pages could hold.
  size_t (*pageable_bytes)(const Entry* entry);
  // Whether its RDB form says all of the value.
  bool (*can_leave_whole)(const Entry* entry);

  CutPage (*cut_page)(Entry* entry, const Boundary& from, const Boundary& to, PageSize size);
  void (*send_away)(Entry* entry, PageDirectory::Place place);
  bool (*bring_back)(Entry* entry, PageDirectory::Place place, std::string_view record);

  // Where the part of that name lies, and where PartOps::tell_all() goes on. Nothing if that is
  // always in memory.
  std::optional<Boundary> (*place_of_part)(std::string_view name);
  std::optional<Boundary> (*place_of_cursor)(const PartCursor& cursor);
  // Adds what one of the type's commands needs (commands/command_reach.h).
  void (*add_command)(const CommandKey& key, Reach* reach);
  // In place of place_of_part, if a part may span pages: adds what merging it needs.
  void (*add_part)(std::string_view name, Reach* reach) = nullptr;
};

}  // namespace dyno
