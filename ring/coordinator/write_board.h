// SPDX-License-Identifier: Apache-2.0
//
// Where the lanes of a node see each other's quorum writes. Each lane has streams of its own, so
// two writes of one key may reach a replica in either order. The board tells when the replica has
// the earlier one (basis.h). One per node.
//
//   cell       of a lane, for a bucket of tokens: the order (frame.h) up to which the lane's frames
//              cover its writes of these tokens, and whether one of them is still running
//   progress   of a lane, for a peer: the order up to which the peer has applied its frames
//
// A write marks its cells before it locks its keys, and reads the cells of all lanes after it has
// run. So it finds every write whose change it may have seen, and now and then one of another
// token.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "protocol/token.h"
#include "ring/core/topology.h"

namespace dyno {

// Whether a peer has some writes.
enum class Arrival : uint8_t {
  kArrived,
  kComing,
  kStuck,  // The streams may not bring them in time.
};

// Takes no locks. A method with a parameter `lane` is for the thread of that lane.
class WriteBoard {
 public:
  using LaneSet = uint64_t;  // One bit for each.

  // The writes that came before some write, on its tokens.
  struct Earlier {
    struct Running {
      size_t cell = 0;
      uint64_t word = 0;  // The cell changes when the writes have their frames.
    };

    std::vector<uint64_t> orders;    // By lane.
    std::vector<Running> running;    // Not covered by `orders` yet.
    uint64_t unmerged = UINT64_MAX;  // How many were reported when the write first began.
  };

  explicit WriteBoard(uint16_t lanes);

  // A write is about to run. end() must follow.
  void begin(uint16_t lane, std::span<const Token> tokens, Earlier* earlier);
  // Its frames will have orders up to this one.
  void end(uint16_t lane, std::span<const Token> tokens, uint64_t order, Earlier* earlier);
  // For tokens that it has written without having named them.
  void wrote(uint16_t lane, std::span<const Token> tokens, uint64_t order);
  // Takes note of those that have ended since. The sooner, the fewer later frames are waited for.
  void update(Earlier* earlier) const;
  // With kComing, the lane becomes a watcher of another that it waits for, if there is one.
  [[nodiscard]] Arrival arrival(uint16_t lane, NodeIndex peer, std::span<const Token> tokens,
                                Earlier* earlier);

  // See StreamSender::applied_order().
  void set_progress(uint16_t lane, NodeIndex peer, std::optional<uint64_t> order);
  // The peer has acknowledged a frame that it could not merge, and may have lost later writes of
  // the key that arrived first. Comes before the progress that covers the frame.
  void note_unmerged(NodeIndex peer, Token token);
  // The same for any token: acks were lost with a link, and the next one will not repeat them.
  void note_lost_acks(NodeIndex peer);
  // The lanes that should ask arrival() again because of what this one has done since the last
  // call; it is among them if it has done anything.
  [[nodiscard]] LaneSet take_watchers(uint16_t lane);

  // At the other end: this node lacks a key of the token (lacking_keys.h), and reports further
  // writes of it as unmerged. Calls with true and false pair up, here and below.
  void set_lacking(Token token, bool is_lacking);
  // Meanwhile: that holds for the writes of `writer` only.
  void set_aside(Token token, NodeIndex writer, bool is_aside);
  [[nodiscard]] bool lacks_any(NodeIndex writer) const { return lacks(any_, writer); }
  [[nodiscard]] bool lacks(Token token, NodeIndex writer) const {
    return lacks(lacking_[bucket_of(token)], writer);
  }

 private:
  static constexpr int kBucketBits = 13;
  static constexpr size_t kUnmergedPlaces = 1024;
  // Cells and progress are an order, shifted left by one, with this bit for "running" or "stuck".
  static constexpr uint64_t kFlag = 1;

  struct alignas(64) LaneState {
    std::vector<std::atomic<uint64_t>> progress;  // By node.
    std::vector<uint32_t> running;                // By bucket: how many writes.
    alignas(64) std::atomic<LaneSet> watchers{0};
    bool has_moved = false;
  };

  struct KeyCounts {
    std::atomic<int> all{0};
    std::atomic<int> pressing{0};  // Those that are not aside.
  };

  // Looks twice, since another lane may move the key in either direction meanwhile.
  [[nodiscard]] bool lacks(const KeyCounts& keys, NodeIndex writer) const {
    return keys.all != 0 && (keys.pressing != 0 || aside_[writer] != 0 || keys.pressing != 0);
  }
  [[nodiscard]] static size_t bucket_of(Token token);
  [[nodiscard]] static size_t place_of(NodeIndex peer, Token token) {
    return (bucket_of(token) + peer) % kUnmergedPlaces;
  }
  // `awaited`: with kComing, a lane that has to move.
  [[nodiscard]] Arrival look(NodeIndex peer, Earlier* earlier, size_t* awaited) const;

  std::vector<LaneState> lanes_;
  std::vector<std::atomic<uint64_t>> cells_;  // By bucket, then by lane.
  std::array<KeyCounts, size_t{1} << kBucketBits> lacking_;
  KeyCounts any_;
  std::vector<std::atomic<int>> aside_;  // By node.
  std::atomic<uint64_t> unmerged_{0};
  // By place_of(): unmerged_ after the last report.
  std::array<std::atomic<uint64_t>, kUnmergedPlaces> last_unmerged_{};
  std::vector<std::atomic<uint64_t>> last_lost_acks_;  // The same by node.
};

}  // namespace dyno
