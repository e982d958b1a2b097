// SPDX-License-Identifier: Apache-2.0
//
// Runs the commands that a lane wants run here: those that other nodes forward, and those of this
// thread's own clients that cannot run inline. Each runs in a session made from the facts that came
// with it (session_facts.h), since the client's own session may be on another node.
//
// A run is one command, a transaction, or several independent commands.
//
// A command that needs values from disk, or memory while there is none, is parked, together with
// later commands for the same slots, and tried again when the disk has progressed. So commands for
// one key run in the order in which they arrived. Those that are still parked when their sender
// gives up are refused.
//
// So is a command whose key a transaction over several owners has locked. The runs of such
// transactions come with an order for the lock table, and wait behind no others.
//
// Other nodes take this one for dead if its lanes are silent. So a run of several commands is also
// parked until the next turn after a few milliseconds, and so are all runs once a turn has had its
// share of them.
//
// A run is also parked while its link has too many replies to send (reply_windows.h). It then holds
// up only the later runs of that link. A reply that is too large to send to another node is
// replaced by an error. Requests that still follow more than ring.pending_limit of replies, in one
// turn or on their link, are refused: otherwise a few short requests could fill the memory of one
// node after another.
//
// While one command takes long, another thread takes over the loop (network/loop_drivers.h). The
// run is then away: it counts as parked until its thread hands in the result. A run of several
// clients does not wait for a long command: it is handed back, and comes again client by client.
//
// A blocking command keeps its session until it is served or times out. For the thread that drives
// the loop only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "ring/lane.h"
#include "ring/transactions/order_run.h"
#include "src/clients/client.h"
#include "src/peers/host/lane_host.h"
#include "src/peers/host/ring_context.h"
#include "src/peers/host/ring_now.h"
#include "src/peers/host/ring_state.h"
#include "src/peers/serving/kept_places.h"
#include "src/peers/serving/reply_windows.h"
#include "src/peers/serving/session_facts.h"
#include "src/peers/store/ring_store.h"
#include "src/storage/cold/value_store.h"

namespace dyno {

class EventLoop;
class HeldWatches;
class NodeLocks;
class OwnKeys;

class RemoteRuns {
 public:
  // What the threads of the node share.
  struct Node {
    const RingContext& context;
    const RingState& ring;
    Replica& replica;
    SharedLogs& logs;
    NodeLocks& locks;
    HeldWatches& held_watches;
    const OwnKeys& own_keys;
    // Whether WATCH goes by the versions of keys, and not by held watches.
    std::function<bool()> has_versions;
  };

  RemoteRuns(Node node, LaneHost& thread, EventLoop& loop, Lane& lane, RingStore& store,
             LogDisk* log, ReplyWindows::Unsent unsent);
  ~RemoteRuns();

  // A turn that another thread has taken over has not ended: it gets no new share of time.
  void end_turn();
  // Parked runs may be able to go on: the next turn should begin at once, and with catch_up().
  [[nodiscard]] bool is_behind() const { return is_behind_ || windows_.may_reopen(); }
  // What parked runs wait for may have come.
  void retry_soon() { is_behind_ |= !parked_.empty(); }
  // Queues them for run_queued(). The replies that they have so far count for this turn.
  void catch_up();
  // Queues new runs, and empties `runs`. REQUIRES: run_queued() has returned since the last call.
  void queue(std::vector<Outbox::Run>& runs);
  // Runs them, and tells the lane of each: at once, unless it blocks or is parked. Does not return
  // if the loop is taken over meanwhile; the next call goes on with the rest.
  void run_queued();
  // For the thread that takes over the loop from one in run_queued().
  void take_over();
  // In each turn: lets those who wait for the runs that are away know that they are still running.
  void tell_of_long_runs();
  // Answers blocked commands whose deadline has come.
  void time_out(int64_t now_ms);
  // The same for one whose client has gone. If it has not blocked yet, it ends when it does.
  void withdraw(uint64_t run);
  [[nodiscard]] size_t blocked() const { return blocked_.size(); }
  [[nodiscard]] size_t parked() const { return parked_.size(); }

 private:
  enum class Ran : uint8_t { kDone, kBlocked, kAwaitsDisk, kOutOfTime };
  // The results of some commands of a run.
  struct Progress {
    std::string replies;
    std::vector<Frame> frames;
    CommitWait commit_wait;
    std::vector<DueCompaction> due_compactions;
    bool uses_any_key = false;
    bool is_logged = false;  // They have written to the log.
    Stamp before = 0;        // All their writes have later stamps; 0: they have no frames.
    Attempts attempts;       // Of the command that waits.
    AwaitedValue awaited;
    uint64_t lock_epoch = 0;  // See Session::awaits_lock.
    int64_t parked_us = 0;    // For the first time.
    // From then on it does not begin if it is withdrawn, since pushes may have overtaken it.
    int64_t overtaken_us = kNever;
  };
  // One go at a run. It belongs to the thread that runs the commands.
  struct Attempt {
    Ran ran = Ran::kDone;
    size_t ran_bytes = 0;  // Of the requests that are done with.
    bool is_late = false;  // The remaining commands are refused.
    bool has_loop = true;
    Progress progress;
  };
  // What a run has while its thread is without the loop.
  struct Away {
    std::unique_ptr<Client> session;
    Stamp watermark_hold = 0;
    std::shared_ptr<Waiter> served;  // It has blocked, and was served before it was back.
  };
  // A run, and how far it has come. While it is away, `run` must not change.
  struct Job {
    Outbox::Run run;
    Progress progress;
    std::optional<Away> away;
    std::optional<OrderRun> order;
    WaitPlace wait;
    // These are set by note_needs().
    std::vector<SlotIndex> slots;
    bool needs_memory = false;
  };

  [[nodiscard]] std::unique_ptr<Client> make_session();
  void refuse(const Outbox::Run& run, std::string_view text);
  // Prefetches what the next new runs will touch. Returns for how many, at least one.
  [[nodiscard]] size_t prefetch(std::span<const Outbox::Run> runs);
  void start(Outbox::Run& run);
  void retry(std::unique_ptr<Job> job);
  void note_needs(Job& job);
  // Memory, or the log of writes for the disk, is full.
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] bool has_too_many_replies(size_t earlier_bytes = 0) const;
  [[nodiscard]] bool is_out_of_time() const;
  [[nodiscard]] bool lacks_thread(const Job& job) const;
  // It is of several clients and has not begun, and one of them needs the keys of a slow command.
  [[nodiscard]] bool delays_bystanders(Job& job);
  [[nodiscard]] bool awaits_link(const Job& job);
  // It does not hold its slots meanwhile.
  void park_for_link(std::unique_ptr<Job> job);
  [[nodiscard]] bool has_to_wait(const Job& job) const;
  void park(std::unique_ptr<Job> job);
  // Runs current_, and parks it if it has to wait.
  void try_current(bool is_late);
  // False if current_ was answered or parked instead.
  [[nodiscard]] bool passes_locks(bool* is_late);
  static void apply_order(const LockOrder& order, Session& session, SessionFacts* facts);
  [[nodiscard]] OrderRun::Place order_place();
  // The node owns what that layout says, and has the writes of the former owners.
  [[nodiscard]] bool serves_layout(uint32_t switched) const;
  void note_elections();
  [[nodiscard]] Quiet quiet_of(const Job& job, AtomicWrite own = {});
  // Tells the lane the result. False: the job keeps the commands that have not run, and must wait.
  [[nodiscard]] bool conclude(Job& job, Attempt attempt, std::unique_ptr<Client>& session);
  void take_back(Job& job, Attempt attempt);
  // Writes that the lane does not have yet limit the watermark.
  void limit_watermark();
  // Makes the session stand for the client whose request this is.
  void prepare(Client& session, const SessionFacts& facts, const Outbox::Run& run);
  // These leave the replies in the session's `out`, and use nothing that belongs to the loop.
  void run_requests(Client& session, const SessionFacts& facts, const Job& job, Attempt* attempt);
  // For LockOrder::may_end. If the script needs other keys, its trace takes the place of its reply.
  void try_script(Client& session, const SessionFacts& facts, Job& job, Attempt* attempt);
  // Whether a key of the run has expired since an earlier step of its transaction used it.
  [[nodiscard]] bool has_lapsed(const Job& job, int64_t began_ms);
  void run_command(Client& session, Args args, int64_t now_ms, Attempt* attempt);
  [[nodiscard]] bool watches_hold(Client& session, const SessionFacts& facts, Attempt* attempt);
  [[nodiscard]] bool is_unchanged(const WatchedVersion& watched);
  void begin_wait(const Job& job, std::unique_ptr<Client> session);
  // Answers a blocked command as at its timeout, unless it is being served.
  void end_wait(uint64_t run, bool may_keep_place = false);
  void keep_place(WaitPlace wait, const std::shared_ptr<Waiter>& waiter);
  void forget_blocked(uint64_t run);
  void served(uint64_t run, const std::shared_ptr<Waiter>& waiter);

  const Node node_;
  LaneHost& thread_;
  EventLoop& loop_;
  Lane& lane_;
  RingStore& store_;
  LogDisk* const log_;  // Null unless the node is durable.
  ReplyWindows windows_;
  size_t reply_bytes_ = 0;  // Of this turn.
  int64_t spent_us_ = 0;    // Likewise.
  int64_t began_us_ = 0;    // When current_ began to run.
  size_t away_count_ = 0;
  int64_t next_telling_us_ = 0;
  uint64_t elections_ = 0;
  bool is_behind_ = false;
  std::unique_ptr<Client> session_;
  struct Blocked {
    std::unique_ptr<Client> session;
    WaitPlace wait;
  };
  std::unordered_map<uint64_t, Blocked> blocked_;     // By run.
  std::set<std::pair<int64_t, uint64_t>> deadlines_;  // Of those that have one.
  KeptPlaces places_;

  // The runs that are not done, in the order in which they came.
  std::deque<std::unique_ptr<Job>> parked_;
  std::unique_ptr<Job> current_;  // Used again for the next, unless it is parked.
  std::deque<std::unique_ptr<Job>> retried_;
  std::vector<Outbox::Run> fresh_;
  size_t next_fresh_ = 0;
  std::unordered_map<SlotIndex, size_t> parked_slots_;  // How many of parked_ hold a slot.
};

}  // namespace dyno
