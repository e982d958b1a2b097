// SPDX-License-Identifier: Apache-2.0
//
// Applies the snapshot and the writes of a Redis server to a node or a ring, as a client of one
// node. On a ring it works at dc_primary, so the writes of a key keep their order.
//
// With a ledger, the source is one among others: its flushes remove only what it has brought.
// Without one, all data is the source's.
//
// Used by one thread. After a failure, all calls fail.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "src/transfer/formats/command_translator.h"
#include "src/transfer/formats/node_requests.h"
#include "src/transfer/formats/omissions.h"
#include "src/transfer/formats/rdb_reader.h"
#include "src/transfer/import/key_ledger.h"
#include "src/transfer/import/write_pipeline.h"

namespace dyno {

struct IndexCommands;

class Importer {
 public:
  struct Options {
    // Writes will follow the snapshot, so deadlines are held until release_deadlines().
    bool holds_deadlines = false;
    // It may have a ledger nevertheless, which then only finds the held deadlines.
    bool owns_all_data = false;
    // An earlier importer of the same source may have left some.
    bool finds_held_deadlines = false;
    // Needed for writes on a ring, and unless it owns all data.
    KeyLedger* ledger = nullptr;
    // add() leaves the keys, libraries, indexes, aliases and dictionaries alone that the node has.
    // It writes at the ring's own level then.
    bool keeps_existing = false;
  };

  Importer(ServerLink& node, const CommandTable& commands, Options options, Omissions& omissions,
           Warn warn);

  // Comes first.
  [[nodiscard]] bool begin();
  // Removes the keys and libraries that are the source's.
  [[nodiscard]] bool forget_source();
  [[nodiscard]] bool add(const RdbRecord& record);
  // The commands of a transaction wait for its EXEC.
  [[nodiscard]] bool apply(Words words);
  [[nodiscard]] bool is_in_transaction() const { return transaction_.has_value(); }
  void drop_transaction() { transaction_.reset(); }
  // The node has applied all so far.
  [[nodiscard]] bool settle();
  // Lets keys expire by themselves again.
  [[nodiscard]] bool release_deadlines();
  // The same for all that a scan finds, whichever import has brought them.
  [[nodiscard]] bool release_by_scan(KeyScan::Of keys_of);
  // Waits until the disk and the other racks have all, and warns of keys that were evicted.
  [[nodiscard]] bool finish();

  [[nodiscard]] const ImportFailure& failure() const { return pipeline_.failure(); }
  [[nodiscard]] const NodeFacts& node() const { return facts_; }
  // Keys of snapshots.
  [[nodiscard]] int64_t key_count() const { return key_count_; }
  // Those of them that the node had already. REQUIRES: Options::keeps_existing, and settle().
  [[nodiscard]] int64_t kept_count() const { return pipeline_.busy_keys(); }
  // By this node since begin(); nothing if it does not tell.
  [[nodiscard]] std::optional<int64_t> count_evictions();

 private:
  using Transaction = std::vector<std::vector<std::string>>;

  [[nodiscard]] bool define(const IndexCommands& commands);
  [[nodiscard]] bool add_key(const RdbRecord& record);
  [[nodiscard]] bool add_library(std::string_view code);
  [[nodiscard]] bool may_queue(const std::vector<std::string>& words) const;
  [[nodiscard]] bool run_transaction();
  [[nodiscard]] bool run(Words words);
  [[nodiscard]] bool run_on_keys(const CommandSpec& spec, Words words);
  [[nodiscard]] bool run_without_keys(const CommandSpec& spec, Words words);
  [[nodiscard]] bool run_function_command(std::string_view name, Words words);
  // Of the source's keys or libraries, those whose database is between the two.
  [[nodiscard]] bool remove_own(uint64_t first_db, uint64_t last_db);
  [[nodiscard]] bool delete_library(std::string_view name);
  // Lets `visit` write for each name of the ledger: see KeyLedger::sweep().
  [[nodiscard]] bool sweep(const std::function<bool(KeyLedger::Name&)>& visit);
  void note(uint64_t db, std::string_view key, bool is_timed, bool is_deleted = false);
  [[nodiscard]] bool passes(const std::string& error) {
    return error.empty() || pipeline_.fail(error);
  }

  ServerLink& link_;
  const CommandTable& commands_;
  const Options options_;
  Omissions& omissions_;
  const Warn warn_;
  WritePipeline pipeline_;
  CommandTranslator translator_;
  NodeFacts facts_;
  uint64_t db_ = 0;  // That the source has selected.
  std::optional<Transaction> transaction_;
  std::vector<int> keys_;
  std::string payload_;
  int64_t key_count_ = 0;
  int64_t evictions_before_ = 0;
  bool has_held_ = options_.finds_held_deadlines;
  bool has_told_of_functions_ = false;
};

}  // namespace dyno
