// SPDX-License-Identifier: Apache-2.0
//
// Keeps the elements of blocking pops from being lost between their leader and their client. It
// finds out what a pop has taken whose reply did not arrive, and puts back what came too late for
// its client. Network thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/routing/requests/alarms.h"
#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

// The command that puts back what a blocking pop has answered. Empty if it has taken nothing, or is
// a move or a read of streams, which leave what they take where others can find it.
[[nodiscard]] std::vector<std::string_view> undoing_of_pop(const CommandSpec& spec, Args args,
                                                           std::string_view reply);

class PopRecovery {
 public:
  // Gets nothing after each attempt that has reached no leader, and at last the pop's reply:
  // kWithdrawnError if it has taken nothing, or kUnknownOutcomeError if nobody can tell.
  using Told = std::function<void(std::optional<std::string>)>;

  PopRecovery(InFlightRequests& in_flight, Alarms& alarms)
      : in_flight_(in_flight), alarms_(alarms) {}

  // REQUIRES: `pop` has a request ID, and its outcome is unknown.
  void recall(const Request& pop, Told told);
  // `pop` has the keys, the database and the level. False if there is nothing to put back.
  bool put_back(const RoutedRequest& pop, const CommandSpec& spec, Args args,
                std::string_view reply);
  // The process is about to end: nothing is tried again.
  void close() { is_closed_ = true; }

 private:
  // Repeats the request while the ring refuses it.
  void insist(const Request& request, int64_t end_us, const Told& told);

  InFlightRequests& in_flight_;
  Alarms& alarms_;
  bool is_closed_ = false;
};

}  // namespace dyno
