// SPDX-License-Identifier: Apache-2.0
#include "src/admin/metrics.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "engine/base/error_counts.h"
#include "engine/execution/executor.h"
#include "protocol/commit.h"
#include "protocol/redis_version.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/admin/info_metrics.h"
#include "src/admin/metric_family.h"
#include "src/config/certificates.h"
#include "src/config/config.h"
#include "src/peers/ring_node.h"
#include "src/stats/command_stats.h"
#include "src/storage/disk_tier.h"
#include "src/storage/host/memory_budget.h"

namespace dyno {
namespace {

// Bounds are powers of four from 1 us to 1 s, at which buckets of a LatencyHistogram end too.
std::vector<MetricFamily::Bucket> buckets_of(const CommandStats::Sum& sum) {
  constexpr uint64_t kFirstNs = uint64_t{1} << 10;
  constexpr uint64_t kLastNs = uint64_t{1} << 30;
  std::vector<MetricFamily::Bucket> buckets;
  for (uint64_t ns = kFirstNs; ns <= kLastNs; ns *= 4) buckets.push_back({metric_value(ns, 1e9)});
  buckets.emplace_back();
  size_t at = 0;
  for (int fine = 0; fine < LatencyHistogram::kBuckets; ++fine) {
    const bool is_beyond = LatencyHistogram::upper_ns(fine) >= kFirstNs << 2 * at;
    if (is_beyond && at + 1 < buckets.size()) ++at;
    buckets[at].count += static_cast<uint64_t>(sum.histogram[static_cast<size_t>(fine)]);
  }
  return buckets;
}

void add_commands(const MetricSources& sources, std::string* page) {
  using Sum = CommandStats::Sum;
  const bool is_timed = sources.config.latency.tracking.load();
  std::vector<std::pair<std::string, Sum>> used;
  for (const CommandSpec& spec : sources.executor.commands().all()) {
    Sum sum = sources.stats.sum(spec, is_timed);
    if (sum.calls == 0 && sum.rejected == 0) continue;
    used.emplace_back(metric_label("cmd", to_lower(spec.name)), std::move(sum));
  }
  auto add_counter = [&](std::string_view name, std::string_view help, int64_t Sum::*count) {
    MetricFamily family(page, name, "counter", help);
    for (const auto& [labels, sum] : used) family.add(labels, std::to_string(sum.*count));
  };
  add_counter("commands_total", "Commands that ran for the clients of this node.", &Sum::calls);
  add_counter("commands_failed_total", "Those that answered with an error.", &Sum::failed);
  add_counter("commands_rejected_total", "Commands that were refused.", &Sum::rejected);
  if (!is_timed) return;
  MetricFamily times(
      page, "command_seconds", "histogram",
      "How long the commands of this node's clients took, with any wait for other nodes.");
  for (const auto& [labels, sum] : used)
    times.add(labels, buckets_of(sum), metric_value(sum.ns, 1e9));
}

void add_users(const MetricSources& sources, std::string* page) {
  using Counts = UserLoad::Counts;
  std::vector<std::pair<std::string, Counts>> users;
  for (const Acl::UserPtr& user : sources.acl.users()) {
    const Counts counts = user->load()->counts();
    if (counts.connections == 0 && counts.requests == 0) continue;
    users.emplace_back(metric_label("user", user->name()), counts);
  }
  const auto add = [&](std::string_view name, std::string_view help, int64_t Counts::*count) {
    MetricFamily family(page, name, name.ends_with("_total") ? "counter" : "gauge", help);
    for (const auto& [labels, counts] : users) family.add(labels, std::to_string(counts.*count));
  };
  add("user_connections", "Connections of the user to this node.", &Counts::connections);
  add("user_connections_refused_total", "Those beyond its max-connections.", &Counts::refused);
  add("user_requests_total", "Its requests.", &Counts::requests);
  add("user_requests_delayed_total", "Those that max-requests or max-bytes has slowed.",
      &Counts::delayed);
  add("user_bytes_total", "Bytes of its requests and replies.", &Counts::bytes);
}

void add_errors(std::string* page) {
  MetricFamily errors(page, "errors_total", "counter", "Error replies, by their first word.");
  const auto seen = error_counts();
  std::map<std::string, int64_t> counts(seen.begin(), seen.end());
  counts.try_emplace("OOM", 0);  // For its alert: a series that appears has not increased.
  for (const auto& [word, count] : counts) {
    errors.add(metric_label("err", word), std::to_string(count));
  }
}

void add_requests(const RequestTimes& times, std::string* page) {
  MetricFamily family(page, "ring_request_seconds", "histogram",
                      "How long requests of this node's clients waited for other nodes.");
  for (uint8_t number = 0; number < kLevelCount; ++number) {
    for (const bool write : {false, true}) {
      const Level level{number};
      const RequestTimes::Histogram& histogram = times.of(write, level);
      std::vector<MetricFamily::Bucket> buckets;
      for (const uint64_t count : histogram.counts) {
        buckets.push_back({metric_value(RequestTimes::bound_us(buckets.size()), 1e6), count});
      }
      buckets.back().bound_s.clear();
      family.add(metric_label("op", write ? "write" : "read") + "," +
                     metric_label("level", to_lower(level_name(level))),
                 buckets, metric_value(histogram.total_us, 1e6));
    }
  }
}

std::string place_labels(const Topology::Node& node) {
  return metric_label("dc", node.dc) + "," + metric_label("rack", node.rack) + "," +
         metric_label("token", node.tokens.empty() ? "" : std::to_string(node.tokens.front()));
}

void add_peers(const RingNode& ring, const LaneFigures& figures, std::string* page) {
  struct Peer {
    std::string labels;
    const View::NodeView& seen;
    HeldWrites held;
  };
  const SharedView view = ring.view();
  const std::vector<PeerAddress> addresses = ring.addresses();
  std::vector<Peer> peers;
  for (NodeIndex index = 0; index < std::min(view->nodes.size(), figures.peers.size()); ++index) {
    if (index == ring.self() || !view->epoch->is_listed(index)) continue;
    const Topology::Node& node = view->epoch->node(index);
    peers.push_back({place_labels(node) + "," + metric_label("peer", addresses[index].text()),
                     view->nodes[index], held_for(index, figures, *view)});
  }
  auto add = [&](std::string_view name, std::string_view help, std::string (*value)(const Peer&)) {
    MetricFamily family(page, name, "gauge", help);
    for (const Peer& peer : peers) family.add(peer.labels, value(peer));
  };
  add("peer_up", "1 if the node answers.",
      [](const Peer& peer) { return std::to_string(peer.seen.state != NodeState::kDown); });
  add("peer_normal", "1 if its state is NORMAL.",
      [](const Peer& peer) { return std::to_string(peer.seen.state == NodeState::kNormal); });
  add("peer_given_up", "1 if tombstones are no longer kept for it.",
      [](const Peer& peer) { return std::to_string(peer.seen.is_given_up); });
  add("peer_round_trip_seconds", "The shortest round trip of the last seconds.",
      [](const Peer& peer) { return metric_value(peer.seen.round_trip_us, 1e6); });
  add("peer_clock_offset_seconds", "Its clock minus this node's.",
      [](const Peer& peer) { return metric_value(peer.seen.clock_offset_ms, 1e3); });
  add("peer_behind_writes",
      "Writes of this node that it lacks: hints, and those in the logs that this node leads.",
      [](const Peer& peer) { return std::to_string(peer.held.writes); });
  add("peer_behind_bytes", "Their size, in memory and on disk.",
      [](const Peer& peer) { return std::to_string(peer.held.bytes); });
  add("peer_behind_slots", "Slots that it has to compare, since writes were not kept.",
      [](const Peer& peer) { return std::to_string(peer.held.slots); });
}

// Of the groups of this node only, or the series of a ring would grow with the square of its nodes.
void add_groups(const RingNode& ring, std::string* page) {
  const SharedView view = ring.view();
  std::vector<GroupReport> groups = ring.groups(*view);
  std::erase_if(groups, [&](const GroupReport& group) {
    return group.leader != ring.self() &&
           std::ranges::count(group.followers, ring.self(), &GroupReport::Follower::node) == 0;
  });
  const auto labels = [](const GroupReport& group) {
    return metric_label("dc", group.dc) + "," +
           metric_label("group", std::to_string(group.first_token));
  };
  const auto add = [&](std::string_view name, std::string_view type, std::string_view help,
                       const auto& value) {
    MetricFamily family(page, name, type, help);
    for (const GroupReport& group : groups) family.add(labels(group), std::to_string(value(group)));
  };
  add("group_is_leader", "gauge", "1 if this node leads the group.",
      [&](const GroupReport& group) { return group.leader == ring.self(); });
  add("group_lacks_leader", "gauge", "1 if the group needs a leader, and this node sees none.",
      [](const GroupReport& group) { return group.is_stalled(); });
  add("group_elections_total", "counter",
      "Leaders of the group's keys that this node has seen begin.",
      [](const GroupReport& group) { return group.elections; });
  MetricFamily lag(
      page, "group_follower_lag_entries", "gauge",
      "At the leader: committed entries with writes that the follower has not applied.");
  for (const GroupReport& group : groups) {
    if (group.leader != ring.self()) continue;
    for (const GroupReport::Follower& each : group.followers) {
      const std::string peer = (*view->addresses)[each.node].dialed.front().text();
      lag.add(labels(group) + "," + metric_label("peer", peer), std::to_string(each.lag));
    }
  }
}

// Known before the node has loaded.
void add_identity(const MetricSources& sources, std::string* page) {
  MetricFamily(page, "build_info", "gauge", "1, with the build of the server.")
      .add(metric_label("version", DYNO_VERSION) + "," + metric_label("commit", source_commit()) +
               "," + metric_label("redis_version", announced_redis_version()),
           "1");
  const RingNode* ring = sources.ring;
  MetricFamily(page, "node_info", "gauge", "1, with the place of the node if it is of a ring.")
      .add(ring == nullptr ? "" : place_labels(ring->topology()->node(ring->self())), "1");
}

void add_keys_and_limits(const MetricSources& sources, std::string* page) {
  MetricFamily keys(page, "keys", "gauge", "Keys on this node.");
  for (int db = 0; db < sources.executor.keyspace().database_end(); ++db) {
    const int64_t count = sources.executor.keyspace().key_count(db);
    if (count != 0 || db == 0)
      keys.add(metric_label("db", std::to_string(db)), std::to_string(count));
  }
  MetricFamily(page, "memory_available_bytes", "gauge",
               "Memory of the machine, or the limit of the control group if that is less.")
      .add("", std::to_string(int64_t{sources.executor.limits().machine_bytes}));
  MetricFamily(page, "memory_makes_room", "gauge",
               "1 if keys are evicted, or values moved to disk, at memory.maxmemory.")
      .add("", sources.memory.evicts() || sources.disks.spill() != nullptr ? "1" : "0");
}

void add_certificates(const Certificates& certificates, std::string* page) {
  MetricFamily family(page, "certificate_expiry_timestamp_seconds", "gauge",
                      "Unix time at which the first certificate in that TLS file expires.");
  for (const auto& [setting, at_s] : certificates.expiries()) {
    family.add(metric_label("setting", setting), std::to_string(at_s));
  }
}

void add_own_state(const RingNode& ring, std::string* page) {
  const SharedView view = ring.view();
  MetricFamily(page, "node_state", "gauge", "1, with the state of this node.")
      .add(metric_label("state", to_lower(node_state_name(view->nodes[ring.self()].state))), "1");
  const HeldWrites lacks = ring.figure_exchange().backlogs(*view)[ring.self()];
  MetricFamily(page, "node_behind_writes", "gauge", "Late writes that others hold for this node.")
      .add("", std::to_string(lacks.writes));
}

void add_tasks(const std::vector<RingTask>& tasks, std::string* page) {
  MetricFamily running(page, "task_running", "gauge", "1 for each task of RING TASKS.");
  for (const RingTask& task : tasks) {
    running.add(metric_label("task", task.what) + "," + metric_label("phase", task.phase), "1");
  }
  MetricFamily progress(page, "task_progress_ratio", "gauge", "How much of it is done, if known.");
  for (const RingTask& task : tasks) {
    if (task.total == 0) continue;
    progress.add(metric_label("task", task.what),
                 metric_value(task.done, static_cast<double>(task.total)));
  }
  MetricFamily left(page, "task_remaining_seconds", "gauge", "Its time left, if known.");
  for (const RingTask& task : tasks) {
    if (task.seconds_left < 0) continue;
    left.add(metric_label("task", task.what), std::to_string(task.seconds_left));
  }
}

}  // namespace

std::string loading_metrics_text(const MetricSources& sources) {
  std::string page;
  add_identity(sources, &page);
  MetricFamily(&page, "loading", "gauge", "1 while a ring node reads its disk or bootstraps.")
      .add("", "1");
  return page;
}

std::string metrics_text(const MetricSources& sources) {
  std::string page;
  add_identity(sources, &page);
  add_keys_and_limits(sources, &page);
  add_commands(sources, &page);
  add_users(sources, &page);
  add_errors(&page);
  add_certificates(sources.certificates, &page);
  if (const RingNode* ring = sources.ring) {
    const LaneFigures figures = ring->figures();
    add_own_state(*ring, &page);
    add_tasks(ring->tasks(), &page);
    add_requests(figures.request_times, &page);
    add_peers(*ring, figures, &page);
    add_groups(*ring, &page);
  }
  add_info_metrics(sources.info, sources.started_ms, &page);
  return page;
}

}  // namespace dyno
