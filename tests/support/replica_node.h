// SPDX-License-Identifier: Apache-2.0
//
// A replica inside the test's process: an engine, its replicated state, and the frames that it
// wrote, which the test delivers to other nodes as it likes.
#pragma once

#include <functional>
#include <mutex>
#include <numeric>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/live_key.h"
#include "engine/replica/key_export.h"
#include "engine/replica/merge.h"
#include "engine/replica/missing_values.h"
#include "engine/replica/origin.h"
#include "engine/replica/replica.h"
#include "tests/support/command_storm.h"
#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"

namespace dyno {

class ReplicaNode final : public FrameSink {
 public:
  static constexpr uint64_t kSecret = 0x5ec2e7;

  explicit ReplicaNode(uint8_t rack, uint32_t incarnation = 1,
                       std::shared_ptr<const CommandTable> commands = all_commands())
      : client(std::move(commands)),
        replica(client.executor(), rack, incarnation, kSecret),
        origin(replica) {
    client.now_ms = 1'800'000'000'000;
    std::iota(slots.begin(), slots.end(), SlotIndex{0});
    replica.set_sink(this);
    client.executor().set_recorder(&origin);
  }

  struct Written {
    Stamp stamp;
    std::string frame;
    std::vector<Token> tokens;  // Of its keys; none: the frame is for every node.
  };
  void emit(Token token, Stamp stamp, std::string_view frame) override {
    written.push_back({stamp, std::string(frame), {token}});
  }
  void emit_everywhere(Stamp stamp, std::string_view frame) override {
    written.push_back({stamp, std::string(frame), {}});
  }
  [[nodiscard]] bool is_sole_writer(Token /*token*/) const override { return is_sole; }

  std::string operator()(std::string_view line) {
    std::vector<std::string> words;
    return split_words(line, &words) ? run(words) : "unbalanced quotes";
  }
  std::string run(const std::vector<std::string>& words) {
    std::string reply = client.run(words);
    while (client.session().awaits_disk && waits()) reply = client.run(words);
    return reply;
  }
  // Evicts the key, as if memory were full.
  void evict(std::string_view name) {
    int64_t now_ms = origin.now_ms(client.now_ms);
    SlotIndex slot = client.keyspace().hash(name).slot();
    client.executor().run_under_locks({slot}, false, now_ms, [&] {
      LiveKey live(client.executor(), 0, name, INT64_MIN);
      if (!live.key().exists()) return;
      origin.begin_command(now_ms);
      origin.record({.kind = EffectKind::kEvicted, .key = name});
      live.key().drop();
    });
    origin.commit();
  }

  MergeOutcome receive(std::string_view frame, FrameOrigin from = FrameOrigin::kWrite) {
    std::vector<Delta> deltas;
    if (!read_frame(frame, &deltas).empty()) return merge(replica, frame, from, client.now_ms);
    for (;;) {
      MergeOutcome outcome = merge(replica, deltas, from, client.now_ms, /*logged=*/frame);
      if (!outcome.lacks_values || !waits()) return outcome;
    }
  }
  // As a node does at its start, so many facts at a time.
  std::string load(std::string_view frame, size_t part_facts) {
    std::vector<Delta> deltas;
    DYNO_CHECK(read_frame(frame, &deltas).empty());
    if (is_flush(deltas[0])) return receive(frame, FrameOrigin::kState).refused;
    return merge_stored(replica, deltas[0].db, deltas[0].key, frame, client.now_ms, part_facts);
  }
  // Merges everything that another node holds, tombstones included.
  void pull(ReplicaNode& other) {
    for (SlotIndex slot : other.slots) {
      // All slots know the same flushes.
      const bool is_empty = other.replica.slot(slot).keys().empty() &&
                            other.client.keyspace().slot(slot).table.empty();
      if (is_empty && slot != other.slots.front()) continue;
      other.export_slot(slot, [&](std::string_view frame) { take(frame); });
    }
  }
  // Calls visit(frame) with the flushes of the databases, then with the whole state of each key of
  // the slot.
  template <class Visit>
  void export_slot(SlotIndex slot, Visit&& visit) {
    for (const int db : replica.flushes().flushed()) {
      FrameWriter frame;
      export_flushes(replica, db, &frame);
      if (!frame.empty()) visit(frame.finish());
    }
    std::vector<std::pair<int, std::string>> keys;
    for_each_replicated_key(replica, slot,
                            [&](int db, std::string_view name) { keys.emplace_back(db, name); });
    for (const auto& [db, name] : keys) {
      FrameWriter frame;
      read_key(db, name, &frame);
      if (!frame.empty()) visit(frame.finish());
    }
  }
  void pull_key(ReplicaNode& other, int db, const std::string& name) {
    FrameWriter frame;
    other.read_key(db, name, &frame);
    if (!frame.empty()) take(frame.finish());
  }
  // Runs body() under the lock of the key's slot, and returns its result.
  template <class Body>
  auto locked(const std::string& name, Body body) {
    std::lock_guard lock(client.keyspace().slot(client.keyspace().hash(name).slot()).lock);
    return body();
  }
  // Writes the key's whole state to `frame`.
  void read_key(int db, const std::string& name, FrameWriter* frame) {
    while (locked(name, [&] { return lacks_value(replica, db, name); })) DYNO_CHECK(waits());
    locked(name, [&] { export_key(replica, db, name, client.now_ms, frame); });
  }
  // The version that replicas compare, with tombstones or without.
  [[nodiscard]] Digest version(const std::string& name, bool tombstones = true) {
    return locked(name, [&] { return compared_version(replica, 0, name, tombstones); });
  }

  // The data set as text, with keys and unordered elements sorted.
  [[nodiscard]] std::string describe() {
    return CommandStorm::describe(client, client.now_ms, &origin);
  }
  [[nodiscard]] Digest digest() {
    Digest sum;
    for (SlotIndex slot : slots) sum += replica.slot(slot).digest;
    return sum;
  }
  // The first slot whose digest is wrong, or -1.
  [[nodiscard]] int damaged_slot() {
    for (SlotIndex slot : slots) {
      if (!(replica.digest(slot) == replica.recomputed_digest(slot))) return slot;
    }
    return -1;
  }
  void collect(Stamp horizon) {
    for (SlotIndex slot : slots) replica.collect(slot, horizon, client.now_ms);
  }

  EngineClient client;
  Replica replica;
  Origin origin;
  std::vector<Written> written;
  bool is_sole = false;
  // Brings back the values on disk that were asked for. If it is empty, the caller has to.
  std::function<void()> bring_back;
  // The slots that may hold something: all, unless the test knows better.
  std::vector<SlotIndex> slots = std::vector<SlotIndex>(kSlotCount);

 private:
  // Made once: it would take longer than all else that a short-lived node does.
  static std::shared_ptr<const CommandTable> all_commands() {
    static const auto kTable = table_of(kEngineFamilies);
    return kTable;
  }
  [[nodiscard]] bool waits() const {
    if (bring_back) bring_back();
    return static_cast<bool>(bring_back);
  }
  void take(std::string_view frame) {
    MergeOutcome outcome = receive(frame, FrameOrigin::kState);
    DYNO_CHECK(outcome.refused.empty());
  }
};

}  // namespace dyno
