// SPDX-License-Identifier: Apache-2.0
//
// Faults that the simulator can plant, one at a time, to show that its checks find them. In the
// process is_planted() is a constant, and the code that depends on it is not compiled.
#pragma once

#include <cstdint>

namespace dyno {

enum class PlantedFault : uint8_t {
  kNone = 0,
  kUnagedFrontier,       // Tombstones are dropped as soon as all nodes know them.
  kFixedGrace,           // Tombstones are dropped after a while, known or not.
  kPredecessorDropped,   // A node that lost its memory leaves the frontier at once.
  kFirstLaneOnly,        // A peer's watermark is that of its first lane.
  kMarksWhileDirty,      // A stream that skipped frames still sends marks.
  kShelfForgotten,       // Hints on disk are dropped, and their slots do not become dirty.
  kSkipsAway,            // A frame that waits for values counts as merged.
  kRefusedCounts,        // A frame that is refused counts as merged.
  kLateAnswers,          // State is merged however old the answer is.
  kLiveDigestsOnly,      // Slots are compared without tombstones.
  kServesEmpty,          // A node that lost its memory serves at once.
  kOneDonor,             // A node serves after pulling from one of its donors.
  kIgnoresCallers,       // An empty node does not wait for a donor that only it cannot reach.
  kAnyPullFills,         // A pull from a peer that is being filled counts like one from a donor.
  kPartCovers,           // A donor of some keys counts for all.
  kCompleteAtEnd,        // A pull brings what the peer has when it ends.
  kHintCounts,           // A frame queued for a replica counts as acknowledged.
  kSkippedCounts,        // A skipped frame counts as acknowledged.
  kPullsAtOnce,          // A new process pulls before its peers know that the old one has ended.
  kStaleCompare,         // A read compares with other data centers, but does not merge.
  kNothingAwaited,       // A postponed answer counts before the streams have brought what it had.
  kClaimsAllWrites,      // A node that pulls a large key claims to have every write so far.
  kRefusesLate,          // A write whose link broke counts as not applied.
  kRetriesWrites,        // A write whose link broke is tried at another origin.
  kOutlivesLink,         // A pop goes on waiting when the link of its client's node has closed.
  kTrustsOldData,        // A node that returns with outdated data keeps it.
  kTrustsGivenUp,        // A node that was given up while running keeps its data.
  kDropsOnlyCopy,        // A stale node drops what its peers have never had.
  kKeepsBirth,           // Data that was dropped, or has a gap, keeps its birth.
  kIgnoresGaps,          // A stale node drops what a peer has lost, and the others have missed.
  kForeignHorizon,       // A horizon is passed on to nodes that it did not wait for.
  kSameIncarnation,      // A process that lost its memory keeps its incarnation.
  kLeasesAtOnce,         // A process counts as its rack's actor as soon as it serves.
  kAnyIncarnation,       // Frames that a gateway relays count whichever process has sent them.
  kAcksBeforeSync,       // A replica acknowledges what its disk does not have yet.
  kRepliesBeforeSync,    // An origin answers before its own disk has the write.
  kUnloggedCounts,       // A replica whose sync has failed counts towards a quorum.
  kFlushesAllTokens,     // A flush covers the keys of the other nodes of its rack, too.
  kRestoresAtOnce,       // A lost key is pulled from peers that have yet to get its last writes.
  kTrustsDamaged,        // A pull counts although the peer could not read some keys.
  kForgetsDrop,          // A node that ended while it dropped its data restarts as complete.
  kBelievesGivenUp,      // An empty node is filled by one that does not know that it was given up.
  kHolesComplete,        // Salvaged data claims what it did before.
  kNoParting,            // A data center that is given up leaves no gap.
  kDropsBesideEmpty,     // A stale node stops waiting for silent peers when an empty one is up.
  kStaysStale,           // A horizon counts although all that had reached it are lost.
  kEqualsFill,           // Nodes that have dropped their data serve while their donors are away.
  kPrimaryWithoutYield,  // A node runs as primary before the former one has stopped.
  kPrimaryLacksStream,   // Or before the writes of the former one have arrived.
  kIgnoresAccepted,      // A proposer does not repeat a document that some node has accepted.
  kPromisesUndrained,    // A node votes while requests of an earlier epoch still run.
  kNoBarrier,            // A phase ends before the writes of the one before have arrived.
  kAwaitsDeparted,       // A node that no longer shares keys stays in the frontier.
  kNoHandoff,            // A node runs commands on a range as soon as it owns it.
  kHorizonMoves,         // Tombstones are dropped while a range is copied.
  kNoCleanup,            // A node keeps the keys of a range that it has lost.
  kFlushesUnclipped,     // A node's earlier flushes cover a range that it gains.
  kNoRerouting,          // A request that a former owner refuses is not routed again.
  kLocksShared,          // Two transactions may hold a key to write it.
  kIgnoresLocks,         // A command on one owner does not wait for a lock.
  kAbortsInDoubt,        // An owner that has lost the coordinator does not ask the others.
  kCommitsAfterNo,       // An owner that has said no accepts the coordinator's commit.
  kLocksForEver,         // A lock whose coordinator has gone does not expire.
  kYieldsLocks,          // A primary hands over while transactions hold locks on it.
  kRepliesUncommitted,   // A reply does not wait for the commit of what it has written or seen.
  kReadsWithoutLease,    // A leader answers reads whether or not it has the lease.
  kExportsUncommitted,   // Repair passes on writes that are not committed.
  kForgetfulVotes,       // A member that has lost its log votes like any other.
  kVotesDespiteLease,    // A member votes while the leader may still count on its promise.
  kMarksPassLog,         // A watermark passes writes that the node has not got from a log yet.
  kRepeatsBlindly,       // A write in doubt runs again, whatever the log has.
  kIgnoresSeal,          // A new group serves before the former one has ended.
  kKeepsRejected,        // A deposed leader keeps the writes that were not committed.
  kForgetsBeforeCopy,    // Or forgets their keys before it has their copies.
  kKeepsLastCopies,      // Or, if no member is caught up, keeps them without the log.
  kServesAlone,          // A leader serves although no other member is caught up.
  kDecidesUnprepared,    // A transaction is decided although a participant has not prepared it.
  kInheritsNoLocks,      // A new leader leaves the keys of prepared transactions unlocked.
  kForgetsDecisions,     // A decision is forgotten before all participants have finished.
  kAbsentWhileHeld,      // A group calls a transaction absent that it may still decide.
  kKeepsAborted,         // A leader keeps what an aborted transaction has written.
  kExportsIntents,       // Repair passes on what an undecided transaction has written.
  kTrimsOpen,            // A log is trimmed beyond the records of an open transaction.
  kTrustsOldLocks,       // A transaction does not check that its leaders still lead.
  kRestartKeepsIntents,  // A restarted leader keeps what undecided transactions have written.
  kCommitsPastReaders,   // A leader commits without a follower that has a read lease.
  kReadsUnmerged,        // A follower answers reads although it has yet to merge a write.
  kReadsUndecided,       // Or although a transaction has written the key.
};

#ifdef DYNO_PLANTED_FAULTS
inline PlantedFault planted_fault = PlantedFault::kNone;
[[nodiscard]] inline bool is_planted(PlantedFault fault) {
  return planted_fault == fault;
}
inline void plant(PlantedFault fault) {
  planted_fault = fault;
}
#else
inline void plant(PlantedFault) {}
[[nodiscard]] constexpr bool is_planted(PlantedFault) {
  return false;
}
#endif

}  // namespace dyno
