// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/entry_writer.h"

#include <algorithm>
#include <span>
#include <utility>

#include "ring/consensus/log/reply_table.h"
#include "ring/consensus/proposals/participant.h"

namespace dyno {

void EntryWriter::keep_images_of(const CommitWait* commit_wait) {
  if (images_ != nullptr) images_->listen(false);
  images_ = commit_wait == nullptr ? nullptr : commit_wait->images();
  if (images_ != nullptr) images_->listen(true);
}

EntryWriter::Part& EntryWriter::add_to(LeaderState& leader_state, Stamp stamp,
                                       std::string_view frame) {
  const std::span used = std::span(parts_).first(count_);
  const auto at = static_cast<size_t>(std::ranges::find(used, &leader_state, &Part::leader_state) -
                                      used.begin());
  if (at == count_ && count_++ == parts_.size()) parts_.emplace_back();
  Part& part = parts_[at];
  part.stamp = part.frames.empty() ? stamp : std::min(part.stamp, stamp);
  part.leader_state = &leader_state;
  part.frames += frame;
  return part;
}

bool EntryWriter::add(Token token, Stamp stamp, std::string_view frame) {
  if (commit_wait_ == nullptr) return false;
  LeaderState* leader_state = commit_wait_->leader_states()->of(token);
  if (leader_state == nullptr) {
    commit_wait_->note_lasting_effect();
    return false;
  }
  add_to(*leader_state, stamp, frame).tokens.push_back(token);
  return true;
}

void EntryWriter::add_reply(Token token, uint64_t request_id, std::string_view reply) {
  if (commit_wait_ == nullptr) return;
  append_logged_reply(request_id, reply,
                      &replies_.emplace_back(commit_wait_->leader_states()->of(token), "").second);
}

void EntryWriter::write_from(size_t first, const std::function<void()>& store) {
  Part& part = parts_[first];
  std::string replies;
  for (const auto& [leader_state, reply] : replies_) {
    if (leader_state == part.leader_state) replies += reply;
  }
  LeaderState::Written written{.tokens = part.has_flush ? std::span<const Token>() : part.tokens,
                               .stamp = part.stamp,
                               .frames = part.frames,
                               .replies = replies,
                               .spare_frames = &part.frames};
  const auto write = [&](const std::function<void()>& then) {
    if (part.intent != nullptr) return part.intent->write(written, images_, then);
    written.request_id = commit_wait_->take_request_id();
    commit_wait_->note_written(*part.leader_state, part.leader_state->write(written, then));
  };
  first + 1 == count_ ? write(store) : write([&] { write_from(first + 1, store); });
}

void EntryWriter::commit(const std::function<void()>& store) {
  constexpr size_t kKeptBytes = size_t{64} << 10;
  if (empty()) return store();
  const std::span used = std::span(parts_).first(count_);
  // All threads lock leader states in this order.
  if (count_ > 1) std::ranges::sort(used, std::less(), &Part::leader_state);
  if (Participant* participant = commit_wait_->participant()) [[unlikely]] {
    for (Part& part : used) part.intent = participant->intent_in(*part.leader_state);
  }
  if (images_ == nullptr) [[likely]] {
    write_from(0, store);
  } else if (commit_wait_->participant() == nullptr || commit_wait_->has_lasting_effect()) {
    images_->give_up();
    write_from(0, store);
  } else {
    write_from(0, [] {});
  }
  for (Part& part : used) {
    part.intent = nullptr;
    part.has_flush = false;
    part.tokens.clear();
    part.frames.clear();
    if (part.frames.capacity() > kKeptBytes) (void)std::exchange(part, {});
  }
  count_ = 0;
  replies_.clear();
}

}  // namespace dyno
