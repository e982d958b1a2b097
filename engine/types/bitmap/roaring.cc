// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bitmap/roaring.h"

#include <algorithm>
#include <vector>

#include "engine/types/byte_reader.h"

namespace dyno::bitmap {
namespace {

constexpr uint32_t kCookie = 12346;
constexpr uint16_t kCookieWithRuns = 12347;
constexpr size_t kFewContainers = 4;
constexpr uint32_t kContainerBits = 1 << 16;
constexpr uint32_t kContainerBytes = kContainerBits / 8;
constexpr uint32_t kContainerBlocks = kContainerBits / kBlockBits;
constexpr uint32_t kBucketContainers = 1 << 16;
constexpr uint32_t kPositionsMax = 4096;

// Between the order of bits in a string and that in Roaring's words.
uint8_t mirrored(uint8_t byte) {
  uint32_t bits = byte;
  bits = (bits & 0x55) << 1 | (bits >> 1 & 0x55);
  bits = (bits & 0x33) << 2 | (bits >> 2 & 0x33);
  return static_cast<uint8_t>(bits << 4 | bits >> 4);
}

// --- Writing ------------------------------------------------------------------------------------

struct Run {
  uint32_t first;
  uint32_t end;
};

class BucketWriter {
 public:
  explicit BucketWriter(const SparseBitmap& bitmap) : bitmap_(bitmap) {}

  // In ascending order. REQUIRES: it has ones.
  void add(uint64_t container) {
    const uint64_t first_block = container * kContainerBlocks;
    const uint64_t ones = bitmap_.count({first_block, first_block + kContainerBlocks - 1});
    const size_t other_bytes = ones <= kPositionsMax ? 2 * ones : kContainerBytes;
    // If that many runs are too many for runs, they are too many for positions as well.
    find_runs(first_block, kPositionsMax + 1);
    const bool has_runs = 2 + 4 * runs_.size() < other_bytes;
    heads_.push_back({static_cast<uint16_t>(container), static_cast<uint16_t>(ones - 1), has_runs,
                      static_cast<uint32_t>(bodies_.size())});
    if (has_runs) {
      put(runs_.size());
      for (const Run& run : runs_) put(run.first), put(run.end - run.first - 1);
    } else if (ones <= kPositionsMax) {
      for (const Run& run : runs_) {
        for (uint32_t bit = run.first; bit < run.end; ++bit) put(bit);
      }
    } else {
      put_words(first_block);
    }
  }

  void finish(std::string* out) const {
    const size_t begun = out->size();
    const bool has_runs = std::ranges::any_of(heads_, &Head::has_runs);
    if (has_runs) {
      append_fixed(out, kCookieWithRuns);
      append_fixed(out, static_cast<uint16_t>(heads_.size() - 1));
      std::vector<uint8_t> flags((heads_.size() + 7) / 8);
      for (size_t i = 0; i < heads_.size(); ++i) {
        if (heads_[i].has_runs) flags[i / 8] |= static_cast<uint8_t>(1 << i % 8);
      }
      out->append(flags.begin(), flags.end());
    } else {
      append_fixed(out, kCookie);
      append_fixed(out, static_cast<uint32_t>(heads_.size()));
    }
    for (const Head& head : heads_)
      append_fixed(out, head.key), append_fixed(out, head.ones_less_1);
    if (!has_runs || heads_.size() >= kFewContainers) {
      const auto start = static_cast<uint32_t>(out->size() - begun + 4 * heads_.size());
      for (const Head& head : heads_) append_fixed(out, start + head.offset);
    }
    out->append(bodies_);
  }

 private:
  struct Head {
    uint16_t key;
    uint16_t ones_less_1;
    bool has_runs;
    uint32_t offset;
  };

  void put(size_t number) { append_fixed(&bodies_, static_cast<uint16_t>(number)); }

  void put_words(uint64_t first_block) {
    for (uint32_t i = 0; i < kContainerBlocks; ++i) {
      BlockBytes plain;
      bitmap_.decode(first_block + i, plain.data());
      std::ranges::transform(plain, plain.begin(), mirrored);
      bodies_.append(reinterpret_cast<const char*>(plain.data()), plain.size());
    }
  }

  // Stops after the block in which it has found `enough`.
  void find_runs(uint64_t first_block, size_t enough) {
    runs_.clear();
    for (auto block = bitmap_.next_block(first_block);
         block && *block < first_block + kContainerBlocks && runs_.size() < enough;
         block = bitmap_.next_block(*block + 1)) {
      BlockBytes plain;
      bitmap_.decode(*block, plain.data());
      const auto first_bit = static_cast<uint32_t>(*block - first_block) * kBlockBits;
      for (uint32_t at = 0; at < kBlockBytes; at += 8) {
        add_runs(first_bit + 8 * at, load_bits(plain.data() + at));
      }
    }
  }

  void add_runs(uint32_t bit, uint64_t word) {
    while (word != 0) {
      const auto zeros = static_cast<uint32_t>(std::countl_zero(word));
      const auto ones = static_cast<uint32_t>(std::countl_one(word << zeros));
      bit += zeros;
      if (runs_.empty() || runs_.back().end != bit) runs_.push_back({bit, bit});
      bit += ones;
      runs_.back().end = bit;
      word = zeros + ones == 64 ? 0 : word << (zeros + ones);
    }
  }

  const SparseBitmap& bitmap_;
  std::vector<Head> heads_;
  std::string bodies_;
  std::vector<Run> runs_;
};

// --- Reading ------------------------------------------------------------------------------------

class Reader {
 public:
  Reader(std::string_view bytes, BitmapBuilder* builder) : in_(bytes), builder_(*builder) {}

  bool read() {
    const uint64_t size = builder_.cells().header();
    for (auto left = in_.fixed<uint64_t>(); left > 0; --left) {
      if (!read_bucket(in_.fixed<uint32_t>())) return false;
    }
    return in_.is_done() && SparseBitmap(builder_.cells()).size() == size;
  }

 private:
  bool read_bucket(uint64_t high) {
    const auto cookie = in_.fixed<uint32_t>();
    const bool has_runs = static_cast<uint16_t>(cookie) == kCookieWithRuns;
    if (!has_runs && cookie != kCookie) return false;
    const size_t count = has_runs ? (cookie >> 16) + 1 : in_.fixed<uint32_t>();
    const std::string_view flags = in_.bytes(has_runs ? (count + 7) / 8 : 0);
    ByteReader heads(in_.bytes(4 * count));
    if (!has_runs || count >= kFewContainers) in_.bytes(4 * count);
    for (size_t i = 0; i < count && !in_.failed(); ++i) {
      const uint64_t container = high * kBucketContainers + heads.fixed<uint16_t>();
      const uint32_t ones = heads.fixed<uint16_t>() + 1u;
      const bool is_runs = has_runs && (static_cast<uint8_t>(flags[i / 8]) >> i % 8 & 1) != 0;
      if (!read_container(container, ones, is_runs)) return false;
    }
    return !in_.failed();
  }

  bool read_container(uint64_t container, uint32_t ones, bool is_runs) {
    if (container < next_container_ || container * kContainerBytes >= builder_.cells().header()) {
      return false;
    }
    next_container_ = container + 1;
    if (is_runs || ones <= kPositionsMax) {
      if (!read_list(is_runs ? in_.fixed<uint16_t>() : ones, is_runs)) return false;
    } else {
      std::ranges::transform(in_.bytes(kContainerBytes), plain_.begin(), mirrored);
      touched_ = (1 << kContainerBlocks) - 1;
    }
    const uint64_t first_block = container * kContainerBlocks;
    for (; touched_ != 0; touched_ &= touched_ - 1) {
      const auto block = static_cast<size_t>(std::countr_zero(touched_));
      const auto bytes = std::span(plain_).subspan(block * kBlockBytes, kBlockBytes);
      builder_.set_block(first_block + block, bytes);
      std::ranges::fill(bytes, 0);
    }
    const sparse::Span blocks{first_block, first_block + kContainerBlocks - 1};
    return SparseBitmap(builder_.cells()).count(blocks) == ones;
  }

  // Of runs, or of positions.
  bool read_list(uint32_t count, bool is_runs) {
    for (uint32_t end = 0; count > 0; --count) {
      const uint32_t first = in_.fixed<uint16_t>();
      if (first < end) return false;
      end = first + 1 + (is_runs ? in_.fixed<uint16_t>() : 0u);
      if (end > kContainerBits) return false;
      set_bits(plain_.data(), first, end);
      touched_ |= (2u << (end - 1) / kBlockBits) - (1u << first / kBlockBits);
    }
    return true;
  }

  ByteReader in_;
  BitmapBuilder& builder_;
  uint64_t next_container_ = 0;
  std::array<uint8_t, kContainerBytes> plain_{};
  uint32_t touched_ = 0;  // The blocks of plain_ that may have ones.
};

}  // namespace

std::string write_roaring(const SparseBitmap& bitmap) {
  constexpr uint64_t kBucketBlocks = uint64_t{kBucketContainers} * kContainerBlocks;
  uint64_t buckets = 0;
  std::string out(sizeof(buckets), '\0');
  for (std::optional<uint64_t> block = bitmap.next_block(0); block; ++buckets) {
    const uint64_t high = *block / kBucketBlocks;
    BucketWriter writer(bitmap);
    while (block && *block / kBucketBlocks == high) {
      const uint64_t container = *block / kContainerBlocks;
      writer.add(container);
      block = bitmap.next_block((container + 1) * kContainerBlocks);
    }
    append_fixed(&out, static_cast<uint32_t>(high));
    writer.finish(&out);
  }
  std::memcpy(out.data(), &buckets, sizeof(buckets));
  return out;
}

bool read_roaring(std::string_view bytes, BitmapBuilder* builder) {
  return Reader(bytes, builder).read();
}

}  // namespace dyno::bitmap
