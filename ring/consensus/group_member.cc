// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/group_member.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// A leader that hears from no majority for so long steps down: the others may still hear it.
constexpr int64_t kUnheardUs = 1000 * kMicrosPerMs;
// A transferee has answered so lately, and lacks no more than this.
constexpr int64_t kTransfereeSilenceUs = 250 * kMicrosPerMs;
constexpr uint64_t kTransfereeLagBytes = uint64_t{1} << 20;
constexpr int64_t kHandoverUs = 1000 * kMicrosPerMs;
// Between two handovers of a leader that can serve: all nodes, or only some.
constexpr int64_t kStaysUs = 5000 * kMicrosPerMs;
constexpr int64_t kStaysInCutUs = 1000 * kMicrosPerMs;
// A follower whose disk is slow answers so often, for the leader's lease.
constexpr int64_t kAnswerUs = 50 * kMicrosPerMs;
// Between reading the clock for a command and writing its entry.
constexpr int64_t kCommandMs = 20;
// Keys are swept so much later, when no leader is heard from.
constexpr int64_t kExpiryDelayMs = 3000;

}  // namespace

GroupMember::GroupMember(Now now, Group group, const MemberContext& context, KeptLog* kept,
                         bool is_new)
    : group_(std::move(group)),
      context_(context),
      links_(context.links),
      records_(group_.id, log_, context.disk),
      catch_up_(group_, links_, context.repair, context.draw + group_.id),
      dirty_(group_, links_, context.store, context.repair, ~(context.draw + group_.id)),
      applier_(group_.id, log_, context.store, catch_up_, dirty_),
      cleanup_(group_.id, context.shared.intents(), context.store, applier_),
      election_(group_, links_, log_, restore(kept, is_new),
                now.mono_us + (kept == nullptr && !is_planted(PlantedFault::kForgetfulVotes)
                                   ? 0
                                   : Election::kPromiseUs)),
      settled_(group_.members.size()) {}

Election::Kept GroupMember::restore(KeptLog* kept, bool is_new) {
  if (kept == nullptr) {
    if (!is_planted(PlantedFault::kForgetfulVotes)) catch_up_.lack(nullptr, 0, !is_new);
    return {.has_forgotten = !is_new};
  }
  const std::string withheld = withheld_frames(kept->entries, kept->state.cleaned_term);
  ended_term_ = cleaned_term_ = kept->state.cleaned_term;
  for (const SharedEntry& entry : kept->entries) {
    if (entry->is_own) ended_term_ = std::max(ended_term_, entry->term);
  }
  std::vector<SharedEntry> strays = records_.restore(kept, &log_);
  const KeptState& state = kept->state;
  commit_ = state.applied;
  applier_.begin_at(state.applied, state.seal);
  if (!state.is_caught_up) catch_up_.lack(nullptr, state.applied, state.has_lost);
  if (!state.keeps_suffix) applier_.break_suffix();
  restore_leader_states();
  if (!withheld.empty() && !is_planted(PlantedFault::kRestartKeepsIntents)) {
    applier_.reject(withheld, /*is_stored=*/true);
  }
  for (SharedEntry& entry : strays) {
    if (!entry->is_own) {
      records_.erase(*entry);
      continue;
    }
    const SharedLeaderState leader_state =
        LeaderState::begin(group_, entry->term, entry->index, context_.shared);
    leader_state->restore(entry->index, {});
    leader_state->lose_from(entry->index, /*is_doubtful=*/true);
    leader_states_.push_back(leader_state);
    applier_.reject(std::move(entry));
  }
  return state.election;
}

void GroupMember::restore_leader_states() {
  for (uint64_t index = log_.base() + 1; index <= log_.last(); ++index) {
    const LogEntry& entry = *log_.at(index);
    if (!entry.is_own || entry.frames.empty()) continue;
    unsettled_.add(entry);
    if (index <= commit_) continue;
    if (leader_states_.empty() || leader_states_.back()->term() != entry.term) {
      leader_states_.push_back(LeaderState::begin(group_, entry.term, index, context_.shared));
    }
    EntryStore& store = context_.store;
    leader_states_.back()->restore(index, store.has_flush(entry.frames)
                                              ? std::vector<Token>()
                                              : store.tokens_in(entry.frames));
  }
  for (const SharedLeaderState& leader_state : leader_states_) (void)leader_state->end();
}

// --- Events -------------------------------------------------------------------------------------

void GroupMember::link_up(NodeIndex node) {
  if (followers_) followers_->link_up(node);
}

void GroupMember::note_busy(Now now, NodeIndex node) {
  followers_ ? followers_->note_busy(now, node) : election_.note_busy(now, node);
}

void GroupMember::handle_append(Now now, LinkId link, NodeIndex from, const Append& message) {
  // Its writes would take every clock along. The others elect another leader.
  if (!context_.clock.observe(first_stamp_of(message.unix_ms))) return;
  election_.observe(now, message.term);
  take_part(now);
  if (message.term < election_.term()) {
    Appended refusal{.term = election_.term()};
    return links_.answer(link, MessageKind::kAppended, group_.id, refusal);
  }
  if (election_.leads()) return;
  election_.follow(now, from);
  if (!election_.may_acknowledge()) return;
  end_term();
  leader_ = from;
  leader_link_ = link;
  const uint64_t applied = applier_.applied();
  const uint64_t commit = commit_;
  LogReceiver::Changes changes = receiver_.receive(message, applied, &commit_);
  reads_.handle_append(message, commit_);
  if (changes.reset_at || !changes.removed.empty()) reads_.drop();
  if (changes.reset_at) {
    const uint64_t kept = std::min(applied, *changes.reset_at);
    records_.truncate(kept);
    unsettled_.truncate(*changes.reset_at);
    open_.begin_anew();
    applier_.begin_at(std::max(log_.base(), kept), applier_.seal());
    catch_up_.lack(nullptr, applier_.applied(), /*has_lost=*/false);
  }
  const bool is_refounded = changes.reset_at && *changes.reset_at < commit;
  if (is_refounded) dirty_.keep();
  // Also if nothing is removed: a command may still write in the term that has just ended.
  drop(std::move(changes.removed), applied,
       /*salvages=*/is_refounded || message.majority_has_lost_state);
  if (changes.has_all && applier_.applied() >= message.commit) applier_.note_seal(message.seal);
  if (changes.has_all) election_.note_whole_log();
  if (log_.last() >= message.last && log_.last_term() == message.term) leader_ms_ = message.unix_ms;
  if (message.settled.size() == settled_.size()) settled_ = message.settled;
  lags_.note(settled_);
}

void GroupMember::drop(std::vector<SharedEntry> removed, uint64_t applied, bool salvages) {
  // A leader never removes an entry from its log.
  DYNO_CHECK(!followers_);
  for (SharedEntry& entry : removed) {
    records_.truncate(entry->index - 1);
    unsettled_.truncate(entry->index - 1);
    if (entry->index > applied && salvages) {
      applier_.salvage(std::move(entry));
    } else if (entry->index > applied && entry->is_own) {
      applier_.reject(std::move(entry));
    } else {
      records_.erase(*entry);
    }
  }
  if (!salvages) return;
  for (const SharedLeaderState& leader_state : leader_states_) {
    leader_state->lose_from(leader_state->last() + 1, /*is_doubtful=*/true);
    salvaged_term_ = std::max(salvaged_term_, leader_state->term());
  }
}

void GroupMember::handle_appended(Now now, NodeIndex from, const Appended& answer) {
  election_.observe(now, answer.term);
  take_part(now);
  if (!followers_ || answer.term != election_.term()) return;
  followers_->handle_appended(now, from, answer);
  const bool has_readers = now.mono_us < followers_->reads_until_us();
  if (leader_state_->has_readers() != has_readers) leader_state_->set_readers(has_readers);
}

void GroupMember::handle_request_vote(Now now, LinkId link, NodeIndex from,
                                      const RequestVote& request) {
  constexpr size_t kHeldVotesMax = 64;
  Vote vote = election_.handle_request_vote(now, from, request);
  vote.has_lost = catch_up_.lacks_committed();
  if (vote.is_pre_vote || !vote.is_granted) {
    links_.answer(link, MessageKind::kVote, group_.id, vote);
  } else if (votes_.size() < kHeldVotesMax) {
    votes_.push_back({link, vote});
  }
}

void GroupMember::handle_vote(Now now, NodeIndex from, const Vote& vote) {
  if (vote.is_granted && !vote.is_pre_vote && !vote.has_lost) {
    term_with_keys_ = std::max(term_with_keys_, vote.request_term);
  }
  election_.handle_vote(now, from, vote);
  take_part(now);
}

void GroupMember::handle_status(Now now, NodeIndex from, GroupId group, const LogStatus& status) {
  // It may pull that member's keys, with writes that no log has.
  if (group == group_.id && !is_caught_up()) {
    applier_.doubt_before(std::min(status.undo.doubted, log_.last() + 1));
  }
  dirty_.handle_status(from, group, status);
  if (catch_up_.handle_status(from, group, status) && group == group_.id) {
    election_.handle_status(now, from, status);
  }
}

void GroupMember::handle_answer(Now now, const TransactionAnswer& answer) {
  if (!resolver_ || !resolver_->handle_answer(now, answer)) return;
  append_own(leader_state_->take_entries());
  applier_.doubt_own();
}

void GroupMember::forget(Now now) {
  election_.forget(now);
  take_part(now);
  votes_.clear();
  lose_keys();
}

void GroupMember::lose_keys() {
  reads_.drop();
  catch_up_.lack(nullptr, applier_.applied(), /*has_lost=*/true);
}

// --- Leader states ------------------------------------------------------------------------------

void GroupMember::take_part(Now now) {
  if (followers_ && !(election_.leads() && leader_state_->term() == election_.term())) {
    // Its own vote was part of the majority behind the read leases.
    election_.promise(followers_->reads_until_us());
    followers_.reset();
    resolver_.reset();
    handover_.reset();
    serving_ = nullptr;
    has_transferee_ = false;
    leader_state_->step_down(now.mono_us);
    ended_term_ = leader_state_->term();
    has_told_caught_up_ = false;
    has_moved_ = true;
  }
  if (followers_ || !election_.leads()) return;
  end_term();
  DYNO_CHECK(log_.last_term() < election_.term());
  leader_ = links_.self;
  followers_.emplace(now, group_, links_, log_, election_.term());
  leader_state_ = LeaderState::begin(group_, election_.term(), log_.last() + 1, context_.shared);
  leader_states_.push_back(leader_state_);
  sealed_ = 0;
  inherited_through_ = leader_state_->first();
  has_inherited_ = false;
  ++elections_;
  // It commits the entries of earlier terms. Its stamp keeps the watermarks of this node back from
  // those that lack them.
  write_empty({.stamp = context_.clock.clock() + 1});
}

void GroupMember::end_term() {
  if (leader_state_ == nullptr) return;
  if (!context_.shared.intents().of(group_.id).empty()) torn_term_ = leader_state_->term();
  append_own(std::exchange(leader_state_, nullptr)->end());
}

void GroupMember::append_own(std::vector<SharedEntry> entries) {
  for (SharedEntry& entry : entries) {
    DYNO_CHECK(entry->is_own);
    unsettled_.add(*entry);
    log_.append(std::move(entry));
  }
}

void GroupMember::write_empty(const LeaderState::Written& written) {
  append_own(leader_state_->take_entries());
  (void)leader_state_->write(written, [] {});
  append_own(leader_state_->take_entries());
}

void GroupMember::collect(const SharedLeaderState& leader_state) {
  if (leader_state == leader_state_) return append_own(leader_state->take_entries());
  for (SharedEntry& entry : leader_state->take_entries()) {
    // To undo a late write would drop its key, of which this may be the last copy.
    leader_state->term() <= salvaged_term_ ? applier_.salvage(std::move(entry))
                                           : applier_.reject(std::move(entry));
    if (leader_state->term() == torn_term_) applier_.break_suffix();
  }
  if (!contains(leader_states_, leader_state)) leader_states_.push_back(leader_state);
}

// An entry that has left this log may still be committed from another. So only the committed log
// decides.
void GroupMember::decide_leader_states() {
  const uint64_t term = log_.term_at(commit_);
  for (const SharedLeaderState& leader_state : leader_states_) {
    if (leader_state->is_decided() || term < leader_state->term()) continue;
    const std::vector<TermStart>& history = log_.history();
    const auto later =
        std::ranges::upper_bound(history, leader_state->term(), {}, &TermStart::term);
    const bool is_known = later != history.begin() || later->first <= leader_state->first();
    const bool has_entries =
        later != history.begin() && std::prev(later)->term == leader_state->term();
    const uint64_t through = term == leader_state->term() ? commit_
                             : has_entries                ? later->first - 1
                                                          : 0;
    has_moved_ |= !leader_state->is_committed(through) || term > leader_state->term();
    leader_state->commit(through);
    if (term == leader_state->term()) continue;
    uint64_t lost = std::max(through + 1, leader_state->first());
    while (leader_state->is_committed(lost)) ++lost;
    leader_state->lose_from(lost, !is_known);
  }
  if (applier_.has_rejected()) return;
  for (const SharedLeaderState& leader_state : leader_states_)
    has_moved_ |= leader_state->note_undone();
  std::erase_if(leader_states_,
                [](const SharedLeaderState& leader_state) { return leader_state->is_decided(); });
}

void GroupMember::doubt_ended_leader_states() {
  for (const SharedLeaderState& leader_state : leader_states_) {
    if (!leader_state->is_leading()) leader_state->doubt();
  }
  has_moved_ = true;
}

std::vector<SharedEntry> GroupMember::dissolve(Now now) {
  election_.step_down(now);
  take_part(now);
  end_term();
  // They do not hear what another group makes of their dirty keys.
  doubt_ended_leader_states();
  std::vector<SharedEntry> left = applier_.rejected();
  for (uint64_t index = log_.base() + 1; index <= log_.last(); ++index) {
    const SharedEntry& entry = log_.at(index);
    !dirty_.empty() && entry->may_name_keys() ? left.push_back(entry) : records_.erase(*entry);
  }
  records_.truncate(log_.base());
  records_.erase_all();
  return left;
}

bool GroupMember::is_clean() const {
  const auto is_settled = [](const SharedLeaderState& each) {
    return each->is_committed(each->last());
  };
  return served_ == nullptr && !applier_.has_rejected() && !cleanup_.has_deposed() &&
         std::ranges::all_of(leader_states_, is_settled);
}

// --- Leading ------------------------------------------------------------------------------------

const Followers::Follower* GroupMember::find_transferee(Now now) const {
  const Followers::Follower* transferee = nullptr;
  for (const Followers::Follower& each : followers_->all()) {
    const bool is_fit = each.is_caught_up && each.rank != LogLinks::kNoRank &&
                        links_.peers[each.node].is_linked && !links_.topology.is_gone(each.node) &&
                        now.mono_us - each.heard_us < kTransfereeSilenceUs &&
                        each.applied >= log_.base() &&
                        log_.bytes_between(each.applied, commit_) < kTransfereeLagBytes;
    if (is_fit && (transferee == nullptr || each.rank < transferee->rank)) transferee = &each;
  }
  return transferee;
}

const Followers::Follower* GroupMember::find_proposer() const {
  const auto found = std::ranges::find_if(followers_->all(), [](const Followers::Follower& each) {
    return !each.is_caught_up && each.rank == LogLinks::kMustLead;
  });
  return found == followers_->all().end() || is_caught_up() ? nullptr : &*found;
}

uint16_t GroupMember::rank_as_transferee() const {
  const auto is_up = [this](NodeIndex node) {
    return node == links_.self || links_.peers[node].is_up;
  };
  const bool has_majority = std::cmp_greater_equal(std::ranges::count_if(group_.members, is_up),
                                                   group_.quorum(links_.topology));
  if (!has_majority) return LogLinks::kNoRank;
  return dirty_.must_propose() ? LogLinks::kMustLead : links_.peers[links_.self].rank;
}

void GroupMember::hand_over(Now now, const Facts& facts) {
  const Followers::Follower* transferee = find_transferee(now);
  has_transferee_ = transferee != nullptr;
  const uint16_t rank = is_caught_up() ? links_.peers[links_.self].rank : LogLinks::kNoRank;
  if (const Followers::Follower* proposer = find_proposer(); proposer != nullptr && !handover_) {
    handover_ = {proposer->node, now.mono_us + kHandoverUs};
  }
  if (!handover_) {
    if (transferee == nullptr || transferee->rank >= rank || facts.has_ended) return;
    const bool is_for_cut = LogLinks::is_better_connected(transferee->rank, rank);
    const bool stays = now.mono_us - (is_for_cut ? kStaysInCutUs : kStaysUs) < handed_over_us_;
    if (stays && rank != LogLinks::kNoRank) return;
    handover_ = {transferee->node, now.mono_us + kHandoverUs, is_for_cut};
    // The lanes have yet to learn that it has stopped serving.
    if (serving_ != nullptr) return;
  }
  const auto to = std::ranges::find(followers_->all(), handover_->to, &Followers::Follower::node);
  const bool is_done =
      served_ == nullptr || (handover_->is_for_cut && !leader_state_->has_lease_at(now.mono_us));
  if (now.mono_us >= handover_->until_us || !links_.peers[to->node].is_linked) {
    handover_.reset();
    handed_over_us_ = now.mono_us;
  } else if (is_done && std::min(to->stored, commit_) == leader_state_->last() &&
             now.mono_us >= followers_->reads_until_us()) {
    TimeoutNow order{election_.term()};
    const NodeIndex node = to->node;
    election_.step_down(now);
    take_part(now);
    handed_over_us_ = now.mono_us;
    (void)links_.send(node, MessageKind::kTimeoutNow, group_.id, order);
  }
}

void GroupMember::resolve(Now now) {
  if (!followers_ || (!resolver_ && !is_established())) return;
  if (!resolver_) resolver_.emplace(leader_state_, log_, open_, context_.shared, context_.store);
  resolver_->advance(now, commit_, applier_.applied(), &messages_);
}

bool GroupMember::has_no_transactions() const {
  return commit_ == leader_state_->last() && open_.all().empty() &&
         context_.shared.intents().of(group_.id).empty();
}

// What the witness lacks is not trimmed, so the log may grow only by so much without it.
bool GroupMember::has_witness() const {
  const uint64_t witnessed = followers_->witnessed();
  return witnessed >= leader_state_->first() &&
         log_.bytes_between(witnessed, commit_) <= context_.kept_bytes_max;
}

bool GroupMember::is_established() const {
  return is_caught_up() && applier_.applied() >= inherited_through_ && has_witness();
}

void GroupMember::lead(Now now, const Facts& facts) {
  if (now.mono_us - kUnheardUs > followers_->heard_us()) {
    election_.step_down(now);
    return take_part(now);
  }
  if (!catch_up_.lacks_committed()) term_with_keys_ = leader_state_->term();
  // Locks that were granted in an earlier term have not kept out the other leaders.
  const bool is_ready = is_established() && facts.is_filled && !facts.has_ended &&
                        (served_ == nullptr || served_ == leader_state_);
  settled_[group_.place_of(links_.self)] = is_caught_up() ? applier_.applied() : 0;
  for (const Followers::Follower& each : followers_->all()) {
    settled_[group_.place_of(each.node)] = each.is_caught_up ? each.applied : 0;
  }
  lags_.note(settled_);
  const bool keeps_lease = !handover_ || !handover_->is_for_cut;
  if (const int64_t lease_us = followers_->lease_us();
      keeps_lease && !leader_state_->has_lease_at(lease_us - 1)) {
    has_moved_ = true;
    leader_state_->extend_lease(lease_us);
  }
  leader_state_->set_uncommitted_bytes(log_.bytes_between(commit_, log_.last()));
  const int64_t clock_ms = std::max(now.unix_ms, stamp_ms(context_.clock.clock()));
  const bool majority_has_lost_state =
      catch_up_.lacks_committed() && term_with_keys_ != leader_state_->term();
  if (majority_has_lost_state) applier_.doubt_before(leader_state_->first());
  followers_->send({now.mono_us, clock_ms}, commit_, settled_, applier_.seal(),
                   majority_has_lost_state);
  hand_over(now, facts);
  serving_ = is_ready && followers_ && !handover_ ? leader_state_ : nullptr;
  if (followers_) followers_->allow_reads(serving_ != nullptr);
  if (serving_ == nullptr) return;
  // Its keys have all that any leader has committed, and nothing that one has lost.
  DYNO_CHECK(serving_->is_leading() && commit_ >= serving_->first() && applier_.is_clean());
  if (!std::exchange(has_inherited_, true)) serving_->inherit(applier_.reply_table());
  served_ = serving_;
}

// --- A turn -------------------------------------------------------------------------------------

void GroupMember::advance(Now now, const Facts& facts, std::vector<SharedEntry>* committed) {
  const bool may_serve = is_caught_up() && links_.peers[links_.self].rank != LogLinks::kNoRank;
  if (!facts.is_announced && facts.is_idle && serving_ == nullptr) served_ = nullptr;
  election_.handle_timeout(now, may_serve);
  take_part(now);
  if (followers_ && facts.seal > sealed_ && is_established() && has_no_transactions()) {
    write_empty({.seal = sealed_ = facts.seal});
  }
  // Its intents are about to be undone, and a late command would build on what is left of their
  // keys.
  if (!followers_ && !context_.shared.intents().of(group_.id).empty()) end_term();
  has_moved_ |= cleanup_.advance(now, followers_ ? leader_state_.get() : nullptr);
  save(now);
  if (followers_) {
    const uint64_t stored =
        followers_->stored_by_readers(now, followers_->stored_by_majority(records_.stored()));
    if (stored >= leader_state_->first()) commit_ = std::max(commit_, stored);
  }
  undo(now, committed);
  open_.read_through(commit_);
  const uint64_t through = facts.awaits_former ? applier_.applied() : commit_;
  std::ranges::move(applier_.apply(now, through), std::back_inserter(*committed));
  decide_leader_states();
  const uint64_t was_cleaned = cleaned_term_;
  note_cleaned();
  // The answer to the leader asks whether the disk has it.
  if (cleaned_term_ != was_cleaned) save(now);
  catch_up(now, facts);
  resolve(now);
  keep_read_lease(now, facts);
  followers_ ? lead(now, facts) : answer_leader(now);
  save(now);
  send_votes();
  log_.trim(std::max(log_.base(), trimmed()));
  unsettled_.settle(std::min(settled_by_all(), applier_.applied()));
  DYNO_CHECK(log_.base() <= applier_.applied() && applier_.applied() <= commit_);
  DYNO_CHECK(followers_.has_value() == election_.leads());
}

// The fill of the node comes first, since it brings the same keys. But it may wait for an intent in
// another group, whose outcome this group's leader can tell only once this member is its witness.
void GroupMember::catch_up(Now now, const Facts& facts) {
  constexpr int64_t kFillUs = 5000 * kMicrosPerMs;
  filling_since_us_ = facts.is_filled ? kNever : std::min(filling_since_us_, now.mono_us);
  if (catch_up_.is_caught_up()) return;
  const bool has_log =
      !election_.kept().has_forgotten && !applier_.has_rejected() && !facts.awaits_former;
  const bool has_waited = !election_.leads() && now.mono_us - kFillUs > filling_since_us_;
  catch_up_.advance(now,
                    {election_.leads(), has_log && (facts.is_filled || has_waited), facts.former});
}

// A before-image may have writes of a rejected entry, so intents come first. Only a
// leader can tell that the others have begun anew.
bool GroupMember::may_undo() const {
  return !cleanup_.may_roll_back() && (dirty_.empty() || leader_ != kNoNode);
}

void GroupMember::undo(Now now, std::vector<SharedEntry>* committed) {
  if (!may_undo()) return;
  if (dirty_.must_propose()) propose_suffix();
  for (const SharedEntry& entry : applier_.undo(now, committed)) {
    records_.erase(*entry);
    undone_ += entry->frames.empty() ? 0 : 1;
  }
  if (applier_.take_kept()) doubt_ended_leader_states();
  cleanup_.close();
}

void GroupMember::propose_suffix() {
  // With its first entry committed, no other log can bring the former entries back.
  if (!followers_ || applier_.applied() < leader_state_->first() || served_ != nullptr) return;
  const std::vector<SharedEntry> suffix = applier_.suffix();
  if (suffix.empty()) return;
  doubt_ended_leader_states();
  for (const SharedEntry& entry : suffix) {
    const std::vector<Token> tokens = context_.store.tokens_in(entry->frames);
    (void)leader_state_->write({.tokens = tokens,
                                .stamp = entry->stamp,
                                .frames = entry->frames,
                                .replies = entry->replies,
                                .records = entry->records},
                               [] {});
  }
  append_own(leader_state_->take_entries());
  inherited_through_ = log_.last();
  applier_.note_proposed();
  ++proposals_;
}

void GroupMember::note_cleaned() {
  if (cleaned_term_ == ended_term_ || applier_.has_rejected() || cleanup_.has_deposed()) return;
  const auto has_ended = [this](const SharedLeaderState& each) {
    return each != nullptr && each->term() <= ended_term_;
  };
  if (!has_ended(served_) && std::ranges::none_of(leader_states_, has_ended))
    cleaned_term_ = ended_term_;
}

void GroupMember::keep_read_lease(Now now, const Facts& facts) {
  const bool has_led = served_ != nullptr || !leader_states_.empty() || applier_.has_rejected() ||
                       cleanup_.has_deposed();
  const bool is_sound = facts.may_read && facts.is_filled && !facts.has_ended && !has_led &&
                        catch_up_.is_caught_up() && log_.last_term() == election_.term() &&
                        links_.peers[links_.self].rank != LogLinks::kNoRank;
  const int64_t clock_ms = std::max(now.unix_ms, stamp_ms(context_.clock.clock()));
  reads_.advance(now, {is_sound, election_.term(), applier_.applied(),
                       has_led ? clock_ms : std::min(expiry_limit_ms(now), clock_ms)});
}

void GroupMember::save(Now now) {
  if (context_.disk == nullptr) return;
  records_.save(now,
                {.election = election_.kept(),
                 .applied = applier_.applied(),
                 .history = log_.history(),
                 .seal = applier_.seal(),
                 .is_caught_up = catch_up_.is_caught_up(),
                 .has_lost = catch_up_.has_lost(),
                 .cleaned_term = cleaned_term_,
                 .keeps_suffix = applier_.keeps_suffix()},
                trimmed(), first_needed(), applier_.has_rejected() || cleaned_term_ != ended_term_);
}

void GroupMember::send_votes() {
  const bool waits = election_.part() == Election::Part::kCandidate || !votes_.empty();
  if (waits && !records_.has_vote()) return;
  for (HeldVote& held : std::exchange(votes_, {})) {
    links_.answer(held.link, MessageKind::kVote, group_.id, held.vote);
  }
  std::optional<RequestVote> request = election_.take_vote_request();
  for (size_t i = 0; request && i < group_.members.size(); ++i) {
    (void)links_.send(group_.members[i], MessageKind::kRequestVote, group_.id, *request);
  }
}

void GroupMember::answer_leader(Now now) {
  const uint64_t stored =
      is_planted(PlantedFault::kAcksBeforeSync) ? log_.last() : records_.stored();
  if (stored < log_.last() && now.mono_us - answered_us_ >= kAnswerUs) receiver_.hurry();
  // The leader relies on it as a witness, so no late command, intent or restart may soil its keys.
  // A disk that fails later confirms nothing, but keeps what it had.
  const bool has_cleaned =
      cleaned_term_ == ended_term_ && (has_told_caught_up_ || records_.has_cleaned());
  const bool is_caught_up =
      this->is_caught_up() && served_ == nullptr && !cleanup_.has_deposed() && has_cleaned;
  if (std::exchange(has_told_caught_up_, is_caught_up) != is_caught_up) receiver_.hurry();
  std::optional<Appended> answer = receiver_.take_answer(stored, applier_.applied());
  // It has promised nothing to a leader since it has voted for another.
  if (!answer || answer->term != election_.term()) return;
  answer->is_caught_up = is_caught_up;
  answer->rank = rank_as_transferee();
  answer->reads_asked_us = reads_.ask(now);
  answered_us_ = now.mono_us;
  links_.answer(leader_link_, MessageKind::kAppended, group_.id, *answer);
}

uint64_t GroupMember::settled_by_all() const {
  uint64_t least = UINT64_MAX;
  for (size_t i = 0; i < settled_.size(); ++i) {
    const NodeIndex node = group_.members[i];
    if (node != links_.self && !links_.peers[node].is_given_up)
      least = std::min(least, settled_[i]);
  }
  return least;
}

// A witness that had to skip entries would no longer be caught up.
uint64_t GroupMember::settled_by_witness() const {
  if (followers_) return followers_->witnessed();
  // A caught-up member is the leader's witness itself.
  const NodeIndex doubted = is_caught_up() && is_clean() ? links_.self : leader_;
  uint64_t most = 0;
  for (size_t i = 0; i < settled_.size(); ++i) {
    const NodeIndex node = group_.members[i];
    if (node != links_.self && node != doubted) most = std::max(most, settled_[i]);
  }
  return most;
}

uint64_t GroupMember::first_needed() const {
  if (applier_.will_replay()) return log_.base() + 1;
  const uint64_t open = is_planted(PlantedFault::kTrimsOpen) ? UINT64_MAX : open_.first_needed();
  return std::min(open, settled_by_witness() + 1);
}

uint64_t GroupMember::trimmed() const {
  const uint64_t applied = applier_.applied();
  // A copy of dirty keys is of no use unless the log has all entries after it.
  const uint64_t unneeded = dirty_.empty() ? std::min(settled_by_all(), applied) : 0;
  uint64_t index = std::max(log_.base(), unneeded);
  while (log_.bytes_between(index, applied) > context_.kept_bytes_max) ++index;
  return std::min(index, first_needed() - 1);
}

int64_t GroupMember::next_timeout() const {
  int64_t next = std::min({election_.next_timeout(), cleanup_.next_timeout(),
                           catch_up_.next_timeout(), records_.next_timeout()});
  next = std::min({next, applier_.next_timeout(), may_undo() ? applier_.next_undo_us() : kNever});
  if (followers_) next = std::min(next, followers_->next_timeout());
  if (resolver_) next = std::min(next, resolver_->next_timeout());
  return handover_ ? std::min(next, handover_->until_us) : next;
}

// --- What others see ----------------------------------------------------------------------------

void GroupMember::summarize(SharedLogs::Summary* summary) const {
  summary->unshipped = std::min({summary->unshipped, unsettled_.oldest_after(applier_.applied()),
                                 open_.oldest_stamp(), applier_.rejected_stamp()});
  for (size_t i = 0; i < settled_.size(); ++i) {
    const Stamp oldest = unsettled_.oldest_after(settled_[i]);
    const NodeIndex node = group_.members[i];
    if (oldest == UnsettledStamps::kNone || node == links_.self) continue;
    Stamp& unsettled = summary->unsettled.try_emplace(node, oldest).first->second;
    unsettled = std::min(unsettled, oldest);
  }
  if (!dirty_.empty()) summary->dirty.push_back(dirty_.slots());
  summary->undecided.insert(summary->undecided.end(), leader_states_.begin(), leader_states_.end());
}

int64_t GroupMember::expiry_limit_ms(Now now) const {
  const Stamp withheld = open_.oldest_stamp();
  const int64_t withheld_ms = withheld == UINT64_MAX ? INT64_MAX : stamp_ms(withheld) - kCommandMs;
  // A new leader's keys lack what it has inherited, until it has merged that.
  if (log_.last() == 0 || (serving_ != nullptr && !resolver_->is_merging())) return withheld_ms;
  // An extension that this log lacks is in that of a majority, which keeps the key for it.
  int64_t limit_ms = std::max(leader_ms_, now.unix_ms - kExpiryDelayMs);
  for (uint64_t index = applier_.applied() + 1; index <= log_.last(); ++index) {
    if (!log_.at(index)->has_writes() || log_.at(index)->stamp == 0) continue;
    limit_ms = std::min(limit_ms, stamp_ms(log_.at(index)->stamp));
    break;
  }
  return std::min(limit_ms - kCommandMs, withheld_ms);
}

LogStatus GroupMember::status() const {
  return {.term = election_.term(),
          .has_forgotten = election_.kept().has_forgotten,
          .is_caught_up = is_caught_up(),
          .has_lost = catch_up_.has_lost(),
          .applied = applier_.applied(),
          .seal = applier_.seal(),
          .losses = catch_up_.losses() + dirty_.additions(),
          .undo = applier_.undo_status()};
}

Lead GroupMember::lead() const {
  Lead lead{group_.id, election_.term(), std::vector<uint64_t>(settled_.size()), commit_};
  for (const Followers::Follower& each : followers_->all()) {
    lead.lag[group_.place_of(each.node)] = lag_of(each.node).entries;
  }
  return lead;
}

std::string GroupMember::describe() const {
  static constexpr std::string_view kParts[] = {"follows", "tries", "stands", "leads"};
  std::string text = "group";
  for (const NodeIndex node : group_.members) text += " " + std::to_string(node);
  text += ": " + std::string(kParts[static_cast<size_t>(election_.part())]) + " in term " +
          std::to_string(election_.term()) + ", entries after " + std::to_string(log_.base()) +
          " to " + std::to_string(log_.last()) + ", committed " + std::to_string(commit_) +
          ", applied " + std::to_string(applier_.applied());
  if (serving_ != nullptr) text += ", serves";
  if (read_lease()->is_held()) text += ", reads";
  if (!open_.all().empty()) text += ", " + std::to_string(open_.all().size()) + " transactions";
  if (applier_.seal() != 0) text += ", sealed";
  if (election_.kept().has_forgotten) text += ", has forgotten";
  if (!catch_up_.is_caught_up()) text += catch_up_.has_lost() ? ", has lost keys" : ", lacks keys";
  if (!dirty_.empty()) text += ", has dirty keys";
  if (followers_ && !has_witness()) text += ", has no witness";
  return text + "\n";
}

}  // namespace dyno
