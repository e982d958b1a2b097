// SPDX-License-Identifier: Apache-2.0
//
// The tokens of a query or an expression. The first error stays, and ends the text.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "engine/search/schema/arguments.h"
#include "engine/search/schema/language.h"
#include "protocol/words.h"

namespace dyno::search {

class QueryReader {
 public:
  explicit QueryReader(std::string_view text) : text_(text) {}

  [[nodiscard]] const std::string& error() const { return error_; }
  [[nodiscard]] size_t offset() const { return at_; }
  [[nodiscard]] std::string_view rest() const { return text_.substr(at_); }
  // The last byte that was passed.
  [[nodiscard]] char last() const { return at_ == 0 ? ' ' : text_[at_ - 1]; }
  void skip(size_t bytes = 1) { at_ = std::min(at_ + bytes, text_.size()); }
  void return_to(size_t offset) { at_ = error_.empty() ? offset : at_; }

  // These pass blanks first.
  [[nodiscard]] bool is_at_end() {
    while (at_ < text_.size() && is_blank(text_[at_])) ++at_;
    return at_ == text_.size();
  }
  [[nodiscard]] bool sees(std::string_view sign) {
    return !is_at_end() && rest().starts_with(sign);
  }
  bool take(std::string_view sign) { return !is_at_end() && take_adjacent(sign); }
  // In any case, and not the beginning of a longer one.
  bool take_word(std::string_view word) {
    if (is_at_end() || !is_word(rest().substr(0, word.size()), word)) return false;
    if (rest().size() > word.size() && is_word_byte(rest()[word.size()])) return false;
    skip(word.size());
    return true;
  }
  void require(std::string_view sign) {
    if (!take(sign)) expect("'" + std::string(sign) + "'");
  }
  // Up to a blank or one of `ends`.
  std::string_view until(std::string_view ends) {
    if (is_at_end()) return {};
    const size_t begin = at_;
    while (at_ < text_.size() && !is_blank(text_[at_]) && ends.find(text_[at_]) == ends.npos) ++at_;
    return text_.substr(begin, at_ - begin);
  }

  bool take_adjacent(std::string_view sign) {
    if (!rest().starts_with(sign)) return false;
    skip(sign.size());
    return true;
  }
  // Without its backslashes. It may be empty, and may have the bytes `also`.
  std::string word(std::string_view also = {}) {
    std::string bytes;
    for (; at_ < text_.size(); bytes += text_[at_++]) {
      if (text_[at_] == '\\' && at_ + 1 < text_.size()) {
        ++at_;
      } else if (!is_word_byte(text_[at_]) && also.find(text_[at_]) == also.npos) {
        break;
      }
    }
    return bytes;
  }
  // What stands between the quote that comes next and its twin, with its backslashes.
  std::string_view quoted() {
    const char quote = text_[at_];
    for (size_t end = at_ + 1; end < text_.size(); end += text_[end] == '\\' ? 2 : 1) {
      if (text_[end] != quote) continue;
      const size_t begin = std::exchange(at_, end + 1) + 1;
      return text_.substr(begin, end - begin);
    }
    expect("a closing quote");
    return {};
  }
  [[nodiscard]] static std::string unescaped(std::string_view text) {
    std::string bytes;
    for (size_t i = 0; i < text.size(); ++i) {
      bytes += text[text[i] == '\\' && i + 1 < text.size() ? ++i : i];
    }
    return bytes;
  }

  void fail(std::string error) {
    if (error_.empty()) error_ = std::move(error);
    at_ = text_.size();
  }
  void expect(std::string_view what) {
    constexpr size_t kNearBytes = 16;
    fail("Syntax error at offset " + std::to_string(at_) + " near " +
         cited(rest().substr(0, kNearBytes)) + ": expected " + std::string(what));
  }

 private:
  std::string_view text_;
  size_t at_ = 0;
  std::string error_;
};

}  // namespace dyno::search
