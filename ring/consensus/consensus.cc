// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/consensus.h"

#include <algorithm>
#include <utility>

#include "protocol/contains.h"
#include "ring/consensus/raft/rollback_guard.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// An election or a move takes less.
constexpr int64_t kLeaderlessUs = 2000 * kMicrosPerMs;
// Between two turns of a node that was busy, or stopped.
constexpr int64_t kLateUs = 250 * kMicrosPerMs;

bool are_same_terms(const Leads& a, const Leads& b) {
  return std::ranges::equal(a.groups, b.groups, [](const Lead& x, const Lead& y) {
    return x.group == y.group && x.term == y.term;
  });
}

// Keeps the pointer if nothing has changed, so that commit waits can be joined.
void renew(SharedLeaderStates* leader_states, std::vector<SharedLeaderState> all) {
  if ((*leader_states)->all != all)
    *leader_states = std::make_shared<const LeaderStates>(LeaderStates{std::move(all)});
}

}  // namespace

Consensus::Consensus(const Topology& topology, NodeIndex self, uint64_t draw,
                     const ConsensusOptions& options, const Membership& members, EntryStore& store,
                     StoreClock& clock, AntiEntropy& repair, SharedLogs& shared, Outbox& outbox)
    : topology_(topology),
      options_(options),
      membership_(members),
      links_{topology, self, outbox, std::vector<LogPeer>(topology.nodes().size())},
      context_{.links = links_,
               .store = store,
               .clock = clock,
               .repair = repair,
               .shared = shared,
               .draw = draw},
      rollbacks_(std::make_unique<RollbackGuard>(links_, draw)),
      groups_(std::make_shared<const Groups>(topology)),
      serving_(std::make_shared<const LeaderStates>()),
      ending_(serving_) {}

Consensus::~Consensus() = default;

void Consensus::use_disk(RaftDisk& disk, const StoredLogs& stored) {
  context_.disk = &disk;
  kept_ = read_logs(stored);
  rollbacks_->use_disk(disk, stored.records);
}

// --- Groups -------------------------------------------------------------------------------------

void Consensus::begin(Now now) {
  if (std::exchange(has_begun_, true)) return;
  find_groups(now, {}, /*is_new=*/false);
  const auto remembers = [](const auto& each) { return !each.second->status().has_forgotten; };
  rollbacks_->begin(now, std::ranges::any_of(members_, remembers));
  // Their groups have ended while this node was away.
  for (auto& [id, log] : std::exchange(kept_, {})) {
    std::string doubtful = withheld_frames(log.entries, log.state.cleaned_term);
    for (const SharedEntry& entry : log.entries) {
      if (entry->is_own && entry->index > log.state.applied) doubtful += entry->frames;
    }
    reject(doubtful, /*is_stored=*/true);
    ended_.emplace(id, std::move(log.entries));
  }
  erase_ended();
  publish(now);
}

void Consensus::reject(std::string_view frames, bool is_stored) {
  for (const auto& [id, member] : members_) {
    const bool concerns = !frames.empty() && !has_ended(id) &&
                          !context_.store.keys_in(frames, member->group().ranges).empty();
    if (concerns) member->reject(frames, is_stored);
  }
}

bool Consensus::has_dirty_keys() const {
  return std::ranges::any_of(members_,
                             [](const auto& each) { return !each.second->dirty().empty(); });
}

void Consensus::erase_log(GroupId id, std::span<const SharedEntry> entries) const {
  const RaftLog none;
  LogRecords records(id, none, context_.disk);
  for (const SharedEntry& entry : entries) records.erase(*entry);
  records.erase_all();
}

void Consensus::erase_ended() {
  if (ended_.empty() || has_dirty_keys()) return;
  for (const auto& [id, entries] : std::exchange(ended_, {})) erase_log(id, entries);
}

void Consensus::add_member(Now now, const Group& group, bool is_new) {
  if (!group.has(links_.self) || members_.contains(group.id)) return;
  const auto is_own = [this](const Group& each) { return each.has(links_.self); };
  context_.kept_bytes_max =
      options_.kept_bytes_max /
      static_cast<uint64_t>(std::max<ptrdiff_t>(std::ranges::count_if(groups_->all(), is_own), 1));
  // The group has begun again, and its new log takes the names of those records.
  if (auto ended = ended_.extract(group.id)) erase_log(group.id, ended.mapped());
  auto kept = kept_.extract(group.id);
  members_[group.id] = std::make_unique<GroupMember>(
      now, group, context_, kept.empty() ? nullptr : &kept.mapped(), is_new);
}

// `before`: the groups of the epoch before, if the layout has just switched.
void Consensus::find_groups(Now now, const std::vector<Group>& before, bool is_new) {
  const uint16_t dc = topology_.node(links_.self).dc_index;
  const bool has_logs = topology_.dcs()[dc].racks.size() > 1;
  std::vector<Group> known = std::exchange(former_, {});
  unswitched_.clear();
  if (topology_.phase() == ChangePhase::kSwitch) {
    std::ranges::copy(before, std::back_inserter(known));
    std::ranges::copy(Groups(topology_, topology_.document().layout()).all(),
                      std::back_inserter(known));
    unswitched_ = known;
    for (Group& group : known) {
      const bool counts = group.dc == dc && has_ended(group.id) &&
                          (has_logs || group.members.size() > 1) &&
                          std::ranges::count(former_, group.id, &Group::id) == 0;
      if (counts) former_.push_back(std::move(group));
    }
  }
  for (const Group& group : former_) add_member(now, group, /*is_new=*/false);
  for (const Group& group : groups_->all()) {
    if (!has_logs || !group.has(links_.self)) continue;
    const bool has_served =
        members_.contains(group.id) &&
        (before.empty() || std::ranges::count(before, group.id, &Group::id) != 0);
    const auto kept = kept_.find(group.id);
    // It stays caught up, or a restart of all members would leave none to replace dirty keys.
    const bool is_resumed = kept != kept_.end() && kept->second.state.seal == 0;
    add_member(now, group, is_new);
    KeyCatchUp& catch_up = members_.at(group.id)->catch_up();
    std::vector<Group> former = former_;
    std::erase_if(former, [&](const Group& each) { return !intersect(each.ranges, group.ranges); });
    if (former.empty()) {
      catch_up.forget_former();
    } else if (is_resumed && catch_up.is_caught_up()) {
      catch_up.remember_former(std::move(former));
    } else if (!has_served || !catch_up.is_caught_up()) {
      catch_up.succeed(std::move(former));
    }
  }
  std::string dirty;
  std::erase_if(members_, [&](const auto& each) {
    if (!has_ended(each.first) || std::ranges::count(former_, each.first, &Group::id) != 0) {
      return false;
    }
    ended_.emplace(each.first, each.second->dissolve(now));
    dirty += each.second->dirty().frames();
    dissolved_.elections += each.second->elections();
    dissolved_.undone += each.second->undone();
    dissolved_.proposals += each.second->proposals();
    has_orphans_ = true;
    return true;
  });
  reject(dirty, /*is_stored=*/true);
}

void Consensus::follow(Now now, const Topology& before, bool is_filled) {
  links_.peers.resize(topology_.nodes().size());
  look_at_peers();
  const SharedGroups earlier = std::exchange(groups_, std::make_shared<const Groups>(topology_));
  if (!has_begun_) return begin(now);
  // A group that takes over has the time of an election.
  std::map<GroupId, int64_t> served_us;
  for (const Group& group : groups_->all()) {
    const auto known = served_us_.find(group.id);
    if (known != served_us_.end()) served_us.insert(*known);
    if (earlier->find(group.id) == Groups::kNone) served_us[group.id] = now.mono_us;
  }
  served_us_ = std::move(served_us);
  inherit_elections(*earlier);
  const bool has_switched = topology_.document().switched != before.document().switched;
  const bool is_next = topology_.epoch() == before.epoch() + 1;
  find_groups(now, has_switched && is_next ? earlier->all() : std::vector<Group>(),
              is_filled && is_next);
  is_due_ = true;
}

// Operators know a group by its keys, so its count goes on when the members change.
void Consensus::inherit_elections(const Groups& earlier) {
  for (const Group& group : groups_->all()) {
    if (terms_.contains(group.id)) continue;
    uint64_t& count = terms_[group.id].second;
    for (const Group& each : earlier.all()) {
      if (each.dc != group.dc || !intersect(each.ranges, group.ranges)) continue;
      count = std::max(count, terms_[each.id].second);
    }
  }
  std::erase_if(terms_, [this](const auto& each) { return has_ended(each.first); });
}

GroupMember* Consensus::find(GroupId id) const {
  const auto found = members_.find(id);
  return found == members_.end() ? nullptr : found->second.get();
}

void Consensus::lose_keys() {
  for (const auto& [id, member] : members_) member->lose_keys();
  for (auto& [id, log] : kept_) log.state.survival = "lost";
}

bool Consensus::may_elect(const Group& group) const {
  const auto counts = [this](NodeIndex node) { return !links_.peers[node].is_given_up; };
  return std::cmp_greater_equal(std::ranges::count_if(group.members, counts),
                                group.quorum(topology_));
}

bool Consensus::is_settled() const {
  return has_begun_ && std::ranges::all_of(members_, [this](const auto& each) {
           const LogStatus status = each.second->status();
           const bool is_sealed =
               !has_ended(each.first) || status.seal >= topology_.document().switched;
           return (status.is_caught_up && is_sealed) || !may_elect(each.second->group());
         });
}

bool Consensus::is_sound() const {
  return is_settled() && std::ranges::none_of(members_, [this](const auto& each) {
           return each.second->status().has_forgotten && may_elect(each.second->group());
         });
}

// --- Other nodes --------------------------------------------------------------------------------

void Consensus::look_at_peers() {
  for (size_t i = 0; i < links_.peers.size(); ++i) {
    const auto node = static_cast<NodeIndex>(i);
    if (node == links_.self) continue;
    LogPeer& peer = links_.peers[node];
    peer.is_up = !membership_.is_down(node);
    peer.is_given_up = topology_.is_gone(node) || membership_.absence.is_given_up(node);
  }
}

void Consensus::note_trust(Now now, NodeIndex node, bool is_trusted) {
  // By then a node has shown that its data is sound, or has dropped it.
  constexpr int64_t kDistrustUs = 15'000 * kMicrosPerMs;
  LogPeer& peer = links_.peers[node];
  peer.is_distrusted = false;
  if (is_trusted || !peer.is_up) {
    distrusted_us_.erase(node);
    return;
  }
  const int64_t since_us = distrusted_us_.try_emplace(node, now.mono_us).first->second;
  peer.is_distrusted = now.mono_us - since_us > kDistrustUs;
}

void Consensus::link_up(NodeIndex node) {
  links_.peers[node].is_linked = true;
  for (const auto& [id, member] : members_) member->link_up(node);
  rollbacks_->link_up(node);
  tell_leads(node);
}

void Consensus::link_down(NodeIndex node) {
  links_.peers[node].is_linked = false;
  has_news_ |= leads_.erase(node) != 0;
}

void Consensus::note_busy(Now now, NodeIndex node) {
  for (const auto& [id, member] : members_) member->note_busy(now, node);
}

Leads Consensus::own_leads() const {
  Leads leads;
  for (const auto& [id, member] : members_) {
    if (member->serving() != nullptr && !has_ended(id)) leads.groups.push_back(member->lead());
  }
  return leads;
}

void Consensus::tell_leads(NodeIndex to) {
  const std::string news = rollbacks_->take_news(to);
  WithExtensions<Leads> leads{own_leads(), news};
  if (leads.body.groups.empty() && news.empty()) return;
  (void)links_.send(to, MessageKind::kLeads, 0, leads);
}

Handled Consensus::look_for_rollback(Now now, LinkId link, NodeIndex from,
                                     std::string_view extensions) {
  using enum RollbackGuard::Finding;
  const RollbackGuard::Finding finding = rollbacks_->handle(now, link, from, extensions);
  if (finding == kRolledBack && !is_planted(PlantedFault::kForgetfulVotes)) {
    for (const auto& [id, member] : members_) member->forget(now);
    if (options_.note_rollback) options_.note_rollback(from);
  }
  return finding == kBrokenMessage ? Handled::kBroken : Handled::kDone;
}

void Consensus::answer_with_leads(std::string* out) const {
  Leads leads = own_leads();
  if (!leads.groups.empty()) write_message(MessageKind::kLeads, 0, leads, out, kSkip);
}

bool Consensus::is_question(MessageKind kind) {
  return kind >= MessageKind::kAppend && kind <= MessageKind::kTransactionAnswer &&
         !is_answer(kind);
}

bool Consensus::is_answer(MessageKind kind) {
  return kind == MessageKind::kAppended || kind == MessageKind::kVote ||
         kind == MessageKind::kLogStatus;
}

Handled Consensus::handle(Now now, LinkId link, NodeIndex from, const PeerMessage& message) {
  begin(now);
  if (message.kind == MessageKind::kLeads) {
    WithExtensions<Leads> leads;
    if (!read_body(message.body, &leads)) return Handled::kBroken;
    has_news_ |= !are_same_terms(leads_[from], leads.body);
    leads_[from] = std::move(leads.body);
    return look_for_rollback(now, link, from, leads.extensions);
  }
  if (message.kind == MessageKind::kLogStatus) {
    WithExtensions<LogStatus> status;
    if (!read_body(message.body, &status)) return Handled::kBroken;
    if (message.id == 0) return look_for_rollback(now, link, from, status.extensions);
    if (!read_extension(status.extensions, kUndoStatusTag, &status.body.undo)) {
      return Handled::kBroken;
    }
    for (const auto& [id, member] : members_)
      member->handle_status(now, from, message.id, status.body);
    return Handled::kDone;
  }
  GroupMember* member = find(message.id);
  if (member == nullptr) return Handled::kDone;
  if (message.kind == MessageKind::kLogQuestion) {
    return with_body<LogQuestion>(message, [&](const LogQuestion& question) {
      WithExtensions<LogStatus> status{member->status(), {}};
      status.body.round = question.round;
      std::string extensions;
      append_extension(kUndoStatusTag, status.body.undo, &extensions);
      status.extensions = extensions;
      links_.answer(link, MessageKind::kLogStatus, message.id, status);
    });
  }
  if (message.kind == MessageKind::kTransactionQuestion) {
    return with_body<TransactionQuestion>(
        message, [&](const auto& question) { member->handle_question(from, question); });
  }
  if (message.kind == MessageKind::kTransactionAnswer) {
    return with_body<TransactionAnswer>(
        message, [&](const auto& answer) { member->handle_answer(now, answer); });
  }
  return member->group().has(from) ? handle_in(*member, now, link, from, message) : Handled::kDone;
}

Handled Consensus::handle_in(GroupMember& member, Now now, LinkId link, NodeIndex from,
                             const PeerMessage& message) {
  switch (message.kind) {
    case MessageKind::kAppend:
      return with_body<Append>(message,
                               [&](auto& body) { member.handle_append(now, link, from, body); });
    case MessageKind::kAppended:
      return with_body<Appended>(message,
                                 [&](auto& body) { member.handle_appended(now, from, body); });
    case MessageKind::kRequestVote:
      return with_body<RequestVote>(
          message, [&](auto& body) { member.handle_request_vote(now, link, from, body); });
    case MessageKind::kVote:
      return with_body<Vote>(message, [&](auto& body) { member.handle_vote(now, from, body); });
    default:
      return with_body<TimeoutNow>(message,
                                   [&](auto& body) { member.handle_timeout_now(now, body); });
  }
}

const Group* Consensus::find_anywhere(GroupId id) const {
  if (!has_ended(id)) return &groups_->all()[groups_->find(id)];
  const auto found = std::ranges::find(unswitched_, id, &Group::id);
  return found == unswitched_.end() ? nullptr : &*found;
}

std::vector<SharedIntent> Consensus::take_orphans() {
  if (!has_orphans_) return {};
  std::vector<SharedIntent> orphans = context_.shared.intents().all();
  std::erase_if(orphans, [this](const SharedIntent& intent) {
    return find(intent->leader_state().group().id) != nullptr;
  });
  has_orphans_ = !orphans.empty();
  std::erase_if(orphans, [](const SharedIntent& intent) {
    intent->abort(WriteIntent::State::kPrepared);
    return intent->state() != WriteIntent::State::kAborted;
  });
  std::erase_if(orphans, [this](const SharedIntent& intent) {
    const EntryStore::Rollback rollback = intent->roll_back(context_.store);
    if (rollback == EntryStore::Rollback::kGivenUp) reject(intent->frames(), /*is_stored=*/false);
    is_due_ |= rollback == EntryStore::Rollback::kGoesOn;
    return rollback == EntryStore::Rollback::kGoesOn;
  });
  return orphans;
}

void Consensus::send(Now now, TransactionResolver::Messages messages) {
  for (auto& [to, question] : messages.questions) {
    if (const Group* group = find_anywhere(to.group)) {
      for (const NodeIndex node : group->members) {
        (void)links_.send(node, MessageKind::kTransactionQuestion, to.group, question);
      }
      GroupMember* member = find(to.group);
      if (member != nullptr) member->handle_question(links_.self, question);
      is_due_ |= member != nullptr;
    } else if (topology_.epoch() >= to.epoch) {
      // It was sealed, for which no transaction may be open in it.
      TransactionAnswer absent{.answerer = to.group};
      for (const AskedTransaction& each : question.transactions) absent.absent.push_back(each.id);
      messages.answers.push_back({links_.self, question.asker, std::move(absent)});
    }
  }
  for (auto& [to, group, answer] : messages.answers) {
    GroupMember* member = to == links_.self ? find(group) : nullptr;
    if (member != nullptr) member->handle_answer(now, answer);
    is_due_ |= member != nullptr;
    (void)links_.send(to, MessageKind::kTransactionAnswer, group, answer);
  }
}

// --- A turn -------------------------------------------------------------------------------------

std::vector<Consensus::Committed> Consensus::advance(Now now, const Facts& facts) {
  begin(now);
  is_due_ = false;
  if (now_us_ != 0 && now.mono_us - now_us_ > kLateUs) note_busy(now, links_.self);
  now_us_ = now.mono_us;
  std::vector<Committed> committed;
  const std::vector<SharedIntent> orphans = take_orphans();
  erase_ended();
  if (members_.empty() && orphans.empty()) {
    if (expiry_limit_ms_ != INT64_MAX) publish(now);
    return committed;
  }
  if (context_.shared.has_written()) {
    for (const SharedLeaderState& leader_state : context_.shared.take_written()) {
      if (GroupMember* member = find(leader_state->group().id)) member->collect(leader_state);
    }
  }
  GroupMember::Facts own{.is_filled = facts.is_filled, .is_idle = facts.is_idle && !has_news_};
  own.may_read = may_read_;
  std::vector<const Group*> unclean;
  for (const Group& group : former_) {
    const GroupMember* member = find(group.id);
    if (member == nullptr) continue;
    own.former[group.id] = member->status();
    if (!member->is_clean() && may_elect(group)) unclean.push_back(&group);
  }
  bool has_moved = !orphans.empty();
  uint64_t progress = 0;
  std::vector<SharedEntry> entries;
  for (const auto& [id, member] : members_) {
    const auto is_same = [id = id](const SharedLeaderState& each) {
      return each->group().id == id;
    };
    own.is_announced = std::ranges::any_of(serving_->all, is_same);
    const bool is_quiet = facts.is_drained && own.is_idle && !own.is_announced;
    own.seal = has_ended(id) && is_quiet ? topology_.document().switched : 0;
    own.has_ended = has_ended(id);
    own.awaits_former =
        !own.has_ended && std::ranges::any_of(unclean, [&member = member](const Group* each) {
          return intersect(each->ranges, member->group().ranges);
        });
    member->advance(now, own, &entries);
    for (SharedEntry& entry : entries) committed.push_back({&member->group(), std::move(entry)});
    entries.clear();
    send(now, member->take_messages());
    has_moved |= member->take_moved();
    const SharedLeaderState& leader_state = member->serving();
    has_news_ |=
        leader_state != nullptr ? !contains(serving_->all, leader_state) : own.is_announced;
    const LogStatus status = member->status();
    progress += status.term + status.applied;
  }
  rollbacks_->advance(now, progress);
  // Its members may have written records.
  is_due_ |= context_.shared.has_written();
  publish(now);
  // Not earlier: until then only they keep their keys from being exported.
  for (const SharedIntent& intent : orphans) intent->close();
  if (!has_moved) return committed;
  context_.shared.messages().release();
  for (const uint16_t lane : context_.shared.note_move()) {
    links_.outbox.notes.emplace_back(LogsMoved{lane});
  }
  return committed;
}

void Consensus::publish(Now now) {
  SharedLogs::Summary summary;
  int64_t limit_ms = INT64_MAX;
  for (const auto& [id, member] : members_) {
    member->summarize(&summary);
    limit_ms = std::min(limit_ms, member->expiry_limit_ms(now));
  }
  context_.shared.publish(std::move(summary));
  if (std::exchange(expiry_limit_ms_, limit_ms) != limit_ms) context_.store.limit_expiry(limit_ms);
}

int64_t Consensus::next_timeout() const {
  int64_t next = is_due_ ? 0 : kNever;
  for (const auto& [id, member] : members_) next = std::min(next, member->next_timeout());
  return next;
}

void Consensus::assess(const Group& group, Leaders::OfGroup* of) {
  for (const NodeIndex node : group.members) {
    if (node == links_.self || links_.peers[node].is_up) ++of->members_up;
  }
  of->has_majority = of->members_up >= group.quorum(topology_);
  if (of->node != kNoNode || group.members.size() == 1) served_us_[group.id] = now_us_;
  const auto served = served_us_.find(group.id);
  of->is_in_service =
      of->has_majority && served != served_us_.end() && now_us_ - served->second < kLeaderlessUs;
}

bool Consensus::decide(View* view, uint16_t own_rank) {
  look_at_peers();
  for (size_t node = 0; node < links_.peers.size(); ++node) {
    links_.peers[node].rank = view->nodes[node].primary_rank;
  }
  links_.peers[links_.self].rank = own_rank;
  auto leaders = std::make_shared<Leaders>(
      Leaders{groups_, std::vector<Leaders::OfGroup>(groups_->all().size())});
  leaders->elections = dissolved_.elections;
  leaders->undone = dissolved_.undone;
  leaders->proposals = dissolved_.proposals;
  leaders->unapplied.resize(view->nodes.size());
  std::vector<SharedLeaderState> serving;
  std::vector<SharedLeaderState> ending;
  for (const auto& [id, member] : members_) {
    const bool serves = member->serving() != nullptr && !has_ended(id);
    if (member->served() != nullptr) (serves ? serving : ending).push_back(member->served());
    for (const NodeIndex node : member->group().members) {
      if (serves && node != links_.self) leaders->unapplied[node] += member->lag_of(node);
    }
    leaders->elections += member->elections();
    leaders->undone += member->undone();
    leaders->proposals += member->proposals();
    leaders->log_bytes += member->bytes();
    leaders->open_transactions += member->open_transactions();
    leaders->has_transferees |= member->has_transferee();
  }
  const bool has_stopped = std::ranges::any_of(
      serving_->all, [&](const SharedLeaderState& each) { return !contains(serving, each); });
  const bool has_changed = serving_->all != serving;
  ending.insert(ending.begin(), serving.begin(), serving.end());
  renew(&serving_, std::move(serving));
  renew(&ending_, std::move(ending));
  leaders->serving = serving_;
  leaders->ending = ending_;
  Leads& own = leads_[links_.self] = own_leads();
  for (size_t node = 0; has_changed && node < links_.peers.size(); ++node) {
    (void)links_.send(static_cast<NodeIndex>(node), MessageKind::kLeads, 0, own);
  }
  for (const auto& [node, leads] : leads_) {
    if (node != links_.self && !links_.peers[node].is_up) continue;
    for (const Lead& lead : leads.groups) {
      const size_t group = groups_->find(lead.group);
      if (group == Groups::kNone || lead.term <= leaders->by_group[group].term) continue;
      const Group& led = groups_->all()[group];
      if (led.has(node) && lead.lag.size() == led.members.size()) {
        leaders->by_group[group] = {node, lead.term, lead.lag, lead.commit};
      }
    }
  }
  const uint16_t dc = topology_.serving_dc(links_.self);
  for (size_t i = 0; i < groups_->all().size(); ++i) {
    const Group& group = groups_->all()[i];
    auto& [term, count] = terms_[group.id];
    count += leaders->by_group[i].term > term ? 1 : 0;
    term = std::max(term, leaders->by_group[i].term);
    leaders->by_group[i].elections = count;
    if (group.dc != dc) continue;
    assess(group, &leaders->by_group[i]);
    if (const GroupMember* member = find(group.id)) {
      leaders->by_group[i].read_lease = member->read_lease();
    }
  }
  // Only the leader is sure to have what other data centers have acknowledged.
  may_read_ = leaders->has_read_leases =
      std::ranges::all_of(groups_->all(), [dc](const Group& each) { return each.dc == dc; });
  leaders->has_been_sound = has_been_sound_ = has_been_sound_ || is_sound();
  view->leaders = std::move(leaders);
  has_news_ = false;
  return has_stopped;
}

std::string Consensus::describe() const {
  std::string text;
  for (const auto& [id, member] : members_) text += member->describe();
  return text;
}

}  // namespace dyno
