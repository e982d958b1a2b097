// SPDX-License-Identifier: Apache-2.0
#include "src/peers/ring_node.h"

#include <sys/random.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <variant>

#include "engine/base/system_clock.h"
#include "engine/script/script_run.h"
#include "engine/types/data_type.h"
#include "engine/types/shared/element_cursor.h"
#include "protocol/check.h"
#include "ring/change/change_text.h"
#include "src/peers/members/catalog_keeper.h"
#include "src/peers/members/epoch_log.h"
#include "src/peers/news/client_news.h"
#include "src/peers/store/node_raft_disk.h"
#include "src/peers/store/steward_store.h"
#include "src/storage/disk_tier.h"
#include "src/storage/log/record_names.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

constexpr int64_t kIncarnationMs = 100;

// See ring/core/incarnation.h. Waits for the end of the current tenth, so that a process started
// right after another was killed never gets the same number.
uint32_t new_incarnation() {
  int64_t now_ms = unix_time_ms();
  int64_t tenths = (now_ms - kStampEpochMs) / kIncarnationMs;
  std::this_thread::sleep_for(std::chrono::milliseconds(kIncarnationMs - now_ms % kIncarnationMs));
  return std::max(static_cast<uint32_t>(tenths), 1U);
}

bool may_leave_dc(const Config::Ring& ring) {
  return ring.failover.load() == RingFailover::kAll;
}

uint64_t draw_anew() {
  uint64_t drawn = 0;
  while (drawn == 0) DYNO_CHECK(::getrandom(&drawn, sizeof drawn, 0) == sizeof drawn);
  return drawn;
}

Identity make_identity(const Config& config, const RingMembership& membership, int lanes) {
  Identity identity;
  identity.cluster = config.ring.cluster.get();
  identity.hash = hash_rule_of(config);
  identity.self = membership.self;
  identity.incarnation = new_incarnation();
  identity.lanes = static_cast<uint16_t>(lanes);
  identity.claim = membership.claim;
  identity.claim.draw = draw_anew();
  identity.keeps_catalog = config.ring.scope == RingScope::kRing;
  return identity;
}

// A type that plugs in brings its version along.
uint16_t version_of_program() {
  uint16_t version = kPeerVersion;
  for (const DataType* type : all_types()) version = std::max(version, type->peer_version);
  return version;
}

uint16_t version_of_data(Replica& replica) {
  uint16_t version = std::max(kPeerVersionOldest, replica.peer_version());
  for (const DataType* type : all_types()) {
    if (replica.has_had(type->type)) version = std::max(version, type->peer_version);
  }
  return version;
}

std::string name_in(const View& view, NodeIndex node) {
  const Topology::Node& place = view.epoch->node(node);
  return place.dc + ":" + place.rack + ":" + (*view.addresses)[node].dialed.front().text();
}

void warn_of_rollback(const Log& log, const std::string& evidence) {
  log.write(LogLevel::kWarning,
            "the data on disk has gone back in time, as after a restore: until this node has "
            "caught up, its vote counts only if all replicas are up",
            {{"evidence", evidence}});
}

// A spare has all that it will get, but needs a data center with keys. A node that has left is to
// get no further clients.
bool has_its_ranges(const Topology& topology, NodeIndex self) {
  const Role role = topology.member(self).role;
  if (role == Role::kSpare) return !topology.dcs()[topology.node(self).dc_index].racks.empty();
  return role == Role::kLeaving || topology.document().runs(self);
}

bool serves_alone(const Topology& topology, NodeIndex self, const View& view) {
  const auto is_down = [&](NodeIndex node) { return view.nodes[node].state == NodeState::kDown; };
  const auto& sharers = topology.node(self).sharers;
  return view.nodes[self].state == NodeState::kNormal && !sharers.empty() &&
         std::ranges::all_of(sharers, is_down);
}

RingTask disk_task(const WarmUp& data, int64_t taken_us) {
  RingTask task{.what = "bootstrap", .phase = "reading its disk", .total = kSlotCount};
  TaskMeter meter;
  meter.measure(0, 0, 0, &task);
  task.done = static_cast<uint64_t>(data.slots_done());
  meter.measure(taken_us, static_cast<uint64_t>(data.keys_read()), 0, &task);
  return task;
}

MeshOptions mesh_options(const Config::Ring& ring) {
  return {static_cast<size_t>(ring.full_mesh_max.load()), ring.link_idle_ms.load() * kMicrosPerMs};
}

// A greeting must not wait for a script, which is unlikely to hold both of these slots.
bool shows_flush(Replica& replica) {
  auto lock = replica.keyspace().slot(0).lock.guard_soon();
  if (!lock) lock = replica.keyspace().slot(kSlotCount - 1).lock.guard_soon();
  return lock && !replica.flushes().flushed().empty();
}

}  // namespace

RingNode::RingNode(RingContext context, RingMembership membership, int lanes)
    : context_(std::move(context)),
      membership_(std::move(membership)),
      identity_(make_identity(context_.config, membership_, lanes)),
      ring_identity_(membership_.self, identity_.claim.draw,
                     [this](const std::string& bytes) {
                       // A failure is that of the disk, which the log reports.
                       Storage* storage = context_.disks.storage();
                       if (storage != nullptr)
                         (void)storage->write_record(record_names::kRing, bytes);
                     }),
      encryption_(context_.certificates, context_.config, membership_.topology.node(self())),
      conflict_log_(context_.log, context_.config.ring.log_conflicts),
      clock_guard_(membership_.self, context_.log),
      logs_(identity_.lanes, context_.config.storage.mode == StorageMode::kDurable),
      own_replica_(context_.disks.replica() != nullptr
                       ? nullptr
                       : std::make_unique<Replica>(
                             context_.executor, membership_.topology.node(self()).rack_number,
                             identity_.incarnation, digest_secret(context_.config))),
      replica_(own_replica_ != nullptr ? *own_replica_ : *context_.disks.replica()),
      origin_(replica_),
      sink_(membership_.topology, membership_.self),
      held_watches_(context_.executor, identity_.claim.draw),
      version_(membership_.self, version_of_program(),
               [this] { return version_of_data(replica_); }),
      loading_(monotonic_us(), /*has_peers=*/membership_.topology.nodes().size() > 1),
      was_being_filled_(kNodesMax) {
  identity_.ring = &ring_identity_;
  ring_identity_.watch_flushes([this] { return shows_flush(replica_); });
  identity_.version = &version_;
  const Topology& topology = membership_.topology;
  const Topology::Node& own = topology.node(self());
  replica_.clock().advance_to(first_stamp_of(unix_time_ms()));
  // A node that founds a ring has threads that use its data.
  context_.keyspace.lock_all();
  if (own_replica_ == nullptr) replica_.take_over(unix_time_ms());
  replica_.set_ranges(topology.flushed_ranges(self()));
  replica_.set_sink(&sink_);
  context_.executor.set_key_locks(&locks_);
  logs_.set_locks(&locks_.table());
  replica_.type_refusal = [this](Type type) {
    return refusal_by_version(data_type(type).peer_version, data_type(type).title);
  };
  replica_.version_refusal = [this](uint16_t version, std::string_view things) {
    return refusal_by_version(version, things);
  };
  static_assert(kNodesMax <= 1 << ElementCursor::kNodeBits);
  ElementCursor::sign_as(self(), identity_.claim.draw);
  replica_.set_conflict_log([this](std::string_view key, Type type, Stamp lost) {
    conflict_log_.write(key, type, lost, unix_time_ms());
  });
  context_.keyspace.unlock_all();
  store_ = std::make_unique<StewardStore>(context_, membership_, replica_, origin_);
  StewardOptions steward;
  steward.lanes = identity_.lanes;
  steward.claim = identity_.claim;
  steward.mesh = mesh_options(context_.config.ring);
  steward.may_leave_dc = may_leave_dc(context_.config.ring);
  steward.is_preferred = context_.config.ring.primary_rack.get() == own.rack;
  steward.levels = &context_.config.ring.levels;
  steward.levels->read.set_configured();
  steward.levels->write.set_configured();
  logged_levels_ = levels();
  const bool has_replicas = topology.dcs()[own.dc_index].racks.size() > 1;
  if (has_replicas && logged_levels_.second == Level::kDcOne) {
    context_.log.write(
        LogLevel::kNotice,
        "at dc_one each rack decides for itself: clients of different racks may hold "
        "one lock, pop one job or draw one number. For locks and queues, set "
        "ring.read_consistency and ring.write_consistency to dc_quorum");
  }
  steward.anti_entropy.wan_bytes_per_second = context_.config.ring.wan_rate.load();
  steward.anti_entropy.move_bytes_per_second = context_.config.ring.move_rate.load();
  steward.consensus.note_rollback = [this](NodeIndex node) {
    warn_of_rollback(context_.log, name_in(*steward_->view(), node) + " remembers a later state");
  };
  steward.settings = [this] { return membership_.settings; };
  const int64_t window_s = context_.config.ring.hint_window_s.load();
  if (window_s != 0) steward.absence.window_us = window_s * 1000 * kMicrosPerMs;
  steward_ = std::make_unique<Steward>(topology, self(), identity_.incarnation, steward,
                                       store_->parts(), logs_);
  for (NodeIndex node = 0; node < membership_.addresses.size(); ++node) {
    if (node != self()) steward_->suggest(node, membership_.addresses[node]);
  }
  view_ = steward_->view();
  draw_cluster_map(*view_);
  find_probes(topology);
  own_keys_.follow(topology, steward_->is_cleaning());
  desk_.publish(steward_->member_facts(), {});
  context_.follow(topology, self());
  client_news_ = std::make_unique<ClientNews>(*this);
  if (identity_.keeps_catalog) keep_catalog();
}

void RingNode::keep_catalog() {
  const auto send = [this](NodeIndex node, std::string message) {
    LaneDriver& lane = lane_of(0);
    lane.run_here([&lane, node, message = std::move(message)] { (void)lane.offer(node, message); });
  };
  catalog_ =
      std::make_unique<CatalogKeeper>(*this, identity_.claim.draw, context_.log, send,
                                      [this](const View& view) { return needs_leaders(view); });
}

RingNode::~RingNode() = default;

LaneOptions RingNode::lane_options(HintDisk& disk, LogDisk* log) const {
  const Config::Ring& ring = context_.config.ring;
  LaneOptions options;
  options.stream.log_bytes_max = static_cast<size_t>(ring.hint_bytes_max.load());
  options.stream.shelf.disk_bytes_max = static_cast<size_t>(ring.hint_disk_bytes_max.load());
  if (context_.config.storage.mode.load() != StorageMode::kOff) options.hint_disk = &disk;
  options.log_disk = log;
  options.mesh = mesh_options(ring);
  options.coordinator.hash = identity_.hash;
  options.coordinator.request_bytes_max = static_cast<size_t>(ring.pending_bytes_max.load());
  options.coordinator.may_leave_dc = may_leave_dc(ring);
  options.coordinator.locks = &locks_.table();
  options.compresses_wan = ring.wan_compression.load();
  int64_t rate = ring.wan_rate.load();
  // Each lane has its share.
  if (rate != 0) options.wan_bytes_per_second = std::max<int64_t>(rate / identity_.lanes, 1);
  return options;
}

void RingNode::begin_with(const Storage::Kept& kept) {
  ring_identity_.begin(kept.ring, kept.flushed_ms, kept.has_data_aside);
  if (kept.is_of_single_node) ring_identity_.note_single_data();
  steward_->expect_readers();
  if (kept.lacks_writes) steward_->await_all_donors();
  if (!kept.has_data) return;
  if (!kept.restore_evidence.empty()) warn_of_rollback(context_.log, kept.restore_evidence);
  if (kept.has_holes) steward_->note_holes();
  steward_->note_early_flush(kept.early_flush);
  steward_->begin(kept.known.complete, kept.known.horizon, kept.known.lineage);
  // Peers may already wait for a welcome, which must tell them to keep their hints.
  deliver(ViewChanged{steward_->view()});
}

void RingNode::open_logs(LogDisk& lane_log) {
  Storage& storage = *context_.disks.storage();
  log_records_ = std::make_unique<NodeRaftDisk>(storage, context_.config.storage, lane_log,
                                                identity_.claim.draw);
  storage.log().put_ahead(logs_);
  steward_->use_disk(*log_records_, storage.take_stored_logs());
}

std::unique_ptr<LaneDriver> RingNode::make_lane(LaneHost& thread, EventLoop& loop) {
  auto number = static_cast<uint16_t>(lanes_.size());
  auto lane = std::make_unique<LaneDriver>(*this, thread, loop, number,
                                           number == 0 ? steward_.get() : nullptr);
  lanes_.push_back(lane.get());
  locks_.add_thread(thread);
  return lane;
}

void RingNode::deliver(const Note& note) {
  if (const auto* seen = std::get_if<PeerSeen>(&note); seen != nullptr && catalog_ != nullptr) {
    catalog_->greeted(seen->node, seen->traits.keeps_catalog);
  }
  if (const auto* changed = std::get_if<ViewChanged>(&note)) {
    note_changes(changed->view);
    for (LaneDriver* lane : lanes_) lane->tell(note);
  } else if (const auto* clean = std::get_if<SlotsClean>(&note)) {
    lane_of(clean->lane).tell(note);
  } else if (const auto* moved = std::get_if<LogsMoved>(&note)) {
    lane_of(moved->lane).tell(note);
  } else if (const auto* ended = std::get_if<EditEnded>(&note)) {
    desk_.close(*ended);
  } else {
    if (const auto* superseded = std::get_if<Superseded>(&note)) note_superseded(*superseded);
    if (const auto* seen = std::get_if<PeerSeen>(&note)) version_.greeted(seen->node, seen->traits);
    lanes_.front()->run_here([this, note] { steward_->handle_note(note); });
  }
}

// Only lane 0's thread makes views.
void RingNode::note_changes(const SharedView& changed) {
  const View& now = *changed;
  SharedView before = view();
  const Topology& topology = *now.epoch;
  if (now.epoch != before->epoch) note_epoch(*before->epoch, topology);
  bool redraws = now.epoch != before->epoch || now.addresses != before->addresses;
  redraws |= log_leaders(context_.log, *before, now, self());
  for (NodeIndex node = 0; node < before->nodes.size(); ++node) {
    const bool is_new = topology.member(node).succeeded != before->epoch->member(node).succeeded;
    if (topology.is_gone(node) || is_new) continue;
    const PeerAddress& address = (*now.addresses)[node].dialed.front();
    const PeerAddress& old_address = (*before->addresses)[node].dialed.front();
    if (address != old_address) {
      context_.log.write(LogLevel::kNotice, "a node has another address",
                         {{"node", name_in(now, node)}, {"before", old_address.text()}});
    }
    if (now.nodes[node].cannot_reach && !before->nodes[node].cannot_reach) {
      context_.log.write(
          LogLevel::kWarning,
          "a node does not reach this one: look at peer.listen, and what is between",
          {{"node", name_in(now, node)}, {"listen", context_.config.peer.listen.get()}});
    }
    if (now.nodes[node].is_given_up && !before->nodes[node].is_given_up) {
      context_.log.write(LogLevel::kWarning,
                         "a node is given up: it will copy all data if it comes back",
                         {{"node", name_in(now, node)}});
    }
    redraws |= now.nodes[node].primary_rank != before->nodes[node].primary_rank;
    NodeState old_state = before->nodes[node].state;
    NodeState state = now.nodes[node].state;
    if (state == old_state) continue;
    redraws = true;
    if (state != NodeState::kDown) was_being_filled_[node].store(now.nodes[node].is_being_filled());
    if (node == self() && old_state == NodeState::kLeaving) refused_.store(false);
    context_.log.write(LogLevel::kNotice, "a node has changed its state",
                       {{"node", name_in(now, node)},
                        {"from", std::string(node_state_name(old_state))},
                        {"to", std::string(node_state_name(state))}});
  }
  if (before->nodes[self()].state == NodeState::kLoading && serves_alone(topology, self(), now)) {
    context_.log.write(LogLevel::kWarning,
                       "no other replica answers: this node serves what it has until one does");
  }
  const bool has_primaries = rule_of(now, /*write=*/true).place == LevelRule::Place::kPrimary;
  if (has_primaries && now.is_primary_of_own != before->is_primary_of_own) {
    context_.log.write(LogLevel::kNotice,
                       now.is_primary_of_own
                           ? "this node is the primary of its keys"
                           : "this node is no longer the primary of all its keys");
  }
  if (now.is_superseded && !before->is_superseded && !topology.is_gone(self())) {
    context_.log.write(LogLevel::kWarning,
                       "another process has the place of this node; this one serves no more: end "
                       "it");
  }
  if (now.has_wrong_list && !before->has_wrong_list) {
    context_.fail(
        "the nodes that have the data list other racks or tokens. Correct ring.seeds, ring.dc, "
        "ring.rack or ring.tokens, and restart no other node with this list: data would be lost. "
        "New nodes start with ring.join. If they call this a node of another ring, start it on an "
        "empty storage.path; or once with storage.salvage, to bring in its data and its flushes",
        kExitBadConfig);
  }
  if (now.would_flush_others && !before->would_flush_others) {
    context_.fail(Storage::kWouldFlush, 1);
  }
  if (redraws) {
    draw_cluster_map(now);
    store_->keep_addresses(now);
    desk_.publish(steward_->member_facts(), steward_->change_summary());
  }
  // The steward's own view may be newer: several notes may arrive at once, and each must be
  // compared with the one before it.
  std::lock_guard lock(mutex_);
  view_ = changed;
}

void RingNode::note_epoch(const Topology& before, const Topology& now) {
  log_epoch(context_.log, before, now, self());
  sink_.follow(now);
  find_probes(now);
  own_keys_.follow(now, steward_->is_cleaning());
  context_.follow(now, self());
  if (now.is_gone(self())) context_.fail(kWasRemoved, kExitBadConfig);
}

void RingNode::find_probes(const Topology& topology) {
  // Only this thread changes them.
  std::vector<std::string> probes = probes_;
  probes.resize(topology.nodes().size(), "probe0");
  for (NodeIndex node = 0; node < probes.size(); ++node) {
    if (topology.node(node).ranges.empty()) continue;
    for (uint64_t i = 0; !topology.owns(node, context_.keyspace.hash(probes[node]).token); ++i) {
      probes[node] = "probe" + std::to_string(i);
    }
  }
  const std::lock_guard lock(mutex_);
  probes_ = std::move(probes);
}

std::string RingNode::probe_of(NodeIndex node) const {
  const std::lock_guard lock(mutex_);
  return probes_[node];
}

void RingNode::submit(MemberEdit edit, std::function<void(std::string refusal)> done) {
  lanes_.front()->run_here([this, ticket = desk_.open(std::move(done)), edit = std::move(edit)] {
    steward_->submit(ring_now(), ticket, edit);
  });
}

void RingNode::draw_cluster_map(const View& view) {
  if (!context_.config.ring.redis_cluster) return;
  auto map = std::make_shared<ClusterMap>(
      ClusterMap::of_ring(*view.epoch, identity_, view, rule_of(view, /*write=*/true)));
  const std::shared_ptr<const ClusterMap> former = cluster_map();
  if (former != nullptr) {
    const bool has_same = former->all_but(former->self()) == map->all_but(map->self());
    map->since_us = has_same ? former->since_us : monotonic_us();
  }
  context_.keyspace.hide(map->hidden());
  std::lock_guard lock(mutex_);
  cluster_map_ = std::move(map);
}

std::shared_ptr<const ClusterMap> RingNode::cluster_map() const {
  std::lock_guard lock(mutex_);
  return cluster_map_;
}

void RingNode::note_superseded(const Superseded& note) {
  if (refused_.exchange(true)) return;
  context_.log.write(
      LogLevel::kWarning,
      note.for_good ? "a younger process has taken the place of this node"
                    : "another process has the place of this node, and serves; unless that one "
                      "ends soon, this one gives up",
      {{"refused_by", name_in(*view(), note.by)}});
}

SharedView RingNode::view() const {
  std::lock_guard lock(mutex_);
  return view_;
}

std::string RingNode::refusal_by_version(uint16_t needed, std::string_view things) const {
  const SharedView now = view();
  return version_.refusal(needed, things, *now->epoch, *now);
}

bool RingNode::has_versions() const {
  return !topology()->is_single_replica() && !store_->adoption().is_pending();
}

void RingNode::stop() {
  resolver_.stop();
  store_->adoption().stop();
}

void RingNode::repair() {
  ++ordered_repairs_;
  lanes_.front()->run_here([this] {
    steward_->repair();
    publish_steward();
    --ordered_repairs_;
  });
}

void RingNode::wish(NodeState state) {
  lanes_.front()->run_here([this, state] {
    if (!is_draining_.load() || state == NodeState::kLeaving) steward_->wish(state);
  });
}

void RingNode::refuse_writes(Refusal reason, bool refuses) {
  lanes_.front()->run_here([this, reason, refuses] {
    refusals_[static_cast<size_t>(reason)] = refuses;
    steward_->refuse_writes(refusals_.any());
  });
  if (!refuses || reason == Refusal::kStall) return;
  // Hints only save a repair, and may be what fills the disk.
  for (LaneDriver* lane : lanes_) lane->drop_hints_on_disk();
}

void RingNode::forget(NodeIndex node) {
  lanes_.front()->run_here([this, node] { steward_->forget(node); });
}

NodeIndex RingNode::replica_being_filled() const {
  const SharedView seen = view();
  if (seen->nodes[self()].is_being_filled()) return kNoNode;
  for (NodeIndex node : seen->epoch->node(self()).sharers) {
    if (seen->nodes[node].is_being_filled()) return node;
  }
  return kNoNode;
}

ShutdownHold::Facts RingNode::needs_of_replicas(std::string* name) const {
  const SharedView seen = view();
  ShutdownHold::Facts facts;
  if (seen->nodes[self()].is_being_filled()) return facts;
  const LaneFigures sum = figures();
  facts.answers = answers_to_filled_.load();
  for (NodeIndex node : seen->epoch->node(self()).sharers) {
    const LaneFigures::Peer& peer = sum.peers[node];
    facts.has_absent |= !peer.linked || seen->nodes[node].state == NodeState::kDown;
    if (!was_being_filled_[node].load() || !peer.linked) continue;
    facts.is_needed = true;
    facts.hint_bytes += peer.unacked_bytes + peer.disk_bytes;
    *name = name_in(*seen, node);
  }
  return facts;
}

void RingNode::drain(bool hurries) {
  is_draining_.store(true);
  if (!topology()->is_single_replica()) hand_over_writes(hurries);
  constexpr int kLooks = 400;
  constexpr auto kLook = std::chrono::milliseconds(5);
  // A forwarded pop has taken its element, whether or not its reply reaches the client.
  for (int i = 0; i < kLooks && !std::ranges::all_of(lanes_, &LaneDriver::has_closed); ++i) {
    for (LaneDriver* lane : lanes_) lane->close();
    if (i == 0) wish(NodeState::kLeaving);
    std::this_thread::sleep_for(kLook);
  }
  // Without a farewell, the other nodes close their subscribers. A client that does not read its
  // replies is no reason for that.
  const auto has_published_all = [this] {
    const LaneFigures sum = figures();
    return (std::ranges::all_of(lanes_, &LaneDriver::has_closed) ||
            sum.unanswered + sum.long_commands == 0) &&
           logs_.intents().empty() && logs_.messages().is_settled();
  };
  PublicationSender& publications = client_news_->publications();
  bool has_begun = false;
  for (int i = 0; i < kLooks && !publications.has_said_farewell(); ++i) {
    if (!has_begun && has_published_all()) {
      has_begun = true;
      publications.say_farewell();
    }
    if (!has_begun && i > kLooks / 10) return;
    std::this_thread::sleep_for(kLook);
  }
}

bool RingNode::shares_catalog(NodeIndex node) const {
  return catalog_ != nullptr && catalog_->is_shared_by(node);
}

void RingNode::hand_over_writes(bool hurries) {
  constexpr int kLooks = 20;
  constexpr int kScriptLooks = 20;  // A forwarded group of short scripts ends by itself.
  constexpr int kCommandLooks = 60;
  // Longer than the age of the figures.
  constexpr auto kLook = std::chrono::milliseconds(150);
  wish(NodeState::kLeaving);
  std::this_thread::sleep_for(kLook);
  // Other nodes get the writes of a command or group when it has ended. Scripts soon have to.
  const SharedTopology topology = this->topology();
  LaneFigures sum = figures();
  const auto is_busy = [&] {
    return sum.long_commands + sum.parked_runs + locks_.table().counts().holders != 0;
  };
  for (int i = 0; i < kCommandLooks && is_busy(); ++i) {
    if (i == kScriptLooks && sum.long_commands != 0) ScriptRun::end_all();
    std::this_thread::sleep_for(kLook);
    sum = figures();
  }
  for (int i = 0; i < kLooks && view()->leaders->has_transferees; ++i)
    std::this_thread::sleep_for(kLook);
  const auto has_all = [&](NodeIndex node) {
    const LaneFigures::Peer& peer = sum.peers[node];
    // A peer acknowledges nothing in dirty slots until it has pulled them from here.
    return !peer.linked || (peer.unacked_writes == 0 && peer.dirty_slots == 0) ||
           (hurries && was_being_filled_[node].load());
  };
  for (int i = 0; i < kLooks; ++i) {
    if (std::ranges::all_of(topology->node(self()).sharers, has_all)) break;
    std::this_thread::sleep_for(kLook);
    sum = figures();
  }
  if (const NodeIndex node = replica_being_filled(); node != kNoNode) {
    context_.log.write(LogLevel::kWarning, "a node is still copying data, and may need this one's",
                       {{"node", name_in(*view(), node)}});
  }
  for (NodeIndex node = 0; node < sum.peers.size(); ++node) {
    const LaneFigures::Peer& peer = sum.peers[node];
    if (peer.unacked_writes == 0 && peer.dirty_slots == 0) continue;
    context_.log.write(LogLevel::kWarning, "a node has not acknowledged all writes of this one",
                       {{"node", name_in(*view(), node)},
                        {"writes", std::to_string(peer.unacked_writes)},
                        {"slots", std::to_string(peer.dirty_slots)}});
  }
}

std::pair<Level, Level> RingNode::levels() const {
  const SharedLevels& levels = context_.config.ring.levels;
  return {levels.read.get(), levels.write.get()};
}

LevelRule RingNode::rule_of(const View& view, bool write) const {
  const Config::Ring& ring = context_.config.ring;
  const LevelRules rules(*view.epoch, view.epoch->serving_dc(self()), may_leave_dc(ring));
  const SharedLevel& level = write ? ring.levels.write : ring.levels.read;
  return rules.of(level.is_chosen() ? level.get() : rules.by_default());
}

bool RingNode::needs_leaders(const View& view) const {
  return rule_of(view, /*write=*/false).has_leader() || rule_of(view, /*write=*/true).has_leader();
}

std::vector<GroupReport> RingNode::groups(const View& view) const {
  return report_groups(view, view.epoch->serving_dc(self()), needs_leaders(view));
}

// Not all groups: if one has lost its majority, the other nodes still serve most keys.
bool RingNode::has_leaders(const View& view) const {
  if (!needs_leaders(view)) return true;
  if (!view.leaders->has_been_sound) return false;
  const Leaders& leaders = *view.leaders;
  const bool is_spare = view.epoch->node(self()).ranges.empty();
  for (size_t i = 0; i < leaders.by_group.size(); ++i) {
    const Group& group = leaders.groups->all()[i];
    const bool counts = is_spare ? group.dc == view.epoch->serving_dc(self()) : group.has(self());
    if (counts && !leaders.by_group[i].is_in_service) return false;
  }
  return true;
}

void RingNode::look_at_levels() {
  const auto now = levels();
  if (std::exchange(logged_levels_, now) != now) {
    context_.log.write(LogLevel::kNotice, "the ring has other consistency levels",
                       {{"read", std::string(level_name(now.first))},
                        {"write", std::string(level_name(now.second))}});
    draw_cluster_map(*view());
  }
}

bool RingNode::is_ready() const {
  const SharedView seen = view();
  return seen->nodes[self()].may_read() && has_its_ranges(*seen->epoch, self()) &&
         has_leaders(*seen) && loading_.is_ready(monotonic_us()) && !awaits_indexes_.load();
}

bool RingNode::awaits_only_absent_nodes() const {
  const SharedView seen = view();
  const Topology& topology = *seen->epoch;
  const auto is_absent = [&](NodeIndex node) {
    return topology.same_dc(node, self()) && seen->nodes[node].state == NodeState::kDown;
  };
  return seen->nodes[self()].may_read() && has_its_ranges(topology, self()) &&
         loading_.is_ready(monotonic_us()) && !awaits_indexes_.load() &&
         std::ranges::any_of(topology.node(self()).sharers, is_absent);
}

std::string RingNode::standing() const {
  const SharedView seen = view();
  std::string state(node_state_name(seen->nodes[self()].state));
  if (has_its_ranges(*seen->epoch, self())) {
    if (seen->nodes[self()].may_read() && awaits_indexes_.load()) {
      return state + ", loads its indexes";
    }
    const bool lacks_leader = seen->nodes[self()].may_read() && !has_leaders(*seen);
    return lacks_leader ? state + ", has no leader: too few racks answer" : state;
  }
  return state + (seen->epoch->member(self()).role == Role::kLeft ? ", has left the ring"
                                                                  : ", has no ranges yet");
}

bool RingNode::is_loading() const {
  return loading_.is_on(monotonic_us());
}

void RingNode::publish_steward() {
  held_watches_.look(monotonic_us() / kMicrosPerMs);
  if (catalog_ != nullptr) catalog_->look();
  figure_exchange_.look();
  client_news_->look();
  look_at_levels();
  clock_guard_.look(*steward_->view());
  const View::NodeView own = steward_->view()->nodes[self()];
  may_write_.store(own.may_write());
  loading_.look(monotonic_us(), own, steward_->anti_entropy().slots_left());
  const bool are_behind = are_indexes_behind_.load();
  awaits_indexes_.store(are_behind && (awaits_indexes_.load() || is_loading()));
  steward_->note_indexes(are_behind, awaits_indexes_.load());
  steward_->set_move_rate(context_.config.ring.move_rate.load());
  desk_.publish(steward_->member_facts(), steward_->change_summary());
  const Topology::Node& place = steward_->topology().node(self());
  uint64_t answers = 0;
  for (NodeIndex node : place.sharers) {
    if (!was_being_filled_[node].load()) continue;
    answers += steward_->anti_entropy().responder().answers_to(node);
  }
  answers_to_filled_.store(answers);
  if (uint64_t drops = steward_->drops(); drops_.exchange(drops) != drops) {
    context_.log.write(LogLevel::kWarning,
                       "the data of this node was older than what the others have forgotten: "
                       "it is filled anew");
  }
  marks_ahead_.store(steward_->frontier().marks_ahead());
  std::string text = steward_->describe();
  std::vector<RingTask> tasks;
  own_keys_.follow(*topology(), steward_->is_cleaning());
  change_tasks_.look(monotonic_us(), steward_->topology(),
                     {steward_->change_summary(), steward_->member_facts().is_up,
                      steward_->is_cleaning(), steward_->copied()},
                     &tasks);
  if (auto task = pull_tasks_.look(monotonic_us(), *steward_, place)) {
    tasks.push_back(std::move(*task));
  }
  std::lock_guard lock(mutex_);
  steward_text_ = std::move(text);
  tasks_ = std::move(tasks);
  repairs_ = steward_->anti_entropy().counts();
}

AntiEntropyCounts RingNode::repairs() const {
  std::lock_guard lock(mutex_);
  return repairs_;
}

std::vector<RingTask> RingNode::tasks() const {
  // The steward sleeps until the disk is read.
  if (context_.disks.is_reading()) {
    return {disk_task(context_.disks.storage()->warm_up(), monotonic_us() - loading_.began_us())};
  }
  const bool is_ordered = ordered_repairs_.load() != 0;
  std::lock_guard lock(mutex_);
  if (steward_text_.empty()) return {{.what = "bootstrap", .phase = "starting"}};
  if (is_ordered && tasks_.empty()) return {{.what = "repair", .phase = "starting"}};
  return tasks_;
}

std::string RingNode::describe_steward() const {
  const bool is_ordered = ordered_repairs_.load() != 0;
  std::lock_guard lock(mutex_);
  return is_ordered ? steward_text_ + "about to pull from all\n" : steward_text_;
}

Stamp RingNode::horizon() const {
  Stamp least = UINT64_MAX;
  for (const LaneDriver* lane : lanes_) least = std::min(least, lane->horizon());
  return least;
}

LaneFigures RingNode::figures() const {
  SharedView seen = view();
  LaneFigures sum;
  sum.peers.resize(seen->nodes.size());
  for (const LaneDriver* lane : lanes_) {
    LaneFigures each = lane->figures();
    sum.counts.forwarded += each.counts.forwarded;
    sum.counts.batches += each.counts.batches;
    sum.counts.failed_over += each.counts.failed_over;
    sum.counts.queued += each.counts.queued;
    sum.counts.compared += each.counts.compared;
    sum.counts.states_merged += each.counts.states_merged;
    sum.counts.parts_merged += each.counts.parts_merged;
    sum.counts.awaited += each.counts.awaited;
    sum.counts.left_lacking += each.counts.left_lacking;
    sum.counts.declined += each.counts.declined;
    sum.counts.refused += each.counts.refused;
    sum.counts.unknown += each.counts.unknown;
    sum.gateways.frames += each.gateways.frames;
    sum.gateways.copies += each.gateways.copies;
    sum.gateways.left += each.gateways.left;
    sum.wan.bytes += each.wan.bytes;
    sum.wan.bytes_whole += each.wan.bytes_whole;
    sum.wan.waits += each.wan.waits;
    sum.request_times.add(each.request_times);
    sum.hint_bytes += each.hint_bytes;
    sum.unanswered += each.unanswered;
    sum.pending_bytes += each.pending_bytes;
    sum.closed_links += each.closed_links;
    sum.refused_frames += each.refused_frames;
    sum.own_refused_frames += each.own_refused_frames;
    sum.long_commands += each.long_commands;
    sum.blocked_runs += each.blocked_runs;
    sum.parked_runs += each.parked_runs;
    sum.held_messages += each.held_messages;
    sum.forwards += each.forwards;
    sum.held_bytes += each.held_bytes;
    each.peers.resize(sum.peers.size());  // The lane may have another epoch.
    for (size_t i = 0; i < each.peers.size(); ++i) {
      sum.peers[i].unacked_writes += each.peers[i].unacked_writes;
      sum.peers[i].unacked_bytes += each.peers[i].unacked_bytes;
      sum.peers[i].disk_bytes += each.peers[i].disk_bytes;
      // A slot may be dirty in several lanes.
      sum.peers[i].dirty_slots =
          std::min<size_t>(sum.peers[i].dirty_slots + each.peers[i].dirty_slots, kSlotCount);
      bool is_least = lane == lanes_.front() || each.peers[i].applied < sum.peers[i].applied;
      if (is_least) sum.peers[i].applied = each.peers[i].applied;
      bool is_there = i != self() && seen->nodes[i].state != NodeState::kDown;
      if (is_there && !each.peers[i].linked) ++sum.missing_links;
      sum.peers[i].linked = sum.peers[i].linked || each.peers[i].linked;
    }
  }
  return sum;
}

RackSet RingNode::racks_with(Stamp stamp) const {
  for (LaneDriver* lane : lanes_) lane->watch_figures();
  const SharedTopology topology = this->topology();
  LaneFigures sum = figures();
  RackSet racks;
  for (const Topology::Rack& rack : topology->racks()) racks.insert(rack.number);
  for (NodeIndex node : topology->node(self()).sharers) {
    // A node that still copies its ranges counts for no rack yet.
    if (!topology->vote_together(self(), node)) continue;
    if (sum.peers[node].applied < stamp) racks.erase(topology->node(node).rack_number);
  }
  return racks;
}

std::vector<PeerAddress> RingNode::addresses() const {
  return addresses_in(*view());
}

std::vector<PeerAddress> addresses_in(const View& view) {
  std::vector<PeerAddress> addresses;
  for (const NodeAddresses& each : *view.addresses) addresses.push_back(each.dialed.front());
  return addresses;
}

std::vector<std::string> warnings_about(const View::NodeView& node) {
  std::vector<std::string> warnings;
  if (std::abs(node.clock_offset_ms) > FailureDetector::kOffsetWarnMs) {
    warnings.push_back("clock off by " + std::to_string(node.clock_offset_ms) + " ms");
  }
  if (node.is_given_up) warnings.emplace_back("given up");
  if (node.cannot_reach) warnings.emplace_back("does not reach this node");
  return warnings;
}

std::vector<NodeStatus> RingNode::statuses(const View& view) const {
  const std::vector<HeldWrites> backlogs = figure_exchange_.backlogs(view);
  std::vector<NodeStatus> statuses;
  for (NodeIndex node = 0; node < view.nodes.size(); ++node) {
    NodeStatus status{node_state_name(view.nodes[node].state), "",
                      warnings_about(view.nodes[node])};
    const HeldWrites& lacks = backlogs[node];
    status.note = lacks.slots > 0 ? "behind by " + std::to_string(lacks.slots) + " slots"
                                  : "behind by " + std::to_string(lacks.writes) + " writes, " +
                                        std::to_string(lacks.bytes) + " bytes";
    if (node == self()) {
      status.note = lacks.slots + lacks.writes == 0 ? "this node" : "this node, " + status.note;
    }
    statuses.push_back(std::move(status));
  }
  add_member_remarks(*view.epoch, self(), addresses_in(view), statuses);
  add_group_remarks(groups(view), unix_time_ms(), statuses);
  return statuses;
}

}  // namespace dyno
