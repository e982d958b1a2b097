// SPDX-License-Identifier: Apache-2.0
#include "engine/search/query/matcher.h"

#include <algorithm>
#include <functional>

#include "engine/search/schema/arguments.h"
#include "engine/search/schema/language.h"

namespace dyno::search {
namespace {

using Docs = std::vector<DocId>;
using OwnMatcher = std::unique_ptr<Matcher>;

template <class Number>
void keep_distinct(std::vector<Number>* numbers) {
  if (!std::ranges::is_sorted(*numbers)) std::ranges::sort(*numbers);
  numbers->erase(std::unique(numbers->begin(), numbers->end()), numbers->end());
}

struct Ground {
  const Index& index;
  Effort& effort;
};

// Counts the occurrences that all clauses of a query have in the document at hand. Each clause may
// match each word, so they could else take gigabytes.
class OccurrenceCount {
 public:
  [[nodiscard]] bool admits(DocId doc, size_t more) {
    constexpr size_t kOccurrencesMax = 10'000'000;
    if (std::exchange(doc_, doc) != doc) count_ = 0;
    return (count_ += more) <= kOccurrencesMax;
  }

 private:
  DocId doc_ = 0;
  size_t count_ = 0;
};

// Does nothing if the part matches no word of the document.
void add_positions(Matcher& part, DocId doc, std::vector<Positions>* all) {
  std::vector<Occurrence> found;
  part.add_occurrences(doc, &found);
  if (found.empty()) return;
  Positions& positions = all->emplace_back();
  for (const Occurrence& each : found) positions.push_back(each.position);
  keep_distinct(&positions);
}

// A condition that no structure of the index helps with.
class ScanMatcher final : public Matcher {
 public:
  ScanMatcher(Ground ground, std::function<bool(DocId)> holds)
      : ground_(ground), holds_(std::move(holds)) {}

  size_t estimate() override { return ground_.index.size(); }
  Docs list() override {
    Docs docs;
    for (DocId doc = 0; doc < ground_.index.end() && ground_.effort.spend(); ++doc) {
      if (ground_.index[doc].key != nullptr && holds_(doc)) docs.push_back(doc);
    }
    return docs;
  }
  bool test(DocId doc) override { return holds_(doc); }

 private:
  Ground ground_;
  std::function<bool(DocId)> holds_;
};

class ListMatcher final : public Matcher {
 public:
  explicit ListMatcher(Docs docs) : docs_(std::move(docs)) { keep_distinct(&docs_); }

  size_t estimate() override { return docs_.size(); }
  Docs list() override { return docs_; }
  bool test(DocId doc) override { return std::ranges::binary_search(docs_, doc); }

 private:
  Docs docs_;
};

// Documents with any of some terms in any of some fields.
class TermMatcher final : public Matcher {
 public:
  // The terms are in an order that is the same on all nodes, since sums depend on it. The fields
  // ascend.
  TermMatcher(Ground ground, std::vector<TermId> terms, std::vector<FieldId> fields, double weight,
              std::shared_ptr<OccurrenceCount> count)
      : ground_(ground),
        terms_(std::move(terms)),
        fields_(std::move(fields)),
        weight_(weight),
        occurrence_count_(std::move(count)) {
    for (const TermId term : terms_) estimate_ += ground.index.terms()[term].documents;
    if (terms_.size() <= kFewTerms) return;
    for (size_t i = 0; i < terms_.size(); ++i) places_.emplace(terms_[i], i);
  }

  size_t estimate() override { return estimate_; }
  Docs list() override {
    Docs docs;
    for (const TermId id : terms_) {
      const Term& term = ground_.index.terms()[id];
      if (!ground_.effort.spend(term.documents)) break;
      term.for_each([&](const Posting& posting) {
        if (std::ranges::binary_search(fields_, posting.field)) docs.push_back(posting.doc);
      });
    }
    keep_distinct(&docs);
    return docs;
  }
  bool test(DocId doc) override {
    bool is_found = false;
    for_each_hit(doc, [&](TermId, double) { is_found = true; });
    return is_found;
  }
  double score(DocId doc, Scorer& scorer) override {
    double sum = 0;
    if (weight_ == 0) return sum;
    const bool counts = ground_.index.definition().has_frequencies;
    for_each_hit(doc, [&](TermId term, double count) {
      sum = scorer.of_either(sum, scorer.of_term(term, doc, counts ? count : 1));
    });
    return sum * weight_;
  }
  void add_occurrences(DocId doc, std::vector<Occurrence>* found) override {
    const Index& index = ground_.index;
    if (!index.definition().has_positions || !ground_.effort.spend(index[doc].length)) return;
    std::vector<TermId> present;
    for_each_hit(doc, [&](TermId term, double) { present.push_back(term); });
    if (present.empty()) return;
    std::ranges::sort(present);
    const auto is_present = [&](TermId term) { return std::ranges::binary_search(present, term); };
    const size_t before = found->size();
    index.for_each_word(doc, [&](FieldId field, int64_t position, TermId word) {
      if (!std::ranges::binary_search(fields_, field)) return;
      TermId term = is_present(word) ? word : index.stem_in(doc, word);
      if (!is_present(term) && index.definition().fields[field].is_phonetic) {
        term = index.sound_in_index(word);
      }
      if (is_present(term)) found->push_back({position, field, word, term});
    });
    if (!occurrence_count_->admits(doc, found->size() - before)) {
      ground_.effort.fail("ERR the clauses of a query match at most 10000000 words of a document");
    }
  }

 private:
  static constexpr size_t kFewTerms = 8;

  template <class Visit>
  void for_each_hit(DocId doc, const Visit& visit) {
    const Index& index = ground_.index;
    const auto look_up = [&](TermId term) {
      bool is_found = false;
      double count = 0;
      index.terms()[term].for_each_of(doc, [&](const Posting& posting) {
        if (!std::ranges::binary_search(fields_, posting.field)) return;
        is_found = true;
        count += posting.count * index.definition().fields[posting.field].weight;
      });
      if (is_found) visit(term, count);
    };
    if (places_.empty()) return (void)std::ranges::for_each(terms_, look_up);
    std::vector<size_t> present;
    for (const FieldId field : fields_) {
      ground_.effort.spend(index.terms_of(doc, field).size());
      for (const TermId term : index.terms_of(doc, field)) {
        if (const auto at = places_.find(term); at != places_.end()) present.push_back(at->second);
      }
    }
    keep_distinct(&present);
    for (const size_t place : present) look_up(terms_[place]);
  }

  Ground ground_;
  std::vector<TermId> terms_;
  std::vector<FieldId> fields_;
  double weight_;
  std::shared_ptr<OccurrenceCount> occurrence_count_;
  size_t estimate_ = 0;
  std::unordered_map<TermId, size_t> places_;  // In terms_, if those are many.
};

// Documents with a number in any of some intervals, for which something holds.
class NumberMatcher final : public Matcher {
 public:
  NumberMatcher(Ground ground, FieldId field, std::vector<Interval> intervals,
                std::function<bool(double)> holds)
      : ground_(ground),
        field_(field),
        intervals_(std::move(intervals)),
        holds_(std::move(holds)) {}

  size_t estimate() override {
    size_t sum = 0;
    for (const Interval& each : intervals_) {
      sum += ground_.index.numbers(field_).estimate({each.least, 0}, {each.most, UINT32_MAX});
    }
    return sum;
  }
  Docs list() override {
    Docs docs;
    const auto add = [&](const Numbered& item) {
      if (ground_.effort.spend() && holds_(item.number)) docs.push_back(item.doc);
    };
    for (const Interval& each : intervals_) {
      ground_.index.numbers(field_).for_each({each.least, 0}, {each.most, UINT32_MAX}, add);
    }
    keep_distinct(&docs);
    return docs;
  }
  bool test(DocId doc) override {
    for (size_t i = 0; i < ground_.index.number_count(doc, field_); ++i) {
      if (holds_(ground_.index.number_of(doc, field_, i))) return true;
    }
    return false;
  }

 private:
  Ground ground_;
  FieldId field_;
  std::vector<Interval> intervals_;
  std::function<bool(double)> holds_;
};

class AndMatcher final : public Matcher {
 public:
  // `also` is a further condition, or empty. REQUIRES: there is a part.
  AndMatcher(Ground ground, std::vector<OwnMatcher> parts, double weight, Proximity proximity,
             std::function<bool(DocId)> also = {})
      : ground_(ground),
        parts_(std::move(parts)),
        weight_(weight),
        proximity_(proximity),
        also_(std::move(also)) {
    for (const OwnMatcher& part : parts_) by_size_.emplace_back(part->estimate(), part.get());
    std::ranges::sort(by_size_, {}, &Sized::first);
  }

  size_t estimate() override { return by_size_.front().first; }
  Docs list() override {
    Docs docs = by_size_.front().second->list();
    std::erase_if(docs, [this](DocId doc) { return !passes(doc, 1); });
    return docs;
  }
  bool test(DocId doc) override { return passes(doc, 0); }
  double score(DocId doc, Scorer& scorer) override {
    double sum = 0;
    for (const OwnMatcher& part : parts_) sum += part->score(doc, scorer);
    return sum * weight_;
  }
  void add_occurrences(DocId doc, std::vector<Occurrence>* found) override {
    for (const OwnMatcher& part : parts_) part->add_occurrences(doc, found);
  }
  double spread(DocId doc) override { return spread_of(positions_in(doc), parts_.size()); }

 private:
  using Sized = std::pair<size_t, Matcher*>;

  std::vector<Positions> positions_in(DocId doc) {
    std::vector<Positions> all;
    for (const OwnMatcher& part : parts_) add_positions(*part, doc, &all);
    return all;
  }

  // It remembers the last answer, or each level of nesting would double the work.
  bool are_near(DocId doc) {
    if (std::exchange(last_doc_, doc) != doc) were_near_ = proximity_.holds_for(positions_in(doc));
    return were_near_;
  }

  bool passes(DocId doc, size_t first) {
    for (const Sized& part : std::span(by_size_).subspan(first)) {
      if (!ground_.effort.spend() || !part.second->test(doc)) return false;
    }
    return (!also_ || also_(doc)) && (proximity_.is_any() || are_near(doc));
  }

  Ground ground_;
  std::vector<OwnMatcher> parts_;
  std::vector<Sized> by_size_;
  double weight_;
  Proximity proximity_;
  std::function<bool(DocId)> also_;
  std::optional<DocId> last_doc_;
  bool were_near_ = false;
};

class OrMatcher final : public Matcher {
 public:
  OrMatcher(Ground ground, std::vector<OwnMatcher> parts, double weight)
      : ground_(ground), parts_(std::move(parts)), weight_(weight) {}

  size_t estimate() override {
    size_t sum = 0;
    for (const OwnMatcher& part : parts_) sum += part->estimate();
    return sum;
  }
  Docs list() override {
    Docs docs;
    for (const OwnMatcher& part : parts_) {
      const Docs more = part->list();
      if (!ground_.effort.spend(more.size())) break;
      docs.insert(docs.end(), more.begin(), more.end());
      if (docs.size() > 2 * ground_.index.size()) keep_distinct(&docs);
    }
    keep_distinct(&docs);
    return docs;
  }
  bool test(DocId doc) override {
    const auto matches = [&](const OwnMatcher& part) { return part->test(doc); };
    return ground_.effort.spend(parts_.size()) && std::ranges::any_of(parts_, matches);
  }
  double score(DocId doc, Scorer& scorer) override {
    double sum = 0;
    for_each_match(doc,
                   [&](Matcher& part) { sum = scorer.of_either(sum, part.score(doc, scorer)); });
    return sum * weight_;
  }
  void add_occurrences(DocId doc, std::vector<Occurrence>* found) override {
    for_each_match(doc, [&](Matcher& part) { part.add_occurrences(doc, found); });
  }
  double spread(DocId doc) override {
    std::vector<Positions> all;
    for_each_match(doc, [&](Matcher& part) { add_positions(part, doc, &all); });
    return spread_of(all, all.size());
  }

 private:
  template <class Visit>
  void for_each_match(DocId doc, const Visit& visit) {
    ground_.effort.spend(parts_.size());
    for (const OwnMatcher& part : parts_) {
      if (part->test(doc)) visit(*part);
    }
  }

  Ground ground_;
  std::vector<OwnMatcher> parts_;
  double weight_;
};

// VECTOR_RANGE.
class NearMatcher final : public Matcher {
 public:
  NearMatcher(Ground ground, const VectorClause& clause)
      : clause_(clause),
        vectors_(ground.index.vectors(clause.field)),
        scan_(ground, [this, ground](DocId doc) {
          return ground.index.has(doc, clause_.field) &&
                 ground.effort.spend(vectors_.count_of(doc)) &&
                 vectors_.distance(clause_.vector.data(), doc) <= clause_.radius;
        }) {}

  // More than a small part of an intersection, for which exact tests are faster than a walk.
  size_t estimate() override {
    constexpr size_t kWalk = 2000;
    const size_t linked = std::min(vectors_.linked_count(), scan_.estimate());
    return scan_.estimate() - linked + kWalk + linked / 100;
  }
  Docs list() override {
    const auto found = vectors_.walk_within(clause_.vector, clause_.radius, clause_.epsilon);
    if (!found) return scan_.list();
    Docs docs;
    for (const Neighbour& each : *found) docs.push_back(each.doc);
    return docs;
  }
  bool test(DocId doc) override { return scan_.test(doc); }

 private:
  const VectorClause& clause_;
  const VectorField& vectors_;
  ScanMatcher scan_;
};

class GeoshapeMatcher final : public Matcher {
 public:
  GeoshapeMatcher(Ground ground, const Clause& clause)
      : ground_(ground),
        field_(clause.fields.front()),
        test_(clause.shape, clause.relation, ground.index.definition().fields[field_].is_spherical),
        candidates_(ground, field_, intervals_of(test_), [](double) { return true; }) {}

  size_t estimate() override { return candidates_.estimate(); }
  Docs list() override {
    Docs docs = candidates_.list();
    std::erase_if(docs, [this](DocId doc) { return !test(doc); });
    return docs;
  }
  bool test(DocId doc) override {
    using Verdict = GeoshapeTest::Verdict;
    if (!ground_.index.has(doc, field_) || !ground_.effort.spend()) return false;
    Verdict verdict = test_.judge_box(read(doc, kGeoshapeBoxNumbers));
    if (verdict == Verdict::kOpen && ground_.effort.has_time()) {
      verdict = test_.judge(read(doc, ground_.index.number_count(doc, field_)), ground_.effort);
    }
    if (verdict == Verdict::kOpen) {
      ground_.effort.fail("ERR the shape of " + cited(*ground_.index[doc].key) +
                          " cannot be compared with that of the query: at most 200000 pairs of "
                          "their edges may have overlapping boxes");
    }
    return verdict == Verdict::kYes;
  }

 private:
  static std::vector<Interval> intervals_of(const GeoshapeTest& test) {
    std::vector<Interval> intervals;
    for (const auto& [least, most] : test.left_edges()) intervals.push_back({least, most});
    return intervals;
  }
  // The first numbers of its shape.
  const Geoshape& read(DocId doc, size_t count) {
    shape_.resize(count);
    for (size_t i = 0; i < count; ++i) shape_[i] = ground_.index.number_of(doc, field_, i);
    return shape_;
  }

  Ground ground_;
  FieldId field_;
  GeoshapeTest test_;
  NumberMatcher candidates_;
  Geoshape shape_;
};

// Notes in a step of a profile what another matcher does.
class ProfiledMatcher final : public Matcher {
 public:
  ProfiledMatcher(OwnMatcher inner, Profile& profile, size_t step)
      : inner_(std::move(inner)), profile_(profile), step_(step) {
    profile_.steps[step_].estimate = inner_->estimate();
  }

  size_t estimate() override { return inner_->estimate(); }
  Docs list() override {
    const Stopwatch watch;
    Docs docs = inner_->list();
    note(watch, docs.size());
    return docs;
  }
  bool test(DocId doc) override {
    const Stopwatch watch;
    const bool passes = inner_->test(doc);
    note(watch, 1);
    return passes;
  }
  double score(DocId doc, Scorer& scorer) override { return inner_->score(doc, scorer); }
  void add_occurrences(DocId doc, std::vector<Occurrence>* found) override {
    inner_->add_occurrences(doc, found);
  }
  double spread(DocId doc) override { return inner_->spread(doc); }

 private:
  void note(const Stopwatch& watch, size_t reads) {
    profile_.steps[step_].taken_ns += watch.taken_ns();
    profile_.steps[step_].reads += reads;
  }

  OwnMatcher inner_;
  Profile& profile_;
  size_t step_;
};

Profile::Step step_of(const Clause& clause, size_t depth) {
  Profile::Step step{static_cast<uint8_t>(std::min<size_t>(depth, UINT8_MAX)),
                     std::string(clause_name(clause.kind)), ""};
  if (clause.kind == Clause::Kind::kWord) step.type = "TEXT";
  if (clause.kind == Clause::Kind::kAll) step.type = "WILDCARD";
  if (clause.kind == Clause::Kind::kStopword) step.type = "EMPTY";
  for (const TermPattern& pattern : clause.patterns) {
    step.term += (step.term.empty() ? "" : " ") + pattern.text;
  }
  return step;
}

bool fits_pattern(const TermPattern& pattern, std::string_view text) {
  switch (pattern.form) {
    case TermPattern::Form::kSuffix:
      return text.ends_with(pattern.text);
    case TermPattern::Form::kInfix:
      return text.find(pattern.text) != text.npos;
    case TermPattern::Form::kGlob:
      return fits_wildcards(pattern.text, text);
    case TermPattern::Form::kFuzzy:
      return are_within_edits(pattern.text, text, pattern.edits);
    default:
      return text.starts_with(pattern.text);
  }
}

class MatcherBuilder {
 public:
  MatcherBuilder(const Query& query, Ground ground, std::vector<TermId>* scored, Profile* profile)
      : query_(query), ground_(ground), index_(ground.index), scored_(*scored), profile_(profile) {}

  OwnMatcher build(const Clause& clause, size_t depth = 0) {
    if (profile_ == nullptr) return build_bare(clause, depth);
    const size_t step = profile_->steps.size();
    profile_->steps.push_back(step_of(clause, depth));
    return std::make_unique<ProfiledMatcher>(build_bare(clause, depth), *profile_, step);
  }

 private:
  OwnMatcher build_bare(const Clause& clause, size_t depth) {
    using Kind = Clause::Kind;
    std::vector<OwnMatcher> parts;
    for (const Clause& child : clause.children) parts.push_back(build(child, depth + 1));
    switch (clause.kind) {
      case Kind::kAll:
        return everything();
      case Kind::kAnd:
        return std::make_unique<AndMatcher>(
            ground_, std::move(parts), clause.weight,
            Proximity{clause.slop.value_or(query_.proximity.slop),
                      clause.is_in_order.value_or(query_.proximity.is_in_order)});
      case Kind::kOptional:
        parts.push_back(everything());
        [[fallthrough]];
      case Kind::kOr:
        return std::make_unique<OrMatcher>(ground_, std::move(parts), clause.weight);
      case Kind::kNot:
        return scan([inner = std::shared_ptr<Matcher>(std::move(parts.front()))](DocId doc) {
          return !inner->test(doc);
        });
      case Kind::kWord:
        return word(clause);
      case Kind::kPhrase:
        return phrase(clause);
      case Kind::kTags:
        return terms(expand(clause.fields.front(), clause.patterns), clause.fields,
                     clause.has_weight ? clause.weight : 0);
      case Kind::kRange:
        return range(clause);
      case Kind::kCircle:
        return circle(clause);
      case Kind::kMissing:
        return scan([&index = index_, field = clause.fields.front()](DocId doc) {
          return !index.has(doc, field);
        });
      case Kind::kNear:
        return std::make_unique<NearMatcher>(ground_, query_.ranges[clause.near]);
      case Kind::kGeoshape:
        return std::make_unique<GeoshapeMatcher>(ground_, clause);
      case Kind::kKeys:
      case Kind::kStopword:
        break;
    }
    Docs docs;
    for (const TermPattern& key : clause.patterns) {
      if (const std::optional<DocId> doc = index_.find(key.text)) docs.push_back(*doc);
    }
    return std::make_unique<ListMatcher>(std::move(docs));
  }

  OwnMatcher scan(std::function<bool(DocId)> holds) {
    return std::make_unique<ScanMatcher>(ground_, std::move(holds));
  }
  OwnMatcher everything() {
    return scan([](DocId) { return true; });
  }
  // With a weight of 0, they do not count for the score.
  OwnMatcher terms(std::vector<TermId> ids, std::vector<FieldId> fields, double weight) {
    std::erase(ids, kNoTerm);
    if (weight != 0) scored_.insert(scored_.end(), ids.begin(), ids.end());
    return std::make_unique<TermMatcher>(ground_, std::move(ids), std::move(fields), weight,
                                         occurrence_count_);
  }

  std::vector<TermId> expand(FieldId space, std::span<const TermPattern> patterns) {
    std::vector<TermId> ids;
    for (const TermPattern& pattern : patterns) {
      if (pattern.form == TermPattern::Form::kExact) {
        ids.push_back(index_.terms().find(space, pattern.text));
        continue;
      }
      const size_t before = ids.size();
      std::string_view prefix;
      if (pattern.form == TermPattern::Form::kPrefix) prefix = pattern.text;
      index_.terms().for_each(space, prefix, [&](TermId id, std::string_view text) {
        if (fits_pattern(pattern, text)) {
          ids.push_back(id);
          if (++expansions_ > kExpansionsMax) {
            ground_.effort.fail("ERR the patterns of a query stand for at most 100000 terms");
          } else if (ids.size() - before > query_.expansions_max) {
            ground_.effort.fail(
                "ERR a pattern stands for more terms than search-max-prefix-expansions allows");
          }
        }
        return ground_.effort.spend();
      });
    }
    return ids;
  }

  OwnMatcher word(const Clause& clause) {
    std::vector<OwnMatcher> parts;
    const auto add = [&](std::vector<TermId> ids) {
      parts.push_back(terms(std::move(ids), clause.fields, clause.weight));
    };
    add(expand(Terms::kWords, clause.patterns));
    if (!clause.stem.empty()) parts.push_back(kin_of(clause));
    if (!clause.sound.empty()) add({index_.terms().find(Terms::kSounds, clause.sound)});
    std::vector<TermId> synonyms;
    for (const std::string& each : clause.synonyms) {
      synonyms.push_back(index_.terms().find(Terms::kWords, each));
    }
    if (!synonyms.empty()) add(std::move(synonyms));
    if (parts.size() == 1) return std::move(parts.front());
    return std::make_unique<OrMatcher>(ground_, std::move(parts), 1);
  }

  // The words with its stem, and the stem as a word.
  OwnMatcher kin_of(const Clause& clause) {
    std::vector<TermId> kin = {index_.terms().find(Terms::kStems, clause.stem)};
    if (clause.stem != clause.patterns.front().text) {
      kin.push_back(index_.terms().find(Terms::kWords, clause.stem));
    }
    std::vector<FieldId> stemmed = clause.fields;
    std::erase_if(stemmed, [&](FieldId id) { return !index_.definition().fields[id].is_stemmed; });
    return terms(std::move(kin), std::move(stemmed), clause.weight);
  }

  OwnMatcher phrase(const Clause& clause) {
    const std::vector<TermId> words = expand(Terms::kWords, clause.patterns);
    std::vector<OwnMatcher> parts;
    for (const TermId id : words) parts.push_back(terms({id}, clause.fields, 1));
    const auto are_in_a_row = [&index = index_, &clause, words](DocId doc) {
      return !index.definition().has_positions ||
             std::ranges::any_of(clause.fields, [&](FieldId field) {
               const std::span<const TermId> all = index.terms_of(doc, field);
               return std::search(all.begin(), all.end(), words.begin(), words.end()) != all.end();
             });
    };
    return std::make_unique<AndMatcher>(ground_, std::move(parts), clause.weight, Proximity(),
                                        are_in_a_row);
  }

  OwnMatcher range(const Clause& clause) {
    const auto holds = [bounds = clause.interval](double number) {
      return bounds.least <= number && number <= bounds.most;
    };
    return std::make_unique<NumberMatcher>(ground_, clause.fields.front(),
                                           std::vector{clause.interval}, holds);
  }

  OwnMatcher circle(const Clause& clause) {
    std::vector<Interval> cells;
    for (const geohash::ScoreRange& each : geohash::ranges_around(clause.circle)) {
      cells.push_back({each.min, each.end});
    }
    const auto holds = [&clause](double score) {
      double distance_m = 0;
      return geohash::contains(clause.circle, geohash::decode_score(score), &distance_m);
    };
    return std::make_unique<NumberMatcher>(ground_, clause.fields.front(), std::move(cells), holds);
  }

  const Query& query_;
  const Ground ground_;
  const Index& index_;
  std::vector<TermId>& scored_;
  Profile* profile_;
  size_t expansions_ = 0;
  std::shared_ptr<OccurrenceCount> occurrence_count_ = std::make_shared<OccurrenceCount>();
};

}  // namespace

std::unique_ptr<Matcher> make_matcher(const Query& query, const Index& index, Effort& effort,
                                      std::vector<TermId>* scored, Profile* profile) {
  OwnMatcher matcher = MatcherBuilder(query, {index, effort}, scored, profile).build(query.root);
  keep_distinct(scored);
  return matcher;
}

}  // namespace dyno::search
