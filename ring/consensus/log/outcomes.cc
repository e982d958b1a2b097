// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/log/outcomes.h"

#include <algorithm>
#include <cstring>

#include "protocol/check.h"

namespace dyno {
namespace {

// Together those of a hundred thousand requests with short replies.
constexpr size_t kOutcomeChunkBytes = size_t{128} << 10;
constexpr size_t kOutcomeChunksMax = 24;

struct [[gnu::packed]] OutcomeHead {
  uint64_t ticket;
  uint16_t size;
};

}  // namespace

void append_outcome(uint64_t ticket, std::string_view reply, std::string* outcomes) {
  DYNO_CHECK(reply.size() <= kOutcomeReplyBytesMax);
  const OutcomeHead head{ticket, static_cast<uint16_t>(reply.size())};
  outcomes->append(reinterpret_cast<const char*>(&head), sizeof head).append(reply);
}

Outcomes::Outcomes(uint64_t after, std::string bytes) : after_(after), bytes_(std::move(bytes)) {
  OutcomeHead head{};
  for (std::string_view rest = bytes_; rest.size() >= sizeof head;) {
    std::memcpy(&head, rest.data(), sizeof head);
    const std::string_view reply = rest.substr(sizeof head, head.size);
    replies_.emplace_back(uint64_t{head.ticket}, reply);
    rest.remove_prefix(sizeof head + reply.size());
  }
  std::ranges::sort(replies_);
}

Outcomes::Found Outcomes::find(uint64_t ticket, uint64_t after) const {
  const auto next =
      std::ranges::upper_bound(replies_, ticket, {}, [](const auto& each) { return each.first; });
  if (next == replies_.begin() || std::prev(next)->first != ticket) {
    return {after >= after_ ? Found::kNotApplied : Found::kUnknown};
  }
  const std::string_view reply = std::prev(next)->second;
  return {reply.empty() ? Found::kUnknown : Found::kDone, reply};
}

void RecentOutcomes::add(const LogEntry& entry) {
  if (std::exchange(last_, entry.index) + 1 != entry.index) {
    chunks_.clear();
    after_ = entry.index - 1;
  }
  if (entry.outcomes.empty()) return;
  if (chunks_.empty() || chunks_.back().bytes.size() >= kOutcomeChunkBytes) chunks_.emplace_back();
  chunks_.back().last = entry.index;
  chunks_.back().bytes += entry.outcomes;
  if (chunks_.size() <= kOutcomeChunksMax) return;
  after_ = chunks_.front().last;
  chunks_.pop_front();
}

std::shared_ptr<const Outcomes> RecentOutcomes::share(uint64_t applied) const {
  if (applied != last_)
    return std::make_shared<const Outcomes>(std::max(applied, doubted_), std::string());
  std::string bytes;
  for (const Chunk& chunk : chunks_) bytes += chunk.bytes;
  return std::make_shared<const Outcomes>(std::max(after_, doubted_), std::move(bytes));
}

}  // namespace dyno
