// SPDX-License-Identifier: Apache-2.0
//
// One pull from one peer, from its first question to its last answer. Comparing finds the slots
// that differ (slot_comparer.h), listing their keys (key_lister.h), and those are pulled and merged
// (state_puller.h). The latest stage that has work goes first, so a pull that starts over soon
// passes what was pulled before. An answer that is broken or late fails the pull.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/held_message.h"
#include "ring/core/machine.h"
#include "ring/core/merge_store.h"
#include "ring/core/note.h"
#include "ring/core/outbox.h"
#include "ring/core/slot_set.h"
#include "ring/core/slot_store.h"
#include "ring/core/topology.h"
#include "ring/repair/pull/anti_entropy_options.h"
#include "ring/repair/pull/key_copy.h"
#include "ring/repair/pull/key_lister.h"
#include "ring/repair/pull/pull_budget.h"
#include "ring/repair/pull/pull_questions.h"
#include "ring/repair/pull/pull_throttle.h"
#include "ring/repair/pull/slot_comparer.h"
#include "ring/repair/pull/state_puller.h"

namespace dyno {

// What a pull must cover. A background pull has an empty one, and compares all slots.
struct PullDemand {
  bool all = false;
  std::map<uint16_t, SlotsDirty> dirty;  // What streams have skipped, by lane; the latest.
  SlotSet slots;
  SlotSet fetched;  // They are listed even if their digests are equal.
  // Each gets a pull of its own, unless its owner has dropped it.
  std::vector<std::weak_ptr<KeyCopy>> copies;

  [[nodiscard]] bool empty() const {
    return !all && dirty.empty() && slots.empty() && fetched.empty() &&
           std::ranges::all_of(copies, [](const auto& copy) { return copy.expired(); });
  }
  void add_earlier(const PullDemand& earlier);
  // What one pull covers: the first copy, or else all.
  [[nodiscard]] PullDemand take_next();
};

// The slots of which peers have said that they cannot read some keys.
struct PeerDamage {
  SlotSet reported;
  SlotSet omitted;  // See Damaged::has_omitted.
  SlotSet doubted;  // In a demanded pull that was more than a fetch.
  SlotSet undone;   // Not by peers: this node has replaced some of their keys.
  bool is_fetching_doubted = false;
};

class PullRound {
 public:
  enum class State : uint8_t { kRunning, kEnded, kFailed };
  // What all pulls of a node share. It must outlive them.
  struct Context {
    const Topology& topology;
    NodeIndex self;
    const AntiEntropyOptions& options;
    SlotStore& slots;
    MergeStore& merges;
    Outbox& outbox;
    uint64_t& next_id;
    PeerDamage& damage;
    AntiEntropyCounts& counts;
  };

  // `busy`: see SlotComparer. The first handle_timeout() asks the first question.
  PullRound(const Context& context, NodeIndex peer, PullBudget& budget, PullDemand demand,
            std::span<const SlotIndex> busy);

  // These ignore all but the answer to the oldest question. REQUIRES: the state is kRunning.
  void handle_ranges(Now now, uint64_t id, const DigestsAnswer& answer);
  void handle_digests(Now now, uint64_t id, const DigestsAnswer& answer);
  void handle_list(Now now, uint64_t id, const ListAnswer& answer);
  // Returns kDone or kNotYet.
  [[nodiscard]] Handled handle_pull(Now now, uint64_t id, const PullAnswer& answer);
  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const;
  // The streams that have skipped these slots are gone.
  void forget_dirty() { demand_.dirty.clear(); }

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool is_background() const { return is_background_; }
  [[nodiscard]] const PullDemand& demand() const { return demand_; }
  // The processes that the peer knew at its first answer.
  [[nodiscard]] const std::optional<std::vector<KnownNode>>& known() const { return known_; }
  // It has added to PeerDamage::doubted.
  [[nodiscard]] bool has_doubts() const { return has_doubts_; }
  [[nodiscard]] bool lacks_states() const { return puller_.lacks_states(); }
  [[nodiscard]] const SlotComparer& comparer() const { return comparer_; }
  [[nodiscard]] uint64_t slots_left() const {
    return comparer_.slots_left() + lister_.slots_left() + puller_.slots_left();
  }

 private:
  void ask_next(Now now);
  // When all answers of a step have come: asks on once the rate allows it, or after `most_us`.
  void end_step(Now now, int64_t most_us);
  // Whether this is the answer to the oldest question, and in time.
  [[nodiscard]] bool accepts(Now now, MessageKind question, uint64_t id);
  void fail_late();
  // Returns whether the extensions tell of any.
  bool note_damage(SlotIndex slot, std::string_view extensions);

  const std::shared_ptr<KeyCopy> copy_;
  PullDemand demand_;
  const bool is_background_;
  PullBudget& budget_;
  PeerDamage& damage_;
  AntiEntropyCounts& counts_;
  PullQuestions questions_;
  PullThrottle throttle_;
  SlotComparer comparer_;
  KeyLister lister_;
  StatePuller puller_;
  State state_ = State::kRunning;
  int64_t resume_us_ = INT64_MIN;  // While no question is open.
  std::optional<std::vector<KnownNode>> known_;
  bool has_doubts_ = false;
};

}  // namespace dyno
