// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/delta/flush_map.h"

#include <algorithm>
#include <cstring>
#include <iterator>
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

// The numbers in the deltas of a flush. Valid as long as that.
std::span<const int> named_by(const Flush& flush) {
  if (flush.db == Flush::kAllDatabases) return kFlushGroups;
  if (flush.db == Flush::kFirstDatabases) return std::span(kFlushGroups).first(kFirstDatabaseCount);
  return {&flush.db, 1};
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
  for (const int db : named_by(flush)) {
    frame->add(db, key, {.kind = FactKind::kFlush, .stamp = flush.stamp});
  }
}

Flush flush_of(const Delta& delta) {
  std::optional<std::vector<TokenRange>> ranges = read_flush_key(delta.key);
  DYNO_CHECK(ranges.has_value());
  return {.db = delta.db, .stamp = delta.stamp, .ranges = std::move(*ranges)};
}

std::optional<Flush> joint_flush_of(std::span<const Delta> deltas) {
  const auto is_part = [&](const Delta& delta, int db) {
    return is_flush(delta) && delta.db == db && delta.stamp == deltas[0].stamp &&
           delta.key == deltas[0].key;
  };
  for (const int db : {Flush::kAllDatabases, Flush::kFirstDatabases}) {
    const Flush candidate{.db = db};
    if (!std::ranges::equal(deltas, named_by(candidate), is_part)) continue;
    Flush flush = flush_of(deltas[0]);
    flush.db = db;
    return flush;
  }
  return std::nullopt;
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
  const Steps& steps = steps_of(db);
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
  const Steps& steps = steps_of(db);
  if (steps.empty()) return 0;
  Stamp least = UINT64_MAX;
  for (const TokenRange& range : ranges) {
    const auto end = step_at(steps, range.last) + 1;
    for (auto at = step_at(steps, range.first); at != end; ++at) least = std::min(least, at->stamp);
  }
  return least;
}

bool FlushMap::has(const Flush& flush) const {
  return std::ranges::all_of(named_by(flush),
                             [&](int db) { return least(db, flush.ranges) >= flush.stamp; });
}

std::vector<int> FlushMap::flushed_in(int group, TokenRange range) const {
  const std::vector<Piece> of_all = pieces(group, range);
  std::vector<int> flushed;
  if (!of_all.empty()) flushed.push_back(group);
  if (group != kFurtherDatabases) return flushed;
  for (const auto& [db, steps] : further_) {
    if (pieces(db, range) != of_all) flushed.push_back(db);
  }
  return flushed;
}

std::vector<int> FlushMap::flushed() const {
  std::vector<int> all;
  for (const int group : kFlushGroups) std::ranges::copy(flushed_in(group), back_inserter(all));
  return all;
}

void FlushMap::raise(int db, const Steps& steps) {
  Steps later = later_of(steps_of(db), steps);
  if (later == steps_of(db)) return;
  if (db < kFirstDatabaseCount) {
    first_[static_cast<size_t>(db)] = std::move(later);
  } else if (db != kFurtherDatabases) {
    further_[db] = std::move(later);
  } else {
    all_further_ = std::move(later);
    for (auto& [each, own] : further_) own = later_of(own, all_further_);
    std::erase_if(further_, [this](const auto& each) { return each.second == all_further_; });
  }
}

void FlushMap::raise(const Flush& flush) {
  Steps steps = {{0, 0}};
  for (const TokenRange& range : flush.ranges) {
    steps.push_back({range.first, flush.stamp});
    if (range.last != UINT32_MAX) steps.push_back({range.last + 1, 0});
  }
  for (const int db : named_by(flush)) raise(db, steps);
}

bool FlushMap::keep_only(std::span<const TokenRange> ranges, int only_db) {
  FlushMap kept;
  bool has_changed = false;
  for (const int db : flushed()) {
    const bool is_clipped = only_db == Flush::kAllDatabases || only_db == db;
    for (const TokenRange& range : is_clipped ? ranges : std::span(&kAllTokens, 1)) {
      for (const Piece& piece : pieces(db, range)) kept.raise({db, piece.stamp, {piece.range}});
    }
    has_changed |= kept.pieces(db, kAllTokens) != pieces(db, kAllTokens);
  }
  if (has_changed) *this = std::move(kept);
  return has_changed;
}

void FlushMap::raise(const FlushMap& other) {
  for (const int db : other.flushed()) raise(db, other.steps_of(db));
}

std::string FlushMap::bytes_of(const Steps& steps) {
  std::string bytes;
  for (const Step& step : steps) {
    if (step.first != 0) append(step.first, &bytes);
    append(step.stamp, &bytes);
  }
  return bytes;
}

bool FlushMap::read_steps(std::string_view bytes, Steps* steps) {
  if (!bytes.empty() && bytes.size() % (sizeof(Token) + sizeof(Stamp)) != sizeof(Stamp)) {
    return false;
  }
  Steps read;
  while (!bytes.empty()) {
    const Token first = read.empty() ? 0 : take_number<Token>(&bytes);
    if (!read.empty() && first <= read.back().first) return false;
    read.push_back({first, take_number<Stamp>(&bytes)});
  }
  *steps = later_of(read, {});
  return true;
}

std::string FlushMap::bytes(int group) const {
  if (group != kFurtherDatabases) return bytes_of(steps_of(group));
  std::string bytes;
  for (const int db : flushed_in(group)) {
    const std::string own = bytes_of(steps_of(db));
    append(static_cast<DatabaseIndex>(db), &bytes);
    append(static_cast<uint32_t>(own.size()), &bytes);
    bytes += own;
  }
  return bytes;
}

bool FlushMap::read(int group, std::string_view bytes) {
  if (group != kFurtherDatabases) return read_steps(bytes, &first_.at(static_cast<size_t>(group)));
  all_further_.clear();
  further_.clear();
  while (bytes.size() >= sizeof(DatabaseIndex) + sizeof(uint32_t)) {
    const int db = take_number<DatabaseIndex>(&bytes);
    const auto size = take_number<uint32_t>(&bytes);
    Steps steps;
    if (db < kFirstDatabaseCount || db > kFurtherDatabases || size > bytes.size() ||
        !read_steps(bytes.substr(0, size), &steps)) {
      return false;
    }
    raise(db, steps);
    bytes.remove_prefix(size);
  }
  return bytes.empty();
}

}  // namespace dyno
