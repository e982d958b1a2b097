// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/log/reply_table.h"

#include <algorithm>
#include <cstring>

#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kReplyChunkBytes = size_t{128} << 10;
// Those of a hundred thousand requests.
constexpr size_t kShortReplyBytesMax = size_t{3} << 20;
// Of the entries with a long reply. The latest stays, whatever its size.
constexpr size_t kLongReplyBytesMax = size_t{32} << 20;

struct [[gnu::packed]] LoggedReplyHead {
  uint64_t request_id;
  uint16_t size;
};
constexpr uint16_t kLongSizeFollows = UINT16_MAX;  // As a uint64_t.

// Calls `each` with the request ID and the reply.
void for_each_reply(std::string_view replies, const auto& each) {
  for (LoggedReplyHead head{}; replies.size() >= sizeof head;) {
    std::memcpy(&head, replies.data(), sizeof head);
    replies.remove_prefix(sizeof head);
    uint64_t size = head.size;
    if (size == kLongSizeFollows && replies.size() >= sizeof size) {
      std::memcpy(&size, replies.data(), sizeof size);
      replies.remove_prefix(sizeof size);
    }
    const std::string_view reply = replies.substr(0, size);
    each(uint64_t{head.request_id}, reply);
    replies.remove_prefix(reply.size());
  }
}

bool has_long_reply(std::string_view replies) {
  bool has = false;
  for_each_reply(replies, [&](uint64_t, std::string_view reply) {
    has |= reply.size() > kLoggedReplyBytesMax;
  });
  return has;
}

}  // namespace

void append_logged_reply(uint64_t request_id, std::string_view reply, std::string* replies) {
  const uint64_t size = reply.size();
  const LoggedReplyHead head{request_id,
                             static_cast<uint16_t>(std::min<uint64_t>(size, kLongSizeFollows))};
  replies->append(reinterpret_cast<const char*>(&head), sizeof head);
  if (head.size == kLongSizeFollows)
    replies->append(reinterpret_cast<const char*>(&size), sizeof size);
  replies->append(reply);
}

ReplyTable::ReplyTable(uint64_t after, std::string bytes)
    : after_(after), bytes_(std::move(bytes)) {
  for_each_reply(bytes_, [this](uint64_t request_id, std::string_view reply) {
    replies_.emplace_back(request_id, reply);
  });
  std::ranges::sort(replies_);
}

ReplyTable::Found ReplyTable::find(uint64_t request_id, uint64_t after) const {
  const auto next = std::ranges::upper_bound(replies_, request_id, {},
                                             [](const auto& each) { return each.first; });
  if (next == replies_.begin() || std::prev(next)->first != request_id) {
    return {after >= after_ ? Found::kNotApplied : Found::kUnknown};
  }
  const std::string_view reply = std::prev(next)->second;
  return {reply.empty() ? Found::kUnknown : Found::kDone, reply};
}

void RecentReplies::add(const LogEntry& entry) {
  if (std::exchange(last_, entry.index) + 1 != entry.index) {
    chunks_.clear();
    short_bytes_ = long_bytes_ = 0;
    after_ = entry.index - 1;
  }
  if (entry.replies.empty()) return;
  const bool is_long = entry.replies.size() > kLoggedReplyBytesMax && has_long_reply(entry.replies);
  if (is_long || chunks_.empty() || chunks_.back().is_long ||
      chunks_.back().bytes.size() >= kReplyChunkBytes) {
    chunks_.push_back({.is_long = is_long});
  }
  chunks_.back().last = entry.index;
  chunks_.back().bytes += entry.replies;
  (is_long ? long_bytes_ : short_bytes_) += entry.replies.size();
  while (chunks_.size() > 1 &&
         (short_bytes_ > kShortReplyBytesMax || long_bytes_ > kLongReplyBytesMax)) {
    const Chunk& oldest = chunks_.front();
    (oldest.is_long ? long_bytes_ : short_bytes_) -= oldest.bytes.size();
    after_ = oldest.last;
    chunks_.pop_front();
  }
}

std::shared_ptr<const ReplyTable> RecentReplies::share(uint64_t applied) const {
  if (applied != last_)
    return std::make_shared<const ReplyTable>(std::max(applied, doubted_), std::string());
  std::string bytes;
  for (const Chunk& chunk : chunks_) bytes += chunk.bytes;
  return std::make_shared<const ReplyTable>(std::max(after_, doubted_), std::move(bytes));
}

}  // namespace dyno
