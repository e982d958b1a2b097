// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/delta/flush_map.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "protocol/check.h"

namespace dyno {
namespace {

template <class Number>
void append(Number number, std::string* bytes) {
  bytes->append(reinterpret_cast<const char*>(&number), sizeof number);
}

// REQUIRES: there are enough bytes.
template <class Number>
Number take_number(std::string_view* bytes) {
  Number number = 0;
  std::memcpy(&number, bytes->data(), sizeof number);
  bytes->remove_prefix(sizeof number);
  return number;
}

}  // namespace

std::optional<std::vector<TokenRange>> read_flush_key(std::string_view key) {
  if (key.empty()) return std::vector{kAllTokens};
  if (key.size() % (2 * sizeof(Token)) != 0) return std::nullopt;
  std::vector<TokenRange> ranges;
  while (!key.empty()) {
    const TokenRange range{take_number<Token>(&key), take_number<Token>(&key)};
    if (range.first > range.last || (!ranges.empty() && range.first <= ranges.back().last)) {
      return std::nullopt;
    }
    ranges.push_back(range);
  }
  return ranges;
}

void write_flush(const Flush& flush, FrameWriter* frame) {
  std::string key;
  for (const TokenRange& range : flush.ranges) {
    if (range == kAllTokens) break;
    append(range.first, &key);
    append(range.last, &key);
  }
  for (int db = 0; db < kDatabaseCount; ++db) {
    if (flush.concerns(db)) frame->add(db, key, {.kind = FactKind::kFlush, .stamp = flush.stamp});
  }
}

Flush flush_of(const Delta& delta) {
  std::optional<std::vector<TokenRange>> ranges = read_flush_key(delta.key);
  DYNO_CHECK(ranges.has_value());
  return {.db = delta.db, .stamp = delta.stamp, .ranges = std::move(*ranges)};
}

bool Flush::covers(TokenRange tokens) const {
  const auto range = std::ranges::lower_bound(ranges, tokens.last, {}, &TokenRange::last);
  return range != ranges.end() && range->covers(tokens);
}

bool Flush::overlaps(TokenRange tokens) const {
  const auto range = std::ranges::lower_bound(ranges, tokens.first, {}, &TokenRange::last);
  return range != ranges.end() && range->first <= tokens.last;
}

FlushMap::Steps::const_iterator FlushMap::step_at(const Steps& steps, Token token) {
  return std::ranges::upper_bound(steps, token, {}, &Step::first) - 1;
}

// Steps of the arguments may be empty, or have the stamp of the one before.
FlushMap::Steps FlushMap::later_of(const Steps& a, const Steps& b) {
  Steps later;
  Stamp of_a = 0;
  Stamp of_b = 0;
  auto next_a = a.begin();
  auto next_b = b.begin();
  while (next_a != a.end() || next_b != b.end()) {
    const Token first = std::min(next_a == a.end() ? UINT32_MAX : next_a->first,
                                 next_b == b.end() ? UINT32_MAX : next_b->first);
    for (; next_a != a.end() && next_a->first == first; ++next_a) of_a = next_a->stamp;
    for (; next_b != b.end() && next_b->first == first; ++next_b) of_b = next_b->stamp;
    const Stamp stamp = std::max(of_a, of_b);
    if (later.empty() || later.back().stamp != stamp) later.push_back({first, stamp});
  }
  return later;
}

std::vector<FlushMap::Piece> FlushMap::pieces(int db, TokenRange range) const {
  const Steps& steps = steps_[static_cast<size_t>(db)];
  std::vector<Piece> pieces;
  if (steps.empty()) return pieces;
  for (auto at = step_at(steps, range.first); at != steps.end() && at->first <= range.last; ++at) {
    if (at->stamp == 0) continue;
    const Token last = at + 1 == steps.end() ? UINT32_MAX : (at + 1)->first - 1;
    pieces.push_back({{std::max(at->first, range.first), std::min(last, range.last)}, at->stamp});
  }
  return pieces;
}

Stamp FlushMap::least(int db, std::span<const TokenRange> ranges) const {
  const Steps& steps = steps_[static_cast<size_t>(db)];
  if (steps.empty()) return 0;
  Stamp least = UINT64_MAX;
  for (const TokenRange& range : ranges) {
    const auto end = step_at(steps, range.last) + 1;
    for (auto at = step_at(steps, range.first); at != end; ++at) least = std::min(least, at->stamp);
  }
  return least;
}

void FlushMap::raise(const Flush& flush) {
  Steps steps = {{0, 0}};
  for (const TokenRange& range : flush.ranges) {
    steps.push_back({range.first, flush.stamp});
    if (range.last != UINT32_MAX) steps.push_back({range.last + 1, 0});
  }
  for (int db = 0; db < kDatabaseCount; ++db) {
    Steps& own = steps_[static_cast<size_t>(db)];
    if (flush.concerns(db)) own = later_of(own, steps);
  }
}

bool FlushMap::keep_only(std::span<const TokenRange> ranges) {
  FlushMap kept;
  bool has_changed = false;
  for (int db = 0; db < kDatabaseCount; ++db) {
    for (const TokenRange& range : ranges) {
      for (const Piece& piece : pieces(db, range)) kept.raise({db, piece.stamp, {piece.range}});
    }
    has_changed |= kept.pieces(db, kAllTokens) != pieces(db, kAllTokens);
  }
  if (has_changed) *this = std::move(kept);
  return has_changed;
}

void FlushMap::raise(const FlushMap& other) {
  for (size_t db = 0; db < steps_.size(); ++db) steps_[db] = later_of(steps_[db], other.steps_[db]);
}

std::string FlushMap::bytes(int db) const {
  std::string bytes;
  for (const Step& step : steps_[static_cast<size_t>(db)]) {
    if (step.first != 0) append(step.first, &bytes);
    append(step.stamp, &bytes);
  }
  return bytes;
}

bool FlushMap::read(int db, std::string_view bytes) {
  if (!bytes.empty() && bytes.size() % (sizeof(Token) + sizeof(Stamp)) != sizeof(Stamp)) {
    return false;
  }
  Steps steps;
  while (!bytes.empty()) {
    const Token first = steps.empty() ? 0 : take_number<Token>(&bytes);
    if (!steps.empty() && first <= steps.back().first) return false;
    steps.push_back({first, take_number<Stamp>(&bytes)});
  }
  steps_[static_cast<size_t>(db)] = later_of(steps, {});
  return true;
}

}  // namespace dyno
