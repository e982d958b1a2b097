// SPDX-License-Identifier: Apache-2.0
//
// Writes the buckets that compaction rules owe to series of other tokens
// (engine/types/timeseries/series_writer.h), as transactions of their own. The clients whose
// commands have closed the buckets get no reply meanwhile.
//
// If a transaction fails, those commands have still succeeded. The debt stays in the source, whose
// next write comes here again.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

class CrossOwner;

// Network thread only.
class RingCompactions final : public InFlightRequests::Compactor {
 public:
  RingCompactions(ClientHome& home, const CommandTable& commands, const RoutePlanner& planner,
                  ClientReplies& replies, CrossOwner& cross)
      : home_(home), commands_(commands), planner_(planner), replies_(replies), cross_(cross) {}

  void compact(std::vector<DueCompaction> due, std::span<const uint64_t> clients) override;
  // For the command that the client has just run here, before its reply gets a place.
  void compact_for(Client& client);

 private:
  // `client`, which may be null, gives the level. `then` is called once, and later.
  void begin(std::vector<DueCompaction> due, const Client* client, std::function<void()> then);

  ClientHome& home_;
  const CommandTable& commands_;
  const RoutePlanner& planner_;
  ClientReplies& replies_;
  CrossOwner& cross_;
};

}  // namespace dyno
