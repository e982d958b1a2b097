// SPDX-License-Identifier: Apache-2.0
//
// The contents of one index: from terms and numbers to documents, and from each document back to
// its values, so that a change removes exactly what it outdates. It knows no keyspace.
//
// Any number of threads may read while nobody changes it.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "engine/search/index/terms.h"
#include "engine/search/index/vector_field.h"
#include "engine/search/schema/document.h"

namespace dyno::search {

struct Numbered {
  double number = 0;
  DocId doc = 0;

  bool operator<(const Numbered& other) const {
    return number < other.number || (number == other.number && doc < other.doc);
  }
};
using Numbers = SortedBlocks<Numbered>;

class Index {
 public:
  struct Stored {
    const memory::Text* key = nullptr;  // Null: the number is free.
    Token token = 0;
    uint32_t length = 0;  // Words.
    uint32_t peak = 0;    // The count of the most frequent one.
    float score = 0;
    int64_t due_ms = kNeverDue;
    // Where each column begins and the last one ends, and then the columns: one with the values of
    // each field, one with the text by which it sorts, and the language and the payload if the
    // index has a field for either.
    memory::Vector<uint32_t> cells;
  };
  struct Unfit {
    Token token = 0;
    memory::Text problem;
  };

  explicit Index(SharedDefinition definition);

  // Adds, replaces or removes it.
  void put(const Document& document);
  // Moves one vector into its graph; false if none waits.
  bool link_vector();
  // One step; false when none is left.
  bool adopt_some(FieldId field, vectors::GraphAdoption& adoption);

  [[nodiscard]] const Definition& definition() const { return *definition_; }
  [[nodiscard]] size_t size() const { return ids_.size(); }
  // All numbers are less.
  [[nodiscard]] DocId end() const { return static_cast<DocId>(docs_.size()); }
  [[nodiscard]] const Stored& operator[](DocId doc) const { return docs_[doc]; }
  [[nodiscard]] std::optional<DocId> find(std::string_view key) const;
  [[nodiscard]] uint64_t total_length() const { return total_length_; }
  [[nodiscard]] const memory::NameMap<Unfit>& unfit() const { return unfit_; }
  [[nodiscard]] size_t waiting_vectors() const;
  [[nodiscard]] size_t linked_vectors() const;
  [[nodiscard]] int64_t bytes() const { return bytes_; }

  [[nodiscard]] const Terms& terms() const { return terms_; }
  // Of a shape, only the first.
  [[nodiscard]] const Numbers& numbers(FieldId field) const { return numbers_[field]; }
  [[nodiscard]] const Numbers& tokens() const { return tokens_; }
  [[nodiscard]] const Numbers& due_times() const { return due_times_; }
  [[nodiscard]] const VectorField& vectors(FieldId field) const { return *vectors_[field]; }

  [[nodiscard]] bool has(DocId doc, FieldId field) const { return !terms_of(doc, field).empty(); }
  // In their order, with kNoTerm after each value.
  [[nodiscard]] std::span<const TermId> terms_of(DocId doc, FieldId field) const {
    return column(docs_[doc].cells, field);
  }
  [[nodiscard]] size_t number_count(DocId doc, FieldId field) const {
    return terms_of(doc, field).size() / 2;
  }
  [[nodiscard]] double number_of(DocId doc, FieldId field, size_t nth) const;
  // REQUIRES: has(), and the field is sortable and has terms.
  [[nodiscard]] std::string_view sort_text(DocId doc, FieldId field) const;
  [[nodiscard]] std::optional<std::string_view> payload_of(DocId doc) const;
  [[nodiscard]] Language language_of(DocId doc) const { return language_in(docs_[doc].cells); }
  // In the document's language. kNoTerm if the word has none.
  [[nodiscard]] TermId stem_in(DocId doc, TermId word) const;
  // kNoTerm unless a PHONETIC field has a word that sounds so.
  [[nodiscard]] TermId sound_in_index(TermId word) const;
  // Calls visit(field, position, word) for all its words. As in Redis, the positions run on from
  // field to field, and leap between the values of one field.
  template <class Visit>
  void for_each_word(DocId doc, const Visit& visit) const;

  // Documents that are unfit or that the filter keeps out, by when one of their fields expires.
  [[nodiscard]] const memory::Set<std::pair<int64_t, memory::Text>>& due_outsiders() const {
    return due_outsiders_;
  }

 private:
  using Column = std::span<const uint32_t>;
  struct KeyHasher {
    using is_transparent = void;
    size_t operator()(std::string_view key) const;
  };
  struct SameKey {
    using is_transparent = void;
    bool operator()(std::string_view a, std::string_view b) const { return a == b; }
  };

  [[nodiscard]] static Column column(Column cells, size_t number) {
    if (cells.empty()) return {};
    return cells.subspan(cells[number], cells[number + 1] - cells[number]);
  }
  [[nodiscard]] bool has_extras() const {
    return definition_->language_field || definition_->payload_field;
  }
  [[nodiscard]] Language language_in(Column cells) const;
  [[nodiscard]] std::vector<uint32_t> cells_of(const Document& document);
  void add_terms(FieldId id, std::string_view text, Language language,
                 std::vector<uint32_t>* cells);
  void put_uncounted(const Document& document);
  // `document` is null for a removal.
  void replace(DocId doc, const Document* document);
  void post(DocId doc, FieldId id, Column cells, bool adds);
  void note_outsider(const Document& document);
  void measure(Stored* stored);

  const SharedDefinition definition_;
  std::unordered_map<memory::Text, DocId, KeyHasher, SameKey,
                     memory::Allocator<std::pair<const memory::Text, DocId>>>
      ids_;
  memory::Vector<Stored> docs_;
  memory::Vector<DocId> free_;
  memory::NameMap<Unfit> unfit_;
  memory::NameMap<int64_t> outsiders_;  // The same as the next, by key.
  memory::Set<std::pair<int64_t, memory::Text>> due_outsiders_;
  uint64_t total_length_ = 0;
  int64_t bytes_ = 0;
  Terms terms_;
  Numbers tokens_;
  Numbers due_times_;
  std::vector<Numbers> numbers_;  // By field, as is the next.
  std::vector<std::unique_ptr<VectorField>> vectors_;
};

template <class Visit>
void Index::for_each_word(DocId doc, const Visit& visit) const {
  constexpr int64_t kStepBetweenValues = 100;
  int64_t position = 0;
  for (FieldId id = 0; id < definition_->fields.size(); ++id) {
    if (definition_->fields[id].kind != FieldKind::kText) continue;
    int64_t step = 1;
    for (const TermId word : terms_of(doc, id)) {
      if (word != kNoTerm) visit(id, position += step, word);
      step = word == kNoTerm ? kStepBetweenValues : 1;
    }
  }
}

}  // namespace dyno::search
