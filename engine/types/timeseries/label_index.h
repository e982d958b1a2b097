// SPDX-License-Identifier: Apache-2.0
//
// Which series of a node have which labels. It is local: the first query builds it from the keys,
// and from then on it follows their changes. So a node that gets no query by label pays nothing.
//
// Thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/execution/context.h"
#include "engine/memory/containers.h"
#include "engine/types/timeseries/label_filter.h"

namespace dyno::timeseries {

class LabelIndex final : public KeyObserver {
 public:
  explicit LabelIndex(Keyspace& keyspace) : keyspace_(keyspace) {}

  // For a command that locks slots itself: the keys of its database that may match. The caller must
  // look at each.
  [[nodiscard]] static std::vector<std::string> candidates(Context& context,
                                                           const LabelFilter& filter);
  // The value of a candidate may have come back from disk. Its slot is locked.
  static void note_loaded(Context& context, std::string_view key);

  void on_change(const KeyChange& change) override { look_at(change.db, change.key, false); }
  void on_change_of_all() override;

 private:
  using Name = std::pair<int, memory::Text>;
  // The labels are unknown if the value was on disk when the key was last looked at.
  using Listed = memory::Map<Name, std::optional<memory::Text>>;
  using Posting = memory::Set<const Listed::value_type*>;

  [[nodiscard]] static LabelIndex& of(Keyspace& keyspace);
  void build(Context& context);
  void look_at(int db, std::string_view key, bool is_building);
  void post(const Listed::value_type& listed, bool is_present);
  [[nodiscard]] std::vector<const Posting*> fewest_for(const LabelFilter& filter) const;

  Keyspace& keyspace_;
  // Each is guarded by its slot's lock, and changes only under mutex_ too. Null while empty.
  std::array<std::unique_ptr<Listed>, kSlotCount> by_slot_;
  std::mutex mutex_;                   // Guards the rest. After the lock of a slot.
  memory::NameMap<Posting> by_label_;  // By "name=value".
  Posting unknown_;
  uint64_t clearings_ = 0;
  bool is_built_ = false;
};

}  // namespace dyno::timeseries
