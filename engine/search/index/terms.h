// SPDX-License-Identifier: Apache-2.0
//
// The dictionary of an index: its tags, words, stems and sounds, each with the documents that have
// it. A term's name begins with two bytes for its space: a tag field, kWords, kStems or kSounds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "engine/memory/containers.h"
#include "engine/search/index/sorted_blocks.h"
#include "engine/search/schema/definition.h"
#include "engine/search/schema/vector_names.h"

namespace dyno::search {

using TermId = uint32_t;
inline constexpr TermId kNoTerm = UINT32_MAX;

struct Posting {
  DocId doc = 0;
  FieldId field = 0;
  uint16_t count = 0;

  bool operator<(const Posting& other) const {
    return std::tie(doc, field) < std::tie(other.doc, other.field);
  }
};

struct Term {
  template <class Visit>
  void for_each(const Visit& visit) const {
    postings.for_each({}, {UINT32_MAX, UINT16_MAX}, visit);
  }
  template <class Visit>
  void for_each_of(DocId doc, const Visit& visit) const {
    postings.for_each({doc, 0}, {doc, UINT16_MAX}, visit);
  }

  std::string_view name;
  SortedBlocks<Posting> postings;
  uint32_t documents = 0;
  TermId stem = kNoTerm;  // Of a word that has one, in the language of the index.
  uint64_t uses = 0;
};

class Terms {
 public:
  static constexpr FieldId kSounds = 0xfffd;
  static constexpr FieldId kWords = 0xfffe;
  static constexpr FieldId kStems = 0xffff;
  static constexpr size_t kSpaceBytes = 2;

  [[nodiscard]] size_t size() const { return ids_.size(); }
  [[nodiscard]] const Term& operator[](TermId id) const { return terms_[id]; }
  [[nodiscard]] TermId find(FieldId space, std::string_view text) const;
  // In the order of their texts, while visit(id, text) returns true.
  template <class Visit>
  void for_each(FieldId space, std::string_view prefix, const Visit& visit) const {
    const std::string first = name_of(space, prefix);
    for (auto at = ids_.lower_bound(first); at != ids_.end(); ++at) {
      const std::string_view name = at->first;
      if (!name.starts_with(first) || !visit(at->second, name.substr(kSpaceBytes))) return;
    }
  }

  [[nodiscard]] std::string_view text_of(TermId id) const {
    return terms_[id].name.substr(kSpaceBytes);
  }
  // Under which a document's word is found too. Nothing if it is its own stem, or short.
  [[nodiscard]] static std::optional<std::string> indexed_stem(std::string_view word,
                                                               Language language);

  // A term exists until each use() has had its release().
  TermId use(FieldId space, std::string_view text);
  TermId use_word(std::string_view word, Language language);
  void release(TermId id);

  void add(TermId id, Posting posting);
  void remove(TermId id, Posting posting);

 private:
  [[nodiscard]] static std::string name_of(FieldId space, std::string_view text);

  memory::NameMap<TermId> ids_;
  memory::Vector<Term> terms_;
  memory::Vector<TermId> free_;
};

}  // namespace dyno::search
