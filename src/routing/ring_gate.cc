// SPDX-License-Identifier: Apache-2.0
#include "src/routing/ring_gate.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/error_counts.h"
#include "engine/base/system_clock.h"
#include "engine/execution/permissions.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_node.h"
#include "src/routing/copied_keys.h"

namespace dyno {
namespace {

// The number of replies that one client may wait for; the rest of a longer pipeline waits.
constexpr size_t kPendingMax = 512;
constexpr std::string_view kNoNearOwner =
    "-CROSSSLOT Keys in request don't hash to the same slot, and no node of this rack owns all of "
    "them\r\n";

// How the replies to the parts of a split command are merged.
enum class Merging : uint8_t { kArray, kSum, kAllOk };

std::string merged(Merging merging, const std::vector<std::vector<uint32_t>>& groups,
                   const std::vector<std::string>& replies) {
  for (const std::string& reply : replies) {
    if (is_error_reply(reply)) return reply;
  }
  if (merging == Merging::kAllOk) return replies.front();
  if (merging == Merging::kSum) {
    int64_t sum = 0;
    for (const std::string& reply : replies) sum += integer_of_reply(reply).value_or(0);
    return ":" + std::to_string(sum) + "\r\n";
  }
  size_t count = 0;
  for (const auto& group : groups) count += group.size();
  std::vector<std::string_view> elements(count);
  for (size_t i = 0; i < groups.size(); ++i) {
    auto parts = elements_of_reply(replies[i]);
    if (!parts || parts->size() != groups[i].size()) {
      return "-ERR a node of the ring gave an answer that cannot be understood\r\n";
    }
    for (size_t j = 0; j < parts->size(); ++j) elements[groups[i][j]] = (*parts)[j];
  }
  std::string text = "*" + std::to_string(count) + "\r\n";
  for (std::string_view element : elements) text += element;
  return text;
}

// The most keys that one node gets.
size_t largest_part(const Plan& plan, size_t keys) {
  if (plan.kind != Plan::Kind::kScatter) return keys;
  return std::ranges::max(plan.groups, {}, &std::vector<uint32_t>::size).size();
}

bool may_split(const CommandSpec& spec) {
  return spec.name == "MGET" || spec.name == "MSET" || spec.name == "DEL" ||
         spec.name == "UNLINK" || spec.name == "EXISTS" || spec.name == "TOUCH";
}

}  // namespace

RingGate::RingGate(RingNode& node, ClientHome& thread, Lane& lane)
    : node_(node), thread_(thread), lane_(lane) {
  const Topology& topology = node.topology();
  rack_ = topology.rack(topology.node(node.self()).rack_number).nodes;
  const CommandTable& commands = node.context().executor.commands();
  specials_.resize(commands.all().size());
  static constexpr std::pair<std::string_view, Special> kSpecials[] = {
      {"EXEC", Special::kExec},
      {"WATCH", Special::kWatch},
      {"UNWATCH", Special::kForgetsWatches},
      {"DISCARD", Special::kForgetsWatches},
      {"RESET", Special::kForgetsWatches},
      {"DBSIZE", Special::kCount},
      {"KEYS", Special::kNames},
      {"SCAN", Special::kScan},
      {"HSCAN", Special::kElementScan},
      {"SSCAN", Special::kElementScan},
      {"ZSCAN", Special::kElementScan},
      {"RANDOMKEY", Special::kRandom},
      {"FLUSHALL", Special::kFlush},
      {"FLUSHDB", Special::kFlush},
      {"SWAPDB", Special::kSwap},
      {"SORT", Special::kSort},
      {"SORT_RO", Special::kSort},
      {"WAIT", Special::kWait},
      {"WAITAOF", Special::kWaitForDisks},
      {"PUBSUB|CHANNELS", Special::kChannels},
      {"PUBSUB|SHARDCHANNELS", Special::kChannels},
      {"PUBSUB|NUMSUB", Special::kSubscribers},
      {"PUBSUB|SHARDNUMSUB", Special::kSubscribers},
      {"RING|CONSISTENCY", Special::kLevels},
  };
  for (const auto& [name, special] : kSpecials) {
    const CommandSpec* spec = commands.find_name(name);
    if (spec != nullptr) specials_[commands.index_of(*spec)] = special;
  }
}

RingGate::~RingGate() = default;

RingGate::Special RingGate::special_of(const CommandSpec& spec) const {
  return specials_[node_.context().executor.commands().index_of(spec)];
}

RingGate::Take RingGate::park(Client& client, size_t until) {
  client.parked = true;
  client.parked_until = until;
  return Take::kParked;
}

Level RingGate::level_of(const Client& client, bool write) const {
  const SharedLevels& levels = node_.context().config.ring.levels;
  const auto& own = write ? client.write_level : client.read_level;
  return own.value_or((write ? levels.write : levels.read).get());
}

SessionFacts RingGate::facts_of(const Client& client) const {
  SessionFacts facts;
  facts.db = static_cast<uint8_t>(client.db);
  facts.protocol = static_cast<uint8_t>(client.protocol);
  facts.no_touch = client.no_touch;
  facts.scripts_reach_keys = scripts_reach_keys(client);
  return facts;
}

RingGate::Take RingGate::refuse(Client& client, std::string_view error) {
  settle(client.id, add_place(client, false, {}), "-" + std::string(error) + "\r\n");
  return Take::kTaken;
}

std::string RingGate::redirection(const Client& client, Args args,
                                  std::span<const int> indexes) const {
  if (indexes.empty()) return {};
  const Keyspace& keyspace = node_.context().keyspace;
  auto slot_at = [&](int index) { return keyspace.hash(args[static_cast<size_t>(index)]).slot(); };
  const SlotIndex slot = slot_at(indexes.front());
  if (!keyspace.is_hidden(slot)) return {};
  if (!std::ranges::all_of(indexes, [&](int index) { return slot_at(index) == slot; })) return {};
  const std::shared_ptr<const ClusterMap> map = node_.cluster_map();
  const ClusterMap::Node* shown = map == nullptr ? nullptr : map->node_of(slot);
  if (shown == nullptr || shown->is_self) return {};
  // The other node may not know yet that the slot has left this one, and send the client back.
  constexpr int64_t kSettleUs = 1'000'000;
  const uint16_t port = shown->clients.port_for(client.tls != nullptr);
  if (port == 0 || monotonic_us() - map->since_us < kSettleUs) return {};
  return "MOVED " + std::to_string(slot) + " " + shown->clients.host + ":" + std::to_string(port);
}

RingGate::Take RingGate::take(Client& client, Args args, std::string_view bytes,
                              const KeyHash* hash) {
  if (is_closed_) [[unlikely]]
    return park(client, 0);
  const CommandSpec* spec = node_.context().executor.commands().find(args);
  if (spec == nullptr || !client.authenticated) return Take::kHere;
  // An EXEC that is refused ends the transaction, too.
  const auto refuse_here = [&] {
    if (special_of(*spec) == Special::kExec) client.forget_remote_watches();
    return Take::kHere;
  };
  if (!spec->has_arity(args)) return refuse_here();
  if (is_limited(client) && !spec->is_container()) {
    if (client.in_multi || special_of(*spec) == Special::kExec) {
      if (!client.permissions->allows(*spec, args)) return refuse_here();
    } else if (const std::string refusal =
                   permission_error(client, *spec, args, Permissions::When::kComes);
               !refusal.empty()) {
      // The executor would check again, and run here what the user may do by then.
      node_.context().executor.observer()->on_rejected(*spec);
      client.catch_up.reset();
      return refuse(client, refusal);
    }
  }
  const bool is_refused = client.is_restricted() && (spec->flags & kWhileSubscribed) == 0;
  if (is_refused) return refuse_here();
  Special special = special_of(*spec);
  const bool runs_script = (spec->flags & kRunsScript) != 0;
  if (runs_script) client.script_reach = script_reach(client, (spec->flags & kWrite) != 0);
  if (!client.pending.empty() && is_full()) return park(client, 0);
  if (client.in_multi && (spec->flags & kControlsMulti) == 0) {
    client.queues_for_ring = true;
    return Take::kHere;
  }
  static thread_local std::vector<int> indexes;
  indexes.clear();
  if (!CommandTable::key_indexes(*spec, args, &indexes)) return Take::kHere;
  if (node_.context().config.ring.redirect && !client.in_multi) [[unlikely]] {
    const std::string moved = redirection(client, args, indexes);
    if (!moved.empty()) return refuse(client, moved);
  }
  if (special == Special::kElementScan && scanning_node(client, args) == kNoNode) {
    special = Special::kNone;
  }
  if (special == Special::kNone && !indexes.empty()) {
    if ((spec->flags & kBlocking) != 0 && !client.pending.empty()) return park(client, 0);
    return runs_script && scripts_reach_keys(client)
               ? take_on_any_key(client, *spec, args, indexes, bytes, hash)
               : take_keyed(client, *spec, args, indexes, bytes, hash);
  }
  if (!client.pending.empty()) return park(client, 0);
  if (special == Special::kSort) return take_sort(client, *spec, args, indexes, bytes, hash);
  if (special != Special::kNone) return take_special(client, *spec, special, args);
  return runs_script ? take_keyless_script(client, *spec, args, bytes) : Take::kHere;
}

RingGate::Take RingGate::take_special(Client& client, const CommandSpec& spec, Special special,
                                      Args args) {
  switch (special) {
    case Special::kExec:
      return take_exec(client);
    case Special::kWatch:
      return client.in_multi ? Take::kHere : take_watch(client, args);
    case Special::kForgetsWatches:
      if (client.in_multi || spec.name != "DISCARD") client.forget_remote_watches();
      return Take::kHere;
    case Special::kElementScan:
      return take_element_scan(client, args);
    case Special::kWait:
      return take_wait(client, args);
    case Special::kWaitForDisks:
      return take_wait_for_disks(client, args);
    case Special::kChannels:
    case Special::kSubscribers:
      return take_pubsub(client, special, args);
    case Special::kLevels:
      return take_levels(client, args);
    case Special::kSwap:
      return refuse(client, "ERR SWAPDB is not possible on a ring");
    default:
      return take_wide(client, special, args);
  }
}

RingGate::Take RingGate::take_keyed(Client& client, const CommandSpec& spec, Args args,
                                    const std::vector<int>& indexes, std::string_view bytes,
                                    const KeyHash* hash) {
  static thread_local std::vector<Token> tokens;
  tokens.clear();
  const Keyspace& keyspace = node_.context().keyspace;
  for (int index : indexes) {
    bool is_known = hash != nullptr && index == 1;
    tokens.push_back(is_known ? hash->token
                              : keyspace.hash(args[static_cast<size_t>(index)]).token);
  }
  // A command that will fail as a whole runs here, too, since its parts might succeed.
  if (lacks_value(spec, args)) return Take::kHere;
  const auto [write, level] = route_of(client, spec, tokens);
  Plan plan = plan_of(tokens, write, may_split(spec), level);
  if (client.pending.size() >= kPendingMax) return park(client, kPendingMax / 2);
  Member member{0, 0, write, level, &spec, args, indexes, tokens, bytes};
  if (plan.kind == Plan::Kind::kBegin) find_companions(client, &member);
  PendingReplies::Meeting meeting = meeting_of(client, member);
  if (meeting == PendingReplies::Meeting::kElsewhere && !write && level == Level::kDcOne) {
    // As a write, a read can go in the group of the write before it.
    member.write = true;
    meeting = meeting_of(client, member);
  }
  // Not even one link keeps the order: the earlier request may be tried again in another rack.
  if (meeting == PendingReplies::Meeting::kElsewhere) {
    client.pending.hold_up();
    return park(client, 0);
  }
  // An earlier read of one of its keys may still wait in a group, or be this node's part of an
  // MGET, which runs at the end of the turn. An exclusive request has waited for those already.
  const bool is_local = plan.kind == Plan::Kind::kLocal;
  const bool may_overtake = is_local ? client.pending.has_several_keys() : member.companions == 0;
  if (may_overtake && !is_exclusive(client, member.write) && client.pending.has_any(tokens)) {
    begin_groups();
  } else if (is_local) {
    return Take::kHere;
  }
  if (plan.kind == Plan::Kind::kRefuse) {
    // The one node that has all keys may be away, while others have each of them.
    const bool gathers = may_gather(spec, args, indexes) &&
                         (plan.refusal.starts_with("-CROSSSLOT") ||
                          lane_.plan(tokens, write, true, level).kind != Plan::Kind::kRefuse);
    if (gathers) return gather(client, spec, args, indexes);
    settle(client.id, add_place(client, write, tokens), std::move(plan.refusal));
    return Take::kTaken;
  }
  if (!write && is_too_much_to_compare(plan, tokens.size(), level)) {
    return refuse(client, kTooManyKeys);
  }
  if (plan.kind == Plan::Kind::kScatter) {
    scatter(client, spec, args, indexes, tokens, plan, level, write);
    return Take::kTaken;
  }
  if (member.companions != 0) {
    join(client, member, meeting == PendingReplies::Meeting::kInGroup);
    return Take::kTaken;
  }
  Asked asked{.level = level, .write = write};
  add_keys(spec, args, indexes, tokens, client.db, &asked);
  return take_alone(client, spec, args, bytes, tokens, std::move(asked));
}

bool RingGate::is_too_much_to_compare(const Plan& plan, size_t keys, Level level) const {
  return lane_.coordinator().is_quorum(level) &&
         largest_part(plan, keys) > Coordinator::kCompareKeysMax;
}

bool RingGate::may_change_db(const CommandSpec& spec) {
  return spec.name == "MOVE" || spec.name == "COPY";
}

void RingGate::add_keys(const CommandSpec& spec, Args args, std::span<const int> indexes,
                        std::span<const Token> tokens, int db, Asked* asked) {
  for (size_t i = 0; i < indexes.size(); ++i) {
    const std::string_view name = args[static_cast<size_t>(indexes[i])];
    asked->keys.push_back({static_cast<uint8_t>(db), std::string(name), tokens[i]});
  }
  if (!may_change_db(spec)) return;
  std::string_view db_text = spec.name == "MOVE" ? args[2] : std::string_view();
  for (size_t i = 3; i + 1 < args.size(); ++i) {
    if (is_word(args[i], "DB")) db_text = args[++i];
  }
  const int64_t to = parse_int64(db_text).value_or(-1);
  if (to < 0 || to >= kDatabaseCount || to == db) return;
  asked->keys.push_back(RequestKey(asked->keys.back()));
  asked->keys.back().db = static_cast<uint8_t>(to);
}

void RingGate::add_command(const Client& client, const CommandSpec& spec, Args args,
                           std::string_view bytes, Asked* asked) {
  const bool runs_script = (spec.flags & kRunsScript) != 0;
  if (runs_script) asked->facts.user = Acl::describe_for(client);
  if (bytes.starts_with('*') && !runs_script) {
    asked->command += bytes;
  } else {
    append_for_others(&asked->command, args);
  }
}

RingGate::Take RingGate::take_alone(Client& client, const CommandSpec& spec, Args args,
                                    std::string_view bytes, std::span<const Token> tokens,
                                    Asked asked) {
  asked.facts = facts_of(client);
  asked.only_reads = only_reads(spec);
  add_command(client, spec, args, bytes, &asked);
  if ((spec.flags & kBlocking) != 0) return take_blocking(client, spec, args, std::move(asked));
  Place place = add_place(client, asked.write, tokens);
  begin(client.id, place, std::move(asked), {});
  return Take::kTaken;
}

void RingGate::scatter(Client& client, const CommandSpec& spec, Args args,
                       const std::vector<int>& indexes, std::span<const Token> tokens,
                       const Plan& plan, Level level, bool write) {
  const Merging merging = spec.name == "MGET"   ? Merging::kArray
                          : spec.name == "MSET" ? Merging::kAllOk
                                                : Merging::kSum;
  Place place = add_place(client, write, tokens);
  std::vector<Asked> parts(plan.groups.size());
  for (size_t i = 0; i < parts.size(); ++i) {
    Asked& asked = parts[i];
    std::vector<std::string_view> part = {args[0]};
    for (uint32_t key : plan.groups[i]) {
      auto at = static_cast<size_t>(indexes[key]);
      for (size_t j = 0; j < static_cast<size_t>(spec.keys.step); ++j) {
        if (at + j < args.size()) part.push_back(args[at + j]);
      }
      asked.keys.push_back({static_cast<uint8_t>(client.db), std::string(args[at]), tokens[key]});
    }
    append_request(&asked.command, part);
    asked.facts = facts_of(client);
    asked.level = level;
    asked.write = write;
    asked.only_reads = only_reads(spec);
  }
  ask_all(client.id, place, std::move(parts),
          [this, merging, groups = plan.groups, place, id = client.id](const auto& replies) {
            settle(id, place, merged(merging, groups, replies));
          });
}

int64_t RingGate::pending_bytes() const {
  return thread_.pending_reply_bytes() +
         static_cast<int64_t>(lane_.coordinator().unanswered_bytes());
}

Plan RingGate::plan_of(std::span<const Token> tokens, bool write, bool may_split,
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

bool RingGate::has_near_owner(std::span<const Token> tokens) const {
  const Topology& topology = node_.topology();
  const RackNumber rack = topology.node(node_.self()).rack_number;
  const NodeIndex owner = topology.owner(rack, tokens.front());
  return std::all_of(tokens.begin(), tokens.end(),
                     [&](Token token) { return topology.owner(rack, token) == owner; });
}

bool RingGate::is_for_lane(const Client& client, bool write, Token token) const {
  return needs_quorum(client, write) ||
         (rack_.size() > 1 && !node_.topology().owns(node_.self(), token));
}

bool RingGate::serves_reads() const {
  return may_ask(node_.self(), /*write=*/false);
}

bool RingGate::is_full() const {
  return pending_bytes() > node_.context().config.ring.pending_bytes_max.load();
}

// Two comparisons may end in any order, and safe reads must not go back in time.
bool RingGate::is_exclusive(const Client& client, bool write) const {
  return write || is_safe(level_of(client, false));
}

RingGate::Place RingGate::add_place(Client& client, bool write, std::span<const Token> tokens) {
  Place place = thread_.make_place();
  place->silent = client.reply_mode != ReplyMode::kOn;
  if (client.reply_mode == ReplyMode::kSkipThis) client.reply_mode = ReplyMode::kOn;
  client.pending.add(place, is_exclusive(client, write), tokens);
  return place;
}

uint64_t RingGate::begin(uint64_t client, const Place& place, Asked asked, Then then) {
  const uint64_t id = waiting_.add();
  Waiting& waiting = *waiting_.find(id);
  waiting.owed.push_back({client, place, asked.only_reads});
  waiting.then = std::move(then);
  send(id, std::move(asked));
  return id;
}

void RingGate::send(uint64_t id, Asked asked) {
  Now now = ring_now();
  Waiting& waiting = *waiting_.find(id);
  waiting.since_us = asked.has_deadline && asked.waits_us == 0 ? now.mono_us : kNever;
  waiting.level = asked.level;
  waiting.write = asked.write;
  waiting.is_pop = asked.is_withdrawable;
  // Other racks would send the state of a key as often as it is named.
  if (asked.keys.size() > 1 && lane_.coordinator().is_quorum(asked.level)) name_once(&asked.keys);
  Request request;
  request.id = id;
  request.write = asked.write;
  request.repeatable = !asked.write || asked.is_repeatable;
  request.is_withdrawable = asked.is_withdrawable;
  request.is_inquiry = asked.is_inquiry;
  request.level = asked.level;
  request.only_node = asked.facts.only_node;
  request.deadline_us = kNever;
  if (asked.has_deadline) {
    request.deadline_us =
        now.mono_us + asked.waits_us + node_.context().config.ring.timeout_ms.load() * kMicrosPerMs;
  }
  request.keys = std::move(asked.keys);
  request.context = encode(asked.facts);
  request.command = std::move(asked.command);
  lane_.begin(now, std::move(request));
}

void RingGate::answer(Outbox::Answer& answer, int64_t now_us) {
  Waiting* waiting = waiting_.find(answer.request);
  if (waiting == nullptr) return;
  if (waiting->since_us != kNever) {
    const auto waited_us = static_cast<uint64_t>(now_us - waiting->since_us);
    request_times_.add(waiting->write, waiting->level, waited_us, waiting->owed.size());
  }
  if (answer.writer != kNoNode) note_writer(*waiting, answer);
  const Owed& first = waiting->owed.front();
  if (waiting->then) {
    waiting->then(first.reply_for(std::move(answer.bytes)));
  } else if (waiting->owed.size() > 1) {
    divide(waiting->owed, answer);
  } else {
    settle(first.client, first.place, first.reply_for(std::move(answer.bytes)));
  }
  waiting_.erase(answer.request);
}

void RingGate::settle(uint64_t client, const Place& place, std::string bytes, bool is_counted) {
  if (!is_counted && bytes.starts_with('-')) {
    count_error(std::string_view(bytes).substr(1, bytes.find("\r\n") - 1));
  }
  place->settle(std::move(bytes));
  if (answered_.empty() || answered_.back() != client) answered_.push_back(client);
}

void RingGate::flush_answered() {
  std::vector<uint64_t> clients = std::exchange(answered_, {});
  std::sort(clients.begin(), clients.end());
  clients.erase(std::unique(clients.begin(), clients.end()), clients.end());
  for (uint64_t id : clients) thread_.hand_over_pending(id);
}

}  // namespace dyno
