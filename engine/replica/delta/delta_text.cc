// SPDX-License-Identifier: Apache-2.0
//
// Deltas as text for people: one line for the delta and one per fact, made of words and name=value
// pairs.
#include <algorithm>
#include <cstdio>

#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/delta/flush_map.h"
#include "engine/types/string/raised_registers.h"
#include "protocol/number.h"
#include "protocol/quote.h"

namespace dyno {
namespace {

// Longer values are cut.
constexpr size_t kShownBytesMax = 256;
constexpr size_t kShownRegistersMax = 64;

std::string shown(std::string_view bytes) {
  if (bytes.size() <= kShownBytesMax) return quoted_bytes(bytes);
  return quoted_bytes(bytes.substr(0, kShownBytesMax)) + "...(" + std::to_string(bytes.size()) +
         " bytes)";
}

std::string shown(Stamp stamp) {
  if (stamp == 0) return "none";
  const uint64_t logical = stamp >> kStampRackBits & ((uint64_t{1} << kStampLogicalBits) - 1);
  return std::to_string(stamp_ms(stamp)) + "." + std::to_string(logical) + "." +
         std::to_string(stamp_rack(stamp));
}

std::string shown(const Amount& sum) {
  auto left = static_cast<unsigned __int128>(sum.whole);
  if (sum.whole < 0) left = -left;
  std::string digits;
  do {
    digits += static_cast<char>('0' + static_cast<int>(left % 10));
    left /= 10;
  } while (left != 0);
  if (sum.whole < 0) digits += '-';
  std::reverse(digits.begin(), digits.end());
  char part[48];
  std::snprintf(part, sizeof(part), "%.21Lg", sum.part);
  return digits + " part=" + part;
}

std::string shown_registers(std::string_view registers) {
  std::string out;
  const size_t total = registers.size() / sketch::kRaisedBytes;
  for (size_t i = 0; i < std::min(total, kShownRegistersMax); ++i) {
    const auto [index, rank] = sketch::read_raised(registers, i * sketch::kRaisedBytes);
    out += (i == 0 ? "" : ",") + std::to_string(index) + ":" + std::to_string(rank);
  }
  if (total > kShownRegistersMax) out += ",...(" + std::to_string(total) + " registers)";
  return out;
}

std::string shown(const Fact& fact) {
  const KindRow& row = row_of(fact.kind);
  std::string out = std::string(row.name) + " stamp=" + shown(fact.stamp);
  if (row.parts & kPartType)
    out.append(" type=").append(fact.type == kSketchType ? "sketch" : type_name(fact.type));
  if (row.parts & kPartPrev) out += " prev=" + shown(fact.prev);
  if (row.parts & kPartBorn) out += " born=" + shown(fact.item.stamp);
  if (row.parts & kPartItem) {
    out += (fact.item.head ? " item=head:" : " item=tail:") + shown(fact.item.stamp) + ":" +
           std::to_string(fact.item.index);
    if (!fact.item.is_pushed()) {
      out += " by=" + std::to_string(fact.item.offset) + " inserted=" + shown(fact.item.inserted);
    }
  }
  if (row.parts & kPartElement) out += " element=" + shown(fact.element);
  if (row.parts & kPartDeadline) {
    out += " at=" + (fact.number == -1 ? std::string("never") : std::to_string(fact.number));
    if (code_of(fact) > kFactKindLast) out += fact.is_blessed ? " blessed" : " of=member";
  }
  if (row.parts & kPartOffset) out += " offset=" + std::to_string(fact.number);
  if (fact.kind == FactKind::kRegisters) {
    out += " registers=" + shown_registers(fact.value);
  } else if (row.parts & kPartValue) {
    out += " value=" + shown(fact.value);
  }
  if (row.parts & kPartScore) out += " score=" + format_double(fact.score);
  if (row.parts & kPartCount) out += " count=" + std::to_string(fact.count);
  if (row.parts & kPartSum) {
    out += " actor=" + std::to_string(actor_rack(fact.total.actor)) + "." +
           std::to_string(fact.total.actor & kIncarnationMax) +
           " generation=" + shown(fact.total.generation) + " whole=" + shown(fact.total.sum);
  }
  return out;
}

std::string shown_subject(const Delta& delta) {
  if (!is_flush(delta) || delta.key.empty()) return " key=" + shown(delta.key);
  std::string out;
  for (const TokenRange& range : flush_of(delta).ranges) {
    out += out.empty() ? " tokens=" : ",";
    out += std::to_string(range.first) + ".." + std::to_string(range.last);
  }
  return out;
}

}  // namespace

std::string describe(const Delta& delta) {
  const bool is_of_further = delta.db == kFurtherDatabases;
  std::string out = "db=" + (is_of_further ? "further" : std::to_string(delta.db)) +
                    shown_subject(delta) + " stamp=" + shown(delta.stamp) + "\n";
  for (const Fact& fact : delta.facts) out += "  " + shown(fact) + "\n";
  return out;
}

}  // namespace dyno
