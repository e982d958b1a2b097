// SPDX-License-Identifier: Apache-2.0
#include "ring/change/change_leader.h"

#include <algorithm>
#include <utility>

#include "protocol/contains.h"
#include "protocol/peer_codec.h"
#include "ring/change/layout.h"

namespace dyno {

ChangeLeader::ChangeLeader(const Topology& topology, NodeIndex self, uint64_t draw,
                           const ChangeOptions& options, const MemberWatch& members,
                           const Progress& own, EpochProposer& proposer, Outbox& outbox)
    : topology_(topology),
      self_(self),
      draw_(draw),
      options_(options),
      members_(members),
      own_(own),
      proposer_(proposer),
      outbox_(outbox) {
  follow();
}

void ChangeLeader::follow() {
  petitions_.clear();
  since_us_ = kNever;
  target_.reset();
  reports_.clear();
  next_poll_us_ = 0;
  const bool goes_on = topology_.phase() >= ChangePhase::kCopy;
  summary_ = {.epoch = topology_.epoch(), .copied = goes_on ? summary_.copied : CopyCounts{}};
}

// One of an earlier epoch might undo what has been decided since.
void ChangeLeader::handle(const Petition& petition) {
  if (petition.epoch == topology_.epoch() && petitions_.size() < kNodesMax) {
    petitions_.push_back(petition.edit);
  }
}

void ChangeLeader::handle(NodeIndex from, const Progress& progress) {
  if (progress.epoch == topology_.epoch()) reports_[from] = progress;
}

void ChangeLeader::handle(const ChangeSummary& summary) {
  if (summary.epoch == topology_.epoch() && summary.node < topology_.nodes().size()) {
    summary_ = summary;
  }
}

bool ChangeLeader::is_down_for(Now now, NodeIndex node, int64_t for_us) const {
  const auto found = down_since_us_.find(node);
  return found != down_since_us_.end() && now.mono_us - found->second >= for_us;
}

void ChangeLeader::look(Now now) {
  if (topology_.epoch() == 0 && petitions_.empty()) return;
  since_us_ = std::min(since_us_, now.mono_us);
  if (members_.leader() != self_) {
    down_since_us_.clear();
    return petitions_.clear();
  }
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    if (members_.is_up(node) || topology_.is_gone(node)) {
      down_since_us_.erase(node);
    } else {
      down_since_us_.try_emplace(node, now.mono_us);
    }
  }
  const bool is_stable = topology_.phase() == ChangePhase::kStable;
  if (!is_stable) poll(now);
  if (!proposer_.is_free(now)) return petitions_.clear();
  const bool is_idle = is_stable && target_ && target_->empty();
  if (is_idle && petitions_.empty() && down_since_us_.empty()) return;
  RingDocument wanted = successor();
  if (apply_petitions(&wanted) || drop_absent(now, &wanted) || (is_stable && begin(now, &wanted))) {
    return propose(now, std::move(wanted), /*ends_phase=*/false);
  }
  if (is_stable || summary_.wait != ChangeSummary::Wait::kNone) return;
  end_phase(&wanted);
  propose(now, std::move(wanted), /*ends_phase=*/true);
}

// One abort or removal at a time: each may step the phase back.
bool ChangeLeader::apply_petitions(RingDocument* wanted) {
  if (petitions_.empty()) return false;
  const std::string before = wanted->bytes();
  MemberFacts facts = members_.facts();
  for (const MemberEdit& edit : std::exchange(petitions_, {})) {
    RingDocument edited = *wanted;
    if (apply_edit(edit, facts, &edited)) continue;
    if (!members_.obstacle_to(edited).empty()) continue;
    *wanted = std::move(edited);
    if (wanted->phase != topology_.phase() || !edit.remove.empty()) break;
    for (NodeIndex node = 0; node < wanted->members.size(); ++node) {
      const RingDocument::Member& member = wanted->members[node];
      const bool is_new = node >= facts.is_up.size() || member.succeeded == wanted->epoch;
      if (is_new) facts.admit(node, member.address);
    }
  }
  return wanted->bytes() != before;
}

bool ChangeLeader::drop_absent(Now now, RingDocument* wanted) const {
  const bool is_stable = wanted->phase == ChangePhase::kStable;
  const auto is_crowded = [](const auto& report) { return report.second.is_crowded; };
  if (wanted->phase == ChangePhase::kCopy && std::ranges::any_of(reports_, is_crowded)) {
    RingDocument aborted = *wanted;
    if (may_abort(aborted) && !apply_edit({.aborts = true}, members_.facts(), &aborted)) {
      *wanted = std::move(aborted);
      return true;
    }
  }
  bool has_changed = false;
  for (NodeIndex node = 0; node < wanted->members.size(); ++node) {
    RingDocument::Member& member = wanted->members[node];
    const bool joins = member.role == Role::kActive && member.tokens.empty();
    if (is_stable && member.role == Role::kLeft &&
        is_down_for(now, node, options_.left_patience_us)) {
      member.role = Role::kDeparted;
      has_changed = true;
    } else if (joins && is_down_for(now, node, options_.joiner_patience_us) &&
               (member.next.empty() || may_abort(*wanted))) {
      drop_joiner(node, wanted);
      has_changed = true;
    }
  }
  return has_changed;
}

bool ChangeLeader::begin(Now now, RingDocument* wanted) {
  if (!target_) {
    target_ = target_layout(*wanted);
    const bool is_void = std::ranges::all_of(*target_, &RangeSet::empty);
    if (is_void || *target_ == wanted->layout()) target_->clear();
  }
  if (target_->empty() || now.mono_us - since_us_ < options_.gather_us) return false;
  for (NodeIndex node = 0; node < target_->size(); ++node) {
    if (!(*target_)[node].empty() && !members_.is_up(node)) return false;
  }
  begin_change(*target_, wanted);
  return true;
}

void ChangeLeader::poll(Now now) {
  reports_[self_] = own_;
  std::erase_if(reports_, [this](const auto& each) { return !members_.is_up(each.first); });
  const std::vector<NodeIndex> voters = members_.voters_on(topology_.document());
  const auto [wait, awaited] = holdup_of(topology_, voters, reports_);
  // A node that is up just has not answered in this epoch yet.
  const bool is_slow = wait == ChangeSummary::Wait::kIsDown && members_.is_up(awaited);
  summary_.wait = is_slow ? ChangeSummary::Wait::kDrains : wait;
  summary_.node = awaited;
  if (topology_.phase() == ChangePhase::kCopy && reports_.size() >= voters.size()) {
    summary_.copied = {};
    for (const auto& [node, report] : reports_) {
      summary_.copied.slots += report.copied.slots;
      summary_.copied.slots_left += report.copied.slots_left;
      summary_.copied.keys += report.copied.keys;
      summary_.copied.bytes += report.copied.bytes;
    }
  }
  if (now.mono_us < next_poll_us_) return;
  next_poll_us_ = now.mono_us + kPollUs;
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    if (node == self_ || !members_.is_linked(node)) continue;
    write_message(MessageKind::kPoll, 0, summary_, &outbox_.to_nodes[node], kSkip);
  }
}

void ChangeLeader::propose(Now now, RingDocument wanted, bool ends_phase) {
  std::vector<NodeIndex> voters = members_.voters_on(wanted);
  if (!contains(voters, self_) || !members_.obstacle_to(wanted).empty()) return;
  proposer_.propose(now, {std::move(wanted), std::move(voters), ends_phase});
}

}  // namespace dyno
