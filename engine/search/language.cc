// SPDX-License-Identifier: Apache-2.0
#include "engine/search/language.h"

#include <libstemmer.h>
#include <utf8proc.h>

#include <map>
#include <memory>

#include "protocol/check.h"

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

std::vector<std::string> words_of(std::string_view text) {
  std::vector<std::string> words;
  std::string word;
  for (size_t at = 0; at <= text.size(); ++at) {
    if (at + 1 < text.size() && text[at] == '\\') {
      word += text[++at];
    } else if (at < text.size() && is_word_byte(text[at])) {
      word += text[at];
    } else if (!word.empty()) {
      words.push_back(lower_case(word));
      word.clear();
    }
  }
  return words;
}

bool is_language(std::string_view language) {
  for (const char** name = sb_stemmer_list(); *name != nullptr; ++name) {
    if (language == *name) return true;
  }
  return false;
}

std::string stem_of(std::string_view word, const std::string& language) {
  constexpr size_t kStemmedBytesMax = 128;
  if (word.size() > kStemmedBytesMax || word.empty()) return std::string(word);
  static thread_local std::map<std::string, std::unique_ptr<sb_stemmer, StemmerDelete>> stemmers;
  auto& stemmer = stemmers[language];
  if (stemmer == nullptr) stemmer.reset(sb_stemmer_new(language.c_str(), nullptr));
  DYNO_CHECK(stemmer != nullptr);
  const sb_symbol* stem =
      sb_stemmer_stem(stemmer.get(), reinterpret_cast<const sb_symbol*>(word.data()),
                      static_cast<int>(word.size()));
  DYNO_CHECK(stem != nullptr);
  const auto length = static_cast<size_t>(sb_stemmer_length(stemmer.get()));
  return length == 0 ? std::string(word) : std::string(reinterpret_cast<const char*>(stem), length);
}

bool are_within_edits(std::string_view a, std::string_view b, size_t edits) {
  if (a.size() > b.size() + edits || b.size() > a.size() + edits) return false;
  while (!a.empty() && !b.empty() && a.front() == b.front()) {
    a.remove_prefix(1);
    b.remove_prefix(1);
  }
  if (a.empty() || b.empty()) return true;
  return edits > 0 && (are_within_edits(a.substr(1), b.substr(1), edits - 1) ||
                       are_within_edits(a.substr(1), b, edits - 1) ||
                       are_within_edits(a, b.substr(1), edits - 1));
}

}  // namespace dyno::search
