// SPDX-License-Identifier: Apache-2.0
//
// Commands over the whole data set: every node of this rack is asked, since a rack holds
// everything. All of them must answer: a part of the keys would be a silently wrong result.
//
// PUBSUB asks the whole ring, since subscribers may be anywhere. It leaves out nodes that are away:
// messages do not reach their subscribers either. RING CONSISTENCY names the nodes that it missed.
//
// A read at a quorum level still asks one rack, but first waits until that has *caught up*: it has
// applied all that the nodes of the data center had written when the command came. A scan does so
// when it begins, since it promises nothing about keys that are written later. It fails if some
// keys have no quorum.
//
// A flush at a quorum level waits until the racks that are up have all earlier writes of the data
// center, and its reply until they have the flush. So it comes after every acknowledged write and
// before every later one, whatever the clocks say. It runs in this rack only: a copy for another
// could be held up, and run after later writes.
//
//   cursor of SCAN := node:16 cursor:48
//
// `node` is 0 for a node that is alone in its rack, else 1 + its index; `cursor` is its own. Nodes
// with the same tokens understand each other's cursors. Those of HSCAN and its kin are understood
// only by the process that gave them (element_cursor.h).
#include <algorithm>
#include <memory>
#include <numeric>
#include <set>
#include <utility>

#include "engine/base/errors.h"
#include "engine/base/system_clock.h"
#include "engine/types/element_cursor.h"
#include "engine/types/scan_cursor.h"
#include "protocol/contains.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "ring/coordinator/quorum.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_node.h"
#include "src/routing/ring_gate.h"

namespace dyno {
namespace {

constexpr int kCursorBits = 48;
constexpr uint64_t kCursorMask = (uint64_t{1} << kCursorBits) - 1;

constexpr std::string_view kNotUnderstood =
    "-ERR a node of the ring gave an answer that cannot be understood\r\n";
constexpr std::string_view kBehind =
    "TRYAGAIN this rack is not known to have all writes: ask another one, or read at DC_ONE";

enum class Joining : uint8_t { kSum, kConcatenate, kFirstFound, kAllOk, kUnion, kSumByName };

// Joins arrays into one. They may have millions of elements, so the elements are not parsed.
std::string concatenated(const std::vector<std::string>& arrays) {
  uint64_t count = 0;
  size_t bytes = 0;
  for (const std::string& array : arrays) {
    const size_t head = array.find("\r\n");
    const auto elements = parse_uint64(std::string_view(array).substr(0, head).substr(1));
    if (!array.starts_with('*') || !elements) return std::string(kNotUnderstood);
    count += *elements;
    bytes += array.size();
  }
  std::string out = "*" + std::to_string(count) + "\r\n";
  out.reserve(out.size() + bytes);
  for (const std::string& array : arrays) out.append(array, array.find("\r\n") + 2);
  return out;
}

std::string united(const std::vector<std::string>& arrays) {
  std::set<std::string_view> names;
  for (const std::string& array : arrays) {
    const auto elements = elements_of_reply(array);
    if (!elements) return std::string(kNotUnderstood);
    names.insert(elements->begin(), elements->end());
  }
  std::string out = "*" + std::to_string(names.size()) + "\r\n";
  for (std::string_view name : names) out += name;
  return out;
}

// All arrays have the same names in the same order, each followed by a number.
std::string summed_by_name(const std::vector<std::string>& arrays) {
  const auto first = elements_of_reply(arrays.front());
  if (!first) return std::string(kNotUnderstood);
  std::vector<uint64_t> sums(first->size() / 2);
  for (const std::string& array : arrays) {
    const auto elements = elements_of_reply(array);
    if (!elements || elements->size() != 2 * sums.size()) return std::string(kNotUnderstood);
    for (size_t i = 0; i < sums.size(); ++i) {
      sums[i] += static_cast<uint64_t>(integer_of_reply((*elements)[2 * i + 1]).value_or(0));
    }
  }
  std::string out = "*" + std::to_string(first->size()) + "\r\n";
  for (size_t i = 0; i < sums.size(); ++i) {
    out.append((*first)[2 * i]).append(":" + std::to_string(sums[i]) + "\r\n");
  }
  return out;
}

std::string joined(Joining joining, const std::vector<std::string>& replies) {
  for (const std::string& reply : replies) {
    if (is_error_reply(reply)) return reply;
  }
  if (joining == Joining::kAllOk) return replies.front();
  if (joining == Joining::kFirstFound) {
    for (const std::string& reply : replies) {
      if (!is_null_reply(reply)) return reply;
    }
    return replies.front();
  }
  if (joining == Joining::kConcatenate) return concatenated(replies);
  if (joining == Joining::kUnion) return united(replies);
  if (joining == Joining::kSumByName) return summed_by_name(replies);
  int64_t sum = 0;
  for (const std::string& reply : replies) sum += integer_of_reply(reply).value_or(0);
  return ":" + std::to_string(sum) + "\r\n";
}

// A link breaks, and a node stops serving, before the view shows it.
bool says_away(std::string_view reply) {
  return reply.starts_with("-CLUSTERDOWN") || reply.starts_with("-LOADING");
}

// Whether a node that is alone in its rack may have given the cursor.
bool is_cursor_of_whole_rack(const Topology& topology, uint64_t cursor) {
  const auto is_whole = [](const Topology::Rack& rack) { return rack.nodes.size() == 1; };
  return cursor <= kCursorMask && std::ranges::any_of(topology.racks(), is_whole);
}

// Where the ring's SCAN begins with this node.
uint64_t first_cursor(const Topology::Rack& rack, NodeIndex node) {
  return rack.nodes.size() == 1 ? 0 : (uint64_t{node} + 1) << kCursorBits;
}

// Whether only a node that is retired by now can go on with the cursor.
bool is_cursor_of_retired(const Topology& topology, uint64_t cursor) {
  bool is_known = false;
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    const Topology::Rack& rack = topology.rack(topology.node(node).rack_number);
    if (first_cursor(rack, node) != (cursor & ~kCursorMask)) continue;
    if (!topology.is_retired(node)) return false;
    is_known = true;
  }
  return is_known;
}

// A node's reply to SCAN, with the ring's cursor in place of the node's.
std::string with_ring_cursor(const std::string& reply, const Topology& topology, NodeIndex node) {
  constexpr std::string_view kHead = "*2\r\n";
  if (!reply.starts_with(kHead)) return reply;
  std::string_view rest = std::string_view(reply).substr(kHead.size());
  auto bulk = bulk_of_reply(rest);
  auto own = bulk ? parse_uint64(*bulk) : std::nullopt;
  if (!own) return std::string(kNotUnderstood);
  rest.remove_prefix(static_cast<size_t>(bulk->data() - rest.data()) + bulk->size() + 2);
  const Topology::Rack& rack = topology.rack(topology.node(node).rack_number);
  uint64_t next = first_cursor(rack, node) | *own;
  if (*own == 0) {
    const auto after = std::ranges::find(rack.nodes, node) + 1;
    next = after == rack.nodes.end() ? 0 : first_cursor(rack, *after);
  }
  std::string text = std::to_string(next);
  std::string out(kHead);
  out += "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
  return out.append(rest);
}

}  // namespace

void RingGate::address(NodeIndex node, const Client& client, Asked* asked) const {
  const std::string& probe = node_.probe_of(node);
  asked->keys.push_back(
      {static_cast<uint8_t>(client.db), probe, node_.context().keyspace.hash(probe).token});
  asked->facts.only_node = node;
  // A flush cannot get a new stamp, which a write at the safe levels may need.
  if (asked->write && level_of(client, true) != Level::kDcOne) asked->level = Level::kDcQuorum;
}

RingGate::Asked RingGate::asked_of(NodeIndex node, const Client& client, Args args,
                                   bool write) const {
  Asked asked{.facts = facts_of(client), .write = write};
  append_request(&asked.command, {args.begin(), args.end()});
  address(node, client, &asked);
  // Looking through a node may take long.
  asked.has_deadline = write;
  return asked;
}

// A command over the whole data set, which may have to be repeated in another rack.
struct RingGate::Wide {
  [[nodiscard]] std::vector<std::string_view> words() const { return {args.begin(), args.end()}; }

  uint64_t client = 0;
  Place place;
  Special special = Special::kNone;
  std::vector<std::string> args;
  std::vector<NodeIndex> away = {};  // They have said so.
};

bool RingGate::may_ask(NodeIndex node, bool write, Nodes away) const {
  const SharedView view = node_.view();
  const View::NodeView& seen = view->nodes[node];
  return (write ? seen.may_write() : seen.may_read()) &&
         (node == node_.self() || lane_.is_linked(node)) && !contains(away, node);
}

// A flush stays here: the client's next write must not get an earlier stamp.
RingGate::Nodes RingGate::rack_to_ask(Special special, Nodes away) const {
  const auto serves = [&](NodeIndex node) {
    return may_ask(node, special == Special::kFlush, away);
  };
  if (std::ranges::all_of(rack_, serves)) return rack_;
  if (special == Special::kFlush) return {};
  for (RackNumber number : near_racks()) {
    const Nodes other = node_.topology().rack(number).nodes;
    if (std::ranges::all_of(other, serves)) return other;
  }
  return {};
}

RingGate::Take RingGate::take_wide(Client& client, Special special, Args args) {
  const std::optional<CatchUp> last = std::exchange(client.catch_up, std::nullopt);
  const uint64_t cursor = special == Special::kScan ? parse_cursor(args[1]).value_or(0) : 0;
  const bool catches_up = special != Special::kFlush && cursor == 0 && needs_quorum(client, false);
  // Clients of Redis Cluster ask each node for the keys that it shows (Keyspace::is_hidden()).
  if (node_.context().config.ring.redis_cluster && special != Special::kFlush) {
    if (!may_ask(node_.self(), /*write=*/true)) {
      return refuse(client, "CLUSTERDOWN this node serves no slots at present");
    }
    return catches_up ? catch_up(client, node_.self(), last) : Take::kHere;
  }
  const Nodes rack = rack_to_ask(special);
  const bool is_all_here = rack.size() == 1 && rack.front() == node_.self();
  if (rack.empty()) {
    return refuse(client, "CLUSTERDOWN a node of this rack is away, and the command needs all");
  }
  if (catches_up) {
    if (const Take taken = catch_up(client, rack.front(), last); taken != Take::kHere) return taken;
  }
  if (special == Special::kFlush && level_of(client, true) != Level::kDcOne) {
    flush_at_quorum(client, args);
  } else {
    if (is_all_here && cursor <= kCursorMask) return Take::kHere;
    ask_rack(client, rack,
             {client.id, add_place(client, false, {}), special, {args.begin(), args.end()}});
  }
  // The rest of the client's pipeline might run here at once, ahead of this node's part.
  (void)park(client, 0);
  return Take::kTaken;
}

void RingGate::ask_all(uint64_t client, const Place& place, std::vector<Asked> requests,
                       AllThen then) {
  struct All {
    size_t missing;
    std::vector<std::string> replies;
    AllThen then;
  };
  const auto all = std::make_shared<All>(
      All{requests.size(), std::vector<std::string>(requests.size()), std::move(then)});
  for (size_t i = 0; i < requests.size(); ++i) {
    begin(client, place, std::move(requests[i]), [all, i](std::string reply) {
      all->replies[i] = std::move(reply);
      if (--all->missing == 0) all->then(all->replies);
    });
  }
}

void RingGate::ask_rack(const Client& client, Nodes rack, Wide wide) {
  if (wide.special == Special::kScan) return scan(client, rack, std::move(wide));
  const Joining joining = wide.special == Special::kCount    ? Joining::kSum
                          : wide.special == Special::kNames  ? Joining::kConcatenate
                          : wide.special == Special::kRandom ? Joining::kFirstFound
                                                             : Joining::kAllOk;
  // RANDOMKEY takes the first reply with a key: start with a different node each time.
  std::vector<NodeIndex> nodes(rack.begin(), rack.end());
  const auto first = static_cast<ptrdiff_t>(wide_requests_++ % rack.size());
  std::rotate(nodes.begin(), nodes.begin() + first, nodes.end());
  std::vector<Asked> requests;
  for (NodeIndex node : nodes) {
    requests.push_back(asked_of(node, client, wide.words(), wide.special == Special::kFlush));
  }
  ask_all(client.id, wide.place, std::move(requests),
          [this, wide, nodes, joining](const std::vector<std::string>& replies) {
            for (size_t i = 0; i < replies.size(); ++i) {
              if (says_away(replies[i])) return ask_other_rack(wide, nodes[i], replies[i]);
            }
            settle(wide.client, wide.place, joined(joining, replies));
          });
}

void RingGate::ask_other_rack(Wide wide, NodeIndex away, std::string refusal) {
  wide.away.push_back(away);
  const Client* client = thread_.find_client(wide.client);
  const Nodes rack = rack_to_ask(wide.special, wide.away);
  if (client == nullptr || rack.empty()) return settle(wide.client, wide.place, std::move(refusal));
  ask_rack(*client, rack, std::move(wide));
}

std::vector<NodeIndex> RingGate::near_nodes() const {
  std::vector<NodeIndex> all;
  for (RackNumber rack : near_racks()) {
    const std::vector<NodeIndex>& nodes = node_.topology().rack(rack).nodes;
    all.insert(all.end(), nodes.begin(), nodes.end());
  }
  return all;
}

std::string RingGate::why_no_quorum(Level level) const {
  const Topology& topology = node_.topology();
  const Quorum none_yet(topology, level, topology.node(node_.self()).dc_index);
  // The fewest owners are left where the range of a node that is away begins.
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    if (may_ask(node, /*write=*/false)) continue;
    for (const TokenRange& range : topology.node(node).ranges) {
      Quorum quorum = none_yet;
      for (const Topology::Rack& rack : topology.racks()) {
        if (may_ask(topology.owner(rack.number, range.first), false)) quorum.done(rack.number);
      }
      if (!quorum.reached()) return quorum.refusal_of_read(level);
    }
  }
  return "";
}

RingGate::Take RingGate::catch_up(Client& client, NodeIndex node, std::optional<CatchUp> last) {
  const RackNumber rack = node_.topology().node(node).rack_number;
  const Level level = level_of(client, /*write=*/false);
  if (const std::string why = why_no_quorum(level); !why.empty()) return refuse(client, why);
  if (last && !last->is_done) return refuse(client, kBehind);
  // The rack that it has waited for may have lost a node meanwhile.
  if (last && last->rack == rack) return Take::kHere;
  // The place stays empty, and leaves a CLIENT REPLY SKIP to the command.
  const Place place = thread_.make_place();
  client.pending.add(place, false, {});
  std::vector<NodeIndex> writers = near_nodes();
  if (level == Level::kDcEachSafeQuorum) {
    writers.resize(node_.topology().nodes().size());
    std::iota(writers.begin(), writers.end(), NodeIndex{0});
  }
  await_writes(client, place, writers, {&rack, 1}, node_.context().config.ring.timeout_ms,
               [this, place, rack, id = client.id](bool have_arrived) {
                 if (Client* found = thread_.find_client(id))
                   found->catch_up = {rack, have_arrived};
                 settle(id, place, {});
               });
  return park(client, 0);
}

void RingGate::flush_at_quorum(Client& client, Args args) {
  const Place place = add_place(client, false, {});
  const int64_t patience_ms = node_.context().config.ring.timeout_ms / 2;
  // A rack with a FENCED node may not acknowledge.
  std::vector<RackNumber> racks = near_racks();
  std::erase_if(racks, [this, view = node_.view()](RackNumber rack) {
    return !std::ranges::all_of(node_.topology().rack(rack).nodes,
                                [&](NodeIndex node) { return view->nodes[node].may_write(); });
  });
  const auto flushed = [=, this, id = client.id](const std::vector<std::string>& replies) {
    const std::string reply = joined(Joining::kAllOk, replies);
    const Client* found = thread_.find_client(id);
    if (found == nullptr || is_error_reply(reply)) return settle(id, place, reply);
    await_writes(*found, place, rack_, racks, patience_ms,
                 [this, id, place, reply](bool) { settle(id, place, reply); });
  };
  std::vector<Asked> flushes;
  for (NodeIndex node : rack_) flushes.push_back(asked_of(node, client, args, true));
  await_writes(client, place, near_nodes(), racks, patience_ms,
               [=, this, id = client.id](bool) { ask_all(id, place, flushes, flushed); });
}

void RingGate::ask_ring(Client& client, Args args, const Join& join,
                        const std::function<std::string()>& last_word) {
  // Not through the lane, which would refuse it while this node serves no reads.
  ByteBuffer buffer;
  Reply reply(&buffer, client.protocol);
  node_.context().executor.run(client, args, reply, unix_time_ms());
  const std::string own(buffer.view());
  const Place place = add_place(client, false, {});
  if (is_error_reply(own)) return settle(client.id, place, own, /*is_counted=*/true);
  const SharedView view = node_.view();
  std::vector<NodeIndex> asked;
  std::vector<NodeIndex> away;
  std::vector<Asked> requests;
  for (NodeIndex node = 0; node < view->nodes.size(); ++node) {
    if (node == node_.self() || node_.topology().is_retired(node)) continue;
    (view->nodes[node].may_read() ? asked : away).push_back(node);
  }
  if (asked.empty()) return settle(client.id, place, join({own}, away));
  std::vector<std::string_view> words(args.begin(), args.end());
  const std::string last = last_word ? last_word() : std::string();
  if (last_word) words.push_back(last);
  for (NodeIndex node : asked) {
    requests.push_back(asked_of(node, client, words, false));
    requests.back().has_deadline = true;
  }
  ask_all(client.id, place, std::move(requests),
          [=, this, id = client.id](const std::vector<std::string>& replies) {
            std::vector<std::string> given = {own};
            std::vector<NodeIndex> left_out = away;
            for (size_t i = 0; i < replies.size(); ++i) {
              // A node that is merely busy is not left out.
              const bool is_away =
                  says_away(replies[i]) || !node_.view()->nodes[asked[i]].may_read();
              if (is_away && is_error_reply(replies[i])) {
                left_out.push_back(asked[i]);
              } else {
                given.push_back(replies[i]);
              }
            }
            settle(id, place, join(std::move(given), std::move(left_out)));
          });
}

RingGate::Take RingGate::take_pubsub(Client& client, Special special, Args args) {
  // Clients of Redis Cluster ask each node, and add up the answers.
  if (node_.context().config.ring.redis_cluster) return Take::kHere;
  const Joining joining = special == Special::kChannels ? Joining::kUnion : Joining::kSumByName;
  ask_ring(client, args,
           [joining](const auto& replies, const auto&) { return joined(joining, replies); });
  return Take::kTaken;
}

RingGate::Take RingGate::take_levels(Client& client, Args args) {
  if (args.size() > 4) return refuse(client, errors::kSyntax);
  const auto join = [this](const auto& replies, const auto& left_out) {
    std::string reply = joined(Joining::kAllOk, replies);
    if (left_out.empty() || is_error_reply(reply)) return reply;
    const std::vector<PeerAddress> addresses = node_.addresses();
    std::string text = "-CLUSTERDOWN the level was set, but not yet on the nodes that are away:";
    for (NodeIndex node : left_out) text += " " + addresses[node].text();
    return text + "\r\n";
  };
  ask_ring(client, args, join, [&] {
    const SharedLevels& levels = node_.context().config.ring.levels;
    return std::to_string((is_word(args[2], "READ") ? levels.read : levels.write).change());
  });
  return Take::kTaken;
}

NodeIndex RingGate::node_of_cursor(Nodes rack, uint64_t cursor) const {
  const Topology& topology = node_.topology();
  if (cursor <= kCursorMask) {
    if (cursor == 0 || rack.size() == 1) return rack.front();
    for (RackNumber number : near_racks()) {
      const Nodes other = topology.rack(number).nodes;
      if (other.size() == 1 && may_ask(other.front(), /*write=*/false)) return other.front();
    }
    return kNoNode;
  }
  const uint64_t index = (cursor >> kCursorBits) - 1;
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

void RingGate::scan(const Client& client, Nodes rack, Wide wide) {
  auto cursor = parse_cursor(wide.args[1]);
  if (!cursor) return settle(client.id, wide.place, "-ERR invalid cursor\r\n");
  // SCAN may repeat keys, but must not leave any out.
  if (is_cursor_of_retired(node_.topology(), *cursor)) cursor = 0;
  NodeIndex node = node_of_cursor(rack, *cursor);
  if (node == kNoNode && !is_cursor_of_whole_rack(node_.topology(), *cursor)) {
    // No node has given it, so it counts as past the end. The last one still checks the options.
    cursor = kCursorMask;
    node = rack.back();
  }
  if (node == kNoNode || !may_ask(node, /*write=*/false, wide.away)) {
    cursor = 0;
    node = rack.front();
  }
  const std::string own = std::to_string(*cursor & kCursorMask);
  std::vector<std::string_view> words = wide.words();
  words[1] = own;
  begin(client.id, wide.place, asked_of(node, client, words, false),
        [this, wide, node](std::string reply) {
          if (says_away(reply)) return ask_other_rack(wide, node, std::move(reply));
          settle(wide.client, wide.place, with_ring_cursor(reply, node_.topology(), node));
        });
}

NodeIndex RingGate::scanning_node(const Client& client, Args args) const {
  const auto named = ElementCursor::node_of(parse_cursor(args[2]).value_or(0));
  const Topology& topology = node_.topology();
  if (!named || *named >= topology.nodes().size()) return kNoNode;
  const auto node = static_cast<NodeIndex>(*named);
  const Token token = node_.context().keyspace.hash(args[1]).token;
  if (route_of_read(client, {&token, 1}).write) return kNoNode;
  return topology.owns(node, token) && may_ask(node, /*write=*/false) ? node : kNoNode;
}

RingGate::Take RingGate::take_element_scan(Client& client, Args args) {
  const NodeIndex node = scanning_node(client, args);
  if (node == node_.self() && !needs_quorum(client, false)) return Take::kHere;
  const Token token = node_.context().keyspace.hash(args[1]).token;
  Asked anywhere{.keys = {{static_cast<uint8_t>(client.db), std::string(args[1]), token}},
                 .facts = facts_of(client),
                 .level = level_of(client, false)};
  append_request(&anywhere.command, {args.begin(), args.end()});
  Asked there = anywhere;
  there.facts.only_node = node;
  const Place place = add_place(client, false, {&token, 1});
  begin(client.id, place, std::move(there),
        [this, place, anywhere = std::move(anywhere), id = client.id](std::string reply) {
          if (!says_away(reply) && !reply.starts_with("-TRYAGAIN")) {
            return settle(id, place, std::move(reply));
          }
          begin(id, place, anywhere, {});
        });
  return Take::kTaken;
}

}  // namespace dyno
