// SPDX-License-Identifier: Apache-2.0
#include "engine/search/index/terms.h"

#include "protocol/check.h"

namespace dyno::search {
namespace {

bool is_in(const Term& term, DocId doc) {
  return term.postings.estimate({doc, 0}, {doc, UINT16_MAX}) != 0;
}

}  // namespace

std::string Terms::name_of(FieldId space, std::string_view text) {
  std::string name = {static_cast<char>(space >> 8), static_cast<char>(space)};
  return name.append(text);
}

TermId Terms::find(FieldId space, std::string_view text) const {
  const auto found = ids_.find(name_of(space, text));
  return found == ids_.end() ? kNoTerm : found->second;
}

TermId Terms::use(FieldId space, std::string_view text) {
  const std::string name = name_of(space, text);
  auto at = ids_.lower_bound(name);
  if (at == ids_.end() || std::string_view(at->first) != name) {
    if (free_.empty()) {
      free_.push_back(static_cast<TermId>(terms_.size()));
      terms_.emplace_back();
    }
    at = ids_.emplace_hint(at, memory::Text(name), free_.back());
    free_.pop_back();
    terms_[at->second].name = at->first;
  }
  ++terms_[at->second].uses;
  return at->second;
}

std::optional<std::string> Terms::indexed_stem(std::string_view word, Language language) {
  constexpr size_t kStemmedBytesMin = 4;
  if (word.size() < kStemmedBytesMin && language != Language::kChinese) return std::nullopt;
  std::string stem = stem_of(word, language);
  return stem == word ? std::nullopt : std::optional(std::move(stem));
}

TermId Terms::use_word(std::string_view word, Language language) {
  const TermId id = use(kWords, word);
  if (terms_[id].uses != 1) return id;
  if (const std::optional<std::string> stem = indexed_stem(word, language)) {
    const TermId of_stem = use(kStems, *stem);
    terms_[id].stem = of_stem;
  }
  return id;
}

void Terms::release(TermId id) {
  Term& term = terms_[id];
  if (--term.uses != 0) return;
  DYNO_CHECK(term.postings.size() == 0);
  const TermId stem = term.stem;
  ids_.erase(ids_.find(term.name));
  term = Term();
  free_.push_back(id);
  if (stem != kNoTerm) release(stem);
}

void Terms::add(TermId id, Posting posting) {
  Term& term = terms_[id];
  if (!is_in(term, posting.doc)) ++term.documents;
  term.postings.insert(posting);
}

void Terms::remove(TermId id, Posting posting) {
  Term& term = terms_[id];
  term.postings.erase(posting);
  if (!is_in(term, posting.doc)) --term.documents;
}

}  // namespace dyno::search
