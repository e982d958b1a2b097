// SPDX-License-Identifier: Apache-2.0
//
// The messages between nodes, as bytes. docs/PROTOCOL.md is normative; this is its grammar.
//
//   link     := message*
//   message  := size:u32 check:u32 kind:u8 flags:u8 zero:u16 id:u64 body[size]
//               check: low half of the XXH3 of everything after it
//   flags    := 1 skip: a receiver that does not know the kind ignores the message
//               2 more: the body continues in the next message of this kind and id
//   body     := the fields of its struct below, in their order, then extension*
//   extension := tag:u8 size:u32 byte[size]     unknown tags from 128 on are ignored,
//                                               any other unknown tag makes the message invalid
//   bool     := 0:u8 | 1:u8        bytes := size:u32 byte[size]        list := count:u32 item*
//
// All numbers are little-endian and of fixed size. A struct's visit() lists its fields once, for
// writing and reading. Views in a struct that was read point into the bytes it was read from.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/compression.h"
#include "protocol/history_place.h"
#include "protocol/token.h"

namespace dyno {

// Reads as "DYNO" in a dump.
inline constexpr uint32_t kPeerMagic = 0x4f4e5944;
// A node accepts peers of its own version and the two adjacent ones.
inline constexpr uint16_t kPeerVersion = 1;
inline constexpr size_t kMessageHeadBytes = 20;
inline constexpr size_t kMessageBytesMax = size_t{16} << 20;
// Of a body that is sent in parts.
inline constexpr size_t kBodyBytesMax = size_t{1} << 30;

enum MessageFlag : uint8_t { kSkip = 1, kMore = 2 };

// Frozen: numbers are never reused.
enum class MessageKind : uint8_t {
  kHello = 1,
  kWelcome = 2,
  kRefusal = 3,
  kHeartbeat = 4,
  kHeartbeatAnswer = 5,
  kBatch = 6,
  kAck = 7,
  kReset = 8,
  kClean = 9,
  kForward = 10,
  kReply = 11,
  kCompare = 12,
  kCompareAnswer = 13,
  kHold = 14,
  kHeld = 15,
  kDigests = 16,
  kDigestsAnswer = 17,
  kList = 18,
  kListAnswer = 19,
  kPull = 20,
  kPullAnswer = 21,
  kRelay = 22,
  kRelayed = 23,
  kUnrelayed = 24,
  kRanges = 25,
  kRangesAnswer = 26,
  kCompressed = 27,
  // 28 is retired.
  kLease = 29,  // Follows the answer to a heartbeat; its id is the heartbeat's `sent_us`.
  kPublished = 30,
  kRefused = 31,
  kAddresses = 32,
  kUnreserve = 33,
  kWithdraw = 34,  // No body; its id is that of a forward. Sent with the flag kSkip.
  kReads = 35,
};
[[nodiscard]] std::string_view kind_name(MessageKind kind);

// Bits of Hello::features: optional abilities of a node.
enum Feature : uint64_t {
  kRelays = 1,          // Passes on the batches in a kRelay.
  kSumsRanges = 2,      // Answers kRanges.
  kRestores = 4,        // Accepts kCompressed.
  kTellsAddresses = 8,  // Only older versions look at it.
  kDropsOld = 16,       // Drops its data when that is older than what other nodes have forgotten.
  kTakesHints = 32,     // Has started with data, and does not serve yet.
};

// The dialer's first message on a link. The acceptor answers with the same struct as a kWelcome, or
// with a kRefusal.
struct Hello {
  uint32_t magic = kPeerMagic;
  uint16_t version = kPeerVersion;
  std::string_view cluster;
  uint8_t hash_kind = 0;  // TokenHash
  uint64_t hash_seed = 0;
  std::string_view dc;
  std::string_view rack;
  std::vector<uint32_t> tokens;
  uint32_t incarnation = 0;
  uint16_t lane = 0;   // The dialer's lane that this link and its stream belong to.
  uint16_t lanes = 1;  // How many lanes the sender has.
  uint64_t topology = 0;
  uint64_t features = 0;
  // In a welcome: the number of the frame that the acceptor expects next in the stream of this
  // incarnation and lane of the dialer; 0: it does not know the stream.
  uint64_t next = 0;
  std::string_view extensions;  // See append_extension().

  void visit(auto& codec) {
    codec(magic, version, cluster, hash_kind, hash_seed, dc, rack, tokens);
    codec(incarnation, lane, lanes, topology, features, next);
    codec.rest(extensions);
  }
};

// Extension of a hello and a welcome: distinguishes processes that claim to be the same node.
inline constexpr uint8_t kClaimTag = 128;
struct Claim {
  uint64_t draw = 0;      // Random, not 0. Decides between equal incarnations.
  std::string_view host;  // Where the process listens. Empty: at the host it dials from.
  uint16_t port = 0;
  std::string_view listed_host;  // Its address in its own configuration; port 0: none.
  uint16_t listed_port = 0;
  void visit(auto& codec) { codec(draw, host, port, listed_host, listed_port); }
};

// Extension of a hello and a welcome: the fingerprints of the sender's list of nodes without its
// last data center, without its last two, and so on.
inline constexpr uint8_t kShorterListsTag = 129;
struct ShorterLists {
  std::vector<uint64_t> topologies;
  void visit(auto& codec) { codec(topologies); }
};

// Extension of a hello and a welcome: where the sender serves clients.
inline constexpr uint8_t kServesTag = 130;
struct Serves {
  std::string_view host;  // Empty: the host it dials from.
  uint16_t port = 0;      // 0: no port known to others.
  uint16_t tls_port = 0;  // 0: none.
  void visit(auto& codec) { codec(host, port, tls_port); }
};

struct Refusal {
  std::string_view reason;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(reason);
    codec.rest(extensions);
  }
};

// Extension of a refusal because of a different list of nodes: whether the acceptor serves.
inline constexpr uint8_t kHasDataTag = 128;
struct HasData {
  bool has_data = false;
  void visit(auto& codec) { codec(has_data); }
};

// Sent every 100 ms on lane 0 by the dialer; the acceptor answers with the same struct.
struct Heartbeat {
  uint64_t number = 0;
  int64_t sent_us = 0;  // The dialer's own clock; the answer returns it unchanged.
  int64_t unix_ms = 0;  // The sender's wall clock.
  uint64_t stamp = 0;   // The sender's hybrid clock.
  uint8_t state = 0;    // ring/view.h: NodeState
  // The sender's: see ring/completeness.h.
  uint64_t complete = 0;
  uint64_t sound = 0;
  uint64_t horizon = 0;
  std::string_view extensions;  // See append_extension().

  void visit(auto& codec) {
    codec(number, sent_us, unix_ms, stamp, state, complete, sound, horizon);
    codec.rest(extensions);
  }
};

// Extension of the answer to a heartbeat: nodes that the sender has not heard from for long, and
// those of them that an operator has given up. See ring/absence.h.
inline constexpr uint8_t kMissingTag = 128;
struct Missing {
  std::vector<uint16_t> nodes;
  std::vector<uint16_t> ordered;
  void visit(auto& codec) { codec(nodes, ordered); }
};

// Extension of the answer to a heartbeat: of which nodes' horizons `horizon` is the largest, unless
// it is the sender's own. See ring/completeness.h.
inline constexpr uint8_t kHorizonsTag = 129;
struct NodeHorizon {
  uint16_t node = 0;
  uint64_t horizon = 0;
  void visit(auto& codec) { codec(node, horizon); }
};
struct Horizons {
  std::vector<NodeHorizon> nodes;
  void visit(auto& codec) { codec(nodes); }
};

// Extension of the answer to a heartbeat: when the sender's data began from nothing. See
// ring/completeness.h.
inline constexpr uint8_t kBirthTag = 132;  // Earlier builds used 131 for something else.
struct Birth {
  uint64_t stamp = 0;
  void visit(auto& codec) { codec(stamp); }
};

// Extension of the answer to a heartbeat: the latest changes of the consistency levels that the
// sender knows. See ring/shared_level.h.
inline constexpr uint8_t kLevelsTag = 130;
struct LevelChanges {
  uint64_t read = 0;
  uint64_t write = 0;
  void visit(auto& codec) { codec(read, write); }
};

struct StreamFrame {
  uint64_t stamp = 0;  // The smallest stamp in the frame.
  std::string_view bytes;
  void visit(auto& codec) { codec(stamp, bytes); }
};

// Successive frames of a stream, starting with number `first`. The mark says up to which stamps the
// stream and its node are complete: see ring/frontier.h. It becomes true once all frames before
// first + frames.size() are applied.
struct Batch {
  uint64_t first = 0;
  std::vector<StreamFrame> frames;
  bool has_mark = false;
  uint64_t watermark = 0;
  uint64_t published = 0;
  void visit(auto& codec) { codec(first, frames, has_mark, watermark, published); }
};

// An applied frame that lost to a later write the receiver already had. `stamp` is the stamp of
// that write, or of the latest if there are several.
struct DominatedFrame {
  // In place of a stamp: the frame extends a deadline, at which the data was dropped already.
  static constexpr uint64_t kByExpiry = 1;

  uint64_t number = 0;
  uint64_t stamp = 0;
  void visit(auto& codec) { codec(number, stamp); }
};
struct Ack {
  uint64_t through = 0;  // All frames up to this one are applied.
  bool gap = false;      // Frames are missing: send again from through + 1.
  std::vector<DominatedFrame> dominated;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(through, gap, dominated);
    codec.rest(extensions);
  }
};
// Extension of an ack: applied frames whose slots another rack had reserved at the acceptor lately.
// See ring/reservations.h.
inline constexpr uint8_t kRivalsTag = 128;
struct Rival {
  uint64_t number = 0;
  int64_t turn = 0;       // Of the last such reservation.
  uint32_t ended_ms = 0;  // How long before the frame they had all ended.
  void visit(auto& codec) { codec(number, turn, ended_ms); }
};
struct Rivals {
  std::vector<Rival> frames;
  void visit(auto& codec) { codec(frames); }
};
// Extension of an ack: the frames are in memory only, although they should be on disk.
inline constexpr uint8_t kUnloggedTag = 129;
struct Unlogged {
  bool is_unlogged = false;
  void visit(auto& codec) { codec(is_unlogged); }
};

// The acceptor can never apply the frame after the last acknowledged one. It accepts nothing more
// of the stream until a reset says where the stream continues and marks the frame's slots dirty.
struct RefusedFrame {
  uint64_t number = 0;
  std::string_view reason;
  void visit(auto& codec) { codec(number, reason); }
};

// The stream continues at `next`. The frames skipped before it will not be sent; the receiver pulls
// the keys of the dirty slots instead. `epoch` numbers the sets of dirty slots.
struct Reset {
  uint64_t next = 0;
  uint64_t epoch = 0;
  std::string_view dirty;  // One bit per slot, low bits first, 2048 bytes; empty: all slots.
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(next, epoch, dirty);
    codec.rest(extensions);
  }
};
// Extension of a reset: the frames up to this number were kept for an earlier process of the
// receiver, and follow. It has less to pull once it has applied them.
inline constexpr uint8_t kHintsTag = 128;
struct Hints {
  uint64_t last = 0;
  void visit(auto& codec) { codec(last); }
};
// The receiver has pulled the dirty slots of that epoch.
struct Clean {
  uint64_t epoch = 0;
  void visit(auto& codec) { codec(epoch); }
};

// Batches for several nodes of the acceptor's data center, which passes them on, so that frames
// they share cross the distance once. The streams are the dialer's, of this link's lane.
struct RelayTarget {
  uint16_t node = 0;
  uint64_t first = 0;  // As Batch::first, counting only the frames for this target.
  bool has_mark = false;
  uint64_t watermark = 0;
  uint64_t published = 0;
  void visit(auto& codec) { codec(node, first, has_mark, watermark, published); }
};
struct RelayFrame {
  uint64_t stamp = 0;
  uint64_t targets = 0;  // One bit per target, lowest bit first.
  std::string_view bytes;
  void visit(auto& codec) { codec(stamp, targets, bytes); }
};
struct Relay {
  std::vector<RelayTarget> targets;  // 64 at most.
  std::vector<RelayFrame> frames;
  void visit(auto& codec) { codec(targets, frames); }
};
// A batch that was passed on. Its stream belongs to `origin`, not to the dialer.
struct Relayed {
  uint16_t origin = 0;
  uint32_t incarnation = 0;
  uint16_t lane = 0;
  Batch batch;
  void visit(auto& codec) { codec(origin, incarnation, lane, batch); }
};
// The gateway has no link to this node and dropped the batch for it.
struct Unrelayed {
  uint16_t node = 0;
  void visit(auto& codec) { codec(node); }
};

struct KeyName {
  uint8_t db = 0;
  std::string_view key;
  void visit(auto& codec) {
    codec(db, key);
    codec.require(db < kDatabaseCount);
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
enum class Outcome : uint8_t {
  kDone = 0,        // The reply is the command's own.
  kNotApplied = 1,  // Refused: it was not applied and will not be.
  kUnknown = 2,     // It may have been applied, here or elsewhere.
  kElsewhere = 3,   // Not applied: the node does not run such requests at present; others may.
};
struct ForwardReply {
  uint8_t outcome = 0;
  std::string_view bytes;  // RESP
  void visit(auto& codec) { codec(outcome, bytes); }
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
// Extension of a compare: the dialer is about to write these keys, and asks to reserve their slots
// for its rack. See ring/reservations.h.
inline constexpr uint8_t kReserveTag = 129;
struct Reserve {
  int64_t asked_us = 0;  // The dialer's own clock, not 0; the answer returns it unchanged.
  uint32_t for_ms = 0;   // From the answer on.
  void visit(auto& codec) { codec(asked_us, for_ms); }
};
// Extension of a compare: the dialer only asks whether its latest change of each key has arrived.
// The answer has no states, and repeats the dialer's version where a change that late is known.
inline constexpr uint8_t kLatestTag = 130;
struct Latest {
  std::vector<uint64_t> stamps;  // One for each key.
  void visit(auto& codec) { codec(stamps); }
};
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
// The dialer's writes that asked for these slots until then have ended. Sent with the flag kSkip.
struct Unreserve {
  int64_t asked_us = 0;  // The largest such Reserve::asked_us.
  std::vector<uint16_t> slots;
  void visit(auto& codec) { codec(asked_us, slots); }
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

// Extension of the answer, a Latest: for each postponed key, the stamp of its latest change, or 0.
// A dialer that has every write up to there has reached the postponed place.
inline constexpr uint8_t kAwaitTag = 131;
// Likewise: for each key that differs, the stamp of a flush that the dialer may lack, or 0.
inline constexpr uint8_t kFlushedTag = 132;

// Extension of the answer to a compare that asked for a reservation.
inline constexpr uint8_t kReservedTag = 129;
struct Reserved {
  int64_t asked_us = 0;
  bool is_reserved = false;  // False: another rack has the slot. Ask again.
  void visit(auto& codec) { codec(asked_us, is_reserved); }
};
// Follows it if the slots were reserved: the acceptor numbers its reservations.
inline constexpr uint8_t kTurnTag = 130;
struct Turn {
  int64_t turn = 0;
  void visit(auto& codec) { codec(turn); }
};

// Asks the acceptor to pull these keys from the sender and then answer with kHeld: a read is about
// to show their state.
struct Hold {
  std::vector<KeyName> keys;
  void visit(auto& codec) { codec(keys); }
};
struct Held {
  bool held = false;
  void visit(auto& codec) { codec(held); }
};

// Asks which slots differ. Sums cover only keys with tokens from first_token to last_token.
struct SlotSums {
  uint16_t slot = 0;
  uint64_t live_low = 0, live_high = 0;
  uint64_t dead_low = 0, dead_high = 0;
  void visit(auto& codec) { codec(slot, live_low, live_high, dead_low, dead_high); }
};
struct Digests {
  bool live_only = false;  // `dead` is not compared.
  uint32_t first_token = 0;
  uint32_t last_token = 0;
  std::vector<SlotSums> slots;
  void visit(auto& codec) { codec(live_only, first_token, last_token, slots); }
};
// Asks which ranges differ. `live` and `dead` are sums over the slots of the range, as in SlotSums.
struct RangeSums {
  uint32_t first_token = 0;
  uint32_t last_token = 0;
  uint64_t live_low = 0, live_high = 0;
  uint64_t dead_low = 0, dead_high = 0;
  void visit(auto& codec) {
    codec(first_token, last_token, live_low, live_high, dead_low, dead_high);
  }
};
struct Ranges {
  bool live_only = false;
  std::vector<RangeSums> ranges;
  void visit(auto& codec) { codec(live_only, ranges); }
};
struct KnownNode {
  uint16_t node = 0;
  uint32_t incarnation = 0;
  void visit(auto& codec) { codec(node, incarnation); }
};
// Answers kDigests and kRanges.
struct DigestsAnswer {
  std::vector<uint16_t> differ;  // Slots, or indexes of ranges.
  // The current incarnation of every node that the acceptor has ever been in contact with.
  std::vector<KnownNode> known;
  void visit(auto& codec) { codec(differ, known); }
};

// Asks for the keys of a slot within a range of tokens, as hashes.
struct ListKeys {
  uint16_t slot = 0;
  uint32_t first_token = 0;
  uint32_t last_token = 0;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(slot, first_token, last_token);
    codec.rest(extensions);
  }
};
// Extension of a list: only so many keys, those with the smallest hashes from `first_hash` on.
inline constexpr uint8_t kListPageTag = 128;
struct ListPage {
  uint64_t first_hash = 0;
  uint32_t keys_max = UINT32_MAX;
  void visit(auto& codec) { codec(first_hash, keys_max); }
};
struct ListedKey {
  uint64_t hash = 0;
  uint64_t low = 0, high = 0;
  void visit(auto& codec) { codec(hash, low, high); }
};
struct ListAnswer {
  std::vector<ListedKey> keys;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(keys);
    codec.rest(extensions);
  }
};
// Extension of its answer: the hash with which the next page begins; 0: there is none.
inline constexpr uint8_t kNextPageTag = 128;
struct NextPage {
  uint64_t first_hash = 0;
  void visit(auto& codec) { codec(first_hash); }
};

// Asks for the states of the keys with these hashes in a slot, beginning with entry `skip`.
struct Pull {
  uint16_t slot = 0;
  uint32_t first_token = 0;
  uint32_t last_token = 0;
  std::vector<uint64_t> hashes;
  uint32_t skip = 0;
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(slot, first_token, last_token, hashes, skip);
    codec.rest(extensions);
  }
};
struct PullAnswer {
  uint32_t next_skip = 0;            // How many of the requested hashes are answered so far.
  std::string_view states;           // Frames.
  std::string_view extensions = {};  // See append_extension().

  void visit(auto& codec) {
    codec(next_skip, states);
    codec.rest(extensions);
  }
};
// Extension of a pull whose sender accepts large states in parts: where the first state continues;
// empty: at its beginning. Extension of the answer: where the next key's state continues.
inline constexpr uint8_t kPartTag = 128;
struct StatePart {
  std::string_view place;  // Opaque to the dialer.
  void visit(auto& codec) { codec(place); }
};

// Extension of a pull whose sender accepts states in pieces: how much it has of the first state;
// size 0: nothing. Extension of the answer: `states` is not whole frames but a piece of their
// bytes. The last piece confirms that the whole is still the key's state. If it is not, the
// acceptor sends the current state from its beginning instead.
inline constexpr uint8_t kPieceTag = 129;
struct StatePiece {
  uint64_t state = 0;   // Identifies the state.
  uint64_t offset = 0;  // Of this piece; in a pull, of the next one.
  uint64_t size = 0;    // Of the whole state.
  void visit(auto& codec) { codec(state, offset, size); }
};

// Extension of a pull, on a slow line or among many: at most this many bytes in the answer.
inline constexpr uint8_t kRoomTag = 130;
struct Room {
  uint32_t bytes = UINT32_MAX;
  void visit(auto& codec) { codec(bytes); }
};

// Extension of a pull: the first piece was asked for so recently that the dialer needs no
// confirmation. It drops the last piece if that would be late as an answer to the first question.
inline constexpr uint8_t kRecentTag = 131;
struct Recent {
  bool is_recent = false;
  void visit(auto& codec) { codec(is_recent); }
};

// A message that a client of the dialer has published. Sent with the flag kSkip; neither
// acknowledged nor repeated.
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

// Where the acceptor has reached nodes, and as which processes. Sent with the flag kSkip, after the
// answer to a heartbeat.
struct NodeAddress {
  uint16_t node = 0;
  uint32_t incarnation = 0;
  uint64_t draw = 0;
  std::string_view host;
  uint16_t port = 0;
  std::string_view listens_host;  // From the process's Claim; port 0: it made none.
  uint16_t listens_port = 0;
  void visit(auto& codec) {
    codec(node, incarnation, draw, host, port, listens_host, listens_port);
  }
};
struct Addresses {
  std::vector<NodeAddress> nodes;
  void visit(auto& codec) { codec(nodes); }
};

// The next bytes of the link, compressed (protocol/compression.h). The pieces of successive
// messages, decompressed and joined, are whole messages, none of them compressed again.
struct Compressed {
  uint32_t size = 0;  // Of the decompressed bytes.
  std::string_view piece;
  void visit(auto& codec) { codec(size, piece); }
};

// Replaces whole messages with compressed pieces if that makes them smaller.
void compress_messages(Compression* compression, std::string* messages);

// Appends a message, in several parts if it is large. `body` is one of the structs above.
template <class Body>
void write_message(MessageKind kind, uint64_t id, Body& body, std::string* out, uint8_t flags = 0);
void write_message_bytes(MessageKind kind, uint8_t flags, uint64_t id, std::string_view body,
                         std::string* out);
// Completes a message that starts at `start` in `out`: room for the head, then the body. A large
// message is split into several, each with its own head.
void finish_message(MessageKind kind, uint8_t flags, uint64_t id, size_t start, std::string* out);

// Reads the whole body. Returns false if the bytes are not a valid one.
template <class Body>
[[nodiscard]] bool read_body(std::string_view bytes, Body* body);

// For bodies that carry extensions. read_extension() leaves `value` unchanged if the extension is
// absent, and returns false if it is broken.
template <class Value>
void append_extension(uint8_t tag, Value& value, std::string* extensions);
template <class Value>
[[nodiscard]] bool read_extension(std::string_view extensions, uint8_t tag, Value* value);

// A message as received.
struct PeerMessage {
  MessageKind kind{};
  uint8_t flags = 0;
  uint64_t id = 0;
  std::string_view body;
};

// Splits the bytes of one link into messages and joins bodies that were sent in parts. Not
// thread-safe.
class PeerDecoder {
 public:
  enum class Result : uint8_t { kMessage, kNeedMore, kBroken };

  // Takes the next message from the front of `*bytes`. The message's views point into the bytes or
  // into the decoder and are valid until the next call. After kBroken the link must be closed;
  // error() says why. Nothing is allocated for a size before it is checked and its bytes have
  // arrived. Decompressed data never exceeds one whole message by more than
  // Compression::kPieceBytesMax.
  [[nodiscard]] Result next(std::string_view* bytes, PeerMessage* message);
  // Called when the handshake is over: from then on compressed pieces are decompressed. Before,
  // they are treated like any other message.
  void allow_compressed();
  [[nodiscard]] const std::string& error() const { return error_; }
  // What the decoder keeps between messages: little, however large the messages it has returned.
  [[nodiscard]] size_t memory_bytes() const;

 private:
  Result refuse(std::string why);
  Result cut(std::string_view* bytes, PeerMessage* message);
  Result restore(std::string_view body);

  std::unique_ptr<Compression> compression_;  // Null: not allowed yet.
  std::string restored_;                      // Decompressed messages.
  size_t restored_at_ = 0;                    // How much of them was returned.
  std::string parts_;                         // The parts of a body received so far.
  std::string whole_;                         // The last joined body that was returned.
  MessageKind part_kind_{};
  uint64_t part_id_ = 0;
  bool in_parts_ = false;
  std::string error_;
};

}  // namespace dyno

#include "protocol/peer_codec.h"
