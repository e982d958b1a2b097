// SPDX-License-Identifier: Apache-2.0
//
// A network thread: an event loop and the clients that live on it. The thread that reads a request
// also runs it and writes its reply. This class joins the parts of loop/, which do that work, and
// is what other threads and the lane see of them.
//
// Each wake-up has four phases over all ready clients: read (ClientSockets); parse a batch of
// requests and prefetch their memory (RequestBatch); run them in order (RequestRunner); write.
//
// While a command runs, another thread may take over the loop (loop_drivers.h). The thread that
// runs the command then owns its client and nothing else of the loop. It notices this when the
// command is done, hands the client back with a task, and leaves. Everything else here belongs to
// the thread that drives the loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/replication.h"
#include "src/network/client_placement.h"
#include "src/network/loop/maintenance.h"
#include "src/network/loop/network_context.h"
#include "src/network/loop/request_runner.h"
#include "src/os/event_loop.h"
#include "src/peers/host/lane_host.h"

namespace dyno {

class BusySignal;
class ClientNews;
class DiskTier;
class LaneDriver;
class RingNode;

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
  void end() { sockets_.close_all(); }
  // Any thread. See CommandTurn::number().
  [[nodiscard]] uint64_t turn() const { return turn_.number(); }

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
  void hold_clients() { rules_.set_holds_all(true); }
  void release_clients();
  // On this thread: a command of one of its clients runs beside the loop.
  [[nodiscard]] bool has_long_command() const { return clients_.has_detached(); }

  // ClientHome.
  void post(std::function<void()> task) override { loop_.post(std::move(task)); }
  void reach(uint64_t id, Act act) override;
  [[nodiscard]] bool try_reach(uint64_t id, size_t size, Act act) override;
  void close_client(uint64_t id, CloseReason reason) override;
  void judge_listener(uint64_t id) override;
  void kill(const ClientFacts& facts) override;
  [[nodiscard]] bool unblock(const ClientFacts& facts, Unblocking how) override;
  [[nodiscard]] bool deliver(std::shared_ptr<const Publication> publication,
                             std::vector<uint64_t> listeners) override {
    return pushes_.deliver(std::move(publication), std::move(listeners));
  }
  [[nodiscard]] bool show(uint64_t id, std::string line) override {
    return pushes_.show(id, std::move(line));
  }
  [[nodiscard]] bool is_late() const override { return pushes_.is_late(); }
  [[nodiscard]] Client* find_client(uint64_t id) override { return clients_.find(id); }
  void send_message(Client& client, std::string_view bytes) override {
    pushes_.send(client, bytes);
  }
  void hand_over_pending(uint64_t id) override;
  void begin_ring_pop(Client& client) override { blocked_.begin_ring_pop(client); }

  // LaneHost.
  void disk_moved() override { disk_.disk_moved(); }
  void await_disk() override { disk_.await_disk(); }
  [[nodiscard]] bool run_for_lane(Client& session, Args args, int64_t now_ms) override;
  [[noreturn]] void leave_loop(std::function<void()> task) override;
  [[nodiscard]] bool has_delivered() const override { return sockets_.has_delivered(); }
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
  // Thrown by the thread whose loop was taken over, to unwind the loop's frames.
  struct TakenOver {};

  // Every home of a client is a network thread.
  static NetworkThread& of(ClientHome& home) { return static_cast<NetworkThread&>(home); }
  [[nodiscard]] bool is_of_ring() const { return kHasReplication && lane_ != nullptr; }

  void on_ready(std::span<const EventLoop::Ready> ready);
  int on_tick(int64_t now_ms);
  void visit(int64_t now_ms);
  void on_disk_moved();

  [[nodiscard]] bool take_over(uint64_t taken_turn);
  [[noreturn]] void hand_back(RequestRunner::LongCommand command);

  // Makes this thread the client's home.
  void settle(std::unique_ptr<Client> client);
  // The client may belong to another thread afterwards: the caller must not touch it.
  void give_away(Client& client);
  void end_session(Client& client);
  // What reach() does on this thread.
  void act_at_home(uint64_t id, const Act& act);
  [[nodiscard]] bool awaits_nodes(Client& client);

  const NetworkContext context_;
  const ClientPlacement* const placement_;
  const bool is_first_;
  NetworkStats stats_;
  int64_t now_ms_ = 0;
  NetworkThread* heir_ = nullptr;  // Gets the surplus of clients.
  WriteLog* write_log_ = nullptr;  // Null unless data outlives the process.
  EventLoop loop_;
  CommandTurn turn_;

  // All null on a node without a ring.
  std::atomic<BusySignal*> busy_signal_{nullptr};
  std::unique_ptr<RingHandoff> handoff_;  // Outlives the replies that the gate has pending.
  std::unique_ptr<LaneDriver> lane_;
  std::unique_ptr<RingGate> gate_;
  ClientNews* news_ = nullptr;

  // Each part uses only those before it.
  ClientTable clients_;
  RunQueue queue_;
  RequestBatch batch_;
  RequestRules rules_;
  const BufferLimits limits_;
  UserThrottle throttle_;
  DiskWaits disk_;
  DurableReplies durable_;
  BlockedClients blocked_;
  ClientSockets sockets_;
  Pushes pushes_;
  RequestRunner runner_;
  Maintenance maintenance_;
};

}  // namespace dyno
