// SPDX-License-Identifier: Apache-2.0
//
// What a coordinator (coordinator.h) is told, and what it counts.
#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/token.h"
#include "ring/coordinator/write_window.h"
#include "ring/core/machine.h"

namespace dyno {

class LockTable;

// Of one request that compares versions.
inline constexpr size_t kKeysPerCompareMax = 65536;

struct CoordinatorOptions {
  HashRule hash = 0;
  StateAge age;
  bool may_leave_dc = false;  // Requests may run in another data center when none here can.
  // After this share of its time, a request that may run twice asks further nodes.
  int hedge_percent = 25;
  // Unanswered requests of this lane; more are refused with TRYAGAIN. The bytes are those of
  // requests, and of replies that wait for acknowledgements. The request that exceeds the limit is
  // still accepted.
  size_t requests_max = 65536;
  size_t request_bytes_max = size_t{256} << 20;
  WriteWindowLimits writes;
  const LockTable* locks = nullptr;  // The node's; null: it grants none.
};

// What is forwarded, fails over, is refused or unknown counts by Request::client_requests.
struct CoordinatorCounts {
  uint64_t forwarded = 0;      // To another node.
  uint64_t batches = 0;        // The messages that have carried those.
  uint64_t failed_over = 0;    // Forwarded again, to another node.
  uint64_t queued = 0;         // Large writes that had to wait for others.
  uint64_t compared = 0;       // Reads that asked other data centers.
  uint64_t states_merged = 0;  // Keys that a pull found outdated here.
  uint64_t parts_merged = 0;   // Keys of which only the latest writes were sent.
  uint64_t awaited = 0;        // Large keys that the streams have brought instead.
  uint64_t asked_again = 0;    // Nodes that could not yet say what differs in a large key.
  uint64_t left_lacking = 0;   // Keys for which LackingKeys had no room.
  uint64_t declined = 0;       // Comparisons whose states were too large to send, or to read.
  uint64_t refused = 0;        // Not applied.
  uint64_t unknown = 0;
};

}  // namespace dyno
