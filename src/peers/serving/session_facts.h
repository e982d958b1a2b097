// SPDX-License-Identifier: Apache-2.0
//
// What a node that runs a forwarded command must know of the client's session. It is sent in the
// request's context (docs/internals/peer-protocol.md, Forward).
//
//   facts := kind:u8  database  protocol:u8  flags:u8  watched*              protocol/database.h
//            kind: 1, or 4 if the commands are of several clients
//            flags: 1 CLIENT NO-TOUCH
//                   2 the command is a transaction: MULTI, its commands and EXEC, of which the
//                     last reply is the answer
//                   4 the command is meant for this very node, not for any owner of its token:
//                     then node:u16 follows
//                   8 not everything is allowed to a script or a transaction: then size:u32
//                     byte[size] follows, the user as Acl::describe_for() has it
//                   16 after the parts of all other flags follow place:u64 step:u8 size:u32
//                     byte[size] writer:u64, for `wait`, `part_of` and `writer`
//                   32 scripts may use keys that they have not declared
//                   64 the command is on all keys that the node owns in one layout: then
//                     switched:u32 follows. Never in epoch 0
//                   128 the client's node reports the command to MONITOR, SLOWLOG and statistics
//   watched := database low:u64 high:u64 size:u32 byte[size]   a key under WATCH, and its version
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/store.h"

namespace dyno {

struct WatchedVersion {
  DatabaseIndex db = 0;
  Version version;  // All 0: the client's own session watches it here, and it need only expire.
  std::string key;
};

// A blocking command waits in slices (src/routing/blocking_pops.h), and keeps its place in between.
struct WaitPlace {
  // The numbers are part of the protocol.
  enum class Step : uint8_t {
    kWaitsLast = 0,
    kWaitsOn = 1,  // Another slice follows if this one times out.
    kTries = 2,    // It takes what is not owed to others, and does not wait.
    kLeaves = 3,   // It has ended elsewhere, and gives up its place.
  };

  uint64_t id = 0;  // The same in all its slices; 0: it keeps none.
  Step step = Step::kWaitsLast;
};

struct SessionFacts {
  DatabaseIndex db = 0;
  uint8_t protocol = 2;
  bool no_touch = false;
  bool is_transaction = false;
  bool scripts_reach_keys = false;
  bool is_reported = false;
  bool is_shared = false;         // By several clients.
  NodeIndex only_node = kNoNode;  // kNoNode: any owner may run it.
  std::string user;               // Empty: everything is allowed.
  std::vector<WatchedVersion> watched;
  // RingDocument::switched. A node with another layout answers kMovedError.
  std::optional<uint32_t> switched = {};
  WaitPlace wait = {};
  std::string part_of = {};  // The name of Session::part_of.
  uint64_t writer = 0;       // The id of a client that tracks keys with NOLOOP.
};

[[nodiscard]] std::string encode(const SessionFacts& facts);
[[nodiscard]] bool is_shared(std::string_view encoded_facts);
// Nothing if the bytes are malformed.
[[nodiscard]] std::optional<SessionFacts> decode_session_facts(std::string_view bytes);

}  // namespace dyno
