// SPDX-License-Identifier: Apache-2.0
//
// Brings this node's data in line with the other replicas by pulling what it lacks. The steward's.
//
// A pull from a peer goes through the slots that both nodes own, range by range. Sums show which
// ranges differ, digests which of their slots, and lists of (key, version) which keys; the states
// of those keys are pulled and merged. So equal data costs a few KiB and one or two exchanges,
// however far away the peer is, and a pull that starts over soon passes what was pulled before. A
// peer is sent several questions of one step at once, and answers them in order. State is sent only
// on request; an answer that is older than 5 s is dropped, and the pull starts over.
//
// Background pulls are gentle and visit one peer after the other. A slot counts as different only
// if it differs at each of several looks within a second, since writes on their way make most slots
// differ for a moment. A key that is written often may differ at all of these, and may be large. So
// a slot that keeps changing gets many more looks, for kHotUs: one at which nothing is on its way
// is enough. If it still differs, and was pulled before, it is left to the streams for kBusyUs, or
// until any link is lost, and not at all while some stream reaches only the peer. While streams
// lag, all that is on its way differs at every look, and copying it would make them lag more. So
// background pulls wait then, for kBusyUs at most.
//
// Demanded pulls compare once: the slots that a stream skipped (SlotsDirty), or everything when a
// node fills its memory, when a peer has a new incarnation, or when an operator asks. A demanded
// pull that meets states that cannot be merged pulls the others, and is repeated: it never counts
// as complete.
//
// A node that starts with data pulls nothing while streams bring the writes that it has missed: it
// would compare and copy what is about to arrive.
//
// These are limited: one pull per peer, the slots of each step, kPullBytes per answer, the rate,
// and how much is requested at once, which grows while answers are small. Large collections come in
// parts, each read when it is requested, so that none is too large to arrive in time. A value that
// cannot be divided, such as a long string, is kept by the peer and sent in pieces. It is merged if
// they all came within the time of one answer, or if it was still the key's state when the last
// piece was sent. If it has changed, the difference comes in place of that piece.
//
// Over a slow line all of these are smaller: no more is requested at once than the
// rate allows in a second, or than the line has shown to carry (pull_window.h), so that long lists
// come in pages. A move that has a rate takes many small steps (pull_pace.h).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/held_message.h"
#include "ring/core/machine.h"
#include "ring/core/note.h"
#include "ring/core/outbox.h"
#include "ring/core/slot_set.h"
#include "ring/core/store.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/repair/pull_pace.h"
#include "ring/repair/pull_window.h"
#include "ring/repair/supply.h"

namespace dyno {

// How many slots overlap the ranges.
[[nodiscard]] uint64_t slots_in(const std::vector<TokenRange>& ranges);

struct AntiEntropyOptions {
  StateAge age;
  int64_t background_us = 10'000 * kMicrosPerMs;  // Between background pulls.
  int64_t bytes_per_second = int64_t{64} << 20;   // Of states pulled from one peer.
  int64_t wan_bytes_per_second = 0;               // From another data center, if less; 0: the same.
  int64_t move_bytes_per_second = int64_t{64} << 20;  // While a range is copied; 0: no limit.
  size_t piece_bytes = size_t{1} << 20;  // Larger answers are sent in pieces of this size.
};

struct AntiEntropyCounts {
  uint64_t pulls = 0;  // Completed ones.
  uint64_t aborted = 0;
  uint64_t slots_differed = 0;
  uint64_t slots_busy = 0;  // They differed, but were left to the streams.
  uint64_t keys_pulled = 0;
  uint64_t bytes_pulled = 0;
  uint64_t late_answers = 0;
  uint64_t refused_answers = 0;  // With states that cannot be merged.
};

class AntiEntropy {
 public:
  static constexpr uint32_t kChunkSlots = 256;
  static constexpr size_t kRanges = 16;  // Per question, each of kChunkSlots slots at most.
  static constexpr size_t kDigestsAtOnce = 8;
  static constexpr size_t kListsAtOnce = 32;
  static constexpr size_t kSmallAtOnce = 256;    // Lists or pulls, while their answers are small.
  static constexpr size_t kListedKeys = 65'536;  // In all of those: listing blocks both nodes.
  static constexpr size_t kPullsAtOnce = 16;     // More of them share the room of that many.
  // How many keys with tombstones one question covers, unless its first slots have more: comparing
  // them blocks both nodes.
  static constexpr size_t kTombstoneKeys = 50'000;
  // Of one answer: as much as can be read, sent and merged while clients wait.
  static constexpr size_t kPullBytes = size_t{256} << 10;
  // Of all answers in flight.
  static constexpr size_t kFlightBytes = PullWindow::kMostBytes;
  static constexpr size_t kFlightBytesMin = size_t{4} << 10;
  // An answer's share of the bytes that may be in flight.
  static constexpr size_t kPullsInFlight = kFlightBytes / kPullBytes;
  static constexpr size_t kPullKeys = 4096;
  static constexpr int kLooks = 5;
  static constexpr int64_t kNextLookUs = 250 * kMicrosPerMs;
  static constexpr int64_t kHotUs = 2000 * kMicrosPerMs;
  static constexpr int64_t kNextHotLookUs = 20 * kMicrosPerMs;
  // For the writes that the node has missed.
  static constexpr int64_t kHintsUs = 30'000 * kMicrosPerMs;
  static constexpr int64_t kBusyUs = 600'000 * kMicrosPerMs;

  // A demanded pull of all shared slots has ended.
  struct Pulled {
    NodeIndex node = kNoNode;
    Stamp watermark = 0;           // The value of set_watermark() when it began.
    std::vector<KnownNode> known;  // Empty if the peer had nothing to give, and was not asked.
    Supply supply;
  };

  AntiEntropy(const Topology& topology, NodeIndex self, const AntiEntropyOptions& options,
              Store& store, Outbox& outbox);

  // Another epoch is installed. A new peer has no link until link_up().
  void follow(Now now, const Topology& before);
  void set_move_rate(int64_t bytes_per_second) {
    options_.move_bytes_per_second = bytes_per_second;
  }

  // Whether the node has started with data, and does not serve yet. Ends by itself after kHintsUs.
  void take_hints(bool takes) { takes_hints_ = takes; }
  [[nodiscard]] bool takes_hints() const { return takes_hints_; }
  // What heartbeats tell. No supply: the peer is silent, and its hints are not waited for.
  void heard(NodeIndex node, std::optional<Supply> supply, int64_t round_trip_us);
  // Called again and again while a stream to this node lags: background pulls wait.
  void put_off(Now now);
  // Called again and again while the peer gets writes that no stream brings to this node.
  void lacks_stream(NodeIndex node) { peers_.at(node).busy_until_us = 0; }
  void link_up(Now now, NodeIndex node);
  void link_down(NodeIndex node);
  // Whether anything may be pulled from the peer; initially true.
  void allow(NodeIndex node, bool allowed);
  // The same for background pulls alone.
  void allow_background(NodeIndex node, bool allowed);
  // Pulls everything from the peer once it is up. demand_dirty(): only these slots.
  void demand(NodeIndex node);
  // The same, unless such a pull is under way that began when set_watermark() was at least `since`.
  void demand_since(NodeIndex node, Stamp since);
  void demand_dirty(const SlotsDirty& dirty);
  // For restoration.h: lists these slots even if their digests are equal, and pulls what differs.
  // Returns a ticket, which is not 0.
  [[nodiscard]] uint64_t fetch(NodeIndex node, const SlotSet& slots);
  // Likewise, but only those whose digests differ.
  [[nodiscard]] uint64_t demand_slots(NodeIndex node, const SlotSet& slots);
  [[nodiscard]] bool has_fetched(NodeIndex node, uint64_t ticket) const {
    const auto found = peers_.find(node);
    return found != peers_.end() && found->second.ended_ticket >= ticket;
  }
  // That pull, or a later one, has met keys that the peer cannot read, and the other replicas have
  // yet to be asked for them.
  [[nodiscard]] bool is_in_doubt(NodeIndex node, uint64_t ticket) const {
    return peers_.at(node).damaged_ticket >= ticket &&
           (damage_.is_fetching_doubted || !damage_.doubted.empty());
  }
  [[nodiscard]] bool shares_any(NodeIndex node, const SlotSet& slots) const {
    return !pieces_of(node, &slots).empty();
  }
  // The slots of which peers have said that they cannot read some keys. The caller clears them.
  struct Damage {
    SlotSet reported;
    SlotSet omitted;  // See Damaged::has_omitted.
    SlotSet doubted;  // In a demanded pull that was more than a fetch.
    SlotSet undone;   // Not by peers: this node has forgotten some of their keys.
    bool is_fetching_doubted = false;
  };
  [[nodiscard]] Damage& damage() { return damage_; }
  // The peer has a new incarnation: what was demanded of the old one can no longer be had from it.
  void peer_seen(NodeIndex node, uint32_t incarnation);
  void set_watermark(Stamp watermark) { watermark_ = watermark; }

  void handle_ranges(Now now, NodeIndex from, uint64_t id, const DigestsAnswer& answer);
  void handle_digests(Now now, NodeIndex from, uint64_t id, const DigestsAnswer& answer);
  void handle_list(Now now, NodeIndex from, uint64_t id, const ListAnswer& answer);
  // Returns kDone or kNotYet.
  [[nodiscard]] Handled handle_pull(Now now, NodeIndex from, uint64_t id, const PullAnswer& answer);
  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const;

  // The pulls that ended since the last call.
  [[nodiscard]] std::vector<Pulled> take_pulled();
  [[nodiscard]] bool has_pulled() const { return !pulled_.empty(); }
  // No demanded pull waits or runs.
  [[nodiscard]] bool is_quiet() const;
  [[nodiscard]] const AntiEntropyCounts& counts() const { return counts_; }
  // The slots that running demanded pulls have yet to get through, added up over the peers.
  [[nodiscard]] uint64_t slots_left() const;
  // The demanded pulls that run or wait, one for each peer.
  struct Demand {
    NodeIndex node = kNoNode;
    uint64_t slots_left = 0;
    bool can_run = false;  // Otherwise the peer is away or not trusted, or hints come first.
  };
  [[nodiscard]] std::vector<Demand> demands() const;
  // How many of the peer's pulls this node has answered.
  [[nodiscard]] uint64_t answers_to(NodeIndex node) const { return peers_.at(node).answers; }
  [[nodiscard]] std::string describe() const;

  // The answering side. Its only state is what it sends in pieces, so any node can ask at any time.
  [[nodiscard]] static bool may_be_asked(const Ranges& ranges);
  static DigestsAnswer answer(Store& store, const Ranges& ranges, std::vector<KnownNode> known);
  static DigestsAnswer answer(Store& store, const Digests& digests, std::vector<KnownNode> known);
  // The answers' views point into `bytes`.
  static ListAnswer answer(Store& store, const ListKeys& list, std::string* bytes);
  // For a pull that waits behind another: has its first values read. Returns for how many keys.
  size_t ask_ahead(const Pull& pull);
  // False: not yet.
  [[nodiscard]] bool answer(Now now, NodeIndex from, const Pull& pull, PullAnswer* answer,
                            std::string* bytes);

 private:
  enum class Step : uint8_t { kRanges, kDigests, kList, kPull, kPause };
  // Slots of one range of tokens that both nodes own.
  struct Piece {
    TokenRange range;
    std::vector<SlotIndex> slots;
  };
  // A slot that differs.
  struct Place {
    TokenRange range;
    SlotIndex slot = 0;
    std::vector<uint64_t> hashes;  // Once it is listed: the keys to pull.
    size_t pulled = 0;             // How many of them are pulled.
    std::string part;              // Where the next key's state continues; empty: it begins.
    StatePiece piece;              // The last piece of that state; size 0: none.
    std::string pieces;            // All its pieces so far.
    int64_t begun_us = 0;          // When the first of them was asked for.
    bool is_recent = false;        // The last question said so: see Recent.
    uint64_t first_hash = 0;       // Before it is listed: where the next page begins.
    bool is_begun = false;         // Store::prepare_list() was called.
    size_t asked = 0;              // How many keys the last question had.

    // Takes a piece or a difference, or drops the pieces if the answer has neither. False: it does
    // not fit. The same answer may be passed in again.
    [[nodiscard]] bool take(const PullAnswer& answer, int64_t asked_us);
    // Adds a piece if it is the next one of that state, or the first of another.
    [[nodiscard]] bool take_piece(const StatePiece& next, std::string_view bytes);
    void drop_pieces();
    // What a difference may give: a peer must have sent a good part of what it has this node
    // allocate.
    [[nodiscard]] size_t changed_bytes_max() const {
      return std::min<size_t>(4 * pieces.size(), kBodyBytesMax);
    }
    [[nodiscard]] bool has_all() const { return pieces.size() == piece.size; }
  };
  // A state that another node pulls in pieces.
  struct Kept {
    uint64_t state = 0;
    std::string bytes;
    size_t count = 0;  // Of the keys that are complete with it.
    std::string part;  // Where the next key's state continues.
    int64_t asked_us = 0;
  };
  // A pull in progress.
  struct Round {
    bool background = false;
    bool full = false;
    int look = 1;  // In the background: up to kLooks, and more for hot slots.
    int64_t hot_until_us = 0;
    Stamp watermark = 0;
    SlotSet demanded;
    SlotSet fetched;
    uint64_t ticket = 0;                   // The last that was given out when it began.
    std::deque<Piece> ranges;              // Their sums are to be compared.
    std::deque<Piece> pieces;              // Their digests are to be compared.
    std::deque<Place> differ;              // Their keys are to be listed.
    std::deque<Place> listed;              // Their keys are to be pulled.
    std::vector<Piece> look_again;         // In the background: what has differed so far.
    std::map<SlotIndex, Version> busy;     // The peer's busy slots, as they were here at the start.
    std::map<SlotIndex, Version> watched;  // As they were here at the look before kLooks.
    std::vector<SlotIndex> differed;       // In the background: at every look.
    std::vector<SlotsDirty> dirty;         // Streams to notify at the end.
    std::vector<KnownNode> known;
    bool has_known = false;
    Supply supply;  // The least since it began.
    Step step = Step::kPause;
    std::deque<uint64_t> questions;  // Not answered yet.
    size_t ranges_asked = 0;         // By the last question about ranges.
    size_t lists_at_once = kListsAtOnce;
    size_t pulls_at_once = 1;
    size_t answered_bytes = 0;  // Of the lists or pulls that were requested together.
    size_t answered_keys = 0;   // Of those pulls.
    size_t merged_bytes = 0;    // Already merged of the next answer's states.
    bool lacks_states = false;  // Some states were refused.
    int64_t asked_us = 0;
    int64_t resume_us = 0;
    PullPace pace;

    [[nodiscard]] uint64_t slots_left() const;
  };
  struct Peer {
    bool linked = false;
    bool is_silent = false;
    Supply supply;  // When it last spoke.
    bool allowed = true;
    bool allows_background = true;
    uint32_t incarnation = 0;
    int64_t round_trip_us = 0;
    uint64_t answers = 0;
    PullWindow window;
    std::optional<Round> round;
    // What the next pull must cover.
    bool wants_all = false;
    std::map<uint16_t, SlotsDirty> wants_dirty;  // By lane; the latest.
    SlotSet wants_slots;
    SlotSet wants_fetched;
    uint64_t last_ticket = 0;
    uint64_t ended_ticket = 0;
    uint64_t damaged_ticket = 0;
    int64_t not_before_us = 0;
    // The slots that differed in the last background pull, if it was complete.
    std::vector<SlotIndex> busy;
    int64_t busy_until_us = 0;

    [[nodiscard]] bool can_be_asked() const { return linked && allowed; }
    [[nodiscard]] bool wants() const {
      return wants_all || !wants_dirty.empty() || !wants_slots.empty() || !wants_fetched.empty();
    }
  };

  // How many of the pieces to ask about at once.
  [[nodiscard]] size_t count_of(const std::deque<Piece>& pieces, size_t most, bool live_only) const;
  // Over the slots that overlap the range.
  [[nodiscard]] static SlotDigest digest_of(Store& store, TokenRange range, bool live_only);
  void start(Now now, NodeIndex node, Peer& peer, bool background);
  void note_busy(Now now, Peer& peer, Round& round);
  // Whether the slot is among these, and its data here has another version by now.
  [[nodiscard]] bool has_changed(const std::map<SlotIndex, Version>& versions,
                                 SlotIndex slot) const;
  // Takes the slots that a background pull is to look at again out of those that differ.
  void keep_for_next_look(Now now, Round& round, TokenRange range, std::vector<SlotIndex>* differ);
  void stagger(NodeIndex node, std::deque<Piece>* pieces) const;
  [[nodiscard]] std::deque<Piece> pieces_of(NodeIndex node, const SlotSet* slots) const;
  void ask_next(Now now, NodeIndex node, Peer& peer);
  void ask_pulls(Now now, NodeIndex node, Round& round);
  void ask_lists(Now now, NodeIndex node, Round& round);
  void ask_digests(Now now, NodeIndex node, Round& round);
  void ask_ranges(Now now, NodeIndex node, Round& round);
  template <class Body>
  void ask(Now now, NodeIndex node, Round& round, Step step, MessageKind kind, Body& body);
  // Aborts the pull if a state that was asked for at that time is too old by now.
  [[nodiscard]] bool abort_if_late(Now now, Peer& peer, int64_t asked_us);
  // The pull whose next unanswered question this answers in time, or null. awaited() removes it.
  [[nodiscard]] Round* find_awaited(Now now, NodeIndex from, uint64_t id, Step step);
  [[nodiscard]] Round* awaited(Now now, NodeIndex from, uint64_t id, Step step);
  void pulled(Now now, NodeIndex from, Round& round, const PullAnswer& answer);
  // Returns whether the extensions tell of any.
  bool note_damage(NodeIndex from, const Round& round, SlotIndex slot, std::string_view extensions);
  // In bytes per second.
  [[nodiscard]] int64_t rate_from(NodeIndex node) const;
  // The node copies ranges that it gains, at a limited rate.
  [[nodiscard]] bool is_paced() const;
  // What the answers of the next step should bring.
  [[nodiscard]] size_t step_bytes(NodeIndex node, const Round& round) const;
  [[nodiscard]] size_t flight_bytes(NodeIndex node) const;
  [[nodiscard]] size_t listed_bytes(NodeIndex node) const;
  [[nodiscard]] size_t questions_max(NodeIndex node) const;
  [[nodiscard]] size_t keys_at_once(NodeIndex node, const Place& place) const;
  void adapt_lists(NodeIndex node, Round& round) const;
  // When all answers of a step have come: asks on once the rate allows it, or after `most_us`.
  void pace(Now now, NodeIndex from, Round& round, int64_t most_us);
  void pause(Round& round, int64_t until_us);
  void abort(Now now, Peer& peer);
  void end(Now now, NodeIndex node, Peer& peer);
  void tell_clean(const SlotsDirty& dirty);
  [[nodiscard]] bool awaits_hints() const;
  [[nodiscard]] bool background_is_due(Now now) const;

  const Topology& topology_;
  const NodeIndex self_;
  AntiEntropyOptions options_;
  Store& store_;
  Outbox& outbox_;
  std::map<NodeIndex, Peer> peers_;  // Those that share keys.
  Stamp watermark_ = 0;
  bool takes_hints_ = false;
  int64_t hints_until_us_ = kNever;  // kNever: it has not begun to wait.
  uint64_t next_question_ = 1;
  NodeIndex background_next_ = 0;
  int64_t background_us_ = 0;
  int64_t put_off_us_ = kNever;  // The first put_off() since a background pull has ended.
  std::vector<Pulled> pulled_;
  Damage damage_;
  std::map<NodeIndex, Kept> kept_;
  AntiEntropyCounts counts_;
};

}  // namespace dyno
