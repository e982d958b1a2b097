// SPDX-License-Identifier: Apache-2.0
//
// The process: constructs the parts that all threads share, starts them, and stops them.
//
// There is one server per process. Its members are constructed in order and destroyed in reverse,
// after all network threads have ended. Only main() sees it: each part, family of commands and
// page of the admin port is given what it uses.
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
#include "src/commands/command_host.h"
#include "src/commands/info.h"
#include "src/commands/persistence_info.h"
#include "src/commands/replication_info.h"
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
#include "src/server/shutdown_request.h"
#include "src/stats/log.h"
#include "src/storage/disk_tier.h"

namespace dyno {

class AdminServer;
class Backups;
class Daemon;
class FounderRecall;
class IndexKeeper;
class ReplicaFeeds;
class ResumeWatch;
class RingNode;
class SharedState;
class Transfers;

class Server {
 public:
  Server(Config& config, ConfigTable& config_table, Limits& limits, RingMembership membership);
  ~Server();

  // Binds, starts the threads and serves until a signal or SHUTDOWN. Returns the exit code; an
  // error at start is logged.
  [[nodiscard]] int run(Daemon& daemon);

 private:
  // Those that need the ring, or to know that there is none.
  void make_late_parts();
  void bind_commands();
  void make_admin_ports();
  // Also writes the pid file.
  [[nodiscard]] std::optional<std::string> open_admin_ports(Daemon& daemon);
  // Any thread: logs `why` and makes run() return `exit_code`.
  void fail(std::string_view why, int exit_code = 1);
  // See RingFamily.
  void create_ring(FoundingOrder order, std::function<void(const std::string&)> done);
  [[nodiscard]] std::string recall(std::string_view contact, std::string_view peer_address);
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
  // Leaves its work to other nodes, and serves on until clients can have learned of that.
  void see_clients_off();
  [[nodiscard]] std::optional<std::string> open_catalog();
  // Clients wait until the node knows the users of the ring.
  void await_catalog();
  void accept_client(AcceptedSocket socket);
  // From the start of the threads to their end.
  [[nodiscard]] int serve(Daemon& daemon);
  [[noreturn]] void exit_without_script(Daemon& daemon);

  Config& config_;
  ConfigTable& config_table_;
  Limits& limits_;
  RingMembership membership_;  // Until the ring has it.
  OpenFiles open_files_;
  const std::string run_id_;
  const int64_t started_ms_;
  ShutdownRequest shutdown_{[this] { listener_.stop(); }};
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
  Sentinel sentinel_{config_, channels_, clients_, run_id_};
  Housekeeping housekeeping_;
  std::unique_ptr<RingNode> ring_node_;
  LatePointer<RingNode> ring_;
  DiskTier disks_;
  std::unique_ptr<IndexKeeper> index_keeper_;
  CommandHost host_;
  NetworkThreads threads_;
  Listener listener_;
  Systemd systemd_;
  std::unique_ptr<SharedState> shared_;  // Null unless ring.scope is "ring".
  std::unique_ptr<Transfers> transfers_;
  std::unique_ptr<Backups> backups_;
  std::unique_ptr<ReplicaFeeds> redis_replicas_;
  std::optional<PersistenceInfo> persistence_;
  std::optional<ReplicationInfo> replication_;
  std::optional<Info> info_;
  std::unique_ptr<AdminServer> admin_;
  std::unique_ptr<ResumeWatch> resume_watch_;  // Null without a ring, as is the next.
  std::unique_ptr<FounderRecall> founder_recall_;
  // Set while clients have to wait. For the main thread.
  std::optional<std::vector<AcceptedSocket>> early_clients_;
};

}  // namespace dyno
