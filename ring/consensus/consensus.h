// SPDX-License-Identifier: Apache-2.0
//
// Raft for the groups of a ring. Start here; docs/internals/leaders.md has the details.
//
// A *group* is the set of replicas, one in each rack of a data center, that hold the same token
// ranges. Each group has its own Raft log and its own leader, and a node may be in several groups.
// Consensus owns one GroupMember for each of them, and knows who leads the other groups. It does no
// I/O. The steward passes it messages, and calls advance() in each *turn*, an iteration of the
// event loop of the network thread that has lane 0. The threads that run commands reach a log
// through proposals/.
//
// The main difference from Raft: the leader runs a command first, and holds the reply until the
// log has committed it. An entry has the changes that commands have made (*frames*), and not the
// commands. So a leader can run commands on all its threads, as a single node does.
//
//   the leader                                                   a follower
//   a command changes the keys, on any thread
//      |
//   proposals/  LeaderState has the open entry,
//      |        CommitWait holds the reply
//   log/        RaftLog gets the entry, on lane 0
//      |
//   raft/       Followers sends it ----------- Append ---------> raft/   LogReceiver appends it,
//               and counts the answers <------ Appended --------         LogRecords stores it
//      |
//   a majority has stored it ------------- the commit index ---> apply/  LogApplier merges it
//   proposals/  CommitWait is confirmed                                  into the keys
//
// The price is that a deposed leader's keys may have writes which the next leader's log lacks. It
// then replaces those *dirty* keys with copies from another member (apply/dirty_keys.h).
//
// Four more things differ from the Raft paper:
//
// - Reads need no messages. The leader answers under a lease (raft/followers.h), and can give its
//   followers read leases (raft/read_lease.h).
// - There is no InstallSnapshot. A member that lacks trimmed entries skips them, and pulls the keys
//   that differ. Until then it is not *caught up*, and runs no commands (apply/catch_up.h).
// - A member may lose its disk, or have none. It then votes under stricter rules (raft/election.h).
// - A group never changes its members or ranges. It ends instead: its leader appends a *seal* when
//   its commands have ended. The new groups serve once they have all that came before the seals.
//
// A group with one member has no log. Read group_member.h next, and then proposals/leader_state.h.
// For commands on several groups, see ring/transactions/transaction.h.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "ring/consensus/group_member.h"
#include "ring/consensus/proposals/leaders.h"
#include "ring/core/held_message.h"
#include "ring/core/view.h"
#include "ring/membership/membership.h"

namespace dyno {

class RollbackGuard;

struct ConsensusOptions {
  uint64_t kept_bytes_max = uint64_t{64} << 20;  // See MemberContext; of all groups together.
  // Is told which node has shown that this one's disk has gone back in time. May be empty.
  std::function<void(NodeIndex)> note_rollback = {};
};

class Consensus {
 public:
  // What the steward knows in a turn.
  struct Facts {
    bool is_filled = false;
    bool is_drained = false;  // No request of an earlier epoch runs.
    bool is_idle = false;     // The lanes have followed the last view that ended a leadership.
  };
  struct Committed {
    const Group* group = nullptr;  // Valid until the next epoch.
    SharedEntry entry;
  };

  Consensus(const Topology& topology, NodeIndex self, uint64_t draw,
            const ConsensusOptions& options, const Membership& members, EntryStore& store,
            StoreClock& clock, AntiEntropy& repair, SharedLogs& shared, Outbox& outbox);
  ~Consensus();

  // The node is durable, and has these records. Before anything else.
  void use_disk(RaftDisk& disk, const StoredLogs& stored);
  // Another epoch is installed. `is_filled`: the node has taken part in the one before.
  void follow(Now now, const Topology& before, bool is_filled);
  void link_up(NodeIndex node);
  void link_down(NodeIndex node);
  // See GroupMember.
  void note_busy(Now now, NodeIndex node);
  void lose_keys();
  // Regularly, for each other node.
  void note_trust(Now now, NodeIndex node, bool is_trusted);

  [[nodiscard]] static bool is_question(MessageKind kind);
  [[nodiscard]] static bool is_answer(MessageKind kind);
  // `link` is 0 for an answer.
  [[nodiscard]] Handled handle(Now now, LinkId link, NodeIndex from, const PeerMessage& message);
  // Appends what goes with a heartbeat.
  void tell_leads(NodeIndex to);
  // The same with an answer, for a node that gets no heartbeats of this one.
  void answer_with_leads(std::string* out) const;

  // Call it at the end of each turn of lane 0. Returns the own entries that have been committed:
  // they must be in the streams to other holders before the lane sends a watermark.
  [[nodiscard]] std::vector<Committed> advance(Now now, const Facts& facts);
  [[nodiscard]] int64_t next_timeout() const;
  // A new view is due at once.
  [[nodiscard]] bool has_news() const { return has_news_; }
  // Takes the states of all nodes from a new view, and adds the leaders. Returns whether this node
  // has stopped serving as the leader of some group.
  [[nodiscard]] bool decide(View* view, uint16_t own_rank);
  // It is caught up in all its groups, and those that have ended are sealed.
  [[nodiscard]] bool is_settled() const;
  // Likewise, and it remembers its votes: the group can do without another member.
  [[nodiscard]] bool is_sound() const;
  [[nodiscard]] bool has_dirty_keys() const;
  [[nodiscard]] std::string describe() const;

 private:
  void begin(Now now);
  void find_groups(Now now, const std::vector<Group>& before, bool is_new);
  void add_member(Now now, const Group& group, bool is_new);
  // A group that has ended did not commit these frames. The groups that follow it undo them.
  void reject(std::string_view frames, bool is_stored);
  void erase_log(GroupId id, std::span<const SharedEntry> entries) const;
  void erase_ended();
  void look_at_peers();
  [[nodiscard]] GroupMember* find(GroupId id) const;
  // The members that have not been given up are a majority.
  [[nodiscard]] bool may_elect(const Group& group) const;
  [[nodiscard]] bool has_ended(GroupId id) const { return groups_->find(id) == Groups::kNone; }
  [[nodiscard]] Handled handle_in(GroupMember& member, Now now, LinkId link, NodeIndex from,
                                  const PeerMessage& message);
  [[nodiscard]] Handled look_for_rollback(Now now, LinkId link, NodeIndex from,
                                          std::string_view extensions);
  // The aborted intents of groups that have ended while this node was deposed. It rolls them back,
  // and returns those that are to be closed.
  [[nodiscard]] std::vector<SharedIntent> take_orphans();
  // Those of transactions; some are for this node.
  void send(Now now, TransactionResolver::Messages messages);
  // Null if the group has ended for all its members, or has yet to begin.
  [[nodiscard]] const Group* find_anywhere(GroupId id) const;
  [[nodiscard]] Leads own_leads() const;
  void publish(Now now);
  void inherit_elections(const Groups& earlier);
  void assess(const Group& group, Leaders::OfGroup* of);

  const Topology& topology_;
  const ConsensusOptions options_;
  const Membership& membership_;
  LogLinks links_;
  MemberContext context_;
  const std::unique_ptr<RollbackGuard> rollbacks_;
  std::map<GroupId, KeptLog> kept_;  // Until it has begun.
  // What the disk keeps of groups that have ended, while it may name dirty keys.
  std::map<GroupId, std::vector<SharedEntry>> ended_;
  bool has_begun_ = false;
  SharedGroups groups_;
  std::vector<Group> former_;      // Of this data center, while the layout switches.
  std::vector<Group> unswitched_;  // All groups from before that.
  std::map<GroupId, std::unique_ptr<GroupMember>> members_;
  std::map<NodeIndex, Leads> leads_;
  std::map<NodeIndex, int64_t> distrusted_us_;              // Since when, of nodes that are up.
  int64_t now_us_ = 0;                                      // Of the last turn.
  std::map<GroupId, std::pair<uint64_t, uint64_t>> terms_;  // The last that was seen, and how many.
  std::map<GroupId, int64_t> served_us_;                    // When each group last had a leader.
  // Of the members that have been dissolved, so that the counts of Leaders only grow.
  struct {
    uint64_t elections = 0;
    uint64_t undone = 0;
    uint64_t proposals = 0;
  } dissolved_;
  SharedLeaderStates serving_;
  SharedLeaderStates ending_;
  int64_t expiry_limit_ms_ = INT64_MAX;
  bool has_been_sound_ = false;
  bool may_read_ = false;
  bool has_orphans_ = false;  // Perhaps.
  bool has_news_ = false;
  bool is_due_ = true;
};

}  // namespace dyno
