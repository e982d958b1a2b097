// SPDX-License-Identifier: Apache-2.0
//
// The parts of a network thread (src/network/loop), without a thread: the test turns the loop. Its
// clients are connected by socket pairs.
#pragma once

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "src/acl/acl.h"
#include "src/clients/tracking.h"
#include "src/network/loop/request_runner.h"
#include "src/server/command_reporter.h"
#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"
#include "tests/support/idle_home.h"

namespace dyno {

// What the parts use of the rest of the process.
struct LoopProcess final : Chores, CommandObserver {
  LoopProcess(Config& its_config, Executor& its_executor)
      : config(its_config), executor(its_executor) {
    executor.set_observer(this);
  }

  bool evict_on() override { return false; }
  bool expire(uint32_t begin_slot, uint32_t end_slot, int64_t, int64_t) override {
    expired.emplace_back(begin_slot, end_slot);
    return has_more_to_expire;
  }
  void tick(int64_t) override {}

  void on_command(Session&, const CommandSpec&, Args, bool) override {}
  void on_done(const Session&, const CommandSpec& spec, Args, uint64_t, size_t, bool) override {
    if (after_command) after_command(spec);
  }
  void on_rejected(const CommandSpec& spec) override { rejected.emplace_back(spec.name); }

  std::vector<std::pair<uint32_t, uint32_t>> expired;
  bool has_more_to_expire = false;
  std::function<void(const CommandSpec&)> after_command;
  std::vector<std::string> rejected;

  Config& config;
  Executor& executor;
  Log log{config.log};
  Acl acl{executor.commands(), config};
  ClientRegistry registry;
  ClientLog client_log{log};
  ClientPause pause{executor.commands(), executor.keyspace(), [] {}};
  Channels channels;
  CommandReporter reporter{config, executor};
  Tracking tracking{executor, registry, config.client.tracked_keys_max};
  ReplicaMode replica_mode;
  ResumeFence fence;
  SwitchHold switch_hold;
  const NetworkContext context{config,
                               log,
                               executor,
                               acl,
                               registry,
                               client_log,
                               pause,
                               channels,
                               reporter.monitors(),
                               reporter.stats(),
                               reporter.slow_log(),
                               reporter.large_commands(),
                               tracking,
                               *this,
                               replica_mode,
                               fence,
                               switch_hold,
                               nullptr};
};

struct LoopRig {
  // Leaves serve() as a thread does whose loop was taken over.
  struct Left {
    RequestRunner::LongCommand command;
  };
  using Words = std::vector<std::string_view>;

  LoopRig() { engine.limits().machine_bytes = int64_t{1} << 32; }
  ~LoopRig() {
    sockets.close_all();
    for (const auto& [id, fd] : far_ends) ::close(fd);
  }

  Client& connect() {
    int pair[2];
    REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
    auto made = std::make_unique<Client>(home, pair[0], "", "", /*unix_socket=*/true);
    made->id = far_ends.size() + 1;
    made->authenticated = true;
    made->wake = [this, id = made->id](const std::shared_ptr<Waiter>& waiter) {
      loop.post([this, id, waiter] { blocked.note_served(id, waiter); });
    };
    far_ends[made->id] = pair[1];
    Client& added = clients.add(std::move(made));
    sockets.enter_loop(added);
    return added;
  }
  void send(const Client& from, std::string_view bytes) {
    REQUIRE(::write(far_ends[from.id], bytes.data(), bytes.size()) == std::ssize(bytes));
  }
  // What has arrived at the far end since the last call.
  std::string received(const Client& by) {
    std::string bytes;
    char piece[65'536];
    for (ssize_t got = 0; (got = ::read(far_ends[by.id], piece, sizeof(piece))) > 0;) {
      bytes.append(piece, static_cast<size_t>(got));
    }
    return bytes;
  }
  // Reads what has arrived, and runs the tasks that were posted.
  void poll() {
    struct Polled {};
    const auto on_ready = [this](std::span<const EventLoop::Ready> ready) {
      for (const auto& each : ready)
        sockets.on_ready(static_cast<Client&>(*each.member), each.events);
    };
    bool has_polled = false;
    try {
      loop.run(on_ready,
               [&](int64_t) { return std::exchange(has_polled, true) ? throw Polled{} : 0; });
    } catch (const Polled&) {
    }
  }
  // Serves all that can be served.
  void turn() {
    poll();
    while (queue.has_scheduled()) runner.serve();
  }
  std::string ask(const Client& from, std::string_view bytes) {
    send(from, bytes);
    turn();
    return received(from);
  }

  Config config;
  EngineClient engine{engine_families_and_scripts()};
  ConfigTable table{config, engine.limits()};
  Executor& executor = engine.executor();
  LoopProcess process{config, executor};
  IdleHome home;
  std::map<uint64_t, int> far_ends;
  std::vector<uint64_t> ended;    // Of sessions.
  std::vector<uint64_t> offered;  // To another thread.
  bool nodes_know = true;
  std::atomic<int> disk_wakes{0};

  int64_t now_ms = unix_time_ms();
  NetworkStats stats;
  EventLoop loop;
  CommandTurn command_turn;
  ClientTable clients;
  RunQueue queue{stats};
  RequestBatch batch{executor};
  RequestRules rules{config, executor.commands(), process.replica_mode};
  BufferLimits limits{config, process.client_log};
  UserThrottle throttle{executor.commands(), queue};
  DiskWaits disk{executor, queue, [this] {
                   ++disk_wakes;
                   disk_wakes.notify_all();
                 }};
  DurableReplies durable{disk, executor.keyspace()};
  BlockedClients blocked{executor, clients, queue, durable, stats};
  ClientSockets sockets{{process.context, loop, clients, queue, limits, durable, stats, now_ms,
                         [this](Client& closed) {
                           ended.push_back(closed.id);
                           blocked.forget(closed);
                           executor.end_multi(closed);
                         },
                         [this](Client&) { return !nodes_know; },
                         [this](Client& resting) { offered.push_back(resting.id); }}};
  Pushes pushes{loop, clients, queue, sockets,
                [this](uint64_t id) { queue.resume(*clients.find(id)); }};
  RequestRunner runner{{process.context, queue, batch, rules, limits, throttle, disk, durable,
                        blocked, sockets, pushes, command_turn, now_ms,
                        [](RequestRunner::LongCommand command) { throw Left{command}; }}};
  Client& client = connect();
};

}  // namespace dyno
