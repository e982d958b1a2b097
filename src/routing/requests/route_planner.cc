// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/route_planner.h"

#include <algorithm>

#include "engine/base/system_clock.h"
#include "protocol/contains.h"
#include "src/clients/tracking.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

constexpr std::string_view kNoNearOwner =
    "-CROSSSLOT Keys in request don't hash to the same slot, and no node of this rack owns all of "
    "them\r\n";

// The most keys that one node gets.
size_t largest_part(const Plan& plan, size_t keys) {
  if (plan.kind != Plan::Kind::kScatter) return keys;
  return std::ranges::max(plan.groups, {}, &std::vector<uint32_t>::size).size();
}

}  // namespace

RoutePlanner::RoutePlanner(const RingState& ring, const Lane& lane, const Keyspace& keyspace,
                           const SharedLevels& levels)
    : ring_(ring),
      lane_(lane),
      replicas_(lane.replicas()),
      keyspace_(keyspace),
      levels_(levels),
      topology_(lane.topology()),
      self_(ring.self()),
      own_rack_(topology_.node(self_).rack_number) {}

// Some reads would lose their quorum: a write does not ask other data centers, and one at DC_ONE
// asks nobody.
bool RoutePlanner::may_read_as_write(const Client& client) const {
  return !needs_quorum(client, false) ||
         (needs_quorum(client, true) && !rule_of(client, false).awaits_other_dcs);
}

// A stream is read where it is written: another rack may have an entry before the one it follows.
Route RoutePlanner::route_of_stream(const Client& client, const CommandSpec& spec,
                                    std::span<const Token> tokens) const {
  const Level write = level_of(client, true);
  if ((spec.flags & kWrite) != 0) return {true, level_for_streams(client, write)};
  if (rule(write).is_quorum()) return {false, stronger(level_of(client, false), write)};
  const Route read = route_of_read(client, tokens);
  return {read.write, level_for_streams(client, read.level)};
}

Level RoutePlanner::level_for_streams(const Client& client, Level usual) const {
  const bool watches = !client.watched.empty() || !client.remote_watches.empty();
  if (usual != Level::kDcOne || watches || needs_quorum(client, true)) return usual;
  return replicas_.in_force(Level::kDcPrimary);
}

// A read must not be older than the watched version, so it runs where the transaction will. Those
// that may not, see that version anyway.
Route RoutePlanner::route_after_watch(const Client& client, std::span<const Token> tokens) const {
  const Level read = level_of(client, false);
  const Level write = level_of(client, true);
  if (may_read_as_write(client) && !client.remote_watches.empty())
    return {true, stronger(read, write)};
  if (needs_quorum(client, true)) return {false, read};
  const auto is_unseen = [&](Token token) { return is_watched_without_reads(client, token); };
  return std::ranges::any_of(tokens, is_unseen) ? Route{true, write} : Route{false, read};
}

// Whether the client watches a key of the token at an owner that runs writes, but no reads.
bool RoutePlanner::is_watched_without_reads(const Client& client, Token token) const {
  const NodeIndex owner = topology_.owner(near_rack().number, token);
  if (may_ask(owner, /*write=*/false) || !may_ask(owner, /*write=*/true)) return false;
  const auto has_token = [&](std::string_view name) { return token_of(name) == token; };
  return std::ranges::any_of(client.watched, has_token, &WatchedKey::key) ||
         std::ranges::any_of(client.remote_watches,
                             [&](const auto& watch) { return has_token(watch.first.second); });
}

Plan RoutePlanner::plan_of(std::span<const Token> tokens, bool write, bool may_split,
                           Level level) const {
  Plan plan = lane_.plan(tokens, write, may_split, level);
  // Another rack may have a node that owns all keys, but may lack this client's latest writes.
  const bool needs_one_owner = !may_split && plan.kind != Plan::Kind::kLocal;
  if (level == Level::kDcOne && needs_one_owner && !has_near_owner(tokens)) {
    plan.kind = Plan::Kind::kRefuse;
    plan.refusal = kNoNearOwner;
  }
  return plan;
}

NodeIndex RoutePlanner::reader_of(Token token, Level level) const {
  if (rule(level).has_one_runner()) return replicas_.runner_of({&token, 1}, level).node;
  const NodeIndex owner = topology_.owner(near_rack().number, token);
  return may_ask(owner, /*write=*/false) ? owner : kNoNode;
}

bool RoutePlanner::has_near_owner(std::span<const Token> tokens) const {
  const RackNumber rack = near_rack().number;
  const NodeIndex owner = topology_.owner(rack, tokens.front());
  return std::all_of(tokens.begin(), tokens.end(),
                     [&](Token token) { return topology_.owner(rack, token) == owner; });
}

bool RoutePlanner::is_too_much_to_compare(const Plan& plan, size_t keys, Level level) const {
  return rule(level).awaits_other_dcs && largest_part(plan, keys) > Coordinator::kCompareKeysMax;
}

bool RoutePlanner::is_sole_runner(bool write, Level level) const {
  constexpr Token kAny = 0;
  return replicas_.sole_runner(level) == self_ && !replicas_.view().awaits_handoff &&
         (rule(level).has_leader() || replicas_.view().is_primary_of_own) &&
         runs_here({&kAny, 1}, write, level);
}

std::vector<NodeIndex> RoutePlanner::leaders() const {
  std::vector<NodeIndex> nodes;
  for (const Group& group : replicas_.view().leaders->groups->all()) {
    if (group.dc != replicas_.dc()) continue;
    const NodeIndex node =
        replicas_.runner_of({&group.ranges.front().first, 1}, Level::kDcQuorum).node;
    if (node == kNoNode) return {};
    if (!contains(nodes, node)) nodes.push_back(node);
  }
  return nodes;
}

size_t RoutePlanner::copies_at_commit() const {
  size_t least = near_racks().size();
  for (const Group& group : replicas_.view().leaders->groups->all()) {
    if (group.dc == replicas_.dc()) least = std::min(least, group.quorum(topology_));
  }
  return least;
}

size_t RoutePlanner::copies_in_touch(std::span<const Token> tokens, int64_t silence_us) const {
  const View& view = replicas_.view();
  if (view.leaders == nullptr) return 0;
  const auto is_in_touch = [&](NodeIndex node) {
    const View::NodeView& seen = view.nodes[node];
    if (seen.state != NodeState::kDown) return !seen.is_being_filled();
    return lane_.is_linked(node) && monotonic_us() - seen.heard_us < silence_us;
  };
  size_t least = near_racks().size();
  for (const Group& group : view.leaders->groups->all()) {
    const auto is_covered = [&](Token token) { return group.covers(token); };
    if (group.dc != replicas_.dc()) continue;
    if (!tokens.empty() && std::ranges::none_of(tokens, is_covered)) continue;
    least = std::min(least, static_cast<size_t>(std::ranges::count_if(group.members, is_in_touch)));
  }
  return least;
}

bool RoutePlanner::has_one_place(const Client& client) const {
  const LevelRule& read = rule_of(client, false);
  const LevelRule& write = rule_of(client, true);
  return read.place == write.place && !read.awaits_other_dcs && !write.awaits_other_dcs;
}

SessionFacts RoutePlanner::facts_of(const Client& client) const {
  SessionFacts facts;
  facts.db = static_cast<DatabaseIndex>(client.db);
  facts.protocol = static_cast<uint8_t>(client.protocol);
  facts.no_touch = client.no_touch;
  facts.is_reported = true;
  facts.scripts_reach_keys = scripts_reach_keys(client);
  facts.writer = writer_of(client);
  return facts;
}

uint64_t RoutePlanner::writer_of(const Client& client) const {
  return client.tracks_keys && client.tracker->no_loop.load() ? client.id : 0;
}

ScriptReach RoutePlanner::script_reach(const Client& client, bool write) const {
  // If the rack has one node, whatever may run here on one key may do so on all.
  constexpr Token kAny = 0;
  const Level level = level_of(client, write);
  const bool is_free = has_all_keys() && may_reach_keys(client) &&
                       (rule(level).has_one_runner() ? is_sole_runner(write, level)
                                                     : runs_here({&kAny, 1}, write, level));
  return is_free ? ScriptReach::kAll : ScriptReach::kNone;
}

bool RoutePlanner::may_reach_keys(const Client& client) const {
  return has_one_place(client) || (!needs_quorum(client, true) && !needs_quorum(client, false));
}

bool RoutePlanner::scripts_reach_keys(const Client& client) const {
  if (!may_reach_keys(client)) return false;
  if (!has_divided_rack()) return true;
  const Level level = level_of(client, true);
  if (!has_one_place(client) || !rule(level).has_one_runner()) return false;
  const NodeIndex runner = replicas_.sole_runner(level);
  return runner != kNoNode && !divided().racks.contains(topology_.node(runner).rack_number);
}

std::optional<RequestKey> RoutePlanner::key_for_scripts(const Client& client, bool write) const {
  if (!scripts_reach_keys(client)) return std::nullopt;
  const Token token = token_of("");
  if (runs_here({&token, 1}, write, level_of(client, write))) return std::nullopt;
  return RequestKey{static_cast<DatabaseIndex>(client.db), "", token};
}

bool RoutePlanner::may_ask(NodeIndex node, bool write, NodeSpan away) const {
  const SharedView view = ring_.view();
  const View::NodeView& seen = view->nodes[node];
  return (write ? seen.may_write() : seen.may_read()) && (node == self_ || lane_.is_linked(node)) &&
         !contains(away, node);
}

void RoutePlanner::address(NodeIndex node, const Client& client, RoutedRequest* request) const {
  const std::string probe = ring_.probe_of(node);
  request->keys.push_back({static_cast<DatabaseIndex>(client.db), probe, token_of(probe)});
  request->facts.only_node = node;
  if (request->write && needs_quorum(client, true)) request->level = level_of(client, true);
}

RoutedRequest RoutePlanner::request_for(NodeIndex node, const Client& client, Args args,
                                        bool write) const {
  RoutedRequest request{.facts = facts_of(client), .write = write};
  append_request(&request.command, {args.begin(), args.end()});
  address(node, client, &request);
  // Looking through a node may take long.
  if (!write) request.blocks_us = kNever;
  return request;
}

std::optional<uint32_t> RoutePlanner::layout_number() const {
  return topology_.epoch() == 0 ? std::nullopt : std::optional(topology_.document().switched);
}

RoutedRequest RoutePlanner::request_for_keys_of(NodeIndex node, const Client& client, Args args,
                                                bool write) const {
  RoutedRequest request = request_for(node, client, args, write);
  request.facts.switched = layout_number();
  return request;
}

const std::vector<RackNumber>& RoutePlanner::near_racks() const {
  return topology_.dcs()[near_dc()].racks;
}

std::vector<NodeIndex> RoutePlanner::near_nodes() const {
  std::vector<NodeIndex> all;
  for (RackNumber rack : near_racks()) {
    const std::vector<NodeIndex>& nodes = topology_.rack(rack).nodes;
    all.insert(all.end(), nodes.begin(), nodes.end());
  }
  return all;
}

const RoutePlanner::Divided& RoutePlanner::divided() const {
  if (divided_.epoch == topology_.epoch()) [[likely]]
    return divided_;
  divided_ = {.epoch = topology_.epoch()};
  const auto divide = [this](RackNumber rack) {
    divided_.racks.insert(rack);
    divided_.is_any = true;
  };
  for (const auto tokens : {&RingDocument::Member::tokens, &RingDocument::Member::next}) {
    RackSet seen;
    for (const RingDocument::Member& member : topology_.document().members) {
      if ((member.*tokens).empty()) continue;
      if (seen.contains(member.rack)) divide(member.rack);
      seen.insert(member.rack);
    }
  }
  if (topology_.node(self_).ranges.empty()) divide(own_rack_);
  return divided_;
}

}  // namespace dyno
