// SPDX-License-Identifier: Apache-2.0
//
// Requests whose keys had one owner when they began, and have since moved apart, and groups that a
// leader has handed back. Nothing of them has run. Their commands are planned again, each client's
// by themselves, so that those on one key keep their order. The clients notice nothing, since their
// places for the replies stay pending. Network thread only.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "engine/execution/executor.h"
#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

class CrossOwner;

class MovedRequests final : public InFlightRequests::Rerouter {
 public:
  // `cross` may be null.
  MovedRequests(ClientHome& home, const CommandTable& commands, const RoutePlanner& planner,
                InFlightRequests& in_flight, CrossOwner* cross)
      : home_(home), commands_(commands), planner_(planner), in_flight_(in_flight), cross_(cross) {}

  void reroute(RoutedRequest request, uint64_t client, InFlightRequests::AllThen then) override;

 private:
  struct Command;
  struct Job;
  using SharedJob = std::shared_ptr<Job>;

  void go_on(const SharedJob& job);
  // Begins the next commands on one token each, which are at least one.
  void begin_simple(const SharedJob& job);
  void begin_on_several(const Job& job, const Command& command, InFlightRequests::Then then);
  void scatter(const Job& job, const Command& command, const Plan& plan,
               InFlightRequests::Then then);
  void begin_transaction(const Job& job, InFlightRequests::Then then);
  [[nodiscard]] bool uses_locks() const;
  // The request's client if it needs locks, else null.
  [[nodiscard]] const Client* locker(uint64_t client, const RoutedRequest& request) const;
  // To the one node that runs it; answered at once if there is none.
  void ask_owner(uint64_t client, RoutedRequest request, InFlightRequests::Then then);

  ClientHome& home_;
  const CommandTable& commands_;
  const RoutePlanner& planner_;
  InFlightRequests& in_flight_;
  CrossOwner* const cross_;
};

}  // namespace dyno
