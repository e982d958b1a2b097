// SPDX-License-Identifier: Apache-2.0
//
// Reads frames (delta.h) from peers and files, which are not trusted: each part is checked before
// it is used, and memory is allocated as facts are found, never as a number in the frame promises.
#include <algorithm>
#include <cmath>
#include <cstring>
#include <optional>

#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/delta/flush_map.h"
#include "engine/types/data_type.h"
#include "engine/types/string/raised_registers.h"
#include "protocol/extended.h"

namespace dyno {
namespace {

static_assert(sizeof(Fact) <= 176, "what a reader takes for each fact, of at least two bytes");

// Limit for keys and for patched strings.
constexpr uint64_t kStringBytesMax = uint64_t{512} << 20;

constexpr unsigned kRankMax = 51;

// Takes parts from a frame. Refuses the first that is not as expected; from then on nothing is
// left, and everything read is zero or empty.
class PartReader {
 public:
  explicit PartReader(std::string_view frame)
      : begin_(frame.data()), at_(begin_), end_(begin_ + frame.size()) {}

  [[nodiscard]] bool ok() const { return refusal_.empty(); }
  [[nodiscard]] std::string take_refusal() { return std::move(refusal_); }
  [[nodiscard]] size_t left() const { return static_cast<size_t>(end_ - at_); }
  [[nodiscard]] const char* at() const { return at_; }
  [[nodiscard]] size_t offset() const { return static_cast<size_t>(at_ - begin_); }

  [[gnu::cold, gnu::noinline]] void refuse(const char* at, std::string_view expected,
                                           std::string_view found) {
    if (!ok()) return;
    refusal_ = "byte " + std::to_string(at - begin_) + ": expected ";
    refusal_.append(expected).append("; got ").append(found);
    at_ = end_;
  }
  [[gnu::cold, gnu::noinline]] void refuse(const char* at, std::string_view expected,
                                           uint64_t found) {
    if (ok()) refuse(at, expected, std::to_string(found));
  }

  template <class T>
  T fixed(std::string_view expected) {
    T value{};
    if (left() < sizeof(T)) {
      refuse(at_, expected, "the end of the frame");
      return value;
    }
    std::memcpy(&value, at_, sizeof(T));
    at_ += sizeof(T);
    return value;
  }

  uint8_t byte(std::string_view expected, unsigned least, unsigned most) {
    const char* start = at_;
    const auto value = fixed<uint8_t>(expected);
    if (value >= least && value <= most) return value;
    refuse(start, expected, value);
    return 0;
  }

  int database() {
    static_assert(kFurtherDatabases == 16384);
    constexpr std::string_view kExpected = "a database from 0 to 16384";
    std::string_view rest(at_, left());
    const std::optional<DatabaseIndex> db = take_database(&rest);
    if (db && *db <= kFurtherDatabases) [[likely]] {
      at_ = rest.data();
      return *db;
    }
    db ? refuse(at_, kExpected, *db) : refuse(at_, kExpected, "no number in its shortest form");
    return 0;
  }

  uint64_t varint(std::string_view expected, uint64_t most) {
    if (left() != 0 && static_cast<uint8_t>(*at_) <= std::min<uint64_t>(most, 127)) [[likely]] {
      return static_cast<uint8_t>(*at_++);
    }
    return long_varint(expected, most);
  }
  [[gnu::noinline]] uint64_t long_varint(std::string_view expected, uint64_t most) {
    const char* start = at_;
    uint64_t value = 0;
    for (unsigned shift = 0;; shift += 7) {
      const auto byte = fixed<uint8_t>(expected);
      // The tenth byte holds the highest bit alone.
      if (shift == 63 && byte > 1) {
        refuse(start, expected, "more than 64 bits");
        return 0;
      }
      value |= static_cast<uint64_t>(byte & 127) << shift;
      if (byte >= 128) continue;
      if (byte == 0 && shift > 0)
        refuse(start, expected, "a number that is not in its shortest form");
      break;
    }
    if (value > most) refuse(start, expected, value);
    return ok() ? value : 0;
  }

  std::string_view bytes(std::string_view expected, uint64_t most) {
    const uint64_t size = varint(expected, std::min<uint64_t>(most, kFrameBytesMax));
    if (size > left()) {
      refuse(at_, expected, "the end of the frame");
      return {};
    }
    const std::string_view found(at_, ok() ? size : 0);
    at_ += found.size();
    return found;
  }

  // Reads a stamp, given as its age relative to `base`.
  Stamp age(Stamp base) {
    static constexpr std::string_view kExpected = "the age of a stamp";
    const char* start = at_;
    const auto first = fixed<uint8_t>(kExpected);
    uint64_t distance = (first & 127) >> 1;
    if (first >= 128) {
      const uint64_t rest = varint(kExpected, (uint64_t{1} << 58) - 1);
      if (rest == 0) refuse(start, kExpected, "a number that is not in its shortest form");
      distance |= rest << 6;
    }
    const bool later = (first & 1) != 0;
    if (later ? distance >= ~Stamp{0} - base : distance > base) {
      refuse(start, kExpected, "one that leads out of 64 bits");
    }
    return checked(start, later ? base + distance + 1 : base - distance);
  }

  Stamp stamp() {
    const char* start = at_;
    return checked(start, fixed<Stamp>("a stamp"));
  }

 private:
  Stamp checked(const char* start, Stamp stamp) {
    if (stamp_rack(stamp) != 0) return stamp;
    refuse(start, "a stamp with a rack from 1 to 255", stamp);
    return 0;
  }

  const char* begin_;
  const char* at_;
  const char* end_;
  std::string refusal_;
};

struct FrameHead {
  uint32_t checksum = 0;
  size_t body_bytes = 0;
};

FrameHead read_head(PartReader& in) {
  FrameHead head;
  const char* start = in.at();
  const auto magic = in.fixed<uint16_t>("the magic number of a frame");
  if (magic != kFrameMagic) in.refuse(start, "the magic number of a frame", magic);
  in.byte("version 1 of the format", kFrameVersion, kFrameVersion);
  head.checksum = in.fixed<uint32_t>("the checksum of the body");
  head.body_bytes = in.varint("the size of the body", kFrameBytesMax - kFrameHeadBytesMax);
  return head;
}

void read_registers(PartReader& in, std::string_view registers) {
  static constexpr std::string_view kExpected =
      "registers of three bytes, by ascending index below 16384, of ranks from 1 to 51";
  if (registers.size() % sketch::kRaisedBytes != 0)
    in.refuse(registers.data(), kExpected, registers.size());
  unsigned next = 0;
  for (size_t i = 0; in.ok() && i < registers.size(); i += sketch::kRaisedBytes) {
    const char* at = registers.data() + i;
    const auto [index, rank] = sketch::read_raised(registers, i);
    if (index < next || index >= sketch::kRegisterCount) in.refuse(at, kExpected, index);
    if (rank == 0 || rank > kRankMax) in.refuse(at + 2, kExpected, rank);
    next = index + 1u;
  }
}

int64_t read_deadline_ms(PartReader& in) {
  static constexpr std::string_view kExpected = "a deadline in ms of Unix time, or -1";
  const char* start = in.at();
  const int64_t at_ms = unzigzag(in.varint(kExpected, UINT64_MAX));
  if (at_ms < -1) in.refuse(start, kExpected, std::to_string(at_ms));
  return at_ms;
}

// Accepts only the x87 encodings that a computation yields: finite, and normalised if the exponent
// is not zero.
long double read_long_double(PartReader& in) {
  static constexpr std::string_view kExpected = "a finite long double";
  const char* start = in.at();
  const auto sign_and_exponent = in.fixed<uint16_t>(kExpected);
  const auto mantissa = in.fixed<uint64_t>(kExpected);
  if (sign_and_exponent == 0 && mantissa == 0) return 0;
  const unsigned exponent = sign_and_exponent & ExtendedBits::kExponentMask;
  if (exponent == ExtendedBits::kExponentMask)
    in.refuse(start, kExpected, "one that is not finite");
  if ((exponent != 0) != (mantissa >> 63 != 0)) in.refuse(start, kExpected, "one not normalised");
  return in.ok() ? Extended::of({mantissa, sign_and_exponent}) : 0;
}

Total read_sum(PartReader& in, Stamp stamp) {
  Total total;
  const char* start = in.at();
  total.actor = in.fixed<Actor>("an actor");
  if (actor_rack(total.actor) == 0)
    in.refuse(start, "an actor of a rack from 1 to 255", total.actor);
  start = in.at();
  total.generation = in.stamp();
  if (total.generation > stamp) {
    in.refuse(start, "a generation that is not later than its total", total.generation);
  }
  total.stamp = stamp;
  total.sum.whole = in.fixed<__int128>("the whole part of a sum");
  total.sum.part = read_long_double(in);
  return total;
}

// Whether the element can be a counter: a whole string, a field or a score.
bool may_count(const Fact& fact) {
  if (fact.type == Type::kString) return fact.element.empty();
  return fact.type == Type::kHash || fact.type == Type::kZSet;
}

ItemId read_item(PartReader& in, const Delta& delta, Stamp stamp) {
  ItemId item;
  const uint8_t side = in.byte("a side from 0 to 3", 0, kSideHead | kSideInserted);
  item.head = (side & kSideHead) != 0;
  const char* start = in.at();
  item.stamp = in.age(delta.stamp);
  if (item.stamp > stamp) in.refuse(start, "an item that is not later than its fact", item.stamp);
  item.index = static_cast<uint32_t>(in.varint("the index of an item", UINT32_MAX - 1));
  if ((side & kSideInserted) == 0) return item;
  start = in.at();
  item.offset = unzigzag(in.varint("an offset below 2^55", zigzag(ItemId::kOffsetMax - 1)));
  if (item.offset == 0) in.refuse(start, "an offset that is not 0", uint64_t{0});
  start = in.at();
  item.inserted = in.age(delta.stamp);
  if (item.inserted <= item.stamp || item.inserted > stamp) {
    in.refuse(start, "an insertion after its anchor, and not after its fact", item.inserted);
  }
  return item;
}

double read_score(PartReader& in) {
  const char* start = in.at();
  const auto score = in.fixed<double>("a score");
  if (std::isnan(score)) in.refuse(start, "a score", "nan");
  return score;
}

Type read_fact_type(PartReader& in) {
  static constexpr std::string_view kExpected = "a type that this release knows";
  const char* start = in.at();
  const auto number = in.fixed<uint8_t>(kExpected);
  if (number < kTypeLimit || find_type(Type{number}) != nullptr) return Type{number};
  in.refuse(start, kExpected, number);
  return {};
}

[[gnu::noinline]] Stamp read_born(PartReader& in, const Delta& delta, Stamp stamp) {
  if (in.byte("0 or 1: whether the part names its birth", 0, 1) == 0) return 0;
  const char* start = in.at();
  const Stamp born = in.age(delta.stamp);
  if (born > stamp) in.refuse(start, "a birth that is not later than its part", born);
  return born;
}

[[gnu::noinline]] void check_part(PartReader& in, const Fact& fact) {
  if (!in.ok()) return;
  const Type type = type_of_part(fact);
  if (!is_of_stream(fact) && !is_added(type)) {
    return in.refuse(fact.element.data(), "a part of a type from 8 on",
                     static_cast<uint64_t>(type));
  }
  if (data_type(type).format->is_valid(as_part(fact))) return;
  in.refuse(fact.element.data(), "a part of the type " + std::string(type_name(type)), "another");
}

void read_fact(PartReader& in, const Delta& delta, Fact& fact) {
  const uint8_t code = in.byte("a fact's kind from 1 to 25", 1, kMemberDeadlineCode);
  if (!in.ok()) return;
  fact.kind = FactKind{code};
  if (code > kFactKindLast) [[unlikely]] {
    fact.is_blessed = code == kBlessedDeadlineCode;
    fact.kind = fact.is_blessed ? FactKind::kDeadline : FactKind::kFieldDeadline;
    if (!fact.is_blessed) fact.type = Type::kSet;
  }
  const uint16_t parts = row_of(fact.kind).parts;
  fact.stamp = in.age(delta.stamp);
  if (parts & kPartType) fact.type = read_fact_type(in);
  if (parts & kPartPrev) {
    const bool has_prev = in.byte("0 or 1: whether there is a previous stamp", 0, 1) == 1;
    if (has_prev) fact.prev = in.age(delta.stamp);
  }
  if (parts & kPartBorn) fact.item.stamp = read_born(in, delta, fact.stamp);
  if (parts & kPartItem) fact.item = read_item(in, delta, fact.stamp);
  if (parts & kPartElement) fact.element = in.bytes("an element", kFrameBytesMax);
  if (parts & kPartDeadline) fact.number = read_deadline_ms(in);
  const char* start = in.at();
  if (parts & kPartOffset) {
    fact.number = static_cast<int64_t>(in.varint("an offset of at most 512 MB", kStringBytesMax));
  }
  if (parts & kPartValue) fact.value = in.bytes("a value", kFrameBytesMax);
  if ((parts & kPartOffset) && fact.number + fact.value.size() > kStringBytesMax) {
    in.refuse(start, "a patch that ends within 512 MB", fact.number + fact.value.size());
  }
  if (fact.kind == FactKind::kRegisters) read_registers(in, fact.value);
  if (is_part(fact)) check_part(in, fact);
  if (parts & kPartScore) fact.score = read_score(in);
  if (parts & kPartCount) {
    start = in.at();
    const uint64_t most = UINT32_MAX - fact.item.index;
    fact.count = static_cast<uint32_t>(in.varint("items up to the index 4294967294", most));
    if (fact.count == 0) in.refuse(start, "at least one item", uint64_t{0});
    if (fact.count > 1 && !fact.item.is_pushed())
      in.refuse(start, "one inserted item", uint64_t{fact.count});
  }
  if (parts & kPartSum) {
    if (!may_count(fact)) {
      in.refuse(in.at(), "the sum of a string, a field or a score",
                static_cast<uint64_t>(fact.type));
    }
    fact.total = read_sum(in, fact.stamp);
  }
}

// Returns how many facts follow.
uint64_t read_delta_head(PartReader& in, Delta& delta) {
  delta.db = in.database();
  delta.stamp = in.stamp();
  delta.key = in.bytes("a key of at most 512 MB", kStringBytesMax);
  const char* start = in.at();
  const uint64_t most = in.left() / kFactBytesMin;
  const uint64_t count = in.varint("no more facts than have room in the rest of the frame", most);
  if (count == 0) in.refuse(start, "at least one fact", count);
  return count;
}

// Reads the next facts of a delta. `has_flush` says whether the first one is a flush, and is kept
// between calls.
void read_facts(PartReader& in, Delta& delta, uint64_t count, std::optional<bool>* has_flush) {
  delta.facts.clear();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const char* start = in.at();
    Fact& fact = delta.facts.emplace_back();
    read_fact(in, delta, fact);
    if (!in.ok()) return;
    const bool is_first = !has_flush->has_value();
    if (is_first && fact.stamp != delta.stamp) {
      in.refuse(start, "a first fact with the delta's stamp", fact.stamp);
    }
    const bool is_flush = fact.kind == FactKind::kFlush;
    if (is_flush && is_first && !read_flush_key(delta.key)) {
      in.refuse(start, "a flush whose key is ascending ranges of tokens", delta.key.size());
    }
    if (!is_flush && delta.db == kFurtherDatabases) {
      in.refuse(start, "a flush, since the delta is of all further databases",
                row_of(fact.kind).name);
    }
    if (is_first) *has_flush = is_flush;
    if (is_flush != **has_flush) {
      in.refuse(start, "a flush beside no other facts", row_of(fact.kind).name);
    }
  }
}

// Reads the head up to the body, and refuses a body whose size or checksum is wrong.
void read_to_body(PartReader& in) {
  const FrameHead head = read_head(in);
  const std::string_view body(in.at(), in.left());
  if (body.size() != head.body_bytes) {
    in.refuse(in.at(), "a body of " + std::to_string(head.body_bytes) + " bytes", body.size());
  }
  if (!in.ok()) return;
  const auto checksum = frame_checksum(body);
  if (checksum != head.checksum) in.refuse(in.at(), "the body of its checksum", checksum);
}

}  // namespace

[[gnu::flatten]] std::string read_frame(std::string_view frame, std::vector<Delta>* deltas) {
  PartReader in(frame);
  read_to_body(in);
  // Reuses the deltas in the vector, so that reading many frames rarely allocates.
  size_t count = 0;
  while (in.ok() && in.left() > 0) {
    if (count == deltas->size()) deltas->emplace_back();
    Delta& delta = (*deltas)[count++];
    std::optional<bool> has_flush;
    read_facts(in, delta, read_delta_head(in, delta), &has_flush);
  }
  deltas->resize(in.ok() ? count : 0);
  return in.take_refusal();
}

std::string read_frame_in_parts(std::string_view frame, size_t facts_max, const VisitPart& visit) {
  PartReader in(frame);
  read_to_body(in);
  Delta delta;
  while (in.ok() && in.left() > 0) {
    std::optional<bool> has_flush;
    for (uint64_t left = read_delta_head(in, delta); in.ok() && left > 0;) {
      const uint64_t count = std::min<uint64_t>(left, facts_max);
      read_facts(in, delta, count, &has_flush);
      left -= count;
      if (in.ok() && !visit(delta)) return {};
    }
  }
  return in.take_refusal();
}

[[gnu::flatten]] size_t frame_bytes(std::string_view head) {
  PartReader in(head);
  const FrameHead read = read_head(in);
  return in.ok() ? in.offset() + read.body_bytes : 0;
}

std::string_view take_frame(std::string_view* frames) {
  const size_t size = frame_bytes(frames->substr(0, kFrameHeadBytesMax));
  const std::string_view frame = size == 0 ? *frames : frames->substr(0, size);
  frames->remove_prefix(frame.size());
  return frame;
}

}  // namespace dyno
