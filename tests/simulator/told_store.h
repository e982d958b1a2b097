// SPDX-License-Identifier: Apache-2.0
//
// The parts of the production store (src/peers/store/ring_store.h), some of which also tell a
// listener what the ring asks of them.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "ring/core/slot_set.h"
#include "src/peers/store/ring_store.h"

namespace dyno::simulator {

// Hears what the ring does to the data.
struct StoreListener {
  std::function<void(std::string_view frames)> committed;  // They are merged from a log.
  std::function<void(std::string_view frames, bool is_state)> applied;  // May be empty.
  std::function<void(const DropLimits& limits, bool spares)> dropped;
  // Asked about each write; may be empty.
  std::function<bool(std::string_view frame)> refuses;
  std::function<bool()> has_no_time;
  bool is_crowded = false;
  bool is_lied_to = false;
};

class ToldStore {
 public:
  // Digests are computed only for the slots `used`, which must outlive this.
  ToldStore(Replica& replica, const Topology& topology, NodeIndex self,
            StoreContext::WallClock unix_ms, StoreListener listener, const SlotSet& used);
  ~ToldStore();

  [[nodiscard]] Store parts();

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace dyno::simulator
