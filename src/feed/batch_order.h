// SPDX-License-Identifier: Apache-2.0
//
// Puts the batches of several sources into one order, and joins the parts of each transaction. The
// order is that of their times. But whatever the clocks say, the changes of a key and the notes of
// a slot keep their order, and a transaction is whole. No I/O; for one thread.
//
// A source closes a round only when the transactions that had locks there have ended. So if one
// part is in some round, the others are at most kRoundsApart later.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "src/feed/change.h"

namespace dyno {

class BatchOrder {
 public:
  static constexpr uint64_t kRoundsApart = 2;
  // Gets changes that are atomic. False: it wants no more.
  using Sink = std::function<bool(const FeedBatch&)>;

  explicit BatchOrder(size_t sources) : queues_(sources) {}

  // Adds a source's batches of the next round. `offset_us` turns their times into common ones.
  // False if they are malformed.
  [[nodiscard]] bool add(size_t source, std::string batches, int64_t offset_us);
  // All sources have added theirs. Passes on what is due. False if the sink has said so.
  [[nodiscard]] bool end_round(const Sink& sink);
  // All batches up to this round were passed on.
  [[nodiscard]] uint64_t passed() const;

 private:
  struct Fetched {
    uint64_t round = 0;
    std::string bytes;
    std::vector<FeedBatch> batches;  // They point into the bytes.
    size_t next = 0;
  };
  // Transactions of which some parts have had their turn, and batches that must not overtake those.
  struct Open {
    uint64_t round = 0;  // Of the earliest.
    std::string changes;
    std::string notes;
    std::set<size_t> keys;  // Hashes, also of the slots of the notes.
    std::set<TransactionId> awaited;
  };

  [[nodiscard]] bool pass(const FeedBatch& batch, uint64_t round, const Sink& sink);

  std::vector<std::deque<Fetched>> queues_;
  uint64_t rounds_ = 0;                    // That have ended.
  std::map<TransactionId, size_t> parts_;  // Those in the queues.
  std::list<Open> open_;
};

}  // namespace dyno
