// SPDX-License-Identifier: Apache-2.0
//
// One client's connection: its session, socket, input and output. Belongs to one network thread;
// other threads see only `facts`, and reach the client through the registry, by its id.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/execution/command.h"
#include "engine/execution/session.h"
#include "engine/replica/delta/stamp.h"
#include "protocol/byte_buffer.h"
#include "protocol/resp_reply.h"
#include "protocol/resp_request.h"
#include "ring/core/request.h"
#include "src/clients/awaited_value.h"
#include "src/clients/channels.h"
#include "src/clients/led_command.h"
#include "src/clients/pending_replies.h"
#include "src/clients/resends.h"
#include "src/clients/used_streams.h"
#include "src/clients/user_load.h"
#include "src/os/event_loop.h"
#include "src/os/tls_stream.h"

namespace dyno {

struct CatalogTurn;
struct GatheredParts;
class ClientHome;
struct Tracker;

// How CLIENT UNBLOCK ends a command: as if its time were up, or with kUnblocked.
enum class Unblocking : uint8_t { kTimeout, kError };
inline constexpr std::string_view kUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK";

inline constexpr std::string_view kLoadingError = "LOADING Redis is loading the dataset in memory";

// What CLIENT LIST shows of a client, readable from any thread.
struct ClientFacts {
  // Set once, before the client is registered.
  uint64_t id = 0;
  std::string address;
  std::string local_address;
  int fd = -1;
  bool unix_socket = false;
  int64_t created_ms = 0;
  [[nodiscard]] std::string monitored_as() const {
    return unix_socket ? "unix:" + local_address : address;
  }

  mutable std::mutex mutex;  // Guards what follows, up to the atomics.
  std::string name;
  std::string library_name;
  std::string library_version;
  std::string user = "default";
  std::shared_ptr<Waiter> waiter;  // Of the client, while it is blocked on this node.

  std::atomic<int64_t> used_ms{0};  // As Client::last_use_ms.
  std::atomic<int> db{0};
  std::atomic<int> protocol{2};
  std::atomic<int64_t> queued{-1};  // Commands in MULTI, -1 outside.
  std::atomic<int64_t> watched{0};
  std::atomic<int64_t> input_bytes{0};
  std::atomic<int64_t> input_room{0};
  std::atomic<int64_t> queue_bytes{0};
  std::atomic<int64_t> output_bytes{0};
  std::atomic<int64_t> memory_bytes{0};
  std::atomic<bool> blocked{false};
  // The client pops on the ring. The first CLIENT UNBLOCK clears it.
  mutable std::atomic<bool> has_unclaimed_pop{false};
  std::atomic<bool> postponed{false};
  std::atomic<bool> monitor{false};
  std::atomic<bool> no_evict{false};
  std::atomic<bool> no_touch{false};
  std::atomic<bool> reads_at_replicas{false};  // READONLY.
  std::atomic<bool> takes_redirects{false};    // CLIENT CAPA.
  std::atomic<int64_t> tracking_redirect{-1};  // 0: to itself; -1: it does not track keys.
  std::atomic<bool> tracks_prefixes{false};
  std::atomic<const CommandSpec*> last_command{nullptr};
  std::array<std::atomic<int64_t>, kChannelKinds> subscriptions{};  // By ChannelKind.

  [[nodiscard]] std::string user_name() const {
    const std::lock_guard lock(mutex);
    return user;
  }
  void set_waiter(std::shared_ptr<Waiter> blocked_in);
  // No element goes to the client from now on. False if it waits for none here, or has got one.
  [[nodiscard]] bool claim_waiter() const;
  [[nodiscard]] bool subscribed() const {
    return std::any_of(subscriptions.begin(), subscriptions.end(),
                       [](const auto& count) { return count.load() != 0; });
  }
};

// A connected, non-blocking socket of a client, as the listener hands it over.
struct AcceptedSocket {
  int fd = -1;
  std::string address;
  std::string local_address;
  bool unix_socket = false;
  bool from_loopback = true;
  std::unique_ptr<TlsStream> tls;  // Null: the connection is not encrypted.
  bool is_internal = false;
  bool is_at_sentinel_port = false;
};

// Why a connection ends, for the log and for metrics.
enum class CloseReason : uint8_t {
  kNone,
  kPeerClosed,
  kAsked,  // QUIT, CLIENT KILL, SHUTDOWN
  kProtocol,
  kIdle,
  kOutputLimit,
  kQueryLimit,
  kMemory,  // maxmemory-clients
  kMissedMessage,
};

// What a connection is used for, as far as its requests tell: see note_purpose().
enum class Purpose : uint8_t { kUnknown, kSentinel, kAny };

// A text that CLIENT LIST can show: printable ASCII without spaces.
[[nodiscard]] bool is_one_word(std::string_view text);
// The error for a client name that is not one word.
inline constexpr std::string_view kBadClientName =
    "ERR Client names cannot contain spaces, newlines or special characters.";

// The version that a key of another node had when WATCH named it.
struct RemoteWatch {
  uint64_t low = 0;
  uint64_t high = 0;
};

// A process of another node that has run writes for the client.
struct ClientWriter {
  NodeIndex node = kNoNode;
  uint32_t incarnation = 0;
  Stamp until = 0;             // Higher than the stamps of all those writes.
  bool is_replicated = false;  // WAIT has seen them in all racks.
  bool is_synced = false;      // WAITAOF has seen them on its disk.
};

// A read of all keys has waited for a rack to have the writes of the others.
struct CatchUp {
  RackNumber rack = 0;
  bool is_done = false;  // Otherwise the time was up.
};

class Client : public LoopMember, public Session {
 public:
  Client(ClientHome& home, int socket, std::string address, std::string local_address,
         bool unix_socket);
  ~Client();

  // Reads what has arrived. False when the connection is over.
  [[nodiscard]] bool receive();
  // Writes what the socket takes, up to `bytes_max`: a client that reads as fast as the loop writes
  // must not keep it from the others. False when the connection is over.
  [[nodiscard]] bool send(size_t bytes_max);
  // The request at the front of `in` has been run, or passed on.
  void consume_request(size_t size) {
    in.consume(size);
    share.note_request(size);
  }
  // Copies what other threads may see into `facts`.
  void publish();
  // Copies the texts (name, library) into `facts`.
  void publish_texts();
  // The memory that this client takes.
  [[nodiscard]] int64_t memory_bytes() const;
  // Releases unused buffer memory: all of it, or else only that of buffers far larger than the
  // traffic since the last call.
  void shrink_buffers(bool all = true);

  // Its replies wait for other nodes or for the disk, not for other clients. Writes that CLIENT
  // PAUSE holds back do not happen when their client leaves.
  [[nodiscard]] bool is_owed_replies() const {
    return (!waits_on_ring || pops_on_ring) && !postponed &&
           (!pending.empty() || held || paused || awaits_nodes || awaits_reader);
  }
  // The client sends no more, and has received all its replies.
  [[nodiscard]] bool is_done() const {
    return has_sent_all && !scheduled && !is_owed_replies() && out.empty();
  }
  // All that it has sent has its reply in `out`, or before.
  [[nodiscard]] bool is_answered() const {
    return in.empty() && pending.empty() && waiter == nullptr;
  }
  // There is output that the socket did not take.
  [[nodiscard]] bool wants_room() const {
    return tls == nullptr ? !out.empty() : tls->wants_room(!out.empty());
  }
  // Whether statistics and the slow log take the command for load. Of the process' own connections,
  // only the writes of an import are.
  [[nodiscard]] bool is_load(const CommandSpec& spec) const {
    return !is_internal || (spec.flags & (kWrite | kControlsMulti)) != 0;
  }
  // The client connected long ago, but has not completed the TLS handshake.
  [[nodiscard]] bool is_late(int64_t now_ms) const;

  ClientHome* thread;  // Where the client lives.
  ClientFacts facts;
  std::unique_ptr<TlsStream> tls;  // Null: the connection is not encrypted.
  ByteBuffer in;
  ByteBuffer out;
  Reply reply;
  RequestParser parser;
  UserShare share;

  bool awaits_reader = false;    // Its requests wait until it has read more of its replies.
  bool is_backed_up = false;     // Has sent more than may run: further input stays in the socket.
  size_t parsed = 0;             // Bytes of `in` that are parsed but not yet executed.
  size_t reply_begun = 0;        // Where in `out` the reply of the running command begins.
  bool protocol_failed = false;  // The rest of `in` is not a request; parser.error() says why.
  // The client's long command runs on a thread that no longer drives the loop. Until that thread
  // hands the client back, other threads may only touch the four members that follow.
  bool detached = false;
  std::vector<std::function<void(Client&)>> deferred;  // To be run when the client is back.
  std::vector<std::string_view> held_args;             // Arguments of the long command.
  Stamp watermark_hold = 0;                            // See LaneClock::hold_watermark().
  std::vector<ClientWriter> writers;  // Since WAIT last found all writes in all racks.
  bool has_unlogged_writes = false;   // Since then, at a level without a leader.
  bool wait_tells_loss = false;       // Writes may be lost with one: the next WAIT answers 0,
  bool waitaof_tells_loss = false;    // and so does the next WAITAOF.
  bool waits_for_write = false;       // The socket took no more; EPOLLOUT is armed.
  int64_t sent_all_us = 0;            // Monotonic: when the next was set.
  bool has_sent_all = false;          // The client has closed its sending side, but may still read.
  bool is_gone = false;               // It reads no more, but what it has sent is still to run.
  bool scheduled = false;             // Is in its thread's list of clients with input.
  bool paused = false;                // Held back by CLIENT PAUSE, or until the disk is ready.
  bool postponed = false;             // Held back by CLIENT PAUSE: INFO counts it as blocked.
  bool awaits_warm_up = false;        // Is paused until all data is read back.
  AwaitedValue awaited;               // If awaits_disk: continues when this value is read.
  // The turn at the disk of the last request that has waited. So many bytes of requests that had
  // come with it share the turn.
  uint64_t shared_turn = 0;
  size_t sharing_bytes = 0;
  bool monitor = false;
  bool is_internal = false;          // Another thread of this process, which has all permissions.
  bool is_at_sentinel_port = false;  // It gets at no data: see sentinel_port.h.
  Purpose purpose = Purpose::kUnknown;
  bool has_asked_info = false;  // So it may remember the node's role.
  Resends resends;
  // An import or export: it is neither redirected nor closed for a limit, and scans a whole rack.
  bool is_transfer = false;
  bool wants_only_functions = false;  // From its SYNC.
  bool is_redis_replica = false;      // It has introduced itself as one.
  bool knows_psync2 = false;  // As Redis and Valkey do, but not the tools that follow shards.
  // Replies wait until the disk has reached this position (storage/write_log.h); 0: they do not
  // wait.
  uint64_t held_until = 0;
  uint64_t seen_until = 0;  // The same for other clients' writes, unless the disk fails.
  bool held = false;        // Is in its thread's list of clients with held replies.
  // On a ring: the replies that other nodes have a part in, in the order of the requests; if
  // `parked`, further requests wait for them. The levels are those of CLIENT CONSISTENCY; without
  // them the configuration's apply.
  PendingReplies pending;
  bool parked = false;
  int64_t replies_due_us = 0;  // When deferred replies are sent at the latest; 0: there are none.
  size_t parked_until = 0;     // Continues when at most this many replies are pending.
  bool waits_on_ring = false;  // Parked until a blocking command, or WAIT, is served.
  bool pops_on_ring = false;   // It is the former, which may have taken an element already.
  std::optional<Unblocking> unblocking;  // How CLIENT UNBLOCK wants that command to end.
  bool has_scanned = false;
  std::optional<CatchUp> catch_up;            // For its next request, which was parked meanwhile.
  std::shared_ptr<GatheredParts> gathered;    // Likewise: see src/routing/scatter/ring_searches.h.
  std::shared_ptr<CatalogTurn> catalog_turn;  // Likewise, as is the next: see catalog_gate.h.
  std::string catalog_error;
  LedCommand led;
  mutable UntimedCommand
      untimed;  // That command, once it has run. Set by the observer of commands.
  std::optional<Level> read_level;
  std::optional<Level> write_level;
  UsedStreams used_streams;
  // Keys under WATCH that other nodes own, by database and name; they count in `watched_bytes`.
  std::map<std::pair<int, std::string>, RemoteWatch> remote_watches;
  std::set<std::pair<int, std::string>> failed_watches;  // Their owners have told no version.
  uint32_t watch_layout = 0;     // RingDocument::switched at the first of its watches,
  uint64_t watch_elections = 0;  // and Leaders::elections.
  [[nodiscard]] bool watches() const { return !watched.empty() || !remote_watches.empty(); }
  void forget_remote_watches() {
    remote_watches.clear();
    failed_watches.clear();
  }
  // Its subscriptions, by ChannelKind; only Channels changes them.
  std::array<std::set<std::string, std::less<>>, kChannelKinds> subscriptions;
  size_t subscription_bytes = 0;         // Their approximate memory.
  ByteBuffer confirmations;              // Replies to (UN)SUBSCRIBE while CLIENT REPLY is off.
  bool has_caught_up = false;            // With messages, so that it may unsubscribe.
  ClientHome* awaited_thread = nullptr;  // Its backlog of messages is what the client waits for.
  std::shared_ptr<Tracker> tracker;      // If it keeps copies of values (tracking.h).
  // It has subscribed, unsubscribed or begun to track. Nothing is sent to it before the other nodes
  // know (ClientNews::await()), which it then awaits.
  bool has_news = false;
  bool awaits_nodes = false;
  bool is_reported_elsewhere = false;  // See SessionFacts::is_reported.
  // Its last command has changed the catalog, so the reply waits for other nodes. Set by the
  // observer of commands.
  mutable bool has_changed_catalog = false;
  mutable std::shared_ptr<PendingAudit> pending_audit;  // Of the command that blocks it. Likewise.
  int64_t subscribed_us = 0;  // Since when it has subscriptions, on the monotonic clock.
  CloseReason closing = CloseReason::kNone;
  int64_t soft_limit_since_ms = 0;
  int64_t last_use_ms = 0;  // When it last sent a request, or read some of a reply.
  int64_t net_in = 0;
  int64_t net_out = 0;
  // Likewise, since the last shrink_buffers().
  int64_t recently_in = 0;
  int64_t recently_out = 0;
};

}  // namespace dyno
