// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/chunk.h"

#include <cmath>
#include <optional>

#include "engine/types/byte_reader.h"

namespace dyno::timeseries {
namespace {

constexpr double kPowersOfTen[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9};
// The scale that stands for the bits of a double.
constexpr uint8_t kScaleOfBits = std::size(kPowersOfTen);
// Below this, rounding a product finds the digits if there are any.
constexpr double kDigitsMax = 1e15;

constexpr uint8_t kTagTwoBytes = 0x80;
constexpr uint8_t kTagJitter = 0xc0;
constexpr uint8_t kTagWide = 0xe0;
constexpr uint8_t kTagScale = 0xe1;

std::optional<int64_t> digits_at(Sample sample, uint8_t scale) {
  const double scaled = sample.value * kPowersOfTen[scale];
  if (!(std::fabs(scaled) < kDigitsMax)) return std::nullopt;
  const auto digits = static_cast<int64_t>(scaled + std::copysign(0.5, scaled));
  const double back = static_cast<double>(digits) / kPowersOfTen[scale];
  return std::bit_cast<uint64_t>(back) == sample.bits() ? std::optional(digits) : std::nullopt;
}

uint8_t least_scale(Sample sample) {
  uint8_t most = kScaleOfBits - 1;
  while (most > 0 && std::fabs(sample.value) * kPowersOfTen[most] >= kDigitsMax) --most;
  if (!digits_at(sample, most)) return kScaleOfBits;
  uint8_t scale = 0;
  while (!digits_at(sample, scale)) ++scale;
  return scale;
}

bool fits_bits(int64_t number, int bits) {
  return number >= -(int64_t{1} << (bits - 1)) && number < int64_t{1} << (bits - 1);
}

uint64_t sign_extended(uint64_t number, int bits) {
  return static_cast<uint64_t>(static_cast<int64_t>(number << (64 - bits)) >> (64 - bits));
}

int64_t wrapping_difference(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) - static_cast<uint64_t>(b));
}

uint64_t take_signed(ByteReader& in) {
  return static_cast<uint64_t>(unzigzag(in.varint()));
}

}  // namespace

size_t ChunkEncoder::add(Sample sample, char* out) {
  uint8_t scale = scale_;
  std::optional<int64_t> decimal = scale == kScaleOfBits ? std::nullopt : digits_at(sample, scale);
  if (!decimal) {
    scale = least_scale(sample);
    if (scale != kScaleOfBits) decimal = digits_at(sample, scale);
  }
  const int64_t digits = decimal.value_or(std::bit_cast<int64_t>(sample.value));
  const int64_t change = wrapping_difference(digits, digits_);
  const int64_t jitter = sample.time - time_ - step_;
  auto* const begin = reinterpret_cast<uint8_t*>(out);
  uint8_t* at = begin;
  if (scale != scale_) {
    *at++ = kTagScale;
    at = write_varint(at, zigzag(jitter));
    *at++ = scale;
    at = write_varint(at, zigzag(digits));
  } else if (jitter == 0 && fits_bits(change, 7)) {
    *at++ = static_cast<uint8_t>(change & 0x7f);
  } else if (jitter == 0 && fits_bits(change, 14)) {
    *at++ = static_cast<uint8_t>(kTagTwoBytes | (change >> 8 & 0x3f));
    *at++ = static_cast<uint8_t>(change);
  } else if (fits_bits(jitter, 5)) {
    *at++ = static_cast<uint8_t>(kTagJitter | (jitter & 0x1f));
    at = write_varint(at, zigzag(change));
  } else {
    *at++ = kTagWide;
    at = write_varint(write_varint(at, zigzag(jitter)), zigzag(change));
  }
  step_ = sample.time - time_;
  time_ = sample.time;
  digits_ = digits;
  scale_ = scale;
  return static_cast<size_t>(at - begin);
}

std::string encode_chunk(std::span<const Sample> samples) {
  ChunkEncoder encoder(samples.front().time);
  std::string bytes;
  char one[ChunkEncoder::kSampleBytesMax];
  for (const Sample sample : samples) bytes.append(one, encoder.add(sample, one));
  return bytes;
}

std::span<Sample> decode_chunk(std::string_view bytes, Time first, Block* block) {
  auto time = static_cast<uint64_t>(first);
  uint64_t step = 0;
  uint64_t digits = 0;
  uint8_t scale = 0;
  Sample* out = block->data();
  const char* const end = bytes.data() + bytes.size();
  for (const char* at = bytes.data(); at != end; ++out) {
    if (out == block->data() + block->size()) return {};
    const auto tag = static_cast<uint8_t>(*at++);
    if (tag < kTagTwoBytes) {
      digits += sign_extended(tag, 7);
    } else if (tag < kTagJitter) {
      if (at == end) return {};
      digits += sign_extended(uint64_t{tag} << 8 | static_cast<uint8_t>(*at++), 14);
    } else {
      ByteReader in({at, static_cast<size_t>(end - at)});
      step += tag < kTagWide ? sign_extended(tag, 5) : take_signed(in);
      if (tag == kTagScale) {
        scale = in.fixed<uint8_t>();
        digits = 0;
      }
      digits += take_signed(in);
      if (in.failed() || tag > kTagScale || scale > kScaleOfBits) return {};
      at = in.rest().data();
    }
    time += step;
    out->time = static_cast<Time>(time);
    out->value = scale == kScaleOfBits
                     ? std::bit_cast<double>(digits)
                     : static_cast<double>(static_cast<int64_t>(digits)) / kPowersOfTen[scale];
  }
  return {block->data(), out};
}

std::span<Sample> decode_foreign_chunk(std::string_view bytes, Time first, Block* block) {
  const std::span<Sample> samples = decode_chunk(bytes, first, block);
  const bool is_good =
      first >= 0 && !samples.empty() && samples.front().time == first &&
      std::ranges::adjacent_find(samples, std::greater_equal(), &Sample::time) == samples.end();
  return is_good ? samples : std::span<Sample>();
}

}  // namespace dyno::timeseries
