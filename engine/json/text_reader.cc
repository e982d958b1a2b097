// SPDX-License-Identifier: Apache-2.0
#include "engine/json/text_reader.h"

#include <algorithm>
#include <bitset>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <utility>
#include <vector>

#include "engine/json/plain_run.h"
#include "protocol/utf8.h"

namespace dyno::json {
namespace {

constexpr const char* kEndInString = "EOF while parsing a string";
constexpr const char* kEndInValue = "EOF while parsing a value";
constexpr const char* kBadEscape = "invalid escape";
// A double holds any number of so many digits exactly.
constexpr size_t kExactDigits = 15;

std::optional<uint32_t> take_code_unit(std::string_view* text) {
  uint32_t unit = 0;
  if (text->size() < 4) return std::nullopt;
  const char* end = text->data() + 4;
  if (std::from_chars(text->data(), end, unit, 16).ptr != end) return std::nullopt;
  text->remove_prefix(4);
  return unit;
}

void append_code_point(uint32_t point, std::string* out) {
  if (point < 0x80) return out->push_back(static_cast<char>(point));
  const int more = point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  out->push_back(static_cast<char>(0xff80u >> more | point >> (6 * more)));
  for (int i = more - 1; i >= 0; --i) {
    out->push_back(static_cast<char>(0x80 | (point >> (6 * i) & 0x3f)));
  }
}

constexpr size_t kNameMarks = 512;

// Equal for equal names, and seldom for others.
size_t mark_of(std::string_view name) {
  if (name.empty()) return 0;
  const auto byte = [name](size_t at) { return size_t{static_cast<uint8_t>(name[at])}; };
  return (name.size() * 59 + byte(0) * 23 + byte(name.size() / 2) * 7 + byte(name.size() - 1)) %
         kNameMarks;
}

class TextReader {
 public:
  TextReader(std::string_view text, Builder* out, const FloatType* floats)
      : begin_(text.data()), at_(begin_), end_(begin_ + text.size()), out_(*out), floats_(floats) {}

  std::string read() {
    const char* behind = value(begin_, 0);
    if (behind != nullptr && behind_blanks(behind) != end_)
      fail_at(behind_blanks(behind), "trailing characters");
    if (problem_ == nullptr) return {};
    const std::string_view before(begin_, static_cast<size_t>(at_ - begin_));
    const size_t column = before.size() - (before.rfind('\n') + 1) + (at_ != end_ ? 1 : 0);
    return std::string(problem_) + " at line " +
           std::to_string(std::count(before.begin(), before.end(), '\n') + 1) + " column " +
           std::to_string(column);
  }

 private:
  bool fail(const char* problem) {
    problem_ = problem;
    return false;
  }
  bool take(char expected) { return at_ != end_ && *at_ == expected && (++at_, true); }
  [[nodiscard]] bool is_at_digit() const { return at_ != end_ && *at_ >= '0' && *at_ <= '9'; }
  [[nodiscard]] std::string_view rest() const { return {at_, static_cast<size_t>(end_ - at_)}; }

  // These take and return the position, or null after a failure. A member would have to be read
  // again after each byte that is written.

  const char* fail_at(const char* at, const char* problem) {
    at_ = at;
    problem_ = problem;
    return nullptr;
  }
  [[nodiscard]] const char* behind_blanks(const char* at) const {
    while (at != end_ && *at <= ' ' && (*at == ' ' || *at == '\n' || *at == '\t' || *at == '\r'))
      ++at;
    return at;
  }

  [[gnu::always_inline]] const char* value(const char* at, size_t depth) {
    at = behind_blanks(at);
    if (at == end_) return fail_at(at, kEndInValue);
    if (*at == '{' || *at == '[') return container(at, depth + 1);
    if (const char* behind = *at == '"' ? short_string(at, tag::kShortString) : nullptr)
      return behind;
    at_ = at;
    return scalar() ? at_ : nullptr;
  }

  const char* container(const char* at, size_t depth) {
    if (depth > kDepthMax) return fail_at(at, "recursion limit exceeded");
    const bool is_object = *at++ == '{';
    const char closer = is_object ? '}' : ']';
    const char* unclosed = is_object ? "EOF while parsing an object" : "EOF while parsing a list";
    const size_t opened = out_.open(is_object ? Kind::kObject : Kind::kArray);
    std::bitset<kNameMarks> marks;
    bool may_repeat = false;
    size_t count = 0;
    for (;; ++count) {
      if (at = behind_blanks(at); at == end_) return fail_at(at, unclosed);
      if (*at == closer) break;
      if (count > 0) {
        if (*at != ',')
          return fail_at(at, is_object ? "expected `,` or `}`" : "expected `,` or `]`");
        if (at = behind_blanks(at + 1); at == end_) return fail_at(at, kEndInValue);
        if (*at == closer) return fail_at(at, "trailing comma");
      }
      if (is_object) {
        std::string_view name;
        if (at = member_name(at, &name); at == nullptr) return nullptr;
        const size_t mark = mark_of(name);
        may_repeat |= marks[mark];
        marks[mark] = true;
        if (at = behind_blanks(at); at == end_) return fail_at(at, unclosed);
        if (*at != ':') return fail_at(at, "expected `:`");
        ++at;
      }
      if (at = value(at, depth); at == nullptr) return nullptr;
    }
    if (floats_ != nullptr && !is_object && !round_numbers(opened, count)) {
      return fail_at(at, floats_->too_large);
    }
    out_.close(opened, count, may_repeat);
    return at + 1;
  }

  [[gnu::always_inline]] const char* member_name(const char* at, std::string_view* name) {
    if (*at != '"') return fail_at(at, "key must be a string");
    if (const char* behind = short_string(at, 0)) {
      *name = {at + 1, static_cast<size_t>(behind - at - 2)};
      return behind;
    }
    at_ = at;
    std::string_view text;
    if (!string(&text)) return nullptr;
    out_.add_name(*name = text);
    return at_;
  }

  // Most strings are short and plain, and are copied while they are scanned, behind one byte that
  // is their size plus `first`. For any other, null is no failure.
  [[gnu::always_inline]] const char* short_string(const char* quote, uint8_t first) {
    constexpr size_t kBytesMax = 128;
    const char* const from = quote + 1;
    const size_t readable = std::min(static_cast<size_t>(end_ - from), kBytesMax);
    char* const to = out_.reserve(1 + kBytesMax);
    for (size_t size = 0; size + 8 <= readable; size += 8) {
      uint64_t word;
      std::memcpy(&word, from + size, 8);
      std::memcpy(to + 1 + size, &word, 8);
      const size_t plain = plain_bytes_of<true>(word);
      if (plain == 8) continue;
      size += plain;
      if (from[size] != '"') return nullptr;
      *to = static_cast<char>(first + size);
      out_.commit(1 + size);
      return from + size + 1;
    }
    return nullptr;
  }

  // The others read at `at_`.

  bool scalar() {
    std::string_view text;
    switch (*at_) {
      case '"':
        return string(&text) && (out_.add_string(text), true);
      case 't':
        return word("true", Scalar(true));
      case 'f':
        return word("false", Scalar(false));
      case 'n':
        return word("null", Scalar());
      default:
        return *at_ == '-' || is_at_digit() ? number() : fail("expected value");
    }
  }

  bool word(std::string_view letters, const Scalar& meaning) {
    for (char letter : letters) {
      if (!take(letter)) return fail(at_ == end_ ? kEndInValue : "expected ident");
    }
    out_.add(meaning);
    return true;
  }

  // If the open array has only numbers.
  bool round_numbers(size_t opened, size_t count) {
    std::vector<double> numbers;
    for (std::string_view items = out_.items(opened); numbers.size() < count;) {
      const Packed item(items);
      if (item.kind() != Kind::kNumber) return true;
      numbers.push_back(item.number().as_double());
      items.remove_prefix(item.bytes().size());
    }
    out_.drop_items(opened);
    const auto add = [this](double number) { return floats_->add_rounded(number, &out_); };
    return std::ranges::all_of(numbers, add);
  }

  // `text` is valid until the next call.
  bool string(std::string_view* text) {
    const char* run = ++at_;
    bool has_escapes = false;
    while (true) {
      at_ = end_of_plain_run<true>(at_, end_);
      if (at_ == end_) return fail(kEndInString);
      if (*at_ == '"') break;
      if (*at_ == '\\') {
        if (!has_escapes) unescaped_.clear();
        has_escapes = true;
        unescaped_.append(run, at_++);
        std::string_view after = rest();
        const char* problem = take_escape(&after, &unescaped_);
        run = at_ = after.data();
        if (problem != nullptr) return fail(problem);
      } else if (static_cast<uint8_t>(*at_) < ' ') {
        return fail("control character (\\u0000-\\u001F) found while parsing a string");
      } else if (const size_t length = utf8_length(rest())) {
        at_ += length;
      } else {
        return fail("invalid unicode code point");
      }
    }
    *text = {run, static_cast<size_t>(at_++ - run)};
    if (has_escapes) *text = unescaped_.append(*text);
    return true;
  }

  // Adds at least one digit to `sum`, which may wrap around.
  bool digits(uint64_t* sum, size_t* count) {
    if (!is_at_digit()) return fail(at_ == end_ ? kEndInValue : "invalid number");
    const char* at = at_;
    uint64_t own = *sum;
    for (; at != end_ && *at >= '0' && *at <= '9'; ++at)
      own = own * 10 + static_cast<uint64_t>(*at - '0');
    *sum = own;
    *count += static_cast<size_t>(at - std::exchange(at_, at));
    return true;
  }

  bool number() {
    const char* first = at_;
    const bool is_negative = take('-');
    uint64_t sum = 0;
    size_t whole = 0;
    size_t scale = 0;
    if (take('0')) {
      if (is_at_digit()) return fail("invalid number");
    } else if (!digits(&sum, &whole)) {
      return false;
    }
    if (take('.') && !digits(&sum, &scale)) return false;
    if (take('e') || take('E')) {
      if (!take('+')) take('-');
      return digits(&sum, &whole) && real(first);
    }
    if (whole + scale > kExactDigits) return scale == 0 ? long_integer(first) : real(first);
    if (is_negative && sum == 0) return real(first);
    const int64_t signed_sum = is_negative ? -static_cast<int64_t>(sum) : static_cast<int64_t>(sum);
    scale == 0 ? out_.add(Scalar(Number::of(signed_sum))) : out_.add_decimal(signed_sum, scale);
    return true;
  }

  template <class T>
  bool add_as(const char* first) {
    T number{};
    if (std::from_chars(first, at_, number).ec != std::errc()) return false;
    out_.add(Scalar(Number::of(number)));
    return true;
  }

  bool long_integer(const char* first) {
    return add_as<int64_t>(first) || add_as<uint64_t>(first) || real(first);
  }

  bool real(const char* first) {
    if (add_as<double>(first)) return true;
    // That also refuses numbers that are too small, which become zero.
    const double number = std::strtod(std::string(first, at_).c_str(), nullptr);
    if (std::isfinite(number)) return out_.add(Scalar(Number::of(number))), true;
    --at_;
    return fail("number out of range");
  }

  const char* begin_;
  const char* at_;
  const char* end_;
  Builder& out_;
  const FloatType* floats_;
  std::string unescaped_;
  const char* problem_ = nullptr;
};

}  // namespace

std::string read_text(std::string_view text, Builder* out, const FloatType* floats) {
  return TextReader(text, out, floats).read();
}

const char* take_escape(std::string_view* text, std::string* out) {
  constexpr std::string_view kLetters = "\"\\/bfnrt";
  constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
  if (text->empty()) return kEndInString;
  const size_t known = kLetters.find(text->front());
  if (known == std::string_view::npos && text->front() != 'u') return kBadEscape;
  text->remove_prefix(1);
  if (known != std::string_view::npos) return out->push_back(kMeanings[known]), nullptr;
  std::optional<uint32_t> point = take_code_unit(text);
  if (!point) return kBadEscape;
  if (*point >= 0xd800 && *point < 0xe000) {
    constexpr const char* kLone = "lone leading surrogate in hex escape";
    if (*point >= 0xdc00) return kLone;
    if (!text->starts_with("\\u")) return "unexpected end of hex escape";
    text->remove_prefix(2);
    const std::optional<uint32_t> low = take_code_unit(text);
    if (!low) return kBadEscape;
    if (*low < 0xdc00 || *low >= 0xe000) return kLone;
    point = 0x10000 + ((*point - 0xd800) << 10) + (*low - 0xdc00);
  }
  append_code_point(*point, out);
  return nullptr;
}

}  // namespace dyno::json
