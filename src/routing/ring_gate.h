// SPDX-License-Identifier: Apache-2.0
//
// Where the requests of a thread's clients meet the ring. For each request, decides whether it runs
// here at once; otherwise starts it at its keys' owners, and puts the reply in its place. Network
// thread only.
//
// Replies keep the order of the requests. Every request that is not answered at once has a place in
// its client's `pending`; replies that are ready earlier get a place behind it. A pipeline
// continues meanwhile, except where order could show: commands without keys, transactions and
// blocking commands wait until nothing is pending, and so does a request for a key of a pending
// one, unless both go in one group, or only read at a level that is not safe. A request also waits
// while its thread has more than ring.pending_limit bytes of waiting requests and replies.
//
// Small requests on single keys that go to the same nodes start together, at the end of a turn
// (ring_gate_group.cc).
//
// Commands over keys of several owners are split if their keys are independent (MGET, MSET, DEL,
// UNLINK, EXISTS, TOUCH); otherwise they run here on copies of the values (ring_gate_gather.cc).
// Commands over the whole data set ask every node of one rack, since a rack holds everything.
//
// Blocking commands wait at the owner of their keys (ring_gate_block.cc).
//
// For WAIT, the nodes that ran the client's writes say which racks have applied them
// (ring_gate_wait.cc).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/execution/command.h"
#include "ring/core/pool.h"
#include "ring/lane.h"
#include "src/clients/client.h"
#include "src/os/side_thread.h"
#include "src/peers/lane_host.h"
#include "src/peers/request_times.h"
#include "src/peers/session_facts.h"
#include "src/routing/alarms.h"

namespace dyno {

class CopiedKeys;
class ClientHome;
class RingNode;
struct Script;

class RingGate final : public LaneGate {
 public:
  enum class Take : uint8_t {
    kHere,    // Run it here, now.
    kTaken,   // The reply was given or will come.
    kParked,  // Not now: the client is parked until its pending replies have arrived.
  };

  RingGate(RingNode& node, ClientHome& thread, Lane& lane);
  ~RingGate();

  // `bytes` is the request as it was sent; `hash` is the hash of args[1], or null.
  [[nodiscard]] Take take(Client& client, Args args, std::string_view bytes, const KeyHash* hash);
  // Starts the requests that this turn has grouped.
  void begin_groups() override;
  // Handles the lane's answer to a request that was started here.
  void answer(Outbox::Answer& answer, int64_t now_us) override;
  // Whether the blocking command that a client waits in would still run here: the node's state or
  // the ring's level may have changed since it began.
  [[nodiscard]] bool may_wait_here(const Client& client) const;
  // Lets such a command go on where it would run now. REQUIRES: the waiter has left its queues.
  void take_waiter(Client& client, const Waiter& waiter);
  // The client has gone or is unblocked: nothing must be taken from a queue for it any more.
  void end_waiting(const Client& client);
  // The process is about to end: no further request is taken, and blocking commands stop waiting.
  void close() override;
  [[nodiscard]] bool is_closed() const override { return is_closed_; }
  // Hands complete replies to their clients.
  void flush_answered() override;
  // Continues with waiting clients whose next look or deadline has come.
  void look_at_waits() override;
  // When look_at_waits() must be called next.
  [[nodiscard]] int64_t next_look_us() const override { return alarms_.next_us(); }

  using Place = std::shared_ptr<PendingReply>;
  // Whether the client's reads, or its writes, wait for other racks.
  [[nodiscard]] bool needs_quorum(const Client& client, bool write) const {
    return lane_.coordinator().is_quorum(level_of(client, write));
  }
  // Whether such a request usually goes through the lane, instead of running at once.
  [[nodiscard]] bool is_for_lane(const Client& client, bool write, Token token) const;
  [[nodiscard]] bool serves_reads() const;
  // The bytes of unanswered requests, and of replies that wait for earlier ones.
  [[nodiscard]] int64_t pending_bytes() const override;
  [[nodiscard]] const RequestTimes& request_times() const override { return request_times_; }

 private:
  static constexpr std::string_view kTooManyKeys =
      "ERR a read at a quorum level takes at most 65536 keys of one owner";

  enum class Special : uint8_t {
    kNone,
    kExec,
    kWatch,
    kForgetsWatches,
    kCount,
    kNames,
    kScan,
    kElementScan,
    kRandom,
    kFlush,
    kSwap,
    kSort,
    kWait,
    kWaitForDisks,
    kChannels,
    kSubscribers,
    kLevels,
  };
  // Receives the reply of a request; empty: the reply goes to the client as it is.
  using Then = std::function<void(std::string)>;
  // Where a reply belongs.
  struct Owed {
    // A read may have gone as a write, or together with one, but its outcome is never unknown.
    [[nodiscard]] std::string reply_for(std::string answer) const {
      if (!only_reads || !answer.starts_with("-UNKNOWN write")) return answer;
      return "-TRYAGAIN no replica answered in time\r\n";
    }

    uint64_t client = 0;
    Place place;
    bool only_reads = false;
  };
  struct Waiting {
    void reset() {
      owed.clear();
      then = nullptr;
    }

    std::vector<Owed> owed;  // One, or a group's, in the order of their commands.
    Then then;
    int64_t since_us = kNever;  // kNever: it may block, and is not timed.
    Level level = Level::kDcOne;
    bool write = false;
    bool is_pop = false;  // With a null reply, it has written nothing.
  };
  // A node that has run writes of a client in WAIT.
  struct AskedWriter {
    ClientWriter known;
    Stamp stamp = 0;  // What it is asked about; 0: not asked yet.
    RackSet racks;    // Racks that have applied all of it.
    bool is_asked = false;
  };
  using Awaited = std::function<void(bool have_arrived)>;
  struct ReplicaWait {
    void reset() { *this = {}; }

    uint64_t client = 0;
    Place place;
    int64_t replicas = 0;
    int64_t since_us = 0;
    int64_t end_us = kNever;
    std::vector<AskedWriter> writers;  // The first is this node.
    RackSet awaited;                   // With `then`, in place of `replicas`.
    Awaited then;                      // Empty: the number of replicas is the reply.
  };
  // One request on its way to the ring.
  struct Asked {
    std::vector<RequestKey> keys;
    std::string command;
    SessionFacts facts;
    Level level = Level::kDcOne;
    bool write = false;
    bool only_reads = false;     // Even if it goes where a write would run.
    bool is_repeatable = false;  // Such a request may then go on to another node.
    bool is_withdrawable = false;
    bool is_inquiry = false;
    bool has_deadline = true;
    int64_t waits_us = 0;  // How long the command may block, which ring.timeout does not cover.
  };
  // A request that may go in a group.
  struct Member {
    uint32_t companions = 0;  // See Coordinator; 0: it goes alone.
    uint64_t chain = 0;       // As in Group.
    bool write = false;
    Level level = Level::kDcOne;
    const CommandSpec* spec = nullptr;
    Args args;
    std::span<const int> indexes;   // Of its keys,
    std::span<const Token> tokens;  // and their tokens.
    std::string_view bytes;
  };
  // Several clients' requests that go as one.
  struct Group {
    uint64_t number = 0;
    uint32_t companions = 0;  // See Coordinator.
    uint64_t chain = 0;       // The one client whose requests it takes; 0: it takes those of all.
    Asked asked;
    std::vector<Owed> owed;
  };

  // Like a write, PUBLISH must not run twice.
  [[nodiscard]] static bool only_reads(const CommandSpec& spec) {
    return (spec.flags & (kWrite | kPubSub)) == 0;
  }
  // As an MSET whose last value is missing: it fails on any node, and touches no key.
  [[nodiscard]] static bool lacks_value(const CommandSpec& spec, Args args) {
    return spec.keys.step > 1 && (args.size() - 1) % static_cast<size_t>(spec.keys.step) != 0;
  }
  [[nodiscard]] Special special_of(const CommandSpec& spec) const;
  [[nodiscard]] Take park(Client& client, size_t until);
  [[nodiscard]] Level level_of(const Client& client, bool write) const;
  [[nodiscard]] SessionFacts facts_of(const Client& client) const;
  [[nodiscard]] Take refuse(Client& client, std::string_view error);
  // The error MOVED, if the keys have one slot that CLUSTER shows at another node; else empty.
  [[nodiscard]] std::string redirection(const Client& client, Args args,
                                        std::span<const int> indexes) const;
  // Whether the request must not run beside another one of its client on the same key.
  [[nodiscard]] bool is_exclusive(const Client& client, bool write) const;
  // `tokens` are those of the keys that the request touches.
  Place add_place(Client& client, bool write, std::span<const Token> tokens);
  [[nodiscard]] bool is_full() const;
  // Whether some node of this rack owns all keys.
  [[nodiscard]] bool has_near_owner(std::span<const Token> tokens) const;
  // Where a client's request runs: the lane's plan, which at DC_ONE stays in this rack.
  [[nodiscard]] Plan plan_of(std::span<const Token> tokens, bool write, bool may_split,
                             Level level) const;
  // Returns the id of the request.
  uint64_t begin(uint64_t client, const Place& place, Asked asked, Then then);
  void send(uint64_t id, Asked asked);
  // Appends a request in a form that any node can run: a script that this node knows is sent as
  // text, unless it is among `sent`.
  using SentScripts = std::set<std::shared_ptr<const Script>>;
  static void append_for_others(std::string* out, Args args, SentScripts* sent = nullptr);
  // `is_counted`: an error has already been counted where it occurred.
  void settle(uint64_t client, const Place& place, std::string bytes, bool is_counted = false);
  // Groups: ring_gate_group.cc.
  // Sets the member's `companions` and `chain`, if it may go in a group.
  void find_companions(const Client& client, Member* member) const;
  // The group that has not started yet and that such a request belongs to, or null.
  [[nodiscard]] Group* open_group(const Client& client, const Member& member);
  // kInGroup: all pending requests that it meets are in a group that has room for it after them.
  [[nodiscard]] PendingReplies::Meeting meeting_of(const Client& client, const Member& member);
  // `follows`: meeting_of() has just said kInGroup.
  void join(Client& client, const Member& member, bool follows);
  void begin_group(Group& group);
  void divide(const std::vector<Owed>& owed, const Outbox::Answer& answer);

  // Whether a request goes where writes run, and at which level.
  struct Route {
    bool write;
    Level level;
  };
  [[nodiscard]] Route route_of_read(const Client& client, std::span<const Token> tokens) const {
    if (client.watched.empty() && client.remote_watches.empty()) {
      return {false, level_of(client, false)};
    }
    return route_after_watch(client, tokens);
  }
  [[nodiscard]] Route route_of(const Client& client, const CommandSpec& spec,
                               std::span<const Token> tokens) const {
    return (spec.flags & kWrite) != 0 ? Route{true, level_of(client, true)}
                                      : route_of_read(client, tokens);
  }
  [[nodiscard]] bool may_read_as_write(const Client& client) const;
  [[nodiscard]] bool pass_watches(const Client& client, Asked* asked) const;
  [[nodiscard]] Route route_after_watch(const Client& client, std::span<const Token> tokens) const;
  [[nodiscard]] bool is_watched_without_reads(const Client& client, Token token) const;
  // REQUIRES: all earlier requests of the client are answered.
  [[nodiscard]] Take take_special(Client& client, const CommandSpec& spec, Special special,
                                  Args args);
  [[nodiscard]] Take take_keyed(Client& client, const CommandSpec& spec, Args args,
                                const std::vector<int>& indexes, std::string_view bytes,
                                const KeyHash* hash);
  void scatter(Client& client, const CommandSpec& spec, Args args, const std::vector<int>& indexes,
               std::span<const Token> tokens, const Plan& plan, Level level, bool write);
  [[nodiscard]] bool is_too_much_to_compare(const Plan& plan, size_t keys, Level level) const;
  // Whether the command may name a key of another database: MOVE and COPY.
  [[nodiscard]] static bool may_change_db(const CommandSpec& spec);
  // Adds all keys that a command in this database touches. `tokens` are those of `indexes`.
  static void add_keys(const CommandSpec& spec, Args args, std::span<const int> indexes,
                       std::span<const Token> tokens, int db, Asked* asked);
  // Adds the command itself, in a form that any node can run.
  static void add_command(const Client& client, const CommandSpec& spec, Args args,
                          std::string_view bytes, Asked* asked);
  // `asked` has the keys, the level and the kind.
  [[nodiscard]] Take take_alone(Client& client, const CommandSpec& spec, Args args,
                                std::string_view bytes, std::span<const Token> tokens, Asked asked);
  // Commands that may use keys which they do not name: ring_gate_scripts.cc.
  // What a script of this client may use here at present: other nodes know nothing of it.
  [[nodiscard]] ScriptReach script_reach(const Client& client, bool write) const;
  // Whether its scripts may use undeclared keys on the node that they are forwarded to.
  [[nodiscard]] bool scripts_reach_keys(const Client& client) const;
  // Scripts that name no keys may use any. If this node does not serve keys and another has them
  // all, returns a key by which they get there.
  [[nodiscard]] std::optional<RequestKey> key_for_scripts(const Client& client, bool write) const;
  [[nodiscard]] Take take_sort(Client& client, const CommandSpec& spec, Args args,
                               const std::vector<int>& indexes, std::string_view bytes,
                               const KeyHash* hash);
  // For a command that may use keys which it does not name: nothing else is pending meanwhile.
  [[nodiscard]] Take take_on_any_key(Client& client, const CommandSpec& spec, Args args,
                                     const std::vector<int>& indexes, std::string_view bytes,
                                     const KeyHash* hash);
  [[nodiscard]] Take take_keyless_script(Client& client, const CommandSpec& spec, Args args,
                                         std::string_view bytes);
  // Some rack of the ring has several nodes.
  [[nodiscard]] bool has_divided_rack() const;
  // Blocking commands: ring_gate_block.cc.
  struct Blocking;
  using Blocked = std::shared_ptr<Blocking>;
  [[nodiscard]] Take take_blocking(Client& client, const CommandSpec& spec, Args args, Asked asked);
  // Whether it must not take an element as part of the write that brings it.
  [[nodiscard]] bool waits_apart(const Blocking& blocking) const;
  // Begins a slice, at the level that the client has now.
  void begin_slice(const Client& client, const Blocked& blocked);
  void wait_again(const Blocked& blocked);
  // False if the client is to get the reply. Otherwise the command goes on after a pause.
  [[nodiscard]] bool sits_out(const Blocked& blocked, std::string_view reply);
  void wait_at_owner(const Blocked& blocked);
  // Begins a request that may take an element or wait for one, and is withdrawn if the client goes.
  void begin_taking(const Blocked& blocked, Asked asked, Then then);
  // Those from `first` up to, not including, `end`; then it waits.
  void try_sources(const Blocked& blocked, size_t first, size_t end);
  void wait_for_source(const Blocked& blocked);
  // False: the client has left, may no longer use the keys, or has waited long enough, and its
  // reply is settled.
  [[nodiscard]] bool waits_on(const Blocking& blocking);
  // Commands over several owners' values, which are copied here: ring_gate_gather.cc.
  struct Gathering;
  [[nodiscard]] static bool may_gather(const CommandSpec& spec, Args args,
                                       const std::vector<int>& indexes);
  [[nodiscard]] Take gather(Client& client, const CommandSpec& spec, Args args,
                            std::vector<int> indexes);
  void add_gathered(const std::shared_ptr<Gathering>& work, size_t index, std::string answer);
  void run_gathered(Gathering& work);  // On the side thread.
  void end_gathering(const std::shared_ptr<Gathering>& work);
  // Transactions: ring_gate_exec.cc.
  [[nodiscard]] Take take_exec(Client& client);
  // Passes the reply on, and leaves the client in the database that its transaction has selected.
  [[nodiscard]] Then selecting(uint64_t client, Place place, int db);
  [[nodiscard]] bool is_wide(const QueuedCommand& queued) const;
  // False if the texts of its scripts make it too large.
  [[nodiscard]] bool append_transaction(const Client& client, std::string* out) const;
  [[nodiscard]] std::string why_only_here(const Client& client, const Asked& asked) const;
  [[nodiscard]] Take take_watch(Client& client, Args args);
  [[nodiscard]] std::string exec_keys(const Client& client, Asked* asked, int* db) const;
  // Commands over the whole rack or ring: ring_gate_wide.cc.
  using Nodes = std::span<const NodeIndex>;
  struct Wide;
  // Whether the node serves, and is linked and not among those that are `away`.
  [[nodiscard]] bool may_ask(NodeIndex node, bool write, Nodes away = {}) const;
  // This rack, or for a read another one of the data center, whose nodes all serve; empty: none.
  [[nodiscard]] Nodes rack_to_ask(Special special, Nodes away = {}) const;
  [[nodiscard]] Take take_wide(Client& client, Special special, Args args);
  // Calls `then` with the replies, in the order of the requests, once all have come.
  using AllThen = std::function<void(const std::vector<std::string>&)>;
  void ask_all(uint64_t client, const Place& place, std::vector<Asked> requests, AllThen then);
  void ask_rack(const Client& client, Nodes rack, Wide wide);
  // `refusal` is the reply if there is none.
  void ask_other_rack(Wide wide, NodeIndex away, std::string refusal);
  void flush_at_quorum(Client& client, Args args);
  // Why a read of all keys at this level must fail, since some have no quorum; empty if all have.
  [[nodiscard]] std::string why_no_quorum(Level level) const;
  // kHere: the rack of `node` has caught up for the client's request. Otherwise the request is
  // refused, or taken again later.
  [[nodiscard]] Take catch_up(Client& client, NodeIndex node, std::optional<CatchUp> last);
  [[nodiscard]] std::vector<NodeIndex> near_nodes() const;
  // Runs the command here, and unless that fails at all other nodes that serve reads. `join` gets
  // their replies, this node's first, and the nodes that were left out.
  using Join = std::function<std::string(std::vector<std::string>, std::vector<NodeIndex>)>;
  // `last_word` is asked when the command has run here, for a further argument for the others.
  void ask_ring(Client& client, Args args, const Join& join,
                const std::function<std::string()>& last_word = {});
  [[nodiscard]] Take take_pubsub(Client& client, Special special, Args args);
  [[nodiscard]] Take take_levels(Client& client, Args args);
  void scan(const Client& client, Nodes rack, Wide wide);
  // The node that goes on with a cursor of the ring; kNoNode: none can.
  [[nodiscard]] NodeIndex node_of_cursor(Nodes rack, uint64_t cursor) const;
  // For HSCAN and its kin: the node that gave the cursor, if it can go on with it; else kNoNode.
  [[nodiscard]] NodeIndex scanning_node(const Client& client, Args args) const;
  [[nodiscard]] Take take_element_scan(Client& client, Args args);
  // Makes it a request for this very node, which runs nowhere else.
  void address(NodeIndex node, const Client& client, Asked* asked) const;
  [[nodiscard]] Asked asked_of(NodeIndex node, const Client& client, Args args, bool write) const;
  // WAIT and WAITAOF: ring_gate_wait.cc.
  void note_writer(const Waiting& waiting, const Outbox::Answer& answer);
  void note_writer(uint64_t client, NodeIndex node);
  [[nodiscard]] Take take_wait(Client& client, Args args);
  [[nodiscard]] Take take_wait_for_disks(Client& client, Args args);
  // `wait` has the place, the replicas, the end, and the writers but this node.
  void begin_wait(const Client& client, ReplicaWait wait);
  // Calls `then` when these racks have applied what these nodes have written so far, or the time is
  // up, or the client has gone. Racks and nodes are left out while they are away.
  void await_writes(const Client& client, const Place& place, Nodes writers,
                    std::span<const RackNumber> racks, int64_t timeout_ms, Awaited then);
  void look_at(uint64_t id, int64_t now_us);
  void ask_writer(uint64_t id, size_t index);
  [[nodiscard]] bool have_arrived(const ReplicaWait& wait) const;
  [[nodiscard]] bool answer_wait(uint64_t id, int64_t now_us);
  void end_wait(uint64_t id, bool have_arrived = false);
  // All racks of this data center have these writes.
  [[nodiscard]] bool is_everywhere(const ClientWriter& writer) const;
  [[nodiscard]] Asked asked_of_writer(NodeIndex node, const Client& client, Args args) const;
  [[nodiscard]] const std::vector<RackNumber>& near_racks() const;

  RingNode& node_;
  ClientHome& thread_;
  Lane& lane_;
  std::vector<Special> specials_;       // By the index of the command's row.
  std::vector<NodeIndex> rack_;         // The nodes of this rack.
  Pool<Waiting> waiting_;               // By request.
  std::vector<Group> groups_;           // Not yet started.
  std::unique_ptr<CopiedKeys> copies_;  // Made when first needed, and used by side_ only.
  Pool<ReplicaWait> waits_;
  Alarms alarms_;  // One for each waiting command at most; may outlive it.
  std::unordered_map<uint64_t, uint64_t> taking_;  // The requests of begin_taking(), by client.
  RequestTimes request_times_;
  bool is_closed_ = false;
  uint64_t groups_made_ = 0;
  size_t wide_requests_ = 0;
  size_t gatherings_ = 0;           // Until their commands have run.
  std::vector<uint64_t> answered_;  // Clients with replies to be handed over.
  SideThread side_{"gather"};       // Ends first.
};

}  // namespace dyno
