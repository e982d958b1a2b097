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
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/byte_buffer.h"
#include "protocol/token.h"
#include "src/clients/speculative_reads.h"

namespace dyno {

struct CommandSpec;
class PendingAudit;
struct SentCommand;

class ReplyObserver {
 public:
  virtual void on_reply(const SentCommand& sent, std::string_view reply) = 0;

 protected:
  ~ReplyObserver() = default;
};

// A command that has run here, and whose time is not in the statistics yet.
struct UntimedCommand {
  const CommandSpec* spec = nullptr;  // Null: there is none.
  uint64_t cycles = 0;                // Of its run; in a SentCommand, the clock when that began.
  bool has_failed = false;
};

// What is kept of a request for the statistics and the slow log, until its reply is there.
struct SentCommand {
  ReplyObserver* observer = nullptr;
  const CommandSpec* spec = nullptr;
  uint64_t began = 0;                      // In cycles.
  std::vector<const CommandSpec*> queued;  // Of an EXEC.
  std::vector<UntimedCommand> held;        // Of a place for held replies, which has no `spec`.
  // The client's address and name, a line each, and the request unless that is `shortened`. Empty
  // if it is not for the slow log.
  std::string text;
  std::vector<std::string> shortened;
  // Lines of the audit log, each with the position of its command in `queued`. The observer
  // takes them.
  mutable std::vector<std::pair<size_t, std::shared_ptr<PendingAudit>>> audits;
};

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
    kept.reset();
    if (sent.observer != nullptr) sent.observer->on_reply(sent, bytes_);
  }
  // REQUIRES: done.
  void replace(std::string bytes) {
    total_ += std::ssize(bytes) - std::ssize(bytes_);
    bytes_ = std::move(bytes);
  }
  [[nodiscard]] const std::string& bytes() const { return bytes_; }
  // Replies that were ready at once, and follow this one. They must be taken before it ends.
  void add_behind(std::string_view bytes) {
    behind_ += bytes;
    total_ += static_cast<int64_t>(bytes.size());
  }
  std::string take_behind() {
    total_ -= static_cast<int64_t>(behind_.size());
    return std::exchange(behind_, {});
  }

  bool done = false;
  bool silent = false;       // CLIENT REPLY OFF or SKIP: to be thrown away.
  uint64_t group = 0;        // The number of the group in which its request goes; 0: it goes alone.
  uint64_t position = 0;     // Among all places of its client.
  bool is_reported = false;  // The executor or its observer knows of the request already.
  SentCommand sent;
  std::shared_ptr<const void> kept;  // Until the reply is there.

 private:
  std::string bytes_;
  std::string behind_;
  int64_t& total_;
};

class PendingReplies {
 public:
  using Place = std::shared_ptr<PendingReply>;

  PendingReplies() = default;
  PendingReplies(const PendingReplies&) = delete;
  PendingReplies& operator=(const PendingReplies&) = delete;
  // Places outlive a client that leaves, until other nodes have answered.
  ~PendingReplies() {
    for (const Waiting& each : waiting_) each.place->take_behind();
  }

  [[nodiscard]] bool empty() const { return waiting_.empty(); }
  [[nodiscard]] size_t size() const { return size_; }
  // Count the places since the client connected.
  [[nodiscard]] uint64_t added() const { return handed_over_ + waiting_.size(); }
  [[nodiscard]] uint64_t handed_over() const { return handed_over_; }
  // Some request has yet to run, or may run again; the replies of the others are only held.
  [[nodiscard]] bool has_requests() const {
    return held_ != waiting_.size() || !speculative.empty();
  }
  // Whether a request that goes in this group, or alone with 0, runs after all earlier ones.
  [[nodiscard]] bool runs_last(uint64_t group) const {
    if (!has_requests()) return true;
    return group != 0 && speculative.empty() &&
           std::ranges::all_of(waiting_, [group](const Waiting& each) {
             return each.is_held || each.place->group == group;
           });
  }
  [[nodiscard]] bool are_all_done() const {
    return std::ranges::all_of(waiting_, [](const Waiting& each) { return each.place->done; });
  }
  // REQUIRES: handed_over() <= position < added().
  [[nodiscard]] PendingReply& at(uint64_t position) const { return *place_at(position); }
  [[nodiscard]] const Place& place_at(uint64_t position) const {
    return waiting_[position - handed_over_].place;
  }
  // The place that was added last. REQUIRES: !empty().
  [[nodiscard]] PendingReply& last() const { return *waiting_.back().place; }

  // For a request on keys with these tokens; without tokens if its order does not matter.
  void add(Place place, bool is_exclusive, std::span<const Token> tokens) {
    if (waiting_.empty()) is_chained_ = std::exchange(is_held_up_, false);
    for (Token token : tokens) {
      keys_[mark_of(token)] = true;
      if (is_exclusive) exclusive_[mark_of(token)] = true;
    }
    ++size_;
    place->position = this->added();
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
  // For the replies of commands that have run here.
  void add_held(Place place) {
    add(std::move(place), false, {});
    waiting_.back().is_held = true;
    ++held_;
  }
  // For a reply that is ready. REQUIRES: !empty().
  void add_ready(std::string_view bytes) {
    ++size_;
    ++waiting_.back().replies;
    waiting_.back().place->add_behind(bytes);
  }
  // See src/routing/ordered_writes.h.
  struct Write {
    uint64_t position = UINT64_MAX;
    Token token = 0;  // Of one of its keys.
    bool has_run_here = false;
  };
  // The last place is that of a write.
  void note_write(Token token, bool has_run_here) {
    last_write_ = {added() - 1, token, has_run_here};
  }
  // The client's last write, unless that is answered.
  [[nodiscard]] const Write* open_write() const {
    const uint64_t index = last_write_.position - handed_over_;
    const bool is_open = last_write_.position >= handed_over_ && index < waiting_.size() &&
                         !waiting_[index].place->done;
    return is_open ? &last_write_ : nullptr;
  }
  // Its last pipeline has gone back and forth between owners, and so will the next.
  [[nodiscard]] bool alternates() const { return alternates_; }
  void set_alternates(bool alternates) { alternates_ = alternates; }

  // The requests since the last call have arrived together: they are a batch.
  void end_batch() {
    if (!waiting_.empty()) waiting_.back().ends_batch = true;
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
  // Appends the replies that have arrived, up to the first that has not. True if that completes a
  // batch.
  bool hand_over(ByteBuffer* out) {
    bool has_batch = false;
    for (; !waiting_.empty() && waiting_.front().place->done; waiting_.pop_front()) {
      if (!speculative.empty() && speculative.all().front().position == handed_over_) {
        if (speculative.are_stale()) break;
        speculative.drop_first();
      }
      const Waiting& first = waiting_.front();
      if (!first.place->silent) {
        // Growing step by step would copy large replies again and again.
        if (first.place->bytes().size() > out->room()) (void)out->reserve(ready_bytes());
        out->append(first.place->bytes());
      }
      if (first.replies > 1) out->append(first.place->take_behind());
      size_ -= first.replies;
      ++handed_over_;
      held_ -= first.is_held ? 1 : 0;
      has_batch |= first.ends_batch;
    }
    if (!waiting_.empty()) return has_batch;
    keys_ = exclusive_ = {};
    has_several_keys_ = false;
    return true;
  }

  SpeculativeReads speculative;

 private:
  struct Waiting {
    Place place;
    uint32_t replies = 1;  // With those behind it.
    bool ends_batch = false;
    bool is_held = false;
    Token token = 0;  // The first one,
    bool has_token = false;
    bool is_exclusive = false;
    std::vector<Token> tokens;  // and the others, sorted.
  };

  using Marks = std::bitset<512>;

  [[nodiscard]] size_t ready_bytes() const {
    size_t sum = 0;
    for (auto each = waiting_.begin(); each != waiting_.end() && each->place->done; ++each) {
      sum += each->place->silent ? 0 : each->place->bytes().size();
    }
    return sum;
  }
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
  size_t size_ = 0;
  size_t held_ = 0;
  uint64_t handed_over_ = 0;
  // A bit for each token of all requests, and of exclusive ones, since nothing was last pending.
  Marks keys_;
  Marks exclusive_;
  Write last_write_;
  bool alternates_ = false;
  bool has_several_keys_ = false;
  bool is_held_up_ = false;
  bool is_chained_ = false;
};

}  // namespace dyno
