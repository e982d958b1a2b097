// SPDX-License-Identifier: Apache-2.0
#include "src/routing/scatter/ring_searches.h"

#include <algorithm>
#include <map>
#include <utility>

#include "engine/search/cursors.h"
#include "engine/search/query/part.h"
#include "engine/search/request.h"
#include "engine/search/schema/arguments.h"
#include "protocol/contains.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "ring/consensus/proposals/leaders.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/alarms.h"
#include "src/routing/requests/merged_replies.h"

namespace dyno {

struct RingSearches::Search {
  uint64_t client = 0;
  ReplyPlace barrier;
  const CommandSpec* spec = nullptr;
  std::vector<std::string> args;
  std::shared_ptr<const search::Request> request;
  std::shared_ptr<GatheredParts> gathered;
  search::PartOrder order = {};
  std::map<NodeIndex, std::vector<search::PartOrder::Range>> ranges = {};
  std::vector<NodeIndex> away = {};  // They have declined.
  int64_t began_us = monotonic_us();
  int64_t gives_up_us = kNever;
  std::vector<std::string> keys = {};  // That are still to be deleted.
  bool has_more_keys = false;
};

std::vector<std::string_view> part_command(const std::string& order, Args args) {
  std::vector<std::string_view> words = {"FT._PART", order};
  words.insert(words.end(), args.begin(), args.end());
  return words;
}

Take RingSearches::take_cursor(Client& client, const CommandSpec& spec, Args args) {
  const RoutePlanner& planner = parts_.planner;
  const NodeIndex node =
      search::Cursors::node_of(parse_uint64(args[3]).value_or(0)).value_or(kNoNode);
  if (node == parts_.ring.self() || node >= planner.topology().nodes().size() ||
      !parts_.host.may_use(client, spec, args, args[2])) {
    return Take::kHere;
  }
  RoutedRequest request = planner.request_for(node, client, args, false);
  request.blocks_us = 0;
  request.kind = RoutedRequest::Kind::kInquiry;
  parts_.in_flight.forward(client.id, parts_.replies.add_place(client, false, {}),
                           std::move(request));
  return Take::kTaken;
}

bool RingSearches::leads_all(Level level) const {
  const RoutePlanner& planner = parts_.planner;
  const LevelRule& rule = planner.rule(level);
  return rule.has_leader() && !rule.awaits_other_dcs && planner.is_sole_runner(false, level) &&
         planner.topology().phase() == ChangePhase::kStable &&
         planner.refusal_for_all(level).empty();
}

Take RingSearches::take(Client& client, const CommandSpec& spec, Args args) {
  if (spec.name.starts_with("FT.CURSOR|") && args.size() > 3)
    return take_cursor(client, spec, args);
  GatheredParts* gathered = client.gathered.get();
  if (gathered != nullptr && gathered->places == client.pending.added() &&
      !std::exchange(gathered->is_offered, true)) {
    return Take::kHere;
  }
  client.gathered.reset();
  const Level level = parts_.planner.level_of(client, /*write=*/false);
  if (spec.name == "FT.SEARCH" && client.awaits_lock != ReadPermit::kRefused && leads_all(level)) {
    return run_here(parts_.planner, client, level, {}, /*only_reads=*/true);
  }
  std::shared_ptr<const search::Request> request = parts_.host.request_of(client, spec, args);
  if (request == nullptr) return Take::kHere;
  const auto search = std::make_shared<Search>(Search{client.id,
                                                      parts_.replies.add_barrier(client),
                                                      &spec,
                                                      {args.begin(), args.end()},
                                                      std::move(request),
                                                      std::make_shared<GatheredParts>()});
  search->order.has_others = true;
  begin(search);
  return park(client);
}

bool RingSearches::are_dropped_by(const Client& client, Args flush) const {
  return parts_.host.has_indexes() && (client.db == 0 || is_word(flush[0], "FLUSHALL"));
}

void RingSearches::drop_all(uint64_t client, const ReplyPlace& place, std::string reply) {
  // The place is this thread's, and must end here.
  const auto settle = [this, client, weak = std::weak_ptr(place), reply = std::move(reply)] {
    if (const ReplyPlace kept = weak.lock()) parts_.replies.settle(client, kept, reply);
  };
  parts_.host.drop_all([this, settle] { parts_.home.post(settle); });
}

bool RingSearches::plan(Search& search, Level level) const {
  const RoutePlanner& planner = parts_.planner;
  RangeSet left = {kAllTokens};
  search.ranges.clear();
  const auto give = [&](NodeIndex node, const RangeSet& ranges) {
    if (node == kNoNode || !planner.may_ask(node, /*write=*/false, search.away)) return;
    for (const TokenRange range : intersected(left, ranges)) search.ranges[node].push_back({range});
    left = without(left, ranges);
  };
  if (!planner.rule(level).has_one_runner()) {
    for (const NodeIndex node : planner.own_rack())
      give(node, planner.topology().node(node).ranges);
    for (const NodeIndex node : planner.near_nodes()) {
      if (!left.empty()) give(node, planner.topology().node(node).ranges);
    }
  } else if (const auto leaders = parts_.ring.view()->leaders) {
    for (const Group& group : leaders->groups->all()) {
      if (group.dc != planner.near_dc()) continue;
      give(planner.reader_of(group.ranges.front().first, level), group.ranges);
    }
  }
  for (auto& [node, ranges] : search.ranges) std::ranges::sort(ranges, {}, &TokenRange::first);
  return left.empty();
}

void RingSearches::begin(const SharedSearch& search) {
  using Round = search::PartOrder::Round;
  const Client* client = parts_.replies.find_client(search->client);
  if (client == nullptr) return end(search, "");
  const Level level = parts_.planner.level_of(*client, /*write=*/false);
  const LevelRule& rule = parts_.planner.rule(level);
  if (rule.awaits_other_dcs) {
    return end(search, resp_error(search::absence_of("reads at DC_EACH_SAFE_QUORUM")));
  }
  if (const std::string refusal = parts_.planner.refusal_for_all(level); !refusal.empty()) {
    return end(search, refusal);
  }
  search::PartOrder& order = search->order;
  order.index = search->request->definition->name;
  order.digest = search->request->definition->digest;
  order.has_others &= !rule.has_one_runner();
  if (!plan(*search, level)) {
    search->away.clear();
    order.has_others = false;
    if (!plan(*search, level)) {
      return begin_again(search, resp_error("CLUSTERDOWN some keys have no node that serves them"));
    }
  }
  order.is_of_primary = rule.place == LevelRule::Place::kPrimary;
  order.statistics = {};
  order.round = search->ranges.size() == 1            ? Round::kAlone
                : search->request->needs_statistics() ? Round::kStatistics
                                                      : Round::kRows;
  ask(search, *client);
}

void RingSearches::ask(const SharedSearch& search, const Client& client) {
  const Level level = parts_.planner.level_of(client, /*write=*/false);
  const std::vector<std::string_view> args(search->args.begin(), search->args.end());
  std::vector<RoutedRequest> requests;
  for (const auto& [node, ranges] : search->ranges) {
    search->order.ranges = ranges;
    const std::string order = search->request->encode(search->order);
    const std::vector<std::string_view> words = part_command(order, args);
    RoutedRequest& request =
        requests.emplace_back(parts_.planner.request_for_keys_of(node, client, words, false));
    // Its key only leads to the node, which itself checks that it leads the ranges.
    request.kind = RoutedRequest::Kind::kInquiry;
    request.facts.scripts_reach_keys = false;  // Else other requests would wait for it.
    if (parts_.planner.rule(level).has_leader()) request.level = level;
  }
  parts_.in_flight.ask_all(client.id, std::move(requests),
                           [this, search](const auto& replies) { receive(search, replies); });
}

void RingSearches::receive(const SharedSearch& search, const std::vector<std::string>& replies) {
  using Round = search::PartOrder::Round;
  const Client* client = parts_.replies.find_client(search->client);
  if (client == nullptr) return end(search, "");
  auto asked = search->ranges.begin();
  for (const std::string& reply : replies) {
    const NodeIndex node = asked++->first;
    if (!is_error_reply(reply)) continue;
    if (!says_away(reply) && !reply.starts_with("-TRYAGAIN")) return end(search, reply);
    const bool is_late =
        monotonic_us() - search->began_us >= search->request->timeout_ms * kMicrosPerMs;
    if (is_late && !search->order.has_others && reply.starts_with("-LOADING"))
      return end(search, reply);
    search->away.push_back(node);
    return begin_again(search, reply);
  }
  search::PartOrder& order = search->order;
  if (order.round != Round::kStatistics && search->request->kind != search::Request::Kind::kKeys) {
    search->gathered->replies = replies;
    return end(search, "");
  }
  for (const std::string& reply : replies) {
    search::Part part;
    if (!search::decode_part(bulk_of_reply(reply).value_or(""), &part))
      return end(search, kNotUnderstood);
    order.statistics.add(part.statistics);
    search->has_more_keys |= part.total > part.rows.size();
    for (search::Row& row : part.rows) search->keys.push_back(std::move(row.key));
  }
  if (order.round != Round::kStatistics) return delete_keys(search);
  order.round = Round::kRows;
  // The request names the layout in which it is sent, which may be another by now.
  if (!plan(*search, parts_.planner.level_of(*client, /*write=*/false))) {
    return begin_again(search, kMovedError);
  }
  ask(search, *client);
}

bool RingSearches::renew(Search& search) const {
  const Client* client = parts_.replies.find_client(search.client);
  if (client == nullptr || (search.spec->flags & kWrite) != 0) return true;
  const std::vector<std::string_view> args(search.args.begin(), search.args.end());
  search.request = parts_.host.request_of(*client, *search.spec, args);
  return search.request != nullptr;
}

void RingSearches::begin_again(const SharedSearch& search, std::string_view reply) {
  constexpr int64_t kPauseUs = 10 * kMicrosPerMs;
  const int64_t now_us = monotonic_us();
  const int64_t patience_us = 2 * parts_.config.ring.timeout_ms.load() * kMicrosPerMs;
  search->gives_up_us = std::min(search->gives_up_us, now_us + patience_us);
  if (now_us >= search->gives_up_us) return end(search, reply);
  parts_.alarms.set(now_us + kPauseUs,
                    [this, search] { renew(*search) ? begin(search) : end(search, ""); });
}

void RingSearches::delete_keys(const SharedSearch& search) {
  constexpr size_t kAtOnce = 256;
  const Client* client = parts_.replies.find_client(search->client);
  if (client == nullptr || search->keys.empty()) {
    return std::exchange(search->has_more_keys, false) ? begin(search) : end(search, "");
  }
  std::vector<RoutedRequest> requests;
  for (; !search->keys.empty() && requests.size() < kAtOnce; search->keys.pop_back()) {
    const std::string& key = search->keys.back();
    RoutedRequest& request =
        requests.emplace_back(RoutedRequest{.keys = {{0, key, parts_.planner.token_of(key)}},
                                            .facts = parts_.planner.facts_of(*client),
                                            .level = parts_.planner.level_of(*client, true),
                                            .write = true});
    append_request(&request.command, {"UNLINK", key});
  }
  parts_.in_flight.ask_all(client->id, std::move(requests), [this, search](const auto& replies) {
    const auto failed = std::ranges::find_if(replies, is_error_reply);
    failed == replies.end() ? delete_keys(search) : end(search, *failed);
  });
}

void RingSearches::end(const SharedSearch& search, std::string_view reply) {
  if (!reply.empty()) search->gathered->error = reply.substr(1, reply.size() - 3);
  if (Client* client = parts_.replies.find_client(search->client)) {
    search->gathered->request = search->request;
    search->gathered->places = client->pending.added();
    client->gathered = search->gathered;
  }
  parts_.replies.settle(search->client, search->barrier, {});
}

}  // namespace dyno
