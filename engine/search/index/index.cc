// SPDX-License-Identifier: Apache-2.0
#include "engine/search/index/index.h"

#include <algorithm>
#include <cstring>

#include "engine/keyspace/keyspace.h"
#include "engine/search/schema/phonetics.h"

namespace dyno::search {
namespace {

void append_cells(const void* bytes, size_t size, std::vector<uint32_t>* cells) {
  if (size == 0) return;
  const size_t at = cells->size();
  cells->resize(at + (size + 3) / 4);
  std::memcpy(cells->data() + at, bytes, size);
}

void append_text(std::string_view text, std::vector<uint32_t>* cells) {
  cells->push_back(static_cast<uint32_t>(text.size()));
  append_cells(text.data(), text.size(), cells);
}

std::string_view text_in(std::span<const uint32_t> cells) {
  return {reinterpret_cast<const char*>(cells.data() + 1), cells.front()};
}

double number_in(std::span<const uint32_t> cells, size_t nth) {
  double number = 0;
  std::memcpy(&number, cells.data() + 2 * nth, sizeof number);
  return number;
}

// Calls visit(term, count) once for each.
template <class Visit>
void count_terms(std::vector<TermId> terms, const Visit& visit) {
  std::ranges::sort(terms);
  for (auto at = terms.begin(); at != terms.end() && *at != kNoTerm;) {
    const auto next = std::upper_bound(at, terms.end(), *at);
    visit(*at, static_cast<size_t>(next - at));
    at = next;
  }
}

}  // namespace

size_t Index::KeyHasher::operator()(std::string_view key) const {
  return element_position(key);
}

Index::Index(SharedDefinition definition)
    : definition_(std::move(definition)), numbers_(definition_->fields.size()) {
  for (const Field& field : definition_->fields) {
    const bool is_vector = field.kind == FieldKind::kVector;
    vectors_.push_back(is_vector ? std::make_unique<VectorField>(field) : nullptr);
  }
}

std::optional<DocId> Index::find(std::string_view key) const {
  const auto found = ids_.find(key);
  return found == ids_.end() ? std::nullopt : std::optional(found->second);
}

double Index::number_of(DocId doc, FieldId field, size_t nth) const {
  return number_in(terms_of(doc, field), nth);
}

std::string_view Index::sort_text(DocId doc, FieldId field) const {
  return text_in(column(docs_[doc].cells, definition_->fields.size() + field));
}

std::optional<std::string_view> Index::payload_of(DocId doc) const {
  if (!has_extras()) return std::nullopt;
  const Column payload = column(docs_[doc].cells, 2 * definition_->fields.size()).subspan(1);
  return payload.empty() ? std::nullopt : std::optional(text_in(payload));
}

Language Index::language_in(Column cells) const {
  if (!has_extras() || cells.empty()) return definition_->language;
  return static_cast<Language>(column(cells, 2 * definition_->fields.size()).front());
}

TermId Index::stem_in(DocId doc, TermId word) const {
  const Language language = language_in(docs_[doc].cells);
  if (language == definition_->language) return terms_[word].stem;
  const std::optional<std::string> stem = Terms::indexed_stem(terms_.text_of(word), language);
  return stem ? terms_.find(Terms::kStems, *stem) : kNoTerm;
}

TermId Index::sound_in_index(TermId word) const {
  return terms_.find(Terms::kSounds, sound_of(terms_.text_of(word)));
}

size_t Index::waiting_vectors() const {
  size_t count = 0;
  for (const auto& field : vectors_) count += field == nullptr ? 0 : field->waiting_count();
  return count;
}

size_t Index::linked_vectors() const {
  size_t count = 0;
  for (const auto& field : vectors_) count += field == nullptr ? 0 : field->linked_count();
  return count;
}

bool Index::link_vector() {
  const int64_t before = memory::thread_used_bytes();
  const bool has_linked =
      std::ranges::any_of(vectors_, [](const auto& field) { return field && field->link(); });
  bytes_ += memory::thread_used_bytes() - before;
  return has_linked;
}

bool Index::adopt_some(FieldId field, vectors::GraphAdoption& adoption) {
  const int64_t before = memory::thread_used_bytes();
  const bool has_more = vectors_[field]->adopt_some(adoption);
  bytes_ += memory::thread_used_bytes() - before;
  return has_more;
}

void Index::put(const Document& document) {
  const int64_t before = memory::thread_used_bytes();
  put_uncounted(document);
  bytes_ += memory::thread_used_bytes() - before;
}

void Index::note_outsider(const Document& document) {
  if (const auto known = outsiders_.find(document.key); known != outsiders_.end()) {
    due_outsiders_.erase({known->second, known->first});
    outsiders_.erase(known);
  }
  if (document.state == Document::State::kFit || document.due_ms == kNeverDue) return;
  outsiders_.emplace(memory::Text(document.key), document.due_ms);
  due_outsiders_.emplace(document.due_ms, memory::Text(document.key));
}

void Index::put_uncounted(const Document& document) {
  note_outsider(document);
  if (const auto unfit = unfit_.find(document.key); unfit != unfit_.end()) unfit_.erase(unfit);
  if (document.state == Document::State::kUnfit) {
    unfit_.emplace(memory::Text(document.key),
                   Unfit{document.token, memory::Text(document.problem)});
  }
  auto found = ids_.find(std::string_view(document.key));
  if (document.state != Document::State::kFit) {
    if (found == ids_.end()) return;
    const DocId doc = found->second;
    replace(doc, nullptr);
    tokens_.erase({static_cast<double>(docs_[doc].token), doc});
    docs_[doc] = Stored();
    free_.push_back(doc);
    ids_.erase(found);
    return;
  }
  if (found == ids_.end()) {
    if (free_.empty()) {
      free_.push_back(end());
      docs_.emplace_back();
    }
    found = ids_.emplace(memory::Text(document.key), free_.back()).first;
    free_.pop_back();
    docs_[found->second].key = &found->first;
    docs_[found->second].token = document.token;
    tokens_.insert({static_cast<double>(document.token), found->second});
  }
  replace(found->second, &document);
}

void Index::add_terms(FieldId id, std::string_view text, Language language,
                      std::vector<uint32_t>* cells) {
  const Field& field = definition_->fields[id];
  if (field.kind == FieldKind::kText) {
    if (text.empty() && field.indexes_empty) cells->push_back(terms_.use(Terms::kWords, ""));
    for (const std::string& word : words_of(text, language)) {
      if (definition_->is_stopword(word)) continue;
      cells->push_back(terms_.use_word(word, definition_->language));
    }
    return;
  }
  for (size_t at = 0; at <= text.size();) {
    const size_t stop = std::min(text.find_first_of(field.separator, at), text.size());
    const std::string_view tag = trimmed(text.substr(at, stop - at));
    if (!tag.empty() || field.indexes_empty) {
      cells->push_back(field.is_case_sensitive ? terms_.use(id, tag)
                                               : terms_.use(id, lower_case(tag)));
    }
    at = stop + 1;
  }
}

std::vector<uint32_t> Index::cells_of(const Document& document) {
  const std::vector<Field>& fields = definition_->fields;
  std::vector<uint32_t> cells(2 * fields.size() + (has_extras() ? 2 : 1));
  const Language language = document.language.value_or(definition_->language);
  size_t columns = 0;
  const auto mark = [&] { cells[columns++] = static_cast<uint32_t>(cells.size()); };
  for (FieldId id = 0; id < fields.size(); ++id) {
    mark();
    const Document::Values& values = document.fields[id];
    for (const std::string& text : values.texts) {
      if (fields[id].is_indexed) add_terms(id, text, language, &cells);
      cells.push_back(kNoTerm);
    }
    append_cells(values.numbers.data(), values.numbers.size() * sizeof(double), &cells);
    if (!values.vector.empty()) cells.push_back(kNoTerm);
  }
  for (FieldId id = 0; id < fields.size(); ++id) {
    mark();
    const std::vector<std::string>& texts = document.fields[id].texts;
    if (!fields[id].is_sortable || texts.empty()) continue;
    append_text(fields[id].sorts_as_written ? texts[0] : case_folded(texts[0]), &cells);
  }
  if (has_extras()) {
    mark();
    cells.push_back(static_cast<uint32_t>(language));
    if (document.payload) append_text(*document.payload, &cells);
  }
  mark();
  return cells;
}

void Index::post(DocId doc, FieldId id, Column cells, bool adds) {
  const Field& field = definition_->fields[id];
  const Column values = column(cells, id);
  if (!field.has_terms()) {
    const size_t most = field.kind == FieldKind::kGeoshape ? 1 : SIZE_MAX;
    for (size_t i = 0; field.is_indexed && i < std::min(most, values.size() / 2); ++i) {
      const Numbered item{number_in(values, i), doc};
      adds ? numbers_[id].insert(item) : numbers_[id].erase(item);
    }
    return;
  }
  std::vector<TermId> all(values.begin(), values.end());
  // A word holds only its stem in the language of the index. The document holds any other, and the
  // sounds.
  std::vector<TermId> held;
  const auto add_held = [&](FieldId space, std::string_view text) {
    all.push_back(adds ? terms_.use(space, text) : terms_.find(space, text));
    if (!adds) held.push_back(all.back());
  };
  const Language language = language_in(cells);
  for (const TermId term : values) {
    if (term == kNoTerm || field.kind != FieldKind::kText) continue;
    const std::string sound = field.is_phonetic ? sound_of(terms_.text_of(term)) : "";
    if (!sound.empty()) add_held(Terms::kSounds, sound);
    if (!field.is_stemmed) continue;
    if (language == definition_->language) {
      all.push_back(terms_[term].stem);
    } else if (const auto stem = Terms::indexed_stem(terms_.text_of(term), language)) {
      add_held(Terms::kStems, *stem);
    }
  }
  count_terms(std::move(all), [&](TermId term, size_t count) {
    const Posting posting{doc, id, static_cast<uint16_t>(std::min<size_t>(count, UINT16_MAX))};
    adds ? terms_.add(term, posting) : terms_.remove(term, posting);
  });
  for (const TermId term : held) terms_.release(term);
}

void Index::measure(Stored* stored) {
  std::vector<TermId> words;
  for (FieldId id = 0; id < definition_->fields.size(); ++id) {
    if (definition_->fields[id].kind != FieldKind::kText) continue;
    const Column values = column(stored->cells, id);
    words.insert(words.end(), values.begin(), values.end());
  }
  total_length_ -= stored->length;
  stored->length = stored->peak = 0;
  count_terms(std::move(words), [&](TermId, size_t count) {
    stored->length += static_cast<uint32_t>(count);
    stored->peak = std::max(stored->peak, static_cast<uint32_t>(count));
  });
  total_length_ += stored->length;
}

void Index::replace(DocId doc, const Document* document) {
  Stored& stored = docs_[doc];
  const std::vector<uint32_t> cells = document ? cells_of(*document) : std::vector<uint32_t>();
  for (FieldId id = 0; id < definition_->fields.size(); ++id) {
    const Column before = column(stored.cells, id);
    if (vectors_[id] != nullptr) {
      std::span<const char> vector;
      if (document != nullptr) vector = document->fields[id].vector;
      vectors_[id]->replace(doc, !before.empty(), vector);
      continue;
    }
    if (!std::ranges::equal(before, column(cells, id)) ||
        language_in(stored.cells) != language_in(cells)) {
      post(doc, id, stored.cells, /*adds=*/false);
      post(doc, id, cells, /*adds=*/true);
    }
    if (!definition_->fields[id].has_terms()) continue;
    for (const TermId term : before) {
      if (term != kNoTerm) terms_.release(term);
    }
  }
  stored.cells = memory::Vector<uint32_t>(cells.begin(), cells.end());
  measure(&stored);
  if (stored.due_ms != kNeverDue) due_times_.erase({static_cast<double>(stored.due_ms), doc});
  if (document == nullptr) return;
  stored.score = static_cast<float>(document->score);
  stored.due_ms = document->due_ms;
  if (stored.due_ms != kNeverDue) due_times_.insert({static_cast<double>(stored.due_ms), doc});
}

}  // namespace dyno::search
