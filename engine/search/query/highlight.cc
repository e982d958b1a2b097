// SPDX-License-Identifier: Apache-2.0
#include "engine/search/query/highlight.h"

#include <algorithm>
#include <set>
#include <span>

namespace dyno::search {
namespace {

// Redis measures the context of a fragment in bytes.
constexpr size_t kBytesPerWord = 6;

struct Mark {
  size_t begin = 0;
  size_t end = 0;
  size_t position = 0;  // Stop words have none.
  const MatchedWord* match = nullptr;
};
using Marks = std::span<const Mark>;

struct Fragment {
  Marks marks;
  double score = 0;
};

std::string read_insertion(Arguments& in, std::string_view what) {
  constexpr size_t kBytesMax = 1024;
  const std::string_view text = in.text(what);
  if (text.size() > kBytesMax) in.reject(std::string(what) + " of at most 1024 bytes");
  return std::string(text.substr(0, kBytesMax));
}

Marking::Summary read_summary(Arguments& in) {
  Marking::Summary summary;
  while (true) {
    if (in.take("FRAGS")) {
      summary.fragments = static_cast<size_t>(in.integer("a number of fragments", 0, 1'000'000));
    } else if (in.take("LEN")) {
      summary.words = static_cast<size_t>(in.integer("a number of words", 0, 1'000'000));
    } else if (in.take("SEPARATOR")) {
      summary.separator = read_insertion(in, "a separator");
    } else {
      return summary;
    }
  }
}

// Without FIELDS, all those of text.
std::set<std::string_view> read_identifiers(Arguments& in, const Definition& definition) {
  std::set<std::string_view> identifiers;
  const size_t end = in.take("FIELDS") ? in.end_of_list("fields") : 0;
  while (in.is_before(end)) {
    const std::optional<FieldId> id = definition.find(in.text("a field"));
    if (!id) in.reject("a field of the schema");
    identifiers.insert(definition.fields[id.value_or(0)].identifier);
  }
  if (!identifiers.empty()) return identifiers;
  for (const Field& field : definition.fields) {
    if (field.kind == FieldKind::kText) identifiers.insert(field.identifier);
  }
  return identifiers;
}

std::vector<Mark> find_marks(const Definition& definition, std::string_view identifier,
                             const std::vector<MatchedWord>& matches, std::string_view text,
                             Effort& effort) {
  std::map<std::string_view, const MatchedWord*> by_word;
  for (const MatchedWord& match : matches) {
    if (definition.fields[match.field].identifier == identifier)
      by_word.emplace(match.word, &match);
  }
  std::vector<Mark> marks;
  if (by_word.empty()) return marks;
  size_t position = 0;
  for_each_word(text, matches.front().language,
                [&](const std::string& word, size_t begin, size_t end) {
                  if (!definition.is_stopword(word)) ++position;
                  const auto found = by_word.find(word);
                  if (found == by_word.end()) return effort.spend();
                  marks.push_back({begin, end, position, found->second});
                  return effort.hold(sizeof(Mark));
                });
  return marks;
}

// The text from `begin` to `end`, which includes the marks.
std::string with_tags(std::string_view text, size_t begin, size_t end, Marks marks,
                      const std::optional<Marking::Tags>& tags) {
  std::string made;
  for (const Mark& mark : tags ? marks : Marks()) {
    made.append(text.substr(begin, mark.begin - begin)).append(tags->open);
    made.append(text.substr(mark.begin, mark.end - mark.begin)).append(tags->close);
    begin = mark.end;
  }
  return made.append(text.substr(begin, end - begin));
}

std::string with_single_blanks(std::string_view text) {
  std::string made;
  for (const char byte : text) {
    if (!is_blank(byte)) {
      made += byte;
    } else if (!made.ends_with(' ')) {
      made += ' ';
    }
  }
  return made;
}

// The summary of a text without a match. Its last word goes, since that may have been cut.
std::string head_of(std::string_view text, const Marking::Summary& summary) {
  size_t size = kBytesPerWord * (summary.words * summary.fragments + 1);
  while (size < text.size() && size > 0 && (text[size] & 0xc0) == 0x80) --size;
  std::string head = with_single_blanks(text.substr(0, size));
  if (std::ranges::all_of(head, is_word_byte)) return head;
  while (!head.empty() && is_word_byte(head.back())) head.pop_back();
  if (head.ends_with(' ')) head.pop_back();
  return head;
}

// Those with the rarest terms, in the order of the text.
std::vector<Fragment> best_fragments(Marks marks, size_t count) {
  constexpr size_t kStepMax = 8;
  std::vector<Fragment> fragments;
  std::set<uint32_t> terms;
  size_t first = 0;
  for (size_t i = 0; i < marks.size(); ++i) {
    if (i == 0 || marks[i].position - marks[i - 1].position > kStepMax) {
      fragments.emplace_back();
      terms.clear();
      first = i;
    }
    fragments.back().marks = marks.subspan(first, i + 1 - first);
    if (terms.insert(marks[i].match->term).second) fragments.back().score += marks[i].match->rarity;
  }
  std::ranges::stable_sort(fragments, std::greater(), &Fragment::score);
  fragments.resize(std::min(fragments.size(), count));
  std::ranges::sort(fragments, {}, [](const Fragment& each) { return each.marks.front().begin; });
  return fragments;
}

// Where the context of the marks begins and ends, between two bytes that limit it. As in Redis, it
// lacks the words at both limits, which may have been cut.
std::pair<size_t, size_t> context_of(std::string_view text, Marks marks, size_t words, size_t least,
                                     size_t most) {
  const size_t begin = marks.front().begin;
  const size_t end = marks.back().end;
  const size_t inner_words = marks.back().position - marks.front().position + 1 - marks.size();
  if (words <= inner_words) return {begin, end};
  const size_t reach = (words - inner_words) / 2 * kBytesPerWord;
  size_t first = std::max(least, begin - std::min(begin, reach));
  size_t last = std::min(most, end + reach);
  // Its words have nothing between them, so it is cut between letters.
  if (marks.front().match->language == Language::kChinese) {
    const auto is_inside = [&](size_t at) { return at < text.size() && (text[at] & 0xc0) == 0x80; };
    last = last + 1 == text.size() ? text.size() : std::max(last, end);
    while (first < begin && is_inside(first)) ++first;
    while (last > end && is_inside(last)) --last;
    return {first, last};
  }
  while (first < begin && is_word_byte(text[first])) ++first;
  while (first < begin && !is_word_byte(text[first])) ++first;
  while (last > end && is_word_byte(text[last])) --last;
  while (last > end && !is_word_byte(text[last])) --last;
  return {first, last + 1};
}

std::string summary_of(std::string_view text, Marks marks, const Marking& marking) {
  const Marking::Summary& summary = *marking.summary;
  const std::vector<Fragment> fragments = best_fragments(marks, summary.fragments);
  std::string made;
  for (size_t i = 0; i < fragments.size(); ++i) {
    const size_t least = i == 0 ? 0 : fragments[i - 1].marks.back().end;
    const size_t most =
        i + 1 == fragments.size() ? text.size() - 1 : fragments[i + 1].marks.front().begin;
    const auto [begin, end] = context_of(text, fragments[i].marks, summary.words, least, most);
    made += with_single_blanks(with_tags(text, begin, end, fragments[i].marks, marking.tags));
    made += summary.separator;
  }
  return made;
}

}  // namespace

bool Markings::read(Arguments& in, const Definition& definition) {
  const bool is_summary = in.take("SUMMARIZE");
  if (!is_summary && !in.take("HIGHLIGHT")) return false;
  if (!definition.has_highlights) {
    in.fail(
        "Cannot use highlight/summarize because NOOFFSETS or NOHL was specified at index level");
  }
  const std::set<std::string_view> identifiers = read_identifiers(in, definition);
  Marking::Tags tags;
  if (!is_summary && in.take("TAGS")) {
    tags = {read_insertion(in, "an opening tag"), read_insertion(in, "a closing tag")};
  }
  const Marking::Summary summary = is_summary ? read_summary(in) : Marking::Summary();
  for (const std::string_view identifier : identifiers) {
    Marking& marking = by_identifier_[std::string(identifier)];
    if (is_summary) {
      marking.summary = summary;
    } else {
      marking.tags = tags;
    }
  }
  is_any_ = true;
  summarizes_ |= is_summary;
  return true;
}

void Markings::apply(const Definition& definition, std::string_view identifier,
                     const std::vector<MatchedWord>& matches, Cell* cell, Effort& effort) const {
  const auto found = by_identifier_.find(identifier);
  if (found == by_identifier_.end()) return;
  if (cell->kind == Cell::Kind::kJson) {
    return effort.fail("ERR HIGHLIGHT and SUMMARIZE need a string, and " + cited(cell->name) +
                       " is an array");
  }
  const Marking& marking = found->second;
  std::string& text = cell->text;
  const std::vector<Mark> marks = find_marks(definition, identifier, matches, text, effort);
  const size_t added = (marking.tags ? marking.tags->open.size() + marking.tags->close.size() : 0) +
                       (marking.summary ? marking.summary->separator.size() : 0);
  if (!effort.hold(added * marks.size())) return;
  if (!marks.empty()) {
    text = marking.summary ? summary_of(text, marks, marking)
                           : with_tags(text, 0, text.size(), marks, marking.tags);
  } else if (!marking.tags) {
    text = head_of(text, *marking.summary);
  }
}

}  // namespace dyno::search
