// SPDX-License-Identifier: Apache-2.0
//
// Runs the commands that a lane wants run here: those that other nodes forward, and those of this
// thread's own clients that wait for a quorum. Each runs in a session made from the facts that came
// with it (session_facts.h), since the client's own session may be on another node.
//
// A run is one command, a transaction, or several independent commands.
//
// A command that needs values from disk, or memory while there is none, is parked, together with
// later commands for the same slots, and tried again when the disk has progressed. So commands for
// one key run in the order in which they arrived.
//
// Other nodes take this one for dead if its lanes are silent. So a run of several commands is also
// parked until the next turn after a few milliseconds, and so are all runs once a turn has had its
// share of them.
//
// A reply that is too large to send to another node is replaced by an error. Requests that follow
// more than ring.pending_limit of replies in one turn are refused: otherwise a few short requests
// could fill the memory of one node after another.
//
// KEYS looks at all keys, which may take seconds, so another thread runs it: other nodes would take
// this node for dead if it were silent for that long.
//
// A blocking command keeps its session until it is served or times out. Network thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "protocol/resp_request.h"
#include "ring/lane.h"
#include "src/network/client.h"
#include "src/network/side_thread.h"
#include "src/peers/ring_store.h"
#include "src/peers/session_facts.h"
#include "src/storage/value_store.h"

namespace dyno {

class EventLoop;
class NetworkThread;
class RingNode;

class RemoteRuns {
 public:
  RemoteRuns(RingNode& node, NetworkThread& thread, EventLoop& loop, Lane& lane, RingStore& store,
             LogDisk* log);
  ~RemoteRuns();

  void begin_turn();
  // Runs were out of time: the next turn should begin at once, and with catch_up().
  [[nodiscard]] bool is_behind() const { return is_behind_; }
  // Goes on with them. Their earlier replies, of which the links still have `unsent_bytes`, count
  // for this turn. REQUIRES: the thread has no unpublished frames.
  void catch_up(size_t unsent_bytes);
  // Runs it, and then tells the lane: at once, unless it blocks or is parked.
  void run(Outbox::Run& run);
  // Answers blocked commands whose deadline has come.
  void time_out(int64_t now_ms);
  // The clients of that node could not be told of an element: they take none.
  void end_waits_of(NodeIndex node);
  // Tries the parked commands again, when the disk has progressed.
  void try_parked();
  [[nodiscard]] size_t blocked() const { return blocked_.size(); }
  [[nodiscard]] size_t parked() const { return parked_.size(); }

 private:
  enum class Ran : uint8_t { kDone, kBlocked, kAwaitsDisk, kOutOfTime };
  // The results of a run's commands that ran before one was parked.
  struct Progress {
    std::string replies;
    std::vector<Frame> frames;
    bool is_logged = false;  // They have written to the log.
    Stamp before = 0;        // All their writes have later stamps; 0: they have no frames.
    uint32_t disk_asks = 0;  // As in Session, for the command that waits.
    AwaitedValue awaited;
  };
  struct Parked {
    Outbox::Run run;
    Progress progress;
    std::vector<SlotIndex> slots;
    bool is_write = false;
    bool needs_memory = false;
  };
  struct Blocked {
    std::unique_ptr<Client> session;
    uint64_t ticket = 0;
  };

  [[nodiscard]] std::unique_ptr<Client> make_session();
  void refuse(const Outbox::Run& run, std::string_view text);
  // Runs it on the other thread, if it belongs there.
  [[nodiscard]] bool run_aside(const Outbox::Run& run);
  // The slots that its commands touch, and whether one of them may need memory.
  [[nodiscard]] Parked needs_of(const Outbox::Run& run);
  // Memory, or the log of writes for the disk, is full.
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] bool has_too_many_replies() const;
  [[nodiscard]] bool is_out_of_time() const;
  [[nodiscard]] bool has_to_wait(const Parked& parked) const;
  void park(Parked parked);
  // False: it awaits the disk or the next turn, and keeps the commands that have not run.
  [[nodiscard]] bool try_run(Outbox::Run& run, Progress& progress);
  // Writes that the lane does not have yet limit the watermark.
  void limit_watermark();
  // Leaves the replies in the session's `out`. If it has to wait, the run keeps the commands that
  // have not run; `earlier_bytes` is the size of the replies from before such waits.
  [[nodiscard]] Ran run_requests(Client& session, const SessionFacts& facts, Outbox::Run& run,
                                 RequestParser& parser, size_t earlier_bytes);
  [[nodiscard]] bool watches_hold(Client& session, const SessionFacts& facts);
  [[nodiscard]] bool is_unchanged(const WatchedVersion& watched);
  // Answers a blocked command as at its timeout, unless it is being served.
  void end_wait(uint64_t run);
  void forget_blocked(uint64_t run);
  void served(uint64_t run, const std::shared_ptr<Waiter>& waiter);

  RingNode& node_;
  NetworkThread& thread_;
  EventLoop& loop_;
  Lane& lane_;
  RingStore& store_;
  LogDisk* const log_;      // Null unless the node is durable.
  size_t reply_bytes_ = 0;  // Of this turn.
  int64_t spent_us_ = 0;    // Likewise.
  bool is_behind_ = false;  // Some run is parked for lack of time.
  size_t aside_ = 0;        // Runs on the other thread.
  std::unique_ptr<Client> session_;
  RequestParser parser_;
  std::unordered_map<uint64_t, Blocked> blocked_;       // By run.
  std::unordered_map<uint64_t, uint64_t> tickets_;      // Their runs, by SessionFacts::ticket.
  std::set<std::pair<int64_t, uint64_t>> deadlines_;    // Of those that have one.
  std::deque<Parked> parked_;                           // In the order in which they came.
  std::unordered_map<SlotIndex, size_t> parked_slots_;  // How many of those touch a slot.
  SideThread side_;                                     // Ends first.
};

}  // namespace dyno
