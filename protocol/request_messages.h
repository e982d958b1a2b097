// SPDX-License-Identifier: Apache-2.0
//
// The bodies of the messages that a client's request causes: forward, compare, hold, publish.
// peer_message.h has their grammar.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "protocol/history_place.h"
#include "protocol/token.h"

namespace dyno {

struct KeyName {
  DatabaseIndex db = 0;
  std::string_view key;
  void visit(auto& codec) {
    codec.database(db);
    codec(key);
  }
};

// A client's request, sent to a node that owns its keys. `hops` counts how often it was forwarded.
struct Forward {
  uint8_t hops = 0;
  uint8_t level = 0;
  bool write = false;
  uint32_t timeout_ms = 0;
  std::vector<KeyName> keys;
  std::string_view context;  // What the command needs to know of its session; src/ owns the format.
  std::string_view command;  // As the client sent it.
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(hops, level, write, timeout_ms, keys, context, command);
    codec.rest(extensions);
  }
};
// Extension of a forward: no other node may run the request, so the acceptor waits for its turn.
inline constexpr uint8_t kPinnedTag = 128;
struct Pinned {
  bool is_pinned = false;
  void visit(auto& codec) { codec(is_pinned); }
};
// Extension of a forwarded write: by the acceptor's clock, when the dialer will have given up.
inline constexpr uint8_t kExpiryTag = 129;
struct Expiry {
  int64_t unix_ms = INT64_MAX;
  void visit(auto& codec) { codec(unix_ms); }
};
// Extension of a forward: a kWithdraw may follow, and the end of the link counts as one.
inline constexpr uint8_t kWithdrawableTag = 130;
struct Withdrawable {
  bool is_withdrawable = false;
  void visit(auto& codec) { codec(is_withdrawable); }
};
// Extension of a pinned forward: it asks about the node, and uses no keys.
inline constexpr uint8_t kInquiryTag = 131;
struct Inquiry {
  bool is_inquiry = false;
  void visit(auto& codec) { codec(is_inquiry); }
};
// Extension of a write for a leader, by which its successor tells what has become of it.
inline constexpr uint8_t kRequestIdTag = 132;
struct RequestId {
  uint64_t number = 0;  // 0: there is none.
  uint64_t group = 0;
  uint64_t term = 0;   // It runs in no other.
  uint64_t after = 0;  // This entry was committed before the write was first sent.
  bool is_repeated = false;
  void visit(auto& codec) { codec(number, group, term, after, is_repeated); }
};
// Extension of a read that a follower may answer under its read lease.
inline constexpr uint8_t kLeasedTag = 133;
struct Leased {
  bool may_use_lease = false;
  void visit(auto& codec) { codec(may_use_lease); }
};
// Extension of a read, a RequestId: in the place of its command's reply, it wants that of the
// blocking pop which had this request ID.
inline constexpr uint8_t kRecallTag = 140;
enum class Outcome : uint8_t {
  kDone = 0,        // The reply is the command's own.
  kNotApplied = 1,  // Refused: it was not applied and will not be.
  kUnknown = 2,     // It may have been applied, here or elsewhere.
  kElsewhere = 3,   // Not applied: the node does not run such requests at present; others may.
};
struct ForwardReply {
  uint8_t outcome = 0;
  std::string_view bytes;            // RESP
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(outcome, bytes);
    codec.rest(extensions);
  }
};
// Extension of a reply: no write of several keys has changed the request's keys for so long.
inline constexpr uint8_t kQuietTag = 128;
struct Quiet {
  static constexpr uint32_t kEver = UINT32_MAX;

  uint32_t us = kEver;
  void visit(auto& codec) { codec(us); }
};

// Extension of a reply: the command has waited, and another has given it an element.
inline constexpr uint8_t kServedTag = 140;
struct WasServed {
  bool was_served = false;
  void visit(auto& codec) { codec(was_served); }
};

// Asks which keys differ. `low` and `high` are the asker's version of the key.
struct KeyVersion {
  KeyName name;
  uint64_t low = 0;
  uint64_t high = 0;
  void visit(auto& codec) { codec(name, low, high); }
};
struct Compare {
  bool tombstones = false;  // Versions include the tombstones.
  std::vector<KeyVersion> keys;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(tombstones, keys);
    codec.rest(extensions);
  }
};
// Extension of a compare: what the dialer already has, so that the answer may leave it out.
inline constexpr uint8_t kHadTag = 128;
struct Had {
  // One for each key, or none at all.
  std::vector<HistoryPlace> places;
  void visit(auto& codec) { codec(places); }
};
// The tags 129, 130 and 132 of a compare are retired, and 129 and 130 of its answer.
// Extension of a compare: the dialer can tell which writes it has, except those of the nodes that
// it passes over. It is offered stamps to wait for (kAwaitTag), and need not be sent what is older
// than `since`.
inline constexpr uint8_t kReceivedTag = 131;
struct Received {
  bool is_known = false;
  uint64_t since = 0;
  std::vector<uint16_t> passed_over;
  void visit(auto& codec) { codec(is_known, since, passed_over); }
};
// For each key, in the order asked: the acceptor's version, and its state if the versions differ.
struct KeyAnswer {
  uint64_t low = 0;
  uint64_t high = 0;
  std::string_view state;  // Frames; empty: the versions are equal.
  void visit(auto& codec) { codec(low, high, state); }
};
struct CompareAnswer {
  std::vector<KeyAnswer> keys;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(keys);
    codec.rest(extensions);
  }
};
// Extension of the answer: for each key, the place that the dialer reaches by merging the state. A
// postponed place means that the key differs, but the acceptor cannot yet say in what.
inline constexpr uint8_t kPlacesTag = 128;
struct Places {
  std::vector<HistoryPlace> places;
  void visit(auto& codec) { codec(places); }
};

struct Latest {
  std::vector<uint64_t> stamps;  // One for each key.
  void visit(auto& codec) { codec(stamps); }
};
// Extension of the answer, a Latest: for each postponed key, the stamp of its latest change, or 0.
// A dialer that has every write up to there has reached the postponed place.
inline constexpr uint8_t kAwaitTag = 131;
// Likewise: for each key that differs, the stamp of a flush that the dialer may lack, or 0.
inline constexpr uint8_t kFlushedTag = 132;
// Extension of the answer to a dialer that may be stale without knowing it
// (ring/repair/completeness/completeness.h): the answer says nothing of what was removed up to this
// stamp.
inline constexpr uint8_t kForgottenTag = 133;
struct Forgotten {
  uint64_t horizon = 0;
  void visit(auto& codec) { codec(horizon); }
};

// Asks the acceptor to pull these keys from the sender and then answer with kHeld: a write
// waits for that.
struct Hold {
  std::vector<KeyName> keys;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(keys);
    codec.rest(extensions);
  }
};
// Extension of a hold: the answer waits for the disk as an ack does.
inline constexpr uint8_t kForWriteTag = 128;
struct ForWrite {
  bool is_for_write = false;
  void visit(auto& codec) { codec(is_for_write); }
};
struct Held {
  bool held = false;
  void visit(auto& codec) { codec(held); }
};

// A message that a client of the dialer has published. Sent by itself only to and by nodes of
// version 2, with the flag kSkip; otherwise in Publications (client_messages.h).
struct Published {
  bool sharded = false;  // By SPUBLISH.
  std::string_view channel;
  std::string_view message;
  void visit(auto& codec) { codec(sharded, channel, message); }
};

// Keys that clients have read at the dialer's node, so that the acceptor does not evict them as
// unused. Sent with the flag kSkip; neither acknowledged nor repeated.
struct KeyRead {
  KeyName name;
  uint8_t counter = 0;  // Of LFU; 0 with other policies.
  void visit(auto& codec) {
    name.visit(codec);
    codec(counter);
  }
};
struct Reads {
  static constexpr size_t kBytesMax = size_t{2} << 20;

  std::vector<KeyRead> keys;
  void visit(auto& codec) { codec(keys); }
};

}  // namespace dyno
