// SPDX-License-Identifier: Apache-2.0
//
// The replicas that a node's data on disk has ever had. What it claims (completeness.h) holds for
// one list of nodes. Started with a shorter one, it goes on to count as complete; and when the list
// is corrected, those that were left out would drop their writes in favour of its data. So it
// remembers since when each was missing, which becomes a gap (rule 6 of gaps.h).
//
//   text := (name " " known " " clock "\n")*     in decimal; both 0 for a replica of the last list
//   name := dc ":" rack ":" first token          since numbers of nodes change with the list
#pragma once

#include <map>
#include <string>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/topology.h"

namespace dyno {

class FormerReplicas {
 public:
  // Of the data, when a process starts.
  struct Moment {
    Stamp known = 0;  // It is complete up to here, but for its gaps.
    Stamp clock = 0;
  };

  // False if the text is malformed.
  [[nodiscard]] bool read(const std::string& text);
  [[nodiscard]] std::string text() const;

  // Since when the data has been without any replica, if this list brings one back; otherwise 0.
  [[nodiscard]] Stamp alone_since(const Topology& topology, NodeIndex self) const;
  // A process starts without a ring, or with this list. `gaps` are those of the data.
  void start_alone(Moment now, const GapList& gaps);
  void start(const Topology& topology, NodeIndex self, Moment now, GapList* gaps);

 private:
  std::map<std::string, Moment> parted_;  // By name.
};

}  // namespace dyno
