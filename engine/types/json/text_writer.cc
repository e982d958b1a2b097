// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/text_writer.h"

#include <algorithm>
#include <charconv>
#include <cstring>

#include "engine/json/plain_run.h"

namespace dyno::json {
namespace {

constexpr size_t kNumberTextMax = 32;
constexpr size_t kEscapeBytesMax = 6;
// A packed value of up to this size is written into room for the longest text that it could have.
constexpr size_t kCompactBytesMax = 4096;
// Of one packed byte. A false takes six with its comma, and a control character as many.
constexpr size_t kTextPerByteMax = 8;

// The shortest digits that read back as the same double, with a point or an exponent.
char* write_real(double real, char* out) {
  constexpr int kPlainDigitsMax = 16;
  constexpr int kPlainZerosMax = 4;
  char text[kNumberTextMax];
  char* end = std::to_chars(text, text + sizeof(text), real, std::chars_format::scientific).ptr;
  char* first = text;
  if (*first == '-') *out++ = *first++;
  char* last = std::find(first, end, 'e');
  int exponent = 0;
  std::from_chars(last + (last[1] == '+' ? 2 : 1), end, exponent);
  if (exponent >= kPlainDigitsMax || exponent < -kPlainZerosMax - 1) {
    out = std::copy(first, last + 1, out);
    return std::to_chars(out, out + 4, exponent).ptr;
  }
  if (first[1] == '.') {
    first[1] = first[0];
    ++first;
  }
  const int whole = std::clamp(exponent + 1, 0, static_cast<int>(last - first));
  out = std::copy_n(first, whole, out);
  out = std::fill_n(out, exponent < 0 ? 1 : exponent + 1 - whole, '0');
  *out++ = '.';
  out = std::fill_n(out, first + whole == last ? 1 : std::max(-exponent - 1, 0), '0');
  return std::copy(first + whole, last, out);
}

// As write_real() would write digits / 10^scale; null if that needs an exponent.
char* write_decimal(int64_t digits, size_t scale, char* out) {
  constexpr int64_t kExactDigitsEnd = 1'000'000'000'000'000;
  constexpr size_t kZerosMax = 4;
  if (digits == 0 || scale == 0 || digits <= -kExactDigitsEnd || digits >= kExactDigitsEnd)
    return nullptr;
  for (; scale > 1 && digits % 10 == 0; --scale) digits /= 10;
  char text[kNumberTextMax];
  const auto size =
      static_cast<size_t>(std::to_chars(text, text + sizeof(text), std::abs(digits)).ptr - text);
  if (scale > size + kZerosMax) return nullptr;
  if (digits < 0) *out++ = '-';
  if (size <= scale) *out++ = '0';
  for (size_t left = std::max(size, scale); left > 0; --left) {
    if (left == scale) *out++ = '.';
    *out++ = left > size ? '0' : text[size - left];
  }
  return out;
}

char* write_number(const uint8_t* packed, char* out) {
  if (*packed >= tag::kDecimal) {
    uint64_t digits;
    read_varint(packed + 1, &digits);
    const auto scale = static_cast<size_t>(*packed - tag::kDecimal);
    if (char* end = write_decimal(unzigzag(digits), scale, out)) return end;
  }
  const Number number = Packed(packed).number();
  char* end = out + kNumberTextMax;
  if (number.is_integer()) return std::to_chars(out, end, number.whole).ptr;
  if (number.form != Number::Form::kLarge) return write_real(number.real, out);
  return std::to_chars(out, end, static_cast<uint64_t>(number.whole)).ptr;
}

char* write_escaped(std::string_view text, char* out) {
  constexpr std::string_view kSpecial = "\"\\\b\f\n\r\t";
  constexpr std::string_view kLetters = "\"\\bfnrt";
  const char* end = text.data() + text.size();
  for (const char* at = text.data();; ++at) {
    const char* run = at;
    at = end_of_plain_run<false>(at, end);
    out = std::copy(run, at, out);
    if (at == end) return out;
    *out++ = '\\';
    if (const size_t known = kSpecial.find(*at); known != std::string_view::npos) {
      *out++ = kLetters[known];
    } else {
      out = std::copy_n(*at < 16 ? "u000" : "u001", 4, out);
      *out++ = "0123456789abcdef"[*at & 15];
    }
  }
}

// Writes a packed value without a layout, into room that is known to suffice.
class CompactWriter {
 public:
  // Nothing is read from `end` on.
  explicit CompactWriter(const char* end) : end_(end) {}

  char* write(Packed value, char* out) const {
    switch (value.kind()) {
      case Kind::kString:
        return write_string(value.text(), out);
      case Kind::kNumber:
        return write_number(reinterpret_cast<const uint8_t*>(value.bytes().data()), out);
      case Kind::kNull:
        return std::copy_n("null", 4, out);
      case Kind::kBoolean:
        return value.boolean() ? std::copy_n("true", 4, out) : std::copy_n("false", 5, out);
      default:
        return write_container(value, out);
    }
  }

 private:
  [[gnu::noinline]] char* write_container(Packed value, char* out) const {
    const bool is_object = value.kind() == Kind::kObject;
    *out++ = is_object ? '{' : '[';
    std::string_view name;
    for (Packed::Items items(value); items.left() > 0;) {
      const Packed item = items.next(&name);
      if (is_object) {
        out = write_string(name, out);
        *out++ = ':';
      }
      out = write(item, out);
      if (items.left() > 0) *out++ = ',';
    }
    *out++ = is_object ? '}' : ']';
    return out;
  }

  // Copies whole words while they are plain, also beyond the text's end.
  char* write_string(std::string_view text, char* out) const {
    *out++ = '"';
    while (end_ - text.data() >= 8) {
      uint64_t word;
      std::memcpy(&word, text.data(), 8);
      std::memcpy(out, &word, 8);
      const size_t plain = plain_bytes_of<false>(word);
      if (plain >= text.size()) {
        out[text.size()] = '"';
        return out + text.size() + 1;
      }
      if (plain < 8) break;
      out += 8;
      text.remove_prefix(8);
    }
    out = write_escaped(text, out);
    *out++ = '"';
    return out;
  }

  const char* end_;
};

}  // namespace

void TextWriter::write(const Value& value) {
  if (!value.is_edited()) return write(value.packed());
  const Kind kind = value.kind();
  open(kind);
  value.for_each([&](std::string_view name, const Value& item) {
    kind == Kind::kObject ? member(name) : element();
    write(item);
    return !is_cut();
  });
  close(kind);
}

void TextWriter::write(Packed value) {
  const Kind kind = value.kind();
  const std::string_view bytes = value.bytes();
  const bool has_layout = value.is_container() && (has_lines_ || !layout_.space.empty());
  if (bytes.size() <= kCompactBytesMax && !has_layout) {
    char* at = out_.reserve(bytes.size() * kTextPerByteMax + kNumberTextMax);
    const char* end = CompactWriter(bytes.data() + bytes.size()).write(value, at);
    return out_.commit(static_cast<size_t>(end - at));
  }
  if (kind == Kind::kString) return write_string(value.text());
  open(kind);
  std::string_view name;
  for (Packed::Items items(value); items.left() > 0 && !is_cut();) {
    const Packed item = items.next(&name);
    kind == Kind::kObject ? member(name) : element();
    write(item);
  }
  close(kind);
}

void TextWriter::open(Kind kind) {
  out_.push_back(kind == Kind::kObject ? '{' : '[');
  ++depth_;
  is_empty_ = true;
}

void TextWriter::element() {
  if (!is_empty_) out_.push_back(',');
  is_empty_ = false;
  if (has_lines_) break_line();
}

void TextWriter::member(std::string_view name) {
  element();
  write_string(name);
  out_.push_back(':');
  out_.append(layout_.space);
}

void TextWriter::close(Kind kind) {
  --depth_;
  if (has_lines_ && !is_empty_) break_line();
  is_empty_ = false;
  out_.push_back(kind == Kind::kObject ? '}' : ']');
}

void TextWriter::break_line() {
  if (!is_cut()) out_.append(layout_.newline);
  for (size_t i = 0; i < depth_ && !is_cut(); ++i) out_.append(layout_.indent);
}

void TextWriter::write_string(std::string_view text) {
  out_.push_back('"');
  while (!text.empty()) {
    const std::string_view piece = text.substr(0, kCompactBytesMax);
    char* at = out_.reserve(piece.size() * kEscapeBytesMax);
    out_.commit(static_cast<size_t>(write_escaped(piece, at) - at));
    text.remove_prefix(piece.size());
  }
  out_.push_back('"');
}

}  // namespace dyno::json
