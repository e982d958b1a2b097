// SPDX-License-Identifier: Apache-2.0
//
// The reads of a pipeline that run before its earlier requests are answered. One of those could see
// a transaction that such a read has missed. So a read stays *speculative* until its reply is
// handed over, and all are *stale*, and are read again, if an earlier request may have seen a write
// of several keys that came after one of them (src/routing/stale_reads.h). Network thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "protocol/contains.h"
#include "protocol/token.h"

namespace dyno {

class SpeculativeReads {
 public:
  struct Read {
    uint64_t position = 0;  // Of its place among all of its client.
    uint64_t group = 0;     // See PendingReply.
    int64_t taken_us = 0;   // It has run after that.
    Token token = 0;
    std::vector<Token> tokens = {};  // All, if it has several.
    std::string request = {};
  };

  [[nodiscard]] bool empty() const { return reads_.empty(); }
  [[nodiscard]] bool are_stale() const { return are_stale_; }
  // In the order of their positions.
  [[nodiscard]] const std::deque<Read>& all() const { return reads_; }

  void add(Read read) {
    token_bits_ |= bit_of(read.token);
    for (const Token token : read.tokens) token_bits_ |= bit_of(token);
    reads_.push_back(std::move(read));
  }
  // It has not run after all.
  void drop_last() {
    reads_.pop_back();
    note_removal();
  }
  // Its reply is final. REQUIRES: !empty().
  void drop_first() {
    reads_.pop_front();
    note_removal();
  }

  // A later write must not be seen by a read that runs again, so those of its keys become final.
  // False if it has to wait instead: a read of several keys cannot leave the others behind.
  [[nodiscard]] bool admit_write(std::span<const Token> tokens) {
    for (const Token token : tokens) {
      if ((token_bits_ & bit_of(token)) == 0) continue;
      const auto has_it = [token](const Read& read) { return contains(read.tokens, token); };
      if (std::ranges::any_of(reads_, has_it)) return false;
      std::erase_if(reads_, [token](const Read& read) { return read.token == token; });
      note_removal();
    }
    return true;
  }

  // The request at this position, of that group, may have seen a write from as late as
  // `written_us`. True if that makes the reads stale.
  [[nodiscard]] bool note_seen(uint64_t position, uint64_t group, int64_t written_us) {
    for (const Read& read : reads_) {
      if (are_stale_ || read.taken_us > written_us) break;
      // A group runs in its order.
      if (read.position > position && (group == 0 || read.group != group)) return are_stale_ = true;
    }
    return false;
  }

 private:
  [[nodiscard]] static uint64_t bit_of(Token token) { return uint64_t{1} << (token >> 26); }
  void note_removal() {
    if (!reads_.empty()) return;
    token_bits_ = 0;
    are_stale_ = false;
  }

  std::deque<Read> reads_;
  uint64_t token_bits_ = 0;  // Of all reads since there were none.
  bool are_stale_ = false;
};

}  // namespace dyno
