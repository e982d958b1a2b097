// SPDX-License-Identifier: Apache-2.0
//
// Flow control for the replies to forwarded requests (remote_runs.h). A short request may have a
// long reply, and commands make replies faster than a link takes them. These would pile up in
// memory, and in front of the answers to heartbeats, so that a busy node counts as dead.
//
// So each link has a window. Once it is shut, no run of that link begins until all that wait are
// tried again, oldest first: they keep their order. Other links are not affected.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "ring/core/outbox.h"

namespace dyno {

// Not thread-safe.
class ReplyWindows {
 public:
  // In addition to what the system buffers. The last reply may go beyond it.
  static constexpr size_t kBytesMax = size_t{1} << 20;

  // The bytes of a link that the system has not taken yet; nothing if the link is closed.
  using Unsent = std::function<std::optional<size_t>(LinkId)>;

  explicit ReplyWindows(Unsent unsent) : unsent_(std::move(unsent)) {}

  // The link gets these bytes later in the turn, or when their run is done.
  void note_reply(LinkId link, size_t bytes) { made_[link] += bytes; }
  void end_turn() { made_.clear(); }
  // What is left of earlier turns.
  [[nodiscard]] size_t unsent(LinkId link) const { return unsent_(link).value_or(0); }

  // Whether a run of that link may begin. If not, none may until reopen().
  [[nodiscard]] bool admit(LinkId link) {
    if (!shut_.contains(link) && has_room(link)) return true;
    shut_.insert(link);
    return false;
  }
  [[nodiscard]] bool may_reopen() const {
    return std::ranges::any_of(shut_, [this](LinkId link) { return has_room(link); });
  }
  void reopen() { shut_.clear(); }

 private:
  // The runs of a closed link do not wait: those of its successor would overtake them.
  [[nodiscard]] bool has_room(LinkId link) const {
    const std::optional<size_t> unsent = unsent_(link);
    const auto made = made_.find(link);
    return !unsent || *unsent + (made == made_.end() ? 0 : made->second) <= kBytesMax;
  }

  const Unsent unsent_;
  std::unordered_map<LinkId, size_t> made_;  // In this turn.
  std::unordered_set<LinkId> shut_;
};

}  // namespace dyno
