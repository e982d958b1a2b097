// SPDX-License-Identifier: Apache-2.0
#include "ring/links/outbound_streams.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "protocol/check.h"

namespace dyno {

bool OutboundStreams::link_up(Now now, NodeIndex node, uint64_t next, bool takes_hints) {
  StreamSender* sender = streams_.to(node);
  if (sender == nullptr) return true;
  // A node of another data center gets what it has missed sooner from its neighbours.
  const bool keeps_hints = takes_hints && !is_far(node);
  // A new process gets nothing of other streams that have begun. What they removed must not come
  // by this one, if its tombstones may have been dropped early.
  const bool may_bring_back = next == 0 && !keeps_hints && traits_.is_crowded();
  if (may_bring_back || !view_->nodes[node].is_awaited) sender->begin_anew();
  if (!sender->link_up(next, keeps_hints)) return false;
  open_window(now, node);
  return true;
}

void OutboundStreams::begin(Now now, NodeIndex node) {
  const bool is_good = streams_.to(node)->link_up(/*next=*/0);
  DYNO_CHECK(is_good);
  open_window(now, node);
}

void OutboundStreams::link_down(NodeIndex node) {
  windows_.erase(node);
  if (StreamSender* sender = streams_.to(node)) sender->link_down();
}

void OutboundStreams::open_window(Now now, NodeIndex node) {
  if (!is_far(node)) return;
  const WanWindow fresh(now, options_.stream.window_bytes_max);
  pace(now, node, windows_.insert_or_assign(node, fresh).first->second, 0, false);
}

void OutboundStreams::pace(Now now, NodeIndex node, WanWindow& window, size_t acked_bytes,
                           bool was_full) {
  const int64_t round_trip_us = view_->nodes[node].round_trip_us;
  streams_.to(node)->set_window(window.update(now, round_trip_us, acked_bytes, was_full));
}

void OutboundStreams::follow_states(Now now, const View& before) {
  if (view_->wants_marks) next_mark_us_ = now.mono_us;
  for (auto& [node, sender] : streams_.all()) {
    const bool was_awaited = node >= before.nodes.size() || before.nodes[node].is_awaited;
    if (view_->nodes[node].is_awaited && !was_awaited) sender.begin_anew();
    // These writes would be dropped when the node returns.
    if (view_->nodes[node].is_given_up && sender.last() != sender.acked()) sender.begin_anew();
  }
}

void OutboundStreams::ship(const Consensus::Committed& committed) {
  const Group& group = *committed.group;
  const auto lacks_it = [&](NodeIndex node) {
    return !group.has(node) && intersect(topology_.node(node).held, group.ranges);
  };
  if (std::ranges::none_of(topology_.node(identity_.self).sharers, lacks_it)) return;
  std::vector<NodeIndex> except;
  std::ranges::remove_copy_if(topology_.node(identity_.self).sharers, std::back_inserter(except),
                              lacks_it);
  // An inherited intent has the stamps of another rack, in whose name this node cannot write.
  if (stamp_rack(committed.entry->stamp) != topology_.node(identity_.self).rack_number) {
    const std::vector<Token> tokens = entries_.tokens_in(committed.entry->frames);
    for (const NodeIndex node : streams_.receivers(tokens)) {
      if (lacks_it(node)) streams_.to(node)->skip(tokens);
    }
    return;
  }
  for (Frame& frame : entries_.split(committed.entry->frames, committed.entry->stamp)) {
    streams_.publish(std::make_shared<const Frame>(std::move(frame)), nullptr, except);
  }
}

StreamSender::Acknowledged OutboundStreams::handle_ack(Now now, NodeIndex node,
                                                       std::string_view body) {
  Ack ack;
  StreamSender* sender = streams_.to(node);
  if (sender == nullptr || !read_body(body, &ack)) return {};
  const bool was_full = sender->is_backed_up();
  StreamSender::Acknowledged acks = sender->acknowledge(ack);
  if (const auto window = windows_.find(node); acks.valid && window != windows_.end()) {
    pace(now, node, window->second, acks.window_bytes, was_full);
  }
  return acks;
}

StreamSender::Acknowledged OutboundStreams::handle_refused(NodeIndex node, std::string_view body) {
  RefusedFrame refused;
  StreamSender* sender = streams_.to(node);
  if (sender == nullptr || !read_body(body, &refused)) return {};
  StreamSender::Acknowledged skipped = sender->refused(refused.number);
  if (!skipped.valid) return skipped;
  ++refused_frames_;
  outbox_.refusals.push_back({identity_.self, node, std::string(refused.reason)});
  return skipped;
}

Handled OutboundStreams::handle_clean(NodeIndex node, const PeerMessage& message) {
  StreamSender* sender = streams_.to(node);
  if (sender == nullptr) return Handled::kBroken;
  return with_body<Clean>(message, [&](const Clean& clean) { sender->clean(clean.epoch); });
}

void OutboundStreams::handle_timeout(Now now) {
  for (auto& [node, window] : windows_)
    pace(now, node, window, 0, streams_.to(node)->is_backed_up());
  if (now.mono_us < next_mark_us_) return;
  next_mark_us_ = now.mono_us + options_.mark_us;
  Stamp watermark = clock_.watermark();
  outbox_.notes.push_back(MarkSeen{identity_.self, identity_.incarnation, number_, watermark, 0});
  for (const NodeIndex node : topology_.node(identity_.self).sharers) {
    streams_.to(node)->set_mark(logs_.limit_watermark(node, watermark), view_->published);
  }
}

}  // namespace dyno
