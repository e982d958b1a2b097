// SPDX-License-Identifier: Apache-2.0
#include "src/routing/scatter/cluster_wide_commands.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

#include "engine/base/errors.h"
#include "engine/base/system_clock.h"
#include "engine/commands/cluster_cursor.h"
#include "engine/types/shared/element_cursor.h"
#include "engine/types/shared/scan_cursor.h"
#include "engine/types/timeseries/label_search.h"
#include "protocol/contains.h"
#include "protocol/words.h"
#include "ring/consensus/proposals/leaders.h"
#include "ring/coordinator/error_replies.h"
#include "ring/membership/failure_detector.h"
#include "src/clients/client_registry.h"
#include "src/clients/tracking.h"
#include "src/peers/members/cluster_map.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/merged_replies.h"
#include "src/routing/scatter/keyspace_info.h"
#include "src/routing/scatter/ring_cursor.h"
#include "src/routing/scatter/ring_hot_keys.h"
#include "src/routing/scatter/ring_searches.h"

namespace dyno {
namespace {

constexpr std::string_view kBehind =
    "TRYAGAIN this rack is not known to have all writes: ask another one, or read at DC_ONE";
constexpr std::string_view kNeedsAll =
    "CLUSTERDOWN a node of this rack is away, and the command needs all";
constexpr int64_t kMovePauseUs = 10 * kMicrosPerMs;

// If a subcommand of CLIENT concerns only the client with some id.
std::optional<uint64_t> node_of_named_client(const CommandSpec& spec, Args args) {
  std::optional<uint64_t> id;
  if (spec.name == "CLIENT|UNBLOCK") id = parse_uint64(args[2]);
  // A list of IDs ends at the first word that is none.
  const bool has_one_id = args.size() == 4 || (args.size() > 4 && !parse_uint64(args[4]));
  if (spec.name == "CLIENT|KILL" && has_one_id && is_word(args[2], "ID"))
    id = parse_uint64(args[3]);
  return id ? std::optional(ClientRegistry::node_of(*id)) : std::nullopt;
}

// Of SCAN, or of BLESS SCAN.
size_t place_of_cursor(std::string_view command) {
  return is_word(command, "BLESS") ? 2 : 1;
}

// 0 if CLIENT TRACKING has none.
uint64_t listener_of_tracking(Args args) {
  for (size_t i = 3; i + 1 < args.size(); ++i) {
    if (is_word(args[i], "REDIRECT")) return parse_uint64(args[i + 1]).value_or(0);
    if (is_word(args[i], "PREFIX")) ++i;
  }
  return 0;
}

bool answers_for_clients(const View::NodeView& node) {
  return node.may_read() || node.is_resting();
}

}  // namespace

// A command over the whole data set, which may have to be repeated in another rack.
struct ClusterWideCommands::Wide {
  [[nodiscard]] std::vector<std::string_view> words() const { return {args.begin(), args.end()}; }

  uint64_t client = 0;
  ReplyPlace place;
  Special special = Special::kNone;
  std::vector<std::string> args;
  std::vector<NodeIndex> away = {};  // They have said so.
  int64_t moved_us = kNever;         // When a node first had another layout.
  std::string own_info = {};         // Of INFO: this node's reply.
  bool drops_indexes = false;
  std::shared_ptr<timeseries::LabelSearch> labels = {};
};

Take ClusterWideCommands::take_wide(Client& client, Special special, Args args) {
  const std::optional<CatchUp> last = std::exchange(client.catch_up, std::nullopt);
  const uint64_t cursor =
      special == Special::kScan ? parse_cursor(args[place_of_cursor(args[0])]).value_or(0) : 0;
  // A cursor may come from a node that has failed, and whose rack was ahead of this one.
  const bool begins = cursor == 0 || !client.has_scanned;
  const bool catches_up = special != Special::kFlush && begins && planner_.may_be_behind(client);
  // Clients of Redis Cluster ask each node for the keys that it shows (Keyspace::is_hidden()).
  if (config_.ring.redis_cluster && special != Special::kFlush && special != Special::kLabels &&
      !client.is_transfer) {
    if (!planner_.may_ask(ring_.self(), /*write=*/true)) {
      return replies_.refuse(client, "CLUSTERDOWN this node serves no slots at present");
    }
    const Take taken = catches_up ? catch_up(client, ring_.self(), last) : Take::kHere;
    client.has_scanned |= special == Special::kScan && taken == Take::kHere;
    return taken == Take::kHere ? read_here(client) : taken;
  }
  if (reads_at_leaders(client, special)) {
    if (group_count() == 1 && planner_.topology().phase() == ChangePhase::kStable &&
        planner_.is_sole_runner(false, planner_.level_of(client, false))) {
      return read_here(client);
    }
    const ReplyPlace place = replies_.add_place(client, false, {});
    read_at_leaders(client, {client.id, place, special, {args.begin(), args.end()}});
    hold_pipeline(client);
    return Take::kTaken;
  }
  const NodeSpan rack = rack_to_ask(special);
  const bool is_flush = special == Special::kFlush;
  const bool goes_to_leaders = is_flush && planner_.rule_of(client, true).has_leader();
  if (rack.empty() && !goes_to_leaders && (!is_flush || flushers().empty()))
    return replies_.refuse(client, kNeedsAll);
  if (catches_up) {
    if (const Take taken = catch_up(client, rack.front(), last); taken != Take::kHere) return taken;
  }
  client.has_scanned |= special == Special::kScan;
  const bool drops_indexes =
      is_flush && searches_ != nullptr && searches_->are_dropped_by(client, args);
  if (is_all_here(rack) && cursor <= kNodeCursorMask && !drops_indexes &&
      (!is_flush || planner_.level_of(client, true) == Level::kDcOne)) {
    return is_flush ? Take::kHere : read_here(client);
  }
  Wide wide{client.id, replies_.add_place(client, false, {}), special, {args.begin(), args.end()}};
  wide.drops_indexes = drops_indexes;
  is_flush ? flush(client, std::move(wide)) : ask_rack(client, rack, std::move(wide));
  // The rest of the client's pipeline might run here at once, ahead of this node's part.
  hold_pipeline(client);
  return Take::kTaken;
}

size_t ClusterWideCommands::group_count() const {
  const SharedView view = ring_.view();
  return static_cast<size_t>(
      std::ranges::count(view->leaders->groups->all(), planner_.near_dc(), &Group::dc));
}

bool ClusterWideCommands::needs_locks() const {
  return run_locked_ && config_.ring.allows_locks() && group_count() > 1;
}

bool ClusterWideCommands::reads_at_leaders(const Client& client, Special special) const {
  const LevelRule& rule = planner_.rule_of(client, /*write=*/false);
  if (special != Special::kCount && special != Special::kNames) return false;
  if (!rule.has_leader() || rule.awaits_other_dcs) return false;
  return needs_locks() || group_count() == 1;
}

void ClusterWideCommands::read_at_leaders(const Client& client, const Wide& wide) {
  const Level level = planner_.level_of(client, /*write=*/false);
  if (std::string refusal = planner_.refusal_for_all(level); !refusal.empty()) {
    return settle(wide, std::move(refusal));
  }
  const auto then = [this, wide](const std::vector<std::string>& replies) {
    const bool has_gone = says_away(replies.front()) || replies.front().starts_with("-TRYAGAIN");
    if (!repeats(wide, {}, has_gone ? std::vector{std::string(kMovedError)} : replies)) {
      settle(wide, replies.front());
    }
  };
  const std::vector<NodeIndex> leaders = planner_.leaders();
  if (leaders.empty()) return then({std::string(kNoLeaderError)});
  if (needs_locks()) return run_locked(wide, locked_request(client, wide), then);
  RoutedRequest request =
      planner_.request_for_keys_of(leaders.front(), client, wide.words(), /*write=*/false);
  request.level = level;
  in_flight_.ask_all(client.id, {std::move(request)}, then);
}

RoutedRequest ClusterWideCommands::locked_request(const Client& client, const Wide& wide) const {
  const bool writes = wide.special == Special::kFlush;
  return {.facts = planner_.facts_of(client),
          .level = planner_.level_of(client, writes),
          .only_reads = !writes};
}

void ClusterWideCommands::run_locked(const Wide& wide, RoutedRequest request,
                                     InFlightRequests::AllThen then) {
  run_locked_(wide.client, wide.words(), std::move(request),
              [then = std::move(then)](std::string reply) {
                const bool may_repeat = reply.starts_with("-TRYAGAIN") || says_away(reply);
                then({may_repeat ? std::string(kMovedError) : std::move(reply)});
              });
}

Take ClusterWideCommands::read_here(Client& client) const {
  client.script_reach = planner_.script_reach(client, /*write=*/false);
  return dyno::run_here(planner_, client, planner_.level_of(client, false), {},
                        /*only_reads=*/true);
}

// During a change, the keyspace may learn of the switch before this lane does.
bool ClusterWideCommands::is_all_here(NodeSpan rack) const {
  return rack.size() == 1 && rack.front() == ring_.self() &&
         planner_.topology().phase() == ChangePhase::kStable;
}

// A flush stays here: the client's next write must not get an earlier stamp.
NodeSpan ClusterWideCommands::rack_to_ask(Special special, NodeSpan away) const {
  const auto serves = [&](NodeIndex node) {
    return planner_.may_ask(node, special == Special::kFlush, away);
  };
  if (std::ranges::all_of(planner_.own_rack(), serves)) return planner_.own_rack();
  if (special == Special::kFlush) return {};
  for (RackNumber number : planner_.near_racks()) {
    const NodeSpan other = planner_.topology().rack(number).nodes;
    if (std::ranges::all_of(other, serves)) return other;
  }
  return {};
}

void ClusterWideCommands::ask_rack(const Client& client, NodeSpan rack, Wide wide) {
  if (wide.special == Special::kScan) return scan(client, rack, std::move(wide));
  if (wide.special == Special::kLabels) return search_labels(client, rack, std::move(wide));
  const Merging merging = wide.special == Special::kCount    ? Merging::kSum
                          : wide.special == Special::kNames  ? Merging::kConcatenate
                          : wide.special == Special::kRandom ? Merging::kFirstFound
                                                             : Merging::kAllOk;
  // RANDOMKEY takes the first reply with a key: start with a different node each time.
  std::vector<NodeIndex> nodes(rack.begin(), rack.end());
  const auto first = static_cast<ptrdiff_t>(racks_asked_++ % rack.size());
  std::rotate(nodes.begin(), nodes.begin() + first, nodes.end());
  std::vector<RoutedRequest> requests;
  const bool is_info = wide.special == Special::kInfo;
  for (NodeIndex node : nodes) {
    requests.push_back(
        planner_.request_for_keys_of(node, client, wide.words(), wide.special == Special::kFlush));
    if (is_info && !asks_for_key_sizes(wide.words())) requests.back().blocks_us = 0;
  }
  in_flight_.ask_all(
      client.id, std::move(requests), [this, wide, nodes, merging, is_info](const auto& replies) {
        if (repeats(wide, is_info ? NodeSpan() : nodes, replies)) return;
        settle(wide,
               is_info ? with_keyspace_of(wide.own_info, replies) : merged_reply(merging, replies));
      });
}

void ClusterWideCommands::search_labels(const Client& client, NodeSpan rack, Wide wide) {
  if (wide.labels == nullptr) {
    const std::vector<std::string_view> words = wide.words();
    wide.labels = std::make_shared<timeseries::LabelSearch>(*executor_.commands().find(words),
                                                            words, executor_.limits());
  }
  if (wide.labels->is_done()) return settle(wide, wide.labels->reply_for(client, client.protocol));
  std::vector<RoutedRequest> requests;
  for (const NodeIndex node : rack) {
    requests.push_back(planner_.request_for_keys_of(node, client, wide.labels->request(), false));
  }
  in_flight_.ask_all(
      client.id, std::move(requests),
      [this, wide, nodes = std::vector(rack.begin(), rack.end())](const auto& replies) {
        if (repeats(wide, nodes, replies)) return;
        wide.labels->take(replies);
        const Client* found = replies_.find_client(wide.client);
        found == nullptr ? settle(wide, {}) : search_labels(*found, nodes, wide);
      });
}

bool ClusterWideCommands::repeats(const Wide& wide, NodeSpan nodes,
                                  const std::vector<std::string>& replies) {
  const int64_t now_us = monotonic_us();
  const int64_t patience_us = config_.ring.timeout_ms.load() * kMicrosPerMs;
  if (contains(replies, kMovedError) && wide.moved_us > now_us - 2 * patience_us) {
    Wide again = wide;
    again.moved_us = std::min(wide.moved_us, now_us);
    waits_.alarms().set(now_us + kMovePauseUs, [this, again] { begin_again(again); });
    return true;
  }
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (!says_away(replies[i])) continue;
    ask_other_rack(wide, nodes[i], replies[i]);
    return true;
  }
  return false;
}

void ClusterWideCommands::settle(const Wide& wide, std::string reply) {
  if (wide.drops_indexes && !is_error_reply(reply)) {
    return searches_->drop_all(wide.client, wide.place, std::move(reply));
  }
  replies_.settle(wide.client, wide.place, std::move(reply));
}

void ClusterWideCommands::begin_again(Wide wide) {
  const Client* client = replies_.find_client(wide.client);
  if (client != nullptr && wide.special == Special::kFlush) return flush(*client, std::move(wide));
  if (client != nullptr && reads_at_leaders(*client, wide.special)) {
    return read_at_leaders(*client, wide);
  }
  std::string refusal =
      wide.special == Special::kInfo ? with_keyspace_of(wide.own_info, {}) : resp_error(kNeedsAll);
  ask_other_rack(std::move(wide), kNoNode, std::move(refusal));
}

void ClusterWideCommands::ask_other_rack(Wide wide, NodeIndex away, std::string refusal) {
  wide.away.push_back(away);
  const Client* client = replies_.find_client(wide.client);
  const NodeSpan rack = rack_to_ask(wide.special, wide.away);
  if (client == nullptr || rack.empty())
    return replies_.settle(wide.client, wide.place, std::move(refusal));
  ask_rack(*client, rack, std::move(wide));
}

void ClusterWideCommands::scan(const Client& client, NodeSpan rack, Wide wide) {
  auto cursor = parse_cursor(wide.args[place_of_cursor(wide.args[0])]);
  if (!cursor) return replies_.settle(client.id, wide.place, "-ERR invalid cursor\r\n");
  if (planner_.topology().epoch() != 0)
    return scan_by_slots(client, rack, std::move(wide), *cursor);
  // SCAN may repeat keys, but must not leave any out.
  if (is_cursor_of_retired(planner_.topology(), *cursor)) cursor = 0;
  NodeIndex node = node_of_cursor(rack, *cursor);
  if (node == kNoNode && !is_cursor_of_whole_rack(planner_.topology(), *cursor)) {
    // No node has given it, so it counts as past the end. The last one still checks the options.
    cursor = kNodeCursorMask;
    node = rack.back();
  }
  if (node == kNoNode || !planner_.may_ask(node, /*write=*/false, wide.away)) {
    cursor = 0;
    node = rack.front();
  }
  const std::string own = std::to_string(*cursor & kNodeCursorMask);
  std::vector<std::string_view> words = wide.words();
  words[place_of_cursor(words[0])] = own;
  in_flight_.ask(client.id, planner_.request_for(node, client, words, false),
                 [this, wide, node](std::string reply) {
                   if (says_away(reply)) return ask_other_rack(wide, node, std::move(reply));
                   replies_.settle(wide.client, wide.place,
                                   with_ring_cursor(reply, planner_.topology(), node));
                 });
}

void ClusterWideCommands::scan_by_slots(const Client& client, NodeSpan rack, Wide wide,
                                        uint64_t cursor) {
  const Topology& topology = planner_.topology();
  const ScanStretch stretch = stretch_at(topology, topology.node(rack.front()).rack_number, cursor);
  const std::string from = std::to_string(stretch.begin);
  std::vector<std::string_view> words = wide.words();
  words[place_of_cursor(words[0])] = from;
  std::vector<RoutedRequest> requests;
  for (const NodeIndex node : stretch.owners) {
    requests.push_back(planner_.request_for_keys_of(node, client, words, false));
  }
  in_flight_.ask_all(client.id, std::move(requests),
                     [this, wide, stretch, db = client.db](const auto& pages) {
                       if (repeats(wide, stretch.owners, pages)) return;
                       replies_.settle(wide.client, wide.place,
                                       joined_page(pages, stretch.end, executor_.keyspace(), db));
                     });
}

NodeIndex ClusterWideCommands::node_of_cursor(NodeSpan rack, uint64_t cursor) const {
  const Topology& topology = planner_.topology();
  if (cursor <= kNodeCursorMask) {
    if (cursor == 0 || rack.size() == 1) return rack.front();
    for (RackNumber number : planner_.near_racks()) {
      const NodeSpan other = topology.rack(number).nodes;
      if (other.size() == 1 && planner_.may_ask(other.front(), /*write=*/false))
        return other.front();
    }
    return kNoNode;
  }
  const uint64_t index = (cursor >> kNodeCursorBits) - 1;
  if (index >= topology.nodes().size()) return kNoNode;
  const auto named = static_cast<NodeIndex>(index);
  const std::vector<NodeIndex>& theirs = topology.rack(topology.node(named).rack_number).nodes;
  const auto rank = static_cast<size_t>(std::ranges::find(theirs, named) - theirs.begin());
  if (rank == theirs.size()) return kNoNode;
  const auto tokens_of = [&](NodeIndex node) -> const auto& {
    return topology.node(node).tokens;
  };
  return std::ranges::equal(theirs, rack, {}, tokens_of, tokens_of) ? rack[rank] : named;
}

NodeIndex ClusterWideCommands::scanning_node(const Client& client, Args args) const {
  const auto named = ElementCursor::node_of(parse_cursor(args[2]).value_or(0));
  const Topology& topology = planner_.topology();
  if (!named || *named >= topology.nodes().size()) return kNoNode;
  const auto node = static_cast<NodeIndex>(*named);
  const Token token = planner_.token_of(args[1]);
  if (planner_.route_of_read(client, {&token, 1}).write) return kNoNode;
  // Only its leader may be read, which is where the command goes anyway.
  if (planner_.rule_of(client, false).has_leader()) return kNoNode;
  return topology.owns(node, token) && planner_.may_ask(node, /*write=*/false) ? node : kNoNode;
}

Take ClusterWideCommands::take_element_scan(Client& client, Args args) {
  const NodeIndex node = scanning_node(client, args);
  if (node == ring_.self() && !planner_.needs_quorum(client, false)) return Take::kHere;
  const Token token = planner_.token_of(args[1]);
  RoutedRequest anywhere{
      .keys = {{static_cast<DatabaseIndex>(client.db), std::string(args[1]), token}},
      .facts = planner_.facts_of(client),
      .level = planner_.level_of(client, false)};
  append_request(&anywhere.command, {args.begin(), args.end()});
  RoutedRequest there = anywhere;
  there.facts.only_node = node;
  there.facts.switched = planner_.layout_number();
  const ReplyPlace place = replies_.add_place(client, false, {&token, 1});
  in_flight_.ask(client.id, std::move(there),
                 [this, place, anywhere = std::move(anywhere), id = client.id](std::string reply) {
                   if (!says_away(reply) && !reply.starts_with("-TRYAGAIN")) {
                     return replies_.settle(id, place, std::move(reply));
                   }
                   in_flight_.forward(id, place, anywhere);
                 });
  return Take::kTaken;
}

Take ClusterWideCommands::catch_up(Client& client, NodeIndex node, std::optional<CatchUp> last) {
  const RackNumber rack = planner_.topology().node(node).rack_number;
  const Level level = planner_.level_of(client, /*write=*/false);
  if (std::string refusal = planner_.refusal_for_all(level); !refusal.empty()) {
    replies_.settle(client.id, replies_.add_place(client, false, {}), std::move(refusal));
    return Take::kTaken;
  }
  if (last && !last->is_done) return replies_.refuse(client, kBehind);
  // The rack that it has waited for may have lost a node meanwhile.
  if (last && last->rack == rack) return Take::kHere;
  const ReplyPlace place = replies_.add_barrier(client);
  // Only its next leader knows what a group has committed.
  if (planner_.rule(level).has_leader() && planner_.leaders().empty()) {
    await_leaders(client.id, place, monotonic_us() + config_.ring.timeout_ms * kMicrosPerMs);
    return park(client);
  }
  std::vector<NodeIndex> writers = planner_.near_nodes();
  if (planner_.rule(level).awaits_other_dcs) {
    writers.resize(planner_.topology().nodes().size());
    std::iota(writers.begin(), writers.end(), NodeIndex{0});
  }
  waits_.await_writes(client, writers, {&rack, 1}, config_.ring.timeout_ms,
                      [this, place, rack, id = client.id](bool have_arrived) {
                        if (Client* found = replies_.find_client(id))
                          found->catch_up = {rack, have_arrived};
                        replies_.settle(id, place, {});
                      });
  return park(client);
}

void ClusterWideCommands::await_leaders(uint64_t client, const ReplyPlace& place, int64_t end_us) {
  waits_.alarms().set(monotonic_us() + kMovePauseUs, [=, this] {
    if (Client* found = replies_.find_client(client); found && planner_.leaders().empty()) {
      if (monotonic_us() < end_us) return await_leaders(client, place, end_us);
      found->catch_up = {0, false};
    }
    replies_.settle(client, place, {});
  });
}

std::vector<NodeIndex> ClusterWideCommands::flushers() const {
  const Topology& topology = planner_.topology();
  const auto writes = [this](NodeIndex node) { return planner_.may_ask(node, /*write=*/true); };
  if (!writes(ring_.self())) return {};
  std::set<NodeIndex> nodes;
  for (NodeIndex node : planner_.own_rack()) {
    std::vector<NodeIndex> in_its_place = {node};
    for (RackNumber rack : planner_.near_racks()) {
      if (std::ranges::all_of(in_its_place, writes)) break;
      if (rack == topology.node(node).rack_number) continue;
      in_its_place = topology.node(node).sharers;
      std::erase_if(in_its_place,
                    [&](NodeIndex sharer) { return topology.node(sharer).rack_number != rack; });
    }
    if (!std::ranges::all_of(in_its_place, writes)) return {};
    nodes.insert(in_its_place.begin(), in_its_place.end());
  }
  return {nodes.begin(), nodes.end()};
}

void ClusterWideCommands::flush(const Client& client, Wide wide) {
  if (planner_.rule_of(client, true).has_leader()) {
    const std::vector<NodeIndex> leaders = planner_.leaders();
    if (!leaders.empty()) return flush_in_order(client, wide, leaders);
    const bool has_quorums = planner_.refusal_for_all(Level::kDcQuorum).empty();
    if (has_quorums && repeats(wide, {}, {std::string(kMovedError)})) return;
    return replies_.settle(client.id, wide.place,
                           refusal_without_quorum(Level::kDcQuorum, true, 0, 0));
  }
  const NodeSpan rack = rack_to_ask(Special::kFlush);
  if (!rack.empty() && planner_.level_of(client, true) == Level::kDcOne &&
      planner_.topology().phase() == ChangePhase::kStable) {
    return ask_rack(client, rack, std::move(wide));
  }
  const std::vector<NodeIndex> nodes =
      rack.empty() ? flushers() : std::vector<NodeIndex>(rack.begin(), rack.end());
  if (nodes.empty()) return replies_.settle(client.id, wide.place, resp_error(kNeedsAll));
  flush_in_order(client, wide, nodes);
}

void ClusterWideCommands::flush_in_order(const Client& client, const Wide& wide,
                                         const std::vector<NodeIndex>& nodes) {
  const int64_t patience_ms = config_.ring.timeout_ms / 2;
  // A rack with a FENCED node may not acknowledge.
  std::vector<RackNumber> racks = planner_.near_racks();
  std::erase_if(racks, [this, view = ring_.view()](RackNumber rack) {
    return !std::ranges::all_of(planner_.topology().rack(rack).nodes,
                                [&](NodeIndex node) { return view->nodes[node].may_write(); });
  });
  const bool locks = planner_.rule_of(client, true).has_leader() && needs_locks();
  // Where racks are divided differently, a replica also flushes keys of a node that is up. That
  // node's rack cannot acknowledge, but heartbeats take its clock past the flush.
  const bool overlaps = !locks && std::ranges::any_of(nodes, [&](NodeIndex node) {
    return std::ranges::any_of(planner_.topology().node(node).sharers,
                               [&](NodeIndex sharer) { return contains(nodes, sharer); });
  });
  const auto flushed = [=, this, id = client.id](const std::vector<std::string>& replies) {
    if (repeats(wide, {}, replies)) return;
    const std::string reply = merged_reply(Merging::kAllOk, replies);
    const Client* found = replies_.find_client(id);
    if (found == nullptr || is_error_reply(reply)) return settle(wide, reply);
    waits_.await_writes(*found, nodes, racks, patience_ms, [=, this](bool) {
      if (!overlaps) return settle(wide, reply);
      waits_.alarms().set(monotonic_us() + 3 * FailureDetector::kHeartbeatUs,
                          [=, this] { settle(wide, reply); });
    });
  };
  std::vector<RoutedRequest> flushes;
  for (NodeIndex node : nodes) {
    flushes.push_back(planner_.request_for_keys_of(node, client, wide.words(), true));
  }
  waits_.await_writes(client, planner_.near_nodes(), racks, patience_ms,
                      [=, this, request = locked_request(client, wide)](bool) {
                        locks ? run_locked(wide, request, flushed)
                              : in_flight_.ask_all(wide.client, flushes, flushed);
                      });
}

// Not through the lane, which would refuse it while this node serves no reads.
ReplyPlace ClusterWideCommands::run_here(Client& client, Args args, std::string* reply) {
  ByteBuffer buffer;
  Reply writer(&buffer, client.protocol);
  executor_.run(client, args, writer, unix_time_ms());
  *reply = buffer.view();
  ReplyPlace place = replies_.add_place(client, false, {});
  place->is_reported = true;
  return place;
}

Take ClusterWideCommands::take_info(Client& client, Args args) {
  // Clients of Redis Cluster add up the nodes themselves.
  if (config_.ring.scope != RingScope::kRing || config_.ring.redis_cluster) return Take::kHere;
  const NodeSpan rack = rack_to_ask(Special::kCount);
  if (is_all_here(rack) || !(asks_for_keyspace(args) || asks_for_key_sizes(args)))
    return Take::kHere;
  std::string own;
  const ReplyPlace place = run_here(client, args, &own);
  if (rack.empty() || is_error_reply(own)) {
    replies_.settle(client.id, place, with_keyspace_of(own, {}), /*is_counted=*/true);
    return Take::kTaken;
  }
  std::vector<std::string> question = {"INFO", "keyspace"};
  if (asks_for_key_sizes(args)) question.emplace_back("keysizes");
  ask_rack(client, rack,
           {.client = client.id,
            .place = place,
            .special = Special::kInfo,
            .args = std::move(question),
            .own_info = std::move(own)});
  hold_pipeline(client);
  return Take::kTaken;
}

void ClusterWideCommands::ask_ring(Client& client, Args args, const Join& join,
                                   const std::function<std::string()>& last_word) {
  std::string own;
  const ReplyPlace place = run_here(client, args, &own);
  if (is_error_reply(own)) return replies_.settle(client.id, place, own, /*is_counted=*/true);
  const SharedView view = ring_.view();
  const Topology& topology = planner_.topology();
  std::vector<NodeIndex> others;
  std::vector<NodeIndex> away;
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    if (node == ring_.self() || topology.is_gone(node)) continue;
    if (view->nodes[node].may_read()) {
      others.push_back(node);
    } else if (topology.is_listed(node)) {
      away.push_back(node);
    }
  }
  std::vector<std::string_view> words(args.begin(), args.end());
  const std::string last = last_word ? last_word() : std::string();
  if (last_word) words.push_back(last);
  ask_others(client, place, std::move(own), words, std::move(others), std::move(away), join);
}

void ClusterWideCommands::ask_others(const Client& client, const ReplyPlace& place, std::string own,
                                     Args args, std::vector<NodeIndex> others,
                                     std::vector<NodeIndex> away, const Join& join) {
  if (others.empty()) return replies_.settle(client.id, place, join({own}, away));
  const SharedView view = ring_.view();
  std::vector<RoutedRequest> requests;
  for (NodeIndex node : others) {
    RoutedRequest& request = requests.emplace_back(planner_.request_for(node, client, args, false));
    request.blocks_us = 0;
    if (view->nodes[node].is_resting()) request.kind = RoutedRequest::Kind::kInquiry;
  }
  in_flight_.ask_all(client.id, std::move(requests),
                     [=, this, id = client.id](const std::vector<std::string>& replies) {
                       std::vector<std::string> given = {own};
                       std::vector<NodeIndex> left_out = away;
                       for (size_t i = 0; i < replies.size(); ++i) {
                         // A node that is merely busy is not left out.
                         const bool is_away =
                             says_away(replies[i]) || !ring_.view()->nodes[others[i]].may_read();
                         if (is_away && is_error_reply(replies[i])) {
                           left_out.push_back(others[i]);
                         } else {
                           given.push_back(replies[i]);
                         }
                       }
                       replies_.settle(id, place, join(std::move(given), std::move(left_out)));
                     });
}

Take ClusterWideCommands::take_pubsub(Client& client, Special special, Args args) {
  // Clients of Redis Cluster ask each node, and add up the answers.
  if (config_.ring.redis_cluster && !client.is_transfer) return Take::kHere;
  const Merging merging = special == Special::kChannels ? Merging::kUnion : Merging::kSumByName;
  ask_ring(client, args,
           [merging](const auto& replies, const auto&) { return merged_reply(merging, replies); });
  return Take::kTaken;
}

Take ClusterWideCommands::take_clients(Client& client, const CommandSpec& spec, Args args) {
  static constexpr std::string_view kNoSuchClient = "-ERR No such client\r\n";
  if (spec.name == "CLIENT|TRACKING") return take_tracking(client, args);
  const Config::Ring& settings = config_.ring;
  const std::optional<uint64_t> only = node_of_named_client(spec, args);
  const bool is_per_node = settings.scope != RingScope::kRing || settings.redis_cluster;
  if (is_per_node || client.is_transfer || only == ring_.self()) return Take::kHere;
  std::string own;
  const ReplyPlace place = run_here(client, args, &own);
  if (is_error_reply(own) && own != kNoSuchClient) {
    replies_.settle(client.id, place, own, /*is_counted=*/true);
    return Take::kTaken;
  }
  const SharedView view = ring_.view();
  const Topology& topology = planner_.topology();
  std::vector<NodeIndex> others;
  std::vector<NodeIndex> away;
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    if (node == ring_.self() || only.value_or(node) != node) continue;
    if (answers_for_clients(view->nodes[node])) {
      others.push_back(node);
    } else if (!topology.is_gone(node) && topology.is_listed(node)) {
      away.push_back(node);
    }
  }
  const std::string_view done = spec.name == "CLIENT|PAUSE"     ? "clients are paused"
                                : spec.name == "CLIENT|UNPAUSE" ? "the pause has ended"
                                                                : "";
  const Merging merging = spec.name == "CLIENT|LIST" ? Merging::kJoinTexts
                          : own.starts_with(':')     ? Merging::kSum
                                                     : Merging::kAllOk;
  // A client that kills itself still gets the reply.
  const bool closes = std::exchange(client.close_after_reply, false);
  const auto join = [=, this, id = client.id](std::vector<std::string> replies,
                                              const auto& missed) {
    if (Client* found = replies_.find_client(id)) found->close_after_reply |= closes;
    if (!done.empty() && !missed.empty()) {
      return missed_error(std::string(done) + ", but not on the nodes that are away", missed);
    }
    std::erase(replies, kNoSuchClient);
    return replies.empty() ? std::string(kNoSuchClient) : merged_reply(merging, replies);
  };
  ask_others(client, place, std::move(own), args, std::move(others), std::move(away), join);
  hold_pipeline(client);
  return Take::kTaken;
}

Take ClusterWideCommands::take_tracking(Client& client, Args args) {
  const uint64_t listener = listener_of_tracking(args);
  const uint64_t number = ClientRegistry::node_of(listener);
  if (listener == 0 || number == ring_.self() || number >= planner_.topology().nodes().size()) {
    return Take::kHere;
  }
  const auto node = static_cast<NodeIndex>(number);
  if (!answers_for_clients(ring_.view()->nodes[node]))
    return replies_.refuse(client, kNoSuchListener);
  const ReplyPlace place = replies_.add_place(client, false, {});
  const auto run = [this, place, id = client.id,
                    words = std::vector<std::string>(args.begin(), args.end())](
                       const std::vector<std::string>& replies, const auto&) {
    if (is_error_reply(replies.back())) return replies.back();
    Client* found = replies_.find_client(id);
    if (found == nullptr || replies.back().find("id=") == std::string::npos) {
      return resp_error(kNoSuchListener);
    }
    ByteBuffer buffer;
    Reply writer(&buffer, found->protocol);
    executor_.run(*found, std::vector<std::string_view>(words.begin(), words.end()), writer,
                  unix_time_ms());
    place->is_reported = true;
    return std::string(buffer.view());
  };
  const std::string text = std::to_string(listener);
  const std::string_view question[] = {"CLIENT", "LIST", "ID", text};
  ask_others(client, place, {}, question, {node}, {}, run);
  hold_pipeline(client);
  return Take::kTaken;
}

std::string ClusterWideCommands::missed_error(std::string_view what, NodeSpan nodes) const {
  const std::vector<PeerAddress> addresses = ring_.addresses();
  std::string text = "-CLUSTERDOWN " + std::string(what) + ":";
  for (NodeIndex node : nodes) text += " " + addresses[node].text();
  return text + "\r\n";
}

Take ClusterWideCommands::take_hot_keys(Client& client, const CommandSpec& spec, Args args) {
  if (config_.ring.scope != RingScope::kRing || config_.ring.redis_cluster) return Take::kHere;
  const bool gets = spec.name == "HOTKEYS|GET";
  ask_ring(
      client, args,
      [gets, protocol = client.protocol](const std::vector<std::string>& replies, const auto&) {
        const auto error = std::ranges::find_if(replies, is_error_reply);
        if (error != replies.end()) return *error;
        if (gets) return summed_hot_keys(replies, protocol);
        const auto done = std::ranges::find_if_not(replies, is_null_reply);
        return done != replies.end() ? *done : replies.front();
      });
  hold_pipeline(client);
  return Take::kTaken;
}

Take ClusterWideCommands::take_cluster_scan(Client& client, Args args) {
  if (!executor_.keyspace().is_redis_cluster()) return Take::kHere;
  const std::optional<ClusterCursor> cursor = ClusterCursor::read(args[1], executor_.keyspace());
  if (!cursor) return Take::kHere;
  const auto map = ring_.cluster_map();
  const ClusterMap::Node* shown = map == nullptr ? nullptr : map->node_of(cursor->slot);
  if (shown == nullptr) return replies_.refuse(client, "CLUSTERDOWN Hash slot not served");
  const std::optional<CatchUp> last = std::exchange(client.catch_up, std::nullopt);
  if (cursor->position == 0 && planner_.may_be_behind(client)) {
    if (const Take taken = catch_up(client, shown->index, last); taken != Take::kHere) return taken;
  }
  if (shown->is_self) return read_here(client);
  in_flight_.forward(client.id, replies_.add_place(client, false, {}),
                     planner_.request_for(shown->index, client, args, false));
  hold_pipeline(client);
  return Take::kTaken;
}

Take ClusterWideCommands::take_feed(Client& client, Args args) {
  const uint64_t node = parse_uint64(args[2]).value_or(kNoNode);
  if (node == ring_.self()) return Take::kHere;
  if (node >= planner_.topology().nodes().size()) {
    return replies_.refuse(client, "ERR expected the number of a node");
  }
  RoutedRequest request = planner_.request_for(static_cast<NodeIndex>(node), client, args, false);
  request.blocks_us = 0;
  request.kind = RoutedRequest::Kind::kInquiry;
  in_flight_.forward(client.id, replies_.add_place(client, false, {}), std::move(request));
  return Take::kTaken;
}

Take ClusterWideCommands::take_levels(Client& client, Args args) {
  if (args.size() > 4) return replies_.refuse(client, errors::kSyntax);
  const auto join = [this](const auto& replies, const auto& left_out) {
    std::string reply = merged_reply(Merging::kAllOk, replies);
    if (left_out.empty() || is_error_reply(reply)) return reply;
    return missed_error("the level was set, but not yet on the nodes that are away", left_out);
  };
  ask_ring(client, args, join, [&] {
    const SharedLevels& levels = config_.ring.levels;
    return std::to_string((is_word(args[2], "READ") ? levels.read : levels.write).change());
  });
  return Take::kTaken;
}

}  // namespace dyno
