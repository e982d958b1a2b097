// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/language.h"

#include <libstemmer.h>
#include <utf8proc.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>

#include "protocol/check.h"
#include "protocol/glob.h"
#include "protocol/number.h"
#include "protocol/utf8.h"

namespace dyno::search {
namespace {

std::string with_case(std::string_view text, utf8proc_int32_t (*change)(utf8proc_int32_t)) {
  std::string changed;
  changed.reserve(text.size());
  while (!text.empty()) {
    utf8proc_int32_t point = 0;
    const utf8proc_ssize_t length = utf8proc_iterate(
        reinterpret_cast<const utf8proc_uint8_t*>(text.data()), std::ssize(text), &point);
    if (length <= 0) {
      changed += text.front();
      text.remove_prefix(1);
      continue;
    }
    utf8proc_uint8_t bytes[4];
    const utf8proc_ssize_t written = utf8proc_encode_char(change(point), bytes);
    changed.append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(written));
    text.remove_prefix(static_cast<size_t>(length));
  }
  return changed;
}

// REQUIRES: !text.empty().
std::string_view first_letter(std::string_view text) {
  return text.substr(0, std::max<size_t>(1, utf8_length(text)));
}

struct StemmerDelete {
  void operator()(sb_stemmer* stemmer) const { sb_stemmer_delete(stemmer); }
};

}  // namespace

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& byte : lower) {
    if (static_cast<unsigned char>(byte) >= 0x80) return with_case(text, utf8proc_tolower);
    if (byte >= 'A' && byte <= 'Z') byte = static_cast<char>(byte | 32);
  }
  return lower;
}

std::string upper_case(std::string_view text) {
  return with_case(text, utf8proc_toupper);
}

bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char byte) { return byte < 0x80; });
}

std::string case_folded(std::string_view text) {
  if (is_ascii(text)) return lower_case(text);
  utf8proc_uint8_t* bytes = nullptr;
  const utf8proc_ssize_t size = utf8proc_map(reinterpret_cast<const utf8proc_uint8_t*>(text.data()),
                                             std::ssize(text), &bytes, UTF8PROC_CASEFOLD);
  const std::unique_ptr<utf8proc_uint8_t, void (*)(void*)> owner(bytes, std::free);
  if (size < 0) return lower_case(text);
  return {reinterpret_cast<const char*>(bytes), static_cast<size_t>(size)};
}

std::vector<std::string> words_of(std::string_view text, Language language) {
  std::vector<std::string> words;
  for_each_word(text, language, [&](std::string word, size_t, size_t) {
    words.push_back(std::move(word));
    return true;
  });
  return words;
}

std::optional<Language> find_language(std::string_view name) {
  if (equals_ignore_case(name, "chinese")) return Language::kChinese;
  const char** names = sb_stemmer_list();
  for (size_t i = 0; names[i] != nullptr; ++i) {
    if (equals_ignore_case(name, names[i])) return static_cast<Language>(i);
  }
  return std::nullopt;
}

std::string_view name_of(Language language) {
  if (language == Language::kChinese) return "chinese";
  return sb_stemmer_list()[static_cast<size_t>(language)];
}

std::string stem_of(std::string_view word, Language language) {
  constexpr size_t kStemmedBytesMax = 128;
  if (word.size() > kStemmedBytesMax || word.empty()) return std::string(word);
  if (language == Language::kChinese) {
    return is_ascii(word) ? std::string(word) : simplified_chinese(word);
  }
  static thread_local std::map<Language, std::unique_ptr<sb_stemmer, StemmerDelete>> stemmers;
  auto& stemmer = stemmers[language];
  if (stemmer == nullptr) {
    stemmer.reset(sb_stemmer_new(std::string(name_of(language)).c_str(), nullptr));
  }
  DYNO_CHECK(stemmer != nullptr);
  const sb_symbol* stem =
      sb_stemmer_stem(stemmer.get(), reinterpret_cast<const sb_symbol*>(word.data()),
                      static_cast<int>(word.size()));
  DYNO_CHECK(stem != nullptr);
  const auto length = static_cast<size_t>(sb_stemmer_length(stemmer.get()));
  return length == 0 ? std::string(word) : std::string(reinterpret_cast<const char*>(stem), length);
}

size_t letter_count(std::string_view text) {
  size_t count = 0;
  for (; !text.empty(); ++count) text.remove_prefix(first_letter(text).size());
  return count;
}

bool are_within_edits(std::string_view a, std::string_view b, size_t edits) {
  constexpr size_t kLetterBytesMax = 4;
  if (std::max(a.size(), b.size()) - std::min(a.size(), b.size()) > edits * kLetterBytesMax) {
    return false;
  }
  while (!a.empty() && !b.empty() && first_letter(a) == first_letter(b)) {
    a.remove_prefix(first_letter(a).size());
    b.remove_prefix(first_letter(b).size());
  }
  if (a.empty() || b.empty()) return letter_count(a) + letter_count(b) <= edits;
  const std::string_view rest_of_a = a.substr(first_letter(a).size());
  const std::string_view rest_of_b = b.substr(first_letter(b).size());
  return edits > 0 &&
         (are_within_edits(rest_of_a, rest_of_b, edits - 1) ||
          are_within_edits(rest_of_a, b, edits - 1) || are_within_edits(a, rest_of_b, edits - 1));
}

bool fits_wildcards(std::string_view pattern, std::string_view text) {
  if (pattern.find('?') == pattern.npos) return glob_match(pattern, text);
  // What follows the last star, and the text that this star has left.
  std::optional<std::pair<std::string_view, std::string_view>> retry;
  while (!text.empty()) {
    const size_t literal = pattern.size() > 1 && pattern.front() == '\\' ? 1 : 0;
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      retry = {pattern, text};
    } else if (pattern.starts_with('?')) {
      pattern.remove_prefix(1);
      text.remove_prefix(first_letter(text).size());
    } else if (!pattern.empty() && pattern[literal] == text.front()) {
      pattern.remove_prefix(literal + 1);
      text.remove_prefix(1);
    } else if (retry) {
      retry->second.remove_prefix(first_letter(retry->second).size());
      pattern = retry->first;
      text = retry->second;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*') == pattern.npos;
}

}  // namespace dyno::search
