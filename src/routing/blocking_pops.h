// SPDX-License-Identifier: Apache-2.0
//
// Blocking commands of a ring's clients. They wait for one slice of their timeout at a time, so
// that they follow the keys to another node. When a client goes or is unblocked, its slice is
// withdrawn. A slice that finds too few nodes has taken nothing, and is repeated for ring.timeout:
// a short stall must not fail all idle workers, but those of a node that is cut off must learn it.
//
// As a rule a command waits where it would run, and takes there what arrives. At a leader it takes
// nothing that another node has sent, since that pop would be in no log, but ends its slice
// (Waiter::takes_only_local).
//
// A leader keeps its place in the queues from one slice to the next (WaitPlace), and from telling
// it of an element to its pop. Latecomers get only the elements that are left over.
//
// A command whose keys have several owners tries each source in turn without waiting. In between it
// waits with RING AWAIT, which takes nothing: at their leaders, or else at a replica of all
// sources. A move then takes its element under locks (cross_owner.h).
//
// If the reply of a slice is lost, the client waits on while it is recalled. An element that
// arrives for a client that has gone, or has had an error meanwhile, is put back (pop_recovery.h).
//
// Reads of streams differ in their requests: see stream_read.h. TS.READ first resolves its cursor,
// and takes what there is when its time is up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "src/routing/pop_recovery.h"
#include "src/routing/requests/alarms.h"
#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

class CrossOwner;

// Network thread only.
class BlockingPops {
 public:
  BlockingPops(ClientHome& home, const Config& config, const RoutePlanner& planner,
               ClientReplies& replies, InFlightRequests& in_flight, CrossOwner* cross = nullptr)
      : home_(home),
        config_(config),
        planner_(planner),
        replies_(replies),
        in_flight_(in_flight),
        cross_(cross) {}

  // `request` is the whole command. It may have several owners, and then be a stream read without
  // BLOCK.
  // REQUIRES: nothing else of the client is pending.
  void begin(Client& client, const CommandSpec& spec, Args args, RoutedRequest request);
  // The client has gone or is unblocked: nothing must be taken from a queue for it any more.
  void end_waiting(const Client& client);
  // The process is about to end: all commands stop waiting.
  void close();

  // Whether the blocking command that a client waits in would still run here: the node's state or
  // the ring's level may have changed since it began.
  [[nodiscard]] bool may_wait_here(const Client& client) const;
  // Such a command, with the time that is left as its timeout.
  [[nodiscard]] static std::vector<std::string> rest_of(const Waiter& waiter);

  // Commands that the ring has refused go on when their alarm is called.
  [[nodiscard]] Alarms& alarms() { return alarms_; }
  [[nodiscard]] const Alarms& alarms() const { return alarms_; }

 private:
  struct Blocking;
  using Blocked = std::shared_ptr<Blocking>;

  void withdraw(std::span<const uint64_t> requests);
  // Begins a slice, at the level that the client has now.
  void begin_slice(const Client& client, const Blocked& blocked);
  void wait_again(const Blocked& blocked, bool has_looked = true);
  // False if the client is to get the reply. Otherwise the command goes on after a pause.
  [[nodiscard]] bool sits_out(const Blocked& blocked, std::string_view reply);
  void wait_at_owner(const Blocked& blocked);
  // Begins a request that may take an element or wait for one, and is withdrawn if the client goes.
  void begin_taking(const Blocked& blocked, RoutedRequest request, InFlightRequests::Then then);
  // Likewise for several that only wait. The first reply counts, and the others are withdrawn.
  void begin_taking(const Blocked& blocked, std::vector<RoutedRequest> requests,
                    InFlightRequests::Then then);
  // The outcome of `pop` is unknown. `then` gets its reply, if that is found in time.
  void recall(const Blocked& blocked, const Request& pop, InFlightRequests::Then then);
  // Those from `first` up to, not including, `end`; then it waits.
  void try_sources(const Blocked& blocked, size_t first, size_t end);
  // Whether the keys are locked apart.
  [[nodiscard]] bool spans_owners(const Blocking& blocking) const;
  void run_under_locks(const Blocked& blocked, InFlightRequests::Then then);
  void wait_for_source(const Blocked& blocked);
  void look_later(const Blocked& blocked);

  void read_series(const Blocked& blocked);
  // Asks for what the series has, without waiting.
  void look_at_series(const Blocked& blocked, const std::vector<std::string>& words,
                      InFlightRequests::Then then);

  void read_streams(const Blocked& blocked);
  // Asks the owner of each of the streams. `command` makes the request for one.
  void ask_streams(const Blocked& blocked, std::span<const uint32_t> streams, bool only_reads,
                   const std::function<std::string(uint32_t)>& command,
                   InFlightRequests::AllThen then);
  void learn_ends(const Blocked& blocked, const std::vector<uint32_t>& streams);
  void try_streams(const Blocked& blocked);
  // Reads the streams that follow those of `replies`, while the budget lasts.
  void try_in_turn(const Blocked& blocked, std::vector<std::string> replies,
                   InFlightRequests::AllThen then);
  void wait_for_entry(const Blocked& blocked);

  // False: the client has left, may no longer use the keys, or has waited long enough, and has been
  // answered. Unless its last request `has_looked` at the keys, no time is long enough: a null
  // would claim that there was nothing to take.
  [[nodiscard]] bool waits_on(Blocking& blocking, bool has_looked = true);
  void answer(Blocking& blocking, std::string reply);
  bool put_back(const Blocking& blocking, std::string_view reply);

  ClientHome& home_;
  const Config& config_;
  const RoutePlanner& planner_;
  ClientReplies& replies_;
  InFlightRequests& in_flight_;
  CrossOwner* const cross_;  // May be null.
  // The unanswered requests of begin_taking(), by client.
  std::unordered_map<uint64_t, std::vector<uint64_t>> taking_;
  Alarms alarms_;  // One for each paused command.
  PopRecovery recovery_{in_flight_, alarms_};
  std::mt19937_64 places_{std::random_device()()};
  bool is_closed_ = false;
};

}  // namespace dyno
