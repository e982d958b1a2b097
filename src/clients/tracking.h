// SPDX-License-Identifier: Apache-2.0
//
// CLIENT TRACKING: tells clients that keep copies of values when these are no longer valid.
//
//   by default   The table has the keys that such clients have read. When one changes, they hear of
//                it once, and it leaves the table until they read it again.
//   BCAST        A client hears of every change of keys with certain prefixes: for each prefix, in
//                one message for all keys that a command, a transaction or a script has changed.
//
// A client never keeps an outdated copy for good: it hears of a change after the reply that the
// change made outdated. It may hear of changes that do not concern it: when the table is full, when
// it does not read its messages, and on a ring (src/peers/news/change_feeds.h).
// With REDIRECT the message takes another connection. On a ring, where replies take a while, it
// leaves only when those that the client was owed have left.
//
// Keys of all databases count as one if they have the same name, as in Redis.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/execution/session.h"
#include "engine/keyspace/key_tracker.h"
#include "engine/keyspace/name_hash.h"

namespace dyno {

class Client;
class ClientHome;
class ClientRegistry;
class Executor;

inline constexpr std::string_view kNoSuchListener =
    "ERR The client ID you want redirect to does not exist";

// One client that keeps copies. Only its own thread reads and writes what is not atomic.
struct Tracker {
  enum class Mode : uint8_t { kAll, kOptIn, kOptOut, kBroadcast };
  // What CLIENT CACHING has said about a command.
  enum class Caching : uint8_t { kUnsaid, kSaidForNext, kSaid };

  uint64_t id = 0;
  Mode mode = Mode::kAll;
  Caching caching = Caching::kUnsaid;
  std::set<std::string, std::less<>> prefixes;  // None begins with another.
  std::atomic<uint64_t> redirect{0};            // The client that gets the messages; 0: itself.
  std::atomic<bool> is_redirect_gone{false};
  std::atomic<bool> no_loop{false};         // Does not want to hear of its own changes.
  std::atomic<bool> has_own_levels{false};  // It may have read elsewhere than at the sources.
  std::atomic<bool> is_over{false};         // The client has left, or tracks no longer.
  // The client to which a message is on its way that no copy is valid. It stays if that one leaves.
  std::atomic<uint64_t> forgetting{0};
  // Redirected messages, each with the number of replies that have to leave first.
  std::deque<std::pair<uint64_t, std::vector<std::string>>> held;

  // In place of a client's id: the change is a merge, of which a feed tells too, with its writer.
  static constexpr uint64_t kByFed = UINT64_MAX;
  [[nodiscard]] bool ignores_change_by(uint64_t by) const {
    return no_loop.load() && (by == id || (by == kByFed && !has_own_levels.load()));
  }
  [[nodiscard]] uint64_t target() const {
    const uint64_t other = redirect.load();
    return other != 0 ? other : id;
  }
  [[nodiscard]] bool has_prefix_of(std::string_view key) const {
    auto after = prefixes.upper_bound(key);
    return after != prefixes.begin() && key.starts_with(*--after);
  }
  // Whether it may keep what the present command reads.
  [[nodiscard]] bool keeps_copies() const {
    const bool is_said = caching == Caching::kSaid;
    return mode == Mode::kAll || (mode == Mode::kOptIn && is_said) ||
           (mode == Mode::kOptOut && !is_said);
  }
};

class Tracking final : public KeyTracker {
 public:
  // `keys_max` is client.tracked_keys_limit.
  Tracking(Executor& executor, const ClientRegistry& clients, const std::atomic<int64_t>& keys_max)
      : executor_(executor), clients_(clients), keys_max_(keys_max) {}
  ~Tracking() override;

  // Passes this node's changes on to others. Any thread; slots are locked.
  class Relay {
   public:
    // `is_by_command`: one that runs here, as opposed to a merge or an expiry.
    virtual void note_change(std::string_view key, bool is_by_command, uint64_t by) = 0;
    virtual void note_change_of_all() = 0;

   protected:
    ~Relay() = default;
  };
  // Takes messages to the clients of other nodes. Any thread.
  class Redirects {
   public:
    [[nodiscard]] virtual bool is_elsewhere(uint64_t listener) const = 0;
    // Messages for it will follow.
    virtual void introduce(uint64_t listener) = 0;
    // No keys: all.
    virtual void pass_on(uint64_t listener, std::vector<std::string> keys) = 0;

   protected:
    ~Redirects() = default;
  };
  void set_redirects(Redirects* redirects) { redirects_.store(redirects); }
  // The clients of other nodes that messages are redirected to, and that are not known to be gone.
  [[nodiscard]] std::set<uint64_t> listeners_elsewhere() const;
  void end_redirects(const std::function<bool(uint64_t listener)>& is_gone, bool disconnects);
  // For redirected messages. No keys: all. False if the listener is too far behind for keys.
  [[nodiscard]] bool tell_listener(uint64_t listener, std::vector<std::string> keys);
  [[nodiscard]] bool has_listener(uint64_t listener) const;

  void join_ring() { is_of_ring_.store(true); }
  // Null: none. One that was set must last as long as keys change.
  void set_relay(Relay* relay);
  [[nodiscard]] bool has_clients() const { return figures().clients != 0; }
  // A client has asked for NOLOOP since there were none.
  [[nodiscard]] bool has_no_loop() const { return has_no_loop_.load(); }
  // Whether all reads at the ring's levels run at other nodes, which tell of all their changes.
  void set_fully_fed(bool is_fed) { is_fully_fed_.store(is_fed); }
  // These are not relayed. The second: any key may have changed unnoticed.
  void note_changes_elsewhere(std::span<const std::string_view> keys,
                              std::span<const uint64_t> writers);
  void note_loss();

  struct Options {
    Tracker::Mode mode = Tracker::Mode::kAll;
    bool no_loop = false;
    uint64_t redirect = 0;
    std::vector<std::string_view> prefixes;  // For kBroadcast; none: all keys.
  };
  // The client's thread only, like stop() and note_read_elsewhere(). Returns an error, empty on
  // success.
  [[nodiscard]] std::string start(Client& client, const Options& options);
  void stop(Client& client);
  // Another node has run the command, or will. A key that `is_followed` is tracked as if it were
  // read here, since its changes will arrive. Of any other, the client is told at once, behind the
  // reply, that its copy is invalid.
  // `queued` is what keys_of_exec() has returned before, since the queue is gone by now.
  using ExecKeys = std::optional<std::vector<std::string>>;
  void note_read_elsewhere(Client& client, Args args, const ExecKeys& queued,
                           const std::function<bool(std::string_view)>& is_followed);
  // The keys that the request may write, if some client may have a copy of any.
  [[nodiscard]] std::vector<std::string> keys_to_write(const Client& client, Args args) const;
  // Another node will write them. The news of that could come after the reply, and a program that
  // has written a key would read its old copy.
  void note_write_elsewhere(const Client& client, std::span<const std::string> keys);
  // Output has been sent to the client, so messages that were held for it may follow.
  void release(Client& client);
  // If the request is EXEC, the keys that it reads. Nothing if a script may read any.
  [[nodiscard]] static ExecKeys keys_of_exec(const Client& client, Args args);

  struct Figures {
    int64_t clients = 0;
    int64_t keys = 0;   // In the table.
    int64_t items = 0;  // Pairs of a key and a client in the table.
    int64_t prefixes = 0;
  };
  [[nodiscard]] Figures figures() const;

  // --- KeyTracker ---
  void note_command(Session& session, const CommandSpec& spec, Args args, bool is_inner) override;
  void note_postponed(Session& session) override;
  void note_refused(Session& session) override;
  void note_change(std::string_view key, uint64_t by) override;
  void note_change_of_all() override;
  void begin_batch() override;
  void end_batch() override;

 private:
  using Trackers = std::vector<std::shared_ptr<Tracker>>;  // In the order of their addresses.
  // A part of the table.
  struct Shard {
    std::mutex mutex;
    std::unordered_map<std::string, Trackers, NameHash, std::equal_to<>> keys;
  };
  static constexpr size_t kShards = 64;

  [[nodiscard]] Shard& shard(std::string_view key) { return shards_[NameHash()(key) % kShards]; }
  [[nodiscard]] static std::string overlap(const Tracker& tracker, const Options& options);
  // REQUIRES for these two: mutex_ is locked.
  void add_prefix(const std::shared_ptr<Tracker>& tracker, std::string_view prefix);
  void remove_prefixes(const std::shared_ptr<Tracker>& tracker);
  void remember(const std::shared_ptr<Tracker>& tracker, std::string_view key);
  // Makes room in a table that is full.
  void forget_one(Shard& shard);
  // Tells of the changes in this thread's batch, and empties it.
  void tell_broadcasts();
  void note_change_here(std::string_view key, uint64_t by);
  void note_broadcast(std::string_view key, uint64_t by);
  // Whether a change has to be told again when it is committed.
  [[nodiscard]] bool must_repeat() const;
  void tell_readers(std::string_view key, uint64_t by);
  // Tells the client that its copies of the keys are invalid; tell_all(): all its copies.
  void tell(const std::shared_ptr<Tracker>& tracker, std::vector<std::string> keys);
  void tell_all(const std::shared_ptr<Tracker>& tracker);
  // The client whose thread a message goes to first: the target, unless it may have to be held.
  [[nodiscard]] uint64_t first_stop(const Tracker& tracker) const;
  // On that thread. No keys: all.
  void arrive(const std::shared_ptr<Tracker>& tracker, ClientHome& home, Client& client,
              std::vector<std::string> keys);
  void pass_on(const std::shared_ptr<Tracker>& tracker, std::vector<std::string> keys);
  void end_redirect(Tracker& tracker);

  Executor& executor_;
  const ClientRegistry& clients_;
  const std::atomic<int64_t>& keys_max_;
  std::array<Shard, kShards> shards_;
  std::atomic<int64_t> keys_{0};
  std::atomic<int64_t> items_{0};
  std::atomic<Relay*> relay_{nullptr};
  std::atomic<Redirects*> redirects_{nullptr};
  std::atomic<bool> is_of_ring_{false};
  std::atomic<bool> has_no_loop_{false};
  std::atomic<bool> is_fully_fed_{false};

  mutable std::shared_mutex mutex_;  // Guards what follows.
  std::unordered_map<uint64_t, std::shared_ptr<Tracker>> trackers_;
  std::map<std::string, Trackers, std::less<>> prefixes_;
  std::map<size_t, size_t> prefix_sizes_;  // How many prefixes have that size.
  std::atomic<int64_t> prefix_count_{0};
};

}  // namespace dyno
