// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/key_history.h"

#include <xxhash.h>

#include <algorithm>

#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/part_ops.h"
#include "protocol/contains.h"

namespace dyno {
namespace {

// Facts remembered per element: its value, its deadline, the totals of some actors.
constexpr size_t kFactsMax = 16;
// Past versions: one for so many bytes of room. Those of a large key allow for the writes that
// another node misses while it is silent for a second or two.
constexpr size_t kRoomPerVersion = 64;
constexpr size_t kVersionsMin = 64;
constexpr size_t kVersionsMax = 8192;  // A comparison may look through all of them.

// Equal for a write and for the state that results from it.
uint64_t hash_of_fact(const Fact& fact) {
  // Replicas may have different stamps for the removal of an item.
  const Stamp stamp = fact.kind == FactKind::kItemGone ? 0 : fact.stamp;
  const uint64_t words[] = {static_cast<uint64_t>(fact.kind), stamp, fact.total.actor,
                            fact.total.generation};
  return XXH3_64bits(words, sizeof(words));
}

}  // namespace

bool HistoryRoom::has(size_t more_bytes, size_t eighths) const {
  const auto share = static_cast<size_t>(node_limits.memory_bytes() / 16);
  const size_t total =
      share == 0 ? limits.total_bytes_max : std::min(limits.total_bytes_max, share);
  return bytes.load(std::memory_order_relaxed) + more_bytes <= total / 8 * eighths;
}

std::string KeyHistory::key_of(const Element& element) {
  if (element.kind == Element::Kind::kNamed) return "." + element.name;
  const ItemId& item = element.item;
  // In binary, so that the usual one needs no allocation.
  std::string key(1, element.kind == Element::Kind::kPatch ? '!' : item.head ? '<' : '>');
  const auto append = [&key](const auto&... numbers) {
    (key.append(reinterpret_cast<const char*>(&numbers), sizeof(numbers)), ...);
  };
  append(item.stamp, item.index);
  if (!item.is_pushed()) append(item.offset, item.inserted);
  return key;
}

size_t KeyHistory::Touched::bytes() const {
  constexpr size_t kNodes = 128;  // Nodes of both maps, with the name as a key.
  return sizeof(Touched) + kNodes + 2 * name.size() + facts.capacity() * sizeof(uint64_t);
}

KeyHistory::KeyHistory(uint64_t id, HistoryRoom& room)
    : id_(id), room_(room), bytes_max_(room.limits.first_bytes()) {
  ++room_.count;
  room_.bytes += bytes_max_;
}

KeyHistory::~KeyHistory() {
  --room_.count;
  room_.bytes -= bytes_max_;
}

bool KeyHistory::grow() {
  const size_t bytes = std::min(2 * bytes_max_, allowed_bytes_);
  // A few that take more than the usual room would leave none for other huge keys.
  const HistoryNeed need = bytes > room_.limits.bytes_max ? HistoryNeed::kShort : need_;
  if (bytes <= bytes_max_ || !room_.has(bytes - bytes_max_, static_cast<size_t>(need)))
    return false;
  room_.bytes += bytes - std::exchange(bytes_max_, bytes);
  return true;
}

bool KeyHistory::take_used() {
  const size_t first_bytes = room_.limits.first_bytes();
  if (std::exchange(looked_next_, next_) == next_ && bytes_max_ > first_bytes) {
    while (!touched_.empty()) forget_oldest();
    places_.rehash(0);
    while (versions_.size() > 1) versions_.pop_front();
    room_.bytes -= std::exchange(bytes_max_, first_bytes) - first_bytes;
  }
  return std::exchange(is_used_, false);
}

// Replicas send back to each other what they received. Known facts must not count as news, or they
// would circulate forever.
void KeyHistory::add(const Fact& fact) {
  if (fact.kind == FactKind::kValue) return begin_anew(fact.stamp);
  // There is no way to tell whether registers are news.
  if (fact.kind == FactKind::kRegisters) return forget_all();
  if (is_part(fact) && part_ops(type_of_part(fact)).tell_one == nullptr) return forget_all();
  Touched touched;
  if (is_of_item(fact)) {
    touched.kind = Element::Kind::kItem;
    touched.item = fact.item;
    touched.count = fact.count;
  } else if (fact.kind == FactKind::kPatch) {
    touched.kind = Element::Kind::kPatch;
    touched.item.stamp = fact.stamp;
    FrameWriter patch;
    patch.add(0, {}, fact);
    touched.name = patch.finish();
  } else if ((row_of(fact.kind).parts & kPartElement) != 0) {
    touched.name = fact.element;
  } else {
    return;
  }
  const uint64_t identity = hash_of_fact(fact);
  auto [known, is_new] = places_.try_emplace(key_of(touched), next_);
  if (!is_new) {
    auto old = touched_.find(known->second);
    const std::vector<uint64_t>& facts = old->second.facts;
    const bool removes_more = touched.count > old->second.count;
    if (!removes_more && contains(facts, identity)) return;
    bytes_ -= old->second.bytes();
    const uint32_t count = std::max(touched.count, old->second.count);
    touched = std::move(old->second);
    touched.count = count;
    touched_.erase(old);
    known->second = next_;
    if (touched.facts.size() == kFactsMax) touched.facts.erase(touched.facts.begin());
  }
  touched.facts.push_back(identity);
  bytes_ += touched.bytes();
  touched_.emplace_hint(touched_.end(), next_++, std::move(touched));
  while (bytes_ > bytes_max_) {
    if (!grow()) forget_oldest();
  }
}

void KeyHistory::add_all(const std::vector<Fact>& facts) {
  // So many would push each other out, which takes as long as merging them.
  constexpr size_t kManyMin = 4096;
  if (facts.size() > std::max(kManyMin, kFactsMax * allowed_bytes_ / kElementBytes))
    return forget_all();
  for (const Fact& fact : facts) add(fact);
}

void KeyHistory::add_version(Digest version) {
  if (!versions_.empty() && versions_.back().version == version) versions_.pop_back();
  versions_.push_back({version, next_});
  if (versions_.size() > versions_max() && versions_max() < kVersionsMax) (void)grow();
  if (versions_.size() > versions_max()) versions_.pop_front();
}

size_t KeyHistory::versions_max() const {
  return std::clamp(bytes_max_ / kRoomPerVersion, kVersionsMin, kVersionsMax);
}

HistoryPlace KeyHistory::place_of(Digest version) const {
  for (auto at = versions_.rbegin(); at != versions_.rend(); ++at) {
    if (at->version == version) return {id_, at->next};
  }
  return {};
}

bool KeyHistory::may_tell_all(int64_t now_ms) {
  constexpr int64_t kPauseMs = 20;
  if (now_ms >= told_all_ms_ && now_ms < told_all_ms_ + kPauseMs) return false;
  told_all_ms_ = now_ms;
  return true;
}

// A string that results from a known patch may also arrive whole, from a replica that received it
// whole.
void KeyHistory::begin_anew(Stamp stamp) {
  const Element patch{.kind = Element::Kind::kPatch, .item = {.stamp = stamp}};
  if (stamp <= whole_ || places_.contains(key_of(patch))) return;
  whole_ = stamp;
  forget_all();
}

void KeyHistory::forget_all() {
  while (!touched_.empty()) forget_oldest();
  forgotten_ = next_++;
}

void KeyHistory::forget_oldest() {
  auto oldest = touched_.begin();
  bytes_ -= oldest->second.bytes();
  forgotten_ = oldest->first;
  places_.erase(key_of(oldest->second));
  touched_.erase(oldest);
}

}  // namespace dyno
