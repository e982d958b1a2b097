// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/pop_replies.h"

#include <algorithm>

namespace dyno {
namespace {

// A link keeps so much, and more only of replies that may not have arrived.
constexpr size_t kPopBytesOfLink = size_t{4} << 20;
constexpr size_t kPopBytesOfLinkMax = size_t{32} << 20;
// By then a reply has arrived, or its link has been given up.
constexpr int64_t kPopDeliveredUs = 2000 * kMicrosPerMs;
constexpr size_t kPopOverheadBytes = 128;

}  // namespace

void PopReplies::begin(LinkId link, const RequestId& request_id) {
  links_.try_emplace(link);
  running_.insert({request_id.number, request_id.term});
}

void PopReplies::keep(Now now, LinkId link, const RequestId& request_id, uint64_t index,
                      std::string_view reply) {
  end(request_id);
  OfLink& of = links_[link];
  const bool may_be_asked = of.has_ended && now.mono_us < of.end_us;
  const auto has_arrived = [&](const Kept& kept) {
    return !may_be_asked && kept.at_us < now.mono_us - kPopDeliveredUs;
  };
  while (of.bytes > kPopBytesOfLinkMax ||
         (of.bytes > kPopBytesOfLink && has_arrived(of.replies.front()->second))) {
    drop_first(of);
  }
  of.replies.push_back(
      replies_.emplace(Name{request_id.number, request_id.term},
                       Kept{request_id.group, index, now.mono_us, std::string(reply)}));
  of.bytes += kPopOverheadBytes + reply.size();
}

void PopReplies::link_ended(LinkId link) {
  const auto found = links_.find(link);
  if (found == links_.end()) return;
  found->second.has_ended = true;
  found->second.end_us = kNever;
}

void PopReplies::drop_old(Now now) {
  if (now.mono_us < next_look_us_) return;
  next_look_us_ = now.mono_us + 1000 * kMicrosPerMs;
  for (auto at = links_.begin(); at != links_.end();) {
    OfLink& of = at->second;
    if (of.has_ended) of.end_us = std::min(of.end_us, now.mono_us + kKeptUs);
    drop_until(of, now.mono_us - kKeptUs);
    if (now.mono_us < of.end_us || !of.replies.empty()) {
      ++at;
      continue;
    }
    for (const auto& [group, index] : of.dropped) {
      of_former_links_[group] = std::max(of_former_links_[group], index);
    }
    at = links_.erase(at);
  }
}

void PopReplies::drop_until(OfLink& link, int64_t until_us) {
  while (!link.replies.empty() && link.replies.front()->second.at_us < until_us) drop_first(link);
}

void PopReplies::drop_first(OfLink& link) {
  const Kept& kept = link.replies.front()->second;
  link.dropped[kept.group] = std::max(link.dropped[kept.group], kept.index);
  link.bytes -= kPopOverheadBytes + kept.reply.size();
  replies_.erase(link.replies.front());
  link.replies.pop_front();
}

PopReplies::Found PopReplies::find(LinkId link, const RequestId& request_id) const {
  const Name name{request_id.number, request_id.term};
  if (running_.contains(name)) return {Found::kRunning};
  if (const auto kept = replies_.find(name); kept != replies_.end()) {
    return {Found::kTaken, kept->second.index, kept->second.reply};
  }
  const auto may_have_had_it = [&](const Dropped& dropped) {
    const auto last = dropped.find(request_id.group);
    return last != dropped.end() && last->second > request_id.after;
  };
  bool is_forgotten = may_have_had_it(of_former_links_);
  for (const auto& [id, of] : links_) {
    is_forgotten |= (id == link || of.has_ended) && may_have_had_it(of.dropped);
  }
  return {is_forgotten ? Found::kForgotten : Found::kNothingTaken};
}

}  // namespace dyno
