// SPDX-License-Identifier: Apache-2.0
//
// Publish and subscribe: who listens to which channels, and who receives a message. Thread-safe.
//
// Messages are not stored: each is delivered once to every subscription that exists when it is
// published, or else the subscriber is disconnected. Under the lock, publish() only looks up the
// listeners. Their threads copy the message to them, in the order of the calls to deliver()
// (src/network/loop/pushes.h), so that a listener gets the messages of one publisher in order. A
// client with subscriptions never moves to another thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "engine/keyspace/name_hash.h"

namespace dyno {

class Client;
class ClientHome;

// What clients subscribe to. Each kind has its own names.
enum class ChannelKind : uint8_t { kChannel, kPattern, kShardChannel };
inline constexpr size_t kChannelKinds = 3;
[[nodiscard]] constexpr size_t index_of(ChannelKind kind) {
  return static_cast<size_t>(kind);
}

// Who publishes. A Sentinel's events name ports, which are others for clients with TLS.
enum class Speaker : uint8_t { kClient, kSentinel, kTlsSentinel };

// Only a node's own Sentinel publishes to these.
inline constexpr std::array<std::string_view, 4> kSentinelChannels = {"+switch-master", "+slave",
                                                                      "+sdown", "-sdown"};

// What may not have arrived from another node.
enum class Missed : uint8_t { kAnything, kKeyEvents };

// A message as its listeners receive it, without the first byte, which depends on their protocol.
struct Publication {
  ChannelKind kind;
  std::string name;  // The channel or pattern subscribed to.
  std::string bytes;
  Speaker speaker = Speaker::kClient;
};

class Channels {
 public:
  Channels() : of_sentinel_port_(new Channels(nullptr)) {}

  class Observer {
   public:
    // Another number of this node's clients listens to it. Any thread; no lock is held.
    virtual void note_change(ChannelKind kind, std::string_view name) = 0;

   protected:
    ~Observer() = default;
  };
  void set_observer(Observer* observer) { observer_.store(observer); }
  // So many more clients of other nodes listen to it, or fewer.
  void add_elsewhere(ChannelKind kind, std::string_view name, int64_t count);

  // Called by the thread that runs the client's command. Idempotent.
  void subscribe(Client& client, ChannelKind kind, std::string_view name);
  void unsubscribe(Client& client, ChannelKind kind, std::string_view name);
  void unsubscribe_all(Client& client);

  struct Audience {
    int64_t subscriptions = 0;   // With those of other nodes, which the caller has to reach.
    ClientHome* late = nullptr;  // Has a long backlog: the publisher should wait for it.
  };
  // `kind` is kChannel, which also reaches pattern subscriptions, or kShardChannel. The message of
  // a leader's command is delivered later (ring/consensus/proposals/held_publications.h).
  Audience publish(ChannelKind kind, std::string_view channel, std::string_view message,
                   Speaker speaker = Speaker::kClient);

  // Disconnects the clients that have listened to such messages since before that time, on the
  // monotonic clock. False if nobody listens at all.
  bool close_listeners(Missed missed, int64_t before_us);

  [[nodiscard]] bool is_heard_in_ring(ChannelKind kind, std::string_view name) const;
  // The names that anybody in the ring listens to. The next three are of this node's clients.
  [[nodiscard]] size_t count_in_ring(ChannelKind kind) const;
  [[nodiscard]] size_t count(ChannelKind kind) const;
  [[nodiscard]] size_t listeners(ChannelKind kind, std::string_view name) const;
  // Calls visit(name) for each name with subscriptions, under the lock.
  void for_each(ChannelKind kind, const std::function<void(const std::string&)>& visit) const;

  // Counts messages that were dropped because a thread or another node was too far behind.
  void note_dropped(size_t count) { dropped_.fetch_add(static_cast<int64_t>(count)); }
  [[nodiscard]] int64_t dropped() const { return dropped_.load(); }
  // The listeners that were disconnected because they may have missed a message.
  [[nodiscard]] int64_t closed() const { return closed_.load(); }

 private:
  struct Listeners {
    [[nodiscard]] bool empty() const { return here.empty() && elsewhere == 0; }

    std::unordered_map<uint64_t, ClientHome*> here;  // By the client's id.
    int64_t elsewhere = 0;
  };
  using Names = std::unordered_map<std::string, Listeners, NameHash, std::equal_to<>>;

  explicit Channels(std::nullptr_t) {}

  [[nodiscard]] const Names& names(ChannelKind kind) const { return names_[index_of(kind)]; }

  void note_change(Client& client, ChannelKind kind, std::string_view name);
  // That thread has not taken the message.
  void close_listeners_of(const Publication& publication, ClientHome& home);
  // On the client's thread.
  void close_listener(ClientHome& home, Client& client);

  // The clients of sentinel.listen hear only a Sentinel, and are in no count. Null in that object.
  const std::unique_ptr<Channels> of_sentinel_port_;
  std::atomic<Observer*> observer_{nullptr};
  mutable std::shared_mutex mutex_;
  std::array<Names, kChannelKinds> names_;  // Guarded by mutex_, as are the next two.
  std::array<size_t, kChannelKinds> names_here_{};
  std::unordered_set<uint64_t> closing_;  // Listeners whose threads are about to close them.
  // Lets publishers skip the lock while there are no subscriptions.
  std::atomic<int64_t> subscriptions_{0};
  std::atomic<int64_t> dropped_{0};
  std::atomic<int64_t> closed_{0};
};

}  // namespace dyno
