// SPDX-License-Identifier: Apache-2.0
//
// Gathers the parts of a search from the ring. Each range of tokens is searched where a read of it
// would run: at its leader, its primary, or in the nearest rack. A leader's part is held like any
// read, until all that it may have seen is committed.
//
// The client is parked meanwhile. Its command then runs here as on a single node, and finds the
// parts in Client::gathered. If a node declines or is away, all begins again; in the end the client
// gets an error, never a part of the results.
//
// FT.SEARCH at a node that leads all keys needs none of this, and runs at once like any other read.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

class Alarms;
namespace search {
struct Request;
}

struct GatheredParts {
  uint64_t places = 0;  // PendingReplies::added() while the command is the client's next.
  bool is_offered = false;
  // The parts answer this, whatever the name of its index stands for by now.
  std::shared_ptr<const search::Request> request;
  std::string error;  // Empty: all parts are there.
  std::vector<std::string> replies;
};

// What the ring needs of the node's indexes. Any thread.
class SearchHost {
 public:
  [[nodiscard]] virtual bool has_indexes() const = 0;
  // Null unless the command needs the contents of an index, and the client may have them.
  [[nodiscard]] virtual std::shared_ptr<const search::Request> request_of(const Client& client,
                                                                          const CommandSpec& spec,
                                                                          Args args) const = 0;
  // Whether the index exists, and the client may run this command on it.
  [[nodiscard]] virtual bool may_use(const Client& client, const CommandSpec& spec, Args args,
                                     std::string_view index) const = 0;
  // Calls `then` once the nodes that are up know of it, or the time is over.
  virtual void drop_all(std::function<void()> then) = 0;

 protected:
  ~SearchHost() = default;
};

// The command that asks a node for its part. It refers to both arguments.
[[nodiscard]] std::vector<std::string_view> part_command(const std::string& order, Args args);

// Network thread only. take() REQUIRES that the client has no pending reply.
class RingSearches {
 public:
  struct Parts {
    SearchHost& host;
    const RingState& ring;
    const Config& config;
    ClientHome& home;
    const RoutePlanner& planner;
    ClientReplies& replies;
    InFlightRequests& in_flight;
    Alarms& alarms;
  };
  explicit RingSearches(const Parts& parts) : parts_(parts) {}

  [[nodiscard]] Take take(Client& client, const CommandSpec& spec, Args args);
  // Whether this flush drops indexes, if it succeeds.
  [[nodiscard]] bool are_dropped_by(const Client& client, Args flush) const;
  // Drops them, and settles the flush's place when no node that is up has one.
  void drop_all(uint64_t client, const ReplyPlace& place, std::string reply);

 private:
  struct Search;
  using SharedSearch = std::shared_ptr<Search>;

  // The command goes to the node that the cursor's ID names.
  [[nodiscard]] Take take_cursor(Client& client, const CommandSpec& spec, Args args);
  [[nodiscard]] bool leads_all(Level level) const;
  // False if some tokens have no node at present.
  [[nodiscard]] bool plan(Search& search, Level level) const;
  void begin(const SharedSearch& search);
  // Reads a query anew, for the index that its name stands for now. False if it has an error then.
  [[nodiscard]] bool renew(Search& search) const;
  void ask(const SharedSearch& search, const Client& client);
  void receive(const SharedSearch& search, const std::vector<std::string>& replies);
  void begin_again(const SharedSearch& search, std::string_view reply);
  void delete_keys(const SharedSearch& search);
  // `reply` is an error, or empty.
  void end(const SharedSearch& search, std::string_view reply);

  const Parts parts_;
};

}  // namespace dyno
