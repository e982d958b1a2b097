// SPDX-License-Identifier: Apache-2.0
//
// CLIENT TRACKING on a ring. While this node has clients that keep copies, it has the *sources*,
// the nodes that run their reads, tell it the name of each key that changes there (change_relay.h).
// A source changes a key after any read that has missed the change, so the client hears of it.
//
// That holds only while the feed of the source is *live*: begun, and without a gap or a silence.
// Otherwise, and whenever other nodes become the sources, all clients are told to drop all copies.
//
// A merge does not say who has written. So for clients with NOLOOP, the sources tell of all changes
// and their writers, and while this node is no source those clients ignore its merges.
//
// Lane 0's thread, but for follows().
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "protocol/client_messages.h"
#include "ring/consensus/log/groups.h"
#include "ring/coordinator/level_rules.h"
#include "ring/core/machine.h"
#include "ring/core/view.h"

namespace dyno {

class NewsHost;

class ChangeFeeds {
 public:
  using Place = LevelRule::Place;

  // A client that begins to track waits so long for the feeds.
  static constexpr int64_t kStartUs = 500 * kMicrosPerMs;

  explicit ChangeFeeds(NewsHost& ring);

  // Whether the clients will hear when what they read at the node changes. `place` is how their
  // level has led to it: such nodes are sources from now on.
  [[nodiscard]] bool follows(Place place, NodeIndex node) {
    std::atomic<bool>& is_wanted = is_wanted_[static_cast<size_t>(place)];
    if (!is_wanted.load()) is_wanted.store(true);
    return node == self_ || (node != kNoNode && is_live_[node].load());
  }

  // Like look(), but only if a client is the first to track, or to ask for NOLOOP.
  void begin(const View& view);
  // A source has been asked, and may yet answer in time.
  [[nodiscard]] bool is_starting() const;
  void received(NodeIndex from, const KeyChanges& changes);
  void look(const View& view);

 private:
  static constexpr size_t kPlaces = 3;

  struct Feed {
    uint64_t session = 0;
    uint64_t number = 0;  // Of the last message; 0: it has not begun.
    int64_t heard_us = 0;
    int64_t asked_us = 0;
    bool is_late = false;  // Clients have gone without it, and drop their copies when it begins.
  };
  struct Source {
    NodeIndex node = kNoNode;
    uint32_t incarnation = 0;
    uint64_t term = 0;
    friend bool operator==(const Source&, const Source&) = default;
  };
  // While it stays the same, reads at a place have gone where this node expects them to.
  struct Sources {
    std::vector<Source> by_group;
    uint64_t detours = 0;
    friend bool operator==(const Sources&, const Sources&) = default;
  };

  [[nodiscard]] Sources sources_at(Place place, const View& view) const;
  [[nodiscard]] NodeIndex nearest(const Group& group, const View& view) const;
  void restart(NodeIndex node, bool is_late);
  void stop_all();

  NewsHost& ring_;
  const NodeIndex self_;
  uint64_t sessions_;
  uint32_t epoch_ = 0;
  bool with_own_ = false;                                // See ChangesWanted.
  std::array<std::optional<Sources>, kPlaces> sources_;  // By Place; none: it is not wanted.
  std::map<NodeIndex, Feed> feeds_;
  std::array<std::atomic<bool>, kPlaces> is_wanted_{};
  std::vector<std::atomic<bool>> is_live_;  // By node.
};

}  // namespace dyno
