// SPDX-License-Identifier: Apache-2.0
//
// Applies a source's write to a ring that refuses keys of several owners. The source has run
// the command, so its conditions hold; and nothing else writes these keys, so it can be taken
// apart into commands with one key each.
#pragma once

#include <span>

#include "engine/execution/command.h"
#include "src/transfer/import/key_ledger.h"
#include "src/transfer/import/write_pipeline.h"

namespace dyno {

class CrossOwnerWrite {
 public:
  // `db` is selected. `keys` are the indexes of the keys among the words.
  CrossOwnerWrite(WritePipeline& pipeline, KeyLedger& ledger, DatabaseIndex db, Words words,
                  std::span<const int> keys)
      : pipeline_(pipeline), ledger_(ledger), db_(db), words_(words), keys_(keys) {}

  [[nodiscard]] bool apply(const CommandSpec& spec);

 private:
  [[nodiscard]] static bool is_beyond_one_owner(std::string_view reply);
  [[nodiscard]] bool set_each();
  [[nodiscard]] bool move_element(std::string_view from_end, std::string_view to_end);
  // Gives `to` the value and the deadline of `from`, or deletes it.
  [[nodiscard]] bool copy_key(std::string_view from, std::string_view to, uint64_t to_db);
  [[nodiscard]] bool run_on_copies(const CommandSpec& spec);

  WritePipeline& pipeline_;
  KeyLedger& ledger_;
  const DatabaseIndex db_;
  const Words words_;
  const std::span<const int> keys_;
};

// The database of the last key of COPY or MOVE; `db` for other commands.
[[nodiscard]] uint64_t destination_db(std::string_view name, Words words, uint64_t db);

}  // namespace dyno
