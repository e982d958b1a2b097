// SPDX-License-Identifier: Apache-2.0
//
// A whole ring in one thread, in virtual time: the production state machines of ring/ and an engine
// for each process, on simulated clocks and links, under faults and load, all derived from one
// seed. Two runs of a seed are equal to the last byte, as the hash of the trace shows.
//
// Only one world may exist at a time, because engines share their counts of keys.
//
//   world.cc     time and chance, and a run from its start to its end
//   processes.cc what nodes do, and their disks
//   network.cc   links between nodes
//   faults.cc    random faults
//   hunter.cc    faults that wait for a step of the protocol
//   partitions.cc    their shapes and lengths
//   scenes.cc    faults that must coincide
//   workload.cc  clients
//   leaders.cc   their writes and replies, until these are committed
//   waits.cc     pops that block
//   flushes.cc   flushes, with keys and checks of their own
//   fills.cc     one rack fills all others, with checks of its own
//   rot.cc       values that a disk does not give back
//   holes.cc     disks that were salvaged
//   partings.cc  a data center that is given up
//   orphans.cc   stale nodes that are left alone
//   handovers.cc primaries that change in order
//   appends.cc, transfers.cc    transactions over several owners, with checks of their own
//   routed_clients.cc, routed_node.cc    connections that go through src/routing
//   operators.cc nodes, racks and data centers that join and leave
//   lies.cc      hostile messages
//   promises.cc  which losses excuse what
//   histories.cc linearizability
//   checks.cc, checks_end.cc    what must hold, always and at the end
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "ring/core/topology.h"
#include "ring/lane.h"
#include "ring/steward.h"
#include "tests/simulator/appends.h"
#include "tests/simulator/conditions.h"
#include "tests/simulator/disk.h"
#include "tests/simulator/hunter.h"
#include "tests/simulator/ledger.h"
#include "tests/simulator/losses.h"
#include "tests/simulator/node_engine.h"
#include "tests/simulator/probes.h"
#include "tests/simulator/random.h"
#include "tests/simulator/routed_clients.h"
#include "tests/simulator/transfers.h"
#include "tests/support/model_hint_disk.h"

namespace dyno::simulator {

class World {
 public:
  // Changes what the seed has drawn.
  using Simplify = void (*)(Conditions&);

  explicit World(uint64_t seed, bool verbose = false, std::span<const Simplify> simplify = {});
  ~World();

  // Plants a mistake in the engines of all further worlds; null: none.
  static void plant(bool PlantedFaults::*fault) { engine_fault = fault; }
  // Sets the scene of all further worlds; kNone: each draws its own.
  static void stage(Scene scene) { staged = scene; }
  // Of the keys of all further worlds, so many are written at quorum levels; in some scenes, all.
  static constexpr uint64_t kUsualLedPercent = 60;
  static void lead(uint64_t percent) { led_percent = percent; }
  // In all further worlds nodes are lied to, and nothing is checked but that they survive it.
  static void lie() { has_lies = true; }
  // In all further worlds, history() is that of this key, and is not cut short.
  static void follow(std::string key) { followed = std::move(key); }
  // All further worlds have the sparse links of a large ring, and several lanes.
  static void thin_out() { mesh = {.full_nodes_max = 0, .idle_us = 300 * kMs}; }

  // True when all checks passed; failures() says which did not.
  bool run();
  [[nodiscard]] const std::vector<std::string>& failures() const { return failures_; }
  [[nodiscard]] uint64_t trace_hash() const { return trace_hash_; }
  // How often each fault was made and each rare path was reached.
  [[nodiscard]] const ProbeCounts& probes() const { return probes_; }
  // The conditions, the topology and the failures.
  [[nodiscard]] std::string summary() const;
  // The same; a verbose world adds the state of its nodes.
  [[nodiscard]] std::string describe() const;
  // The last events before the first failure: faults, and everything about its key. Only a verbose
  // world records them.
  [[nodiscard]] std::string history() const;

 private:
  friend class Appends;
  friend class Hunter;
  friend class ListHistory;
  friend class LockHosts;
  friend class RoutedClients;
  friend class RoutedNode;
  friend class Transfers;
  friend class WholeCommands;

  struct Event {
    int64_t at_us;
    uint64_t number;
    std::function<void()> act;
  };
  struct Later {
    bool operator()(const Event& a, const Event& b) const {
      return a.at_us != b.at_us ? a.at_us > b.at_us : a.number > b.number;
    }
  };
  // A pop that waits for an element.
  struct Wait {
    uint16_t lane = 0;
    std::optional<uint64_t> run = {};  // None: the plan was local.
    LinkId link = 0;                   // On which it came; 0: it is of this node's clients.
    std::shared_ptr<Waiter> waiter = {};
  };
  // A write that a leader has made. It counts as made once it is committed.
  struct Uncommitted {
    WrittenFrame frame;
    SharedLeaderState leader_state;
    uint64_t index = 0;
  };
  // The reply of a command that a leader has run inline.
  struct HeldReply {
    uint64_t op = 0;
    uint16_t lane = 0;
    CommitWait commit_wait;
    std::string reply;
  };
  struct Process {
    [[nodiscard]] bool is_harmed() const { return !lost.empty() || is_passed_over; }

    bool up = false;
    bool paused = false;
    bool has_ended = false;  // For good: the node has left, or is to be removed.
    int64_t started_us = 0;
    // See promises.cc.
    bool has_just_crashed = false;
    RangeSet lost;                         // Tokens whose data it has lost, until it has recovered.
    bool is_passed_over = false;           // It was given up or has dropped its data, likewise.
    std::map<uint32_t, LogPosition> kept;  // By incarnation: what the disk has of that process.
    // As the hunter has last seen it.
    bool was_caught_up = true;
    uint64_t proposals = 0;
    SharedLeaderStates served;
    uint64_t life = 0;  // Counts starts and crashes; events meant for another life are dropped.
    uint32_t incarnation = 0;
    bool has_published = false;          // With the data that it has now.
    PeerAddress address;                 // The lists of other nodes always have the first one.
    const Topology* topology = nullptr;  // According to its own list of nodes.
    int64_t wall_offset_ms = 0;
    std::optional<int64_t> frozen_ms;  // What the wall clock shows while it stands still.
    int64_t drift_ppm = 0;
    Disk disk;      // Survives crashes, except for what they damage.
    Disk left_out;  // See World::leave_disks_out().
    Disk copy;      // An older copy of the disk.
    ModelHintDisk hints;
    std::unique_ptr<NodeEngine> engine;
    std::vector<std::unique_ptr<ToldStore>> stores;  // The steward's, then those of the lanes.
    std::unique_ptr<SharedLogs> logs;
    std::unique_ptr<Steward> steward;
    std::vector<std::unique_ptr<Lane>> lanes;
    std::vector<NodeState> states;                     // Of all nodes, in its latest view.
    std::vector<std::map<NodeIndex, uint64_t>> links;  // By lane: the link it dialed to each node.
    std::vector<int64_t> timer_us;                     // By lane: when its timer is to fire.
    std::vector<std::function<void()>> backlog;        // Events that wait for the end of a pause.
    std::vector<std::function<void()>> parked;         // Commands that wait for their values.
    std::map<uint64_t, Wait> waits;                    // By request.
    std::vector<HeldReply> held;
    uint64_t last_served = 0;    // Of them, if nobody has published its pop yet.
    bool has_next_turn = false;  // A turn that resumes links is scheduled.
  };
  // A flush, or the write of a key that one may remove.
  struct Flushing {
    NodeIndex node = kNoNode;
    uint32_t incarnation = 0;
    Stamp stamp = 0;
    std::string key;
    bool is_increment = false;
    RangeSet owned = {};  // By the node at that time.
    RangeSet held = {};
    int64_t at_us = 0;
    LogPosition position = 0;
  };
  // All racks but one are being filled.
  struct Fill {
    std::vector<NodeIndex> keepers = {};
    int64_t began_us = 0;
    std::map<std::string, std::vector<Write>> kept = {};  // By key.
    bool may_serve_alone = true;  // A node may not have reached its keepers.
  };
  // One direction of a connection.
  struct Pipe {
    int64_t last_us = 0;  // The latest arrival so far: later bytes may not overtake it.
    std::string held;     // Held back by a partition or a clog, until that or the connection ends.
    bool clogged = false;
    std::string arrived;  // Not yet consumed.
    bool open = true;     // The receiver still listens.
  };
  struct Connection {
    NodeIndex from = kNoNode;
    NodeIndex to = kNoNode;
    uint16_t lane = 0;
    int to_lane = -1;  // -1: before its hello.
    uint64_t from_life = 0;
    uint64_t to_life = 0;
    Pipe there;
    Pipe back;
  };

  // Time and processes.
  void draw_scene(Random& absences);
  void draw_conditions();
  void draw_churn();
  void draw_long_cut();
  void draw_hunts();
  void build_topology();
  [[nodiscard]] NodeIndex node_count() const { return static_cast<NodeIndex>(processes_.size()); }
  void at(int64_t delay_us, std::function<void()> act);
  void on(NodeIndex node, int64_t delay_us, std::function<void()> act);
  void step();
  void run_until(int64_t until_us);
  [[nodiscard]] Now now_of(NodeIndex node) const;
  void start(NodeIndex node);
  void make_engine(NodeIndex node);
  void make_machines(NodeIndex node);
  [[nodiscard]] HintDisk* make_hint_disk(NodeIndex node);
  void move(NodeIndex node);
  void crash(NodeIndex node);
  void pause(NodeIndex node, int64_t for_us);
  void write_disk(NodeIndex node);
  void copy_disk();
  void settle(NodeIndex node, uint16_t lane);
  void arm(NodeIndex node, uint16_t lane);
  void route(NodeIndex node, const Note& note);
  void tend(NodeIndex node, const View& view);
  void note_given_up(const View& view);
  void run_command(NodeIndex node, uint16_t lane, const Outbox::Run& run, uint32_t epoch);
  // Returns nothing when values are on disk.
  [[nodiscard]] std::optional<std::string> run_op(NodeIndex node, uint64_t id,
                                                  const std::string& command,
                                                  CommitWait* commit_wait,
                                                  std::vector<Frame>* frames);
  // Enters what a request wrote into the ledger. `before`: its key, if it counts.
  void record(NodeIndex node, const Op& op, const HeldKey& before, std::span<const Frame> frames,
              const SharedLeaderStates& leader_states = nullptr, int64_t run = 0);
  void add_to_ledger(WrittenFrame frame);
  // Values go to disk, and come back.
  void cool(NodeIndex node);
  void fetch(NodeIndex node);
  void disk_moved(NodeIndex node);
  void trace(uint64_t a, uint64_t b);
  template <ProbeName kName>
  void probe(uint64_t count = 1) {
    probes_[named_probe<kName>] += count;
  }
  // Counts a use of the exemption. Always true.
  template <ProbeName kName>
  [[nodiscard]] bool exempt() {
    ++probes_[named_exemption<kName>];
    return true;
  }
  // A probe with a name that is made up on the way.
  void tally(const std::string& name) { ++probes_[name]; }
  void collect_probes(const Process& process);
  void fail(std::string what, const std::string& key = {});
  // Adds to history(); without a key, the event concerns all keys.
  void note(const std::string& key, const std::string& what);
  void note_frame(NodeIndex node, const char* verb, std::string_view frames);

  // Network.
  [[nodiscard]] int64_t delay_between(NodeIndex a, NodeIndex b);
  void dial(NodeIndex node, uint16_t lane, const Outbox::Dial& wanted);
  void send(uint64_t id, bool there, std::string bytes);
  void carry(uint64_t id, bool there, std::string bytes);
  void deliver(uint64_t id, bool there, const std::string& bytes);
  void break_link(uint64_t id);
  void close_end(uint64_t id, bool at_acceptor);
  void hear_close(uint64_t id, bool at_acceptor);
  void set_blocked(NodeIndex a, NodeIndex b, bool blocked);
  // Breaks the connections that `from` has dialed to `to`, and lets it make none for a while.
  void bar(NodeIndex from, NodeIndex to, int64_t for_us);
  void clog(uint64_t id, bool there, int64_t for_us);
  void unclog(uint64_t id, bool there);
  [[nodiscard]] bool is_blocked(NodeIndex a, NodeIndex b) const {
    return blocked_.contains({a, b});
  }

  // Scenes.
  [[nodiscard]] bool is_about_locks() const {
    return scene_ == Scene::kRestarts || scene_ == Scene::kHeldUpLocks;
  }
  void play_scene();
  void lose_with_memory(NodeIndex node, NodeIndex unaware);
  void late_answers(NodeIndex asker, NodeIndex writer);
  void start_on_old_disk(NodeIndex node);
  void interrupt_refill(NodeIndex node);
  void slow_removals(NodeIndex remover, NodeIndex writer);
  void cut_off(NodeIndex node);
  void isolate(NodeIndex node, int64_t for_us);
  void replace_beside_cut_off(NodeIndex node, NodeIndex replaced);
  void survive_alone(NodeIndex node);
  void leave_disks_out(NodeIndex first);
  void bring_disk_back(NodeIndex node, size_t remaining, int64_t left_us);
  void hide_newest_disk(NodeIndex behind, NodeIndex newest);
  void restart_beside_absent(NodeIndex node, NodeIndex absent);
  void restart_after(NodeIndex node, int64_t after_us);
  void restart(NodeIndex node);
  void cross_writes(NodeIndex node, NodeIndex lagging);
  void hold_up(NodeIndex node, NodeIndex unreached);
  void restart_beside_laggards(NodeIndex node);
  void black_out(NodeIndex last);
  void restart_twice(NodeIndex origin);
  void hold_relays(NodeIndex origin);
  void lose_acks(NodeIndex node);
  void hide_end(NodeIndex node, int64_t for_us);
  void slow_aware(NodeIndex node, NodeIndex unaware);
  void slow_way(NodeIndex from, NodeIndex to, int64_t for_us, bool both);

  // Faults.
  void next_fault();
  void raise_firewalls(NodeIndex node);
  void hide_last_totals(NodeIndex node, NodeIndex aware);
  void make_pause();
  void make_crash();
  void crash_one(NodeIndex node);
  void damage_disk(NodeIndex node);
  void lose_power(NodeIndex node);
  void make_clock_fault();
  void freeze_clock(NodeIndex node);
  void set_clock_far_off(NodeIndex node);
  void set_clock(NodeIndex node, int64_t offset_ms);
  void make_clog();
  void make_wish();
  void make_outage();
  void wish(NodeIndex node, NodeState state, int64_t for_us);
  void end_drained(NodeIndex node);
  void slow_refill(NodeIndex node);
  void heal();
  [[nodiscard]] bool is_whole() const;
  // To be called when something happened that may change where requests run.
  void upset();
  // Whether the node sees that it and its replicas in its data center take writes, and is linked to
  // them.
  [[nodiscard]] bool sees_all_well(NodeIndex node) const;
  // The number of the current healthy period, or 0 when anything is amiss in the ring.
  [[nodiscard]] uint64_t health();

  // Promises.
  void assess_crash(NodeIndex node);
  void note_lost(NodeIndex node, const RangeSet& ranges);
  void note_passed_over(NodeIndex node);
  void count_harms();
  void look_at_recovery(NodeIndex node);
  // Quorums keep their promises if the node loses its data now.
  [[nodiscard]] bool may_lose(NodeIndex node) const;
  // See Losses::first().
  [[nodiscard]] const Losses::Loss* loss_of(const std::string& key, std::optional<uint16_t> dc,
                                            int64_t from_us) const;
  // A majority has lost its keys since it began.
  [[nodiscard]] bool is_void(const Op& op) const {
    return loss_of(op.keys.front(), op.dc, op.began_us) != nullptr;
  }
  // What that process has written up to there has survived all restarts since.
  [[nodiscard]] bool is_on_disk(NodeIndex node, uint32_t incarnation, LogPosition position) const;
  // The process that has written it still runs.
  [[nodiscard]] bool is_alive(const WrittenFrame& frame) const;
  [[nodiscard]] bool must_survive(const WrittenFrame& frame) const;
  // See late_from_.
  void note_late(Stamp known_by_all);
  // These count an exemption if they are true: call them only if a check would fail otherwise.
  [[nodiscard]] bool excuses_loss(const WrittenFrame& frame);
  [[nodiscard]] bool excuses_return(const std::string& key);

  // Partitions.
  using Links = std::vector<std::pair<NodeIndex, NodeIndex>>;  // From, to.
  [[nodiscard]] Links links_out_of(const std::function<bool(NodeIndex)>& is_inside) const;
  [[nodiscard]] Links links_across() const;
  [[nodiscard]] Links draw_sides();
  [[nodiscard]] Links draw_partition();
  [[nodiscard]] int64_t draw_cut_us();
  void make_partition();
  void make_long_cut();
  void cut_links(const Links& links, int64_t for_us);

  // Clients.
  void draw_keys();
  [[nodiscard]] Op draw_op();
  void send_home(Op* op);
  [[nodiscard]] Op draw_increments();
  void say(int64_t after_us, NodeIndex node, int lane, const char* verb);
  void use_slot(SlotIndex slot);
  void submit(Op op);
  void next_op();
  void gather_dues(Op* op, uint16_t dc);
  void issue(uint64_t id);
  void route(uint64_t id, uint16_t lane);
  void answered(uint64_t id, Outcome outcome, const std::string& bytes);

  // Leaders.
  // Whether the key's writes are at quorum levels. Otherwise none of them is.
  [[nodiscard]] bool is_led(const std::string& key) const;
  // Its clients write it in one data center only.
  [[nodiscard]] bool has_home(const std::string& key) const;
  // Nothing but its own leaders' commands changes it.
  [[nodiscard]] bool is_linearizable(const Op& op) const {
    return op.is_quorum() && is_led(op.keys.front()) && topology_.dcs().size() == 1 &&
           op.had_replicas;
  }
  void trouble_leader(NodeIndex member);
  void note_committed(std::string_view frames);
  void look_at_commits(NodeIndex node);
  void hold_reply(NodeIndex node, HeldReply held, int64_t for_us);
  void release_replies(NodeIndex node, uint16_t lane);
  [[nodiscard]] bool are_logs_sound() const;

  // Waits.
  void prepare_wait(NodeIndex node, uint64_t id, bool is_quorum, uint64_t request_id = 0);
  // False if the request that has just run does not wait.
  [[nodiscard]] bool begin_wait(NodeIndex node, uint64_t id, Wait wait);
  void leave_later(const Op& op, uint16_t lane);
  void withdraw_run(NodeIndex node, uint16_t lane, uint64_t run);
  void end_wait(NodeIndex node, uint64_t id);
  void answer_wait(NodeIndex node, uint64_t id);
  void publish_pops(NodeIndex node, uint16_t lane);
  void check_waits();

  // Flushes.
  void next_flush();
  void check_flushed();

  // Fills.
  void lose_all_but(RackNumber rack);
  void disturb_fill();
  [[nodiscard]] bool is_long_whole() const;
  void check_filled();

  // Rot.
  void play_rot(NodeIndex other);
  void rot_values();
  void read_rotten();
  [[nodiscard]] bool has_rotten() const;

  // Holes.
  void play_holes(NodeIndex behind);
  void salvage_disks();

  // Partings.
  void play_parting(NodeIndex node);
  void part(NodeIndex a, NodeIndex b, int64_t cut_us, int64_t return_us);
  void disturb_parting(uint16_t dc);

  // Orphans.
  [[nodiscard]] bool is_orphan(NodeIndex node) const;
  void play_orphans();
  void lose_all_but_orphans();
  void forget_lost(NodeIndex orphan);

  // Handovers.
  void hand_over(NodeIndex node);
  void move_waiters(NodeIndex node, uint16_t lane);
  void check_served(const Op& op, const std::string& reply);
  // Whether later requests at its level must know what the request writes.
  [[nodiscard]] bool is_binding(const Op& op) const {
    return is_orderly() || (op.is_quorum() && (!op.write || is_led(op.keys.front())));
  }

  // Operators.
  [[nodiscard]] bool has_operators() const {
    return scene_ == Scene::kChanges || scene_ == Scene::kCalmChanges || scene_ == Scene::kLaggards;
  }
  [[nodiscard]] SharedTopology install(NodeIndex node, const SharedDocument& document);
  void note_epoch(NodeIndex proposer, const Topology& topology);
  void disturb_phase(NodeIndex proposer);
  void hold_back(NodeIndex proposer);
  void lose_document(NodeIndex node);
  [[nodiscard]] NodeIndex draw_contact();
  void ask_for(const MemberEdit& edit);
  void apply_to_join(const Applicant& applicant, int tries);
  // Returns the node's name.
  std::string start_joining(const std::string& dc, const std::string& rack);
  void add_racks(const std::string& dc, int64_t racks);
  [[nodiscard]] bool may_drop_racks() const;
  void drop_racks(const std::vector<RackNumber>& racks);
  [[nodiscard]] bool may_remove(NodeIndex node) const;
  void kill_for_good(NodeIndex node);
  void remove(NodeIndex node, bool is_forced);
  void lose_node(NodeIndex node);
  void stop_former_members();
  void operate();
  void shrink(int tries);
  void check_epoch_of_run(NodeIndex node, uint32_t epoch);
  void check_runner(NodeIndex node, const Op& op);
  [[nodiscard]] bool has_changed_members(std::string* why) const;
  // It has not ended for good, and was not removed.
  [[nodiscard]] bool is_member(NodeIndex node) const {
    return !processes_[node].has_ended && !topology_.is_gone(node);
  }
  // Not a node of a data center that is being added, whose requests run there once it serves.
  [[nodiscard]] bool stays_in_first_dc(NodeIndex node) const {
    return topology_.node(node).dc_index == 0 && processes_[node].topology->serving_dc(node) == 0;
  }
  // All requests are at DC_PRIMARY, and the ring must behave as one server.
  [[nodiscard]] bool is_orderly() const {
    return scene_ == Scene::kHandovers || (scene_ == Scene::kCalmChanges && seed_ % 2 == 0);
  }

  // Lies.
  [[nodiscard]] std::string with_lies(std::string_view messages);
  [[nodiscard]] bool is_made_up(const Outbox::Run& run) const;

  // Checks.
  void look();
  [[nodiscard]] bool was_written_meanwhile(const std::string& key, const HeldKey& held,
                                           const Op& read, const Due& due) const;
  [[nodiscard]] std::string unseen(NodeIndex node, const Op& op);
  [[nodiscard]] bool came_back_late(const std::string& key, const HeldKey& held,
                                    const Write& write);
  [[nodiscard]] bool total_came_back_late(const HeldKey& held, const Write& observed) const;
  void check_seen(const Op& op);
  void check_answer(const Op& op, const std::string& reply);
  void check_shown(const Op& op, const std::string& reply);
  // False if another request has had this name, and no loss excuses that.
  [[nodiscard]] bool is_first(const std::string& name, const Op& op);
  void check_once(const Op& op, const std::string& reply);
  void check_lock(const Op& op, const std::string& reply);
  void check_turn(const Op& op, const std::string& reply);
  [[nodiscard]] size_t known_dcs() const;
  [[nodiscard]] HeldKey held_on_disk(NodeIndex node, const std::string& key) const;
  void check_held(const Op& op);
  void check_continued(NodeIndex node, const std::string& key, const HeldKey& before,
                       std::string_view frame);
  void make_due(const Op& op);
  void check_frontier(NodeIndex node);
  void check_claim(NodeIndex node, Stamp published);
  void check_drop(NodeIndex node);
  void check_end();
  void check_key(const std::string& key, const KeyHistory& history);
  void check_values();
  [[nodiscard]] bool excuses_state(const std::string& key);
  void check_linearizable();
  size_t check_history(const std::string& key, const std::vector<const Op*>& ops);
  void check_modules();
  void check_timed(const std::string& key);
  void check_disk(NodeIndex node);
  [[nodiscard]] std::string difference() const;
  // Empty if the node has none.
  [[nodiscard]] std::string open_transactions(NodeIndex node, const LockTable& locks) const;
  [[nodiscard]] bool is_settled(std::string* why) const;
  [[nodiscard]] NodeIndex owner(RackNumber rack, const std::string& key) const {
    return topology_.owner(rack, token_of(key, NodeEngine::kHashSeed));
  }

  [[nodiscard]] RackNumber first_rack() const { return topology_.racks().front().number; }

  static constexpr const char* kSceneKey = "s";  // The key of the scenes' own commands.
  static constexpr const char* kLedKey = "c";    // It is always led, and has a home.
  static constexpr int kFlushedDb = 1;

  static inline bool PlantedFaults::*engine_fault = nullptr;
  static inline Scene staged = Scene::kNone;
  static inline MeshOptions mesh;
  static inline std::string followed;
  static inline bool has_lies = false;
  static inline uint64_t led_percent = kUsualLedPercent;
  const uint64_t seed_;
  const bool verbose_;
  Random random_;
  Random network_random_;
  Random fault_random_;
  Random op_random_;
  Random disk_random_;
  Random cold_random_;
  Random turn_random_;
  Random move_random_;
  Random flush_random_;
  // Null unless the scene has transactions.
  std::unique_ptr<LockHosts> lock_hosts_;
  std::unique_ptr<Transfers> transfers_;
  std::unique_ptr<Appends> appends_;
  std::unique_ptr<RoutedClients> routed_;  // Null if there are lock_hosts_, and in most scenes.
  std::unique_ptr<Hunter> hunter_;         // May be null.
  Random operator_random_{seed_ ^ 0x09e4};
  Conditions conditions_;
  Scene scene_ = Scene::kNone;
  bool churn_ = false;  // Much happens to few keys of a small ring.
  Topology topology_;   // Of the latest epoch that any node has.
  std::map<uint32_t, SharedTopology> epochs_;
  size_t applicants_ = 0;
  int64_t drops_racks_from_us_ = 0;
  std::vector<std::unique_ptr<NodeEngine>> graveyard_;
  std::vector<Process> processes_;
  std::vector<std::pair<Family, std::string>> keys_;
  std::map<std::string, std::string> newest_;  // By key: the last value for a list.
  std::vector<SlotIndex> slots_;               // Those that may hold something.
  SlotSet used_;                               // The same slots.
  std::vector<Event> events_;                  // A heap: the earliest is in front.
  uint64_t next_event_ = 0;
  int64_t now_us_ = 0;
  std::map<uint64_t, Connection> connections_;
  uint64_t next_connection_ = 1;
  std::set<std::pair<NodeIndex, NodeIndex>> blocked_;
  std::set<std::pair<NodeIndex, NodeIndex>> barred_;  // See bar().
  bool calm_ = false;                                 // Faults have stopped.
  bool loading_ = false;                              // Clients are at work.
  Losses losses_;
  int64_t restored_before_us_ = -1;  // What was acknowledged before this is back in spite of them.
  int64_t last_loss_us_ = -1;        // At any single node.
  bool has_played_ = false;          // A scene that is played only once.
  bool has_weak_writes_ = false;     // Outside the logs.
  bool has_been_whole_ = false;
  std::set<std::pair<NodeIndex, uint32_t>> drained_;   // Processes, by node and incarnation.
  std::set<std::pair<NodeIndex, uint32_t>> given_up_;  // Processes, by node and incarnation.
  std::set<NodeIndex> may_be_stale_;  // Nodes that were given up, or lost some of their disk.
  // Removed data from this stamp on may come back, with a node that was given up and keeps what it
  // alone may have: rules 6 and 11 of ring/repair/completeness/completeness.h. 0: there is none.
  Stamp late_from_ = 0;
  int64_t late_order_ = 0;  // When that was first so.
  int64_t runs_ = 0;        // The order of the latest moment.
  int64_t running_ = 0;     // That of the command that an engine is running, or 0.
  uint64_t upsets_ = 1;
  int64_t upset_us_ = 0;
  uint64_t healthy_ = 0;  // The value of upsets_ at which the ring was found healthy.
  std::map<std::string, uint64_t> seen_once_;  // Answers that may occur only once, and to whom.
  Stamp horizon_ = 0;                          // The largest of any node so far.
  Ledger ledger_;
  std::map<std::string, Uncommitted, std::less<>> uncommitted_;  // By their bytes.
  uint64_t copies_ = 0;                                          // Of disks.
  std::vector<Flushing> flushes_;
  std::vector<Flushing> flushable_;
  Fill fill_;
  int64_t parted_until_us_ = 0;
  bool has_parted_dc_ = false;
  uint64_t next_op_ = 1;
  ProbeCounts probes_;
  std::vector<std::string> failures_;
  std::string failed_key_;
  std::vector<std::pair<std::string, std::string>> history_;  // Key, what.
  uint64_t trace_hash_ = 0;
};

}  // namespace dyno::simulator
