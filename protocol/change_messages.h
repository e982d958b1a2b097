// SPDX-License-Identifier: Apache-2.0
//
// The messages by which nodes agree on the ring's document (ring/core/document.h), and carry out a
// change of its members.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/link_messages.h"

namespace dyno {

// Extension of a hello and a welcome, from epoch 1 on.
inline constexpr uint8_t kMemberTag = 150;
struct MemberOf {
  uint64_t ring_id = 0;
  uint64_t founding = 0;  // Hello::topology in epoch 0.
  uint32_t epoch = 0;
  uint64_t hash = 0;  // Of the document.
  uint16_t node = 0;
  void visit(auto& codec) { codec(ring_id, founding, epoch, hash, node); }
};

// Body of kDocument. Also an extension of a hello or a refusal, for a node that is behind.
inline constexpr uint8_t kDocumentTag = 151;
struct DocumentBytes {
  std::string_view bytes;
  void visit(auto& codec) { codec(bytes); }
};

// Body of kEpoch: what follows on this link belongs to that epoch.
struct EpochNumber {
  uint32_t epoch = 0;
  void visit(auto& codec) { codec(epoch); }
};

// What a node's data takes, and may take; 0: there is no limit.
struct MemoryUse {
  uint64_t used_bytes = 0;
  uint64_t limit_bytes = 0;
  void visit(auto& codec) { codec(used_bytes, limit_bytes); }
};

// Extension of a heartbeat and its answer.
inline constexpr uint8_t kStandingTag = 150;
struct Standing {
  uint32_t epoch = 0;
  // The sender's clock when its last request of an earlier epoch had ended; 0: some still run.
  uint64_t drained = 0;
  MemoryUse memory;
  void visit(auto& codec) { codec(epoch, drained, memory); }
};

// How much of a change is copied.
struct CopyCounts {
  uint64_t slots = 0;
  uint64_t slots_left = 0;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  void visit(auto& codec) { codec(slots, slots_left, keys, bytes); }
};

// Answers kPoll, and is part of a promise.
struct Progress {
  uint32_t epoch = 0;
  bool is_drained = false;
  bool is_ready = false;    // It has done its own work of the phase,
  uint64_t barrier = 0;     // and both by this stamp.
  uint64_t published = 0;   // It has all writes up to here, also after a restart.
  bool is_crowded = false;  // By tombstones.
  CopyCounts copied;
  void visit(auto& codec) {
    codec(epoch, is_drained, is_ready, barrier, published, is_crowded, copied);
  }
};

// Body of kPoll: what the leader of a change knows of it.
struct ChangeSummary {
  // Why a node holds the change up.
  enum class Wait : uint8_t { kNone, kIsDown, kDrains, kWorks, kLacksWrites };

  uint32_t epoch = 0;
  CopyCounts copied;
  Wait wait = Wait::kNone;
  uint16_t node = 0;
  void visit(auto& codec) {
    codec(epoch, copied, wait, node);
    codec.require(wait <= Wait::kLacksWrites);
  }
};

// The steps of Paxos, for the successor of the document with this epoch.
struct Prepare {
  uint32_t epoch = 0;
  uint64_t hash = 0;
  uint64_t ballot = 0;
  void visit(auto& codec) { codec(epoch, hash, ballot); }
};
struct Promise {
  uint32_t epoch = 0;
  uint64_t ballot = 0;    // That of the question.
  uint64_t promised = 0;  // The same if the promise is given; larger if another has it.
  uint64_t accepted = 0;  // The ballot of `document`; 0: there is none.
  std::string document;
  Progress progress;
  void visit(auto& codec) { codec(epoch, ballot, promised, accepted, document, progress); }
};
struct Accept {
  uint32_t epoch = 0;
  uint64_t ballot = 0;
  std::string_view document;
  void visit(auto& codec) { codec(epoch, ballot, document); }
};
struct Accepted {
  uint32_t epoch = 0;
  uint64_t ballot = 0;
  bool is_accepted = false;
  void visit(auto& codec) { codec(epoch, ballot, is_accepted); }
};

// A node that wants to become a member.
struct Applicant {
  std::string name;  // In a kJoin it may be empty: its address.
  std::string dc;
  std::string rack;
  std::string host;  // In a kJoin it may be empty: the host that it dials from.
  uint16_t port = 0;
  bool wants_ranges = true;
  uint64_t limit_bytes = 0;  // See MemoryUse.
  void visit(auto& codec) { codec(name, dc, rack, host, port, wants_ranges, limit_bytes); }
};

// What an operator or an applicant wants of the members, by their numbers.
struct MemberEdit {
  std::vector<Applicant> joins;
  std::vector<uint16_t> add;       // Spares that get ranges.
  std::vector<uint16_t> leave;     // They hand theirs over.
  std::vector<uint16_t> remove;    // They are dead.
  std::vector<uint8_t> rebalance;  // Racks.
  bool aborts = false;
  bool may_drop_racks = false;
  bool is_forced = false;
  void visit(auto& codec) {
    codec(joins, add, leave, remove, rebalance, aborts, may_drop_racks, is_forced);
  }
};

// Body of kPetition, which has no answer: asks the leader to propose the edit in this epoch.
struct Petition {
  uint32_t epoch = 0;
  MemberEdit edit;
  void visit(auto& codec) { codec(epoch, edit); }
};

struct RingSetting {
  std::string name;
  std::string value;
  void visit(auto& codec) { codec(name, value); }
};
// Sent in place of a hello, again and again on new links until the answer is final.
struct Join {
  uint32_t magic = kPeerMagic;
  std::string_view cluster;  // Empty: any.
  uint64_t ring_id = 0;      // Of the ring that it has been in; 0: none.
  Applicant applicant;
  std::vector<RingSetting> settings = {};  // Those that the ring must have, too.
  bool has_data = false;                   // So it can only be a member already.
  void visit(auto& codec) { codec(magic, cluster, ring_id, applicant, settings, has_data); }
};
struct JoinAnswer {
  enum class Result : uint8_t { kJoined, kAskAgain, kRefused };

  Result result = Result::kAskAgain;
  std::string reason;  // May be empty with kAskAgain.
  // With kJoined: its number, the document, and the settings that all nodes must share.
  uint16_t node = 0;
  std::string document;
  std::vector<RingSetting> settings;
  void visit(auto& codec) {
    codec(result, reason, node, document, settings);
    codec.require(result <= Result::kRefused);
  }
};

}  // namespace dyno
