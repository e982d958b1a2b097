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
#include "src/os/event_loop.h"

namespace dyno {

class LaneDriver;
class RingNode;
class Server;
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

class NetworkThread {
 public:
  NetworkThread(Server& server, int index, int count);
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

  // Any thread: takes over a client that has just connected. A client with a `farewell` receives
  // only that, and is closed.
  void adopt(AcceptedSocket socket, std::string_view farewell = {});
  // Any thread: calls act(thread, client) on the thread where the client lives, after its current
  // command; not at all if it has left. `size`: bytes held until then; false if they are too many.
  using Act = std::function<void(NetworkThread&, Client&)>;
  void reach(uint64_t id, Act act);
  [[nodiscard]] bool try_reach(uint64_t id, size_t size, Act act);
  // A message that is no reply stands behind the replies that the client is owed.
  void send_message(Client& client, std::string_view bytes);
  // Any thread: closes a client, by id, after its current command.
  void close_client(uint64_t id, CloseReason reason);
  // Any thread: the same if the client listens to something that its user may not hear.
  void judge_listener(uint64_t id);
  // Any thread: delivers a message to those of these clients that still listen by then. False when
  // it was dropped because the thread is too far behind.
  [[nodiscard]] bool deliver(std::shared_ptr<const Publication> publication,
                             std::vector<uint64_t> listeners);
  // The same with a line for a monitor.
  [[nodiscard]] bool show(uint64_t id, std::string line);
  // Any thread: true when the backlog is so long that publishers should wait.
  [[nodiscard]] bool is_late() const;
  // Any thread of a ring: sends a message to listeners on other nodes.
  void broadcast(ChannelKind kind, std::string_view channel, std::string_view message);
  // Any thread: CLIENT KILL, and CLIENT UNBLOCK, which is false if the client does not wait. One
  // that waits on this node takes no element after they have returned.
  void kill(const ClientFacts& facts);
  [[nodiscard]] bool unblock(const ClientFacts& facts, Unblocking how);
  // The client's blocking command waits by way of the ring, until its reply is handed over.
  void begin_ring_pop(Client& client);
  // Any thread: clients that CLIENT PAUSE held back may go on.
  void resume_paused();
  // Any thread: the disk has finished a read or a write that clients may wait for.
  void disk_moved();
  // This thread only: asks to be told when the disk has progressed. After a plain store, the
  // next look at the disk might miss progress whose disk_moved() has missed the store.
  void await_disk() { awaits_disk_.exchange(true); }
  // Before the thread starts: replies and requests may have to wait for the disk.
  void join_storage(Storage& storage) { storage_ = &storage; }
  // Before the thread starts: requests may have to wait for values on disk, or for room.
  void join_spill(Spill& spill) {
    spill_ = &spill;
    has_disk_or_ring_ = true;
  }
  // Before the thread starts: makes it serve a lane of the ring, too.
  void join_ring(RingNode& node);
  // A place for a reply that is not ready; the bytes of all of them, and of those behind them.
  [[nodiscard]] PendingReplies::Place make_place() {
    return std::make_shared<PendingReply>(pending_reply_bytes_);
  }
  [[nodiscard]] int64_t& pending_reply_bytes() { return pending_reply_bytes_; }
  void post(std::function<void()> task) { loop_.post(std::move(task)); }

  [[nodiscard]] const NetworkStats& stats() const { return stats_; }
  // Any thread: resets the counts of bytes and turns.
  void reset_counts() {
    stats_.input_bytes.store(0, std::memory_order_relaxed);
    stats_.output_bytes.store(0, std::memory_order_relaxed);
    loop_.times().reset();
  }
  [[nodiscard]] const TurnTimes& turn_times() const { return loop_.times(); }

  // This thread only: runs a command of the lane's (peers/remote_runs.h). False if the loop was
  // taken over meanwhile: the caller must then touch nothing of it, and end with leave_loop().
  [[nodiscard]] bool run_for_lane(Client& session, Args args, int64_t now_ms);
  // For a thread whose loop was taken over: has the loop run `hand_back`, and leaves drive().
  [[noreturn]] void leave_loop(std::function<void()> hand_back);

  // This thread only: called when a client's waiter has been served.
  void served(uint64_t id, const std::shared_ptr<Waiter>& waiter);
  // This thread only: the client has replies from the ring.
  void hand_over_pending(uint64_t id);
  [[nodiscard]] Client* find_client(uint64_t id);
  [[nodiscard]] bool has_client(uint64_t id) { return find_client(id) != nullptr; }
  // All replies that are written have reached their clients. Takes a system call for each client.
  [[nodiscard]] bool has_delivered() const;

 private:
  // Requests whose memory accesses overlap. More would gain nothing and delay the first reply.
  static constexpr size_t kBatchMax = 32;

  // One parsed request, waiting to run.
  struct Request {
    Client* client;
    uint32_t first_arg;
    uint32_t arg_count;
    size_t size;
    Executor::Prefetch prefetch;
    bool prefetched;
    bool is_fetched = false;  // prefetch_stamps() has seen to all that its key needs.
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
  // True when the ring handles the request, or the request has to wait.
  [[nodiscard]] bool ring_takes(const Request& request, Args args);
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
  void hear(Client& client, const Publication& publication);
  void watch(Client& client, std::string_view line);
  // Sends messages that were put into the client's buffer without a request.
  void send_heard(Client& client);
  // True when the client is about to stop listening, but has not received all that was published
  // until now: it is paused for a moment.
  [[nodiscard]] bool awaits_messages(Client& client, Args args);
  // Pauses the client until that thread has delivered its current backlog.
  void await_delivery(Client& client, NetworkThread& late);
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
  void time_out_waiters(int64_t now_ms);
  void visit_clients(int64_t now_ms);

  // Spares requests of a lone node these checks; never true in a build without replication.
  [[nodiscard]] bool is_of_ring() const { return kHasReplication && lane_ != nullptr; }
  [[nodiscard]] bool is_durable() const { return kHasReplication && storage_ != nullptr; }

  Server& server_;
  const int index_;
  // The slots that this thread expires and compacts.
  const uint32_t begin_slot_;
  const uint32_t end_slot_;
  Compactor compactor_;
  ClockSweep clock_sweep_;
  int64_t pending_reply_bytes_ = 0;  // Outlives all members that hold pending replies.
  EventLoop loop_;
  std::atomic<uint64_t> turn_{0};
  // Whose command runs, null for the lane's; read by the thread that takes over.
  Client* running_ = nullptr;
  NetworkStats stats_;
  std::unique_ptr<LaneDriver> lane_;  // Null on a node without a ring.
  Storage* storage_ = nullptr;        // Null unless data outlives the process.
  Spill* spill_ = nullptr;            // Null if all values are in memory.
  bool has_disk_or_ring_ = false;     // One check for the requests of a node that has neither.
  uint64_t written_position_ = 0;     // Of the last command that wrote (storage/write_log.h).
  std::vector<Client*> held_;         // Clients whose replies wait for the disk.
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
