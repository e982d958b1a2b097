// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/cbor_reader.h"

#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>

#include "engine/types/byte_reader.h"
#include "protocol/utf8.h"

namespace dyno::json {
namespace {

enum class Major : uint8_t { kUnsigned, kNegative, kBytes, kText, kArray, kMap, kTag, kSimple };

constexpr uint64_t kBrainFloatTag = 65536;

double half_float(uint64_t bits) {
  const int exponent = static_cast<int>(bits >> 10 & 31);
  const auto fraction = static_cast<double>(bits & 1023);
  double size =
      exponent == 0 ? std::ldexp(fraction, -24) : std::ldexp(fraction + 1024, exponent - 25);
  if (exponent == 31) size = INFINITY;
  return (bits >> 15 & 1) != 0 ? -size : size;
}

double float_of(uint64_t bits, size_t bytes) {
  if (bytes == 2) return half_float(bits);
  if (bytes == 4) return std::bit_cast<float>(static_cast<uint32_t>(bits));
  return std::bit_cast<double>(bits);
}

// Redis shows the elements of a narrow array with the digits that a float needs: 0.1, not
// 0.10000000149011612.
double as_shown(double narrow) {
  char text[32];
  char* end = std::to_chars(text, text + sizeof(text), static_cast<float>(narrow)).ptr;
  std::from_chars(text, end, narrow);
  return narrow;
}

class CborReader {
 public:
  CborReader(std::string_view bytes, Builder* out) : in_(bytes), out_(*out) {}

  bool read() { return value(0) && in_.is_done(); }

 private:
  struct Head {
    Major major{};
    uint64_t argument = 0;
    size_t bytes = 0;  // Of the argument, after the first byte.
  };

  bool head(Head* out) {
    const auto first = in_.fixed<uint8_t>();
    const unsigned low = first & 31u;
    if (low > 27) return false;
    *out = {static_cast<Major>(first >> 5), low < 24 ? low : 0, low < 24 ? 0 : 1u << (low - 24)};
    for (char byte : in_.bytes(out->bytes)) {
      out->argument = out->argument << 8 | static_cast<uint8_t>(byte);
    }
    return !in_.failed();
  }

  bool add_real(double real) {
    return std::isfinite(real) && (out_.add(Scalar(Number::of(real))), true);
  }

  bool text(uint64_t size, std::string_view* out) {
    *out = in_.bytes(size);
    return is_utf8(*out) && !in_.failed();
  }

  bool value(size_t depth) {
    Head first;
    std::string_view string;
    if (!head(&first)) return false;
    switch (first.major) {
      case Major::kUnsigned:
        return out_.add(Scalar(Number::of(first.argument))), true;
      case Major::kNegative:
        out_.add(Scalar(Number::of(static_cast<int64_t>(~first.argument))));
        return first.argument <= INT64_MAX;
      case Major::kText:
        return text(first.argument, &string) && (out_.add_string(string), true);
      case Major::kArray:
      case Major::kMap:
        return depth < kDepthMax && container(first, depth + 1);
      case Major::kTag:
        return depth < kDepthMax && typed_array(first.argument);
      case Major::kSimple:
        if (first.bytes > 1) return add_real(float_of(first.argument, first.bytes));
        out_.add(first.argument == 22 ? Scalar() : Scalar(first.argument == 21));
        return first.argument >= 20 && first.argument <= 22;
      case Major::kBytes:
        break;
    }
    return false;
  }

  bool container(const Head& first, size_t depth) {
    const size_t opened = out_.open(first.major == Major::kMap ? Kind::kObject : Kind::kArray);
    for (uint64_t i = 0; i < first.argument; ++i) {
      if (first.major == Major::kMap) {
        Head key;
        std::string_view name;
        if (!head(&key) || key.major != Major::kText || !text(key.argument, &name)) return false;
        out_.add_name(name);
      }
      if (!value(depth)) return false;
    }
    out_.close(opened, first.argument);
    return true;
  }

  // The tag's bits are 010, float, signed, little-endian, and two for the width.
  bool typed_array(uint64_t type) {
    const bool is_brain = type == kBrainFloatTag;
    const bool is_float = is_brain || (type & 16) != 0;
    const size_t width = is_brain ? 2 : size_t{is_float ? 2u : 1u} << (type & 3);
    const bool is_known = type >= 64 && type <= 86 && (width == 1 || (type & 4) != 0);
    Head content;
    if (!(is_brain || is_known) || !head(&content) || content.major != Major::kBytes) return false;
    const std::string_view bytes = in_.bytes(content.argument);
    if (in_.failed() || bytes.size() % width != 0) return false;
    const size_t opened = out_.open(Kind::kArray);
    for (size_t at = 0; at < bytes.size(); at += width) {
      uint64_t bits = 0;
      std::memcpy(&bits, bytes.data() + at, width);
      if (is_float) {
        const double real = is_brain ? float_of(bits << 16, 4) : float_of(bits, width);
        if (!add_real(width < 8 ? as_shown(real) : real)) return false;
      } else if ((type & 8) != 0) {
        const size_t unused = 64 - width * 8;
        out_.add(Scalar(Number::of(static_cast<int64_t>(bits << unused) >> unused)));
      } else {
        out_.add(Scalar(Number::of(bits)));
      }
    }
    out_.close(opened, bytes.size() / width);
    return true;
  }

  ByteReader in_;
  Builder& out_;
};

}  // namespace

bool read_cbor(std::string_view bytes, Builder* out) {
  return CborReader(bytes, out).read();
}

}  // namespace dyno::json
