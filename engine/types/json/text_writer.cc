// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/text_writer.h"

#include <algorithm>
#include <charconv>

#include "engine/types/json/plain_run.h"

namespace dyno::json {
namespace {

constexpr size_t kNumberTextMax = 32;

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
  if (kind == Kind::kString) return write_string(value.text());
  if (kind == Kind::kNumber) return write_number(value.number());
  if (kind == Kind::kNull) return out_.append("null");
  if (kind == Kind::kBoolean) return out_.append(value.boolean() ? "true" : "false");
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
  constexpr std::string_view kSpecial = "\"\\\b\f\n\r\t";
  constexpr std::string_view kLetters = "\"\\bfnrt";
  out_.push_back('"');
  const char* end = text.data() + text.size();
  for (const char* at = text.data();; ++at) {
    const char* run = at;
    at = end_of_plain_run<false>(at, end);
    out_.append(run, static_cast<size_t>(at - run));
    if (at == end) break;
    out_.push_back('\\');
    if (const size_t known = kSpecial.find(*at); known != std::string_view::npos) {
      out_.push_back(kLetters[known]);
    } else {
      out_.append(*at < 16 ? "u000" : "u001");
      out_.push_back("0123456789abcdef"[*at & 15]);
    }
  }
  out_.push_back('"');
}

void TextWriter::write_number(const Number& number) {
  char* at = out_.reserve(kNumberTextMax);
  char* end = at + kNumberTextMax;
  if (number.is_integer()) {
    end = std::to_chars(at, end, number.whole).ptr;
  } else if (number.form == Number::Form::kLarge) {
    end = std::to_chars(at, end, static_cast<uint64_t>(number.whole)).ptr;
  } else {
    end = write_real(number.real, at);
  }
  out_.commit(static_cast<size_t>(end - at));
}

}  // namespace dyno::json
