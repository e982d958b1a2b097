// SPDX-License-Identifier: Apache-2.0
//
// BITFIELD: treats a string as integers of 1 to 64 bits at any bit offset. An integer's highest bit
// comes first, as in every bitmap. All operations of a command are checked before the first one
// runs.
#include <algorithm>
#include <array>

#include "engine/types/string/commands/bitmap.h"
#include "engine/types/string/string.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr std::string_view kFieldTypeError =
    "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 "
    "is.";

enum class Overflow { kWrap, kSaturate, kFail };

struct FieldOperation {
  enum class Kind { kGet, kSet, kIncrement } kind;
  Overflow overflow;
  bool is_signed;
  int bits;
  int64_t offset;
  int64_t value;

  // The bytes that the field touches.
  [[nodiscard]] size_t first_byte() const { return static_cast<size_t>(offset >> 3); }
  [[nodiscard]] size_t byte_count() const {
    return static_cast<size_t>((offset + bits - 1) >> 3) - first_byte() + 1;
  }
};

bool read_field_type(Context& c, std::string_view text, FieldOperation* operation) {
  bool is_signed = !text.empty() && text[0] == 'i';
  bool is_unsigned = !text.empty() && text[0] == 'u';
  auto bits = parse_int64(text.empty() ? text : text.substr(1));
  if ((!is_signed && !is_unsigned) || !bits || *bits < 1 || *bits > (is_signed ? 64 : 63)) {
    c.error(kFieldTypeError);
    return false;
  }
  operation->is_signed = is_signed;
  operation->bits = static_cast<int>(*bits);
  return true;
}

// Reads the operations among BITFIELD's arguments. Used twice, to check all before running any.
class FieldReader {
 public:
  explicit FieldReader(Context& c) : c_(c) {}

  // Reads the next operation. Returns false at the end and after an error, with which it replies.
  bool read(FieldOperation* operation) {
    for (; at_ < c_.args.size(); ++at_) {
      std::string_view word = c_.args[at_];
      size_t left = c_.args.size() - at_ - 1;
      if (is_word(word, "OVERFLOW") && left >= 1) {
        if (!read_overflow(c_.args[++at_])) return fail("ERR Invalid OVERFLOW type specified");
        continue;
      }
      if (is_word(word, "GET") && left >= 2) {
        operation->kind = FieldOperation::Kind::kGet;
      } else if (is_word(word, "SET") && left >= 3) {
        operation->kind = FieldOperation::Kind::kSet;
      } else if (is_word(word, "INCRBY") && left >= 3) {
        operation->kind = FieldOperation::Kind::kIncrement;
      } else {
        return fail(errors::kSyntax);
      }
      return read_rest(operation);
    }
    return false;
  }
  [[nodiscard]] bool failed() const { return failed_; }

 private:
  bool read_rest(FieldOperation* operation) {
    operation->overflow = overflow_;
    failed_ = !read_field_type(c_, c_.args[at_ + 1], operation) ||
              !read_bit_offset(c_, c_.args[at_ + 2], operation->bits, &operation->offset);
    if (failed_) return false;
    at_ += 3;
    if (operation->kind == FieldOperation::Kind::kGet) return true;
    auto value = parse_int64(c_.args[at_++]);
    if (!value) return fail(errors::kNotInteger);
    operation->value = *value;
    return true;
  }
  bool read_overflow(std::string_view word) {
    if (is_word(word, "WRAP")) return overflow_ = Overflow::kWrap, true;
    if (is_word(word, "SAT")) return overflow_ = Overflow::kSaturate, true;
    if (is_word(word, "FAIL")) return overflow_ = Overflow::kFail, true;
    return false;
  }
  bool fail(std::string_view text) {
    c_.error(text);
    failed_ = true;
    return false;
  }

  Context& c_;
  size_t at_ = 2;
  Overflow overflow_ = Overflow::kWrap;
  bool failed_ = false;
};

// A field's bits in the low bits of the result; `at` points to its first byte.
uint64_t load_field(const uint8_t* at, size_t byte_count, const FieldOperation& operation) {
  unsigned __int128 window = 0;
  for (size_t i = 0; i < byte_count; ++i) window = (window << 8) | at[i];
  auto behind =
      static_cast<int>(byte_count) * 8 - static_cast<int>(operation.offset & 7) - operation.bits;
  auto value = static_cast<uint64_t>(window >> behind);
  return operation.bits == 64 ? value : value & ((uint64_t{1} << operation.bits) - 1);
}

void store_field(uint8_t* at, size_t byte_count, const FieldOperation& operation, uint64_t value) {
  auto behind =
      static_cast<int>(byte_count) * 8 - static_cast<int>(operation.offset & 7) - operation.bits;
  uint64_t ones = operation.bits == 64 ? ~uint64_t{0} : (uint64_t{1} << operation.bits) - 1;
  unsigned __int128 mask = static_cast<unsigned __int128>(ones) << behind;
  unsigned __int128 placed = static_cast<unsigned __int128>(value & ones) << behind;
  for (size_t i = byte_count; i-- > 0; mask >>= 8, placed >>= 8) {
    at[i] =
        static_cast<uint8_t>((at[i] & ~static_cast<uint8_t>(mask)) | static_cast<uint8_t>(placed));
  }
}

// Interprets the field's bits as a number.
__int128 meaning(uint64_t bits, const FieldOperation& operation) {
  if (!operation.is_signed) return bits;
  int unused = 64 - operation.bits;
  return static_cast<int64_t>(bits << unused) >> unused;
}

// Fits `value` into the field according to the overflow mode. Returns false if the mode is to leave
// the field unchanged.
bool fit(const FieldOperation& operation, __int128* value) {
  __int128 one = 1;
  __int128 max = (one << (operation.is_signed ? operation.bits - 1 : operation.bits)) - 1;
  __int128 min = operation.is_signed ? -max - 1 : 0;
  if (*value >= min && *value <= max) return true;
  switch (operation.overflow) {
    case Overflow::kFail:
      return false;
    case Overflow::kSaturate:
      *value = *value > max ? max : min;
      return true;
    case Overflow::kWrap:
      uint64_t ones = operation.bits == 64 ? ~uint64_t{0} : (uint64_t{1} << operation.bits) - 1;
      *value = meaning(static_cast<uint64_t>(*value) & ones, operation);
      return true;
  }
  return true;
}

// The bytes of a field.
using Window = std::array<uint8_t, 9>;

// The fields of a key that is missing or a string.
class StringFields {
 public:
  // `size_wanted` is 0 if nothing is written.
  StringFields(Key& key, size_t size_wanted) : key_(key), string_(key) {
    if (size_wanted != 0) {
      is_changed_ = !key.exists() || string_.size() < size_wanted;
      bytes_ = string_.edit(size_wanted);
      if (is_changed_) string_.patched(string_.size(), 0);
    }
    text_ = string_.view(&buffer_);
  }

  // The string counts as followed by zeros.
  [[nodiscard]] Window read(size_t first, size_t count) const {
    Window window{};
    if (first < text_.size()) text_.copy(reinterpret_cast<char*>(window.data()), count, first);
    return window;
  }
  void write(size_t first, std::span<const uint8_t> bytes) {
    string_.will_patch(first, bytes.size());
    std::ranges::copy(bytes, bytes_ + first);
    string_.patched(first, bytes.size());
    is_changed_ = true;
  }
  void finish() {
    if (is_changed_) key_.changed();
  }

 private:
  Key& key_;
  String string_;
  String::Buffer buffer_;
  std::string_view text_;
  uint8_t* bytes_ = nullptr;
  bool is_changed_ = false;
};

// The same for a sparse bitmap.
class SparseFields {
 public:
  SparseFields(Key& key, size_t size_wanted)
      : key_(key), writer_(key), is_changed_(writer_.grow(size_wanted)) {}

  [[nodiscard]] Window read(size_t first, size_t count) const {
    Window window{};
    bitmap::SparseBitmap(sparse::cells_in(key_.entry())).read(first, {window.data(), count});
    return window;
  }
  void write(size_t first, std::span<const uint8_t> bytes) {
    writer_.write(first, bytes);
    is_changed_ = true;
  }
  void finish() {
    if (is_changed_) key_.changed(kSparseBitsSet);
  }

 private:
  Key& key_;
  bitmap::BitmapWriter writer_;
  bool is_changed_;
};

// Replies, and returns whether the window has changed.
bool run_operation(Context& c, const FieldOperation& operation, Window* window) {
  const uint64_t old_bits = load_field(window->data(), operation.byte_count(), operation);
  __int128 old_value = meaning(old_bits, operation);
  if (operation.kind == FieldOperation::Kind::kGet) {
    c.reply.integer(static_cast<int64_t>(old_value));
    return false;
  }
  bool is_set = operation.kind == FieldOperation::Kind::kSet;
  // A value for an unsigned field is taken as unsigned, so that -1 is larger than any field can
  // hold.
  __int128 given = is_set && !operation.is_signed ? __int128{static_cast<uint64_t>(operation.value)}
                                                  : __int128{operation.value};
  __int128 value = is_set ? given : old_value + given;
  if (!fit(operation, &value)) {
    c.reply.null();
    return false;
  }
  c.reply.integer(static_cast<int64_t>(is_set ? old_value : value));
  if (value == old_value) return false;
  store_field(window->data(), operation.byte_count(), operation, static_cast<uint64_t>(value));
  return true;
}

template <class Fields>
void run_fields(Context& c, Key& key, size_t size_wanted) {
  Fields fields(key, size_wanted);
  size_t count = 0;
  size_t begun = c.reply.begin();
  FieldReader reader(c);
  for (FieldOperation operation; reader.read(&operation); ++count) {
    Window window = fields.read(operation.first_byte(), operation.byte_count());
    if (run_operation(c, operation, &window)) {
      fields.write(operation.first_byte(), {window.data(), operation.byte_count()});
    }
  }
  c.reply.finish_array(begun, count);
  fields.finish();
}

void bitfield_command(Context& c, bool readonly) {
  size_t size_wanted = 0;  // 0 if nothing is written.
  FieldReader reader(c);
  for (FieldOperation operation; reader.read(&operation);) {
    if (operation.kind == FieldOperation::Kind::kGet) continue;
    size_wanted = std::max(size_wanted, operation.first_byte() + operation.byte_count());
  }
  if (reader.failed()) return;
  if (readonly && size_wanted != 0) {
    return c.error("ERR BITFIELD_RO only supports the GET subcommand");
  }
  Key key(c, c.args[1], size_wanted == 0 ? Key::Use::kRead : Key::Use::kWrite);
  if (!(size_wanted == 0 ? allows_bits(key) : prepare_bits(key))) return;
  key.is(bitmap::kSparseBitmap) ? run_fields<SparseFields>(c, key, size_wanted)
                                : run_fields<StringFields>(c, key, size_wanted);
}

}  // namespace

void bitfield(Context& c) {
  bitfield_command(c, false);
}
void bitfield_ro(Context& c) {
  bitfield_command(c, true);
}

}  // namespace dyno
