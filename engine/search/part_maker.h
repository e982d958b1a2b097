// SPDX-License-Identifier: Apache-2.0
//
// Makes a node's part of a search: catches up, finds the rows, and loads their values. A row whose
// key has changed meanwhile is judged again, so the values that are shown always match the query.
#pragma once

#include "engine/search/index/live_index.h"
#include "engine/search/query/part.h"
#include "engine/search/request.h"

namespace dyno::search {

// It is of no use if the reader's effort has failed.
[[nodiscard]] Part make_part(LiveIndex& live, const Request& request, const PartOrder& order,
                             KeyReader& reader);

// Sorts them as the request says.
void sort_rows(const Request& request, std::vector<Row>* rows);

}  // namespace dyno::search
