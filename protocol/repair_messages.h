// SPDX-License-Identifier: Apache-2.0
//
// The bodies of the messages by which a node pulls what it lacks: ranges, digests, list, pull.
// peer_message.h has their grammar.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace dyno {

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
// acceptor sends the current state instead: whole, or as a Difference.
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

// Extension of the answers to a list and to a pull: they may leave out keys of the slot, or parts
// of them, which the acceptor cannot read from its disk.
inline constexpr uint8_t kDamagedTag = 132;
struct Damaged {
  bool is_damaged = false;
  bool has_omitted = false;  // This answer does, and the acceptor still keeps such a key.
  void visit(auto& codec) { codec(is_damaged, has_omitted); }
};

// Extension of a pull that has some pieces: the answer may be a difference that gives up to `size`
// bytes. Extension of the answer: `states` is the difference from these pieces (compression.h) to
// frames of that size.
inline constexpr uint8_t kDifferenceTag = 133;
struct Difference {
  uint64_t size = 0;
  void visit(auto& codec) { codec(size); }
};

}  // namespace dyno
