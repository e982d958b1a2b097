// SPDX-License-Identifier: Apache-2.0
#include "engine/search/spelling.h"

#include <algorithm>
#include <map>

namespace dyno::search {
namespace {

struct Correction {
  std::string_view word;
  std::vector<std::pair<std::string_view, double>> proposals;  // With their scores.
};

struct CandidateCount {
  uint64_t documents = 0;
  bool is_proposed = false;
};
using CandidateCounts = std::map<std::string_view, CandidateCount>;

// Calls visit(word, the same in lower case) for the words of these dictionaries.
template <class Visit>
void for_each_listed(const Lexicon& lexicon, const WordSet& names, Effort& effort,
                     const Visit& visit) {
  for (const std::string& name : names) {
    const auto found = lexicon.dictionaries.find(name);
    if (found == lexicon.dictionaries.end()) return effort.fail("Dict does not exist: " + name);
    for (const std::string& word : found->second) {
      if (!effort.spend()) return;
      visit(word, lower_case(word));
    }
  }
}

std::vector<Correction> corrections_of(const Request& request, const Part& whole,
                                       const Lexicon& lexicon, Effort& effort) {
  const Request::Spelling& asked = request.spelling;
  std::vector<CandidateCounts> candidates(asked.words.size());
  for (const NearWord& near : whole.near_words) {
    if (near.asked >= candidates.size()) continue;
    CandidateCount& count = candidates[near.asked][near.word];
    count.documents += near.documents;
    count.is_proposed |= near.is_in_fields;
  }
  WordSet excluded;
  for_each_listed(lexicon, asked.excluded, effort,
                  [&](std::string_view, std::string lower) { excluded.insert(std::move(lower)); });
  const auto is_right = [&](size_t i) {
    const auto itself = candidates[i].find(asked.words[i].text);
    return excluded.contains(asked.words[i].text) ||
           (itself != candidates[i].end() && itself->second.documents != 0);
  };
  for_each_listed(lexicon, asked.included, effort, [&](std::string_view word, const auto& lower) {
    for (size_t i = 0; i < candidates.size() && !effort.has_failed(); ++i) {
      if (!is_spelled_alike(request, asked.words[i].text, lower, effort)) continue;
      candidates[i][word].is_proposed = effort.hold(sizeof(NearWord) + word.size());
    }
  });
  const double documents = std::max(1.0, static_cast<double>(whole.total));
  std::vector<Correction> corrections;
  for (size_t i = 0; i < candidates.size(); ++i) {
    if (is_right(i)) continue;
    auto& proposals = corrections.emplace_back(Correction{asked.words[i].text, {}}).proposals;
    for (const auto& [word, count] : candidates[i]) {
      if (!count.is_proposed) continue;
      proposals.emplace_back(word, static_cast<double>(count.documents) / documents);
    }
    std::ranges::stable_sort(proposals, std::greater(), [](const auto& it) { return it.second; });
  }
  return corrections;
}

}  // namespace

bool is_spelled_alike(const Request& request, std::string_view word, std::string_view candidate,
                      Effort& effort) {
  const size_t edits = request.spelling.edits;
  return effort.spend(edits * edits * (1 + std::min(word.size(), candidate.size()) / 16)) &&
         are_within_edits(word, candidate, edits);
}

void reply_spelling(const Request& request, const Part& whole, const Lexicon& lexicon,
                    Effort& effort, Reply& reply) {
  const std::vector<Correction> corrections = corrections_of(request, whole, lexicon, effort);
  if (effort.has_failed()) return;
  const bool has_maps = reply.version() == 3;
  if (has_maps) {
    reply.map(1);
    reply.simple("results");
  }
  has_maps ? reply.map(corrections.size()) : reply.array(corrections.size());
  for (const Correction& correction : corrections) {
    if (!has_maps) {
      reply.array(3);
      reply.bulk("TERM");
    }
    reply.bulk(correction.word);
    reply.array(correction.proposals.size());
    for (const auto& [word, score] : correction.proposals) {
      reply.map(1);
      if (has_maps) reply.bulk(word);
      reply.number(score);
      if (!has_maps) reply.bulk(word);
    }
  }
}

}  // namespace dyno::search
