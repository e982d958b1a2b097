// SPDX-License-Identifier: Apache-2.0
//
// Bitmaps: SETBIT, BITCOUNT, BITOP, BITFIELD and related commands. A bitmap is a string seen as
// bits: bit 0 is the highest bit of byte 0, and the string counts as followed by infinitely many
// zeros. A write extends the string to include the bits that it addresses. The commands treat a
// sparse bitmap (bitmap/sparse_bitmap.h) as the string that it stands for.
//
// Concurrent writes of a string on replicas: the later write wins as a whole. Effects are
// patches with the bytes that a command wrote; BITOP's result is a whole string.
#include "engine/types/string/commands/bitmap.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <vector>

#include "engine/execution/command.h"
#include "engine/types/data_type.h"
#include "engine/types/string/string.h"
#include "protocol/words.h"

namespace dyno {
namespace {

using bitmap::kBlockBits;
using bitmap::kBlockBytes;
using bitmap::kSparseBitmap;

constexpr std::string_view kBitOffsetError = "ERR bit offset is not an integer or out of range";
constexpr std::string_view kBitError = "ERR bit is not an integer or out of range";

// --- Words of bits ------------------------------------------------------------------------------

uint64_t load_word(const uint8_t* at) {
  uint64_t word;
  std::memcpy(&word, at, sizeof(word));
  return word;
}

// Uses four sums, so that additions do not depend on each other.
template <class Count>
[[gnu::always_inline]] inline uint64_t count_words(const uint8_t* at, size_t size, Count&& count) {
  uint64_t sums[4] = {};
  const uint8_t* end = at + size;
  for (; end - at >= 32; at += 32) {
    sums[0] += count(load_word(at));
    sums[1] += count(load_word(at + 8));
    sums[2] += count(load_word(at + 16));
    sums[3] += count(load_word(at + 24));
  }
  for (; end - at >= 8; at += 8) sums[0] += count(load_word(at));
  uint64_t rest = 0;
  std::memcpy(&rest, at, static_cast<size_t>(end - at));
  return sums[0] + sums[1] + sums[2] + sums[3] + count(rest);
}

uint64_t count_ones_portably(const uint8_t* at, size_t size) {
  return count_words(at, size,
                     [](uint64_t word) { return static_cast<uint64_t>(std::popcount(word)); });
}

#if defined(__x86_64__)
// Not in the baseline of the architecture, but in every processor since 2008.
[[gnu::target("popcnt")]] uint64_t count_ones_natively(const uint8_t* at, size_t size) {
  uint64_t sums[4] = {};
  const uint8_t* end = at + size;
  for (; end - at >= 32; at += 32) {
    for (int i = 0; i < 4; ++i) {
      sums[i] += static_cast<uint64_t>(__builtin_popcountll(load_word(at + 8 * i)));
    }
  }
  return sums[0] + sums[1] + sums[2] + sums[3] +
         count_ones_portably(at, static_cast<size_t>(end - at));
}
#endif

uint64_t count_ones(const uint8_t* at, size_t size) {
#if defined(__x86_64__)
  static const bool native = __builtin_cpu_supports("popcnt") != 0;
  if (native && size >= 32) return count_ones_natively(at, size);
#endif
  return count_ones_portably(at, size);
}

// A run of bits, both ends included; empty when first > last.
struct BitRange {
  int64_t first;
  int64_t last;

  [[nodiscard]] bool empty() const { return first > last; }
  [[nodiscard]] int64_t first_byte() const { return first >> 3; }
  [[nodiscard]] int64_t last_byte() const { return last >> 3; }
  // The bits of the first and last byte that are in the range.
  [[nodiscard]] uint8_t first_mask() const { return static_cast<uint8_t>(0xff >> (first & 7)); }
  [[nodiscard]] uint8_t last_mask() const { return static_cast<uint8_t>(0xff << (7 - (last & 7))); }
};

int64_t count_ones_in(const uint8_t* bytes, BitRange range) {
  const uint8_t* first = bytes + range.first_byte();
  const uint8_t* last = bytes + range.last_byte();
  int64_t count = static_cast<int64_t>(count_ones(first, static_cast<size_t>(last - first + 1)));
  count -= std::popcount(static_cast<uint8_t>(*first & ~range.first_mask()));
  count -= std::popcount(static_cast<uint8_t>(*last & ~range.last_mask()));
  return count;
}

// The position of the first bit in the range that equals `bit`, or -1. REQUIRES: a nonempty range.
int64_t find_bit(const uint8_t* bytes, BitRange range, bool bit) {
  uint64_t flip = bit ? 0 : ~uint64_t{0};
  int64_t at = range.first_byte();
  int64_t last = range.last_byte();
  auto position = [&](uint8_t found) { return at * 8 + std::countl_zero(found); };

  auto byte = static_cast<uint8_t>((bytes[at] ^ flip) & range.first_mask());
  if (at == last) byte &= range.last_mask();
  if (byte != 0) return position(byte);
  if (at == last) return -1;
  for (++at; last - at >= 8; at += 8) {
    uint64_t word = load_word(bytes + at) ^ flip;
    // Little-endian: the word's lowest byte comes first, but within a byte the highest bit does.
    if (word != 0) return at * 8 + std::countl_zero(__builtin_bswap64(word));
  }
  for (; at < last; ++at) {
    byte = static_cast<uint8_t>(bytes[at] ^ flip);
    if (byte != 0) return position(byte);
  }
  byte = static_cast<uint8_t>((bytes[at] ^ flip) & range.last_mask());
  return byte != 0 ? position(byte) : -1;
}

// --- Arguments ----------------------------------------------------------------------------------

// Reads "BIT" or "BYTE".
bool read_range_unit(Context& c, std::string_view word, bool* in_bits) {
  *in_bits = is_word(word, "BIT");
  if (*in_bits || is_word(word, "BYTE")) return true;
  c.error(errors::kSyntax);
  return false;
}

// Resolves a client's start and end, which count from the end if negative, for `size` bytes.
BitRange resolve_range(int64_t start, int64_t end, bool in_bits, size_t size) {
  int64_t total = static_cast<int64_t>(size) * (in_bits ? 8 : 1);
  if (start < 0) start = std::max<int64_t>(start + total, 0);
  if (end < 0) end = std::max<int64_t>(end + total, 0);
  end = std::min(end, total - 1);
  if (start > end) return {0, -1};
  return in_bits ? BitRange{start, end} : BitRange{start * 8, end * 8 + 7};
}

const uint8_t* as_bytes(std::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

// The same for BITCOUNT. If both are negative and in the wrong order, the range is empty; clamping
// would hide that.
BitRange resolve_counted_range(int64_t start, int64_t end, bool in_bits, size_t size) {
  if (start < 0 && end < 0 && start > end) return {0, -1};
  return resolve_range(start, end, in_bits, size);
}

// --- Both kinds of bitmaps ----------------------------------------------------------------------

// The bits of a key that allows_bits(), until that changes.
class Bits {
 public:
  Bits(Key& key, String::Buffer* buffer) {
    if (key.is(kSparseBitmap)) {
      sparse_.emplace(sparse::cells_in(key.entry()));
    } else {
      text_ = String(key).view(buffer);
    }
  }

  [[nodiscard]] bool is_sparse() const { return sparse_.has_value(); }
  // Of a string.
  [[nodiscard]] std::string_view text() const { return text_; }
  [[nodiscard]] size_t size() const { return sparse_ ? sparse_->size() : text_.size(); }

  [[nodiscard]] bool test(int64_t bit) const {
    if (sparse_) return sparse_->test(static_cast<uint64_t>(bit));
    const auto at = static_cast<size_t>(bit >> 3);
    return at < text_.size() && (as_bytes(text_)[at] >> (7 - (bit & 7)) & 1) != 0;
  }
  // The first block from that one on that may have ones; UINT64_MAX if there is none.
  [[nodiscard]] uint64_t next_block(uint64_t from) const {
    if (sparse_) return sparse_->next_block(from).value_or(UINT64_MAX);
    return from * kBlockBytes < text_.size() ? from : UINT64_MAX;
  }
  // Its bytes, of which zeros at the end may be left out.
  [[nodiscard]] std::string_view block(uint64_t number, bitmap::BlockBytes* room) const {
    if (!sparse_) return text_.substr(std::min(number * kBlockBytes, text_.size()), kBlockBytes);
    const bool has_ones = sparse_->decode(number, room->data());
    return {reinterpret_cast<const char*>(room->data()), has_ones ? room->size() : 0};
  }

  // The ranges of the next two lie within the size.
  [[nodiscard]] int64_t count(BitRange range) const {
    int64_t ones = 0;
    const auto add_ones = [&](BitRange part) {
      for_each_stretch(part, true, [&ones](const uint8_t* bytes, BitRange inner, int64_t) {
        ones += count_ones_in(bytes, inner);
        return true;
      });
    };
    // Whole blocks need not be decoded.
    const int64_t first = range.first / kBlockBits + 1;
    const int64_t last = range.last / kBlockBits - 1;
    if (!sparse_ || first > last) return add_ones(range), ones;
    add_ones({range.first, first * kBlockBits - 1});
    add_ones({(last + 1) * kBlockBits, range.last});
    const sparse::Span whole{static_cast<uint64_t>(first), static_cast<uint64_t>(last)};
    return ones + static_cast<int64_t>(sparse_->count(whole));
  }
  // Calls visit(position) for the bits that equal `bit`, until that returns false.
  template <class Visit>
  void for_each(BitRange range, bool bit, const Visit& visit) const {
    for_each_stretch(range, bit, [&](const uint8_t* bytes, BitRange inner, int64_t base) {
      while (!inner.empty()) {
        const int64_t found = find_bit(bytes, inner, bit);
        if (found < 0) break;
        if (!visit(base + found)) return false;
        inner.first = found + 1;
      }
      return true;
    });
  }

 private:
  // Calls visit(bytes, range in them, position of their first bit) for what may have such bits.
  template <class Visit>
  void for_each_stretch(BitRange range, bool bit, const Visit& visit) const {
    if (range.empty()) return;
    if (!sparse_) return static_cast<void>(visit(as_bytes(text_), range, 0));
    for (auto block = static_cast<uint64_t>(range.first) / kBlockBits;; ++block) {
      if (bit) block = next_block(block);
      if (block > static_cast<uint64_t>(range.last) / kBlockBits) return;
      if (!bit && sparse_->count({block, block}) == kBlockBits) continue;
      bitmap::BlockBytes plain;
      sparse_->decode(block, plain.data());
      const auto base = static_cast<int64_t>(block * kBlockBits);
      const BitRange inner{std::max<int64_t>(range.first - base, 0),
                           std::min<int64_t>(range.last - base, kBlockBits - 1)};
      if (!visit(plain.data(), inner, base)) return;
    }
  }

  std::string_view text_;
  std::optional<bitmap::SparseBitmap> sparse_;
};

void bitconvert(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.is(kSparseBitmap)) {
    if (!key.allows(Type::kString) || !bitmap::convert(key)) return;
    key.changed();
  }
  c.reply.ok();
}

// --- Single bits --------------------------------------------------------------------------------

void set_sparse_bit(Key& key, uint64_t offset, bool bit) {
  const bool was_set = bitmap::SparseBitmap(sparse::cells_in(key.entry())).test(offset);
  bitmap::BitmapWriter writer(key);
  const bool has_grown = writer.grow(offset / 8 + 1);
  if (was_set != bit) writer.flip(offset);
  if (has_grown || was_set != bit) key.changed(kSparseBitsSet);
  key.context().reply.integer(was_set);
}

void setbit(Context& c) {
  int64_t offset = 0;
  if (!read_bit_offset(c, c.args[2], 0, &offset)) return;
  auto bit = parse_int64(c.args[3]);
  if (!bit || (*bit != 0 && *bit != 1)) return c.error(kBitError);
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!prepare_bits(key)) return;
  if (key.is(kSparseBitmap)) return set_sparse_bit(key, static_cast<uint64_t>(offset), *bit == 1);

  String string(key);
  size_t old_size = string.size();
  bool existed = key.exists();
  auto at = static_cast<size_t>(offset >> 3);
  uint8_t* byte = string.edit(at + 1) + at;
  auto mask = static_cast<uint8_t>(0x80 >> (offset & 7));
  bool was_set = (*byte & mask) != 0;
  if (!existed || at >= old_size || was_set != (*bit == 1)) {
    string.will_patch(at, 1);
    *byte = static_cast<uint8_t>(*bit == 1 ? *byte | mask : *byte & ~mask);
    string.patched(at, 1);
    key.changed();
  }
  c.reply.integer(was_set);
}

void getbit(Context& c) {
  int64_t offset = 0;
  if (!read_bit_offset(c, c.args[2], 0, &offset)) return;
  Key key(c, c.args[1], Key::Use::kRead);
  if (!allows_bits(key)) return;
  String::Buffer buffer;
  c.reply.integer(Bits(key, &buffer).test(offset));
}

// --- Ranges -------------------------------------------------------------------------------------

void bitcount(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!allows_bits(key)) return;
  if (!key.exists()) return c.reply.integer(0);
  if (c.args.size() == 3 || c.args.size() > 5) return c.error(errors::kSyntax);
  int64_t start = 0;
  int64_t end = -1;
  bool in_bits = false;
  if (c.args.size() >= 4) {
    auto first = parse_int64(c.args[2]);
    auto last = parse_int64(c.args[3]);
    if (!first || !last) return c.error(errors::kNotInteger);
    start = *first;
    end = *last;
    if (c.args.size() == 5 && !read_range_unit(c, c.args[4], &in_bits)) return;
  }
  String::Buffer buffer;
  const Bits bits(key, &buffer);
  c.reply.integer(bits.count(resolve_counted_range(start, end, in_bits, bits.size())));
}

void bitpos(Context& c) {
  auto bit = parse_int64(c.args[2]);
  if (!bit) return c.error(errors::kNotInteger);
  if (*bit != 0 && *bit != 1) return c.error("ERR The bit argument must be 1 or 0.");
  Key key(c, c.args[1], Key::Use::kRead);
  if (!allows_bits(key)) return;
  if (!key.exists()) return c.reply.integer(*bit == 1 ? -1 : 0);
  if (c.args.size() > 6) return c.error(errors::kSyntax);
  int64_t start = 0;
  int64_t end = -1;
  bool in_bits = false;
  bool has_end = c.args.size() >= 5;
  if (c.args.size() >= 4) {
    auto first = parse_int64(c.args[3]);
    if (!first) return c.error(errors::kNotInteger);
    start = *first;
  }
  if (c.args.size() == 6 && !read_range_unit(c, c.args[5], &in_bits)) return;
  if (has_end) {
    auto last = parse_int64(c.args[4]);
    if (!last) return c.error(errors::kNotInteger);
    end = *last;
  }
  String::Buffer buffer;
  const Bits bits(key, &buffer);
  BitRange range = resolve_range(start, end, in_bits, bits.size());
  if (range.empty()) return c.reply.integer(-1);
  int64_t found = -1;
  bits.for_each(range, *bit == 1, [&found](int64_t position) {
    found = position;
    return false;
  });
  // Without an explicit end, the zeros that follow the string count.
  if (found < 0 && *bit == 0 && !has_end) found = static_cast<int64_t>(bits.size()) * 8;
  c.reply.integer(found);
}

struct OffsetQuery {
  int64_t start = 0;
  int64_t end = 0;
  int64_t limit = INT64_MAX;
  bool in_bits = false;
  bool bit = true;

  // False after an error.
  bool read(Context& c) {
    if (!read_integer(c, c.args[2], &start) || !read_integer(c, c.args[3], &end)) return false;
    for (size_t at = 4; at < c.args.size(); ++at) {
      if (is_word(c.args[at], "ZEROS")) {
        bit = false;
      } else if (is_word(c.args[at], "LIMIT") && at + 1 < c.args.size()) {
        if (!read_integer(c, c.args[++at], &limit)) return false;
        if (limit < 0) return c.error("ERR LIMIT can't be negative"), false;
      } else if (!read_range_unit(c, c.args[at], &in_bits)) {
        return false;
      }
    }
    return true;
  }
};

void bitrangeintarray(Context& c) {
  // A bitmap of a few bytes may have four billion zeros, and each takes 13 bytes of a reply.
  constexpr int64_t kOffsetsMax = 30'000'000;
  OffsetQuery query;
  if (!query.read(c)) return;
  Key key(c, c.args[1], Key::Use::kRead);
  if (!allows_bits(key)) return;
  String::Buffer buffer;
  const Bits bits(key, &buffer);
  BitRange range = resolve_counted_range(query.start, query.end, query.in_bits, bits.size());
  const int64_t length = range.last - range.first + 1;
  if (std::min(query.limit, length) > kOffsetsMax) {
    const int64_t ones = bits.count(range);
    if ((query.bit ? ones : length - ones) > kOffsetsMax) {
      return c.error("ERR the reply would have more than 30000000 offsets; use LIMIT");
    }
  }
  const size_t begun = c.reply.begin();
  int64_t found = 0;
  int64_t last = 0;
  const auto reply_offset = [&](int64_t position) {
    c.reply.integer(last = position);
    return ++found != query.limit;
  };
  if (query.limit != 0) bits.for_each(range, query.bit, reply_offset);
  // A page of bytes ends with a whole one.
  if (found != 0 && found == query.limit && !query.in_bits) {
    bits.for_each({last + 1, last | 7}, query.bit, reply_offset);
  }
  c.reply.finish_array(begun, static_cast<size_t>(found));
}

// --- Operations on whole strings ----------------------------------------------------------------

// With X the first source and Y the union of the others, kDiff is X without Y, kDiff1 is Y without
// X, and kAndOr is what both have. kOne has the bits that are set in exactly one source.
enum class BitOperation { kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndOr, kOne };
constexpr std::string_view kBitOperationNames[] = {"AND",  "OR",    "XOR",   "NOT",
                                                   "DIFF", "DIFF1", "ANDOR", "ONE"};
// A block stays in the cache while all sources pass over it.
constexpr size_t kBitBlockBytes = 16 * 1024;

bool sets_first_apart(BitOperation operation) {
  return operation == BitOperation::kDiff || operation == BitOperation::kDiff1 ||
         operation == BitOperation::kAndOr;
}

void combine_into(uint8_t* out, const uint8_t* with, size_t size, BitOperation operation) {
  auto each = [&](auto&& operate) {
    size_t i = 0;
    for (; i + 8 <= size; i += 8) {
      uint64_t word = operate(load_word(out + i), load_word(with + i));
      std::memcpy(out + i, &word, sizeof(word));
    }
    for (; i < size; ++i) out[i] = static_cast<uint8_t>(operate(out[i], with[i]));
  };
  switch (operation) {
    case BitOperation::kAnd:
    case BitOperation::kAndOr:
      return each([](uint64_t a, uint64_t b) { return a & b; });
    case BitOperation::kOr:
      return each([](uint64_t a, uint64_t b) { return a | b; });
    case BitOperation::kXor:
    case BitOperation::kOne:
      return each([](uint64_t a, uint64_t b) { return a ^ b; });
    case BitOperation::kNot:
      return each([](uint64_t, uint64_t b) { return ~b; });
    case BitOperation::kDiff:
      return each([](uint64_t a, uint64_t b) { return a & ~b; });
    case BitOperation::kDiff1:
      return each([](uint64_t a, uint64_t b) { return ~a & b; });
  }
}

// The bytes from `begin` on of a result, and of its sources, each continued with zeros.
struct BitBlock {
  size_t begin;
  size_t size;

  // What the source has of it, without the zeros.
  [[nodiscard]] std::string_view of(std::string_view source) const {
    return source.substr(std::min(begin, source.size()), size);
  }
};
using BitSources = std::span<const std::string_view>;

// For AND, OR, XOR and NOT.
void fold_block(uint8_t* out, BitBlock block, BitSources sources, BitOperation operation) {
  for (size_t i = 0; i < sources.size(); ++i) {
    const std::string_view given = block.of(sources[i]);
    if (i != 0 || operation == BitOperation::kNot) {
      combine_into(out, as_bytes(given), given.size(), operation);
    } else if (!given.empty()) {
      std::memcpy(out, given.data(), given.size());
    }
    // Zeros matter only for the first source and for AND.
    if (i == 0 || operation == BitOperation::kAnd) {
      std::memset(out + given.size(), 0, block.size - given.size());
    }
  }
}

void combine_first_with_others(uint8_t* out, BitBlock block, BitSources sources,
                               BitOperation operation) {
  uint8_t others[kBitBlockBytes];
  fold_block(out, block, sources.first(1), BitOperation::kOr);
  fold_block(others, block, sources.subspan(1), BitOperation::kOr);
  combine_into(out, others, block.size, operation);
}

void keep_single_bits(uint8_t* out, BitBlock block, BitSources sources) {
  uint8_t seen[kBitBlockBytes];
  std::memset(seen, 0, block.size);
  std::memset(out, 0, block.size);
  for (const std::string_view source : sources) {
    const std::string_view given = block.of(source);
    const uint8_t* bits = as_bytes(given);
    for (size_t i = 0; i < given.size(); ++i) {
      out[i] = static_cast<uint8_t>((out[i] & ~bits[i]) | (bits[i] & ~seen[i]));
      seen[i] |= bits[i];
    }
  }
}

// Writes the combination of all sources, each continued with zeros to `size` bytes.
void combine(uint8_t* out, size_t size, BitSources sources, BitOperation operation) {
  for (size_t begin = 0; begin < size; begin += kBitBlockBytes) {
    const BitBlock block{begin, std::min(kBitBlockBytes, size - begin)};
    if (operation == BitOperation::kOne) {
      keep_single_bits(out + begin, block, sources);
    } else if (sets_first_apart(operation)) {
      combine_first_with_others(out + begin, block, sources, operation);
    } else {
      fold_block(out + begin, block, sources, operation);
    }
  }
}

// Replaces the key's value by a new entry, which has no deadline.
void put_result(Key& key, Entry* fresh) {
  bool had_deadline = key.exists() && key.entry()->has_deadline();
  bool is_new = !key.exists();
  key.put(fresh);
  if (!key.records()) return;
  key.record({.kind = EffectKind::kString, .element = fresh->text(), .is_new = is_new});
  if (had_deadline) key.record(EffectKind::kDeadline, {}, {}, -1);
}

bool read_operation(std::string_view word, BitOperation* operation) {
  for (size_t i = 0; i < std::size(kBitOperationNames); ++i) {
    if (!is_word(word, kBitOperationNames[i])) continue;
    *operation = static_cast<BitOperation>(i);
    return true;
  }
  return false;
}

void store_as_string(Key& key, size_t size, std::span<const Bits> sources, BitOperation operation) {
  std::vector<std::string_view> texts;
  for (const Bits& source : sources) texts.push_back(source.text());
  Entry* fresh = Entry::make(Type::kString, Encoding::kRawEdited, key.db(), key.name(), false,
                             varint_bytes(size) + size);
  combine(write_varint(fresh->value(), size), size, texts, operation);
  put_result(key, fresh);
  key.changed();
}

// Only NOT looks at blocks in which no source has ones.
void store_as_sparse(Key& key, size_t size, std::span<const Bits> sources, BitOperation operation) {
  // combine() inverts only the bytes that it is given.
  static constexpr char kZeros[kBlockBytes] = {};
  const bool inverts = operation == BitOperation::kNot;
  bitmap::BitmapBuilder builder(size);
  std::vector<bitmap::BlockBytes> rooms(sources.size());
  std::vector<std::string_view> blocks(sources.size());
  std::vector<uint64_t> next(sources.size());
  for (size_t i = 0; i < sources.size(); ++i) next[i] = sources[i].next_block(0);
  for (uint64_t block = 0;; ++block) {
    if (!inverts) block = std::ranges::min(next);
    if (block > (size - 1) / kBlockBytes) break;
    for (size_t i = 0; i < sources.size(); ++i) {
      blocks[i] = {kZeros, inverts ? kBlockBytes : 0};
      if (next[i] != block) continue;
      blocks[i] = sources[i].block(block, &rooms[i]);
      next[i] = sources[i].next_block(block + 1);
    }
    bitmap::BlockBytes plain{};
    const size_t bytes = std::min<size_t>(kBlockBytes, size - block * kBlockBytes);
    combine(plain.data(), bytes, blocks, operation);
    builder.set_block(block, plain);
  }
  builder.store(key);
  key.changed({"set", kBitmapEvent});
}

void combine_keys(Context& c, bool is_sparse) {
  BitOperation operation;
  if (!read_operation(c.args[1], &operation)) return c.error(errors::kSyntax);
  if (operation == BitOperation::kNot && c.args.size() != 4) {
    return c.error("ERR BITOP NOT must be called with a single source key.");
  }
  if (sets_first_apart(operation) && c.args.size() < 5) {
    return c.error("ERR BITOP " + to_upper(c.args[1]) +
                   " must be called with at least two source keys.");
  }
  Args names = c.args.subspan(3);
  std::vector<String::Buffer> buffers(names.size());
  std::vector<Bits> sources;
  sources.reserve(names.size());
  size_t size = 0;
  for (size_t i = 0; i < names.size(); ++i) {
    Key source(c, names[i], Key::Use::kRead);
    if (!allows_bits(source)) return;
    size = std::max(size, sources.emplace_back(source, &buffers[i]).size());
    is_sparse |= sources.back().is_sparse();
  }
  Key destination(c, c.args[2], Key::Use::kWrite);
  if (size != 0 && is_sparse) {
    if (!may_create(c, kSparseBitmap)) return;
    store_as_sparse(destination, size, sources, operation);
  } else if (size != 0) {
    store_as_string(destination, size, sources, operation);
  } else if (destination.exists()) {
    destination.erase();
    destination.changed();
  }
  c.reply.integer(static_cast<int64_t>(size));
}

void bitop(Context& c) {
  combine_keys(c, c.limits.makes_sparse_bitmaps != 0);
}

void bitroarop(Context& c) {
  combine_keys(c, /*is_sparse=*/true);
}

constexpr KeyRange kFirstKey{1, 1, 1};
constexpr auto kGroup = CommandGroup::kBitmap;

const CommandSpec kRows[] = {
    {"SETBIT", 4, kWrite | kDenyOom, kFirstKey, kGroup, "2.2.0", "O(1)",
     "Sets or clears one bit of a string value and returns what it was.", "key offset value",
     setbit},
    {"GETBIT", 3, kReadonly | kFast, kFirstKey, kGroup, "2.2.0", "O(1)",
     "Returns one bit of a string value.", "key offset", getbit},
    {"BITCOUNT", -2, kReadonly, kFirstKey, kGroup, "2.6.0", "O(N) with N the bytes looked at",
     "Counts the set bits of a string value or of a part of it.", "key [start end [BYTE | BIT]]",
     bitcount},
    {"BITPOS", -3, kReadonly, kFirstKey, kGroup, "2.8.7", "O(N) with N the bytes looked at",
     "Finds the first set or clear bit of a string value or of a part of it.",
     "key bit [start [end [BYTE | BIT]]]", bitpos},
    {"BITOP",
     -4,
     kWrite | kDenyOom,
     {2, -1, 1},
     kGroup,
     "2.6.0",
     "O(N) with N the bytes of the longest source",
     "Combines string values bit by bit and stores the result.",
     "(AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE) destkey key [key ...]",
     bitop},
    {"BITFIELD", -2, kWrite | kDenyOom, kFirstKey, kGroup, "3.2.0", "O(1) for each operation",
     "Reads, sets and increments integers of any width inside a string value.",
     "key [GET encoding offset | [OVERFLOW WRAP | SAT | FAIL] SET encoding offset value | "
     "INCRBY encoding offset increment ...]",
     bitfield},
    {"BITFIELD_RO", -2, kReadonly | kFast, kFirstKey, kGroup, "6.0.0", "O(1) for each operation",
     "Reads integers of any width inside a string value.",
     "key [GET encoding offset [GET encoding offset ...]]", bitfield_ro},
    {"BITRANGEINTARRAY", -4, kReadonly, kFirstKey, kGroup, "8.12.0",
     "O(N) with N the bytes looked at", "Returns the offsets of the set or clear bits in a range.",
     "key start end [BYTE | BIT] [LIMIT count] [ZEROS]", bitrangeintarray},
    // Redis sends these two to its replicas.
    {"BITCONVERT", 2, kWrite | kDenyOom | kNoScript, kFirstKey, kGroup, "8.12.0",
     "O(N) with N the bytes of the string", "Turns a string into a sparse bitmap.", "key",
     bitconvert},
    {"BITROAROP",
     -4,
     kWrite | kDenyOom | kNoScript,
     {2, -1, 1},
     kGroup,
     "8.12.0",
     "O(N) with N the bytes of the longest source",
     "Combines bitmaps bit by bit and stores the result as a sparse bitmap.",
     "(AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE) destkey key [key ...]",
     bitroarop},
};

}  // namespace

bool prepare_bits(Key& key) {
  if (key.is(kSparseBitmap)) return true;
  if (!key.allows(Type::kString)) return false;
  if (key.context().limits.makes_sparse_bitmaps == 0) [[likely]]
    return true;
  const bool existed = key.exists();
  if (!bitmap::convert(key)) return false;
  // The write may change no bit. Redis' event for this is of a class that no setting here names.
  if (existed) key.changed({"type_changed", KeyEventClass{}});
  return true;
}

bool read_bit_offset(Context& c, std::string_view text, int multiple, int64_t* offset) {
  bool counted = multiple > 0 && !text.empty() && text[0] == '#';
  auto parsed = parse_int64(counted ? text.substr(1) : text);
  bool good = parsed.has_value() &&
              !__builtin_mul_overflow(*parsed, counted ? multiple : 1, offset) && *offset >= 0 &&
              (*offset >> 3) < c.limits.bulk_bytes_max;
  if (!good) c.error(kBitOffsetError);
  return good;
}

const std::span<const CommandSpec> kBitmapCommands{kRows};

}  // namespace dyno
