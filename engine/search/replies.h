// SPDX-License-Identifier: Apache-2.0
//
// Joins the parts of a search, and writes the replies in the forms that Redis gives them.
#pragma once

#include <span>
#include <vector>

#include "engine/search/query/part.h"
#include "engine/search/request.h"
#include "protocol/resp_reply.h"

namespace dyno::search {

// With the rows in their final order, for KNN only the nearest, and for FT.HYBRID fused.
[[nodiscard]] Part join_parts(const Request& request, std::vector<Part> parts);
// Runs the pipeline of FT.AGGREGATE or FT.HYBRID.
[[nodiscard]] Table aggregate(const Request& request, Part whole, Effort& effort);

void reply_search(const Request& request, const Part& whole, Reply& reply);
void reply_records(std::span<const Record> records, size_t total, Reply& reply);
void reply_hybrid(const Table& table, int64_t taken_us, Reply& reply);
// `taken_ns` is what the client's node has spent on the parts.
void reply_profile(const Request& request, std::span<const Profile> profiles, int64_t taken_ns,
                   Reply& reply);
void reply_tags(const Part& whole, Reply& reply);
void reply_info(const Definition& definition, const Part& whole, Reply& reply);

}  // namespace dyno::search
