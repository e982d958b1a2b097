// SPDX-License-Identifier: Apache-2.0
//
// The process: constructs the parts that all threads share, starts them, and stops them.
//
// There is one server per process. Its members are constructed in order and destroyed in reverse,
// after all network threads have ended. Any thread may use everything here unless it says
// otherwise. Only main(), the commands and the admin port see it; its parts get what they use.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/limits.h"
#include "engine/execution/command.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/keyspace.h"
#include "src/acl/acl.h"
#include "src/clients/client_log.h"
#include "src/clients/client_pause.h"
#include "src/clients/client_registry.h"
#include "src/clients/resume_fence.h"
#include "src/clients/tracking.h"
#include "src/config/certificates.h"
#include "src/config/config.h"
#include "src/config/ring_membership.h"
#include "src/network/listener.h"
#include "src/network/network_threads.h"
#include "src/network/open_files.h"
#include "src/os/late_pointer.h"
#include "src/os/side_thread.h"
#include "src/os/systemd.h"
#include "src/server/command_reporter.h"
#include "src/server/housekeeping.h"
#include "src/server/notifications.h"
#include "src/server/ring_founding.h"
#include "src/server/sentinel.h"
#include "src/stats/log.h"
#include "src/storage/disk_tier.h"

namespace dyno {

class Backups;
class FounderRecall;
class IndexKeeper;
class ReplicaFeeds;
class ResumeWatch;
class RingNode;
class SharedState;
class Transfers;

// What runs beside the server and uses it, such as the admin port.
class ServerCompanion {
 public:
  // The error ends the start. Until end_loading(), the node may be reading its disk.
  [[nodiscard]] virtual std::optional<std::string> open() = 0;
  virtual void end_loading() = 0;
  virtual void close() = 0;

 protected:
  ~ServerCompanion() = default;
};

class Server final : public CommandObserver {
 public:
  Server(Config& config, ConfigTable& config_table, Limits& limits, CommandTable commands,
         RingMembership membership);
  ~Server() override;

  // Binds, starts the threads and serves until a signal or SHUTDOWN. Returns the exit code; an
  // error at start is logged.
  [[nodiscard]] int run(ServerCompanion& companion);
  // Makes run() return: when no replica needs this node any more, or else `now`.
  void shut_down(bool now);
  // The next shutdown does not write the RDB file.
  void skip_last_save() { skips_last_save_.store(true); }
  // Calls that off while the node stays for a replica. False if it does not.
  [[nodiscard]] bool abort_shutdown() { return is_staying_.exchange(false); }
  // Logs `why` and makes run() return `exit_code`.
  void fail(std::string_view why, int exit_code = 1);
  // Set when run() is about to return, so that threads that wait for others give up.
  [[nodiscard]] const std::atomic<bool>& stopping() const { return stopping_; }

  [[nodiscard]] Config& config() { return config_; }
  [[nodiscard]] ConfigTable& config_table() { return config_table_; }
  [[nodiscard]] Limits& limits() { return limits_; }
  [[nodiscard]] const Log& log() const { return log_; }
  [[nodiscard]] const CommandTable& commands() const { return commands_; }
  [[nodiscard]] Acl& acl() { return acl_; }
  [[nodiscard]] Keyspace& keyspace() { return keyspace_; }
  [[nodiscard]] Executor& executor() { return executor_; }
  [[nodiscard]] MemoryBudget& memory() { return memory_; }
  [[nodiscard]] CommandReporter& reporter() { return reporter_; }
  [[nodiscard]] ClientRegistry& clients() { return clients_; }
  [[nodiscard]] ClientLog& client_log() { return client_log_; }
  [[nodiscard]] ClientPause& pause() { return pause_; }
  [[nodiscard]] Channels& channels() { return channels_; }
  [[nodiscard]] Tracking& tracking() { return tracking_; }
  [[nodiscard]] IndexKeeper& index_keeper() { return *index_keeper_; }
  [[nodiscard]] Sentinel& sentinel() { return sentinel_; }
  // ConfigTable::set(), unless the ring is not ready for a value.
  [[nodiscard]] std::optional<std::string> set_config(std::span<const ConfigTable::Pair> pairs);
  // Null on a node without a ring.
  [[nodiscard]] RingNode* ring() { return ring_; }
  // RING CREATE. The main thread calls `done` with the error, which is empty after a success.
  void create_ring(FoundingOrder order, std::function<void(const std::string&)> done);
  // RING RECALL: see founder_recall.h. Returns why the node goes on.
  [[nodiscard]] std::string recall(std::string_view contact, std::string_view peer_address);
  [[nodiscard]] const DiskTier& disks() const { return disks_; }
  [[nodiscard]] Transfers& transfers() { return *transfers_; }
  [[nodiscard]] Backups& backups() { return *backups_; }
  [[nodiscard]] ReplicaFeeds& followers() { return *followers_; }
  [[nodiscard]] const ReplicaMode& replica_mode() const { return replica_mode_; }
  [[nodiscard]] NetworkThreads& threads() { return threads_; }
  [[nodiscard]] RecentRates& rates() { return housekeeping_.rates(); }

  [[nodiscard]] const std::string& run_id() const { return run_id_; }
  [[nodiscard]] int64_t started_ms() const { return started_ms_; }
  // The TCP port for clients; 0 if there is none.
  [[nodiscard]] int port() const { return static_cast<int>(config_.client.port.load()); }

  void on_command(Session& session, const CommandSpec& spec, Args args, bool in_script) override;
  void on_done(const Session& session, const CommandSpec& spec, Args args, uint64_t cycles,
               bool failed) override;
  void on_rejected(const CommandSpec& spec) override;
  void on_unknown() override { reporter_.stats().unknown(); }
  void on_script_log(int level, std::string_view text) override;

 private:
  [[nodiscard]] static std::optional<std::string> judge_clock(bool makes_stamps);
  // Makes this process a node of the configured ring, if any.
  [[nodiscard]] std::optional<std::string> join_ring();
  // Logs why the node must not serve with its peer port, and sets the exit code.
  [[nodiscard]] bool may_open_peer_port();
  void make_ring();
  [[nodiscard]] std::string refusal_to_found();
  [[nodiscard]] std::string found_ring_of_one(const FoundingOrder& order);
  void follow_ring(const Topology& topology, NodeIndex self);
  // Reads certificates and listens for TLS clients, if configured.
  [[nodiscard]] std::optional<std::string> open_tls();
  [[nodiscard]] std::optional<std::string> open_disks();
  // Serves until the node has read its disk. False if it is to end instead.
  [[nodiscard]] bool read_disk();
  // Serves until a single node has loaded the files of Redis. False if it is to end instead.
  [[nodiscard]] bool load_files();
  // Writes the RDB file, if rdb.save asks for that. False if the node must not end.
  [[nodiscard]] bool save_at_end();
  void wake_ring();
  // Serves on while replicas copy their data from this node.
  enum class Stay : uint8_t { kOver, kHurried, kAborted };
  [[nodiscard]] Stay stay_for_replicas();
  [[nodiscard]] std::optional<std::string> open_catalog();
  // Clients wait until the node knows the users of the ring.
  void await_catalog();
  void accept_client(AcceptedSocket socket);
  // From the start of the threads to their end.
  [[nodiscard]] int serve(ServerCompanion& companion);

  Config& config_;
  ConfigTable& config_table_;
  Limits& limits_;
  RingMembership membership_;  // Until the ring has it.
  OpenFiles open_files_;
  const std::string run_id_;
  const int64_t started_ms_;
  std::atomic<bool> stopping_{false};
  std::atomic<bool> ends_now_{false};
  std::atomic<bool> is_staying_{false};
  std::atomic<bool> skips_last_save_{false};
  std::atomic<int> exit_code_{0};
  Log log_;
  Certificates certificates_;
  CommandTable commands_;
  Acl acl_;
  Keyspace keyspace_;
  SideThread sweeping_{"sweep"};
  Executor executor_;
  Evictor evictor_;
  MemoryBudget memory_;
  WriteRefusals refusals_{executor_};
  CommandReporter reporter_;
  ClientRegistry clients_;
  ClientLog client_log_;
  ClientPause pause_;
  ReplicaMode replica_mode_;
  ResumeFence fence_;
  Channels channels_;
  Notifications notifications_;
  Tracking tracking_;
  Sentinel sentinel_{config_, channels_, run_id_};
  Housekeeping housekeeping_;
  std::unique_ptr<RingNode> ring_node_;
  LatePointer<RingNode> ring_;
  DiskTier disks_;
  std::unique_ptr<IndexKeeper> index_keeper_;
  NetworkThreads threads_;
  Listener listener_;
  Systemd systemd_;
  std::unique_ptr<SharedState> shared_;  // Null unless ring.scope is "ring".
  std::unique_ptr<Transfers> transfers_;
  std::unique_ptr<Backups> backups_;
  std::unique_ptr<ReplicaFeeds> followers_;
  std::unique_ptr<ResumeWatch> resume_watch_;  // Null without a ring, as is the next.
  std::unique_ptr<FounderRecall> founder_recall_;
  // Set while clients have to wait. For the main thread.
  std::optional<std::vector<AcceptedSocket>> early_clients_;
};

// The connection that runs a command, and its server.
[[nodiscard]] inline Client& client_of(Context& context) {
  return static_cast<Client&>(context.session);
}
[[nodiscard]] inline Server& server_of(Context& context) {
  return static_cast<Server&>(*context.executor.observer());
}

}  // namespace dyno
