// SPDX-License-Identifier: Apache-2.0
//
// Faults that wait for a step of the protocol, which faults at random times seldom meet.
//
// A hunt picks one group. It strikes the leader during a commit, and then again whenever a member
// gives the cue, so that the group never recovers in between. Most hunts keep one cue, victim and
// blow throughout, since a weakness often needs the same fault at several members in a row.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "ring/core/topology.h"
#include "tests/simulator/random.h"

namespace dyno::simulator {

class World;

// What a node does.
enum class Cue : uint8_t {
  kElection,  // It asks for votes.
  kTakeOver,  // It begins to serve as the leader.
  kCommit,    // It has written an entry.
  kUndo,      // It learns that one of its entries is lost.
  kCatchUp,   // Its keys are no longer caught up.
};

class Hunter {
 public:
  Hunter(World& world, uint64_t seed) : world_(world), random_(seed ^ 0x4b27) {}

  // Hunts until the faults stop.
  void begin();
  void notice(Cue cue, NodeIndex node);
  // Finds the cues that show in the state of the node's logs.
  void look_at(NodeIndex node);

 private:
  enum class Victim : uint8_t { kActor, kLeader, kAnother };
  enum class Blow : uint8_t {
    kIsolate,
    kCutOneWay,
    kCutOneLink,
    kPause,
    kRestart,
    kCrash,
    kKillAll
  };
  struct Style {
    Cue cue = Cue::kCommit;
    Victim victim = Victim::kActor;
    Blow blow = Blow::kIsolate;
    bool moves_cut = false;  // A blow ends the cut of the one before.
  };

  [[nodiscard]] Style draw_style();
  void await(Cue cue);
  void rest();
  [[nodiscard]] std::vector<NodeIndex> members() const;
  [[nodiscard]] NodeIndex member_beside(NodeIndex node);
  [[nodiscard]] NodeIndex leader_or(NodeIndex node) const;
  void strike(NodeIndex victim);
  void cut(std::vector<std::pair<NodeIndex, NodeIndex>> links, int64_t for_us);
  // Ends the latest cut.
  void mend();

  World& world_;
  Random random_;
  Token token_ = 0;  // Of the group,
  uint16_t dc_ = 0;  // in this data center.
  Style style_;
  bool is_varied_ = false;  // Each blow has another style.
  int64_t blows_ = 0;
  int64_t blows_max_ = 0;
  std::optional<Cue> awaited_;
  uint64_t waits_ = 0;
  uint64_t cuts_ = 0;
  std::vector<std::pair<NodeIndex, NodeIndex>> cut_;
};

}  // namespace dyno::simulator
