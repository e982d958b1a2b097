// SPDX-License-Identifier: Apache-2.0
#include "engine/search/finder.h"

#include <algorithm>
#include <bit>
#include <set>

#include "engine/search/spelling.h"

namespace dyno::search {
namespace {

// Calls visit(first, last) for the tokens between the ranges.
template <class Visit>
void for_each_gap(const PartOrder& order, const Visit& visit) {
  double first = 0;
  for (const TokenRange& range : order.ranges) {
    visit(Numbered{first, 0}, Numbered{range.first - 1.0, UINT32_MAX});
    first = range.last + 1.0;
  }
  visit(Numbered{first, 0}, Numbered{HUGE_VAL, UINT32_MAX});
}

// 0 unless both have the same size.
double hamming_score(std::string_view a, std::string_view b) {
  if (a.empty() || a.size() != b.size()) return 0;
  double bits = 0;
  for (size_t i = 0; i < a.size(); ++i) bits += std::popcount(static_cast<uint8_t>(a[i] ^ b[i]));
  return 1 / (bits + 1);
}

}  // namespace

Finder::Finder(const Index& index, const Request& request, const PartOrder& order, Effort& effort)
    : index_(index),
      request_(request),
      order_(order),
      effort_(effort),
      matcher_(make_matcher(request.query, index, effort, &scored_,
                            request.is_profiled ? &profile_ : nullptr)) {
  for_each_gap(order, [&](const Numbered& first, const Numbered& last) {
    shows_all_ &= index.tokens().estimate(first, last) == 0;
  });
}

template <class Visit>
void Finder::for_each_hidden(const Visit& visit) const {
  for_each_gap(order_, [&](const Numbered& first, const Numbered& last) {
    index_.tokens().for_each(first, last, [&](const Numbered& each) { visit(index_[each.doc]); });
  });
}

size_t Finder::shown_documents(const Term& term) const {
  if (shows_all_) return term.documents;
  size_t count = 0;
  std::optional<DocId> last;
  term.for_each([&](const Posting& posting) {
    if (std::exchange(last, posting.doc) != posting.doc && is_shown(posting.doc)) ++count;
  });
  return count;
}

Statistics Finder::statistics() const {
  Statistics made{index_.size(), index_.total_length(), {}};
  for_each_hidden([&](const Index::Stored& stored) {
    --made.documents;
    made.length -= stored.length;
  });
  for (const TermId id : scored_) {
    const Term& term = index_.terms()[id];
    made.terms.push_back({std::string(term.name), shown_documents(term)});
  }
  return made;
}

void Finder::find_tags(Part* part) const {
  index_.terms().for_each(request_.tag_field, "", [&](TermId id, std::string_view text) {
    if (shown_documents(index_.terms()[id]) != 0) part->rows.push_back({std::string(text)});
    return effort_.spend() && effort_.hold(sizeof(Row) + text.size());
  });
}

void Finder::find_near_words(Part* part) const {
  part->total = statistics().documents;
  const std::vector<Request::Spelling::Word>& words = request_.spelling.words;
  for (uint32_t i = 0; i < words.size() && !effort_.has_failed(); ++i) {
    index_.terms().for_each(Terms::kWords, "", [&](TermId id, std::string_view text) {
      if (text.empty() || !is_spelled_alike(request_, words[i].text, text, effort_)) {
        return !effort_.has_failed();
      }
      const Term& term = index_.terms()[id];
      NearWord near{i, std::string(text), shown_documents(term)};
      term.for_each([&](const Posting& posting) {
        near.is_in_fields =
            near.is_in_fields ||
            (is_shown(posting.doc) && std::ranges::binary_search(words[i].fields, posting.field));
      });
      if (near.documents != 0) part->near_words.push_back(std::move(near));
      return effort_.spend(term.documents) && effort_.hold(sizeof(NearWord) + text.size());
    });
  }
}

void Finder::count(Part* part) const {
  part->total = statistics().documents;
  part->waiting_vectors = index_.waiting_vectors();
  for (const auto& [key, unfit] : index_.unfit()) {
    if (!order_.has(unfit.token) || part->unfit++ != 0) continue;
    part->unfit_key = std::string_view(key);
    part->unfit_problem = std::string_view(unfit.problem);
  }
}

std::vector<DocId> Finder::list_matches() {
  std::vector<DocId> docs = matcher_->list();
  if (!shows_all_) std::erase_if(docs, [this](DocId doc) { return !is_shown(doc); });
  return docs;
}

std::vector<DocId> Finder::list_nearest(size_t count) {
  constexpr size_t kAlwaysScanned = 1000;
  const VectorClause& clause = *request_.query.nearest;
  const VectorField& vectors = index_.vectors(clause.field);
  // A walk that passes one document in n is n times as long.
  const auto passing = static_cast<double>(matcher_->estimate());
  const auto breadth = static_cast<double>(std::max(count, clause.breadth));
  const double walk_cost =
      8 * breadth * static_cast<double>(vectors.linked_count()) / (passing + 1);
  std::optional<std::vector<Neighbour>> found;
  if (!clause.is_exact && passing > kAlwaysScanned && passing > walk_cost) {
    VectorField::Filter filter;
    if (!shows_all_ || request_.query.root.kind != Clause::Kind::kAll) {
      filter = [this](DocId doc) { return is_shown(doc) && matcher_->test(doc); };
    }
    found = vectors.walk(clause.vector, count, clause.breadth, filter);
  }
  if (!found) {
    found.emplace();
    for (const DocId doc : list_matches()) {
      if (!effort_.spend()) break;
      if (!index_.has(doc, clause.field)) continue;
      effort_.spend(vectors.count_of(doc) - 1);
      found->push_back({vectors.distance(clause.vector.data(), doc), doc});
    }
  }
  const auto cut = found->begin() + static_cast<ptrdiff_t>(std::min(count, found->size()));
  std::partial_sort(found->begin(), cut, found->end(), [&](Neighbour a, Neighbour b) {
    return a.distance != b.distance ? a < b : *index_[a.doc].key < *index_[b.doc].key;
  });
  std::vector<DocId> docs;
  for (auto each = found->begin(); each != cut; ++each) docs.push_back(each->doc);
  return docs;
}

std::optional<double> Finder::distance_of(DocId doc, size_t vector) const {
  const VectorClause& clause = request_.vector_clause(vector);
  if (!index_.has(doc, clause.field)) return std::nullopt;
  const double distance = index_.vectors(clause.field).distance(clause.vector.data(), doc);
  if (vector < request_.query.ranges.size() && distance > clause.radius) return std::nullopt;
  return distance;
}

double Finder::score_of(DocId doc, Scorer& scorer) {
  const Scoring scoring = request_.scoring;
  if (scoring == Scoring::kHamming) {
    effort_.spend(request_.payload.size() / 16);
    return hamming_score(request_.payload, index_.payload_of(doc).value_or(""));
  }
  double score = scoring == Scoring::kDisMax ? 1 : index_[doc].score;
  if (request_.scores_terms()) score *= matcher_->score(doc, scorer);
  if (request_.scores_terms() && minds_distance(scoring)) score /= matcher_->spread(doc);
  if (scoring != Scoring::kBm25ByTanh) return score;
  return std::tanh(score / static_cast<double>(request_.settings.tanh_factor));
}

std::vector<std::string> Finder::explanation_of(DocId doc, Scorer& scorer) {
  std::vector<std::string> lines(1);
  scorer.explain_to(&lines);
  (void)score_of(doc, scorer);
  scorer.explain_to(nullptr);
  std::string& heading = lines.front();
  heading = "Final " + std::string(kScoringNames[static_cast<size_t>(request_.scoring)]) +
            ": document score " + number_text(index_[doc].score);
  if (!request_.scores_terms()) return lines;
  heading += ", words with their weights " + number_text(matcher_->score(doc, scorer));
  if (minds_distance(request_.scoring)) heading += ", slop " + number_text(matcher_->spread(doc));
  return lines;
}

std::vector<MatchedWord> Finder::matched_words(DocId doc, Scorer& scorer) {
  std::vector<Occurrence> found;
  matcher_->add_occurrences(doc, &found);
  std::vector<MatchedWord> words;
  std::set<std::pair<FieldId, TermId>> seen;
  for (const Occurrence& each : found) {
    if (!seen.emplace(each.field, each.word).second) continue;
    words.push_back({each.field, std::string(index_.terms().text_of(each.word)), each.term,
                     scorer.coarse_rarity_of(each.term), index_.language_of(doc)});
  }
  return words;
}

Row Finder::row_of(const Hit& hit, Scorer& scorer) {
  Row row{std::string(hit.key)};
  row.rank = {hit.rank.is_missing, hit.rank.number, std::string(hit.rank.text)};
  if (request_.shows_scores) row.score = score_of(hit.doc, scorer);
  if (request_.explains_scores) row.explanation = explanation_of(hit.doc, scorer);
  if (request_.query.nearest) row.distance = *distance_of(hit.doc, request_.query.ranges.size());
  for (const Request::Yield& yield : request_.yields) {
    const std::optional<double> distance = distance_of(hit.doc, yield.vector);
    if (distance) row.cells.push_back({yield.name, number_text(*distance)});
  }
  if (request_.shows_payloads) row.payload = index_.payload_of(hit.doc);
  if (request_.markings.is_any()) row.matches = matched_words(hit.doc, scorer);
  return row;
}

Finder::Hit Finder::hit_of(DocId doc, Scorer& scorer) {
  using By = Request::Order::By;
  const Request::Order& order = request_.order;
  Hit hit{{}, *index_[doc].key, doc};
  if (order.by == By::kScore) {
    hit.rank.number = score_of(doc, scorer);
  } else if (order.by == By::kDistance) {
    const std::optional<double> distance = distance_of(doc, order.vector);
    hit.rank = {!distance, distance.value_or(0)};
  } else if (order.by != By::kIndexed) {
    return hit;
  } else if (!index_.has(doc, order.field)) {
    hit.rank.is_missing = true;
  } else if (index_.definition().fields[order.field].has_terms()) {
    hit.rank.text = index_.sort_text(doc, order.field);
  } else {
    hit.rank.number = index_.number_of(doc, order.field, 0);
  }
  return hit;
}

void Finder::find_rows(const Statistics& statistics, size_t wanted, Part* part, size_t spare) {
  const bool is_nearest = request_.query.nearest.has_value();
  if (request_.count == 0 && !is_nearest && request_.query.root.kind == Clause::Kind::kAll) {
    part->total = this->statistics().documents;
    return;
  }
  const std::vector<DocId> docs =
      is_nearest ? list_nearest(request_.query.nearest->count + spare) : list_matches();
  part->total = docs.size();
  if (is_nearest) wanted = docs.size();
  if (wanted == 0) return;
  if (request_.order.by == Request::Order::By::kLoaded) wanted = docs.size();
  const auto comes_first = [this](const Hit& a, const Hit& b) {
    const int order = compare_ranks(a.rank, b.rank, request_.order.is_descending);
    return order != 0 ? order < 0 : a.key < b.key;
  };
  Scorer scorer(index_, request_.scoring, statistics);
  std::vector<Hit> best;  // Once it is full: a heap, with the last on top.
  for (const DocId doc : docs) {
    if (!effort_.spend()) return;
    const Hit hit = hit_of(doc, scorer);
    if (request_.needs_top_score()) {
      part->top_score = std::max(part->top_score, score_of(doc, scorer));
    }
    if (best.size() < wanted) {
      best.push_back(hit);
      if (best.size() == wanted) std::ranges::make_heap(best, comes_first);
    } else if (comes_first(hit, best.front())) {
      std::ranges::pop_heap(best, comes_first);
      best.back() = hit;
      std::ranges::push_heap(best, comes_first);
    }
  }
  std::ranges::sort(best, comes_first);
  for (const Hit& hit : best) {
    const Row& row = part->rows.emplace_back(row_of(hit, scorer));
    if (!effort_.spend() || !effort_.hold(row.bytes())) return;
  }
}

}  // namespace dyno::search
