// SPDX-License-Identifier: Apache-2.0
//
// Commands that wait for a key to hold something (BLPOP and its kin). They are queued in the key's
// slot (slot_side.h).
//
// The thread whose command makes a key ready also serves the key's waiters, in the order of their
// arrival: after its own command and under the same locks, so that no other command can run on the
// key in between. A waiter for several keys is queued in the slots of all of them; the first thread
// to claim it serves it. The reply goes to the thread of the waiter's connection.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/execution/session.h"
#include "engine/keyspace/slot_side.h"

namespace dyno {

struct Context;
class Key;

// For bodies of blocking commands: queues the client when none of `keys` can serve it. Inside EXEC
// it answers with a null array instead (RESP2 "*-1"), or with null when `null_is_bulk`.
struct BlockRequest {
  std::span<const std::string_view> keys;
  Type type;
  double timeout_s;  // 0: for ever.
  std::string_view destination;
  bool has_destination = false;
  bool null_is_bulk = false;  // Inside EXEC: null, not a null array.
  decltype(Waiter::serve) serve;
  decltype(Waiter::is_ready) is_ready = nullptr;
  Args args = {};              // If not empty, the waiter gets these in place of the command's.
  int64_t retry_after_ms = 0;  // See Waiter::retry_ms.
};
void block(Context& context, const BlockRequest& request);

// Whether all elements of the key are owed to clients that have waited for longer than this one,
// and are on their way to take them. A blocking pop then treats the key as empty.
[[nodiscard]] bool is_owed(const Key& key);

// A longer timeout could overflow a deadline of 64 bits in milliseconds.
inline constexpr double kTimeoutSecondsMax = 9.2e15;

// Reads a blocking command's timeout in seconds; answers with an error and returns false when
// `text` is not a valid one.
[[nodiscard]] bool read_timeout(Context& context, std::string_view text, double* timeout_s);
// The same for whole milliseconds.
[[nodiscard]] bool read_timeout_ms(Context& context, std::string_view text, int64_t* timeout_ms);

}  // namespace dyno
