// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/raft/rollback_guard.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "protocol/check.h"

namespace dyno {
namespace {

// Shorter than the name of any group's record, so that read_logs() passes over them.
constexpr std::string_view kOwnStartsRecord = "log:starts";
constexpr std::string_view kPeerPositionsRecord = "log:peers";
static_assert(kOwnStartsRecord.starts_with(kLogRecordPrefix) &&
              kPeerPositionsRecord.starts_with(kLogRecordPrefix));

constexpr size_t kStartsKeptMax = 64;
// Between two writes of either record. That of the peers grows with the ring, and so does its time.
constexpr int64_t kSavePositionsUs = 100 * kMicrosPerMs;
constexpr int64_t kSavePerPeerUs = 10 * kMicrosPerMs;

struct PeerPosition {
  NodeIndex node = kNoNode;
  StartPosition position;

  void visit(auto& codec) { codec(node, position); }
};
struct PeerPositions {
  std::vector<PeerPosition> peers;

  void visit(auto& codec) { codec(peers); }
};

bool covers_position(const StartList& list, const StartPosition& position) {
  const auto has_reached = [&](const StartPosition& start) {
    return start.number == position.number && start.id == position.id &&
           start.step >= position.step;
  };
  return position.number == 0 || position.number < list.since ||
         std::ranges::any_of(list.starts, has_reached);
}

}  // namespace

void RollbackGuard::use_disk(RaftDisk& disk, const Records& records) {
  disk_ = &disk;
  for (const auto& [name, bytes] : records) {
    if (StartList list; name == kOwnStartsRecord && read_body(bytes, &list)) own_ = std::move(list);
    if (PeerPositions all; name == kPeerPositionsRecord && read_body(bytes, &all)) {
      for (const PeerPosition& each : all.peers) peers_[each.node] = each.position;
    }
  }
}

void RollbackGuard::begin(Now now, bool remembers) {
  remembers ? add_start(now, 0) : write_off(now, 0);
}

// Numbers are drawn from the wall clock, so that they also grow when the disk is lost.
void RollbackGuard::add_start(Now now, uint64_t after) {
  std::vector<StartPosition>& starts = own_.starts;
  if (!starts.empty()) after = std::max(after, starts.back().number);
  const auto clock_ms = static_cast<uint64_t>(std::max<int64_t>(now.unix_ms, 0));
  starts.push_back({.number = std::max(after + 1, clock_ms), .id = draw_});
  if (starts.size() <= kStartsKeptMax) return;
  starts.erase(starts.begin());
  own_.since = starts.front().number;
}

void RollbackGuard::write_off(Now now, uint64_t through) {
  add_start(now, through);
  const StartPosition start = own_.starts.back();
  own_ = {start.number, {start}};
  has_written_off_ = true;
}

std::string RollbackGuard::take_news(NodeIndex to) {
  const StartPosition latest = stored_.starts.empty() ? StartPosition() : stored_.starts.back();
  const auto [told, is_first] = told_.try_emplace(to, latest);
  if (!is_first && told->second == latest) return {};
  std::string extensions;
  if (is_first) append_extension(kRememberedTag, peers_[to], &extensions);
  const bool knows_start = !is_first && told->second.number == latest.number;
  StartList list = knows_start ? StartList{stored_.since, {latest}} : stored_;
  append_extension(kStartsTag, list, &extensions);
  told->second = latest;
  return extensions;
}

RollbackGuard::Finding RollbackGuard::handle(Now now, LinkId link, NodeIndex from,
                                             std::string_view extensions) {
  DYNO_CHECK(!own_.starts.empty());
  if (extensions.empty()) return Finding::kNothing;
  StartPosition remembered;
  StartList list;
  if (!read_extension(extensions, kRememberedTag, &remembered) ||
      !read_extension(extensions, kStartsTag, &list)) {
    return Finding::kBrokenMessage;
  }
  if (link != 0) remember(link, from, list);
  if (covers_position(own_, remembered)) return Finding::kNothing;
  const bool has_forgotten = has_written_off_;
  write_off(now, remembered.number);
  return has_forgotten ? Finding::kNothing : Finding::kRolledBack;
}

void RollbackGuard::remember(LinkId link, NodeIndex node, const StartList& list) {
  StartPosition& position = peers_[node];
  if (!covers_position(list, position)) {
    // Votes go back on this link, and this node may be unable to dial one of its own.
    std::string extensions;
    append_extension(kRememberedTag, position, &extensions);
    WithExtensions<LogStatus> answer{{}, extensions};
    links_.answer(link, MessageKind::kLogStatus, 0, answer);
  } else if (!list.starts.empty() && position != list.starts.back()) {
    position = list.starts.back();
    has_unsaved_peers_ = true;
  }
}

void RollbackGuard::advance(Now now, uint64_t progress) {
  DYNO_CHECK(!own_.starts.empty());
  if (disk_ == nullptr) {
    // The node may return to a directory that knows nothing of this start.
    if (std::exchange(saved_, own_.starts.back()) != own_.starts.back()) stored_ = own_;
    return;
  }
  const uint64_t recoveries = disk_->recoveries();
  const bool rewrites = std::exchange(recoveries_, recoveries) != recoveries;
  save_own(now, progress, rewrites);
  save_peers(now, rewrites);
}

void RollbackGuard::save_own(Now now, uint64_t progress, bool rewrites) {
  StartPosition& position = own_.starts.back();
  if (progress != progress_ && !unstored_ && now.mono_us >= step_due_us_) {
    ++position.step;
    progress_ = progress;
    step_due_us_ = now.mono_us + kSavePositionsUs;
  }
  if (position != saved_ || rewrites) {
    saved_ = position;
    disk_->put(kOwnStartsRecord, body_of(own_));
    unstored_ = disk_->end();
  }
  // A peer that knew of more than a crash leaves would take that crash for a rollback.
  if (!unstored_ || !disk_->has(*unstored_)) return;
  unstored_.reset();
  stored_ = own_;
}

void RollbackGuard::save_peers(Now now, bool rewrites) {
  has_unsaved_peers_ |= rewrites;
  if (!has_unsaved_peers_ || now.mono_us < peers_due_us_) return;
  PeerPositions all;
  for (const auto& [node, position] : peers_) all.peers.push_back({node, position});
  disk_->put(kPeerPositionsRecord, body_of(all));
  has_unsaved_peers_ = false;
  peers_due_us_ = now.mono_us + std::max(kSavePositionsUs, kSavePerPeerUs * std::ssize(all.peers));
}

}  // namespace dyno
