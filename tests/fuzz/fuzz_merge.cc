// SPDX-License-Identifier: Apache-2.0
//
// Fuzz target of merging: the input is the random numbers from which frames of hostile facts about
// one key are made. Two nodes that merge them in different orders must end with the same digest,
// which must match their state, once they have exchanged what cannot be merged without the rest:
// patches, and data that a deadline had hidden until it was extended. A third node that merges only
// the state must end with the same digest, too.
//
// Whatever the bytes are, the rest of a fact follows from its stamp, kind and element. Stamps
// promise that, and a peer that breaks the promise harms only its own writes.
#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/delta/flush_map.h"
#include "engine/types/string/raised_registers.h"
#include "protocol/check.h"
#include "tests/support/drawn_stream_parts.h"
#include "tests/support/replica_node.h"

namespace dyno {
namespace {

constexpr size_t kInputMax = 512;
constexpr int64_t kNowMs = kStampEpochMs + 10'000;
constexpr std::string_view kKey = "key";
constexpr uint32_t kRegisters = 4;

// Numbers out of the input; zeros behind its end.
struct Draws {
  const uint8_t* at;
  const uint8_t* end;

  uint32_t operator()(uint32_t n) { return at < end ? *at++ % n : 0; }
};

// The same number for the same fact, whenever it is drawn.
uint32_t said(const Fact& fact, uint32_t n) {
  uint64_t hash = fact.stamp * 0x9e3779b97f4a7c15 + static_cast<uint64_t>(fact.kind) * 31 +
                  (fact.element.empty() ? 0 : static_cast<uint8_t>(fact.element[0]));
  hash += (fact.item.stamp + fact.item.index) * 7 + fact.total.generation * 3 + fact.total.actor;
  return static_cast<uint32_t>((hash ^ hash >> 29) * 0xbf58476d1ce4e5b9 >> 33) % n;
}

Stamp draw_stamp(Draws& draws) {
  uint32_t byte = draws(36);
  return make_stamp(kStampEpochMs + 1 + byte % 6, byte / 18,
                    static_cast<uint8_t>(1 + byte / 6 % 3));
}

void draw_total(Draws& draws, Fact* fact) {
  constexpr Type kTypes[] = {Type::kString, Type::kHash, Type::kZSet};
  fact->type = kTypes[draws(3)];
  if (fact->type == Type::kString) fact->element = {};
  fact->total.actor = make_actor(static_cast<uint8_t>(1 + draws(2)), draws(2));
  fact->total.generation = std::min(draw_stamp(draws), fact->stamp);
  fact->total.stamp = fact->stamp;
  // Halves add up exactly in any order.
  fact->total.sum = {static_cast<int>(said(*fact, 11)) - 5, said(*fact, 3) * 0.5L};
}

void draw_item(Draws& draws, Fact* fact) {
  fact->item = {draws(2) != 0, draws(3), std::min(draw_stamp(draws), fact->stamp)};
  if (fact->stamp > fact->item.stamp && draws(3) == 0) {
    fact->item.offset = draws(2) == 0 ? -1 : 1;
    fact->item.inserted = std::clamp(draw_stamp(draws), fact->item.stamp + 1, fact->stamp);
  } else if (fact->kind == FactKind::kItemGone) {
    fact->count = 1 + draws(2);
  }
}

void draw_stream_part(Draws& draws, Fact* fact) {
  static std::set<std::string> values;  // Facts point into it.
  const std::vector<std::string>& names = stream_part_names();
  fact->element = names[draws(static_cast<uint32_t>(names.size()))];
  if (fact->kind != FactKind::kStreamPart) return;
  fact->value = *values.insert(stream_part_value(fact->element, said(*fact, 1024))).first;
}

Fact draw_fact(Draws& draws) {
  static constexpr std::string_view kElements[] = {"a", "b", "c"};
  static constexpr std::string_view kValues[] = {"", "1", "22", "x", "yyyyyyyyyy"};
  static constexpr std::string_view kRaised[] = {{},
                                                 {"\0\0\1", sketch::kRaisedBytes},
                                                 {"\1\0\3", sketch::kRaisedBytes},
                                                 {"\0\0\2\2\0\1", 2 * sketch::kRaisedBytes}};
  static constexpr int64_t kDeadlines[] = {-1, kStampEpochMs + 3, kStampEpochMs + 1000,
                                           kNowMs + 10'000};
  static constexpr double kScores[] = {-1, 0, 0.5, 2};
  Fact fact{.kind =
                static_cast<FactKind>(1 + draws(static_cast<uint32_t>(FactKind::kStreamPartGone)))};
  fact.stamp = draw_stamp(draws);
  const uint16_t parts = row_of(fact.kind).parts;
  if ((parts & kPartPrev) != 0 && draws(2) != 0) fact.prev = draw_stamp(draws);
  if ((parts & kPartElement) != 0) fact.element = kElements[draws(3)];
  if ((parts & kPartSum) != 0) draw_total(draws, &fact);
  if ((parts & kPartItem) != 0) draw_item(draws, &fact);
  if (fact.kind == FactKind::kType) fact.type = static_cast<Type>(draws(kTypeLimit));
  if ((parts & kPartDeadline) != 0) fact.number = kDeadlines[said(fact, 4)];
  if ((parts & kPartOffset) != 0) fact.number = said(fact, 12);
  if ((parts & kPartScore) != 0) fact.score = kScores[said(fact, 4)];
  if (is_of_stream(fact)) {
    draw_stream_part(draws, &fact);
  } else if (fact.kind == FactKind::kRegisters) {
    fact.value = kRaised[said(fact, kRegisters)];
  } else if ((parts & kPartValue) != 0) {
    fact.value = kValues[said(fact, 5)];
  }
  return fact;
}

// Most flushes name no tokens. The others have the key's token at an edge, just within or outside.
Flush draw_flush(Draws& draws, Stamp stamp, Token token) {
  const std::vector<TokenRange> choices[] = {{{0, token}},
                                             {{token, token}},
                                             {{token + 1, UINT32_MAX}},
                                             {{0, token - 1}, {token + 1, UINT32_MAX}}};
  const uint32_t choice = draws(2 * std::size(choices));
  Flush flush{.db = 0, .stamp = stamp};
  if (choice >= std::size(choices)) flush.ranges = choices[choice - std::size(choices)];
  return flush;
}

// Frames, each of some facts of the key, or of one flush.
std::vector<std::string> draw_frames(Draws& draws, Token token) {
  std::vector<std::string> frames;
  FrameWriter frame;
  while (draws.at < draws.end) {
    Fact fact = draw_fact(draws);
    const bool flushes = fact.kind == FactKind::kFlush;
    if (!frame.empty() && (flushes || draws(3) == 0)) {
      frames.emplace_back(frame.finish());
      frame.clear();
    }
    if (!flushes) {
      frame.add(0, kKey, fact);
      continue;
    }
    write_flush(draw_flush(draws, fact.stamp, token), &frame);
    frames.emplace_back(frame.finish());
    frame.clear();
  }
  if (!frame.empty()) frames.emplace_back(frame.finish());
  return frames;
}

void begin(ReplicaNode& node) {
  node.client.now_ms = kNowMs;
  node.slots = {node.client.keyspace().hash(kKey).slot()};
}

void take(ReplicaNode& node, const std::string& frame) {
  DYNO_CHECK(node.receive(frame).refused.empty());
  DYNO_CHECK(node.damaged_slot() == -1);
}

void check_equal(ReplicaNode& a, ReplicaNode& b) {
  DYNO_CHECK(a.damaged_slot() == -1 && b.damaged_slot() == -1);
  DYNO_CHECK(a.digest() == b.digest());
  DYNO_CHECK(a.describe() == b.describe());
}

void merge_in_two_orders(const uint8_t* data, size_t size) {
  Draws draws{data, data + size};
  ReplicaNode forth(1);
  ReplicaNode back(2);
  ReplicaNode fresh(3);
  for (ReplicaNode* node : {&forth, &back, &fresh}) begin(*node);
  const std::vector<std::string> frames =
      draw_frames(draws, forth.client.keyspace().hash(kKey).token);
  for (const std::string& frame : frames) take(forth, frame);
  for (size_t i = frames.size(); i-- > 0;) take(back, frames[i]);
  forth.pull(back);
  back.pull(forth);
  check_equal(forth, back);
  fresh.pull(back);
  check_equal(fresh, back);
  // Once more: what had been hidden when it came, and would show now, is there again.
  for (const std::string& frame : frames) take(back, frame);
  for (const std::string& frame : frames) take(forth, frame);
  forth.pull(back);
  back.pull(forth);
  check_equal(forth, back);
}

}  // namespace
}  // namespace dyno

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size <= dyno::kInputMax) dyno::merge_in_two_orders(data, size);
  return 0;
}
