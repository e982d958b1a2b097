// SPDX-License-Identifier: Apache-2.0
//
// A *feed* is the value of every key of this node or its datacenter, and then every change, in one
// order. RDB files, backups and Redis replicas are made from feeds. Start here;
// docs/internals/feeds.md has the details.
//
// The Raft logs cannot serve for this. Each group has its own, Redis cannot read their entries, and
// they lack expiry, evictions and the writes of other datacenters. So a feed listens at the nodes
// that run the writes, its *sources* (feed_plan.h).
//
//   at each source                                          at the node that wants the feed
//   a command --> WriteTap --.
//                            +--> Capture --> FeedSource == TRANSFER FEED ==> Feed
//   a scan of the slots -----'                                                 | BatchOrder
//                                                                              v
//                                                                            a Sink
//
// A source scans its slots one by one, and sends the values of their keys. From then on it also
// sends the changes of those keys, as ordinary commands (capture.h). No writer waits for the whole
// scan. The changes of one command, script or transaction at one source are a *batch* (change.h).
//
// Feed polls all sources in *rounds*. A source hands out a round only when its writes can no longer
// be undone (feed_source.h), so a feed has no uncommitted write. BatchOrder merges the batches of
// all sources by their times, and joins the parts of each transaction.
//
// A few rounds after the last scan has ended, the feed is *whole*. From then on, the changes so far
// give the data of one instant if they are applied to an empty database.
//
// A feed ends when one of its sources changes, as by an election. Its user then begins another.
// That one can skip the slots that have not changed meanwhile (slot_digests.h).
//
// A Feed is used by one thread. After a failure, all calls fail.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "src/feed/batch_order.h"
#include "src/feed/feed_plan.h"
#include "src/feed/slot_digests.h"

namespace dyno {

class Feed {
 public:
  struct Host {
    std::function<FeedPlan()> plan;
    // The reply of a node to TRANSFER FEED with these further words, valid until the next call.
    std::function<std::string_view(NodeIndex, std::span<const std::string_view>)> ask;
    std::function<bool()> goes_on;
    FeedOptions options;
  };
  // Gets changes that are atomic, and their Unix time, which never goes back. Returns an error.
  using Sink = std::function<std::string(int64_t unix_ms, std::string_view changes)>;
  // It has ended just before a flush, which the sources run each by itself.
  struct Flush {
    int db = -1;
    int64_t unix_ms = 0;
  };

  explicit Feed(Host host);
  ~Feed();
  Feed(const Feed&) = delete;
  Feed& operator=(const Feed&) = delete;

  // Fetches a round.
  [[nodiscard]] bool step(const Sink& sink);
  // When the next step is worth its messages, on the monotonic clock.
  [[nodiscard]] int64_t due_us() const { return due_us_; }

  [[nodiscard]] bool is_whole() const { return whole_at_ != 0 && order_->passed() >= whole_at_; }
  // The sink has had all changes before this Unix time, and gets no more of those.
  [[nodiscard]] int64_t complete_ms() const { return complete_ms_; }
  // The time of the last changes, or complete_ms() if that is later.
  [[nodiscard]] int64_t latest_ms() const { return latest_ms_; }
  // Of what the sink has got. Its changes build on the slots that are kept, and replace the others.
  [[nodiscard]] const SlotDigests& digests() const { return digests_; }
  [[nodiscard]] const std::string& error() const { return error_; }
  [[nodiscard]] bool has_sink_failed() const { return has_sink_failed_; }
  [[nodiscard]] const std::optional<Flush>& flush() const { return flush_; }

 private:
  // How far this node's monotonic clock is ahead of a source's, by the fastest recent exchange.
  struct Clock {
    void note(int64_t asked_us, int64_t its_us, int64_t answered_us);

    int64_t offset_us = 0;
    int64_t round_trip_us = INT32_MAX;
    int64_t noted_us = 0;
  };
  struct Fetch {
    std::string batches;
    FeedState state = FeedState::kNotYet;
  };

  [[nodiscard]] bool open();
  [[nodiscard]] bool fetch(size_t source, Fetch* fetched);
  [[nodiscard]] bool fetch_round(bool* is_scanned, size_t* bytes);
  [[nodiscard]] bool pass(int64_t unix_ms, const FeedBatch& batch, const Sink& sink);
  bool fail(const std::string& why);

  const Host host_;
  const std::string id_;
  FeedPlan plan_;
  std::vector<Clock> clocks_;
  std::optional<BatchOrder> order_;
  SlotDigests digests_;
  uint64_t round_ = 0;
  uint64_t whole_at_ = 0;
  std::deque<int64_t> began_ms_;  // Of the last rounds, which have not passed.
  int64_t complete_ms_ = 0;
  int64_t latest_ms_ = 0;
  int64_t due_us_ = 0;
  std::optional<Flush> flush_;
  std::string error_;
  bool has_sink_failed_ = false;
};

// 40 hexadecimal digits.
[[nodiscard]] std::string draw_feed_id();

}  // namespace dyno
