// SPDX-License-Identifier: Apache-2.0
#include "engine/types/string/sketch.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <utility>

#include "engine/base/short_word.h"
#include "engine/types/murmur.h"
#include "protocol/number.h"

namespace dyno::sketch {
namespace {

constexpr std::string_view kMagic = "HYLL";
constexpr size_t kEncodingOffset = 4;
constexpr uint8_t kDense = 0;
constexpr uint8_t kSparse = 1;

constexpr int kIndexBits = 14;
constexpr int kRankMax = 64 - kIndexBits + 1;
constexpr uint64_t kHashSeed = 0xadc83b19;

constexpr uint32_t kShortZerosMax = 64;
constexpr uint32_t kValueRunMax = 4;
constexpr uint8_t kSparseValueMax = 32;
// A changed opcode can only join with its neighbours: this many opcodes from the one before it.
constexpr int kJoinReach = 5;

uint64_t load_word(const uint8_t* at, size_t size = 8) {
  uint64_t word = 0;
  std::memcpy(&word, at, size);
  return word;
}

const uint8_t* begin_of(std::string_view sketch) {
  return reinterpret_cast<const uint8_t*>(sketch.data()) + kHeaderBytes;
}
const uint8_t* end_of(std::string_view sketch) {
  return reinterpret_cast<const uint8_t*>(sketch.data()) + sketch.size();
}

// --- Opcodes ------------------------------------------------------------------------------------

struct Opcode {
  uint32_t run;
  uint8_t value;  // 0 for the two opcodes of zeros.
  uint8_t bytes;
};

// False when the opcode does not end before `end`.
[[gnu::always_inline]] constexpr bool read_opcode(const uint8_t* at, const uint8_t* end,
                                                  Opcode* opcode) {
  if (at >= end) return false;
  if ((*at & 0x80) != 0) {
    *opcode = {(*at & 3u) + 1, static_cast<uint8_t>(((*at >> 2) & 31) + 1), 1};
  } else if ((*at & 0x40) == 0) {
    *opcode = {(*at & 63u) + 1, 0, 1};
  } else {
    if (end - at < 2) return false;
    *opcode = {((*at & 63u) << 8 | at[1]) + 1, 0, 2};
  }
  return true;
}

uint8_t* write_zeros(uint8_t* at, uint32_t run) {
  if (run > kShortZerosMax) {
    *at++ = static_cast<uint8_t>(0x40 | ((run - 1) >> 8));
    *at++ = static_cast<uint8_t>(run - 1);
  } else if (run > 0) {
    *at++ = static_cast<uint8_t>(run - 1);
  }
  return at;
}

uint8_t* write_value(uint8_t* at, uint8_t value, uint32_t run) {
  if (run > 0) *at++ = static_cast<uint8_t>(0x80 | (value - 1) << 2 | (run - 1));
  return at;
}

// Reads opcodes byte by byte without a branch, since no processor can predict which have two.
class ByteWalk {
 public:
  explicit ByteWalk(Cursor from) : at_(from) {}

  [[nodiscard]] size_t offset() const { return at_.offset; }
  [[nodiscard]] uint32_t first() const { return at_.first; }
  // REQUIRES: offset() is within the sketch.
  void step(std::string_view sketch) {
    const auto byte = static_cast<uint8_t>(sketch[at_.offset++]);
    at_.first += kRuns[in_opcode_ | byte];
    in_opcode_ = kBeginsTwo[byte] & ~in_opcode_;
  }
  // The opcode that the next byte belongs to.
  [[nodiscard]] Cursor opcode(std::string_view sketch) const {
    if (in_opcode_ == 0) return at_;
    return {at_.offset - 1, at_.first - kRuns[static_cast<uint8_t>(sketch[at_.offset - 1])]};
  }

 private:
  static constexpr uint32_t kSecond = 256;  // Added to the second byte of an opcode.
  static constexpr auto kBeginsTwo = [] {
    std::array<uint32_t, kSecond> all{};
    std::fill(all.begin() + 0x40, all.begin() + 0x80, kSecond);
    return all;
  }();
  static constexpr auto kRuns = [] {
    std::array<uint32_t, size_t{2} * kSecond> all{};
    for (uint32_t byte = 0; byte < kSecond; ++byte) {
      const std::array<uint8_t, 2> bytes{static_cast<uint8_t>(byte), 0};
      Opcode opcode{};
      (void)read_opcode(bytes.data(), bytes.data() + bytes.size(), &opcode);
      all[byte] = opcode.run;
      all[kSecond + byte] = byte;
    }
    return all;
  }();

  Cursor at_;
  uint32_t in_opcode_ = 0;  // 0 or kSecond.
};

// Moves `at` to the opcode that covers the register, and `before` to the one before that, unless
// that is `at` already. False if the opcodes end earlier.
bool seek(std::string_view sketch, uint32_t index, Cursor* at, Cursor* before, Opcode* opcode) {
  constexpr size_t kStride = 8;
  // It stays a stride behind, so that the loop below passes the opcode before.
  ByteWalk behind(*at);
  for (ByteWalk walk = behind; walk.offset() + kStride <= sketch.size();) {
    const ByteWalk began = walk;
    for (size_t i = 0; i < kStride; ++i) walk.step(sketch);
    if (walk.first() > index) break;
    behind = began;
  }
  const auto* bytes = reinterpret_cast<const uint8_t*>(sketch.data());
  for (*at = behind.opcode(sketch); read_opcode(bytes + at->offset, end_of(sketch), opcode);) {
    if (index < at->first + opcode->run) return true;
    *before = std::exchange(*at, {at->offset + opcode->bytes, at->first + opcode->run});
  }
  return false;
}

// Calls visit(value, first register, run) for each opcode; false when they do not cover exactly the
// registers that there are.
template <class Visit>
bool for_each_run(std::string_view sketch, Visit&& visit) {
  const uint8_t* at = begin_of(sketch);
  const uint8_t* end = end_of(sketch);
  uint32_t first = 0;
  Opcode opcode;
  while (at < end) {
    if (!read_opcode(at, end, &opcode) || opcode.run > kRegisterCount - first) return false;
    visit(opcode.value, first, opcode.run);
    first += opcode.run;
    at += opcode.bytes;
  }
  return first == kRegisterCount;
}

// Joins neighbouring opcodes of the same value, looking at a few from `at` on.
void join_values(std::string* sketch, size_t at) {
  auto* bytes = reinterpret_cast<uint8_t*>(sketch->data());
  Opcode opcode;
  Opcode following;
  for (int looks = 0; looks < kJoinReach; ++looks) {
    const uint8_t* end = bytes + sketch->size();
    if (!read_opcode(bytes + at, end, &opcode)) return;
    if (opcode.value != 0 && read_opcode(bytes + at + 1, end, &following) &&
        following.value == opcode.value && opcode.run + following.run <= kValueRunMax) {
      write_value(bytes + at, opcode.value, opcode.run + following.run);
      sketch->erase(at + 1, 1);
    } else {
      at += opcode.bytes;
    }
  }
}

Raised raise_dense(uint8_t* sketch, Place place) {
  if (dense_register(sketch, place.index) >= place.rank) return Raised::kNo;
  set_dense_register(sketch, place.index, place.rank);
  set_stale(sketch);
  return Raised::kYes;
}

Raised raise_sparse(std::string* sketch, Place place, size_t sparse_bytes_max, Cursor* before) {
  auto grow_dense = [&] {
    if (!make_dense(sketch)) return Raised::kDamaged;
    return raise_dense(reinterpret_cast<uint8_t*>(sketch->data()), place);
  };
  if (place.rank > kSparseValueMax) return grow_dense();

  // The opcode that covers the register, and where the one before it is.
  auto* bytes = reinterpret_cast<uint8_t*>(sketch->data());
  const uint8_t* end = bytes + sketch->size();
  Opcode opcode;
  if (!read_opcode(bytes + before->offset, end, &opcode)) return Raised::kDamaged;
  if (place.index < before->first + opcode.run) *before = {};
  Cursor found = *before;
  if (!seek(*sketch, place.index, &found, before, &opcode)) return Raised::kDamaged;
  const auto [at, first] = found;
  if (opcode.value >= place.rank) return Raised::kNo;

  // What takes its place: the registers before, the register, the registers behind.
  uint32_t run_before = place.index - first;
  uint32_t run_behind = opcode.run - run_before - 1;
  uint8_t fresh[5];
  uint8_t* fresh_end = fresh;
  if (opcode.value == 0) {
    fresh_end = write_zeros(fresh_end, run_before);
    fresh_end = write_value(fresh_end, place.rank, 1);
    fresh_end = write_zeros(fresh_end, run_behind);
  } else {
    fresh_end = write_value(fresh_end, opcode.value, run_before);
    fresh_end = write_value(fresh_end, place.rank, 1);
    fresh_end = write_value(fresh_end, opcode.value, run_behind);
  }
  auto fresh_bytes = static_cast<size_t>(fresh_end - fresh);
  if (fresh_bytes > opcode.bytes &&
      sketch->size() + fresh_bytes - opcode.bytes > sparse_bytes_max) {
    return grow_dense();
  }
  sketch->replace(at, opcode.bytes, reinterpret_cast<const char*>(fresh), fresh_bytes);
  join_values(sketch, before->offset);
  set_stale(reinterpret_cast<uint8_t*>(sketch->data()));
  return Raised::kYes;
}

// --- Estimation ---------------------------------------------------------------------------------
//
// Estimates from a histogram of the registers' values, after Ertl, "New cardinality estimation
// algorithms for HyperLogLog sketches", 2017, which needs no correction tables and is accurate for
// small and large counts alike.

using Histogram = std::array<uint32_t, 64>;

double sigma(double x) {
  if (x == 1) return std::numeric_limits<double>::infinity();
  double sum = x;
  double weight = 1;
  for (double before = -1; before != sum;) {
    before = sum;
    x *= x;
    sum += x * weight;
    weight += weight;
  }
  return sum;
}

double tau(double x) {
  if (x == 0 || x == 1) return 0;
  double sum = 1 - x;
  double weight = 1;
  for (double before = -1; before != sum;) {
    before = sum;
    x = std::sqrt(x);
    weight *= 0.5;
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

uint64_t estimate_from(const Histogram& histogram) {
  constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
  constexpr double kCount = kRegisterCount;
  double z = kCount * tau((kCount - histogram[kRankMax]) / kCount);
  for (int rank = kRankMax - 1; rank >= 1; --rank) {
    z = (z + histogram[static_cast<size_t>(rank)]) * 0.5;
  }
  z += kCount * sigma(histogram[0] / kCount);
  const double estimate = kAlpha * kCount * kCount / z;
  // Registers that no elements give may lead beyond. The result is then that of Redis on x86.
  return estimate < 0x1p63 ? static_cast<uint64_t>(std::llround(estimate)) : uint64_t{1} << 63;
}

// Calls visit(index, value) for all registers: eight of them are six bytes.
template <class Visit>
void for_each_dense(const uint8_t* sketch, Visit&& visit) {
  const uint8_t* at = sketch + kHeaderBytes;
  for (uint32_t index = 0; index < kRegisterCount; index += 8, at += 6) {
    uint64_t eight = load_short_word<6>(at);
    for (uint32_t i = 0; i < 8; ++i)
      visit(index + i, static_cast<uint8_t>((eight >> (6 * i)) & 63));
  }
}

// Two words of eight registers each, for the processor's vector instructions.
using WordPair = uint64_t __attribute__((vector_size(16)));
constexpr uint32_t kPairRegisters = 16;

// The registers from `index` on, in the lowest 48 bits of each word.
WordPair load_pair(std::string_view dense, uint32_t index) {
  // Each load begins two bytes early, since the last one would end behind the sketch.
  const uint8_t* at = begin_of(dense) + size_t{index} * 6 / 8 - 2;
  return WordPair{load_word(at), load_word(at + 6)} >> 16;
}

// Gives each of the registers a byte.
WordPair spread(WordPair pair) {
  pair = (pair & 0x0000'0000'00ff'ffff) | (pair << 8 & 0x00ff'ffff'0000'0000);
  pair = (pair & 0x0000'0fff'0000'0fff) | (pair << 4 & 0x0fff'0000'0fff'0000);
  return (pair & 0x003f'003f'003f'003f) | (pair << 2 & 0x3f00'3f00'3f00'3f00);
}

bool has_only_ranks(std::string_view dense) {
  // A number of six bits is larger if it has the upper two and one of the next two.
  static_assert(kRankMax == 0b110011);
  constexpr uint64_t kTopBits = 0x8208'2082'0820;
  WordPair too_high{};
  for (uint32_t index = 0; index < kRegisterCount; index += kPairRegisters) {
    const WordPair pair = load_pair(dense, index);
    too_high |= pair & pair << 1 & (pair << 2 | pair << 3);
  }
  return ((too_high[0] | too_high[1]) & kTopBits) == 0;
}

void merge_dense(Registers* registers, std::string_view dense) {
  using Bytes = uint8_t __attribute__((vector_size(kPairRegisters)));
  for (uint32_t index = 0; index < kRegisterCount; index += kPairRegisters) {
    const auto theirs = std::bit_cast<Bytes>(spread(load_pair(dense, index)));
    Bytes ours;
    std::memcpy(&ours, &(*registers)[index], sizeof(ours));
    ours = ours > theirs ? ours : theirs;
    std::memcpy(&(*registers)[index], &ours, sizeof(ours));
  }
}

// The bytes of a dense sketch that hold the register.
struct ByteRange {
  size_t offset;
  size_t size;
};
ByteRange dense_register_bytes(uint32_t index) {
  size_t bit = size_t{index} * 6;
  return {kHeaderBytes + bit / 8, bit % 8 > 2 ? size_t{2} : size_t{1}};
}

}  // namespace

Place place_of(std::string_view element) {
  uint64_t hash = murmur(element, kHashSeed);
  // The extra bit at the end stops the search for the first set bit.
  uint64_t rest = (hash >> kIndexBits) | (uint64_t{1} << (64 - kIndexBits));
  return {static_cast<uint32_t>(hash & (kRegisterCount - 1)),
          static_cast<uint8_t>(std::countr_zero(rest) + 1)};
}

bool is_sketch(std::string_view bytes) {
  if (bytes.size() < kHeaderBytes || bytes.substr(0, kMagic.size()) != kMagic) return false;
  auto encoding = static_cast<uint8_t>(bytes[kEncodingOffset]);
  return encoding == kSparse || (encoding == kDense && bytes.size() == kDenseBytes);
}

bool is_dense(std::string_view sketch) {
  return static_cast<uint8_t>(sketch[kEncodingOffset]) == kDense;
}

std::string empty() {
  std::string sketch(kHeaderBytes + 2, '\0');
  kMagic.copy(sketch.data(), kMagic.size());
  sketch[kEncodingOffset] = kSparse;
  write_zeros(reinterpret_cast<uint8_t*>(sketch.data()) + kHeaderBytes, kRegisterCount);
  return sketch;
}

std::optional<uint64_t> known_count(std::string_view sketch) {
  auto* bytes = reinterpret_cast<const uint8_t*>(sketch.data());
  if ((bytes[kStaleOffset] & 0x80) != 0) return std::nullopt;
  return load_word(bytes + kCountOffset);
}

void set_count(uint8_t* sketch, uint64_t count) {
  std::memcpy(sketch + kCountOffset, &count, kCountBytes);
}

std::optional<uint64_t> estimate(std::string_view sketch) {
  Histogram histogram{};
  if (is_dense(sketch)) {
    // Several histograms, so that equal neighbours need not wait for each other's increment.
    std::array<Histogram, 4> parts{};
    for_each_dense(reinterpret_cast<const uint8_t*>(sketch.data()),
                   [&](uint32_t index, uint8_t value) { ++parts[index % 4][value]; });
    for (size_t i = 0; i < histogram.size(); ++i) {
      for (const Histogram& part : parts) histogram[i] += part[i];
    }
  } else if (!for_each_run(
                 sketch, [&](uint8_t value, uint32_t, uint32_t run) { histogram[value] += run; })) {
    return std::nullopt;
  }
  return estimate_from(histogram);
}

uint64_t estimate(const Registers& registers) {
  Histogram histogram{};
  for (uint8_t value : registers) ++histogram[value & 63];
  return estimate_from(histogram);
}

bool is_intact(std::string_view sketch) {
  static_assert(kSparseValueMax <= kRankMax);
  if (is_dense(sketch)) return has_only_ranks(sketch);
  Cursor last;
  Cursor before;
  Opcode opcode;
  return seek(sketch, kRegisterCount - 1, &last, &before, &opcode) &&
         last.first + opcode.run == kRegisterCount && last.offset + opcode.bytes == sketch.size();
}

bool merge_into(Registers* registers, std::string_view sketch) {
  if (is_dense(sketch)) {
    merge_dense(registers, sketch);
    return true;
  }
  return for_each_run(sketch, [&](uint8_t value, uint32_t first, uint32_t run) {
    for (uint32_t i = first; value != 0 && i < first + run; ++i) {
      (*registers)[i] = std::max((*registers)[i], value);
    }
  });
}

uint8_t dense_register(const uint8_t* sketch, uint32_t index) {
  ByteRange range = dense_register_bytes(index);
  uint64_t word = load_word(sketch + range.offset, range.size);
  return static_cast<uint8_t>((word >> (index * 6 % 8)) & 63);
}

void set_dense_register(uint8_t* sketch, uint32_t index, uint8_t value) {
  ByteRange range = dense_register_bytes(index);
  uint64_t word = load_word(sketch + range.offset, range.size);
  uint32_t shift = index * 6 % 8;
  word = (word & ~(uint64_t{63} << shift)) | (uint64_t{value} << shift);
  std::memcpy(sketch + range.offset, &word, range.size);
}

Raised raise(std::string* sketch, Place place, size_t sparse_bytes_max, Cursor* cursor) {
  if (is_dense(*sketch)) return raise_dense(reinterpret_cast<uint8_t*>(sketch->data()), place);
  Cursor start;
  return raise_sparse(sketch, place, sparse_bytes_max, cursor != nullptr ? cursor : &start);
}

bool make_dense(std::string* sketch) {
  if (is_dense(*sketch)) return true;
  std::string dense(kDenseBytes, '\0');
  sketch->copy(dense.data(), kHeaderBytes);
  dense[kEncodingOffset] = kDense;
  auto* bytes = reinterpret_cast<uint8_t*>(dense.data());
  bool whole = for_each_run(*sketch, [&](uint8_t value, uint32_t first, uint32_t run) {
    for (uint32_t i = 0; value != 0 && i < run; ++i) set_dense_register(bytes, first + i, value);
  });
  if (whole) *sketch = std::move(dense);
  return whole;
}

std::string describe_sparse(std::string_view sketch) {
  std::string text;
  const uint8_t* at = begin_of(sketch);
  Opcode opcode;
  for (; read_opcode(at, end_of(sketch), &opcode); at += opcode.bytes) {
    if (!text.empty()) text += ' ';
    if (opcode.value != 0) {
      append_int64(text.append("v:"), opcode.value);
      append_int64(text.append(","), opcode.run);
    } else {
      append_int64(text.append(opcode.bytes == 2 ? "Z:" : "z:"), opcode.run);
    }
  }
  return text;
}

}  // namespace dyno::sketch
