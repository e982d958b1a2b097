// SPDX-License-Identifier: Apache-2.0
//
// A replica and a store in a folder of its own, for tests of what writes the one to the other.
#pragma once

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "engine/disk/store/rocks_store.h"
#include "src/storage/log/record_writer.h"
#include "tests/support/replica_node.h"
#include "tests/support/rocks_faulty_disk.h"

namespace dyno {

struct StoredNode {
  StoredNode() { open(); }
  ~StoredNode() {
    store.close();
    std::filesystem::remove_all(folder);
  }
  StoredNode(const StoredNode&) = delete;
  StoredNode& operator=(const StoredNode&) = delete;

  void open() {
    RocksStore::Options options = FaultyDisk::options(faults, folder + "/db");
    options.hash_rule = node.client.keyspace().hash_rule();
    REQUIRE(store.open(options) == "");
  }
  [[nodiscard]] SlotIndex slot_of_key(std::string_view name) {
    return node.client.keyspace().hash(name).slot();
  }
  // What the node has written since the last call.
  [[nodiscard]] FrameQueue take_frames() {
    FrameQueue queue;
    for (const ReplicaNode::Written& each : std::exchange(node.written, {})) {
      const std::string_view frame = each.frame;
      queue.append({{&frame, 1}});
    }
    return queue;
  }
  // The string that a restart would find under that name; empty if there is none.
  [[nodiscard]] std::string stored(std::string_view name) {
    const RocksStore::KeyRead read = store.read_key({slot_of_key(name), 0, name});
    REQUIRE(read.failure == "");
    std::vector<Delta> deltas;
    if (read.bytes.empty()) return {};
    REQUIRE(read_frame(read.bytes, &deltas) == "");
    const auto value = std::ranges::find(deltas[0].facts, FactKind::kValue, &Fact::kind);
    return value == deltas[0].facts.end() ? std::string() : std::string(value->value);
  }
  [[nodiscard]] std::string record(std::string_view name) {
    std::string bytes;
    REQUIRE(store.get(name, &bytes) == "");
    return bytes;
  }

  const std::string folder =
      std::filesystem::temp_directory_path() / ("dyno-stored-node-" + std::to_string(::getpid()));
  const std::shared_ptr<FaultyDisk> faults = std::make_shared<FaultyDisk>();
  ReplicaNode node{1};
  RocksStore store;
  KnownRecords known;
  FormatIdentity identity{node.replica, {}};
  RecordWriter writer{node.replica, store, known, identity};
};

// The records that a batch puts, other than those of keys.
[[nodiscard]] inline std::map<std::string, std::string> records_in(const RocksStore::Batch& batch) {
  std::map<std::string, std::string> records;
  std::string_view rest = batch.changes();
  while (const std::optional<Change> change = Change::take(&rest)) {
    records[std::string(RecordKey::read(change->key).name)] = change->bytes;
  }
  return records;
}

}  // namespace dyno
