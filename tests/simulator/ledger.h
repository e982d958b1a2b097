// SPDX-License-Identifier: Apache-2.0
//
// The complete history, which only the simulator can know: every fact of every frame that any node
// wrote, and every request with the answer that its client got. The checks judge by it.
//
// A fact belongs to a place within its key: the element's name; for a string the empty name; for a
// list "#" and the element's identity. Of two facts of a place, the one with the larger rank
// counts. The rank is the stamp, except that removal from a list is final and outranks everything.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/stamp.h"
#include "ring/core/log_disk.h"
#include "ring/core/request.h"
#include "ring/core/topology.h"

namespace dyno::simulator {

using Place = std::string;

// One fact of a frame.
struct Write {
  FactKind kind{};
  Place place;
  Stamp stamp = 0;
  Stamp rank = 0;
  Stamp born = 0;  // A clear with a later stamp removes it. Of a list's element: its identity's.
  bool alive = false;
  std::string value;
  Total total;
  size_t frame = 0;  // Index of Ledger::frames.
};

// The facts of a frame with their keys, without those that are not judged, such as deadlines.
[[nodiscard]] std::vector<std::pair<std::string, Write>> writes_of(std::string_view frame);

// What a node holds of a key.
struct HeldKey {
  // Whether it holds this very write, and nothing that supersedes it.
  [[nodiscard]] bool has(const Write& write) const;
  // Whether it holds a removal that has observed this total.
  [[nodiscard]] bool has_removed(const Write& total) const;

  Stamp clear = 0;
  std::map<Place, Write> cells;
  std::map<std::pair<Place, Actor>, Total> totals;
  std::map<std::pair<Place, Actor>, Total> observed;
};
// `state` is the key's whole state as a frame, or empty when the node holds nothing.
[[nodiscard]] HeldKey held_of(std::string_view state);

struct WrittenFrame {
  uint64_t op = 0;
  NodeIndex origin = kNoNode;
  uint32_t incarnation = 0;
  std::string bytes;
  int64_t amount = 0;        // What its command added to a counter.
  int64_t run = 0;           // See Moment; 0: a merge has served its request.
  LogPosition position = 0;  // On the disk of its origin.
  bool is_in_log = false;
};

// A write that a node must know before it runs a later quorum request.
struct Due {
  Write write;
  uint64_t op = 0;  // The request that acknowledged or showed it.
};

// The history of a key, in the order of its writes.
struct KeyHistory {
  std::vector<Write> writes;
  std::vector<Stamp> clears;
  std::map<Place, std::vector<size_t>> gone;  // Removals, as indexes of writes.
  std::map<std::pair<Place, Actor>, std::vector<size_t>> observed;
  // By data center and place, for counters also by actor. The place of a clear is "*".
  std::map<std::pair<uint16_t, std::string>, Due> dues;
};

// The kind of commands that a key gets. The key's first letter names it.
enum class Family : uint8_t {
  kText,      // t  strings
  kCounter,   // c  INCRBY of positive amounts only
  kHash,      // h  fields, some of them counters
  kSet,       // s
  kZSet,      // z  members, some of them counters
  kQueue,     // q  LPUSH, LINSERT, and RPOP or BRPOP
  kPair,      // {  two counters that a transaction or a script increments together
  kTwins,     // m  two sets, with commands that move, store, copy or rename from one to the other
  kLock,      // l  SET NX, a new key every few requests
  kTimed,     // x  strings with deadlines; replicas must be equal at the end
  kLong,      // b  strings that are changed in part; replicas must be equal at the end
  kStream,    // e  entries, and a group that reads them
  kDocument,  // j  see modules.h, also for the next
  kFilter,    // f
};

[[nodiscard]] inline bool is_judged(const std::string& key) {
  return key.front() != 'x' && key.front() != 'b' && key.front() != 'j' && key.front() != 'f';
}

// The oracle knows what commands must show of it.
[[nodiscard]] inline bool is_modelled(const std::string& key) {
  return is_judged(key) && key.front() != 'e';
}

// As Op::place.
inline constexpr const char* kGroupCreation = "creation";

// When a request has run, or has been served as a pop that waits.
struct Moment {
  [[nodiscard]] bool is_service() const { return run != order; }

  int64_t order = 0;  // Its place among all moments. Time does not tell: many share a microsecond.
  int64_t run = 0;    // The order of the run that has made its writes.
  uint16_t dc = 0;
  std::string reply;
};

struct Op {
  [[nodiscard]] bool is_quorum() const {
    return level != Level::kDcOne && level != Level::kDcPrimary && level != Level::kDcPair;
  }
  [[nodiscard]] bool blocks() const { return verb == "BRPOP"; }

  uint64_t id = 0;
  bool write = false;
  Family family = Family::kText;
  std::vector<std::string> keys;
  std::string verb;
  Place place;  // The element that the command names, if it names one.
  int64_t amount = 0;
  std::string command;  // One request or more.
  Level level = Level::kDcOne;
  NodeIndex node = kNoNode;  // The node that the client sent it to.
  uint16_t dc = 0;           // Where it ran last; the promises of its level hold there.
  int lane = -1;             // The lane of that node; -1: any.
  int64_t timeout_us = 0;    // Of a pop that blocks; 0: none.
  int64_t stays_us = 0;      // Until the client of such a pop goes; 0: it does not.
  int64_t began_us = 0;
  int64_t ended_us = -1;  // When it was answered or its node died; -1: not yet.
  bool done = false;      // Answered with the outcome kDone.
  bool refused = false;   // Answered that nothing was or will be applied.
  // At quorum levels: its answer, the order of the last moment before that, and its own moments.
  std::string reply;
  int64_t ended_order = 0;
  std::vector<Moment> moments;
  bool is_leased = false;  // A follower has answered it.
  int runs = 0;
  bool may_run_again = false;  // Its last run was in a log, and may have been undone.
  bool had_replicas = false;   // In its data center, when it ran.
  bool has_taken = false;      // It has waited, and another request's write has served it.
  bool is_left = false;        // By its client.
  uint64_t healthy = 0;        // The healthy period in which it began; 0: the ring was not healthy.
  // By the data center in which it may run, and by key.
  std::map<uint16_t, std::vector<std::pair<std::string, Due>>> must_see;
  std::map<NodeIndex, std::string> unseen;  // By node: which due write it lacked in its last run.
};

struct Ledger {
  std::vector<WrittenFrame> frames;
  std::map<std::string, KeyHistory> keys;
  std::map<uint64_t, std::vector<size_t>> by_op;  // Indexes of frames.
  std::map<uint64_t, Op> ops;
  std::map<int64_t, int64_t> commits;  // By run: the order of the last moment before its commit.

  void add(WrittenFrame frame);
  // Whether a node that holds `held` of the key knows the write, or something that supersedes it.
  // Removals up to `horizon` may have been forgotten.
  [[nodiscard]] bool is_known(const std::string& key, const HeldKey& held, const Write& write,
                              Stamp horizon) const;
  // Whether something removed the write, or it is a removal itself.
  [[nodiscard]] bool is_undone(const std::string& key, const Write& write) const;
  // How many requests have created the group of this stream.
  [[nodiscard]] size_t group_creations(const std::string& key) const;
  // From now on, quorum requests in the data center must see the write.
  void make_due(const std::string& key, uint16_t dc, Due due);

 private:
  [[nodiscard]] Stamp forgotten_rank(const std::string& key, const Write& write,
                                     Stamp horizon) const;
};

}  // namespace dyno::simulator
