// SPDX-License-Identifier: Apache-2.0
#include "src/server/server.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "engine/base/error_counts.h"
#include "engine/base/replication.h"
#include "engine/base/stats.h"
#include "engine/base/system_clock.h"
#include "engine/maintenance/evictor.h"
#include "engine/maintenance/expirer.h"
#include "engine/memory/memory.h"
#include "engine/replica/delta/delta_fold.h"
#include "engine/script/script_library.h"
#include "engine/script/script_run.h"
#include "protocol/check.h"
#include "src/acl/acl.h"
#include "src/acl/secrets.h"
#include "src/admin/admin_server.h"
#include "src/clients/channels.h"
#include "src/clients/monitors.h"
#include "src/clients/tracking.h"
#include "src/network/client_placement.h"
#include "src/network/listener.h"
#include "src/network/loop_drivers.h"
#include "src/os/control_group.h"
#include "src/os/process_memory.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_node.h"
#include "src/peers/written_frames.h"
#include "src/server/page_keeper.h"
#include "src/stats/latency_events.h"
#include "src/stats/slow_log.h"
#include "src/storage/scratch_values.h"
#include "src/storage/spill.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

// The node was told to end while its disk lacked writes, or had a damaged file.
constexpr int kExitNotSaved = 3;

// The seed determines where keys lie, so an attacker who knows it can choose thousands of keys that
// collide and are slow to find. A node that neither shares its data nor stores it for a later
// process uses a secret seed.
HashRule own_hash_rule(const Config& config) {
  HashRule rule = hash_rule_of(config);
  const bool is_alone = config.ring.seeds.empty() && config.storage.mode == StorageMode::kOff;
  if (rule.seed == 0 && is_alone) rule.seed = element_seed();
  return rule;
}

// A machine without a battery for its clock begins in 1970.
std::optional<std::string> judge_clock(const Config& config) {
  const bool makes_stamps =
      !config.ring.seeds.empty() || config.storage.mode == StorageMode::kDurable;
  const int64_t now_ms = unix_time_ms();
  if (!makes_stamps || (now_ms > kStampEpochMs && now_ms < stamp_ms(~Stamp{0}))) return {};
  return "expected the machine's clock between the years 2024 and 2163, but its Unix time is " +
         std::to_string(now_ms / 1000);
}

}  // namespace

CommandTable all_commands() {
  CommandTable table;
  for (auto rows :
       {kStringCommands,      kBitmapCommands,      kHashCommands,        kHashExpiryCommands,
        kListCommands,        kSetCommands,         kZSetCommands,        kZSetRangeCommands,
        kZSetAlgebraCommands, kZSetPopCommands,     kHyperLogLogCommands, kGeoCommands,
        kGenericCommands,     kExpiryCommands,      kScanCommands,        kSortCommands,
        kDumpCommands,        kTransactionCommands, kLcsCommands,         kConnectionCommands,
        kClientCommands,      kTrackingCommands,    kScriptCommands,      kPubSubCommands,
        kServerCommands,      kConfigCommands,      kInfoCommands,        kCommandCommands,
        kSlowLogCommands,     kLatencyCommands,     kMemoryCommands,      kDebugCommands,
        kMigrateCommands,     kRingCommands,        kClusterCommands,     kStorageCommands,
        kAclCommands,         kFunctionCommands}) {
    table.add(rows);
  }
  return table;
}

Server::Server(Config& config, ConfigTable& config_table, Limits& limits)
    : config_(config),
      config_table_(config_table),
      limits_(limits),
      log_(config.log),
      certificates_(config),
      commands_(all_commands()),
      acl_(std::make_unique<Acl>(commands_, config)),
      keyspace_(own_hash_rule(config)),
      executor_(keyspace_, commands_, limits),
      expirer_(std::make_unique<Expirer>(executor_)),
      evictor_(std::make_unique<Evictor>(executor_)),
      command_stats_(commands_),
      slow_log_(std::make_unique<SlowLog>()),
      latency_events_(std::make_unique<LatencyEvents>()),
      monitors_(std::make_unique<Monitors>(executor_)),
      channels_(std::make_unique<Channels>()),
      tracking_(std::make_unique<Tracking>(*this)),
      run_id_(random_hex(40)),
      started_ms_(unix_time_ms()) {
  limits_.machine_bytes = usable_memory_bytes();
  executor_.set_observer(this);
  executor_.set_clock(unix_time_ms);
  follow_told_events();
  executor_.set_make_room([](void* server) { return static_cast<Server*>(server)->make_room(); },
                          this);
  evictor_->set_other_bytes(
      [](void* argument) {
        auto* server = static_cast<Server*>(argument);
        return server->lasting_bytes_.load(std::memory_order_relaxed) - server->tombstone_bytes();
      },
      this);
}

Server::~Server() {
  // If run() has failed at the start, these still exist.
  admin_.reset();
  stop_disk();
}

// Storage hands the values that it reads to spill_, which therefore stops after the last read.
void Server::stop_disk() {
  if (storage_) storage_->quiesce();
  if (spill_) spill_->stop();
  if (storage_) storage_->stop();
}

Replica* Server::replica() {
  if (ring_ != nullptr) return &ring_->replica();
  return storage_ == nullptr ? nullptr : storage_->replica();
}

// With storage.mode = spill the policy only chooses what goes to disk.
bool Server::evicts() const {
  return limits_.policy() != EvictionPolicy::kNoEviction &&
         config_.storage.mode != StorageMode::kSpill;
}

bool Server::runs_writes() const {
  return ring_ == nullptr || ring_->may_write();
}

bool Server::make_room() {
  const int64_t limit = limits_.maxmemory_bytes;
  // No key goes for the buffers that mending takes. Nor does one while the log is full: writes wait
  // then, and a command that only reads would add to the log and wait for the disk, too.
  if (limit != 0 && storage_ != nullptr && (storage_->is_mending() || storage_->log().is_full()))
      [[unlikely]] {
    constexpr int64_t kPutOffBytes = int64_t{128} << 20;
    if (evicts() && evictor_->estimated_bytes() - limit < kPutOffBytes) return true;
  }
  if (ring_ == nullptr || limit == 0 || !evicts()) return evictor_->make_room();
  const int64_t over = evictor_->estimated_bytes() - limit;
  // An eviction goes to the other nodes, which may have more of the key than a loading one.
  if (over <= 0 || !runs_writes()) return true;
  // One stream's writes may arrive before another one's evictions.
  const int64_t tolerated = std::max(limit / 4, config_.ring.hint_bytes_max.load());
  if (over < tolerated && ring_->backlog().counts(monotonic_us())) return true;
  WrittenFrames::set_evicting(true);
  const bool has_room = evictor_->make_room();
  WrittenFrames::set_evicting(false);
  return has_room;
}

bool Server::evict_on() {
  if (!evictor_->take_unfinished() || pause_is_on()) return false;
  // A lane does it in its turn, as far as a replica should, and so does the warm-up.
  if (ring_ != nullptr) return true;
  if (storage_ != nullptr && !storage_->warm_up().is_done()) return false;
  if (evicts()) evictor_->go_on();
  return true;
}

int64_t Server::tombstone_bytes() {
  Replica* replica = this->replica();
  return replica == nullptr ? 0 : replica->counts().tombstone_bytes.load();
}

int64_t Server::uncounted_memory_bytes() {
  return hint_bytes_.load(std::memory_order_relaxed) + tombstone_bytes();
}

int thread_count(const Config& config) {
  const auto configured = static_cast<int>(config.server.threads.load());
  return configured > 0 ? configured : std::min(usable_cores(), kNetworkThreadsMax);
}

// The configuration check has read these files before, but they may have changed since.
std::optional<std::string> Server::open_tls() {
  if (auto error = certificates_.follow(config_table_)) return error;
  return listener_->listen_tls(config_.client.tls_listen.get());
}

int Server::run() {
  if (auto error = acl_->start(config_table_)) {
    log_.write(LogLevel::kWarning, "cannot start: " + *error);
    return kExitBadConfig;
  }
  if (acl_->overrules_password()) {
    log_.write(LogLevel::kWarning,
               "client.requirepass has no effect: the default user of client.acl_file is off, "
               "or has nopass or other passwords");
  }
  listener_ = std::make_unique<Listener>(*this);
  int count = thread_count(config_);
  for (int i = 0; i < count; ++i)
    threads_.push_back(std::make_unique<NetworkThread>(*this, i, count));
  placement_ = std::make_unique<ClientPlacement>(threads_, config_.server.threads.load() == 0);
  auto error = judge_clock(config_);
  if (!error) error = join_ring(count);
  // Other nodes will ask for digests, so a node of a ring reads all its data first.
  const bool reads_first = ring_ != nullptr && config_.storage.mode == StorageMode::kDurable;
  if (!error && reads_first) error = open_admin();
  if (!error) error = open_storage();
  if (!error && reads_first) {
    const WarmUp& data = storage_->warm_up();
    if (!listener_->await([&] { return data.is_done() || !data.failure().empty(); })) return 0;
    const std::string why = data.is_done() ? storage_->look_for_strangers() : data.failure();
    if (!why.empty()) error = why;
  }
  if (!error) error = listener_->listen(config_.client.listen.get());
  if (!error) error = open_tls();
  if (!error && !reads_first) error = open_admin();
  if (error) {
    log_.write(LogLevel::kWarning, "cannot start: " + *error);
    return 1;
  }
  admin_->end_loading();
  LoopDrivers drivers(threads_, *placement_);
  drivers.start();
  PageKeeper page_keeper(threads_);
  // The data on disk may have turned out to be damaged; fail() has then set the exit code.
  if (exit_code_.load() == 0) {
    log_.write(LogLevel::kNotice, "ready to accept connections",
               {{"listen", listener_->bound()},
                {"threads", std::to_string(count)},
                {"version", DYNO_VERSION},
                {"pid", std::to_string(::getpid())}});
  }
  listener_->run();
  if (ring_) {
    ring_->drain();
    ring_->resolver().stop();
  }
  admin_.reset();
  stopping_.store(true);
  ScriptRun::end_all();
  for (auto& thread : threads_) thread->stop();
  drivers.join();
  // Completes the writes that replies still wait for.
  stop_disk();
  for (auto& thread : threads_) thread->end();
  log_.write(LogLevel::kNotice, "bye");
  const bool is_saved = storage_ == nullptr || storage_->is_sound();
  return exit_code_.load() != 0 || is_saved ? exit_code_.load() : kExitNotSaved;
}

std::optional<std::string> Server::open_admin() {
  admin_ = std::make_unique<AdminServer>(*this);
  const std::string address = config_.admin.listen.get();
  if (address.empty()) return std::nullopt;
  if (auto error = admin_->start(address)) {
    if (address != kAdminListenDefault) return "admin.listen: " + *error;
    log_.write(LogLevel::kWarning, "the admin port is not open: " + *error);
    return std::nullopt;
  }
  log_.write(LogLevel::kNotice, "the admin port is open",
             {{"port", std::to_string(admin_->port())}});
  return std::nullopt;
}

std::optional<std::string> Server::open_storage() {
  const std::string path = config_.storage.path.get();
  std::error_code ignored;
  if (config_.storage.mode.load() != StorageMode::kDurable &&
      std::filesystem::exists(path + "/db/CURRENT", ignored)) {
    log_.write(LogLevel::kWarning,
               "data of storage.mode = durable is neither read nor changed: a later start in that "
               "mode brings it back as it is",
               {{"path", path + "/db"}});
  }
  if (config_.storage.mode.load() == StorageMode::kOff) return std::nullopt;
  if (!claim_folder(path)) return "storage: " + path + ": another process has it";
  if (config_.storage.mode.load() == StorageMode::kSpill) return open_spill();
  if (!kHasReplication) return std::nullopt;
  // First, since they may be what fills the disk.
  ScratchValues::remove_former(*this);
  PageStore::remove_former(*this);
  limits_.has_names_on_disk = 1;
  storage_ = std::make_unique<Storage>(*this);
  std::string why = storage_->open(ring_ ? &ring_->replica() : nullptr);
  if (!why.empty()) return why;
  start_spill(storage_->values());
  const Storage::Kept& kept = storage_->kept();
  if (kept.lacks_writes) ring_->await_all_donors();
  if (ring_ && kept.has_data) {
    if (kept.has_holes) ring_->note_holes();
    ring_->note_early_flush(kept.early_flush);
    ring_->begin(kept.known.complete, kept.known.horizon, kept.known.lineage);
  }
  storage_->start();
  for (auto& thread : threads_) thread->join_storage(*storage_);
  return std::nullopt;
}

std::optional<std::string> Server::open_spill() {
  Replica* replica = executor().recorder() == nullptr ? nullptr : this->replica();
  scratch_values_ = std::make_unique<ScratchValues>(*this, replica);
  if (std::string why = scratch_values_->open(); !why.empty()) return why;
  start_spill(*scratch_values_);
  return std::nullopt;
}

void Server::start_spill(ValueStore& values) {
  spill_ = std::make_unique<Spill>(*this, values);
  spill_->start();
  for (auto& thread : threads_) thread->join_spill(*spill_);
}

void Server::fail(std::string_view why, int exit_code) {
  exit_code_.store(exit_code);
  log_.write(LogLevel::kWarning, "the node cannot go on", {{"reason", std::string(why)}});
  shut_down();
}

std::optional<std::string> Server::join_ring(int threads) {
  RingMembership membership;
  if (std::string why = read_membership(config_, &membership); !why.empty()) return why;
  if (!kHasReplication || membership.alone) {
    script_library().set_all_keys_here();
    return std::nullopt;
  }
  ring_ = std::make_unique<RingNode>(*this, std::move(membership), threads);
  for (auto& thread : threads_) thread->join_ring(*ring_);
  // While a thread runs a script for another node, it does nothing else for the ring.
  const auto limit_scripts = [this] { limits_.script_ms_max = config_.ring.timeout_ms.load(); };
  limit_scripts();
  config_table_.after_change("ring.timeout", limit_scripts);
  const Topology::Node& own = ring_->topology().node(ring_->self());
  if (ring_->topology().owns_all(ring_->self())) script_library().set_all_keys_here();
  log_.write(LogLevel::kNotice, "this is a node of a ring",
             {{"dc", own.dc},
              {"rack", own.rack},
              {"nodes", std::to_string(ring_->topology().nodes().size())},
              {"incarnation", std::to_string(ring_->identity().incarnation)}});
  return listener_->listen_to_peers(config_.peer.listen.get());
}

void Server::shut_down() {
  listener_->stop();
}

void Server::disk_moved() {
  for (const auto& thread : threads_) thread->disk_moved();
}

void Server::refuse_writes(const std::string& why) {
  executor_.set_write_refusal(
      why.empty() ? why
                  : "MISCONF Errors writing to disk: " + why +
                        ". Commands that write are refused until the disk takes them again.",
      /*spares_removals=*/storage_ == nullptr);
  if (ring_ != nullptr) ring_->refuse_writes(RingNode::Refusal::kDisk, !why.empty());
}

bool Server::expire(uint32_t begin_slot, uint32_t end_slot, int64_t now_ms, int64_t budget_us) {
  if (pause_end_ms_.load(std::memory_order_relaxed) != 0) {
    // Keys do not expire during a pause. When it ends, the commands that it held back continue.
    if (pause_is_on()) return false;
    unpause();
  }
  return expirer_->run(begin_slot, end_slot, now_ms, budget_us);
}

// On a ring, requests pile up whenever another node stalls, and an eviction is for all replicas.
// Otherwise the buffers of a node without a disk count at once, as in Redis.
int64_t Server::usual_other_bytes() const {
  if (storage_ != nullptr) return limits_.maxmemory_bytes / 4;
  return ring_ != nullptr && evicts() ? limits_.maxmemory_bytes / 8 : INT64_MAX;
}

void Server::note_other_memory(int64_t bytes, int64_t compacting_bytes, int64_t now_ms) {
  // What an ordinary compaction takes counts. One of a large record takes several times its size.
  constexpr int64_t kCompactionBytes = int64_t{4} << 20;
  const int64_t passing = std::max<int64_t>(compacting_bytes - kCompactionBytes, 0);
  const bool is_reading = storage_ != nullptr && !storage_->warm_up().is_done();
  const int64_t hint_bytes = hint_bytes_.load(std::memory_order_relaxed);
  const int64_t bulk_changes = replica() == nullptr ? 0 : replica()->counts().bulk_changes.load();
  // Tombstones are subtracted at once. If they were added later, each would make room for a key.
  const int64_t exempt = replica() == nullptr ? 0 : replica()->counts().tombstone_heap_bytes.load();
  int64_t counted = std::max<int64_t>(bytes - passing - hint_bytes - exempt, 0);
  // What a node takes while it catches up says nothing of later.
  if (!runs_writes()) counted = std::min(counted, lasting_memory_.bytes());
  lasting_memory_.look(now_ms, {.bytes = counted,
                                .usual_bytes = usual_other_bytes(),
                                .surges = is_reading || folding_bytes() != 0,
                                .bulk_changes = bulk_changes});
  const int64_t lasting = lasting_memory_.bytes() + exempt;
  lasting_bytes_.store(lasting, std::memory_order_relaxed);
  // No value that goes to disk makes a fold or a compaction end sooner, and all writes would wait
  // for that. What a fold has made takes some ticks more to be written.
  fold_bytes_ = is_reading ? 0 : std::max(folding_bytes(), fold_bytes_ / 8 * 7);
  other_memory_bytes_.store(std::max(bytes - std::max(fold_bytes_, passing), lasting + hint_bytes),
                            std::memory_order_relaxed);
}

void Server::look_at_disk(uint64_t forwards) {
  // There is a spill in either mode of storage.
  if (spill_ == nullptr) return;
  if (spill_->repeats_reads()) disk_moved();
  const bool was_stalled = disk_watch_.is_stalled();
  const bool needed_relief = disk_watch_.needs_relief();
  const int64_t log_us = storage_ == nullptr ? 0 : storage_->log().waited_us();
  disk_watch_.look({.waited_us = std::max(log_us, spill_->waited_us()), .forwards = forwards});
  if (ring_ != nullptr && disk_watch_.needs_relief() != needed_relief) {
    ring_->refuse_writes(RingNode::Refusal::kStall, !needed_relief);
  }
  // Writes that wait for room may now go to another rack.
  if (ring_ != nullptr && needed_relief) disk_moved();
  if (disk_watch_.is_stalled() == was_stalled) return;
  log_.write(was_stalled ? LogLevel::kNotice : LogLevel::kWarning,
             was_stalled ? "the disk keeps up again" : "requests wait for the disk for seconds");
}

void Server::tick(int64_t now_ms) {
  if (storage_ != nullptr) storage_->let_clock_run();
  limit_client_memory();
  log_.flush();
  const ProcessMemory process = read_process_memory();
  const int64_t used = process.allocated;
  if (used > stats_.used_memory_peak.load()) stats_.used_memory_peak.store(used);
  const LaneFigures ring = ring_ == nullptr ? LaneFigures{} : ring_->figures();
  hint_bytes_.store(ring.hint_bytes, std::memory_order_relaxed);
  note_other_memory(std::max<int64_t>(used - memory::used_bytes(), 0), process.passing, now_ms);
  look_at_disk(ring.forwards);
  RecentRates::Totals totals{now_ms, sum_stats([](ThreadStats& s) { return s.commands.get(); })};
  for (auto& thread : threads_) {
    totals.input_bytes += thread->stats().input_bytes.load(std::memory_order_relaxed);
    totals.output_bytes += thread->stats().output_bytes.load(std::memory_order_relaxed);
  }
  rates_.add(totals);
}

std::string Server::policy_name() const {
  constexpr std::string_view kName = "maxmemory-policy";
  auto pairs = config_table_.get({&kName, 1});
  return pairs.empty() ? "noeviction" : pairs.front().second;
}

void Server::reset_stats() {
  rates_.clear();
  command_stats_.reset();
  reset_error_counts();
  for (auto& thread : threads_) thread->reset_counts();
  for_each_stats(
      [](ThreadStats& s, void*) {
        s.commands.reset();
        s.keyspace_hits.reset();
        s.keyspace_misses.reset();
        s.expired_keys.reset();
        s.expired_fields.reset();
        s.evicted_keys.reset();
        s.errors.reset();
      },
      nullptr);
  for (auto* counter :
       {&stats_.connections_received, &stats_.connections_rejected,
        &stats_.clients_over_output_limit, &stats_.clients_over_query_limit,
        &stats_.clients_over_memory_limit, &stats_.protocol_errors, &stats_.auth_failures}) {
    counter->store(0);
  }
}

void Server::on_command(Session& session, const CommandSpec&, Args args, bool in_script) {
  auto& client = static_cast<Client&>(session);
  const std::string from = in_script                  ? "lua"
                           : client.facts.unix_socket ? "unix:" + client.facts.local_address
                                                      : client.facts.address;
  client.awaited_thread = monitors_->show(session.db, from, without_passwords(args));
}

void Server::on_done(const Session& session, const CommandSpec& spec, Args args, uint64_t cycles,
                     bool failed) {
  bool tracking = config_.latency.tracking.load(std::memory_order_relaxed);
  uint64_t ns = command_stats_.ns(cycles);
  command_stats_.done(spec, cycles, ns, failed, tracking);
  int64_t slower_us = limits_.slowlog_slower_us;
  int64_t threshold_ms = limits_.latency_threshold_ms;
  if (slower_us < 0 && threshold_ms <= 0) return;
  auto us = static_cast<int64_t>(ns / 1000);
  const auto& client = static_cast<const Client&>(session);
  if (slower_us >= 0 && us >= slower_us && !(spec.flags & kNoSlowlog)) [[unlikely]] {
    constexpr size_t kShownNameBytesMax = 128;
    slow_log_->add(us, without_passwords(args), client.facts.address,
                   client.name.substr(0, kShownNameBytesMax), limits_.slowlog_entries);
  }
  if (threshold_ms > 0 && us / 1000 >= threshold_ms) [[unlikely]] {
    latency_events_->add(spec.flags & kFast ? "fast-command" : "command", us / 1000,
                         unix_time_ms() / 1000);
  }
}

void Server::on_script_log(int level, std::string_view text) {
  static constexpr LogLevel kLevels[] = {LogLevel::kDebug, LogLevel::kVerbose, LogLevel::kNotice,
                                         LogLevel::kWarning};
  log_.write(kLevels[level], "a script says", {{"text", std::string(text)}});
}

void Server::on_rejected(const CommandSpec& spec) {
  command_stats_.rejected(spec);
}

}  // namespace dyno
