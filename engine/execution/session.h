// SPDX-License-Identifier: Apache-2.0
//
// What the engine knows about one client: its database, its protocol, its transaction. Connections
// own one each; a session belongs to its connection's thread, except for the members marked
// otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/watch_state.h"
#include "protocol/token.h"

namespace dyno {

struct CommandSpec;
struct KeyWalk;
struct Waiter;
class Draws;
class Fieldsets;
class Permissions;
class ReadPermit;
class RemoteCalls;
class ScriptTrace;
using Args = std::span<const std::string_view>;

struct WatchedKey {
  int db;  // As clients know it.
  std::string key;
};

// A time series whose compaction rules owe samples to keys of other tokens.
struct DueCompaction {
  int db = 0;  // As clients know it.
  std::string key;

  friend auto operator<=>(const DueCompaction&, const DueCompaction&) = default;
};

// A command inside MULTI, with its own copy of the arguments.
struct QueuedCommand {
  const CommandSpec* spec;
  std::vector<std::string> storage;
  std::vector<std::string_view> args;
  size_t bytes;
};

enum class ReplyMode : uint8_t { kOn, kOff, kSkipNext, kSkipThis };

// Which keys a script may use besides those that it is given, if the node has all keys.
enum class ScriptReach : uint8_t { kAll, kNone };

// What is known of the earlier attempts of a command that had to begin anew.
struct Attempts {
  uint32_t disk_asks = 0;  // So many of them have ended with a request to the disk.
  // MONITOR and the statistics know of so many commands: itself and, of a script, its first ones.
  uint32_t told_commands = 0;
  uint64_t disk_turn = 0;         // See ColdKeys::want().
  std::shared_ptr<Draws> draws;   // Null until something is drawn from a paged value.
  std::shared_ptr<KeyWalk> walk;  // Null until KEYS has to wait.
};

// Monotonic times of a write of several keys, and of the last one before it in any of its slots.
struct AtomicWrite {
  int64_t at_us = 0;
  int64_t earlier_us = 0;
};

struct Session {
  uint64_t id = 0;
  int db = 0;  // As the client numbers it.
  int protocol = 2;
  bool authenticated = true;
  bool is_forwarded = false;      // Its commands come from another node.
  bool takes_only_local = false;  // For its blocking commands: see Waiter.
  bool no_evict = false;
  bool no_touch = false;
  bool tracks_keys = false;  // Keeps copies of values that it reads (key_tracker.h).
  bool subscribed = false;   // To channels or patterns; see is_restricted().
  ReplyMode reply_mode = ReplyMode::kOn;
  ScriptReach script_reach = ScriptReach::kAll;
  std::shared_ptr<const Permissions> permissions;  // Null: it may do everything.
  std::string name;
  std::string library_name;
  std::string library_version;

  // In RESP2 a message looks like a reply, so a subscriber may run only a few commands.
  [[nodiscard]] bool is_restricted() const { return subscribed && protocol == 2; }

  // Transactions.
  bool in_multi = false;
  bool multi_failed = false;        // A queued command was refused; EXEC will abort.
  bool multi_needs_memory = false;  // Some queued command may need memory.
  // Another node may run the queue, so this one's disk and memory are no reason to refuse a part.
  bool queues_for_ring = false;
  std::vector<QueuedCommand> queue;
  int queued_db = -1;  // What the last SELECT in the queue names; negative: none.
  // The database in which the next command that arrives is meant to run.
  [[nodiscard]] int next_db() const { return in_multi && queued_db >= 0 ? queued_db : db; }
  size_t queue_bytes = 0;
  std::vector<WatchedKey> watched;
  size_t watched_bytes = 0;  // Memory of the watches, here and in the slots.
  std::shared_ptr<WatchState> watch;

  std::shared_ptr<Fieldsets> fieldsets;  // Of HIMPORT; null until it prepares one.

  // Set while a blocking command waits; the connection runs nothing else until it is served.
  std::shared_ptr<Waiter> waiter;
  // Passed on to waiters: how the thread that serves one reaches the connection.
  std::function<void(const std::shared_ptr<Waiter>&)> wake;
  std::function<void(Token, std::string_view)> note_reply;  // Likewise: see Waiter.
  // Not 0: its client's blocking command is several requests, and keeps its place between them.
  uint64_t wait_id = 0;
  std::shared_ptr<Waiter> former_waiter;  // It has kept that place.
  bool never_blocks = false;              // Blocking commands answer as inside EXEC.
  // If set, its commands do a part of this one, and publish the events that this one would.
  const CommandSpec* part_of = nullptr;

  // The last command did not run: values of its keys are being read from disk (cold_gate.h).
  bool awaits_disk = false;
  // Not the disk but a lock on one of its keys holds it up, as of this KeyLocks::epoch(); else 0.
  uint64_t awaits_lock = 0;
  bool owns_locks = false;  // Its commands are those of the transaction that has locked their keys.
  const ReadPermit* read_permit = nullptr;  // If set, its command runs only with this.
  RemoteCalls* remote_calls = nullptr;      // If set, its scripts run their commands through this.
  ScriptTrace* script_trace = nullptr;      // If set, its script is recorded, or replayed.
  // Those wait for scripts that may yet come to any key, and have begun before the locks.
  bool takes_turn = false;
  AtomicWrite last_atomic_write;  // On a ring.
  // A ring chooses where its commands run, so they must keep to the tokens of their keys. Whoever
  // runs them takes the compactions that they leave undone.
  bool is_routed = false;
  std::vector<DueCompaction> due_compactions;
  Attempts attempts;
  // Monotonic. From then on, the node that has forwarded its command may have told the client that
  // the outcome is unknown, and later writes must not come before it.
  int64_t given_up_us = INT64_MAX;

  // Memory was over maxmemory when the last command began; set only while there is a limit.
  bool lacks_memory = false;

  // Set by a command; the connection closes after it has sent the reply.
  bool close_after_reply = false;

  // What CLIENT LIST shows; written here, read by other threads under the registry's lock.
  const CommandSpec* last_command = nullptr;
};

}  // namespace dyno
