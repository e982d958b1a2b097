// SPDX-License-Identifier: Apache-2.0
//
// The versions and states of single keys in the replica, and how far other nodes have the histories
// of large ones (engine/replica/key_history.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/replica/key_export.h"
#include "engine/replica/key_state.h"
#include "ring/core/key_store.h"
#include "ring/core/merge_store.h"
#include "src/peers/store/store_context.h"

namespace dyno {

class KeyStates : public KeyStore {
 public:
  KeyStates(const StoreContext& context, MergeStore& merger)
      : replica_(context.replica()), context_(context), merger_(merger) {}

  void expect_keys(std::span<const RequestKey> keys) override;
  void note_reads(std::span<const KeyRead> keys) override;
  [[nodiscard]] Version version(const RequestKey& key, bool tombstones) override;
  // Appends the key's whole state, however large. False: not yet.
  [[nodiscard]] bool export_key(const RequestKey& key, std::string* frames);
  [[nodiscard]] Exported export_rest(const RequestKey& key, Stamp since, HistoryPlace* place,
                                     std::string* frames) override;
  [[nodiscard]] Stamp flushed(const RequestKey& key) override;
  [[nodiscard]] std::string flush_frame(const RequestKey& key, Stamp stamp) override;
  [[nodiscard]] bool lacks_rest(const RequestKey& key, HistoryPlace place) override;
  [[nodiscard]] Compared compare(const RequestKey& key, Version known, bool tombstones) override;
  [[nodiscard]] bool has_had(const RequestKey& key, NodeIndex node, HistoryPlace place,
                             Version version) override;
  [[nodiscard]] bool may_await(const RequestKey& key) override;
  [[nodiscard]] Stamp latest(const RequestKey& key) override;
  [[nodiscard]] bool is_cold(const RequestKey& key) override;
  [[nodiscard]] HistoryPlace had_from(NodeIndex node, const RequestKey& key) override;
  [[nodiscard]] uint32_t losses() override { return replica_.losses(); }
  [[nodiscard]] MergeStore::Applied apply_rest(const RequestKey& key, NodeIndex from,
                                               HistoryPlace place, uint32_t losses,
                                               std::string_view frames) override;
  void ask_ahead_for_rest(std::string_view frames) override { merger_.ask_ahead(frames); }
  [[nodiscard]] bool is_any_lost(std::span<const std::string_view> names) override;

 private:
  // Null if it has none. REQUIRES: the slot is locked.
  [[nodiscard]] KeyHistory* history_of(const RequestKey& key);

  Replica& replica_;
  const StoreContext& context_;
  MergeStore& merger_;
};

}  // namespace dyno
