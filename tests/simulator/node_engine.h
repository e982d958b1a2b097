// SPDX-License-Identifier: Apache-2.0
//
// The data of a simulated process: its own engine, with the executor, keyspace and replicated state
// of a real one. The ring's state machines reach it through the production RingStore. Its clock is
// the world's.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/blocking.h"
#include "engine/maintenance/expirer.h"
#include "ring/consensus/proposals/entry_writer.h"
#include "ring/core/slot_set.h"
#include "ring/replication/joined_frames.h"
#include "src/peers/store/ring_store.h"
#include "tests/simulator/disk.h"
#include "tests/simulator/ledger.h"
#include "tests/simulator/told_store.h"
#include "tests/support/cold_values.h"
#include "tests/support/replica_node.h"

namespace dyno::simulator {

// All engines of a program share their counts of keys, and the end of one resets them. So the world
// keeps the engines of crashed processes until it ends.
class NodeEngine final : private FrameSink {
 public:
  // The hash seed of EngineClient's keyspaces.
  static constexpr uint64_t kHashSeed = 1;

  // `used`, which must outlive this, has the slots of all keys that commands have named. Digests of
  // other slots are not computed, since that would take most of the time.
  NodeEngine(const Topology& topology, NodeIndex self, uint32_t incarnation, int64_t unix_ms,
             const SlotSet& used);

  // Loads what the disk has, and logs all further changes there. The disk must outlive this.
  void use(Disk& disk);
  [[nodiscard]] Actor actor() const { return node_.replica.actor(); }
  [[nodiscard]] Stamp clock() { return node_.replica.clock().last(); }

  void set_time(int64_t unix_ms) { node_.client.now_ms = unix_ms; }
  // To be called for each lane and for the steward, as in a real process.
  [[nodiscard]] std::unique_ptr<ToldStore> make_store(StoreListener listener);

  // Runs encoded requests and returns the reply to the last one, or nothing when none ran because
  // values are on disk. They run as a leader's if the commit wait has leader states.
  [[nodiscard]] std::optional<std::string> run(std::string_view requests,
                                               CommitWait* commit_wait = nullptr);
  // Runs one command in a session of the caller's. `commit_wait` may be null.
  void run(Session& session, Args args, Reply& reply, CommitWait* commit_wait);
  [[nodiscard]] Executor& executor() { return node_.client.executor(); }
  [[nodiscard]] Replica& replica() { return node_.replica; }
  // For the next request, which may block. wake() is called when another one has served it.
  void prepare_wait(bool takes_only_local, uint64_t request_id, std::function<void()> wake);
  // Null unless the last request has blocked.
  [[nodiscard]] std::shared_ptr<Waiter> take_waiter() {
    return std::move(node_.client.session().waiter);
  }
  // Answers it as at a timeout; false if it has been served.
  [[nodiscard]] bool end_wait(const std::shared_ptr<Waiter>& waiter);
  // Runs one command in another database, whose values are never on disk.
  [[nodiscard]] std::string run_in(int db, const std::vector<std::string>& words);
  // From now on, values may leave memory and be on disk only.
  void spill() { cold_ = std::make_unique<ColdValues>(node_.client, &node_.replica); }
  // Null before spill().
  [[nodiscard]] ColdValues* cold() { return cold_.get(); }
  [[nodiscard]] bool is_lost(const std::string& key) { return store_.keys.is_lost(key); }
  // The frames written since the last call, joined as in a real process, with those in logs.
  [[nodiscard]] std::vector<Frame> take_written();
  // Removes expired keys.
  void expire(std::span<const SlotIndex> slots);
  void collect(SlotIndex slot, Stamp horizon) {
    node_.replica.collect(slot, horizon, node_.client.now_ms);
  }

  [[nodiscard]] std::string state_of(const std::string& key);
  [[nodiscard]] HeldKey held(const std::string& key) { return held_of(state_of(key)); }
  // Equal on two nodes when commands see the same key there.
  [[nodiscard]] Version version_of(const std::string& key, int db = 0);
  [[nodiscard]] bool has_tombstones(SlotIndex slot) {
    return !node_.replica.slot(slot).awaiting.empty();
  }
  [[nodiscard]] int64_t gone_keys() { return node_.replica.counts().gone_keys; }
  // See ReplicaNode.
  [[nodiscard]] std::string describe() {
    if (cold_) cold_->warm_all();
    return node_.describe();
  }
  [[nodiscard]] int damaged_slot() { return node_.damaged_slot(); }
  // Keeps histories of all collections that are compared, so short that they often do not suffice.
  void keep_histories(size_t bytes_max) {
    node_.replica.history_limits = {.elements_least = 1,
                                    .string_bytes_least = 1,
                                    .elements_at_once = 1,
                                    .string_bytes_at_once = 1,
                                    .elements_copied = bytes_max % 3 == 0 ? SIZE_MAX / 2 : 0,
                                    .bytes_max = bytes_max,
                                    .total_bytes_max = 100 * bytes_max};
  }
  // The tokens of which a leader's flush must be in its logs, in the present epoch.
  void set_held(const RangeSet& held) { held_ = held; }
  [[nodiscard]] PlantedFaults& faults() { return node_.replica.plant(); }

 private:
  void emit(Token token, Stamp stamp, std::string_view frame) override;
  void emit_everywhere(Stamp stamp, std::string_view frame) override;
  [[nodiscard]] bool is_sole_writer(Token token) const override {
    return topology_.dcs().size() == 1 && entries_.has_log_for(token);
  }
  void commit(const std::function<void()>& store) override { entries_.commit(store); }

  EntryWriter entries_;
  JoinedFrames frames_;
  JoinedFrames logged_;
  const Topology& topology_;
  const NodeIndex self_;
  RangeSet held_ = topology_.node(self_).held;
  const SlotSet& used_;
  ReplicaNode node_;
  RingStore store_;
  Expirer expirer_;
  std::unique_ptr<ColdValues> cold_;
};

}  // namespace dyno::simulator
