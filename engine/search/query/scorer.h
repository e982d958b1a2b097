// SPDX-License-Identifier: Apache-2.0
//
// How relevant the words of a query make a document.
#pragma once

#include <cmath>
#include <cstdint>
#include <unordered_map>

#include "engine/search/index/index.h"
#include "engine/search/query/part.h"
#include "engine/search/schema/settings.h"

namespace dyno::search {

class Scorer {
 public:
  // The statistics must outlive it.
  Scorer(const Index& index, Scoring scoring, const Statistics& statistics)
      : index_(index),
        scoring_(scoring),
        documents_(std::max(1.0, static_cast<double>(statistics.documents))),
        mean_length_(std::max(1.0, static_cast<double>(statistics.length)) / documents_) {
    for (const auto& count : statistics.terms) counts_[count.term] += count.documents;
  }

  // `frequency` counts each occurrence with the weight of its field.
  [[nodiscard]] double of_term(TermId term, DocId doc, double frequency) {
    const double score = formula(term, doc, frequency);
    if (explanation_ != nullptr) [[unlikely]]
      explain(term, frequency, score);
    return score;
  }
  // Until it is null again, of_term() adds a line to it.
  void explain_to(std::vector<std::string>* lines) { explanation_ = lines; }
  // Of two alternatives that both match.
  [[nodiscard]] double of_either(double a, double b) const {
    return scoring_ == Scoring::kDisMax ? std::max(a, b) : a + b;
  }
  // That of TFIDF, a whole number.
  [[nodiscard]] double coarse_rarity_of(TermId term) {
    return std::logb(1 + (documents_ + 1) / count_of(term));
  }

 private:
  [[nodiscard]] double formula(TermId term, DocId doc, double frequency) {
    constexpr double kSaturation = 1.2;
    constexpr double kLengthShare = 0.75;
    const Index::Stored& stored = index_[doc];
    if (scoring_ == Scoring::kDisMax) return frequency;
    if (scoring_ == Scoring::kLegacyBm25) {
      return rarity_of(term) * frequency / (frequency + kSaturation * (1 + mean_length_) / 2);
    }
    if (minds_distance(scoring_)) {
      const uint32_t norm = scoring_ == Scoring::kTfIdf ? stored.peak : stored.length;
      return norm == 0 ? 0 : rarity_of(term) * frequency / norm;
    }
    const double length = 1 - kLengthShare + kLengthShare * stored.length / mean_length_;
    return rarity_of(term) * frequency * (kSaturation + 1) / (frequency + kSaturation * length);
  }
  void explain(TermId term, double frequency, double score) {
    const std::string_view text = index_.terms().text_of(term);
    explanation_->push_back(std::string(text) + ": " + number_text(score) + " (frequency " +
                            number_text(frequency) + ", in " + number_text(count_of(term)) +
                            " of " + number_text(documents_) + " documents)");
  }
  [[nodiscard]] double count_of(TermId term) {
    return std::clamp(static_cast<double>(counts_[index_.terms()[term].name]), 1.0, documents_);
  }
  [[nodiscard]] double rarity_of(TermId term) {
    const auto [at, is_new] = rarities_.try_emplace(term);
    if (!is_new) return at->second;
    if (minds_distance(scoring_)) return at->second = coarse_rarity_of(term);
    const double count = count_of(term);
    return at->second = std::log(1 + (documents_ - count + 0.5) / (count + 0.5));
  }

  const Index& index_;
  const Scoring scoring_;
  const double documents_;
  const double mean_length_;
  std::unordered_map<std::string_view, uint64_t> counts_;
  std::unordered_map<TermId, double> rarities_;
  std::vector<std::string>* explanation_ = nullptr;
};

}  // namespace dyno::search
