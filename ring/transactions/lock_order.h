// SPDX-License-Identifier: Apache-2.0
//
// What the coordinator of a transaction over several owners asks of one of them, and the answer.
// An order travels in front of the context of an ordinary request, and its verdict in front of the
// reply. Where groups have logs, transactions are *atomic*: docs/internals/transactions.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/consensus/proposals/participant.h"
#include "ring/core/request.h"

namespace dyno {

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
    // In the place of kCommit if it is atomic. The first two run what kLock has brought.
    kPrepare = 7,  // All intents but that in the decider's group. Releases, unless it has that one.
    kDecide = 8,   // Commits that intent, and releases.
    kFinish = 9,   // Commits the prepared intents.
  };

  // It runs the commands that an earlier kLock has brought.
  [[nodiscard]] bool runs_prepared() const {
    return verb == Verb::kCommit || (verb >= Verb::kResolve && verb <= Verb::kDecide);
  }

  Verb verb = Verb::kLock;
  TransactionId id;
  bool is_exclusive = false;
  // The rest is for kLock and kStep.
  bool is_whole = false;    // It concerns all keys of the node.
  bool is_patient = false;  // It waits for older transactions too.
  bool prepares = false;
  bool extends = false;  // It is granted only beside earlier locks of the transaction.
  Level level = Level::kDcOne;
  uint64_t age = 0;  // Smaller is older.
  int64_t timeout_us = 0;
  std::vector<Owner> others;  // If it prepares: the other owners.
  // The rest is sent only if one of the next two is set.
  bool is_atomic = false;
  // The commands of this kLock are all of the transaction, unless they turn out to need more keys.
  // If they do not, the verdict is kCommitted.
  bool may_end = false;
  int64_t patience_us = 0;                   // Not 0: how long kLock may wait.
  GroupTerm decider = {};                    // For kPrepare and kDecide.
  std::vector<GroupTerm> participants = {};  // For kDecide.
};

[[nodiscard]] inline bool has_lock_order(std::string_view context) {
  return context.starts_with('\2') || context.starts_with('\3');
}
// The decider's group, if it is kDecide.
[[nodiscard]] std::optional<GroupId> deciding_group(std::string_view context);
[[nodiscard]] std::string with_lock_order(const LockOrder& order, std::string_view context);
// Removes the order from the context. Nothing if it is malformed. REQUIRES: has_lock_order().
[[nodiscard]] std::optional<LockOrder> take_lock_order(std::string* context);

// In the place of the replies of an atomic kStep. A script must see no key expire, so it starts
// again.
inline constexpr std::string_view kLapsedError =
    "-TRYAGAIN a key has expired in the middle of the transaction\r\n";

// The first byte of a reply.
enum class LockVerdict : char {
  kDone = 'D',
  kStands = 'S',     // Is read as kDone, with a LockStanding.
  kBusy = 'B',       // Others have the locks.
  kGone = 'G',       // The transaction has no locks here, and has committed nothing.
  kCommitted = 'C',  // Before this order, or see LockOrder::may_end.
  // These come from the ring instead of the owner, with an error.
  kRefused = '-',
  kUnknown = '?',
};

struct LockReply {
  LockVerdict verdict = LockVerdict::kRefused;
  NodeIndex node = kNoNode;  // That has given it.
  std::string bytes;         // The replies of the commands, or the error.
  LockStanding standing = {};
};

[[nodiscard]] std::string with_verdict(LockVerdict verdict, NodeIndex node,
                                       std::string_view replies);
[[nodiscard]] std::string with_standing(LockStanding standing, NodeIndex node,
                                        std::string_view replies);
// `answer` is that of the request which had the order.
[[nodiscard]] LockReply read_verdict(std::string answer);

}  // namespace dyno
