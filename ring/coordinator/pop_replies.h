// SPDX-License-Identifier: Apache-2.0
//
// The replies of the blocking pops that have lately taken something at this lane. A node that has
// missed one asks for it again (WriteRetries::recall()). The log's table of replies cannot tell
// that: it answers only for earlier terms.
//
// Each link has its own replies, so the pops of other nodes do not push out those of one that is
// cut off.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "ring/core/outbox.h"

namespace dyno {

class PopReplies {
 public:
  // How long the replies of a link are kept after it has ended.
  static constexpr int64_t kKeptUs = 300'000 * kMicrosPerMs;

  struct Found {
    enum Kind : uint8_t { kNothingTaken, kRunning, kTaken, kForgotten } kind = kForgotten;
    uint64_t index = 0;  // The reply holds once this entry is committed.
    std::string_view reply = {};
  };

  // `link` is 0 for this node's own clients.
  void begin(LinkId link, const RequestId& request_id);
  // It has run, and taken nothing.
  void end(const RequestId& request_id) { running_.erase({request_id.number, request_id.term}); }
  // It has run, and its write is in no entry after `index`.
  void keep(Now now, LinkId link, const RequestId& request_id, uint64_t index,
            std::string_view reply);
  void link_ended(LinkId link);
  void drop_old(Now now);

  // REQUIRES: the pop came on `link`, or on a link that has ended.
  [[nodiscard]] Found find(LinkId link, const RequestId& request_id) const;

 private:
  using Name = std::pair<uint64_t, uint64_t>;  // A RequestId's number and term.
  // By group: the last entry whose reply was dropped.
  using Dropped = std::map<uint64_t, uint64_t>;
  struct Kept {
    uint64_t group = 0;
    uint64_t index = 0;
    int64_t at_us = 0;
    std::string reply;
  };
  using Replies = std::multimap<Name, Kept>;
  struct OfLink {
    std::deque<Replies::iterator> replies;  // The oldest first.
    size_t bytes = 0;
    Dropped dropped;
    bool has_ended = false;
    int64_t end_us = kNever;  // Of its replies.
  };

  void drop_until(OfLink& link, int64_t until_us);
  void drop_first(OfLink& link);

  std::set<Name> running_;
  Replies replies_;
  std::map<LinkId, OfLink> links_;
  Dropped of_former_links_;
  int64_t next_look_us_ = 0;
};

}  // namespace dyno
