// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/world.h"

#include <algorithm>
#include <iterator>

#include "engine/base/fixed_draws.h"
#include "protocol/check.h"

namespace dyno::simulator {
namespace {

// 2026-01-01, so that clocks may be set back.
constexpr int64_t kStartUnixMs = 1767225600000;

}  // namespace

World::World(uint64_t seed, bool verbose, std::span<const Simplify> simplify)
    : seed_(seed),
      verbose_(verbose),
      random_(seed),
      network_random_(random_.fork()),
      fault_random_(random_.fork()),
      op_random_(random_.fork()),
      disk_random_(~seed),
      cold_random_(seed ^ 0xc01d),
      turn_random_(seed ^ 0x7124),
      move_random_(seed ^ 0x30bed),
      flush_random_(seed ^ 0xf1a5) {
  fix_element_seed(1);
  fix_draws(seed);
  draw_conditions();
  draw_hunts();
  build_topology();
  draw_keys();
  const bool has_appends = scene_ == Scene::kAtomic || (has_operators() && seed % 3 == 1);
  if ((Transfers::are_in(scene_) || has_appends) && !has_lies) {
    const int64_t timeout_ms = has_appends ? 2000 : scene_ == Scene::kLockedHandovers ? 4000 : 800;
    lock_hosts_ = std::make_unique<LockHosts>(*this, timeout_ms * kMs);
    if (has_appends) appends_ = std::make_unique<Appends>(*this, *lock_hosts_, seed);
    if (!has_appends) transfers_ = std::make_unique<Transfers>(*this, *lock_hosts_, seed);
  }
  if ((scene_ == Scene::kRouted || (has_operators() && seed % 6 == 2)) && !has_lies) {
    routed_ = std::make_unique<RoutedClients>(*this, seed);
  }
  for (const Simplify each : simplify) each(conditions_);
  if (conditions_.hunt_rest_us > 0 && !has_lies) hunter_ = std::make_unique<Hunter>(*this, seed);
}

// Transactions refer to their hosts, and locks to logs.
World::~World() {
  events_.clear();
  for (Process& process : processes_) process.backlog.clear();
  transfers_.reset();
  appends_.reset();
  routed_.reset();
  lock_hosts_.reset();
}

void World::draw_scene(Random& absences) {
  if (random_.percent(10)) {
    scene_ = random_.percent(50) ? Scene::kLostWithMemory : Scene::kLateAnswers;
  }
  if (scene_ == Scene::kNone && disk_random_.percent(10)) {
    scene_ = disk_random_.percent(50) ? Scene::kOldDisk : Scene::kSlowRemovals;
  }
  if (scene_ == Scene::kNone && absences.percent(5)) scene_ = Scene::kCutOff;
  for (const SceneSetting& each : scene_settings()) {
    const bool is_drawn = Random(seed_ ^ each.salt).percent(each.percent);
    if (scene_ == Scene::kNone && is_drawn) scene_ = each.scene;
  }
  if (staged != Scene::kNone) scene_ = staged;
}

void World::draw_conditions() {
  Conditions& c = conditions_;
  c.move_percent = move_random_.percent(30) ? move_random_.between(20, 100) : 0;
  // Each class is off in about a third of the seeds, so that the effects of others show by
  // themselves.
  auto sometimes = [this](int64_t value) { return random_.percent(70) ? value : 0; };
  c.delay_us_min = random_.between(50, 2000);
  c.delay_us_spread = random_.percent(50) ? random_.between(100, 50 * kMs) : 500;
  c.wan_delay_us = random_.between(1, 100) * kMs;
  c.reset_per_million = sometimes(random_.between(100, 5000));
  c.partition_percent = sometimes(40);
  c.pause_percent = sometimes(20);
  c.crash_percent = sometimes(30);
  c.clock_percent = sometimes(10);
  c.clog_percent = sometimes(20);
  c.unsafe_crashes = random_.percent(30);
  c.fault_every_us = sometimes(random_.between(300, 4000) * kMs);
  c.op_every_us = random_.between(2 * kMs, 40 * kMs);
  c.load_us = random_.between(10, 30) * kSecond;
  c.lanes = static_cast<int>(random_.between(1, 3));
  c.keys = static_cast<int>(random_.between(2, 40));
  c.hurry = random_.percent(85) ? 10 : 1;
  c.log_bytes_max =
      random_.percent(30) ? static_cast<size_t>(random_.between(500, 5000)) : size_t{1} << 20;
  c.wan_rate = random_.percent(40) ? random_.between(3000, 40'000) : 0;
  c.compresses = random_.percent(70);
  c.awaits_writes = Random(seed_ ^ 0xa3a1).percent(70);
  Random absences(seed_ ^ 0xab5e);
  draw_scene(absences);
  Random histories(seed_ ^ 0x4157);
  c.piece_bytes = static_cast<size_t>(histories.fork().between(100, 2000));
  c.history_bytes = histories.percent(60) ? static_cast<size_t>(histories.between(300, 20'000)) : 0;
  churn_ = scene_ != Scene::kNone;
  if (churn_) return set_scene(scene_, c, random_);
  c.cold_percent = cold_random_.percent(40) ? cold_random_.between(10, 100) : 0;
  c.has_pages = c.cold_percent % 2 == 1;
  Random refusals(seed_ ^ 0x4ef5);
  c.refused_per_thousand =
      refusals.percent(25) ? static_cast<uint64_t>(refusals.between(2, 100)) : 0;
  c.flush_every_us = flush_random_.percent(25) ? flush_random_.between(100, 800) * kMs : 0;
  Random hints(seed_ ^ 0x5e1f);
  c.hint_disk_bytes = hints.percent(50) ? static_cast<size_t>(hints.between(1000, 30'000)) : 0;
  c.queues_writes = Random(seed_ ^ 0x9e0e).percent(20);
  Random wishes(seed_ ^ 0x3154);
  c.wish_percent = wishes.percent(20) ? wishes.between(10, 40) : 0;
  c.absence_us = absences.percent(20) ? absences.between(1500, 6000) * kMs : 0;
  c.short_turns_percent = turn_random_.percent(25) ? turn_random_.between(1, 50) : 0;
  c.has_disks = disk_random_.percent(40);
  c.sync_every_us = disk_random_.percent(40) ? 0 : disk_random_.between(100, 5000) * kMs;
  c.syncs_known = disk_random_.percent(60);
  c.awaits_syncs = c.has_disks && c.sync_every_us == 0;
  c.pops_wait = Random(seed_ ^ 0xb149).percent(20);
  c.runs_scripts = Random(seed_ ^ 0x5c30).percent(20);
  c.moves_members = Random(seed_ ^ 0x30fe).percent(15);
  c.has_streams = Random(seed_ ^ 0x57eb).percent(20);
  c.starts_off_time = Random(seed_ ^ 0x0ff7).percent(15);
  c.freezes_clocks = Random(seed_ ^ 0x1cf2).percent(15);
  c.has_ragged_cuts = Random(seed_ ^ 0x2aa2).percent(20);
  c.uses_primaries = Random(seed_ ^ 0x9454).percent(20);
  c.primary_rack = c.uses_primaries ? Random(seed_ ^ 0xf125).below(4) : 0;
  churn_ = random_.percent(50);
  if (churn_) draw_churn();
  draw_long_cut();
}

void World::draw_churn() {
  Conditions& c = conditions_;
  c.keys = static_cast<int>(random_.between(1, 4));
  c.hurry = 10;
  c.op_every_us = random_.between(2, 10) * kMs;
  c.fault_every_us = random_.between(200, 1500) * kMs;
  c.partition_percent = random_.between(20, 50);
  c.pause_percent = random_.between(0, 30);
  c.crash_percent = random_.between(0, 40);
  c.clog_percent = random_.between(0, 60);
  c.load_us = random_.between(10, 25) * kSecond;
  if (random_.percent(50)) c.burst_us = random_.between(1000, 4000) * kMs;
}

// Clients and other faults slow down, so that they last for the whole cut.
void World::draw_long_cut() {
  Random random(seed_ ^ 0x1096);
  if (!random.percent(3)) return;
  Conditions& c = conditions_;
  c.long_cut_us = random.between(20, random.percent(50) ? 100 : 600) * kSecond;
  const int64_t times = 1 + c.long_cut_us / c.load_us;
  c.load_us += c.long_cut_us;
  c.op_every_us *= times;
  c.fault_every_us *= times;
  c.flush_every_us *= times;
}

// The other scenes have checks that count on their own faults only.
void World::draw_hunts() {
  Random random(seed_ ^ 0x4a27);
  const bool is_about_logs =
      scene_ == Scene::kLeaders || scene_ == Scene::kAtomic || scene_ == Scene::kRouted;
  const bool takes_any_fault = scene_ == Scene::kNone || scene_ == Scene::kChanges;
  const int64_t percent = is_about_logs ? 70 : takes_any_fault ? 40 : 0;
  // The end of another cut would end a part of the long one.
  if (!random.percent(percent) || conditions_.long_cut_us > 0) return;
  conditions_.hunt_rest_us = random.between(2, 5) * kSecond;
}

void World::build_topology() {
  std::vector<NodeSpec> specs;
  Random shapes(seed_ ^ 0x70c5);
  const int64_t tokens_max = shapes.percent(25) ? 3 : 1;
  // Large rings take most of the time.
  const bool is_large = shapes.percent(4);
  int64_t dcs = churn_ || random_.percent(40) ? 1 : random_.percent(75) ? 2 : random_.between(3, 4);
  const bool may_be_uneven =
      scene_ == Scene::kDisturbedFills || scene_ == Scene::kRot || scene_ == Scene::kHoles;
  const bool may_be_wide = may_be_uneven || scene_ == Scene::kAbsentTotals;
  if (may_be_wide && shapes.percent(25)) dcs = 2;
  if (!conditions_.racks.empty()) dcs = std::ssize(conditions_.racks);
  const int64_t usual_racks = scene_ == Scene::kContention ? shapes.between(2, 5) : 3;
  for (int64_t dc = 0; dc < dcs; ++dc) {
    // A ring with one rack has no replicas, and nothing to agree on.
    int64_t racks = (random_.percent(70) && dcs < 3) || scene_ != Scene::kNone
                        ? usual_racks
                        : random_.between(dcs == 1 ? 2 : 1, 3);
    if (!conditions_.racks.empty()) racks = conditions_.racks[static_cast<size_t>(dc)];
    for (int64_t rack = 0; rack < racks; ++rack) {
      const int64_t nodes_max = dcs == 1 || is_large ? 4 : 2;
      int64_t nodes = churn_ || random_.percent(50) ? 1 : random_.between(1, nodes_max);
      if (scene_ == Scene::kUnevenRacks) nodes = random_.between(rack == 0 ? 1 : 2, 3);
      if (scene_ == Scene::kHandovers && seed_ % 2 == 0) nodes = random_.between(1, 2);
      if (Transfers::are_in(scene_)) nodes = seed_ % 5 == 0 ? random_.between(1, 2) : 2;
      if (scene_ == Scene::kAtomic) nodes = dc == 0 && rack == 0 ? 2 : random_.between(1, 2);
      if (scene_ == Scene::kRouted && seed_ % 4 != 0) nodes = random_.between(1, 2);
      if (has_operators()) nodes = random_.percent(60) ? 1 : 2;
      if (may_be_uneven && dcs == 1) nodes = random_.between(1, 2);
      for (int64_t node = 0; node < nodes; ++node) {
        auto port = static_cast<uint16_t>(1000 + specs.size());
        std::vector<Token> tokens{static_cast<Token>(random_.next())};
        for (int64_t more = shapes.below(tokens_max); more > 0; --more) {
          tokens.push_back(static_cast<Token>(shapes.next()));
        }
        std::ranges::sort(tokens);
        specs.push_back(
            {"dc" + std::to_string(dc), "r" + std::to_string(rack), tokens, "host", port});
      }
    }
  }
  DYNO_CHECK(Topology::make(specs, &topology_).empty());
  processes_.resize(topology_.nodes().size());
  for (Process& process : processes_) process.topology = &topology_;
  if (has_operators()) {
    // Engines and events refer to them.
    constexpr size_t kMembersMax = 48;
    processes_.reserve(kMembersMax);
    epochs_[0] = std::make_shared<const Topology>(topology_);
    for (Process& process : processes_) process.topology = epochs_[0].get();
    conditions_.lanes = std::min(conditions_.lanes, 2);
  }
  conditions_.fails_over = scene_ == Scene::kNone && dcs > 1 && Random(seed_ ^ 0xfa11).percent(50);
  // Large rings have many links as it is.
  if (processes_.size() > 6) conditions_.lanes = 1;
  if (mesh.full_nodes_max == 0) conditions_.lanes = std::max(conditions_.lanes, 2);
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    processes_[node].address = topology_.node(node).address;
  }
  for (Process& process : processes_) {
    process.drift_ppm = random_.between(-200, 200);
    process.wall_offset_ms = random_.between(-40, 40);
  }
}

void World::at(int64_t delay_us, std::function<void()> act) {
  events_.push_back({now_us_ + std::max<int64_t>(delay_us, 0), next_event_++, std::move(act)});
  std::push_heap(events_.begin(), events_.end(), Later());
}

// As at(), but within one life of a process: delayed while it is paused, dropped when it has died.
void World::on(NodeIndex node, int64_t delay_us, std::function<void()> act) {
  uint64_t life = processes_[node].life;
  at(delay_us, [this, node, life, act = std::move(act)]() mutable {
    Process& process = processes_[node];
    // The parts of a process may still ask for a turn while they are destroyed.
    if (process.life != life || !process.up) return;
    if (process.paused) {
      process.backlog.push_back(std::move(act));
    } else {
      act();
    }
  });
}

void World::step() {
  std::pop_heap(events_.begin(), events_.end(), Later());
  Event event = std::move(events_.back());
  events_.pop_back();
  now_us_ = event.at_us;
  event.act();
}

void World::run_until(int64_t until_us) {
  while (!events_.empty() && events_.front().at_us <= until_us && failures_.empty()) step();
  now_us_ = std::max(now_us_, until_us);
}

Now World::now_of(NodeIndex node) const {
  const Process& process = processes_[node];
  int64_t local_us = now_us_ + now_us_ * process.drift_ppm / 1'000'000 + kSecond;
  const int64_t wall_ms = kStartUnixMs + local_us / kMs + process.wall_offset_ms;
  return {local_us, process.frozen_ms.value_or(wall_ms)};
}

void World::trace(uint64_t a, uint64_t b) {
  uint64_t words[4] = {trace_hash_, static_cast<uint64_t>(now_us_), a, b};
  for (uint64_t word : words) {
    trace_hash_ = (trace_hash_ ^ word) * 0x9e3779b97f4a7c15;
    trace_hash_ ^= trace_hash_ >> 29;
  }
}

void World::fail(std::string what, const std::string& key) {
  if (has_lies) return;
  if (failures_.empty()) failed_key_ = key;
  failures_.push_back("at " + std::to_string(now_us_ / kMs) + " ms: " + std::move(what));
}

void World::note(const std::string& key, const std::string& what) {
  if (!verbose_ || !failures_.empty()) return;
  std::string text = std::to_string(now_us_ / kMs) + "." + std::to_string(now_us_ % kMs / 100);
  history_.emplace_back(key, text + " " + what);
}

void World::note_frame(NodeIndex node, const char* verb, std::string_view frames) {
  while (verbose_ && !frames.empty()) {
    std::vector<Delta> deltas;
    if (!read_frame(take_frame(&frames), &deltas).empty()) return;
    for (const Delta& delta : deltas) {
      std::string text = dyno::describe(delta);
      note(is_flush(delta) ? "" : std::string(delta.key),
           "node " + std::to_string(node) + " " + verb + ": " + text);
    }
  }
}

std::string World::history() const {
  const size_t lines_max = followed.empty() ? 400 : SIZE_MAX;
  const std::string& shown = followed.empty() ? failed_key_ : followed;
  std::vector<const std::string*> lines;
  for (const auto& [key, what] : history_) {
    const bool repeats = !lines.empty() && *lines.back() == what;
    if (!repeats && (key.empty() || key == shown)) lines.push_back(&what);
  }
  std::string text;
  for (size_t i = lines.size() - std::min(lines.size(), lines_max); i < lines.size(); ++i) {
    text += *lines[i] + "\n";
  }
  return text;
}

bool World::run() {
  for (NodeIndex node = 0; node < node_count(); ++node) {
    at(random_.percent(70) ? random_.below(50 * kMs) : random_.below(6 * kSecond),
       [this, node] { start(node); });
  }
  at(random_.below(3 * kSecond), [this] {
    loading_ = true;
    next_op();
  });
  look();
  if (transfers_) transfers_->begin();
  if (appends_) appends_->next();
  if (routed_) routed_->begin();
  // Leaves time for all to start; bursts begin at whole multiples of their period.
  at(6 * kSecond, [this] { play_scene(); });
  for (int i = 0; i < 2 && has_operators(); ++i) {
    at(operator_random_.between(1000, 5000) * kMs, [this] { operate(); });
  }
  if (conditions_.flush_every_us > 0) at(3 * kSecond, [this] { next_flush(); });
  if (hunter_) at(3 * kSecond, [this] { hunter_->begin(); });
  if (conditions_.has_disks) copy_disk();
  if (conditions_.long_cut_us > 0) at(6 * kSecond, [this] { make_long_cut(); });
  if (conditions_.fault_every_us > 0) at(3 * kSecond, [this] { next_fault(); });
  run_until(conditions_.load_us);
  loading_ = false;
  heal();
  if (has_lies) {
    run_until(now_us_ + 10 * kSecond);
    return true;
  }
  // Everything must come to rest, and stay so.
  std::string why = "nothing was looked at";
  // A very slow line between data centers takes long to drain.
  bool is_starved = conditions_.wan_rate > 0 && conditions_.wan_rate < 10'000;
  int64_t rest_s = is_starved ? 400 : 90;
  int64_t limit_us = now_us_ + rest_s * kSecond;
  while (failures_.empty() && now_us_ < limit_us && !is_settled(&why)) {
    run_until(now_us_ + 500 * kMs);
  }
  if (failures_.empty() && !is_settled(&why)) {
    fail("not at rest " + std::to_string(rest_s) + " s after the faults: " + why);
  }
  if (failures_.empty()) check_end();
  if (failures_.empty() && transfers_) transfers_->check_end();
  if (failures_.empty() && appends_) appends_->history().check_end();
  if (failures_.empty() && routed_) routed_->check_end();
  for (const Process& process : processes_) collect_probes(process);
  return failures_.empty();
}

std::string World::summary() const {
  std::string text = "seed " + std::to_string(seed_) + ": " + conditions_.describe() + "\n" +
                     topology_.describe(topology_.addresses());
  for (const std::string& failure : failures_) text += failure + "\n";
  return text;
}

std::string World::describe() const {
  std::string text = summary();
  for (NodeIndex node = 0; node < processes_.size() && verbose_; ++node) {
    const Process& process = processes_[node];
    text += "node " + std::to_string(node) + "\n";
    if (process.steward) text += process.steward->describe();
    for (const auto& lane : process.lanes) text += lane->describe();
  }
  return text;
}

}  // namespace dyno::simulator
