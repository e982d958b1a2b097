// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/log/reply_table.h"

#include <algorithm>
#include <cstring>

#include "protocol/check.h"

namespace dyno {
namespace {

// Together those of a hundred thousand requests with short replies.
constexpr size_t kReplyChunkBytes = size_t{128} << 10;
constexpr size_t kReplyChunksMax = 24;

struct [[gnu::packed]] LoggedReplyHead {
  uint64_t request_id;
  uint16_t size;
};

}  // namespace

void append_logged_reply(uint64_t request_id, std::string_view reply, std::string* replies) {
  DYNO_CHECK(reply.size() <= kLoggedReplyBytesMax);
  const LoggedReplyHead head{request_id, static_cast<uint16_t>(reply.size())};
  replies->append(reinterpret_cast<const char*>(&head), sizeof head).append(reply);
}

ReplyTable::ReplyTable(uint64_t after, std::string bytes)
    : after_(after), bytes_(std::move(bytes)) {
  LoggedReplyHead head{};
  for (std::string_view rest = bytes_; rest.size() >= sizeof head;) {
    std::memcpy(&head, rest.data(), sizeof head);
    const std::string_view reply = rest.substr(sizeof head, head.size);
    replies_.emplace_back(uint64_t{head.request_id}, reply);
    rest.remove_prefix(sizeof head + reply.size());
  }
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
    after_ = entry.index - 1;
  }
  if (entry.replies.empty()) return;
  if (chunks_.empty() || chunks_.back().bytes.size() >= kReplyChunkBytes) chunks_.emplace_back();
  chunks_.back().last = entry.index;
  chunks_.back().bytes += entry.replies;
  if (chunks_.size() <= kReplyChunksMax) return;
  after_ = chunks_.front().last;
  chunks_.pop_front();
}

std::shared_ptr<const ReplyTable> RecentReplies::share(uint64_t applied) const {
  if (applied != last_)
    return std::make_shared<const ReplyTable>(std::max(applied, doubted_), std::string());
  std::string bytes;
  for (const Chunk& chunk : chunks_) bytes += chunk.bytes;
  return std::make_shared<const ReplyTable>(std::max(after_, doubted_), std::move(bytes));
}

}  // namespace dyno
