// SPDX-License-Identifier: Apache-2.0
//
// Merges the entries of the groups' logs into the replica, and undoes those that were not
// committed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "ring/core/entry_store.h"
#include "src/peers/store/data_lineage.h"
#include "src/peers/store/foreign_keys.h"
#include "src/peers/store/frame_merger.h"
#include "src/peers/store/store_context.h"
#include "src/peers/store/taken_slots.h"

namespace dyno {

class EntryMerger : public EntryStore {
 public:
  EntryMerger(const StoreContext& context, TakenSlots& taken, FrameMerger& merger,
              const DataLineage& lineage)
      : replica_(context.replica()),
        context_(context),
        taken_(taken),
        merger_(merger),
        lineage_(lineage) {}

  [[nodiscard]] Committed apply_committed(std::string_view frames, Stamp stamp,
                                          size_t bytes_max) override;
  [[nodiscard]] std::vector<Frame> split(std::string_view frames, Stamp stamp) override;
  [[nodiscard]] bool list_tokens(std::string_view frames, std::vector<Token>* tokens) override;
  [[nodiscard]] std::shared_ptr<BeforeImages> keep_images() override;
  [[nodiscard]] Rollback roll_back(BeforeImages& images, Tokens ranges) override;
  [[nodiscard]] Keys keys_in(std::string_view frames, Tokens ranges) override;
  [[nodiscard]] bool undo_flushes(std::string_view frames, Tokens ranges) override;
  [[nodiscard]] bool forget_keys(std::string_view frames, Tokens ranges) override;
  [[nodiscard]] size_t apply_copy(std::string_view states, size_t bytes_max) override;
  void limit_expiry(int64_t unix_ms) override { replica_.keyspace().limit_expiry(unix_ms); }

 private:
  // Nothing for a flush.
  [[nodiscard]] std::optional<Token> token_of_frame(std::string_view frame) const;
  // Calls visit() for the deltas of keys in the ranges, and for flushes that overlap them.
  void for_each_delta(std::string_view frames, Tokens ranges,
                      const std::function<void(const Delta&)>& visit) const;

  Replica& replica_;
  const StoreContext& context_;
  TakenSlots& taken_;
  FrameMerger& merger_;
  const DataLineage& lineage_;
  // Flushes that are being undone, by their first token and their database.
  std::map<Token, std::map<int, ForeignKeys>> flushed_;
};

}  // namespace dyno
