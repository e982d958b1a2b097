// SPDX-License-Identifier: Apache-2.0
//
// Holds back answers that give another node the state of keys, as for repair. A leader's keys may
// have uncommitted writes, and the other node could not undo merging them. So an answer waits until
// all that this node has written to those keys is committed, and is dropped if that fails. The
// answers on one link keep their order. There is one for each lane, and one for the steward.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "ring/consensus/proposals/shared_logs.h"
#include "ring/core/outbox.h"

namespace dyno {

class HeldExports {
 public:
  // The keys of one answer, from before they are read.
  struct Reading {
    std::vector<TokenRange> ranges;
    CommitWait before;
  };

  HeldExports(SharedLogs& logs, uint16_t lane, Outbox& outbox)
      : logs_(logs), lane_(lane), outbox_(outbox) {}

  [[nodiscard]] Reading begin(RangeSet ranges) const;
  void send(LinkId link, const Reading& reading, std::string message);
  // Called in every turn.
  void release();

 private:
  // A node that has asked so much has given up on the first ones.
  static constexpr size_t kHeldMax = 256;

  struct Held {
    CommitWait before;
    CommitWait after;
    std::string message;
  };

  SharedLogs& logs_;
  const uint16_t lane_;
  Outbox& outbox_;
  std::map<LinkId, std::deque<Held>> held_;
};

}  // namespace dyno
