// SPDX-License-Identifier: Apache-2.0
//
// Every replica expires a key by itself. The one that runs its writes announces it for all: at the
// others, the next write may replace the key first. Else the first that serves reads.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>

#include "ring/core/view.h"

namespace dyno {

class NewsHost;

// Thread-safe.
class ExpiryAnnouncer {
 public:
  explicit ExpiryAnnouncer(NewsHost& ring) : ring_(ring) {}

  // Called for a key that has expired here.
  [[nodiscard]] bool is_up_to_this_node(Token token);
  // True once if a node has lost that task just after an expiry was left to it. It may have come to
  // the key only later, so that nobody has announced it.
  [[nodiscard]] bool take_loss(const View& view);

 private:
  struct Left {
    Token token = 0;
    int64_t at_us = 0;
  };

  [[nodiscard]] NodeIndex announcer_of(const View& view, Token token) const;
  // The node that runs writes at the level of the ring; kNoNode if there is no such one.
  [[nodiscard]] NodeIndex writer_of(const View& view, uint16_t dc, Token token) const;

  NewsHost& ring_;
  std::mutex mutex_;
  std::map<NodeIndex, Left> left_;  // The latest expiry that was left to each. Guarded by mutex_.
};

}  // namespace dyno
