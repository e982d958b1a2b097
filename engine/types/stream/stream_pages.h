// SPDX-License-Identifier: Apache-2.0
//
// What page_elements.h does, for a stream. A record has the entries as they lie in memory, since no
// other process ever reads it.
//
//   record := (id names:bytes values:bytes)+          id and bytes as in types/stream/stream_part.h
#pragma once

#include <string_view>

#include "engine/paging/page_elements.h"
#include "engine/types/stream/stream_data.h"

namespace dyno {

[[nodiscard]] CutPage cut_stream_page(const StreamData& data, const Boundary& from,
                                      const Boundary& to, PageSize size);
void send_entries_away(StreamData& data, PageDirectory::Place place);
[[nodiscard]] bool bring_entries_back(StreamData& data, PageDirectory::Place place,
                                      std::string_view record);

}  // namespace dyno
