// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/chinese.h"

#define U_SHOW_CPLUSPLUS_API 0
#include <unicode/ubrk.h>
#include <unicode/ustring.h>
#include <unicode/utext.h>
#include <unicode/utrans.h>

#include <memory>

#include "protocol/check.h"

namespace dyno::search {

std::vector<std::string_view> chinese_words_in(std::string_view text) {
  UErrorCode status = U_ZERO_ERROR;
  static thread_local const std::unique_ptr<UBreakIterator, void (*)(UBreakIterator*)> breaker(
      ubrk_open(UBRK_WORD, "zh", nullptr, 0, &status), ubrk_close);
  UText source = UTEXT_INITIALIZER;
  utext_openUTF8(&source, text.data(), std::ssize(text), &status);
  ubrk_setUText(breaker.get(), &source, &status);
  DYNO_CHECK(U_SUCCESS(status));
  std::vector<std::string_view> words;
  size_t begin = 0;
  for (int32_t next = 0; (next = ubrk_next(breaker.get())) != UBRK_DONE;) {
    const auto end = static_cast<size_t>(next);
    if (ubrk_getRuleStatus(breaker.get()) >= UBRK_WORD_NONE_LIMIT) {
      words.push_back(text.substr(begin, end - begin));
    }
    begin = end;
  }
  utext_close(&source);
  return words;
}

std::string simplified_chinese(std::string_view word) {
  constexpr int32_t kUnitsMax = 256;
  UErrorCode status = U_ZERO_ERROR;
  static thread_local const std::unique_ptr<UTransliterator, void (*)(UTransliterator*)> converter(
      utrans_openU(u"Traditional-Simplified", -1, UTRANS_FORWARD, nullptr, 0, nullptr, &status),
      utrans_close);
  DYNO_CHECK(converter != nullptr);
  UChar units[kUnitsMax];
  int32_t length = 0;
  u_strFromUTF8(units, kUnitsMax, &length, word.data(), static_cast<int32_t>(word.size()), &status);
  int32_t limit = length;
  utrans_transUChars(converter.get(), units, &length, kUnitsMax, 0, &limit, &status);
  char bytes[3 * kUnitsMax];
  int32_t size = 0;
  u_strToUTF8(bytes, sizeof bytes, &size, units, length, &status);
  // What is too long for a word, or is not UTF-8, stays as it is.
  return U_SUCCESS(status) ? std::string(bytes, static_cast<size_t>(size)) : std::string(word);
}

}  // namespace dyno::search
