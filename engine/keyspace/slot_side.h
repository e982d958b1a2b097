// SPDX-License-Identifier: Apache-2.0
//
// Clients that wait for a key to hold something (execution/blocking.h), and clients that watch keys
// (WATCH). Both are rare, so a slot has a SlotSide only while a client waits for or watches one of
// its keys.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/keyspace/entry.h"
#include "engine/keyspace/key_observer.h"
#include "engine/keyspace/name_hash.h"
#include "engine/keyspace/watch_state.h"
#include "protocol/byte_buffer.h"
#include "protocol/resp_reply.h"
#include "protocol/token.h"

namespace dyno {

struct CommandSpec;
struct Context;
class Keyspace;
class Permissions;

// One blocked command. Immutable once queued, except for `db`, which SWAPDB changes under the locks
// of all slots, for the atomics, and for the reply, which belongs to the thread that has claimed
// the waiter.
struct Waiter {
  // kAway: it has its reply, but its client is about to pop or to wait again. It keeps that
  // client's place in the queues, where no pop behind it is served meanwhile.
  enum State : int { kWaiting, kClaimed, kServed, kAway };

  // Arguments of the blocked command, copied.
  std::vector<std::string> storage;
  std::vector<std::string_view> args;
  const CommandSpec* spec = nullptr;
  std::vector<std::string> keys;  // In the order of the command.
  Type type = Type::kList;        // What a key must hold to be ready.
  int db = 0;                     // Physical.
  int protocol = 2;
  std::shared_ptr<const Permissions> permissions;  // The session's, until it is claimed.
  int64_t deadline_ms = 0;                         // By Executor::wall_ms(); 0: none.
  // If not 0, time alone may make a key ready then, and the command is to run again.
  int64_t retry_ms = 0;
  // A second key whose slot must be locked too when the waiter is served (BLMOVE's destination).
  std::string destination;
  KeyHash destination_hash{};
  bool has_destination = false;
  // Answers the command with what the keys now hold, which are ready: one, unless it has
  // `is_ready`. The context is made for the waiter: its args, its session's protocol, its reply.
  void (*serve)(Context& context, std::span<const std::string_view> keys) = nullptr;
  // If not null, it alone says whether a key is ready. `entry` is null for a missing key, and may
  // be cold.
  bool (*is_ready)(const Waiter& waiter, std::string_view key, const Entry* entry) = nullptr;
  // Answers the command when its time is up; null: it gets a null array.
  void (*give_up)(Reply& reply) = nullptr;

  // It must not take elements that another replica may know of, and give away too. So it takes only
  // what a command here adds to an empty key: that is taken before anything is replicated. Once a
  // merge has filled the key, it is told to give up instead, and has to ask again.
  bool takes_only_local = false;
  std::atomic<bool> has_to_ask_again{false};
  bool keeps_place = false;  // If it is woken without an element, it becomes kAway.

  std::atomic<int> state{kWaiting};
  ByteBuffer reply;
  // Called once, by the serving thread, when the reply is complete. Slots are locked, so it must
  // only notify the connection.
  std::function<void(const std::shared_ptr<Waiter>&)> wake;
  // If set, it is called with the reply before what the waiter has taken is committed.
  std::function<void(Token, std::string_view reply)> note_reply;

  // When the wait is over at the latest; 0: never.
  [[nodiscard]] int64_t end_ms() const { return retry_ms != 0 ? retry_ms : deadline_ms; }
  [[nodiscard]] bool claim(State as = kClaimed) {
    int expected = kWaiting;
    return state.compare_exchange_strong(expected, as);
  }
  // REQUIRES: the caller has claimed it.
  void answer_late() {
    Reply late(&reply, protocol);
    give_up == nullptr ? late.null_array() : give_up(late);
  }
};

// Approximate bytes that a watched key takes besides its name, which is stored twice.
inline constexpr size_t kWatchBytes = 150;

// Guarded by the slot's lock. It observes only its slot, so that no other write pays for a WATCH.
class SlotSide final : public KeyObserver {
 public:
  // The waiters of one key in order of arrival, each only once.
  using Queue = std::list<std::shared_ptr<Waiter>>;

  [[nodiscard]] bool empty() const { return watchers_.empty() && queues_.empty(); }

  // False when `watcher` watches the key already.
  bool watch(int db, std::string_view key, std::shared_ptr<WatchState> watcher);
  void unwatch(int db, std::string_view key, const WatchState* watcher);
  // Marks the key's watchers as touched.
  void on_change(const KeyChange& change) override;
  // The same for every key for which exists(db, key) is true.
  void touch_if(const std::function<bool(int db, std::string_view key)>& exists);
  // Swaps two physical databases: touches the watchers of each key that exists(db, key) in either,
  // moves watchers and queues, reports the keys of these as changed, and adds their waiters to
  // `waiters`. All slots are locked; the caller updates each waiter's own `db`.
  void swap_dbs(int a, int b, const std::function<bool(int db, std::string_view key)>& exists,
                std::vector<Waiter*>* waiters);

  // Queues a waiter for a key: in front of `former` if that is queued, else at the end. False when
  // it is queued already: a command may name a key twice.
  bool wait(const std::shared_ptr<Waiter>& waiter, std::string_view key,
            const std::shared_ptr<Waiter>& former);
  void leave(const Waiter* waiter, std::string_view key);
  // Notes that a key changed and may be ready; the executor serves its waiters at the end of the
  // command.
  void changed(int db, std::string_view key);
  // The same for all keys whose removal may make a waiter ready.
  void note_flush();
  // Null when nobody waits for the key.
  [[nodiscard]] Queue* waiters(int db, std::string_view key);
  // Removes a waiter from its queue; returns the position of the next one.
  Queue::iterator remove(Queue* queue, Queue::iterator at);
  // Drops the queue of a key when it is empty.
  void tidy(int db, std::string_view key);
  // Takes the keys reported by changed() since the last call. Keys from all slots that a command
  // holds are served in their common `order`.
  struct Changed {
    uint64_t order;
    int db;
    std::string key;
  };
  [[nodiscard]] std::vector<Changed> take_changed() { return std::exchange(changed_, {}); }
  [[nodiscard]] bool has_changed() const { return !changed_.empty(); }
  // In any database.
  [[nodiscard]] bool is_destination(const std::string& key) const {
    return destinations_.contains(key);
  }
  // The slots of all waiters' destinations, each with a count.
  [[nodiscard]] const std::map<SlotIndex, uint32_t>& destination_slots() const {
    return destination_slots_;
  }
  // Calls visit(name, db) for the waiters' destinations whose values are on disk as a whole.
  // REQUIRES: the slots of the destinations are locked, too.
  void for_each_cold(const Keyspace& keyspace,
                     const std::function<void(const std::string& name, int db)>& visit) const;

 private:
  struct Destination {
    KeyHash hash{};
    uint32_t waiters = 0;
  };

  std::unordered_map<std::string, std::vector<std::shared_ptr<WatchState>>, NameHash> watchers_;
  std::unordered_map<std::string, Queue, NameHash> queues_;
  // Counted, because thousands may wait and every command on the slot asks.
  std::unordered_map<std::string, Destination, NameHash> destinations_;
  std::map<SlotIndex, uint32_t> destination_slots_;
  std::set<int> dbs_;  // Those in which clients may wait.
  std::vector<Changed> changed_;
};

}  // namespace dyno
