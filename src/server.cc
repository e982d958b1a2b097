// SPDX-License-Identifier: Apache-2.0
#include "src/server.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <future>
#include <utility>

#include "engine/base/replication.h"
#include "engine/base/system_clock.h"
#include "engine/script/script_run.h"
#include "protocol/number.h"
#include "src/acl/secrets.h"
#include "src/admin/admin_server.h"
#include "src/backup/backups.h"
#include "src/backup/replica_feeds.h"
#include "src/commands/families.h"
#include "src/network/loop_drivers.h"
#include "src/os/daemon.h"
#include "src/peers/ring_node.h"
#include "src/search/index_keeper.h"
#include "src/server/access_rules.h"
#include "src/server/founder_recall.h"
#include "src/server/index_expirer.h"
#include "src/server/page_keeper.h"
#include "src/server/resume_watch.h"
#include "src/server/shared_state.h"
#include "src/stats/audit_log.h"
#include "src/storage/storage.h"
#include "src/transfer/transfers.h"

namespace dyno {
namespace {

std::string lines_of_users(const Acl& acl) {
  std::string lines;
  for (const Acl::UserPtr& user : acl.users()) {
    lines += "user " + user->name() + " " + user->rules()->describe() + "\n";
  }
  return lines;
}

// The node was told to end while its disk lacked writes, or had a damaged file.
constexpr int kExitNotSaved = 3;
// For handing over writes and closing the data.
constexpr std::chrono::minutes kStopPatience{1};

// Empty when /readyz answers 200. Whoever starts the nodes of a ring one after the other must get
// to the next, without which there is no leader.
std::string obstacle_of(const RingNode* ring, const IndexKeeper& indexes) {
  if (indexes.is_restoring()) return "loading the indexes";
  if (ring == nullptr || ring->is_ready() || ring->awaits_only_absent_nodes()) return "";
  return "waiting for the ring, in state " + ring->standing();
}

// The seed determines where keys lie, so an attacker who knows it can choose thousands of keys that
// collide and are slow to find. A node that neither shares its data nor stores it for a later
// process uses a secret seed.
HashRule own_hash_rule(const Config& config, bool is_alone) {
  HashRule rule = hash_rule_of(config);
  const bool is_private = is_alone && config.storage.mode == StorageMode::kOff;
  if (rule.seed == 0 && is_private) rule.seed = element_seed() >> 1;  // As ring.hash_seed takes it.
  return rule;
}

}  // namespace

// A machine without a battery for its clock begins in 1970.
std::optional<std::string> Server::judge_clock(bool makes_stamps) {
  const int64_t now_ms = unix_time_ms();
  if (!makes_stamps || (now_ms > kStampEpochMs && now_ms < stamp_ms(~Stamp{0}))) return {};
  return "expected the machine's clock between the years 2024 and 2163, but its Unix time is " +
         std::to_string(now_ms / 1000);
}

Server::Server(Config& config, ConfigTable& config_table, Limits& limits, RingMembership membership)
    : config_(config),
      config_table_(config_table),
      limits_(limits),
      membership_(std::move(membership)),
      open_files_(config, config_table, thread_count(config),
                  membership_.alone ? 1 : membership_.topology.nodes().size()),
      run_id_(random_hex(40)),
      started_ms_(unix_time_ms()),
      log_(config.log),
      certificates_(config),
      commands_(all_commands()),
      acl_(commands_, config),
      keyspace_(own_hash_rule(config, membership_.alone)),
      executor_(keyspace_, commands_, limits),
      evictor_(executor_),
      memory_(config, limits),
      reporter_(config, executor_),
      client_log_(log_),
      pause_(commands_, keyspace_, [this] { threads_.resume_paused(); }),
      notifications_(config, config_table, keyspace_, channels_),
      tracking_(executor_, clients_, config.client.tracked_keys_max),
      housekeeping_(
          {config, log_, executor_, evictor_, memory_, pause_, disks_, threads_, sentinel_}),
      disks_({.config = config,
              .log = log_,
              .executor = executor_,
              .keyspace = keyspace_,
              .evictor = evictor_,
              .memory = memory_,
              .refusals = refusals_,
              .stopping = shutdown_.stopping(),
              .make_room = [this] { return housekeeping_.make_room(); },
              .disk_moved = [this] { threads_.disk_moved(); },
              .fail = [this](std::string_view why) { fail(why); }}),
      index_keeper_(std::make_unique<IndexKeeper>(
          IndexKeeper::Parts{config, log_, executor_, disks_, ring_})),
      host_(commands_, log_, reporter_, *index_keeper_),
      threads_({config, log_, executor_, acl_, clients_, client_log_, pause_, channels_,
                reporter_.monitors(), reporter_.stats(), reporter_.slow_log(),
                reporter_.large_commands(), tracking_, housekeeping_, replica_mode_, fence_,
                sentinel_.hold(), index_keeper_.get()}),
      listener_(config, log_, certificates_,
                [this](AcceptedSocket socket) { accept_client(std::move(socket)); }),
      systemd_([this](const std::string& why) {
        log_.write(LogLevel::kWarning, "cannot notify systemd: " + why);
      }) {
  executor_.set_observer(&host_);
  executor_.set_clock(unix_time_ms);
  for (const std::string_view name : {"memory.maxmemory", "memory.maxmemory_policy"}) {
    config_table_.after_change(name, [this] { evictor_.note_unfinished(); });
  }
  executor_.set_make_room(
      [](void* housekeeping) { return static_cast<Housekeeping*>(housekeeping)->make_room(); },
      &housekeeping_);
  evictor_.set_other_bytes(
      [](void* budget) {
        return static_cast<MemoryBudget*>(budget)->evicting_bytes() -
               search::Backlog::all_leaving_bytes();
      },
      &memory_);
}

// If run() has failed at the start, the disk's threads still run, and use the network threads.
Server::~Server() {
  admin_.reset();
  if (shared_ != nullptr) ring_->catalog()->stop();
  index_keeper_->stop();
  disks_.stop();
}

void Server::make_late_parts() {
  transfers_ =
      std::make_unique<Transfers>(TransferContext{config_, log_, executor_, threads_, clients_,
                                                  pause_, replica_mode_, refusals_, ring_},
                                  config_table_);
  backups_ = std::make_unique<Backups>(
      transfers_->context(), [this] { return lines_of_users(acl_); },
      [this] { return transfers_->refusal_to_save(); });
  redis_replicas_ = std::make_unique<ReplicaFeeds>(transfers_->context());
  persistence_.emplace(
      PersistenceInfo::Parts{disks_, *transfers_, *backups_, replica_mode_, ring_, started_ms_});
  replication_.emplace(
      ReplicationInfo::Parts{config_, *transfers_, *redis_replicas_, sentinel_, ring_, run_id_});
  info_.emplace(Info::Parts{config_, config_table_, executor_, acl_, clients_, client_log_,
                            channels_, tracking_, reporter_.stats(), housekeeping_.rates(), memory_,
                            threads_, sentinel_, *persistence_, *replication_, ring_, run_id_,
                            started_ms_});
  bind_commands();
  make_admin_ports();
}

void Server::bind_commands() {
  FamilyBindings& families = host_.families();
  families.bind(AclFamily{config_, acl_, clients_});
  families.bind(ClientFamily{config_, acl_, clients_, pause_, reporter_.monitors()});
  families.bind(ClusterFamily{config_, ring_, run_id_});
  families.bind(ConfigFamily{config_, config_table_, log_, acl_, housekeeping_.rates(),
                             reporter_.stats(), threads_, client_log_});
  families.bind(ConnectionFamily{config_, log_, acl_, client_log_, channels_, reporter_.monitors(),
                                 tracking_, sentinel_, ring_});
  families.bind(DebugFamily{config_});
  families.bind(HotKeysFamily{reporter_.key_loads()});
  families.bind(InfoFamily{*info_});
  families.bind(LatencyFamily{reporter_.latency_events(), reporter_.stats()});
  families.bind(MemberFamily{ring_});
  families.bind(MemoryFamily{memory_, threads_});
  families.bind(MigrateFamily{ring_, shutdown_.stopping()});
  families.bind(PubSubFamily{channels_, ring_});
  families.bind(RingFamily{config_, config_table_, log_, disks_, ring_, started_ms_,
                           std::bind_front(&Server::create_ring, this),
                           std::bind_front(&Server::recall, this)});
  families.bind(SearchFamily{*index_keeper_, ring_});
  families.bind(SentinelFamily{config_, sentinel_});
  families.bind(ServerFamily{log_, disks_, *transfers_, ring_, shutdown_, *replication_});
  families.bind(
      SlowLogFamily{reporter_.slow_log(), reporter_.slow_runs(), reporter_.large_commands()});
  families.bind(StorageFamily{disks_, *transfers_, ring_, *persistence_});
  families.bind(TrackingFamily{tracking_, ring_});
  families.bind(TransferFamily{config_, config_table_, disks_, ring_, *transfers_, *backups_,
                               *redis_replicas_, replica_mode_});
}

void Server::make_admin_ports() {
  const MetricSources metrics{config_, executor_,  reporter_.stats(), acl_,
                              memory_, disks_,     certificates_,     *info_,
                              ring_,   started_ms_};
  const DynomiteSources dynomite{config_, executor_, reporter_.stats(), threads_, started_ms_};
  const PageSources pages{config_, config_table_, *info_, ring_, *index_keeper_, metrics, dynomite};
  const NodeSampler::Parts sampler{config_, executor_,     reporter_.stats(), acl_,
                                   memory_, disks_,        threads_,          *backups_,
                                   *info_,  *persistence_, certificates_,     ring_};
  const Diagnoser::Parts diagnoser{config_table_,        executor_,
                                   reporter_.slow_log(), reporter_.slow_runs(),
                                   reporter_.hot_keys(), housekeeping_.rates()};
  const RingMonitor::Parts monitor{config_, *index_keeper_, ring_, started_ms_, sampler, diagnoser};
  admin_ =
      std::make_unique<AdminServer>(AdminServer::Parts{config_, log_, acl_, ring_, pages, monitor});
}

// By now the node has its ports, so the file is not that of another process that serves them.
std::optional<std::string> Server::open_admin_ports(Daemon& daemon) {
  if (auto error = admin_->open()) return error;
  const std::string path = config_.server.pidfile.get();
  if (const auto error = path.empty() ? std::nullopt : daemon.write_pid_file(path)) {
    log_.write(LogLevel::kWarning, "server.pidfile cannot be written",
               {{"path", path}, {"error", *error}});
  }
  return std::nullopt;
}

// The configuration check has read these files before, but they may have changed since.
std::optional<std::string> Server::open_tls() {
  if (auto error = certificates_.follow(config_table_)) return error;
  return listener_.listen_tls(config_.client.tls_listen.get());
}

int Server::run(Daemon& daemon) {
  if (auto error = acl_.start(config_table_)) {
    log_.write(LogLevel::kWarning, "cannot start: " + *error);
    return kExitBadConfig;
  }
  if (acl_.overrules_password()) {
    log_.write(LogLevel::kWarning,
               "client.requirepass has no effect: the configured default user is off, "
               "or has nopass or other passwords");
  }
  if (membership_.alone && config_.ring.demands_replicas()) {
    log_.write(LogLevel::kWarning,
               "min-replicas-to-write refuses all writes until this node is of a ring with more "
               "racks than that");
  }
  guard_peer_port(config_, config_table_, acl_, [this] { return ring_ != nullptr; });
  systemd_.await([] { return "opening the data"; });
  auto error = judge_clock(!membership_.alone || config_.storage.mode == StorageMode::kDurable);
  if (!error) error = AuditLog(log_).open();
  if (!error) error = join_ring();
  acl_.set_doubtful(ring_ != nullptr && ring_->catalog() != nullptr);
  make_late_parts();
  if (!error) error = transfers_->startup_load().prepare();
  transfers_->follower().remember();
  // Opening a large directory takes long, and meanwhile the process should be seen to live.
  const bool reads_first = ring_ != nullptr && config_.storage.mode == StorageMode::kDurable;
  if (!error && reads_first) error = open_admin_ports(daemon);
  if (!error) error = open_disks();
  if (!error) error = index_keeper_->start();
  if (!error) error = open_catalog();
  if (!error && disks_.storage() != nullptr) disks_.storage()->probe_syncs();
  if (!error && !may_open_peer_port()) return kExitBadConfig;
  if (!error) error = listener_.listen(config_.client.listen.get());
  if (!error) error = open_tls();
  if (!error) error = listener_.listen_as_sentinel(config_.sentinel.listen.get());
  if (!error && !reads_first) error = open_admin_ports(daemon);
  if (!error) return serve(daemon);
  log_.write(LogLevel::kWarning, "cannot start: " + *error);
  return 1;
}

// Other nodes will ask for digests, so a node of a ring reads all its data first.
bool Server::read_disk() {
  const Storage* storage = disks_.storage();
  if (storage == nullptr) return true;
  const WarmUp& data = storage->warm_up();
  systemd_.await(
      [&data] { return "loading, " + std::to_string(data.keys_read()) + " keys so far"; });
  const bool is_over = listener_.run([&] { return data.is_done() || !data.failure().empty(); });
  const std::string why =
      is_over && data.is_done() ? storage->look_for_strangers() : data.failure();
  if (why.empty()) return is_over;
  log_.write(LogLevel::kWarning, "cannot start: " + why);
  exit_code_.store(1);
  return false;
}

bool Server::load_files() {
  StartupLoad& load = transfers_->startup_load();
  if (!load.is_needed()) return true;
  load.begin();
  systemd_.await([] { return "loading the files of Redis"; });
  const bool is_over = listener_.run([&load] { return load.is_done(); });
  const std::string why = load.finish();
  if (!is_over || why.empty()) return is_over;
  log_.write(LogLevel::kWarning, "cannot start: " + why);
  exit_code_.store(1);
  return false;
}

bool Server::save_at_end() {
  if (shutdown_.take_skip_save() || exit_code_.load() != 0) return true;
  if (disks_.storage() != nullptr && disks_.storage()->must_stay()) return false;
  if (!transfers_->saves_at_end()) return true;
  const auto outcome = std::make_shared<std::promise<std::string>>();
  std::future<std::string> saved = outcome->get_future();
  std::string error = transfers_->saver().save(
      RdbSaver::Writers::kEnd, [outcome](const std::string& why) { outcome->set_value(why); });
  while (error.empty() && saved.wait_for(std::chrono::seconds(1)) != std::future_status::ready) {
    systemd_.extend_timeout(kStopPatience);
  }
  if (error.empty()) error = saved.get();
  if (error.empty() || disks_.storage() != nullptr) return true;
  log_.write(LogLevel::kWarning,
             "staying, since the data could not be saved; SHUTDOWN NOSAVE ends the node anyway",
             {{"reason", error}});
  return false;
}

Server::Stay Server::stay_for_replicas() {
  using Verdict = ShutdownHold::Verdict;
  if (ring_ == nullptr || exit_code_.load() != 0) return Stay::kOver;
  ShutdownHold hold(monotonic_us(), config_.ring.shutdown_wait_s * 1000 * kMicrosPerMs);
  std::string replica;
  const auto look = [&] { return hold.look(monotonic_us(), ring_->needs_of_replicas(&replica)); };
  Verdict verdict = look();
  if (verdict == Verdict::kListen && !shutdown_.is_urgent()) {
    (void)listener_.run([&] { return (verdict = look()) != Verdict::kListen; });
  }
  if (verdict != Verdict::kStay) return Stay::kOver;
  if (shutdown_.is_urgent()) return Stay::kHurried;
  log_.write(LogLevel::kWarning,
             "staying, since a replica still copies data from this node; a second signal ends that",
             {{"node", replica},
              {"ring.shutdown_wait", std::to_string(config_.ring.shutdown_wait_s) + "s"}});
  shutdown_.begin_stay();
  const bool is_over = listener_.run([&] {
    verdict = look();
    return shutdown_.is_aborted() || (verdict != Verdict::kStay && verdict != Verdict::kListen);
  });
  const bool is_aborted = !shutdown_.end_stay();
  if (!is_over) return Stay::kHurried;
  log_.write(LogLevel::kNotice, is_aborted                      ? "the shutdown is aborted"
                                : verdict == Verdict::kStalled  ? "the copy makes no progress"
                                : verdict == Verdict::kTimeIsUp ? "ring.shutdown_wait is over"
                                                                : "no replica copies any more");
  return is_aborted ? Stay::kAborted : Stay::kOver;
}

void Server::see_clients_off() {
  if (ring_->topology()->is_single_replica() || clients_.count() == 0) return;
  const std::shared_ptr<const ClusterMap> map = ring_->cluster_map();
  // Some libraries reload their map after MOVED, but not after a failed connection.
  const bool redirects = config_.ring.redirects() && map != nullptr && map->has_slots(map->self());
  const int64_t stay_us = redirects ? 2 * ClusterMap::kSettleUs : sentinel_.moving_time_us();
  if (stay_us == 0) return;
  ring_->wish(NodeState::kLeaving);
  const int64_t end_us = monotonic_us() + stay_us;
  (void)listener_.run([&] { return monotonic_us() >= end_us || clients_.count() == 0; });
}

void Server::wake_ring() {
  resume_watch_ =
      std::make_unique<ResumeWatch>(fence_, *ring_, [this] { threads_.resume_paused(); });
  founder_recall_ = std::make_unique<FounderRecall>(config_, log_, *ring_);
  for (const auto& thread : threads_.all()) thread->wake();
  listener_.accept_peers(
      [this](AcceptedSocket socket) { ring_->accept(socket.fd, std::move(socket.address)); });
}

std::optional<std::string> Server::open_catalog() {
  CatalogKeeper* keeper = ring_ == nullptr ? nullptr : ring_->catalog();
  if (keeper == nullptr) return std::nullopt;
  notifications_.share_through(make_event_relay(*ring_));
  shared_ = std::make_unique<SharedState>(SharedState::Parts{
      commands_, config_table_, acl_, clients_, log_, *keeper, ring_->self(), *index_keeper_});
  host_.share_through(*shared_);
  auto error = keeper->start(*shared_, disks_.storage());
  // Otherwise clients are answered while the disk is read, though none can sign in yet.
  if (!keeper->is_restored()) early_clients_.emplace();
  return error;
}

void Server::accept_client(AcceptedSocket socket) {
  early_clients_ ? early_clients_->push_back(std::move(socket))
                 : threads_.accept(std::move(socket));
}

void Server::await_catalog() {
  if (!early_clients_) early_clients_.emplace();
  systemd_.await([] { return "asking the ring for its users and settings"; });
  const bool is_current = listener_.run([this] { return ring_->catalog()->is_current(); });
  // The signal is meant for the next run.
  if (!is_current || !may_open_peer_port()) return listener_.stop();
  for (AcceptedSocket& socket : *early_clients_) threads_.accept(std::move(socket));
  early_clients_.reset();
}

int Server::serve(Daemon& daemon) {
  keyspace_.sweep().set_aside([this](auto task) { sweeping_.post(std::move(task)); });
  LoopDrivers drivers(threads_.all(), threads_.placement());
  drivers.start();
  PageKeeper page_keeper(threads_.all());
  if (ring_ == nullptr ? load_files() : read_disk()) {
    if (ring_ != nullptr) wake_ring();
    if (shared_ != nullptr) await_catalog();
    // The data on disk may have turned out to be damaged; fail() has then set the exit code.
    if (exit_code_.load() == 0) {
      transfers_->start();
      backups_->start();
    }
    admin_->end_loading();
    daemon.announce_ready();
    // Another thread may have found the damage meanwhile.
    if (exit_code_.load() == 0) {
      log_.write(LogLevel::kNotice, "ready to accept connections",
                 {{"listen", listener_.bound()},
                  {"threads", std::to_string(threads_.all().size())},
                  {"version", DYNO_VERSION},
                  {"pid", std::to_string(::getpid())}});
      systemd_.await([this] { return obstacle_of(ring_, *index_keeper_); });
    }
    auto expirer = std::make_unique<IndexExpirer>(index_keeper_->indexes(), *transfers_);
    Stay stay = Stay::kAborted;
    while (stay == Stay::kAborted) {
      (void)listener_.run();
      systemd_.extend_timeout(kStopPatience + std::chrono::seconds(config_.ring.shutdown_wait_s));
      stay = save_at_end() ? stay_for_replicas() : Stay::kAborted;
    }
    expirer.reset();
    redis_replicas_->stop();
    backups_->stop();
    transfers_->stop();
    systemd_.stop();
    if (ring_ != nullptr && stay == Stay::kOver && !shutdown_.is_urgent()) see_clients_off();
    listener_.yield_interrupt();
    if (ring_ != nullptr) ring_->drain(/*hurries=*/stay == Stay::kHurried);
  }
  founder_recall_.reset();
  resume_watch_.reset();
  if (ring_ != nullptr) ring_->stop();
  if (shared_ != nullptr) ring_->catalog()->stop();
  index_keeper_->stop();
  admin_->close();
  shutdown_.begin_stopping();
  ScriptRun::end_all();
  for (const auto& thread : threads_.all()) thread->stop();
  if (!ScriptRun::await_writers()) exit_without_script(daemon);
  drivers.join();
  keyspace_.sweep().await();
  // Completes the writes that replies still wait for.
  disks_.stop();
  for (const auto& thread : threads_.all()) thread->end();
  log_.write(LogLevel::kNotice, "bye");
  const bool is_saved = disks_.storage() == nullptr || disks_.storage()->is_sound();
  return exit_code_.load() != 0 || is_saved ? exit_code_.load() : kExitNotSaved;
}

// A script's writes reach the disk only when it ends, so to end it would store half of them.
void Server::exit_without_script(Daemon& daemon) {
  WriteLog* writes = disks_.storage() == nullptr ? nullptr : &disks_.storage()->log();
  // A recovery of the disk would wait for the script's slots.
  if (writes != nullptr && !writes->has_failed()) writes->stop();
  log_.write(LogLevel::kWarning, "a script still runs: the node ends without any of its writes");
  daemon.remove_pid_file();
  std::_Exit(writes != nullptr && writes->has_failed() ? kExitNotSaved : exit_code_.load());
}

std::optional<std::string> Server::open_disks() {
  if (config_.storage.mode == StorageMode::kDurable) limits_.has_names_on_disk = 1;
  if (auto error = disks_.open(ring_, started_ms_)) return error;
  const std::filesystem::path folder = config_.storage.path.get();
  if (std::error_code stays;
      disks_.storage() != nullptr && remove(folder / Snapshots::kMark, stays)) {
    AuditLog(log_).write_end(AuditTopic::kRestore, "start from a snapshot", folder);
  }
  if (Replica* replica = disks_.replica()) memory_.follow(replica->counts());
  if (ring_ != nullptr && disks_.storage() != nullptr) ring_->begin_with(disks_.storage()->kept());
  for (const auto& thread : threads_.all()) thread->join_disks(disks_);
  disks_.start();
  return std::nullopt;
}

void Server::fail(std::string_view why, int exit_code) {
  exit_code_.store(exit_code);
  log_.write(LogLevel::kWarning, "the node cannot go on", {{"reason", std::string(why)}});
  shutdown_.make(/*now=*/true);
}

}  // namespace dyno
