// SPDX-License-Identifier: Apache-2.0
//
// Commands over the keys of several owners, without locks: at DC_ONE, or where locks are not
// in use (cross_owner.h).
//
// Those whose keys are independent (MGET, MSET, DEL, UNLINK, EXISTS, TOUCH) are scattered: each
// owner gets its part, and the replies are merged.
//
// Those such as SUNION that need several keys at one place are gathered: copies of the values are
// fetched, and the command runs on those. Its result is sent to the owner of the destination as a
// whole. Each value is read at the client's level, but not all at the same moment; for a write at
// the stronger of its two levels, so that a quorum write misses no other.
// The command runs on a side thread: making and freeing large copies takes seconds, and other nodes
// would take a silent one for dead.
//
// Excluded are commands that change a value that they read, and commands whose destination is one
// of their sources: concurrent writes would be lost.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/execution/executor.h"
#include "src/os/side_thread.h"
#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

class CopiedKeys;

// Network thread only.
class ScatterGather {
 public:
  static constexpr std::string_view kTooLarge =
      "-ERR no node owns all keys, and copies of them take more than ring.pending_limit: "
      "give them a common hash tag\r\n";

  // Commands on copies get the table, the limits and the hash rule of the node's `executor`.
  ScatterGather(ClientHome& home, Executor& executor, const Config& config,
                const RoutePlanner& planner, ClientReplies& replies, InFlightRequests& in_flight);
  ~ScatterGather();

  // How many commands this process has scattered or gathered. Any thread.
  [[nodiscard]] static uint64_t split_commands();

  [[nodiscard]] static bool may_scatter(const CommandSpec& spec);
  // `tokens` are those of the keys at `indexes`. REQUIRES: may_scatter(), and a plan of that kind.
  void scatter(Client& client, const CommandSpec& spec, Args args, std::span<const int> indexes,
               std::span<const Token> tokens, const Plan& plan, Route route);

  // The requests of scatter(), each of which is like `blank`.
  [[nodiscard]] static std::vector<RoutedRequest> parts_of(const CommandSpec& spec, Args args,
                                                           std::span<const int> indexes,
                                                           std::span<const Token> tokens,
                                                           const Plan& plan,
                                                           const RoutedRequest& blank);

  [[nodiscard]] static bool may_gather(const CommandSpec& spec, Args args,
                                       const std::vector<int>& indexes);
  // The argument that names the key which such a command replaces; 0: there is none.
  [[nodiscard]] static int destination_of(const CommandSpec& spec, const std::vector<int>& indexes);
  // REQUIRES: may_gather().
  [[nodiscard]] Take gather(Client& client, const CommandSpec& spec, Args args,
                            std::vector<int> indexes);

 private:
  struct Gathering;

  void add_gathered(const std::shared_ptr<Gathering>& work, size_t index, std::string answer);
  void run_gathered(Gathering& work);  // On the side thread.
  void end_gathering(const std::shared_ptr<Gathering>& work);

  ClientHome& home_;
  Executor& executor_;
  const Config& config_;
  const RoutePlanner& planner_;
  ClientReplies& replies_;
  InFlightRequests& in_flight_;
  size_t gatherings_ = 0;               // Until their commands have run.
  std::unique_ptr<CopiedKeys> copies_;  // Made when first needed, and used by side_ only.
  SideThread side_{"gather"};           // Ends first.
};

}  // namespace dyno
