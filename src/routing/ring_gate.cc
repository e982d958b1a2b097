// SPDX-License-Identifier: Apache-2.0
#include "src/routing/ring_gate.h"

#include <memory>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/permissions.h"
#include "engine/replica/replica.h"
#include "engine/search/schema/search_module.h"
#include "engine/types/hash/commands/fieldsets.h"
#include "src/peers/members/cluster_map.h"
#include "src/peers/news/change_feeds.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/ring_compactions.h"
#include "src/routing/scatter/ring_searches.h"
#include "src/routing/transactions/cross_owner.h"
#include "src/routing/transactions/ring_snapshot.h"

namespace dyno {

RingGate::RingGate(const RingState& ring, Replica& replica, Executor& executor,
                   const Config& config, Lane& lane, ClientHome& home, NodeLocks* locks,
                   SearchHost* search)
    : ring_(ring),
      home_(home),
      executor_(executor),
      config_(config),
      specials_(executor.commands()),
      planner_(ring, lane, executor.keyspace(), config.ring.levels),
      writers_(ring, lane, replica.clock()),
      replies_(home, planner_),
      in_flight_(lane, config, replies_, writers_),
      held_(lane, config, replies_, in_flight_),
      cross_(locks == nullptr
                 ? nullptr
                 : std::make_unique<CrossOwner>(ring, lane, home, executor, config, *locks,
                                                specials_, planner_, in_flight_, search)),
      moved_(home, executor.commands(), planner_, in_flight_, cross_.get()),
      batcher_(lane, planner_, replies_, in_flight_),
      pops_(home, config, planner_, replies_, in_flight_, cross_.get()),
      scatter_gather_(home, executor, config, planner_, replies_, in_flight_),
      ordered_({home, executor.commands(), planner_, replies_, in_flight_, writers_, cross_.get()}),
      router_(planner_, replies_, in_flight_, batcher_, pops_, scatter_gather_, cross_.get(),
              &ordered_),
      transactions_(ring, executor, replica, specials_, planner_, replies_, in_flight_,
                    cross_.get()),
      waits_(ring, lane, replica.clock(), planner_, writers_, replies_, in_flight_),
      wide_(ring, executor, config, planner_, replies_, in_flight_, waits_) {
  in_flight_.set_rerouter(moved_);
  if (cross_) {
    stale_.emplace(home, executor.commands(), planner_, replies_, *cross_);
    compactions_ =
        std::make_unique<RingCompactions>(home, executor.commands(), planner_, replies_, *cross_);
    in_flight_.set_compactor(*compactions_);
    wide_.set_locks([this](uint64_t client, Args args, RoutedRequest request, auto then) {
      // The client may have gone.
      Client session(home_, -1, "ring", "ring", false);
      session.id = client;
      cross_->run_command(session, *executor_.commands().find(args), args, std::move(request),
                          std::move(then));
    });
  }
  if (search == nullptr) return;
  searches_ = std::make_unique<RingSearches>(RingSearches::Parts{
      *search, ring, config, home, planner_, replies_, in_flight_, waits_.alarms()});
  wide_.set_searches(*searches_);
}

RingGate::~RingGate() = default;

Take RingGate::take(Client& client, Args args, std::string_view bytes, const KeyHash* hash) {
  // The last command has had to wait, and comes again.
  if (client.led.is_on && client.led.is_speculative) client.pending.speculative.drop_last();
  client.led.is_on = false;
  client.is_routed = true;
  const bool is_for_leader = std::exchange(client.read_permit, nullptr) != nullptr &&
                             client.awaits_lock == ReadPermit::kRefused;
  if (is_closed_ || client.pending.speculative.are_stale()) [[unlikely]]
    return park(client);
  const CommandSpec* spec = executor_.commands().find(args);
  if (spec == nullptr || !client.authenticated) return Take::kHere;
  // An EXEC that is refused ends the transaction, too.
  const auto refuse_here = [&] {
    if (specials_.of(*spec) == Special::kExec) client.forget_remote_watches();
    return Take::kHere;
  };
  if (!spec->has_arity(args)) return refuse_here();
  if (is_limited(client) && !spec->is_container()) {
    if (client.in_multi || specials_.of(*spec) == Special::kExec) {
      if (!client.permissions->allows(*spec, args, client.next_db())) return refuse_here();
    } else if (const std::string refusal =
                   permission_error(client, *spec, args, Permissions::When::kComes);
               !refusal.empty()) {
      // The executor would check again, and run here what the user may do by then.
      executor_.observer()->on_rejected(*spec);
      client.catch_up.reset();
      const Take taken = replies_.refuse(client, refusal);
      client.pending.last().is_reported = true;
      return taken;
    }
  }
  const bool is_refused = client.is_restricted() && (spec->flags & kWhileSubscribed) == 0;
  if (is_refused) return refuse_here();
  Special special = specials_.of(*spec);
  const bool runs_script = (spec->flags & kRunsScript) != 0;
  if (runs_script) {
    spec = &executor_.commands().narrowest(*spec, args);
    client.script_reach = planner_.script_reach(client, (spec->flags & kWrite) != 0);
  }
  if (!client.has_unlogged_writes && ((spec->flags & kWrite) != 0 || special == Special::kExec)) {
    client.has_unlogged_writes = !planner_.rule_of(client, /*write=*/true).has_leader();
  }
  if (!client.pending.empty() && in_flight_.is_full()) return park(client);
  if (client.in_multi && (spec->flags & kControlsMulti) == 0) {
    client.queues_for_ring = true;
    return Take::kHere;
  }
  if (catalog_ && catalog_->may_stop(client, *spec)) [[unlikely]] {
    const Take taken = catalog_->take(client, *spec, args, spec->group != search::kSearchGroup);
    if (taken == Take::kTaken && special == Special::kExec) transactions_.leave_multi(client);
    if (taken != Take::kHere) return taken;
  }
  // The owner of the key could not tell a client's from the steps of a transaction.
  if ((spec->flags & kNoMulti) != 0 && (spec->name == "TS._ASK" || spec->name == "TS._TELL")) {
    const std::string name(spec->name);
    return replies_.refuse(client, "ERR " + name + " is only for the nodes of a ring");
  }
  // This node decides which databases its clients have, and not every other may know them all.
  if (may_change_db(*spec) && !executor_.refuse_databases(*spec, args).empty())
    return refuse_here();
  indexes_.clear();
  if (!CommandTable::key_indexes(*spec, args, &indexes_)) return refuse_here();
  if (config_.ring.redirects() && !client.in_multi && !client.is_transfer) [[unlikely]] {
    const std::string moved = redirection(client, *spec, args, indexes_);
    if (!moved.empty()) return replies_.refuse(client, moved);
  }
  if (special == Special::kElementScan && wide_.scanning_node(client, args) == kNoNode) {
    special = Special::kNone;
  }
  const KeyedCommand command{*spec, args, indexes_, bytes, hash, is_for_leader};
  if (client.fieldsets != nullptr && spec->name == "HIMPORT|SET") [[unlikely]] {
    std::vector<std::string_view> words(args.begin(), args.end());
    words[3] = client.fieldsets->resolve(args[3]);
    std::string request;
    append_request(&request, words);
    return router_.take(client, {*spec, words, indexes_, request, hash, is_for_leader});
  }
  if (special == Special::kNone && !indexes_.empty()) return router_.take(client, command);
  const bool may_follow_held = special == Special::kExec || spec->name == "MULTI";
  if (may_follow_held ? client.pending.has_requests() : !client.pending.empty())
    return park(client);
  if (searches_ != nullptr && spec->group == search::kSearchGroup) {
    return take_search(client, *spec, args);
  }
  if (special != Special::kNone) return take_special(client, special, command);
  return runs_script ? router_.take_keyless_script(client, command) : Take::kHere;
}

// A change takes its turn only after its search, which may delete documents for a long time.
Take RingGate::take_search(Client& client, const CommandSpec& spec, Args args) {
  Take taken = searches_->take(client, spec, args);
  if (taken != Take::kHere || !catalog_ || !catalog_->is_change(client, spec, args)) return taken;
  taken = catalog_->take(client, spec, args, /*takes_turn=*/true);
  if (taken == Take::kParked && client.gathered != nullptr) {
    client.gathered->places = client.pending.added();
    client.gathered->is_offered = false;
  }
  return taken;
}

Take RingGate::take_special(Client& client, Special special, const KeyedCommand& command) {
  const Args args = command.args;
  switch (special) {
    case Special::kExec:
      return transactions_.take_exec(client, args);
    case Special::kWatch:
      return client.in_multi ? Take::kHere : transactions_.take_watch(client, args);
    case Special::kForgetsWatches:
      if (client.in_multi || command.spec.name != "DISCARD") client.forget_remote_watches();
      return Take::kHere;
    case Special::kSort:
      return router_.take_sort(client, command);
    case Special::kElementScan:
      return wide_.take_element_scan(client, args);
    case Special::kClusterScan:
      return wide_.take_cluster_scan(client, args);
    case Special::kHotKeys:
      return wide_.take_hot_keys(client, command.spec, args);
    case Special::kWait:
      return waits_.take_wait(client, args);
    case Special::kWaitForDisks:
      if (config_.storage.mode != StorageMode::kDurable) return Take::kHere;
      return waits_.take_wait_for_disks(client, args);
    case Special::kChannels:
    case Special::kSubscribers:
      return wide_.take_pubsub(client, special, args);
    case Special::kClients:
      return wide_.take_clients(client, command.spec, args);
    case Special::kLevels:
      return wide_.take_levels(client, args);
    case Special::kInfo:
      return wide_.take_info(client, args);
    case Special::kFeed:
      return wide_.take_feed(client, args);
    case Special::kSnapshot:
      if (cross_ == nullptr) return Take::kHere;
      return take_ring_snapshot({ring_, planner_, replies_, in_flight_, waits_, cross_->timers()},
                                client, args);
    case Special::kSwap:
      return replies_.refuse(client, "ERR SWAPDB is not possible on a ring");
    default: {
      const Take taken = wide_.take_wide(client, special, args);
      // A KEYS that has waited here begins anew elsewhere.
      if (taken == Take::kTaken) client.attempts = {};
      return taken;
    }
  }
}

std::string RingGate::redirection(const Client& client, const CommandSpec& spec, Args args,
                                  std::span<const int> indexes) {
  if (indexes.empty()) return {};
  if (cluster_map_ == nullptr) cluster_map_ = ring_.cluster_map();
  const ClusterMap* map = cluster_map_.get();
  const Keyspace& keyspace = executor_.keyspace();
  auto slot_at = [&](int index) { return keyspace.hash(args[static_cast<size_t>(index)]).slot(); };
  const SlotIndex slot = slot_at(indexes.front());
  const ClusterMap::Node* shown = map == nullptr ? nullptr : map->node_of(slot);
  if (shown == nullptr || shown->is_self) return {};
  if (!std::ranges::all_of(indexes, [&](int index) { return slot_at(index) == slot; })) return {};
  if (client.facts.reads_at_replicas && !spec.writes(args) && !keyspace.is_hidden(slot)) return {};
  const uint16_t port = shown->clients.port_for(client.tls != nullptr);
  if (port == 0 || monotonic_us() - map->since_us < ClusterMap::kSettleUs) return {};
  return "MOVED " + std::to_string(slot) + " " + shown->clients.host + ":" + std::to_string(port);
}

void RingGate::compact_for(Client& client) {
  compactions_ ? compactions_->compact_for(client) : client.due_compactions.clear();
}

void RingGate::take_waiter(Client& client, const Waiter& waiter) {
  const std::vector<std::string> words = BlockingPops::rest_of(waiter);
  const std::vector<std::string_view> args(words.begin(), words.end());
  if (take(client, args, {}, nullptr) == Take::kTaken) return;
  (void)replies_.refuse(client, "TRYAGAIN this node no longer runs the command that has waited");
}

void RingGate::look_at_waits() {
  cluster_map_.reset();
  if (next_look_us() == kNever) return;
  const int64_t now_us = monotonic_us();
  pops_.alarms().call_due(now_us);
  waits_.alarms().call_due(now_us);
  if (cross_) cross_->timers().look(now_us);
}

int64_t RingGate::next_look_us() const {
  if (ordered_.has_ready()) return 0;
  return std::min({pops_.alarms().next_us(), waits_.alarms().next_us(), held_.next_deadline_us(),
                   cross_ ? cross_->timers().next_look_us() : kNever});
}

void RingGate::await_workers() {
  cross_->await_workers();
}

uint64_t RingGate::lock_epoch() const {
  return cross_->lock_epoch();
}

bool RingGate::is_closed() const {
  return is_closed_ && held_.empty() && ordered_.empty() && (!cross_ || cross_->is_idle());
}

void RingGate::close() {
  if (!std::exchange(is_closed_, true)) pops_.close();
}

bool RingGate::has_enough_replicas(const CommandSpec& spec, Args args) {
  indexes_.clear();
  if (!CommandTable::key_indexes(spec, args, &indexes_)) return true;
  std::vector<Token> tokens;
  for (const int at : indexes_) tokens.push_back(planner_.token_of(args[static_cast<size_t>(at)]));
  const int64_t lag_us = config_.ring.min_replicas_lag_s * 1000 * kMicrosPerMs;
  return std::cmp_greater(planner_.copies_in_touch(tokens, lag_us),
                          config_.ring.min_replicas.load());
}

bool RingGate::is_followed(const Client& client, std::string_view key, ChangeFeeds& feeds) const {
  const Token token = planner_.token_of(key);
  const auto follows = [&](Level level) {
    const NodeIndex reader = planner_.reader_of(token, level);
    return feeds.follows(planner_.rule(level).place, reader);
  };
  const Level level = planner_.level_of(client, /*write=*/false);
  // A feed leaves out what this node is going to merge anyway, which it may not do in time.
  if (planner_.topology().owns(ring_.self(), token) && !planner_.may_ask(ring_.self(), false)) {
    return false;
  }
  // In a transaction, after WATCH or under locks, a read may go where writes run.
  return follows(level) && follows(planner_.level_of(client, /*write=*/true)) &&
         (!client.used_streams.has_all({&token, 1}) ||
          follows(planner_.level_for_streams(client, level)));
}

}  // namespace dyno
