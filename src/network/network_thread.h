// SPDX-License-Identifier: Apache-2.0
//
// A network thread: an event loop and the clients that live on it. The thread that reads a request
// also runs it and writes its reply.
//
// Each wake-up has four phases over all ready clients: read; parse up to a batch of requests and
// prefetch the memory that they will touch; run them in order; write. Waiting for memory is the
// largest cost of a small command, and a batch overlaps these waits.
//
// While a command runs, another thread may take over the loop (loop_drivers.h). The thread that
// runs the command then owns its client and nothing else of the loop. It notices this when the
// command is done, hands the client back with a task, and leaves. Everything else here belongs to
// the thread that drives the loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/base/replication.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/maintenance/clock_sweep.h"
#include "engine/maintenance/compactor.h"
#include "ring/core/frame.h"
#include "src/clients/channels.h"
#include "src/clients/client.h"
#include "src/network/client_placement.h"
#include "src/network/loop/forwarded_commands.h"
#include "src/network/loop/network_context.h"
#include "src/os/event_loop.h"
#include "src/peers/host/lane_host.h"

namespace dyno {

class BusySignal;
class DiskTier;
class LaneDriver;
class Replica;
class CatalogKeeper;
class ClientNews;
class RingNode;
class RingGate;
class Spill;
class Storage;
struct OutputLimit;
struct Waiter;

// One thread's network counters; INFO adds them up.
struct NetworkStats {
  std::atomic<int64_t> input_bytes{0};
  std::atomic<int64_t> output_bytes{0};
  std::atomic<int64_t> reads{0};             // Of sockets.
  std::atomic<int64_t> writes{0};            // Likewise.
  std::atomic<int64_t> hurried_expiries{0};  // Their time was over before all keys were removed.
  std::atomic<int64_t> clients{0};
  std::atomic<int64_t> client_memory_bytes{0};
  std::atomic<int64_t> blocked_clients{0};
};

class NetworkThread final : public LaneHost {
 public:
  NetworkThread(const NetworkContext& context, const ClientPlacement* placement, int index,
                int count);
  ~NetworkThread();

  // Drives the loop until stop() or until another thread takes it over. `taken_turn` is 0, or the
  // turn of the long command whose loop is to be taken over; if that command is already done,
  // returns at once.
  void drive(uint64_t taken_turn);
  // Any thread. The loop ends after its current turn.
  void stop() { loop_.stop(); }
  // Sends the remaining replies and closes all clients. Call when no thread drives the loop.
  void end();
  // Any thread. Odd while a command runs; changes with each command.
  [[nodiscard]] uint64_t turn() const { return turn_.load(std::memory_order_relaxed); }

  // Any thread. Null unless it serves lane 0 of a ring.
  [[nodiscard]] BusySignal* busy_signal() const { return busy_signal_.load(); }

  // Any thread: takes over a client that has just connected. A client with a `farewell` receives
  // only that, and is closed.
  void adopt(AcceptedSocket socket, std::string_view farewell = {});
  // Any thread: clients that CLIENT PAUSE held back may go on.
  void resume_paused();
  // Before the thread starts, or while it stands still: makes it serve a lane of the ring, too.
  void join_ring(RingNode& node);
  // Any thread, on a ring: the node has read its disk. Until then the thread is dormant: it leaves
  // the data and its lane alone, and runs only commands that need neither.
  void wake();
  // Before the thread starts, with the disks open: requests and replies may have to wait for them.
  void join_disks(const DiskTier& disks);

  // While it stands still: the requests of clients wait until release_clients(), of any thread.
  void hold_clients() { holds_clients_ = true; }
  void release_clients();
  // On this thread: a command of one of its clients runs beside the loop.
  [[nodiscard]] bool has_long_command() const;

  // ClientHome.
  void post(std::function<void()> task) override { loop_.post(std::move(task)); }
  void reach(uint64_t id, Act act) override;
  [[nodiscard]] bool try_reach(uint64_t id, size_t size, Act act) override;
  void close_client(uint64_t id, CloseReason reason) override;
  void judge_listener(uint64_t id) override;
  void kill(const ClientFacts& facts) override;
  [[nodiscard]] bool unblock(const ClientFacts& facts, Unblocking how) override;
  [[nodiscard]] bool deliver(std::shared_ptr<const Publication> publication,
                             std::vector<uint64_t> listeners) override;
  [[nodiscard]] bool show(uint64_t id, std::string line) override;
  [[nodiscard]] bool is_late() const override;
  void broadcast(ChannelKind kind, std::string_view channel, std::string_view message) override;
  [[nodiscard]] Client* find_client(uint64_t id) override;
  void send_message(Client& client, std::string_view bytes) override;
  void hand_over_pending(uint64_t id) override;
  void begin_ring_pop(Client& client) override;

  // LaneHost.
  void disk_moved() override;
  // After a plain store, the next look at the disk might miss progress whose disk_moved() has
  // missed the store.
  void await_disk() override { awaits_disk_.exchange(true); }
  [[nodiscard]] bool run_for_lane(Client& session, Args args, int64_t now_ms) override;
  [[noreturn]] void leave_loop(std::function<void()> hand_back) override;
  [[nodiscard]] bool has_delivered() const override;
  void move_waiters() override;
  [[nodiscard]] size_t threads_in_use() const override { return placement_->threads_in_use(); }

  [[nodiscard]] const NetworkStats& stats() const { return stats_; }
  // Any thread: resets the counts of bytes and turns.
  void reset_counts() {
    stats_.input_bytes.store(0, std::memory_order_relaxed);
    stats_.output_bytes.store(0, std::memory_order_relaxed);
    loop_.times().reset();
  }
  [[nodiscard]] const TurnTimes& turn_times() const { return loop_.times(); }

 private:
  // Requests whose memory accesses overlap. More would gain nothing and delay the first reply.
  static constexpr size_t kBatchMax = 32;

  // See is_ahead_of_reader().
  static constexpr size_t kUnsentBytesMax = size_t{4} << 20;

  // One parsed request, waiting to run.
  struct Request {
    Client* client;
    uint32_t first_arg;
    uint32_t arg_count;
    size_t size;
    Executor::Prefetch prefetch;
    bool prefetched;
    bool is_fetched = false;  // prefetch_stamps() has seen to all that its key needs.
    bool is_renamed = false;  // Its bytes have another name than its first argument.
  };

  // Thrown by the thread whose loop was taken over, to unwind the loop's frames.
  struct TakenOver {};

  // Resets the loop's state as if only the long command's request were in flight.
  [[nodiscard]] bool take_over(uint64_t taken_turn);
  // The long command of a client that was left behind is done; its request had `size` bytes.
  // `is_logged`: the command has written to the log.
  void take_back(Client& client, size_t size, std::vector<Frame> written, bool is_logged);
  // The client's command has ended, or must be tried again: removes its request of `size` bytes
  // from the input, or keeps it.
  void end_request(Client& client, size_t size);
  // Runs the executor for a request. Uses only the client, not the loop.
  void execute(const Request& request, Args args);
  // `position`: that of the thread in the log before the command.
  void end_turn(const Client& client, size_t size, uint64_t turn, uint64_t position);
  // What follows a command: reply mode, blocking, a long reply.
  void after_command(Client& client);
  void put_in_order(Client& client, std::string_view bytes);
  // Called when a client's waiter has been served.
  void served(uint64_t id, const std::shared_ptr<Waiter>& waiter);
  // Every home of a client is a network thread.
  static NetworkThread& of(ClientHome& home) { return static_cast<NetworkThread&>(home); }
  // What reach() does on this thread.
  void act_at_home(uint64_t id, const Act& act);
  // Calls `act` at once, or when the client is back if its long command still runs.
  void when_back(Client& client, std::function<void(Client&)> act);
  void hand_over(Client& client);
  // Makes this thread the client's home.
  void settle(std::unique_ptr<Client> client);
  // If that fails, the client counts as gone.
  void enter_loop(Client& client);
  // When this thread has more than its share of clients, moves those at rest to another.
  void give_away_surplus();
  // The client may belong to another thread afterwards: the caller must not touch it.
  void give_away(Client& client);
  void on_ready(std::span<const EventLoop::Ready> ready);
  int on_tick(int64_t now_ms);
  // Runs everything that the clients in serving_ have sent, in batches, then writes.
  void serve();
  // Parses requests of one client into the batch; false when nothing more is complete.
  void parse(Client& client);
  void run_batch();
  // Prefetches what the batch will touch: slots, tables, entries, elements.
  void prefetch_batch();
  void prefetch_elements();
  void prefetch_stamps();
  void run_request(Request request);
  void run_as_sentinel(const Request& request, Args args);
  // The client is to read some of its replies first.
  [[nodiscard]] bool is_ahead_of_reader(const Client& client) const;
  // True when the request is refused, or has to wait, because of the limits of the client's user.
  [[nodiscard]] bool user_limits_take(const Request& request, Args args);
  // Returns the milliseconds until it has to be called again.
  [[nodiscard]] int64_t resume_throttled();
  // True when the request is refused because of ring.min_replicas.
  [[nodiscard]] bool replica_minimum_takes(const Request& request, Args args);
  // True when the request is refused, or has to wait for wake().
  [[nodiscard]] bool dormancy_takes(const Request& request, Args args);
  // True when the request is refused, since the node's data comes from elsewhere.
  [[nodiscard]] bool replica_mode_takes(const Request& request, Args args);
  void refuse(const Request& request, const CommandSpec& spec, std::string_view error);
  void refuse(const Request& request, std::string_view error);
  // Gives the request its command's true name. False if it is refused instead.
  [[nodiscard]] bool take_true_name(Request& request, Args args);
  // True when the ring handles the request, or the request has to wait.
  [[nodiscard]] bool ring_takes(const Request& request, Args args);
  // Takes back the reply that was just written, until the nodes that are up have its change.
  void await_catalog(Client& client);
  // True when the request has to wait for the disk.
  [[nodiscard]] bool disk_holds_back(Client& client, Args args, size_t size);
  [[nodiscard]] bool has_to_wait(Client& client, Args args);
  // True when the client's replies have to wait for the disk.
  [[nodiscard]] bool disk_holds_reply(Client& client);
  // After a command of the client: if it wrote, its reply waits for the disk.
  void note_written(Client& client);
  // The client's reply depends on another thread's write: it waits until the disk has all writes so
  // far.
  void hold_for_others(Client& client);
  void release_held();
  void pause(Client& client);
  void postpone(Client& client);
  void end_postponement(Client& client);
  void resume(Client& client);
  void resume_all();
  // The same, except for clients whose values are still being read.
  void resume_ready();
  // Requests the values for a command that stands behind one that awaits the disk.
  void ask_ahead(Client& client, Args args);
  // Runs `task` on this thread, unless its backlog is too large; `size`: bytes held until it runs.
  template <class Task>
  [[nodiscard]] bool post_undelivered(size_t size, Task task);
  // Calls hand(client) if the client is still here: now, or when it is back.
  template <class Hand>
  void hand_to(uint64_t id, const Hand& hand);
  // True if the client's output has to wait: see Client::has_news.
  [[nodiscard]] bool news_hold_output(Client& client);
  void hear(Client& client, const Publication& publication);
  void watch(Client& client, std::string_view line);
  // Sends messages that were put into the client's buffer without a request.
  void send_heard(Client& client);
  // True when the client is about to stop listening, but has not received all that was published
  // until now: it is paused for a moment.
  [[nodiscard]] bool awaits_messages(Client& client, Args args);
  // Pauses the client until that thread has delivered its current backlog.
  void await_delivery(Client& client, ClientHome& late);
  void fail_protocol(Client& client, const std::string& error);
  // The last step for a client in a turn: it may have moved to another thread afterwards.
  void after_requests(Client& client, bool may_defer = false);
  // Whether replies stay with a client that waits for a value on disk or for other nodes, to be
  // sent with the rest of their batch: two messages cost twice as much as one. If that takes long,
  // send_deferred() sends them; it returns the milliseconds until it may have to send more.
  [[nodiscard]] bool defers_replies(Client& client);
  [[nodiscard]] int64_t send_deferred();
  // True when work is left.
  [[nodiscard]] bool expire(int64_t now_ms);
  [[nodiscard]] bool may_run(const Client& client) const;
  [[nodiscard]] bool over_query_limit(const Client& client);
  [[nodiscard]] const OutputLimit& output_limit(const Client& client) const;
  [[nodiscard]] bool over_limits(Client& client, int64_t now_ms);
  void flush(Client& client);
  void end_input(Client& client);
  // See kLastPopsUs. The rest of its pipeline does not run then.
  [[nodiscard]] bool refuses_late_pop(Client& client, Args args);
  void lose(Client& client);
  // Makes the loop watch for the events that the client waits for.
  void watch_socket(Client& client);
  void limit_unread(Client& client);
  void close(Client& client, CloseReason reason);
  void schedule(Client& client);
  // REQUIRES: its waiter is claimed.
  void answer_unblocked(Client& client, Unblocking how);
  void end_ring_pop(Client& client);
  void finish_waiter(Client& client, const std::shared_ptr<Waiter>& waiter);
  // If its command may no longer run on this node.
  void hand_waiter_to_ring(Client& client);
  void forget_waiter(Client& client);
  // Puts its command back in front of its input. REQUIRES: the waiter is claimed.
  void retry_waiter(Client& client);
  void time_out_waiters(int64_t now_ms);
  void visit_clients(int64_t now_ms);

  // Spares requests of a lone node these checks; never true in a build without replication.
  [[nodiscard]] bool is_of_ring() const { return kHasReplication && lane_ != nullptr; }
  [[nodiscard]] bool is_durable() const { return kHasReplication && storage_ != nullptr; }

  const NetworkContext context_;
  ForwardedCommands forwarded_{context_};
  const ClientPlacement* const placement_;
  const int index_;
  const int count_;  // Of all network threads.
  // The slots that this thread expires and compacts.
  const uint32_t begin_slot_;
  const uint32_t end_slot_;
  Compactor compactor_;
  ClockSweep clock_sweep_;
  EventLoop loop_;
  std::atomic<uint64_t> turn_{0};
  // Whose command runs, null for the lane's; read by the thread that takes over.
  Client* running_ = nullptr;
  NetworkStats stats_;
  std::atomic<BusySignal*> busy_signal_{nullptr};
  std::unique_ptr<LaneDriver> lane_;  // Null on a node without a ring.
  std::unique_ptr<RingGate> gate_;    // Likewise.
  ClientNews* news_ = nullptr;        // Likewise.
  CatalogKeeper* catalog_ = nullptr;  // Null unless ring.scope is "ring".
  Replica* replica_ = nullptr;        // Null without a ring or durable data.
  Storage* storage_ = nullptr;        // Null unless data outlives the process.
  Spill* spill_ = nullptr;            // Null if all values are in memory.
  bool has_disk_or_ring_ = false;     // One check for the requests of a node that has neither.
  bool is_dormant_ = false;
  bool holds_clients_ = false;
  uint64_t written_position_ = 0;  // Of the last command that wrote (storage/write_log.h).
  std::vector<Client*> held_;      // Clients whose replies wait for the disk.
  std::atomic<bool> awaits_disk_{false};
  std::atomic<int64_t> undelivered_bytes_{0};  // Messages for its clients.

  std::unordered_map<uint64_t, std::unique_ptr<Client>> clients_;
  ClientPlacement::Surplus surplus_;  // Clients to give away, as of the last visit.
  std::vector<Client*> scheduled_;    // Have input that can run now.
  std::vector<Client*> serving_;      // Clients whose input runs in this wake-up.
  std::vector<Client*> paused_;
  std::vector<std::unique_ptr<Client>> closed_;      // Freed at the end of the wake-up.
  std::set<std::pair<int64_t, uint64_t>> timeouts_;  // Deadlines and ids of blocked clients.

  std::vector<Request> batch_;
  std::vector<std::string_view> batch_args_;
  int64_t now_ms_ = 0;
  int64_t next_visit_ms_ = 0;
  int64_t next_throttled_us_ = INT64_MAX;
  int64_t throttled_looked_us_ = 0;
  Reclaimer::Turn reclaimed_;
  int64_t next_expiry_ms_ = 0;
  int64_t expiry_left_us_ = 0;  // When expire() left work undone; 0: it did not.
  int64_t next_compaction_ms_ = 0;
  int64_t next_choice_ms_ = 0;
  struct Deferral {
    uint64_t client;
    int64_t due_us;
  };
  std::deque<Deferral> deferrals_;  // The oldest first; also those whose replies have left since.
};

}  // namespace dyno
