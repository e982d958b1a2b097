// SPDX-License-Identifier: Apache-2.0
//
// Takes requests of clients and other nodes through to their answers. One per lane, on its thread.
//
// Where a request runs. Reads, and writes at DC_ONE, run at the owner of the keys in this rack.
// When that node is down or not filled, they run at the owner in another rack of the data center,
// then in another data center if that is allowed and none of the keys is served in this one. A
// write at a quorum level runs at the owner in the slot's preferred rack, so that one node normally
// originates all quorum writes of a key. A node never forwards a request that was forwarded to it.
//
// A write at a quorum level first checks that enough racks are up, then runs, and waits until
// enough racks have acknowledged its frames. A node that may lack what a quorum has acknowledged
// (leases.h), or that stands in for the usual origin, compares first, as a read does, so that the
// write does not build on older data. Reservations (reservations.h) keep two such nodes apart.
// If a write is held up until another rack has reserved its slot, its outcome is unknown.
// A rack counts only once it also has what the write has built on (basis.h).
//
// A write that leaves a key as it is has no frame for it. Yet what it found there may be on this
// node alone, as when a client repeats a DEL whose outcome was unknown. Unless all racks are known
// to have that, the write is *confirmed*: it asks other racks until enough know the key's latest
// change, or a later one. No state travels, since as a rule the streams are about to bring it. If
// they have not after half of its time, the write goes on as a safe read does. Where writes wait
// for the disk (log_disk.h), so do the answers to that question, and nothing replaces them.
//
// At a safe level, a frame that met a later write of another data center is stamped anew and sent
// again, once. A frame that met a later write of this data center is not, since that may come from
// a client that saw the frame: the outcome is unknown.
//
// A read at a quorum level first compares the versions of its keys with enough other racks, which
// send the state of those that differ. That is merged, then the read runs. At DC_QUORUM, racks that
// are behind are told to pull afterwards; at a safe level, the answer waits until enough racks hold
// what it shows. At the safe levels, versions cover tombstones, as far as these are kept.
// If a key that was equal changes here in the meantime, the other rack may already have removed
// what arrived. The read then requests whole states and runs again.
//
// A node's answer counts only as long as the link that brought it. Its process may have ended, and
// the next one may be filled by racks that get the write only afterwards (bootstrap.h). The problem
// is that of Michael et al., "Recovering Shared Objects Without Stable Storage" (2017).
//
// What an answer says about a write. kDone: it was applied as the level requires. kNotApplied:
// nothing was applied, nor will be. kUnknown: it may have been applied. A request that is not
// repeatable is tried at another node only if it was certainly not applied.
//
// Errors, by first word. Not applied: LOADING, NOREPLICAS, CLUSTERDOWN, TRYAGAIN, CROSSSLOT.
// Outcome unknown: UNKNOWN, and "ERR Dynomite: Failed to achieve Quorum" for a write.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/coordinator/basis.h"
#include "ring/coordinator/compare_window.h"
#include "ring/coordinator/lacking_keys.h"
#include "ring/coordinator/leases.h"
#include "ring/coordinator/quorum.h"
#include "ring/coordinator/write_board.h"
#include "ring/coordinator/write_window.h"
#include "ring/core/held_message.h"
#include "ring/core/log_disk.h"
#include "ring/core/machine.h"
#include "ring/core/outbox.h"
#include "ring/core/pool.h"
#include "ring/core/request.h"
#include "ring/core/store.h"
#include "ring/core/timer_queue.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/replication/streams.h"

namespace dyno {

struct CoordinatorOptions {
  HashRule hash = 0;
  StateAge age;
  bool may_leave_dc = false;  // Requests may run in another data center when none here can.
  // After this share of its time, a request that may run twice asks further nodes.
  int hedge_percent = 25;
  // Unanswered requests of this lane; more are refused with TRYAGAIN. The bytes are those of
  // requests, and of replies that wait for acknowledgements. The request that exceeds the limit is
  // still accepted.
  size_t requests_max = 65536;
  size_t request_bytes_max = size_t{256} << 20;
  size_t slow_state_bytes = size_t{32} << 10;  // See CompareWindow.
  WriteWindowLimits writes;
};

// What to do with a request, before it begins.
struct Plan {
  enum class Kind : uint8_t {
    kLocal,    // Run it here, and pass its frames to Lane::publish(): nothing to wait for.
    kBegin,    // Pass it to Lane::begin().
    kScatter,  // Begin each group as a request of its own, and gather the answers.
    kRefuse,   // Answer with `refusal`.
  };
  Kind kind = Kind::kRefuse;
  std::vector<std::vector<uint32_t>> groups;  // For each node, the indexes of its keys.
  std::string refusal;                        // RESP
};

struct CoordinatorCounts {
  uint64_t forwarded = 0;        // To another node.
  uint64_t failed_over = 0;      // Forwarded again, to another node.
  uint64_t queued = 0;           // Large writes that had to wait for others.
  uint64_t compared = 0;         // Reads that asked other racks.
  uint64_t writes_compared = 0;  // Writes that asked other racks.
  uint64_t confirmed = 0;        // Writes that asked other racks after they had run.
  uint64_t bases_pulled = 0;     // Replicas that were told to pull what a write had built on.
  uint64_t stood_in = 0;         // Writes that ran here in place of their usual origin.
  uint64_t asked_whole = 0;      // Reads whose keys changed while they were compared.
  uint64_t states_merged = 0;    // Keys that a read found outdated here.
  uint64_t parts_merged = 0;     // Keys of which only the latest writes were sent.
  uint64_t awaited = 0;          // Large keys that the streams have brought instead.
  uint64_t asked_again = 0;      // Nodes that could not yet say what differs in a large key.
  uint64_t deferred = 0;         // Comparisons that had to wait for others.
  uint64_t left_lacking = 0;     // Keys for which LackingKeys had no room.
  uint64_t declined = 0;         // Comparisons whose states were too large to send, or to read.
  uint64_t racks_behind = 0;     // Racks that a read found behind and told to pull.
  uint64_t restamped = 0;        // Writes at a safe level that met a later one.
  uint64_t overtaken = 0;        // Writes that were not acknowledged because of a rival.
  uint64_t refused = 0;          // Not applied.
  uint64_t unknown = 0;
};

class Coordinator {
 public:
  // Of one request that compares versions.
  static constexpr size_t kCompareKeysMax = 65536;
  // How long an answer waits for several values from disk. They may not fit into memory together,
  // and the link is held up meanwhile.
  static constexpr int64_t kValuesUs = 2000 * kMicrosPerMs;
  static constexpr std::string_view kWithdrawnReply = "-TRYAGAIN the request was withdrawn\r\n";
  static constexpr std::string_view kFullReply =
      "-TRYAGAIN too many requests wait for other nodes\r\n";

  Coordinator(const Topology& topology, NodeIndex self, uint16_t lane,
              const CoordinatorOptions& options, Store& store, Leases& leases, WriteBoard& board,
              Streams& streams, LogDisk* log, Outbox& outbox);

  // Whether and where a command on keys with these tokens can run. `may_split`: it can run key by
  // key. A command without keys runs here. Does not allocate if the answer is kLocal.
  [[nodiscard]] Plan plan(std::span<const Token> tokens, bool write, bool may_split,
                          Level level) const;

  // Requests on one key each may be begun as one request with all their keys if this returns the
  // same number for them: they run at the same node, and involve the same others. 0: begin the
  // request alone. Valid until the next call that is not const.
  [[nodiscard]] uint32_t companions(Token token, bool write, Level level) const;
  // Whether this node would now let that one run a read, or a write.
  [[nodiscard]] bool can_run(NodeIndex node, bool write) const;
  // The owner that normally runs this data center's quorum writes on the token.
  [[nodiscard]] NodeIndex origin(Token token) const;
  // Whether requests at this level involve other racks.
  [[nodiscard]] bool is_quorum(Level level) const;

  void begin(Now now, Request request);
  void handle_forward(Now now, LinkId link, uint64_t id, const Forward& forward);
  // The client of a withdrawable request has gone. Wherever the request is, it runs only if it need
  // not wait for that, and then waits for no element (Outbox::withdrawn). It is still answered:
  // with kWithdrawnReply if it has not run.
  void withdraw(uint64_t request);
  void handle_withdraw(LinkId link, uint64_t id);
  // The link has ended, so nobody would learn what its requests take.
  void withdraw_all_of(LinkId link);
  [[nodiscard]] bool is_withdrawn(uint64_t run) const;
  void handle_hold(Now now, LinkId link, NodeIndex from, uint64_t id, const Hold& hold);
  // A write of that node says how a value changed, but the value here is another: pull the key.
  void pull_unmerged(Now now, NodeIndex from, const RequestKey& key, Stamp stamp);
  // Whether any lane has yet to do that for one of these keys, or the store has lost it.
  [[nodiscard]] bool lacks_any(NodeIndex writer, std::span<const std::string_view> keys) const;
  [[nodiscard]] const LackingKeys& lacking() const { return lacking_; }
  // `waited_us`: since the question arrived.
  [[nodiscard]] Handled handle_compare(Now now, LinkId link, NodeIndex from, uint64_t id,
                                       const Compare& compare, int64_t waited_us);
  void handle_unreserve(Now now, NodeIndex from, const Unreserve& unreserve);
  void handle_reply(Now now, NodeIndex from, uint64_t id, const ForwardReply& reply);
  [[nodiscard]] Handled handle_compare_answer(Now now, NodeIndex from, uint64_t id,
                                              const CompareAnswer& answer);
  void handle_held(Now now, NodeIndex from, uint64_t id, const Held& held);
  // A command that the outbox requested is about to lock its keys. It may be left out if no other
  // command runs before ran().
  void running(uint64_t run) { enter_board(*operations_.find(run)); }
  // It has to wait, and has written nothing so far.
  void paused(uint64_t run) { leave_board(*operations_.find(run)); }
  // It has run, and wrote these frames. They are sent at once, but
  // kDone is answered only when the log has reached `logged`.
  void ran(Now now, uint64_t run, std::string reply, std::vector<Frame> frames, LogPosition logged);
  // Gives the replies and confirmations that the log has reached by now.
  void answer_logged();
  // Such a command has begun to wait for an element. It will write no frames of its own.
  void blocked(uint64_t run);
  // A peer has acknowledged frames (StreamSender::acknowledge()).
  void handle_acknowledged(Now now, NodeIndex from, const StreamSender::Acknowledged& acks);
  // Lets the other lanes know what has run here, and what peers have. Called in every turn.
  void tell_lanes();
  // What some writes have built on may have arrived.
  void lane_moved() { have_bases_moved_ = !watched_.empty(); }
  void link_up(Now now, NodeIndex node, uint32_t incarnation);
  void link_down(Now now, NodeIndex node);
  // The node has been down for a while, although its link is up. Requests without a deadline, such
  // as KEYS, stop waiting for it.
  void node_silent(Now now, NodeIndex node);
  void set_view(Now now, SharedView view);

  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const;

  [[nodiscard]] const CoordinatorCounts& counts() const { return counts_; }
  [[nodiscard]] size_t unanswered() const { return operations_.size() + unlogged_.size(); }
  // No client and no other node waits for any of them.
  [[nodiscard]] bool owes_nothing() const { return unanswered() == catching_up_.size(); }
  [[nodiscard]] size_t unanswered_bytes() const { return bytes_; }
  [[nodiscard]] std::string describe() const;

 private:
  enum class Phase : uint8_t {
    kQueued,  // For room in a WriteWindow.
    kForwarded,
    kWaiting,  // For the end of another node's lease, or for a reservation.
    kComparing,
    kRunning,
    kHolding,
    kAcking,
    kPulling
  };
  struct RackWait {
    RackNumber rack = 0;
    bool asked = false;
  };
  // An answer that is still to come.
  struct Owed {
    RackNumber rack = 0;
    NodeIndex node = kNoNode;
    size_t answers = 1;  // An acknowledgement for each frame of a write. 0: it lacks the basis.
  };
  // The frames of a write in the stream to a node, where they follow each other.
  struct Sent {
    NodeIndex node = kNoNode;
    uint64_t first = 0;
    uint64_t last = 0;
  };
  // A rack that got a later write of another rack before a safe write. If the writer's own answer
  // shows that it had the safe write by then, that must not be repeated over the later one.
  struct Outrun {
    RackNumber rack = 0;
    RackNumber writer = 0;
  };
  // A frame whose acknowledgement a request waits for.
  struct Awaited {
    uint64_t number = 0;  // In the stream.
    uint64_t op = 0;
  };
  // Who gets the answer.
  struct Asker {
    bool is_client = true;  // Otherwise the request came on `link`.
    LinkId link = 0;
    uint64_t id = 0;

    auto operator<=>(const Asker&) const = default;
  };
  // The answer to a write that is done, but for this node's disk.
  struct HeldReply {
    Asker asker;
    std::string reply;
    NodeIndex writer = kNoNode;
  };
  // A message that confirms another node's write.
  struct HeldConfirmation {
    LogPosition logged = 0;
    LinkId link = 0;
    std::string message;
  };
  // The writes that share a window. Those for a far data center must not hold up the others.
  struct WriteClass {
    NodeIndex node = kNoNode;  // Runs them.
    Level level = Level::kDcOne;
    int size_class = 0;

    auto operator<=>(const WriteClass&) const = default;
  };
  struct WriteQueue {
    explicit WriteQueue(const WriteWindowLimits& limits) : window(limits) {}

    WriteWindow window;
    // In the order of their arrival, with some that have ended.
    std::deque<uint64_t> waiting;
    std::deque<uint64_t> late;
  };
  // The room that a write takes in a window.
  struct WindowPlace {
    WriteQueue* queue = nullptr;
    size_t bytes = 0;
    int64_t deadline_us = 0;
    bool was_late = false;
  };
  // The fields of an operation, except its buffers.
  struct OperationFacts {
    Request request;
    Asker asker;
    Phase phase = Phase::kForwarded;
    int64_t hedge_us = kNever;
    int64_t free_us = kNever;  // When that lease ends, or the pause after a pull.
    int64_t asked_us = 0;      // When it was queued or forwarded, or racks or leases were asked.
    bool maybe_applied = false;
    bool is_withdrawn = false;
    NodeIndex writer = kNoNode;  // The other node that ran it, or may have; or that it pulls from.
    std::string reply;
    LogPosition logged = 0;  // See ran().
    size_t bytes = 0;        // Its share of bytes_.
    WindowPlace place;
    bool restamped = false;
    bool has_rival = false;      // A rack does not count because of one (reservations.h).
    bool is_confirming = false;  // It has run as a write, and goes on as a read that does not run.
    bool claims = false;         // This node has refused it its slots, so it has claims here.
    bool has_asked = false;      // Others may keep its slots for its question of `asked_us`.
    bool has_reserved = false;   // It runs by a reservation.
    bool was_refused = false;    // Since it asked: time has passed without it being slow.
    int64_t reserves_us = Reservations::kFirstUs;
    Reservations::Asker rank;    // Set when it first wants reservations,
    int64_t ranked_us = 0;       // which is at this time.
    bool asks_whole = false;     // For states, even if versions are equal.
    bool is_postponed = false;   // An answer was: later questions cover tombstones.
    bool is_awaited = true;      // For a pull: its result is waited for.
    bool is_for_write = false;   // By a write, so that it waits for the disk.
    bool catches_up = false;     // One of catching_up_.
    bool lacks_more = false;     // Another pull must follow: more has come, or this one failed.
    uint8_t failures = 0;        // Successive ones, of this pull and those before it.
    bool needs_all = false;      // Whole states, since the value here is no base for changes.
    bool has_asked_all = false;  // For those: earlier answers no longer count.
    uint32_t losses = 0;         // Store::losses() when it asked.
    int64_t again_us = kNever;   // When to ask the nodes in `later` again.
    // By node: the versions that it reported for its keys, to tell which racks hold what is shown.
    std::map<NodeIndex, std::vector<Version>> reported;
  };
  // Marks the id of a Hold that send_pull() has sent. Ids leave this bit free.
  static constexpr uint64_t kForBasis = uint64_t{1} << 63;
  // In Operation::later: no key is to be pulled from the node.
  static constexpr size_t kNoKey = SIZE_MAX;
  // Indexes of keys, and the versions that another rack had too, so that it sent no state.
  using EqualKeys = std::vector<std::pair<size_t, Version>>;
  // A key that a node has postponed: this one reaches `place` once it has received `stamp`.
  // 0: it cannot wait for that.
  struct Postponed {
    NodeIndex node = kNoNode;
    size_t index = 0;
    HistoryPlace place;
    Stamp stamp = 0;
  };
  struct Operation : OperationFacts {
    void reset();
    [[nodiscard]] std::vector<Postponed>::iterator find_postponed(NodeIndex node, size_t index);

    Quorum quorum;                    // Set by begin_quorum().
    std::vector<Token> tokens;        // Of its keys, in their order.
    std::vector<RackWait> racks;      // Those that count, except this one.
    std::vector<Owed> owed;           // By these racks.
    std::vector<NodeIndex> answered;  // Their nodes, once for each answer that counts.
    std::vector<NodeIndex> tried;     // All nodes it was forwarded to.
    std::vector<NodeIndex> pending;   // Nodes that may still reply.
    std::vector<SharedFrame> frames;
    std::vector<NodeIndex> stands_in;  // For these nodes.
    std::vector<Sent> waits;
    std::vector<Outrun> outrun;
    // Nodes to ask again, and for which key: they could not yet say what differs, or they told how
    // a value has changed that is not the one here. Or they have not reserved its slot (kNoKey).
    std::vector<std::pair<NodeIndex, size_t>> later;
    std::vector<Postponed> postponed;                  // The first such answer for each key.
    std::vector<std::pair<NodeIndex, int64_t>> turns;  // Of the reservations that it runs by.
    EqualKeys equal;
    Basis basis;
    std::vector<size_t> doubted;  // Indexes of the keys that must be confirmed.
    std::vector<Version> shown;   // While they are: their versions after the write,
    std::vector<Stamp> latest;    // and their latest changes, as long as it asks only for those.
  };
  // What a node has reported about the keys that it owns.
  struct Reported {
    std::vector<Version> versions;
    EqualKeys equal;
  };

  // RESP
  [[nodiscard]] static std::string error(std::string_view text);

  // Where a request runs: coordinator_plan.cc.
  [[nodiscard]] RequestKey key_of(const KeyName& name) const {
    return {name.db, std::string(name.key), token_of(name.key, options_.hash)};
  }
  // This node knows everything that a quorum of the data center has acknowledged for these keys.
  [[nodiscard]] bool is_settled(Now now, std::span<const Token> tokens) const;
  [[nodiscard]] NodeIndex owner_of_all(RackNumber rack, std::span<const Token> tokens) const;
  [[nodiscard]] NodeIndex choose(std::span<const Token> tokens, bool write, Level level,
                                 std::span<const NodeIndex> but) const;
  // Where the request may run next; kNoNode: nowhere.
  [[nodiscard]] NodeIndex next_node(const Operation& op) const;
  // It runs no commands for now, but is there, and applies and acknowledges writes.
  [[nodiscard]] bool is_resting(NodeIndex node) const;
  [[nodiscard]] bool accepts(NodeIndex node, const Request& request) const;
  // choose() for a quorum write on one key.
  [[nodiscard]] NodeIndex runner(Token token) const;
  // Prefers racks as the slot of `by` does.
  [[nodiscard]] NodeIndex choose_in(uint16_t dc_index, std::span<const Token> tokens, bool write,
                                    std::span<const NodeIndex> but, Token by) const;
  [[nodiscard]] Plan split(std::span<const Token> tokens, bool write, Level level) const;
  [[nodiscard]] std::string refusal_for(std::span<const Token> tokens) const;
  // When a write may run: also there.
  void stand_in(Now now, uint64_t id, Operation& op);
  void end_standing_in(Operation& op);
  [[nodiscard]] static int64_t next_try_us(Now now, const Operation& op);
  void run_reserved(Now now, uint64_t id, Operation& op);
  void give_way(Now now, uint64_t id, Operation& op);
  void wait_for_turn(uint64_t id, Operation& op, int64_t free_us);
  // Returns the turn; 0: refused.
  [[nodiscard]] int64_t reserve_for(Now now, NodeIndex from, const Compare& compare,
                                    const Reserve& reserve, int64_t since_ms);
  // Whether no quorum is left without the racks that have refused the write its slots.
  [[nodiscard]] bool is_shut_out(const Operation& op) const;
  void unreserve(Operation& op);
  void send_releases(std::vector<Unreserve> releases);
  // 0: that node has not reserved the slots for the write.
  [[nodiscard]] static int64_t turn_at(const Operation& op, NodeIndex node);
  // Whether another rack may have been answered by this node without learning of the write.
  [[nodiscard]] bool has_rival_here(Now now, const Operation& op) const;
  // The same for a node that acknowledges frame `number`.
  [[nodiscard]] bool has_rival_at(Now now, const Operation& op, NodeIndex node, uint64_t number,
                                  const Rivals& rivals) const;

  Operation& add(Now now, uint64_t id, Request request, Asker asker);
  [[nodiscard]] static bool is_preparing(const Operation& op) {
    return op.phase == Phase::kWaiting || op.phase == Phase::kComparing;
  }
  [[nodiscard]] int64_t hedge_time_us(Now now, const Operation& op) const;
  // An answer is as old as the first question of its comparison. So whatever the timeout is,
  // further questions must be asked early enough for their answers to count.
  [[nodiscard]] int64_t patience_max_us() const { return options_.age.answer_max_us / 2; }
  void hedge_later(Now now, uint64_t id, Operation& op);
  void start(Now now, uint64_t id, Operation& op);
  // Runs it at that node, which may be this one.
  void dispatch(Now now, uint64_t id, Operation& op, NodeIndex node);
  void forward(Now now, uint64_t id, Operation& op, NodeIndex node);
  void try_elsewhere(Now now, uint64_t id, Operation& op);
  // Whether another node may run what that node has refused.
  [[nodiscard]] bool may_pass_over(const Operation& op, NodeIndex node, Outcome outcome) const;
  void run_here(Now now, uint64_t id, Operation& op);
  void run(uint64_t id, Operation& op);
  void finish(uint64_t id, Outcome outcome, std::string bytes);
  void answer(const Asker& asker, Outcome outcome, std::string bytes, NodeIndex writer);
  void expire(Now now, uint64_t id, Operation& op);
  void hedge(Now now, uint64_t id, Operation& op);
  void lose(Now now, uint64_t id, Operation& op, NodeIndex node);
  [[nodiscard]] bool is_full() const {
    return unanswered() >= options_.requests_max || bytes_ > options_.request_bytes_max;
  }
  void charge(Operation& op, size_t bytes);
  void erase(uint64_t id, Operation& op);

  // Large writes that wait for each other: coordinator_queue.cc.
  [[nodiscard]] static bool is_late(Now now, const Operation& op);
  [[nodiscard]] bool needs_window(const Operation& op, NodeIndex node) const;
  // False: it is queued, and starts again later.
  [[nodiscard]] bool enter_window(Now now, uint64_t id, Operation& op, NodeIndex node);
  void leave_window(Operation& op);
  // Hands on the first of vacated_.
  void begin_queued(Now now);

  // Clients that have gone: coordinator_withdraw.cc.
  void withdraw(const Asker& asker);
  void end_withdrawn(uint64_t id);

  // Quorums: coordinator_quorum.cc.
  void begin_quorum(Operation& op, bool only_reachable);
  [[nodiscard]] bool takes_part(NodeIndex node, bool write) const;
  [[nodiscard]] static bool compares_tombstones(const Operation& op);
  // It asks other racks before it writes, and has them reserve its slots.
  [[nodiscard]] static bool is_reserving(const Operation& op) {
    return op.phase == Phase::kComparing && op.request.write;
  }
  [[nodiscard]] std::vector<size_t> keys_of(const Operation& op, NodeIndex node) const;
  void compare_more(Now now, uint64_t id, Operation& op, bool all);
  // A node that runs no commands still has its data, and may alone have what it wrote last.
  [[nodiscard]] bool has_data() const {
    return view_->nodes[self_].state > NodeState::kLoading && !view_->is_superseded;
  }
  [[nodiscard]] static bool compares_for_read(const Operation& op) {
    return op.phase == Phase::kComparing && !op.request.write && !op.is_confirming;
  }
  void send_compare(Now now, uint64_t id, const Operation& op, NodeIndex node);
  void send_deferred(Now now, NodeIndex node);
  [[nodiscard]] Handled take_compare_answer(Now now, NodeIndex from, uint64_t id,
                                            const CompareAnswer& answer);
  void send_hold(uint64_t id, const Operation& op, NodeIndex node);
  // Whether this node has, by now, what a node had when it first postponed the key.
  [[nodiscard]] bool has_arrived(Operation& op, const Postponed& told);
  // Whether the asker counts the writes of all nodes from which this one takes any.
  [[nodiscard]] bool covers_all_here(NodeIndex from, const Received& received) const;
  // Whether all awaited replicas are there, and their writes arrive within that time.
  [[nodiscard]] bool do_streams_keep_up(int64_t lag_us) const;
  [[nodiscard]] Handled merge_states(Operation& op, NodeIndex from, const CompareAnswer& answer,
                                     Reported* reported);
  void ask_for_all(Now now, uint64_t id, Operation& op);
  void ask_again(Now now, uint64_t id, Operation& op);
  void compared(Now now, uint64_t id, Operation& op, NodeIndex from, Reported reported);
  [[nodiscard]] bool holds(const Operation& op, NodeIndex node,
                           const std::vector<Version>& reported,
                           const std::vector<Version>& current) const;
  void rack_answered(Operation& op, NodeIndex node);
  // The node is done if it has given all its answers, and has the basis if that is needed.
  void count_answers(Operation& op, NodeIndex node);
  void rack_failed(Now now, uint64_t id, Operation& op, NodeIndex node);
  // The node's link has ended. Returns true if it had answered: its rack now counts as failed.
  [[nodiscard]] bool revoke(Operation& op, NodeIndex node) const;
  void go_on(Now now, uint64_t id, Operation& op);
  void begin_comparing(Now now, uint64_t id, Operation& op);
  [[nodiscard]] std::vector<Version> versions_of(const Operation& op) const;
  void read_ran(Now now, uint64_t id, Operation& op);
  void make_racks_hold(Now now, uint64_t id, Operation& op, const std::vector<Version>& current);
  // Acknowledgements: coordinator_acks.cc.
  void write_ran(Now now, uint64_t id, Operation& op);
  void note_duration(Now now, const Operation& op);
  void wait_for_acks(uint64_t id, Operation& op);
  void met_later_write(Now now, uint64_t id, Operation& op, NodeIndex from, Stamp stamp);
  static void fail_outrun(Operation& op);
  // What writes build on: coordinator_basis.cc.
  [[nodiscard]] static bool needs_basis(const Operation& op) {
    return (op.phase == Phase::kAcking && !op.request.is_flush()) || !op.latest.empty();
  }
  // Those that the node would get now, for its keys.
  [[nodiscard]] std::vector<Receipt> receipts_of(std::span<const RequestKey> keys,
                                                 NodeIndex node) const;
  [[nodiscard]] uint32_t merges_of(const Operation& op) const;
  void take_receipts(Operation& op, NodeIndex node, const std::vector<Version>& reported);
  // Shows the other lanes that it runs, unless it has done so. False: it has no basis.
  bool enter_board(Operation& op);
  void leave_board(Operation& op);
  // REQUIRES: the frames of the operation are the next to be published.
  void find_basis(uint64_t id, Operation& op);
  // For a write that has compared, and then run.
  void find_behind(Operation& op);
  [[nodiscard]] Arrival basis_at(Operation& op, NodeIndex node);
  void watch_basis(uint64_t id, Operation& op);
  // Sees to the nodes that have answered and lack it, if there are any.
  void await_basis(Now now, uint64_t id, Operation& op);
  void ask_to_pull(Now now, uint64_t id, Operation& op, NodeIndex node);
  // Null unless the write still waits for such a pull of the node.
  [[nodiscard]] Basis::Replica* puller(uint64_t id, NodeIndex node, Basis::Pull pull);
  void send_pull(NodeIndex node, Token token);
  void basis_pulled(Now now, NodeIndex from, Token token, bool is_held);
  void look_at_basis(Now now, uint64_t id, Operation& op);
  void look_at_bases(Now now);
  void post_progress(NodeIndex node);
  // Writes that change nothing: coordinator_confirm.cc.
  void find_doubted(Operation& op) const;
  void confirm(Now now, uint64_t id, Operation& op);
  [[nodiscard]] bool can_confirm() const;
  // Where to write a message that is sent once the log has all that was merged so far.
  [[nodiscard]] std::string* once_logged(LinkId link);
  void answer_latest(LinkId link, NodeIndex from, uint64_t id, const Compare& compare,
                     const Latest& latest);
  void ask_latest_again(Now now, uint64_t id, Operation& op, NodeIndex node);

  // Pulls these keys from a node. If `id` is not 0, the link is told when they have arrived.
  // Returns the operation, which may have ended already. `catches_up`: for catch_up().
  uint64_t pull(Now now, NodeIndex from, std::vector<RequestKey> keys, LinkId link, uint64_t id,
                bool catches_up, uint8_t failures = 0);
  // Pulls a key, now or after the pull that runs; not at all if there are too many.
  void catch_up(Now now, NodeIndex from, RequestKey key, uint8_t failures = 0);
  void pull_lacking(Now now);
  void end_pull(Now now, uint64_t id, Operation& op, bool held);
  void rested(Now now, uint64_t id, const Operation& op);
  // The writer or, while that is away, another replica of the data center.
  [[nodiscard]] NodeIndex source_of(Token token, NodeIndex writer) const;
  void answer_hold(uint64_t id, bool held);
  void give_up(uint64_t id, const Operation& op);

  const Topology& topology_;
  const NodeIndex self_;
  const uint16_t lane_;
  const CoordinatorOptions options_;
  Store& store_;
  Leases& leases_;
  WriteBoard& board_;
  Streams& streams_;
  LogDisk* const log_;  // May be null.
  Outbox& outbox_;
  SharedView view_;
  std::vector<bool> linked_;  // By node: this lane's own link is up.
  struct Met {
    uint32_t incarnation = 0;
    int64_t since_us = 0;
  };
  std::vector<Met> met_;  // By node: its present process.
  struct Comparisons {
    CompareWindow window;
    // Reads that wait for room in it, and some that have ended.
    std::deque<uint64_t> deferred = {};
  };
  std::vector<Comparisons> comparisons_;  // By node.
  std::vector<Quorum> quorums_;           // By level, with nothing done yet.
  Pool<Operation> operations_;
  std::map<Asker, uint64_t> withdrawable_;  // Those of them that may still be withdrawn.
  std::map<WriteClass, WriteQueue> write_queues_;
  std::deque<WindowPlace> vacated_;
  // The pulls of catch_up() that run, or ended recently: by node, database and key name.
  std::map<std::tuple<NodeIndex, uint8_t, std::string>, uint64_t> catching_up_;
  LackingKeys lacking_{board_, topology_.nodes().size()};
  std::vector<int> unawaited_pulls_;  // By the node pulled from.
  std::multimap<LogPosition, HeldReply> unlogged_;
  std::deque<HeldConfirmation> confirmations_;
  size_t bytes_ = 0;  // Of operations_ and unlogged_.
  TimerQueue deadlines_;
  TimerQueue hedges_;
  // By node, in stream order. Entries of requests that have ended leave in that order, too.
  std::vector<std::deque<Awaited>> awaited_;
  std::vector<std::pair<NodeIndex, uint64_t>> queued_;  // Scratch of wait_for_acks().
  Receipts receipts_;
  // By node, and the first token of their writes, which is also the id of their Hold.
  std::map<std::pair<NodeIndex, Token>, BasisPulls> basis_pulls_;
  std::vector<uint64_t> watched_;  // See Basis::is_watched. Some may have ended.
  bool have_bases_moved_ = false;
  CoordinatorCounts counts_;
};

}  // namespace dyno
