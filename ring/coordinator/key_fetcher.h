// SPDX-License-Identifier: Apache-2.0
//
// Pulls the state of keys from another node: because a request here or there waits for that, or
// because a write that arrived from there does not fit the value here (lacking_keys.h). A pull is
// an operation that compares with that one node.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/coordinator/key_comparer.h"
#include "ring/coordinator/lacking_keys.h"
#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/coordinator/reply_sender.h"

namespace dyno {

class KeyFetcher {
 public:
  // The end of a pull that a read waits for.
  struct Fetched {
    uint64_t reader = 0;
    bool is_here = false;
  };

  KeyFetcher(const ReplicaSelector& replicas, OperationTable& operations, ReplySender& replies,
             KeyStore& store, StoreClock& clock, Outbox& outbox, CoordinatorCounts& counts);

  // Begins the pulls of a read's keys from the leaders of all other data centers, and returns how
  // many they are. 0: some data center has none.
  [[nodiscard]] size_t fetch_from_far(Now now, const Operation& read);
  [[nodiscard]] std::vector<Fetched> take_fetched() { return std::exchange(fetched_, {}); }
  // That node wants this one to pull keys. If `id` is not 0, the link is told when they are here.
  void handle_hold(Now now, LinkId link, NodeIndex from, uint64_t id, const Hold& hold);
  // A write of that node says how a value changed, but the value here is another: pull the key.
  void pull_unmerged(Now now, NodeIndex from, const RequestKey& key, Stamp stamp);
  // Begins the pulls of such keys that have become possible.
  void pull_lacking(Now now);

  // Events of a pull, which may end with any of them.
  [[nodiscard]] Handled handle_answer(Now now, NodeIndex from, uint64_t id,
                                      const CompareAnswer& answer);
  void handle_timer(Now now, Operation& op);
  // The node will not answer.
  void lose(Now now, Operation& op, NodeIndex node);

  // Whether this lane has yet to pull one of these keys, or the store has lost it.
  [[nodiscard]] bool lacks_any(NodeIndex writer, std::span<const std::string_view> keys) const;
  [[nodiscard]] const LackingKeys& lacking() const { return lacking_; }
  // How many operations are pulls that this node has begun for itself.
  [[nodiscard]] size_t catching_up() const { return catching_up_.size(); }

  // The topology may have further nodes.
  void follow();

 private:
  // Returns the operation, which may have ended already.
  uint64_t pull(Now now, std::vector<RequestKey> keys, Requester requester, const PullState& state);
  // Pulls a key, now or after the pull that runs; not at all if there are too many.
  void catch_up(Now now, NodeIndex from, RequestKey key, uint8_t failures = 0);
  void end_pull(Now now, Operation& op, bool held);
  void rested(Now now, Operation& op);
  // The writer or, while that is away, another replica of the data center.
  [[nodiscard]] NodeIndex source_of(Token token, NodeIndex writer) const;
  void finish(Operation& op, bool held);

  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  KeyComparer comparer_;
  ReplySender& replies_;
  KeyStore& store_;
  Outbox& outbox_;
  CoordinatorCounts& counts_;
  // The pulls of catch_up() that run, or rest: by node, database and key name.
  std::map<std::tuple<NodeIndex, DatabaseIndex, std::string>, uint64_t> catching_up_;
  LackingKeys lacking_;
  std::vector<Fetched> fetched_;
  std::vector<int> unawaited_pulls_;  // By the node pulled from.
};

}  // namespace dyno
