// SPDX-License-Identifier: Apache-2.0
#include "src/routing/request_router.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/permissions.h"
#include "protocol/words.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/stream_read.h"
#include "src/routing/transactions/cross_owner.h"

namespace dyno {
namespace {

// The number of replies that one client may wait for; the rest of a longer pipeline waits.
constexpr size_t kPendingMax = 512;

// Of SORT. The word may also be the name of a key or a pattern.
bool has_get_option(Args args) {
  for (size_t i = 2; i + 1 < args.size(); ++i) {
    if (is_word(args[i], "GET")) return true;
    if (is_word(args[i], "STORE") || is_word(args[i], "BY")) ++i;
  }
  return false;
}

// Inline, large writes could fill the log until each of them is committed too late.
bool has_to_queue(const LeaderStates& leader_states, std::string_view request) {
  return request.size() >= WriteWindowLimits().large_bytes &&
         std::ranges::any_of(leader_states.all, &LeaderState::has_backlog);
}

// Cursors, the order of a hash's fields, and the times of accesses are each replica's own.
bool is_alike_at_replicas(const CommandSpec& spec) {
  constexpr uint32_t kOthers = kWrite | kBlocking | kRunsScript | kLocksAll | kLocksItself;
  if ((spec.flags & (kReadonly | kOthers)) != kReadonly) return false;
  return (spec.flags & kFast) != 0 || !(spec.name.ends_with("SCAN") || spec.name == "HKEYS" ||
                                        spec.name == "HVALS" || spec.name.starts_with("OBJECT"));
}

}  // namespace

Take RequestRouter::take(Client& client, const KeyedCommand& command) {
  const uint32_t flags = command.spec.flags;
  if (!client.pending.empty() && may_block(command.spec, command.args)) return park(client);
  const bool finds_keys = (flags & kRunsScript) != 0 || command.spec.follows_links != nullptr;
  if (finds_keys && may_leave_owner(client, command)) {
    return take_with_any_locks(client, command);
  }
  return (flags & kRunsScript) != 0 && planner_.scripts_reach_keys(client)
             ? take_on_any_key(client, command)
             : take_on_named_keys(client, command);
}

// With a BY or GET pattern, SORT may read any key.
Take RequestRouter::take_sort(Client& client, const KeyedCommand& command) {
  const CommandSpec& spec = command.spec;
  const Args args = command.args;
  const bool has_pattern = spec.locks_all(args);
  // The command refuses this itself, but another node does not know the user.
  if (is_limited(client) && (has_pattern || has_get_option(args)) &&
      !client.permissions->reads_all(spec, args, client.db)) {
    return Take::kHere;
  }
  if (!has_pattern) return take_on_named_keys(client, command);
  if (may_leave_owner(client, command)) return take_with_any_locks(client, command);
  const Token token = planner_.token_of(args[1]);
  const auto [write, level] = planner_.route_of(client, spec, {&token, 1});
  const bool is_here = planner_.runs_here({&token, 1}, write, level);
  if (!planner_.has_all_keys() || (!is_here && planner_.has_divided_rack())) {
    return replies_.refuse(client,
                           "ERR BY and GET patterns of SORT need keys that other nodes own");
  }
  return take_on_any_key(client, command);
}

Take RequestRouter::take_keyless_script(Client& client, const KeyedCommand& command) {
  if (may_leave_owner(client, command)) return take_with_any_locks(client, command);
  const bool write = (command.spec.flags & kWrite) != 0;
  if (client.script_reach != ScriptReach::kNone) {
    return run_here(planner_, client, planner_.level_of(client, write), {}, !write);
  }
  const std::optional<RequestKey> key = planner_.key_for_scripts(client, write);
  if (!key) return Take::kHere;
  hold_pipeline(client);
  RoutedRequest request{.keys = {*key}, .level = planner_.level_of(client, write), .write = write};
  begin_alone(client, command, {&key->token, 1}, std::move(request));
  return Take::kTaken;
}

Take RequestRouter::take_on_any_key(Client& client, const KeyedCommand& command) {
  if (client.pending.has_requests()) return park(client);
  const Take taken = take_on_named_keys(client, command, /*may_use_any=*/true);
  if (taken == Take::kTaken) hold_pipeline(client);
  return taken;
}

Take RequestRouter::take_on_named_keys(Client& client, const KeyedCommand& command,
                                       bool may_use_any) {
  tokens_.clear();
  for (int index : command.indexes) {
    const bool is_known = command.hash != nullptr && index == 1;
    tokens_.push_back(is_known ? command.hash->token
                               : planner_.token_of(command.args[static_cast<size_t>(index)]));
  }
  if (ordered_ != nullptr && ordered_->has_queue(client)) [[unlikely]] {
    if (client.pending.size() >= kPendingMax) return park(client, kPendingMax / 2);
    return enqueue(client, command) ? Take::kTaken : park(client);
  }
  if (client.pending.alternates() && client.in.size() > command.bytes.size() &&
      client.pending.size() < kPendingMax && enqueue(client, command)) [[unlikely]] {
    return Take::kTaken;
  }
  if (!client.pending.has_requests()) return dispatch(client, command, may_use_any);
  if (!is_read_only(command.spec)) {
    if (!client.pending.speculative.admit_write(tokens_)) return park(client);
    return dispatch(client, command, may_use_any);
  }
  const int64_t now_us = monotonic_us();
  const Take taken = dispatch(client, command, may_use_any);
  if (taken != Take::kParked) speculate(client, command, taken, now_us);
  return taken;
}

bool RequestRouter::enqueue(Client& client, const KeyedCommand& command) {
  if (ordered_ == nullptr ||
      !ordered_->may_queue(client, command.spec, command.args, command.bytes, tokens_)) {
    return false;
  }
  ordered_->add(client, command.spec, command.args, command.bytes, command.indexes, tokens_);
  return true;
}

Take RequestRouter::take_in_turn(Client& client, const KeyedCommand& command, Level level) {
  const uint32_t companions = planner_.companions(tokens_, level);
  if (companions != 0 &&
      companions == planner_.companions(client.pending.open_write()->token, level)) {
    client.pending.hold_up();
    return park(client);
  }
  client.pending.set_alternates(true);
  return enqueue(client, command) ? Take::kTaken : park(client);
}

void RequestRouter::speculate(Client& client, const KeyedCommand& command, Take taken,
                              int64_t now_us) {
  PendingReplies& pending = client.pending;
  SpeculativeReads::Read read{.position = pending.added(), .taken_us = now_us};
  if (taken == Take::kTaken) {
    const PendingReply& place = pending.last();
    if (place.silent || pending.runs_last(place.group)) return;
    read.position = place.position;
    read.group = place.group;
  } else if (!client.led.is_on || client.reply_mode != ReplyMode::kOn) {
    return;
  }
  if (!planner_.rule_of(client, /*write=*/false).has_leader() || !uses_locks()) return;
  client.led.is_speculative = taken == Take::kHere;
  read.token = tokens_.front();
  if (std::ranges::adjacent_find(tokens_, std::not_equal_to()) != tokens_.end())
    read.tokens = tokens_;
  if (command.bytes.starts_with('*')) {
    read.request = command.bytes;
  } else {
    append_request(&read.request, {command.args.begin(), command.args.end()});
  }
  pending.speculative.add(std::move(read));
}

Take RequestRouter::dispatch(Client& client, const KeyedCommand& command, bool may_use_any) {
  const CommandSpec& spec = command.spec;
  const Args args = command.args;
  const std::vector<int>& indexes = command.indexes;
  const std::span<const Token> tokens = tokens_;
  // A command that will fail as a whole runs here, too, since its parts might succeed.
  if (lacks_last_value(spec, args)) return Take::kHere;
  planner_.note_streams(client, spec, tokens);
  const Route route = planner_.route_of(client, spec, tokens);
  const LevelRule& rule = planner_.rule(route.level);
  const bool is_for_lease = !route.write && !may_use_any && may_use_lease(client, command);
  if (is_for_lease && reads_under_lease(client, route.level)) return Take::kHere;
  // A read that cannot go where writes run gains nothing by locks.
  const bool needs_locks =
      tokens.size() > 1 && uses_locks() && !stays_unlocked(command, route) &&
      cross_->spans_owners(tokens, route) &&
      (route.write || !rule.awaits_other_dcs ||
       !(ScatterGather::may_scatter(spec) || ScatterGather::may_gather(spec, args, indexes)));
  const auto [write, level] = route;
  Plan plan = needs_locks
                  ? Plan{}
                  : planner_.plan_of(tokens, write, ScatterGather::may_scatter(spec), level);
  if (plan.kind == Plan::Kind::kLocal && rule.has_leader() &&
      (may_block(spec, args) ||
       (write && has_to_queue(*planner_.leader_states(), command.bytes)))) {
    plan.kind = Plan::Kind::kBegin;
  }
  if (client.pending.size() >= kPendingMax) return park(client, kPendingMax / 2);
  if (write && plan.kind != Plan::Kind::kLocal &&
      in_flight_.would_queue(command.bytes.size(), client.pending.size())) {
    return park(client);
  }
  RequestBatcher::Member member{0, 0, write, level, &spec, args, indexes, tokens, command.bytes};
  // A follower cannot tell whether later reads of a pipeline are stale, so none may overtake this.
  member.may_use_lease = is_for_lease && plan.kind == Plan::Kind::kBegin &&
                         client.pending.empty() && client.in.size() == command.bytes.size() &&
                         planner_.has_follower_in_rack(tokens, level);
  if (member.may_use_lease) hold_pipeline(client);
  if (plan.kind == Plan::Kind::kBegin) batcher_.find_companions(client, &member);
  const bool is_local = plan.kind == Plan::Kind::kLocal;
  member.follows_write = client.pending.open_write() != nullptr && rule.has_leader() &&
                         !is_read_only(spec) &&
                         !(is_local && planner_.follows_here(client, tokens.front()));
  PendingReplies::Meeting meeting = batcher_.meeting_of(client, member);
  if (meeting == PendingReplies::Meeting::kElsewhere && !write && !rule.awaits_other_dcs) {
    // As a write, a read can go in the group of the write before it.
    member.write = true;
    meeting = batcher_.meeting_of(client, member);
  }
  // Not even one link keeps the order: the earlier request may be tried again in another rack.
  if (meeting == PendingReplies::Meeting::kElsewhere) {
    if (member.follows_write) return take_in_turn(client, command, level);
    client.pending.hold_up();
    return park(client);
  }
  // An earlier read of one of its keys may still wait in a group, or be this node's part of an
  // MGET, which runs at the end of the turn. An exclusive request has waited for those already.
  const bool may_overtake = is_local ? client.pending.has_several_keys() : member.companions == 0;
  if (may_overtake && !planner_.is_exclusive(client, member.write) &&
      client.pending.has_any(tokens)) {
    batcher_.begin_groups();
  } else if (is_local) {
    return run_here(planner_, client, level, may_use_any ? std::span<const Token>() : tokens,
                    is_read_only(spec));
  }
  if (needs_locks) {
    return (spec.flags & kRunsScript) != 0 ? take_with_any_locks(client, command)
                                           : take_with_locks(client, command, tokens, route);
  }
  if (plan.kind == Plan::Kind::kRefuse) {
    return take_without_owner(client, command, tokens, {write, level}, std::move(plan.refusal));
  }
  if (!write && planner_.is_too_much_to_compare(plan, tokens.size(), level)) {
    return replies_.refuse(client, RoutePlanner::kTooManyKeys);
  }
  if (plan.kind == Plan::Kind::kScatter) {
    scatter_gather_.scatter(client, spec, args, indexes, tokens, plan, {write, level});
  } else if (member.companions != 0) {
    batcher_.join(client, member, meeting == PendingReplies::Meeting::kInGroup);
  } else {
    RoutedRequest request{.level = level, .write = write, .may_use_lease = member.may_use_lease};
    request.add_keys(spec, args, indexes, tokens, client.db);
    begin_alone(client, command, tokens, std::move(request));
  }
  return Take::kTaken;
}

bool RequestRouter::may_use_lease(const Client& client, const KeyedCommand& command) const {
  // It may depend on what only the leader has: unlogged writes, watches, and whom to invalidate.
  return !command.is_for_leader && !client.has_unlogged_writes && !client.tracks_keys &&
         client.watched.empty() && client.remote_watches.empty() &&
         planner_.rule_of(client, /*write=*/true).has_leader() &&
         is_alike_at_replicas(command.spec);
}

bool RequestRouter::reads_under_lease(Client& client, Level level) {
  const SharedReadLease* lease = planner_.read_lease(tokens_, level);
  // An earlier request may show a write that is still on its way here.
  if (lease == nullptr || !client.pending.empty()) return false;
  (void)run_here(planner_, client, level, tokens_, /*only_reads=*/true);
  if (client.led.lease != *lease) client.led.lease = *lease;
  client.read_permit = &client.led;
  return true;
}

Take RequestRouter::take_without_owner(Client& client, const KeyedCommand& command,
                                       std::span<const Token> tokens, Route route,
                                       std::string refusal) {
  if (is_stream_read(command.spec) || ((command.spec.flags & kBlocking) != 0 && uses_locks())) {
    if (!client.pending.empty()) return park(client);
    RoutedRequest request{.level = route.level, .write = route.write};
    request.add_keys(command.spec, command.args, command.indexes, tokens, client.db);
    complete(client, command, &request);
    pops_.begin(client, command.spec, command.args, std::move(request));
    return Take::kTaken;
  }
  // The one node that has all keys may be away, while others have each of them.
  const bool gathers = ScatterGather::may_gather(command.spec, command.args, command.indexes) &&
                       (refusal.starts_with("-CROSSSLOT") ||
                        planner_.plan_in_any_rack(tokens, route.write, true, route.level).kind !=
                            Plan::Kind::kRefuse);
  if (gathers) return scatter_gather_.gather(client, command.spec, command.args, command.indexes);
  replies_.settle(client.id, replies_.add_place(client, false, tokens), std::move(refusal));
  return Take::kTaken;
}

bool RequestRouter::uses_locks() const {
  return cross_ != nullptr && cross_->is_enabled();
}

bool RequestRouter::may_leave_owner(const Client& client, const KeyedCommand& command) const {
  return uses_locks() && cross_->may_leave_owner(client, command.spec, command.args);
}

bool RequestRouter::stays_unlocked(const KeyedCommand& command, Route route) const {
  const CommandSpec& spec = command.spec;
  if (may_block(spec, command.args) || (spec.flags & kNoMulti) != 0) return true;
  return route.level == Level::kDcOne &&
         (ScatterGather::may_scatter(spec) || is_stream_read(spec) ||
          ScatterGather::may_gather(spec, command.args, command.indexes));
}

Take RequestRouter::take_with_any_locks(Client& client, const KeyedCommand& command) {
  if (!client.pending.empty()) return park(client);
  std::vector<Token> tokens;
  for (const int at : command.indexes) {
    tokens.push_back(planner_.token_of(command.args[static_cast<size_t>(at)]));
  }
  Route route = planner_.route_of(client, command.spec, tokens);
  if (planner_.rule(route.level).is_quorum() && planner_.may_read_as_write(client) &&
      !route.write) {
    route.level = stronger(route.level, planner_.level_of(client, true));
  }
  hold_pipeline(client);
  return take_with_locks(client, command, tokens, route);
}

Take RequestRouter::take_with_locks(Client& client, const KeyedCommand& command,
                                    std::span<const Token> tokens, Route route) {
  RoutedRequest request{.facts = planner_.facts_of(client),
                        .level = route.level,
                        .only_reads = is_read_only(command.spec)};
  request.add_keys(command.spec, command.args, command.indexes, tokens, client.db);
  const ReplyPlace place = replies_.add_place(client, !request.only_reads, tokens);
  cross_->run_command(client, command.spec, command.args, std::move(request),
                      [this, place, id = client.id](std::string reply) {
                        replies_.settle(id, place, std::move(reply));
                      });
  return Take::kTaken;
}

void RequestRouter::complete(const Client& client, const KeyedCommand& command,
                             RoutedRequest* request) const {
  request->facts = planner_.facts_of(client);
  request->only_reads = is_read_only(command.spec);
  request->add_command(client, command.spec, command.args, command.bytes);
}

void RequestRouter::begin_alone(Client& client, const KeyedCommand& command,
                                std::span<const Token> tokens, RoutedRequest request) {
  complete(client, command, &request);
  if (may_block(command.spec, command.args)) {
    return pops_.begin(client, command.spec, command.args, std::move(request));
  }
  ReplyPlace place = replies_.add_place(client, request.write, tokens, request.only_reads);
  in_flight_.forward(client.id, std::move(place), std::move(request));
}

}  // namespace dyno
