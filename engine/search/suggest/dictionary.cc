// SPDX-License-Identifier: Apache-2.0
#include "engine/search/suggest/dictionary.h"

#include <algorithm>
#include <climits>
#include <cmath>

#include "engine/search/schema/language.h"
#include "protocol/utf8.h"

namespace dyno::suggest {
namespace {

constexpr size_t kStepsPerSuggestion = 8;

std::string sort_name_of(std::string_view text) {
  return search::lower_case(text).append(1, '\0').append(text);
}

std::string_view leading_letter(std::string_view text) {
  return text.empty() ? text : text.substr(0, std::max<size_t>(utf8_length(text), 1));
}

bool is_better_suggestion(const Dictionary::Suggestion& a, const Dictionary::Suggestion& b) {
  return a.score != b.score ? a.score > b.score : a.text < b.text;
}

}  // namespace

bool Dictionary::may_have(std::string_view text) {
  constexpr size_t kLetterBytesMax = 4;
  return !text.empty() && text.size() <= kLetterBytesMax * kLettersMax &&
         text.find('\0') == text.npos && search::letter_count(text) <= kLettersMax;
}

size_t Dictionary::memory_bytes() const {
  return sizeof(Dictionary) + text_bytes_ +
         size() * (memory::kTreeNodeBytes + sizeof(Entries::value_type));
}

Dictionary::Suggestion Dictionary::suggestion_of(const Entries::value_type& entry) {
  const auto& [name, value] = entry;
  return {std::string_view(name).substr(name.size() - value.text_bytes), value.score,
          value.payload};
}

Dictionary::Suggestion Dictionary::find(std::string_view text) const {
  const auto found = may_have(text) ? entries_.find(sort_name_of(text)) : entries_.end();
  return found == entries_.end() ? Suggestion() : suggestion_of(*found);
}

void Dictionary::put(const Suggestion& suggestion) {
  // The payload may be that of the entry.
  Value value{suggestion.score, static_cast<uint32_t>(suggestion.text.size()),
              memory::Text(suggestion.payload)};
  const std::string name = sort_name_of(suggestion.text);
  const auto [at, is_new] = entries_.try_emplace(memory::Text(name.data(), name.size()));
  text_bytes_ += (is_new ? name.size() : 0) + value.payload.size() - at->second.payload.size();
  at->second = std::move(value);
}

void Dictionary::erase_at(Entries::iterator at) {
  text_bytes_ -= at->first.size() + at->second.payload.size();
  entries_.erase(at);
}

void Dictionary::erase(std::string_view text) {
  if (const auto at = entries_.find(sort_name_of(text)); at != entries_.end()) erase_at(at);
}

bool Dictionary::destroy_some(size_t count) {
  for (; count > 0 && !entries_.empty(); --count) erase_at(entries_.begin());
  return entries_.empty();
}

// A letter is left out, or one that some suggestion has at that place is put in or takes its place.
std::vector<std::string> Dictionary::prefixes_near(std::string_view lower,
                                                   search::Effort& effort) const {
  std::vector<std::string> near;
  const auto consider = [&](std::string prefix) {
    const auto first = entries_.lower_bound(prefix);
    if (first != entries_.end() && first->first.starts_with(prefix))
      near.push_back(std::move(prefix));
  };
  for (size_t at = 0; at < lower.size();) {
    const std::string head(lower.substr(0, at));
    const std::string_view rest = lower.substr(at);
    at += leading_letter(rest).size();
    consider(std::string(head).append(lower.substr(at)));
    auto entry = entries_.lower_bound(head + '\1');
    while (entry != entries_.end() && entry->first.starts_with(head) &&
           effort.spend(kStepsPerSuggestion)) {
      std::string longer = head;
      longer += leading_letter(std::string_view(entry->first).substr(head.size()));
      consider(std::string(longer).append(rest));
      consider(std::string(longer).append(lower.substr(at)));
      // Only bytes that are not UTF-8 keep this from leading on.
      const std::string beyond = longer + '\xff';
      entry =
          std::string_view(entry->first) < beyond ? entries_.lower_bound(beyond) : std::next(entry);
    }
  }
  std::ranges::sort(near);
  return near;
}

std::vector<Dictionary::Suggestion> Dictionary::complete(std::string_view prefix, bool is_fuzzy,
                                                         size_t count,
                                                         search::Effort& effort) const {
  if (prefix.find('\0') != prefix.npos) return {};
  const std::string lower = search::lower_case(prefix);
  std::vector<Suggestion> best;  // A heap, with the worst on top.
  const auto offer = [&](const Entries::value_type& entry) {
    Suggestion each = suggestion_of(entry);
    if (each.text == lower) each.score = static_cast<float>(INT_MAX);
    if (!entry.first.starts_with(lower)) each.score = static_cast<float>(each.score * std::exp(-2));
    // Redis counts the letters of one, and the bytes of the other.
    const double longer_by = std::abs(static_cast<double>(search::letter_count(each.text)) -
                                      static_cast<double>(prefix.size()));
    each.score = static_cast<float>(each.score / std::sqrt(1 + longer_by));
    best.push_back(each);
    std::ranges::push_heap(best, is_better_suggestion);
    if (best.size() <= count) return;
    std::ranges::pop_heap(best, is_better_suggestion);
    best.pop_back();
  };
  const std::vector<std::string> beginnings =
      is_fuzzy && !lower.empty() ? prefixes_near(lower, effort) : std::vector{lower};
  const std::string* scanned = nullptr;
  for (const std::string& beginning : beginnings) {
    if (scanned != nullptr && beginning.starts_with(*scanned)) continue;
    scanned = &beginning;
    auto entry = entries_.lower_bound(beginning);
    for (; entry != entries_.end() && entry->first.starts_with(beginning); ++entry) {
      if (!effort.spend(kStepsPerSuggestion)) return {};
      offer(*entry);
    }
  }
  for (auto end = best.end(); end != best.begin() && effort.spend(kStepsPerSuggestion); --end) {
    std::pop_heap(best.begin(), end, is_better_suggestion);
  }
  return best;
}

}  // namespace dyno::suggest
