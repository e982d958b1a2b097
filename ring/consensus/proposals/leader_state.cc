// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/leader_state.h"

#include "protocol/check.h"

namespace dyno {
namespace {

// So much is merged without a noticeable pause.
constexpr size_t kFullEntryBytes = size_t{64} << 10;

}  // namespace

LeaderState::LeaderState(Group group, uint64_t term, uint64_t first, Keeper& keeper)
    : group_(std::move(group)),
      term_(term),
      first_(first),
      keeper_(keeper),
      commit_(first - 1),
      last_(first - 1) {}

SharedLeaderState LeaderState::begin(Group group, uint64_t term, uint64_t first, Keeper& keeper) {
  DYNO_CHECK(first != 0);
  SharedLeaderState leader_state(new LeaderState(std::move(group), term, first, keeper));
  leader_state->self_ = leader_state;
  return leader_state;
}

void LeaderState::mark(uint64_t index, std::span<const Token> tokens) {
  // Readers hold the slot's lock after the writer.
  for (const Token token : tokens) {
    marks_[slot_of(token) % kMarks].store(index, std::memory_order_release);
  }
  if (tokens.empty()) mark_of_all_.store(index);
}

uint64_t LeaderState::write(const Written& written, const std::function<void()>& store) {
  const std::lock_guard lock(mutex_);
  const size_t bytes =
      open_ == nullptr ? 0 : open_->frames.size() + open_->replies.size() + open_->records.size();
  // Large frames are not copied, neither now nor when the entry grows.
  const bool is_large = written.frames.size() >= kFullEntryBytes;
  if (bytes >= kFullEntryBytes || is_large || written.is_apart) close_locked();
  const bool opens = open_ == nullptr;
  if (opens) {
    open_ = std::make_shared<LogEntry>(
        LogEntry{.term = term_, .index = last() + 1, .stamp = written.stamp, .is_own = true});
    last_.store(open_->index);
  }
  if (opens || (written.stamp != 0 && (open_->stamp == 0 || written.stamp < open_->stamp))) {
    open_->stamp = written.stamp;
    keeper_.note_opened(self_.lock(), written.stamp);
  }
  open_->seal = std::max(open_->seal, written.seal);
  const size_t offset = open_->frames.size();
  if (is_large && written.spare_frames != nullptr) {
    open_->frames = std::move(*written.spare_frames);
  } else {
    open_->frames += written.frames;
  }
  open_->records += written.records;
  open_->replies += written.replies;
  if (written.request_id != 0)
    append_logged_reply(written.request_id, written.reply, &open_->replies);
  if (!written.frames.empty()) mark(open_->index, written.tokens);
  const EntrySource source({{group_.id, term_, open_->index}, offset},
                           std::string_view(open_->frames).substr(offset));
  store();
  if (written.is_apart) close_locked();
  return last();
}

void LeaderState::close_locked() {
  if (open_ == nullptr) return;
  closed_.push_back(std::exchange(open_, nullptr));
  keeper_.note_closed(group_.id, closed_.back());
}

void LeaderState::close_entry() {
  const std::lock_guard lock(mutex_);
  close_locked();
}

std::vector<SharedEntry> LeaderState::take_entries() {
  const std::lock_guard lock(mutex_);
  close_locked();
  taken_ = last();
  return std::exchange(closed_, {});
}

std::vector<SharedEntry> LeaderState::end() {
  const std::lock_guard lock(mutex_);
  close_locked();
  lost_from_.store(std::min(lost_from_.load(), last() + 1));
  taken_ = last();
  return std::exchange(closed_, {});
}

void LeaderState::restore(uint64_t index, std::span<const Token> tokens) {
  last_.store(index);
  mark(index, tokens);
}

void LeaderState::lose_from(uint64_t index, bool is_doubtful) {
  DYNO_CHECK(!is_committed(index));
  if (is_doubtful) doubt();
  lost_from_.store(std::min(lost_from_.load(), index));
}

bool LeaderState::note_undone() {
  const uint64_t from = lost_from_.load();
  if (from > taken_ || is_undone(from, taken_)) return false;
  undone_from_.store(from);
  undone_through_.store(taken_);
  return true;
}

void LeaderState::step_down(int64_t now_us) {
  lease_us_.store(std::min(lease_us_.load(), now_us));
  is_leading_.store(false);
}

}  // namespace dyno
