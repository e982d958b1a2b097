// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stream_pages.h"

#include <vector>

#include "engine/types/shared/pages.h"
#include "engine/types/stream/stream_part.h"
#include "protocol/check.h"

namespace dyno {

CutPage cut_stream_page(const StreamData& data, const Boundary& from, const Boundary& to,
                        PageSize size) {
  // A stretch with less than this part of a page is small.
  constexpr size_t kSmallPart = 4;
  std::vector<IdLog::Item> entries;
  size_t bytes = 0;
  size_t count = 0;  // Of one page. A rest that would not fill another goes with them.
  bool is_all = true;
  data.entries().for_each(StreamData::ids_between(from, to), [&](const IdLog::Item& entry) {
    if (entries.size() < size.elements && bytes < size.bytes) ++count;
    entries.push_back(entry);
    bytes += entry.names.size() + entry.values.size();
    return is_all = entries.size() <= 2 * size.elements && bytes <= 2 * size.bytes;
  });
  CutPage cut;
  if (entries.empty()) return cut;
  if (!is_all) entries.resize(count);
  cut.is_small =
      is_all && entries.size() * kSmallPart < size.elements && bytes * kSmallPart < size.bytes;
  PartBytes record;
  for (const IdLog::Item& entry : entries)
    record.id(entry.id).bytes(entry.names).bytes(entry.values);
  cut.record = record.take();
  cut.page.begin = StreamData::boundary_at(entries.front().id);
  cut.page.end = StreamData::boundary_behind(entries.back().id);
  cut.page.first_order = cut.page.begin.order;
  cut.page.count = static_cast<uint32_t>(entries.size());
  cut.page.bytes = cut.record.size();
  return cut;
}

void send_entries_away(StreamData& data, PageDirectory::Place place) {
  PageDirectory& directory = data.pages->directory();
  const Page& page = directory[place];
  DYNO_CHECK(data.entries_to_move().erase(StreamData::ids_between(page.begin, page.end)) ==
             page.count);
  directory.set_state(place, Page::State::kAway);
}

bool bring_entries_back(StreamData& data, PageDirectory::Place place, std::string_view record) {
  PageDirectory& directory = data.pages->directory();
  const Page& page = directory[place];
  const IdRange ids = StreamData::ids_between(page.begin, page.end);
  std::vector<IdLog::Item> entries;
  PartParser in(record);
  while (in.has_more()) entries.push_back({in.id(), in.bytes(), in.bytes()});
  if (!in.is_done() || entries.size() != page.count || entries.front().id != ids.first ||
      entries.back().id != ids.last) {
    return false;
  }
  for (const IdLog::Item& entry : entries) data.entries_to_move().put(entry);
  directory.set_state(place, Page::State::kCopied);
  return true;
}

}  // namespace dyno
