// SPDX-License-Identifier: Apache-2.0
// A command with placeholders. It is encoded as RESP once; each request copies the result and
// patches digits.
//
//   __key__       key prefix and a 12-digit key number; each further __key__ draws its own number
//   __id__        the first key number without the prefix, 12 digits
//   __number__    1000000000 + the first key number: ten digits, so an integer of fixed width
//   __group__     first key number / group size, 12 digits
//   __member__    first key number % group size, zero padded
//   __rand_int__  a key number of its own, 12 digits, as in redis-benchmark
//   __int__       a random integer of nine digits
//   __data__      a value of the configured size
//   __ttl__       seconds drawn from --expire; must be a whole argument
//   __deadline__  the time set by --deadline, in Unix milliseconds
//
// Every placeholder except __ttl__ and a __data__ of varying size has a fixed width, so most
// commands are one memcpy. Words are split at blanks; "…" and '…' quote, \xHH, \n, \r, \t, \" and
// \\ escape within "…".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/load/distribution.h"
#include "bench/load/out_buffer.h"
#include "bench/load/random.h"
#include "bench/load/value_size.h"

namespace dyno::bench {

struct TemplateSettings {
  std::string key_prefix = "key:";
  ValueSize value_size;
  bool random_data = false;  // each value is a different slice of the pool
  uint64_t group = 1;
  uint32_t ttl_low_s = 0;
  uint32_t ttl_high_s = 0;
  uint64_t deadline_unix_ms = 0;
};

/// What a request is rendered from; one per worker.
struct RenderSource {
  Random& random;
  Distribution& keys;
  uint64_t population;
};

class CommandTemplate {
 public:
  static std::optional<CommandTemplate> compile(std::string_view command,
                                                const TemplateSettings& settings, std::string& why);
  /// The same from words that are already split.
  static std::optional<CommandTemplate> compile(const std::vector<std::string>& words,
                                                const TemplateSettings& settings, std::string& why);
  static std::optional<std::vector<std::string>> split(std::string_view command, std::string& why);
  /// A line sent as it is (PING\r\n), without placeholders.
  static CommandTemplate inline_line(std::string_view line);

  /// A further command, which is sent together with those so far.
  bool add_command(const std::vector<std::string>& words, const TemplateSettings& settings,
                   std::string& why);
  uint32_t commands() const { return commands_; }

  /// Appends one command about key number `key`.
  void render(OutBuffer& out, uint64_t key, RenderSource& source) const;
  bool uses_key() const { return uses_key_; }

 private:
  enum class Patch : uint8_t { kFirst, kGroup, kMember, kNumber, kDrawn, kInt };
  enum class Tail : uint8_t { kNone, kHeader, kData, kTtl };
  struct Spot {
    uint32_t at;
    uint8_t width;
    Patch patch;
  };
  struct Segment {
    uint32_t begin = 0, end = 0;             // offsets in frame_
    uint32_t first_spot = 0, last_spot = 0;  // indexes of spots_
    Tail tail = Tail::kNone;
    uint32_t fixed_bytes = 0;  // kHeader: the argument's length without the value
  };

  struct Piece {
    std::string text;  // copied into the frame; zeros for a spot
    std::optional<Spot> spot;
    bool data;  // placeholder for a value of varying size
  };

  bool add_placeholder(std::string_view name, const TemplateSettings& settings,
                       std::vector<Piece>& pieces, std::string& why);
  void close_segment(Tail tail, uint32_t fixed_bytes);
  bool add_argument(const std::string& word, const TemplateSettings& settings, std::string& why);
  void patch(char* at, const Spot& spot, uint64_t key, RenderSource& source) const;

  std::string frame_;
  std::vector<Spot> spots_;
  std::vector<Segment> segments_;
  ValueSize value_size_;
  std::string_view pool_;
  bool random_data_ = false;
  bool uses_key_ = false;
  bool first_key_taken_ = false;
  uint32_t commands_ = 0;
  uint64_t group_ = 1;
  uint32_t ttl_low_s_ = 0;
  uint32_t ttl_high_s_ = 0;
};

/// Printable pseudo-random bytes, at least `bytes` of them; the same in every run.
std::string_view data_pool(size_t bytes);

/// Writes `value` as `width` decimal digits, zero padded.
inline void write_digits(char* at, unsigned width, uint64_t value) {
  for (unsigned i = width; i-- > 0;) {
    at[i] = static_cast<char>('0' + value % 10);
    value /= 10;
  }
}

}  // namespace dyno::bench
