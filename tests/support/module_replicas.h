// SPDX-License-Identifier: Apache-2.0
//
// Replicas with disks, for the tests of JSON documents and Bloom filters. They use two keys.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "engine/types/data_type.h"
#include "engine/types/rdb_ops.h"
#include "tests/support/folded_log.h"
#include "tests/support/replica_node.h"

namespace dyno {

inline std::shared_ptr<const CommandTable> commands_with_modules() {
  static const auto kTable = [] {
    auto table = std::make_shared<CommandTable>();
    for (const auto& family : kEngineFamilies) table->add(family);
    for (const DataType* type : all_types()) {
      if (is_added(type->type)) type->add_commands(*table);
    }
    return table;
  }();
  return kTable;
}

struct ModuleReplica {
  static constexpr const char* kKeys[] = {"k", "other"};

  explicit ModuleReplica(uint8_t rack, uint32_t seed = 1)
      : node(rack, 1, commands_with_modules()), log(seed) {
    node.slots.clear();
    for (const char* key : kKeys) node.slots.push_back(node.client.keyspace().hash(key).slot());
    node.slots.erase(std::unique(node.slots.begin(), node.slots.end()), node.slots.end());
    node.replica.set_log(&log);
  }

  std::string operator()(std::string_view line) { return node(line); }
  std::string shown() {
    std::string text;
    for (const std::string key : kKeys) text += node("DUMP " + key) + node("PEXPIRETIME " + key);
    return text;
  }
  // What it has written since the last time.
  std::vector<std::string> take() {
    std::vector<std::string> frames;
    for (auto& each : std::exchange(node.written, {})) frames.push_back(std::move(each.frame));
    return frames;
  }
  void receive(const std::vector<std::string>& frames) {
    for (const std::string& frame : frames) REQUIRE(node.receive(frame).refused == "");
  }
  void swap_writes(ModuleReplica& other) {
    other.receive(take());
    receive(other.take());
    check_equal(other);
  }
  void check_equal(ModuleReplica& other) {
    REQUIRE(shown() == other.shown());
    REQUIRE(node.digest() == other.node.digest());
    REQUIRE(other.node.damaged_slot() == -1);
  }
  void check_restart() {
    ModuleReplica next(9);
    next.node.client.now_ms = node.client.now_ms;
    log.replay([&](std::string_view frame) { REQUIRE(next.node.load(frame, 3) == ""); });
    check_equal(next);
  }
  // Of a new replica, in parts of about that size. Returns their number.
  int check_repair(size_t part_bytes) {
    ModuleReplica fresh(8);
    fresh.node.client.now_ms = node.client.now_ms;
    int parts = 0;
    for (const std::string key : kKeys) {
      std::string place;
      do {
        FrameWriter frame;
        node.locked(key, [&] {
          export_part(node.replica, 0, key, node.client.now_ms, part_bytes, &place, &frame);
        });
        if (frame.empty()) continue;
        REQUIRE(fresh.node.receive(frame.finish(), FrameOrigin::kState).refused == "");
        ++parts;
      } while (!place.empty());
    }
    check_equal(fresh);
    return parts;
  }
  // Replaces the value by its saved form, as when it has been on disk for a while.
  void reload(const std::string& name) {
    node.locked(name, [&] {
      LiveKey live(node.client.executor(), 0, name, INT64_MIN);
      Key& key = live.key();
      if (!key.exists() || !is_added(key.type())) return;
      const RdbOps& rdb = *data_type(key.type()).rdb;
      std::string object;
      rdb.save_exactly != nullptr ? rdb.save_exactly(key.entry(), &object)
                                  : static_cast<void>(rdb.save(key.entry(), &object));
      std::string_view rest = object;
      OwnedEntry loaded = rdb.load(&rest, UINT32_MAX);
      REQUIRE((loaded != nullptr && rest.empty()));
      const size_t bytes = value_ops(loaded.get()).value_bytes(loaded.get());
      Entry* entry = Entry::make_like(key.entry(), key.type(), loaded->encoding(), bytes);
      std::memcpy(entry->value(), loaded->value(), bytes);
      memory::release(loaded.release());
      key.put(entry);
    });
  }

  ReplicaNode node;
  FoldedLog log;
};

// Three replicas run commands, and get each other's writes late, twice and in any order. Then all
// must be equal, and so must what repairs and restarts make of them.
inline void check_history(uint32_t seed, int steps,
                          const std::function<void(std::mt19937&, ModuleReplica&)>& write,
                          const std::function<void(ModuleReplica&)>& check_end = {}) {
  CAPTURE(seed);
  std::mt19937 random(seed);
  std::deque<ModuleReplica> replicas;
  for (uint8_t rack = 1; rack <= 3; ++rack) replicas.emplace_back(rack, seed);
  const auto any = [&]() -> ModuleReplica& { return replicas[random() % replicas.size()]; };
  std::vector<std::string> frames;
  for (int step = 0; step < steps; ++step) {
    for (ModuleReplica& each : replicas) ++each.node.client.now_ms;
    ModuleReplica& writer = any();
    write(random, writer);
    for (std::string& frame : writer.take()) frames.push_back(std::move(frame));
    for (size_t i = 0; i < 1 + seed % 6 && !frames.empty(); ++i) {
      any().receive({frames[frames.size() - 1 - random() % std::min<size_t>(frames.size(), 8)]});
    }
    if (random() % 16 == 0) any().reload("k");
    if (ModuleReplica& to = any(); random() % 16 == 0 && &to != &writer) to.node.pull(writer.node);
    if (random() % 32 == 0) any().check_restart();
    REQUIRE(writer.node.damaged_slot() == -1);
  }
  for (ModuleReplica& each : replicas) {
    std::shuffle(frames.begin(), frames.end(), random);
    each.receive(frames);
  }
  replicas[1].node.collect(replicas[1].node.replica.clock().last());
  for (ModuleReplica& each : replicas) {
    replicas[0].check_equal(each);
    each.check_restart();
  }
  replicas[1].check_repair(200);
  if (check_end) check_end(replicas[2]);
}

// One that works on a key of any type.
inline std::string draw_key_command(std::mt19937& random) {
  const char* const lines[] = {"DEL k",
                               "SET k text",
                               "HSET k f v",
                               "EXPIRE k 1000",
                               "PERSIST k",
                               "RENAME other k",
                               "RENAME k other",
                               "COPY k other REPLACE",
                               "COPY other k REPLACE"};
  return lines[random() % std::size(lines)];
}

}  // namespace dyno
