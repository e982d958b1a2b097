// SPDX-License-Identifier: Apache-2.0
//
// The process: the state that all threads share, and its life cycle from start to shutdown.
//
// There is one server per process. Its members are constructed in order and destroyed in reverse,
// after all network threads have ended. Any thread may use everything here unless it says
// otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/limits.h"
#include "engine/execution/command.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/keyspace.h"
#include "src/clients/client.h"
#include "src/clients/client_registry.h"
#include "src/config/certificates.h"
#include "src/config/config.h"
#include "src/network/network_thread.h"
#include "src/stats/command_stats.h"
#include "src/stats/log.h"
#include "src/stats/recent_rates.h"
#include "src/storage/disk_watch.h"
#include "src/storage/lasting_memory.h"

namespace dyno {

class Acl;
class AdminServer;
class Channels;
class ClientPlacement;
class Evictor;
class Expirer;
class Listener;
class SlowLog;
class LatencyEvents;
class Monitors;
class Replica;
class RingNode;
class ScratchValues;
class Spill;
class Storage;
class Tracking;
class ValueStore;

// Counters of the process that no thread owns.
struct ServerStats {
  std::atomic<int64_t> connections_received{0};
  std::atomic<int64_t> connections_rejected{0};
  std::atomic<int64_t> clients_over_output_limit{0};
  std::atomic<int64_t> clients_over_query_limit{0};
  std::atomic<int64_t> clients_over_memory_limit{0};
  std::atomic<int64_t> protocol_errors{0};
  std::atomic<int64_t> auth_failures{0};
  std::atomic<int64_t> used_memory_peak{0};
};

class Server : public CommandObserver {
 public:
  Server(Config& config, ConfigTable& config_table, Limits& limits);
  ~Server() override;

  // Binds, starts the threads and serves until a signal or SHUTDOWN. Returns the exit code; an
  // error at start is logged.
  [[nodiscard]] int run();
  // Any thread: makes run() return.
  void shut_down();
  // Any thread: logs `why` and makes run() return `exit_code`.
  void fail(std::string_view why, int exit_code = 1);
  // Any thread: set when run() is about to return, so that threads that wait for others give up.
  [[nodiscard]] const std::atomic<bool>& stopping() const { return stopping_; }

  [[nodiscard]] Config& config() { return config_; }
  [[nodiscard]] ConfigTable& config_table() { return config_table_; }
  [[nodiscard]] Limits& limits() { return limits_; }
  [[nodiscard]] Keyspace& keyspace() { return keyspace_; }
  [[nodiscard]] const CommandTable& commands() const { return commands_; }
  [[nodiscard]] Executor& executor() { return executor_; }
  [[nodiscard]] ClientRegistry& clients() { return clients_; }
  [[nodiscard]] CommandStats& command_stats() { return command_stats_; }
  [[nodiscard]] SlowLog& slow_log() { return *slow_log_; }
  [[nodiscard]] LatencyEvents& latency_events() { return *latency_events_; }
  // Null on a node without a ring.
  [[nodiscard]] RingNode* ring() { return ring_.get(); }
  // Null unless data on disk outlives the process.
  [[nodiscard]] Storage* storage() { return storage_.get(); }
  // The replicated state of a ring or of persistent data; null without either.
  [[nodiscard]] Replica* replica();
  // Null unless some values may exist only on disk.
  [[nodiscard]] Spill* spill() { return spill_.get(); }
  // Null unless those values are discarded when the process ends.
  [[nodiscard]] ScratchValues* scratch_values() { return scratch_values_.get(); }
  [[nodiscard]] Evictor& evictor() { return *evictor_; }
  // Whether keys are removed to stay within maxmemory.
  [[nodiscard]] bool evicts() const;
  // As Evictor::make_room(), but a node of a ring evicts only while it may write, and puts
  // that off during a backlog (peers/backlog.h). A durable node puts it off while it mends its
  // files, or its log is full.
  [[nodiscard]] bool make_room();
  // For each turn of a loop: continues an eviction that has run out of time. False if none has.
  [[nodiscard]] bool evict_on();
  // Memory in use besides the data set, as of the last tick.
  [[nodiscard]] int64_t other_memory_bytes() const { return other_memory_bytes_.load(); }
  // Memory of hints and of tombstones of deleted keys, which maxmemory leaves out: evicting keys
  // would only add to it, and both have limits of their own.
  [[nodiscard]] int64_t uncounted_memory_bytes();
  [[nodiscard]] Monitors& monitors() { return *monitors_; }
  [[nodiscard]] Channels& channels() { return *channels_; }
  [[nodiscard]] Tracking& tracking() { return *tracking_; }
  [[nodiscard]] ServerStats& stats() { return stats_; }
  // Resets INFO's counters.
  void reset_stats();
  [[nodiscard]] RecentRates::Rates rates() const { return rates_.get(); }
  [[nodiscard]] int64_t client_memory_bytes() const;
  // maxmemory-policy as the configuration names it.
  [[nodiscard]] std::string policy_name() const;
  [[nodiscard]] const Log& log() const { return log_; }
  [[nodiscard]] const std::vector<std::unique_ptr<NetworkThread>>& threads() const {
    return threads_;
  }
  // Which threads serve clients.
  [[nodiscard]] const ClientPlacement& placement() const { return *placement_; }
  [[nodiscard]] const std::string& run_id() const { return run_id_; }
  [[nodiscard]] int64_t started_ms() const { return started_ms_; }
  // The TCP port for clients; 0 if there is none.
  [[nodiscard]] int port() const { return static_cast<int>(config_.client.port.load()); }

  [[nodiscard]] Certificates& certificates() { return certificates_; }

  [[nodiscard]] Acl& acl() { return *acl_; }

  // Hands a client to a thread that serves clients, or refuses it with the reason.
  void accept(AcceptedSocket socket);

  // CLIENT PAUSE: holds back all commands, or only writes, until `end_ms`. Neither shortens a pause
  // that is on nor releases commands that it holds back.
  void pause(int64_t end_ms, bool all);
  void unpause();
  // True while a pause holds this request back.
  [[nodiscard]] bool holds_back(const Client& client, Args args);

  // Any thread: the disk has finished a read or a write that clients may wait for.
  void disk_moved();
  // Makes commands that write fail, because the disk cannot store data for the reason `why`. If
  // `why` is empty, writes succeed again.
  void refuse_writes(const std::string& why);

  // A network thread's share of expiring keys. True when there is more to do at once.
  bool expire(uint32_t begin_slot, uint32_t end_slot, int64_t now_ms, int64_t budget_us);
  // Process-wide work, every 100 ms; called by the first network thread.
  void tick(int64_t now_ms);
  // False while a node of a ring forwards or refuses the writes of its clients.
  [[nodiscard]] bool runs_writes() const;
  [[nodiscard]] bool is_disk_stalled() const { return disk_watch_.is_stalled(); }
  // Unregisters a client that is about to be freed.
  void forget(Client& client);

  // Keeps strangers from filling the log: false when this second has had enough warnings about
  // them.
  [[nodiscard]] bool may_warn_of_stranger();
  void log_protocol_error(const Client& client, std::string_view error);
  void log_http(const Client& client);
  // Counts and logs a TLS failure of a connection that is about to be closed.
  void note_end_of_tls(const Client& client);
  void log_limit(const Client& client, std::string_view what, int64_t bytes_max);

  void on_command(Session& session, const CommandSpec& spec, Args args, bool in_script) override;
  void on_done(const Session& session, const CommandSpec& spec, Args args, uint64_t cycles,
               bool failed) override;
  void on_rejected(const CommandSpec& spec) override;
  void on_script_log(int level, std::string_view text) override;
  void on_event(const KeyEvent& event, int db, std::string_view key, Session* by) override;

 private:
  // Makes this process a node of the configured ring, if any.
  [[nodiscard]] std::optional<std::string> join_ring(int threads);
  // Reads certificates and listens for TLS clients, if configured.
  [[nodiscard]] std::optional<std::string> open_tls();
  [[nodiscard]] std::optional<std::string> open_admin();
  // Opens the data on disk, if configured.
  [[nodiscard]] std::optional<std::string> open_storage();
  [[nodiscard]] std::optional<std::string> open_spill();
  void start_spill(ValueStore& values);
  // Call after the network threads have ended, or before they start. Afterwards everything is on
  // disk.
  void stop_disk();
  void look_at_disk(uint64_t forwards);
  [[nodiscard]] int64_t tombstone_bytes();
  // Of the memory besides the data set, so much counts at once (lasting_memory.h).
  [[nodiscard]] int64_t usual_other_bytes() const;
  void note_other_memory(int64_t bytes, int64_t compacting_bytes, int64_t now_ms);
  // Closes the largest clients until the rest are within maxmemory-clients.
  void limit_client_memory();
  [[nodiscard]] bool pause_is_on();
  // Applies notify.keyspace_events, also whenever it changes.
  void follow_told_events();

  Config& config_;
  ConfigTable& config_table_;
  Limits& limits_;
  Log log_;
  Certificates certificates_;
  CommandTable commands_;
  std::unique_ptr<Acl> acl_;
  Keyspace keyspace_;
  Executor executor_;
  std::unique_ptr<Expirer> expirer_;
  std::unique_ptr<Evictor> evictor_;
  ClientRegistry clients_;
  CommandStats command_stats_;
  std::unique_ptr<SlowLog> slow_log_;
  std::unique_ptr<LatencyEvents> latency_events_;
  std::unique_ptr<Monitors> monitors_;
  std::unique_ptr<Channels> channels_;
  std::unique_ptr<Tracking> tracking_;
  ServerStats stats_;
  std::atomic<bool> stopping_{false};
  std::atomic<int> exit_code_{0};
  std::unique_ptr<RingNode> ring_;
  std::unique_ptr<Storage> storage_;
  std::unique_ptr<ScratchValues> scratch_values_;
  std::unique_ptr<Spill> spill_;
  std::vector<std::unique_ptr<NetworkThread>> threads_;
  std::unique_ptr<ClientPlacement> placement_;
  std::unique_ptr<Listener> listener_;
  std::unique_ptr<AdminServer> admin_;
  std::string run_id_;
  int64_t started_ms_;
  RecentRates rates_;

  // Memory of the process besides the data set, clients' buffers included, as of the last tick.
  // Both together are INFO's used_memory, which maxmemory limits; but this leaves out folds.
  std::atomic<int64_t> other_memory_bytes_{0};
  int64_t fold_bytes_ = 0;                 // What it leaves out at most.
  std::atomic<int64_t> lasting_bytes_{0};  // Those of lasting_memory_, and tombstones on the heap.
  LastingMemory lasting_memory_;           // The part of it that keys are evicted for; no hints.
  DiskWatch disk_watch_;
  std::atomic<int64_t> hint_bytes_{0};
  std::atomic<int64_t> warned_second_{0};
  std::atomic<int64_t> warnings_{0};  // Of strangers, in that second.
  std::atomic<int64_t> pause_end_ms_{0};
  std::atomic<bool> pause_all_{false};
};

// The number of network threads.
[[nodiscard]] int thread_count(const Config& config);

// The connection that runs a command.
[[nodiscard]] inline Client& client_of(Context& context) {
  return static_cast<Client&>(context.session);
}

// The commands of all families.
[[nodiscard]] CommandTable all_commands();

// Families of commands that need the Server.
extern const std::span<const CommandSpec> kAclCommands;
extern const std::span<const CommandSpec> kConnectionCommands;
extern const std::span<const CommandSpec> kClientCommands;
extern const std::span<const CommandSpec> kTrackingCommands;
extern const std::span<const CommandSpec> kPubSubCommands;
extern const std::span<const CommandSpec> kServerCommands;
extern const std::span<const CommandSpec> kMigrateCommands;
extern const std::span<const CommandSpec> kConfigCommands;
extern const std::span<const CommandSpec> kInfoCommands;
extern const std::span<const CommandSpec> kCommandCommands;
extern const std::span<const CommandSpec> kSlowLogCommands;
extern const std::span<const CommandSpec> kLatencyCommands;
extern const std::span<const CommandSpec> kMemoryCommands;
extern const std::span<const CommandSpec> kDebugCommands;
extern const std::span<const CommandSpec> kRingCommands;
extern const std::span<const CommandSpec> kClusterCommands;
extern const std::span<const CommandSpec> kStorageCommands;

}  // namespace dyno
