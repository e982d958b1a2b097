// SPDX-License-Identifier: Apache-2.0
//
// Finds out from other nodes that this node's disk has gone back in time, as when a snapshot of its
// volume is put back. The files cannot tell that from a crash.
//
// A node stores a list of its starts, each with a step that grows with its logs. It tells its peers
// the position that its disk has, and they store it. A node whose list lacks a position that a peer
// remembers has been rolled back. Two rules make sure that it learns so in time:
//
// - On every link, a peer tells what it remembers before any vote request, vote or entry.
// - A peer keeps a position until it sees a list that covers it. The node writes off its earlier
//   starts only behind the records which say that its members have forgotten.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/start_messages.h"
#include "ring/consensus/raft/log_links.h"
#include "ring/consensus/raft/log_records.h"
#include "ring/core/machine.h"

namespace dyno {

class RollbackGuard {
 public:
  enum class Finding : uint8_t { kNothing, kRolledBack, kBrokenMessage };

  // `draw` tells this process from others.
  RollbackGuard(const LogLinks& links, uint64_t draw) : links_(links), draw_(draw) {}

  // The node is durable, and has these records. Before begin().
  void use_disk(RaftDisk& disk, const Records& records);
  // `remembers`: some member of this node relies on what earlier processes have stored.
  void begin(Now now, bool remembers);

  // Call it, and send take_news(), before anything else of the logs goes over the link.
  void link_up(NodeIndex node) { told_.erase(node); }
  // The extensions for a kLeads to that node; empty: there is nothing to tell.
  [[nodiscard]] std::string take_news(NodeIndex to);
  // Takes those of a kLeads, or of its answer, for which `link` is 0. After kRolledBack, which a
  // process gets once at most, all members must forget. REQUIRES: it has begun.
  [[nodiscard]] Finding handle(Now now, LinkId link, NodeIndex from, std::string_view extensions);
  // Call it in each turn, after the members have saved their states. `progress` changes with their
  // terms and logs.
  void advance(Now now, uint64_t progress);

 private:
  void add_start(Now now, uint64_t after);
  // Nothing up to the start with that number, or up to now, matters any more.
  void write_off(Now now, uint64_t through);
  void remember(LinkId link, NodeIndex node, const StartList& list);
  void save_own(Now now, uint64_t progress, bool rewrites);
  void save_peers(Now now, bool rewrites);

  const LogLinks& links_;
  const uint64_t draw_;
  RaftDisk* disk_ = nullptr;
  uint64_t recoveries_ = 0;

  StartList own_;
  bool has_written_off_ = false;  // In this process.
  StartPosition saved_;
  std::optional<LogPosition> unstored_;  // Behind the record with saved_, until the disk has it.
  StartList stored_;                     // Empty until the disk has this start.
  uint64_t progress_ = 0;
  int64_t step_due_us_ = 0;
  std::map<NodeIndex, StartPosition> told_;  // On the present links.

  std::map<NodeIndex, StartPosition> peers_;
  bool has_unsaved_peers_ = false;
  int64_t peers_due_us_ = 0;
};

}  // namespace dyno
