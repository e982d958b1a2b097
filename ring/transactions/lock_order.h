// SPDX-License-Identifier: Apache-2.0
//
// What the coordinator of a transaction over several owners asks of one of them, and the answer.
// An order travels in front of the context of an ordinary request, and its verdict in front of the
// reply (docs/internals/peer-protocol.md, Locks).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/request.h"

namespace dyno {

// Each attempt to get the locks has a new one.
struct TransactionId {
  uint64_t process = 0;
  uint64_t number = 0;

  auto operator<=>(const TransactionId&) const = default;
};

// A node, and a key by which requests get there.
struct Owner {
  NodeIndex node = kNoNode;
  RequestKey key;
};

struct LockOrder {
  // The numbers are part of the protocol.
  enum class Verb : uint8_t {
    kLock = 0,     // The tokens of the request's keys. Its commands run then, or are prepared.
    kStep = 1,     // Run the commands, if the locks still hold.
    kCommit = 2,   // Run what is prepared, and release.
    kRelease = 3,  // And drop what is prepared.
    kRenew = 4,
    kAsk = 5,      // Another owner is in doubt. After kGone, no kCommit is accepted.
    kResolve = 6,  // As kCommit, from the owner itself, which has learnt that another has.
  };

  Verb verb = Verb::kLock;
  TransactionId id;
  // The rest is for kLock and kStep.
  bool is_exclusive = false;
  bool is_whole = false;    // It concerns all keys of the node.
  bool is_patient = false;  // It waits for older transactions too.
  bool prepares = false;
  bool extends = false;  // It is granted only beside earlier locks of the transaction.
  Level level = Level::kDcOne;
  uint64_t age = 0;  // Smaller is older.
  int64_t timeout_us = 0;
  std::vector<Owner> others;  // If it prepares: the other owners.
};

[[nodiscard]] inline bool has_lock_order(std::string_view context) {
  return context.starts_with('\2');
}
[[nodiscard]] std::string with_lock_order(const LockOrder& order, std::string_view context);
// Removes the order from the context. Nothing if it is malformed. REQUIRES: has_lock_order().
[[nodiscard]] std::optional<LockOrder> take_lock_order(std::string* context);

// The first byte of a reply.
enum class LockVerdict : char {
  kDone = 'D',
  kBusy = 'B',       // Others have the locks.
  kGone = 'G',       // The transaction has no locks here, and has committed nothing.
  kCommitted = 'C',  // Before this order.
  // These come from the ring instead of the owner, with an error.
  kRefused = '-',
  kUnknown = '?',
};

struct LockReply {
  LockVerdict verdict = LockVerdict::kRefused;
  NodeIndex node = kNoNode;  // That has given it.
  std::string bytes;         // The replies of the commands, or the error.
};

[[nodiscard]] std::string with_verdict(LockVerdict verdict, NodeIndex node,
                                       std::string_view replies);
// `answer` is that of the request which had the order.
[[nodiscard]] LockReply read_verdict(std::string answer);

}  // namespace dyno
