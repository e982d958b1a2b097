// SPDX-License-Identifier: Apache-2.0
#include "src/admin/node_sampler.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/shown_keys.h"
#include "protocol/number.h"
#include "src/acl/acl.h"
#include "src/admin/history.h"
#include "src/admin/legible.h"
#include "src/backup/backups.h"
#include "src/commands/info.h"
#include "src/commands/persistence_info.h"
#include "src/config/certificates.h"
#include "src/config/config.h"
#include "src/config/setup_review.h"
#include "src/network/network_threads.h"
#include "src/os/control_group.h"
#include "src/peers/ring_node.h"
#include "src/stats/command_stats.h"
#include "src/stats/crossing_counts.h"
#include "src/storage/disk_tier.h"
#include "src/storage/host/memory_budget.h"

namespace dyno {
namespace {

struct SampledField {
  std::string_view field;
  std::string_view figure;
  bool is_count = false;  // The figure is its rate per second.
};
constexpr SampledField kSampledFields[] = {
    {"used_memory", "memory"},
    {"mem_not_counted_for_evict", "memory_uncounted"},
    {"maxmemory", "maxmemory"},
    {"storage_failing_since", "disk_failing_since_s"},
    {"storage_is_stalled", "disk_is_stalled"},
    {"storage_is_damaged", "disk_is_damaged"},
    {"storage_is_stuck", "disk_is_stuck"},
    {"storage_writes_delayed", "disk_delays_writes"},
    {"storage_sync_usec", "disk_sync_us"},
    {"storage_cold_keys", "cold_keys"},
    {"storage_values_read", "disk_reads", true},
    {"async_loading", "is_reading_disk"},
    {"rdb_last_save_time", "saved_s"},
    {"rdb_last_export_time", "exported_s"},
    {"aof_enabled", "is_durable"},
    {"evicted_keys", "evictions", true},
    {"keyspace_hits", "hits", true},
    {"keyspace_misses", "misses", true},
    {"total_commands_processed", "executed", true},
    {"total_net_input_bytes", "input_bytes", true},
    {"total_net_output_bytes", "output_bytes", true},
    {"ring_requests_forwarded", "forwarded", true},
    {"ring_requests_split", "split", true},
    {"ring_cross_owner_commands", "crossing", true},
    {"ring_requests_failed_over", "failed_over", true},
    {"ring_links_missing", "links_missing"},
};

double process_seconds() {
  timespec used{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

// CONFIG RESETSTAT may have come between.
template <class Number>
Number growth(Number from, Number to) {
  return to >= from ? to - from : to;
}

CommandStats::Sum growth(const CommandStats::Sum& from, CommandStats::Sum to) {
  if (to.calls < from.calls) return to;
  to.calls -= from.calls;
  to.ns = growth(from.ns, to.ns);
  to.failed = growth(from.failed, to.failed);
  to.rejected = growth(from.rejected, to.rejected);
  for (size_t i = 0; i < from.histogram.size(); ++i) {
    to.histogram[i] = growth(from.histogram[i], to.histogram[i]);
  }
  return to;
}

}  // namespace

NodeSampler::NodeSampler(const Parts& parts)
    : parts_(parts),
      snapshot_ms_(last_snapshot_ms(parts.config)),
      cores_(usable_cores()),
      disk_(parts.config.storage.mode == StorageMode::kOff
                ? nullptr
                : std::make_unique<DiskSpace>(parts.config.storage.path.get())),
      step_(read()),
      former_step_(step_) {}

NodeSampler::Reading NodeSampler::read() {
  // Not the section of clients, which visits each of them.
  static constexpr std::string_view kSections[] = {"memory", "persistence", "stats", "ring"};
  Reading reading{.at_us = monotonic_us()};
  const auto take = [&](std::string_view name, std::string_view value) {
    if (name == "storage_last_error") reading.disk_error = value;
    const auto* sampled = std::ranges::find(kSampledFields, name, &SampledField::field);
    if (sampled == std::end(kSampledFields)) return;
    Figures& figures = sampled->is_count ? reading.counts : reading.gauges;
    figures[sampled->figure] = parse_double(value).value_or(0);
  };
  parts_.info.for_each_field(take, kSections);
  const auto add = [&](std::string_view name, auto value) {
    reading.gauges[name] += static_cast<double>(value);
  };
  add("clients", parts_.threads.connected_clients());
  add("keys", count_own_keys(parts_.executor.keyspace()));
  add("maxclients", parts_.config.client.maxclients.load());
  add("port", parts_.config.client.port.load());
  add("machine_memory", int64_t{parts_.executor.limits().machine_bytes});
  add("makes_room", parts_.memory.evicts() || parts_.disks.spill() != nullptr);
  if (disk_ != nullptr && disk_->used_bytes() >= 0) add("disk", disk_->used_bytes());
  if (disk_ != nullptr && disk_->free_bytes() >= 0) add("disk_free", disk_->free_bytes());
  add("cores_max", cores_);
  add("threads", parts_.threads.all().size());
  if (RingNode* ring = parts_.ring) add("held_writes", ring->figure_exchange().own_writes());
  if (const Backups::Status backups = parts_.backups.status();
      backups.role != Backups::Role::kOff) {
    add("restorable_s", backups.last_second);
    add("backup_is_failing", !backups.error.empty());
  }
  for (const auto& [setting, at_s] : parts_.certificates.expiries()) {
    add(*names_.insert("expiry_s:" + setting).first, at_s);
  }
  add_findings(&reading.gauges);
  add_users(&reading);
  reading.commit_waits = parts_.stats.commit_waits();
  reading.counts["cores"] = process_seconds();
  // between() adds the requests that have named a command.
  reading.counts["requests"] = reading.counts["errors"] =
      static_cast<double>(parts_.stats.unknown_count());
  for (const CommandSpec& spec : parts_.executor.commands().all()) {
    const CommandStats& stats = parts_.stats;
    const CommandStats::Sum sum = stats.sum(spec, /*with_histogram=*/false);
    if (sum.calls + sum.rejected != 0) reading.commands[spec.name] = stats.sum(spec, true);
    add_crossings(spec, &reading.counts);
  }
  return reading;
}

void NodeSampler::add_findings(Figures* gauges) {
  const SharedTopology topology = parts_.ring == nullptr ? nullptr : parts_.ring->topology();
  const Snapshots::State backups = parts_.persistence.backups();
  const SetupFacts facts{.is_of_ring = topology != nullptr,
                         .topology = topology.get(),
                         .has_password = parts_.acl.requires_password(),
                         .has_memory_limit = parts_.executor.limits().maxmemory_bytes != 0,
                         .backup_ms = backups.count == 0 ? snapshot_ms_ : backups.saved_ms};
  for (const SetupFinding& finding : all_setup_findings()) {
    if (finding.applies(parts_.config, facts)) (*gauges)[finding.name] = 1;
  }
  // Unlike a snapshot, an RDB file has the keys of all nodes.
  const auto exported_ms = static_cast<int64_t>((*gauges)["exported_s"]) * 1000;
  if (has_backup(parts_.config, exported_ms)) (*gauges)["backs_up_ring"] = 1;
}

// As "user_requests:cache".
void NodeSampler::add_users(Reading* reading) {
  for (const Acl::UserPtr& user : parts_.acl.users()) {
    const UserLoad::Counts counts = user->load()->counts();
    if (counts.connections == 0 && counts.requests == 0) continue;
    const auto add = [&](Figures& figures, std::string_view prefix, int64_t count) {
      const auto name = names_.insert(std::string(prefix) + legible(user->name())).first;
      figures[*name] = static_cast<double>(count);
    };
    add(reading->gauges, "user_connections:", counts.connections);
    add(reading->counts, "user_requests:", counts.requests);
    add(reading->counts, "user_bytes:", counts.bytes);
    add(reading->counts, "user_delayed:", counts.delayed);
  }
}

// As "split:MGET" and "crossing:EXEC".
void NodeSampler::add_crossings(const CommandSpec& spec, Figures* counts) {
  const auto add = [&](std::string_view prefix, const CrossingCounts& crossings) {
    const uint64_t count = crossings.of(parts_.executor.commands().index_of(spec));
    if (count == 0) return;
    const std::string& name = *names_.insert(std::string(prefix).append(spec.name)).first;
    (*counts)[name] = static_cast<double>(count);
  };
  add("split:", CrossingCounts::split());
  add("crossing:", CrossingCounts::locked());
}

NodeSampler::Recent NodeSampler::between(const Reading& from, const Reading& to, int64_t least_us) {
  const double seconds = static_cast<double>(std::max(to.at_us - from.at_us, least_us)) / 1e6;
  const auto rate = [seconds](auto count) { return static_cast<double>(count) / seconds; };
  Recent recent{.figures = to.gauges, .disk_error = to.disk_error};
  for (const auto& [name, count] : to.counts) {
    const auto before = from.counts.find(name);
    recent.figures[name] = rate(growth(before == from.counts.end() ? 0 : before->second, count));
  }
  double& requests = recent.figures["requests"];
  double& errors = recent.figures["errors"];
  std::vector<int64_t> times(LatencyHistogram::kBuckets);
  for (const auto& [name, total] : to.commands) {
    const auto before = from.commands.find(name);
    const auto sum = before == from.commands.end() ? total : growth(before->second, total);
    requests += rate(sum.calls + sum.rejected);
    errors += rate(sum.failed + sum.rejected);
    std::ranges::transform(times, sum.histogram, times.begin(), std::plus<>());
    if (sum.calls == 0) continue;
    recent.commands.push_back({name, rate(sum.calls), rate(sum.ns) / 1e9,
                               CommandStats::percentile_us(sum.histogram, 99)});
  }
  std::ranges::sort(recent.commands, std::greater<>(), &Diagnosis::Command::busy_share);
  if (std::ranges::max(times) != 0) {
    recent.figures["p50_us"] = CommandStats::percentile_us(times, 50);
    recent.figures["p99_us"] = CommandStats::percentile_us(times, 99);
  }
  std::ranges::transform(to.commit_waits, from.commit_waits, times.begin(), std::minus<>());
  if (std::ranges::max(times) != 0) {
    recent.figures["commit_p50_us"] = CommandStats::percentile_us(times, 50);
    recent.figures["commit_p99_us"] = CommandStats::percentile_us(times, 99);
  }
  return recent;
}

NodeSampler::Figures NodeSampler::end_step() {
  if (disk_ != nullptr) disk_->renew();
  former_step_ = std::exchange(step_, read());
  return between(former_step_, step_, History::kStepS * 1'000'000).figures;
}

const NodeSampler::Recent& NodeSampler::recent() {
  constexpr int64_t kKeptUs = 900'000;
  constexpr int64_t kShortestUs = 5'000'000;
  const int64_t now_us = monotonic_us();
  if (now_us < recent_until_us_) return recent_;
  recent_until_us_ = now_us + kKeptUs;
  recent_ = between(now_us - step_.at_us < kShortestUs ? former_step_ : step_, read());
  return recent_;
}

}  // namespace dyno
