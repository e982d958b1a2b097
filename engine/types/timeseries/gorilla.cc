// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/gorilla.h"

namespace dyno::timeseries {
namespace {

// By the number of ones in front.
constexpr int kStepBits[] = {0, 5, 8, 11, 15, 32, 64};
constexpr int kOnesMax = 6;

bool holds_step(int64_t change, int bits) {
  if (bits == 0 || bits == 64) return bits == 64 || change == 0;
  return change >> (bits - 1) == change >> 63;
}

class BitReader {
 public:
  explicit BitReader(std::string_view bytes) : bytes_(bytes) {}

  [[nodiscard]] bool has_failed() const { return at_ > 8 * bytes_.size(); }
  uint64_t take(int size) {
    uint64_t bits = 0;
    for (int got = 0; got < size;) {
      const int offset = static_cast<int>(at_ % 8);
      const int some = std::min(8 - offset, size - got);
      const uint64_t byte = at_ / 8 < bytes_.size() ? static_cast<uint8_t>(bytes_[at_ / 8]) : 0;
      bits |= (byte >> offset & ((1U << some) - 1)) << got;
      got += some;
      at_ += static_cast<size_t>(some);
    }
    return bits;
  }

 private:
  std::string_view bytes_;
  size_t at_ = 0;
};

}  // namespace

void GorillaChunk::put_bits(uint64_t bits, int size) {
  while (8 * bytes.size() < bit_count + static_cast<uint64_t>(size)) bytes.append(8, '\0');
  while (size > 0) {
    const int offset = static_cast<int>(bit_count % 8);
    const int some = std::min(8 - offset, size);
    char& byte = bytes[bit_count / 8];
    byte = static_cast<char>(static_cast<uint8_t>(byte) | (bits & ((1U << some) - 1)) << offset);
    bits >>= some;
    size -= some;
    bit_count += static_cast<uint64_t>(some);
  }
}

void GorillaChunk::put_value(uint64_t difference) {
  constexpr int kWindowBits = 11;
  put_bits(difference != 0 ? 1 : 0, 1);
  if (difference == 0) return;
  const int before = std::min(std::countl_zero(difference), 31);
  const int behind = std::countr_zero(difference);
  const bool moves =
      before < leading || behind < trailing || before + behind >= leading + trailing + kWindowBits;
  put_bits(moves ? 1 : 0, 1);
  if (moves) {
    leading = before;
    trailing = behind;
    put_bits(static_cast<uint64_t>(leading), 5);
    put_bits(static_cast<uint64_t>(63 - leading - trailing), 6);
  }
  put_bits(difference >> trailing, 64 - leading - trailing);
}

void GorillaChunk::add(Sample sample) {
  if (count++ == 0) return void(first = last = sample);
  const int64_t change = sample.time - last.time - step;
  int ones = 0;
  while (!holds_step(change, kStepBits[ones])) ++ones;
  put_bits((1U << ones) - 1, std::min(ones + 1, kOnesMax));
  put_bits(static_cast<uint64_t>(change), kStepBits[ones]);
  put_value(sample.bits() ^ last.bits());
  step = sample.time - last.time;
  last = sample;
}

bool read_gorilla(std::string_view bytes, Sample first, uint64_t count,
                  const std::function<bool(Sample)>& visit) {
  if (count != 0 && !visit(first)) return false;
  BitReader in(bytes);
  auto time = static_cast<uint64_t>(first.time);
  uint64_t value = first.bits();
  uint64_t step = 0;
  int size = 0;
  int trailing = 32;
  for (; count > 1; --count) {
    int ones = 0;
    while (ones < kOnesMax && in.take(1) != 0) ++ones;
    if (const int unused = 64 - kStepBits[ones]; ones != 0) {
      step += static_cast<uint64_t>(static_cast<int64_t>(in.take(64 - unused) << unused) >> unused);
    }
    time += step;
    if (in.take(1) != 0) {
      if (in.take(1) != 0) {
        const auto leading = static_cast<int>(in.take(5));
        size = static_cast<int>(in.take(6)) + 1;
        trailing = 64 - leading - size;
        if (trailing < 0) return false;
      }
      value ^= in.take(size) << trailing;
    }
    if (in.has_failed() || !visit({static_cast<Time>(time), std::bit_cast<double>(value)})) {
      return false;
    }
  }
  return true;
}

}  // namespace dyno::timeseries
