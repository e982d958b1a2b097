// SPDX-License-Identifier: Apache-2.0
//
// FT.SPELLCHECK. Each node finds the words of its documents that are near those of the query, and
// the client's node adds up their counts and consults the dictionaries.
#pragma once

#include "engine/search/query/part.h"
#include "engine/search/request.h"
#include "protocol/resp_reply.h"

namespace dyno::search {

// Whether the candidate may be meant by the word. It spends the effort for that.
[[nodiscard]] bool is_spelled_alike(const Request& request, std::string_view word,
                                    std::string_view candidate, Effort& effort);
// It writes nothing if the effort fails.
void reply_spelling(const Request& request, const Part& whole, const Lexicon& lexicon,
                    Effort& effort, Reply& reply);

}  // namespace dyno::search
