// SPDX-License-Identifier: Apache-2.0
//
// The replies that a client of a ring still waits for because other nodes have a part in them, and
// the later replies that stand behind them, in the order of the client's requests. Network thread
// only.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/byte_buffer.h"
#include "protocol/token.h"

namespace dyno {

class PendingReply {
 public:
  // `total` is the sum over a thread's pending replies, and must outlive this one.
  explicit PendingReply(int64_t& total) : total_(total) {}
  ~PendingReply() { total_ -= static_cast<int64_t>(bytes_.size()); }
  PendingReply(const PendingReply&) = delete;
  PendingReply& operator=(const PendingReply&) = delete;

  // Stores the reply. REQUIRES: called once.
  void settle(std::string bytes) {
    bytes_ = std::move(bytes);
    total_ += static_cast<int64_t>(bytes_.size());
    done = true;
  }
  [[nodiscard]] const std::string& bytes() const { return bytes_; }

  bool done = false;
  bool silent = false;  // CLIENT REPLY OFF or SKIP: to be thrown away.
  uint64_t group = 0;   // The number of the group in which its request goes; 0: it goes alone.

 private:
  std::string bytes_;
  int64_t& total_;
};

class PendingReplies {
 public:
  using Place = std::shared_ptr<PendingReply>;

  [[nodiscard]] bool empty() const { return waiting_.empty(); }
  [[nodiscard]] size_t size() const { return waiting_.size(); }

  // For a request on keys with these tokens; without tokens if its order does not matter.
  void add(Place place, bool is_exclusive, std::span<const Token> tokens) {
    if (waiting_.empty()) is_chained_ = std::exchange(is_held_up_, false);
    for (Token token : tokens) {
      keys_[mark_of(token)] = true;
      if (is_exclusive) exclusive_[mark_of(token)] = true;
    }
    Waiting& added = waiting_.emplace_back();
    added.place = std::move(place);
    added.is_exclusive = is_exclusive;
    if (!tokens.empty()) added.token = tokens.front();
    added.has_token = !tokens.empty();
    if (tokens.size() <= 1) return;
    has_several_keys_ = true;
    added.tokens.assign(tokens.begin() + 1, tokens.end());
    std::ranges::sort(added.tokens);
  }
  // A new request meets a pending one if they have a token in common, and one is exclusive, as
  // writes are. `group` is the one that it would go in; 0: none.
  enum class Meeting : uint8_t { kNone, kInGroup, kElsewhere };
  [[nodiscard]] Meeting meeting(bool is_exclusive, std::span<const Token> tokens,
                                uint64_t group) const {
    const Marks& marks = is_exclusive ? keys_ : exclusive_;
    Meeting worst = Meeting::kNone;
    for (Token token : tokens) {
      if (marks[mark_of(token)]) worst = std::max(worst, meeting(is_exclusive, token, group));
    }
    return worst;
  }
  // Whether a pending request has one of these tokens, if only to read.
  [[nodiscard]] bool has_any(std::span<const Token> tokens) const {
    return meeting(/*is_exclusive=*/true, tokens, /*group=*/0) != Meeting::kNone;
  }
  // Whether some request has had several keys, since nothing was last pending.
  [[nodiscard]] bool has_several_keys() const { return has_several_keys_; }
  // A request has to wait for one that it meets. It begins a chain, which the later ones belong to
  // until nothing is pending again: they are likely to depend on each other, too.
  void hold_up() { is_held_up_ = true; }
  [[nodiscard]] bool is_chained() const { return waiting_.empty() ? is_held_up_ : is_chained_; }
  // Appends the replies that have arrived, up to the first that has not.
  void hand_over(ByteBuffer* out) {
    while (!waiting_.empty() && waiting_.front().place->done) {
      const PendingReply& reply = *waiting_.front().place;
      if (!reply.silent) out->append(reply.bytes());
      waiting_.pop_front();
    }
    if (!waiting_.empty()) return;
    keys_ = exclusive_ = {};
    has_several_keys_ = false;
  }

 private:
  struct Waiting {
    Place place;
    Token token = 0;  // The first one,
    bool has_token = false;
    bool is_exclusive = false;
    std::vector<Token> tokens;  // and the others, sorted.
  };

  using Marks = std::bitset<512>;

  [[nodiscard]] static size_t mark_of(Token token) { return token >> 23; }
  [[nodiscard]] Meeting meeting(bool is_exclusive, Token token, uint64_t group) const {
    Meeting found = Meeting::kNone;
    for (auto each = waiting_.rbegin(); each != waiting_.rend(); ++each) {
      if (!each->has_token || (!is_exclusive && !each->is_exclusive)) continue;
      const bool is_met = each->token == token || std::ranges::binary_search(each->tokens, token);
      if (!is_met || each->place->done) continue;
      if (group == 0 || each->place->group != group) return Meeting::kElsewhere;
      // It has met all earlier ones itself.
      if (each->is_exclusive) return Meeting::kInGroup;
      found = Meeting::kInGroup;
    }
    return found;
  }

  std::deque<Waiting> waiting_;
  // A bit for each token of all requests, and of exclusive ones, since nothing was last pending.
  Marks keys_;
  Marks exclusive_;
  bool has_several_keys_ = false;
  bool is_held_up_ = false;
  bool is_chained_ = false;
};

}  // namespace dyno
