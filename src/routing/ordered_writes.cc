// SPDX-License-Identifier: Apache-2.0
#include "src/routing/ordered_writes.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/base/system_clock.h"
#include "ring/coordinator/error_replies.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/request_batcher.h"
#include "src/routing/requests/stream_read.h"
#include "src/routing/scatter/scatter_gather.h"
#include "src/routing/scatter/split_command.h"
#include "src/routing/transactions/cross_owner.h"

namespace dyno {
namespace {

constexpr size_t kQueuedBytesMax = size_t{16} << 10;  // Of one command.
// Up to so many runs take no longer than a transaction, and need no locks.
constexpr size_t kRunsAloneMax = 2;
// With so much, a transaction takes no further queue.
constexpr size_t kSharedKeysMax = 1024;
constexpr size_t kSharedBytesMax = size_t{1} << 20;

// A transaction that waits for a lock or a leader holds up the next one for no longer.
constexpr int64_t kStuckUs = 100 * kMicrosPerMs;
constexpr size_t kReadsMax = 32;

bool may_wake_clients(const CommandSpec& spec) {
  const bool may_add = spec.group == CommandGroup::kList ||
                       spec.group == CommandGroup::kSortedSet ||
                       spec.group == CommandGroup::kStream;
  return (may_add && (spec.flags & kDenyOom) != 0) || spec.name.starts_with("RENAME") ||
         spec.name.starts_with("RESTORE");
}

bool may_share_transaction(const RoutedRequest& a, const RoutedRequest& b) {
  return a.level == b.level && a.facts.db == b.facts.db && a.facts.protocol == b.facts.protocol &&
         a.facts.no_touch == b.facts.no_touch && a.facts.writer == b.facts.writer;
}

}  // namespace

bool OrderedWrites::may_queue(const Client& client, const CommandSpec& spec, Args args,
                              std::string_view bytes, std::span<const Token> tokens) const {
  const RoutePlanner& planner = parts_.planner;
  const Level level = planner.level_of(client, /*write=*/true);
  const bool may_split = ScatterGather::may_scatter(spec);
  // The compactions of a time series follow its own request.
  if ((spec.flags & (kRunsScript | kNoMulti | kBlocking)) != 0 || spec.name.starts_with("TS.") ||
      !(may_split || RequestBatcher::is_quick(spec)) || may_change_db(spec) ||
      lacks_last_value(spec, args) || bytes.size() > kQueuedBytesMax) {
    return false;
  }
  if (!planner.rule(level).has_leader() || client.watches()) return false;
  // A read that has to run again waits until all later requests are answered.
  if (!client.pending.speculative.empty()) return false;
  const bool keeps_level =
      planner.level_of(client, /*write=*/false) == level && !planner.rule(level).awaits_other_dcs;
  if (is_read_only(spec) && !keeps_level) return false;
  if (planner.companions(tokens, level) != 0) return true;
  return may_split && parts_.cross != nullptr && parts_.cross->is_enabled();
}

void OrderedWrites::add(Client& client, const CommandSpec& spec, Args args, std::string_view bytes,
                        std::span<const int> indexes, std::span<const Token> tokens) {
  const auto [at, is_new] = queues_.try_emplace(client.id);
  Queue& queue = at->second;
  RoutedRequest& request = queue.request;
  if (is_new) {
    request.facts = parts_.planner.facts_of(client);
    request.level = parts_.planner.level_of(client, /*write=*/true);
    if (const auto* open = client.pending.open_write()) {
      queue.before = client.pending.place_at(open->position);
    }
  }
  const size_t keys = request.keys.size();
  const size_t size = request.command.size();
  request.add_keys(spec, args, indexes, tokens, client.db);
  request.add_command(client, spec, args, bytes);
  parts_.replies.bytes() += static_cast<int64_t>(request.command.size() - size);
  queue.commands.push_back(
      {{client.id, parts_.replies.add_place(client, /*write=*/true, tokens), is_read_only(spec)},
       &spec,
       parts_.planner.companions(tokens, request.level),
       request.keys.size() - keys,
       request.command.size() - size});
}

bool OrderedWrites::is_ready(uint64_t client, const Queue& queue) const {
  if (queue.sent != 0 || (queue.before != nullptr && !queue.before->done)) return false;
  const Client* found = parts_.replies.find_client(client);
  const bool is_next = found == nullptr ||
                       queue.commands.front().owed.place->position == found->pending.handed_over();
  return is_next &&
         (transactions_ == 0 || !needs_transaction(queue) || monotonic_us() - began_us_ > kStuckUs);
}

size_t OrderedWrites::shareable(const Queue& queue, Pushes* pushes) const {
  std::span<const RequestKey> rest = queue.request.keys;
  // A push that its own client would take back goes in a run, which serves blocked clients at once.
  std::map<Token, size_t> own_pushes;
  size_t reads = 0;
  for (size_t i = 0; i < queue.commands.size(); ++i) {
    const Command& command = queue.commands[i];
    const std::span<const RequestKey> keys = rest.first(command.keys);
    rest = rest.subspan(command.keys);
    if (command.owed.only_reads) {
      if (++reads > reads_max_) return i;
      continue;
    }
    const auto may_take_back = [&](const RequestKey& key) {
      const auto pushed = pushes->find(key.token);
      if (pushed == pushes->end() || command.spec->name.find("EXPIRE") != std::string::npos)
        return false;
      return pushed->second != command.spec || command.keys > 1;
    };
    const auto taken = pushes->empty() ? keys.end() : std::ranges::find_if(keys, may_take_back);
    if (taken != keys.end()) return own_pushes.try_emplace(taken->token, i).first->second;
    if (!may_wake_clients(*command.spec)) continue;
    for (const RequestKey& key : keys) {
      (*pushes)[key.token] = command.spec;
      if (command.companions != 0) own_pushes.try_emplace(key.token, i);
    }
  }
  return queue.commands.size();
}

bool OrderedWrites::needs_transaction(const Queue& queue) const {
  if (queue.commands.front().companions == 0) return true;
  if (queue.refused != 0 || parts_.cross == nullptr || !parts_.cross->is_enabled()) return false;
  Pushes pushes;
  const size_t count = shareable(queue, &pushes);
  size_t runs = 1;
  for (size_t i = 1; i < count && runs <= kRunsAloneMax; ++i) {
    runs += queue.commands[i].companions != queue.commands[i - 1].companions ? 1 : 0;
  }
  return runs > kRunsAloneMax;
}

bool OrderedWrites::has_ready() const {
  return std::ranges::any_of(
      queues_, [this](const auto& each) { return is_ready(each.first, each.second); });
}

void OrderedWrites::begin_ready() {
  if (queues_.empty()) return;
  std::vector<uint64_t> ready;
  for (const auto& [client, queue] : queues_) {
    if (is_ready(client, queue)) ready.push_back(client);
  }
  std::rotate(ready.begin(), std::ranges::lower_bound(ready, first_client_), ready.end());
  std::map<uint64_t, size_t> shared;
  Pushes pushes;
  size_t keys = 0;
  size_t bytes = 0;
  for (const uint64_t client : ready) {
    const Queue& queue = queues_.at(client);
    const bool is_shared = needs_transaction(queue);
    if (Client* found = parts_.replies.find_client(client)) {
      found->pending.set_alternates(
          is_shared &&
          !std::ranges::all_of(queue.commands, [](auto& each) { return each.owed.only_reads; }));
    }
    if (!is_shared) {
      begin_run(client);
    } else if (queue.refused != 0) {
      begin_transaction({{client, 1}});
    } else if (shared.empty() ||
               (keys < kSharedKeysMax && bytes < kSharedBytesMax &&
                may_share_transaction(queue.request, queues_.at(shared.begin()->first).request))) {
      const size_t count = shareable(queue, &pushes);
      if (count == 0) continue;
      shared[client] = count;
      keys += queue.request.keys.size();
      bytes += queue.request.command.size();
      first_client_ = client + 1;
    }
  }
  if (!shared.empty()) begin_transaction(shared);
}

RoutedRequest OrderedWrites::take_front(uint64_t client, size_t count,
                                        std::vector<OwedReply>* owed) {
  Queue& queue = queues_.at(client);
  size_t keys = 0;
  size_t bytes = 0;
  for (Command& command : std::span(queue.commands).first(count)) {
    keys += command.keys;
    bytes += command.bytes;
    owed->push_back(std::move(command.owed));
  }
  parts_.replies.bytes() -= static_cast<int64_t>(bytes);
  if (count == queue.commands.size()) return std::move(queues_.extract(client).mapped().request);
  RoutedRequest& rest = queue.request;
  const auto keys_end = rest.keys.begin() + static_cast<ptrdiff_t>(keys);
  RoutedRequest front{.keys = {std::move_iterator(rest.keys.begin()), std::move_iterator(keys_end)},
                      .command = rest.command.substr(0, bytes),
                      .facts = rest.facts,
                      .level = rest.level};
  rest.keys.erase(rest.keys.begin(), keys_end);
  rest.command.erase(0, bytes);
  queue.commands.erase(queue.commands.begin(),
                       queue.commands.begin() + static_cast<ptrdiff_t>(count));
  queue.before = owed->back().place;
  queue.refused -= std::min(queue.refused, count);
  queue.sent = 0;
  return front;
}

void OrderedWrites::begin_run(uint64_t client) {
  const std::vector<Command>& commands = queues_.at(client).commands;
  const auto end = std::ranges::adjacent_find(commands, std::not_equal_to(), &Command::companions);
  const size_t count = std::min(static_cast<size_t>(end - commands.begin()) + 1, commands.size());
  std::vector<OwedReply> owed;
  RoutedRequest request = take_front(client, count, &owed);
  request.write = true;
  parts_.in_flight.forward_group(std::move(owed), std::move(request));
}

void OrderedWrites::begin_transaction(const std::map<uint64_t, size_t>& counts) {
  const RoutedRequest& first = queues_.at(counts.begin()->first).request;
  RoutedRequest request{.facts = first.facts, .level = first.level, .only_reads = true};
  Client session(parts_.home, -1, "ring", "ring", false);
  std::vector<uint64_t> clients;
  for (const auto& [client, count] : counts) {
    Queue& queue = queues_.at(client);
    clients.push_back(client);
    queue.sent = count;
    size_t keys = 0;
    size_t bytes = 0;
    for (const Command& command : std::span(queue.commands).first(count)) {
      keys += command.keys;
      bytes += command.bytes;
      request.only_reads &= command.owed.only_reads;
    }
    std::ranges::copy(std::span(queue.request.keys).first(keys), std::back_inserter(request.keys));
    for_each_request(std::string_view(queue.request.command).substr(0, bytes), [&](Args args) {
      QueuedCommand& queued = session.queue.emplace_back(
          QueuedCommand{parts_.commands.find(args), {args.begin(), args.end()}, {}, 0});
      queued.args.assign(queued.storage.begin(), queued.storage.end());
    });
  }
  ++transactions_;
  began_us_ = monotonic_us();
  parts_.cross->run_transaction(
      session, std::move(request),
      [this, clients](const std::string& reply) { end_transaction(clients, reply); });
}

void OrderedWrites::end_transaction(const std::vector<uint64_t>& clients,
                                    const std::string& reply) {
  static constexpr std::string_view kAborted = "-EXECABORT Transaction discarded because of: ";
  --transactions_;
  reads_max_ = reply.size() > kSharedBytesMax ? std::max<size_t>(reads_max_ / 4, 1)
                                              : std::min(reads_max_ + 1, kReadsMax);
  std::vector<std::string> replies = replies_of_exec(reply);
  const bool is_refused = replies.empty() && !reply.starts_with("-UNKNOWN");
  std::vector<NodeIndex> leaders = parts_.planner.leaders();
  std::erase_if(leaders, [this](NodeIndex node) { return !parts_.planner.may_ask(node, true); });
  auto next = replies.begin();
  for (const uint64_t client : clients) {
    Queue& queue = queues_.at(client);
    if (is_refused && queue.refused == 0) {
      queue.refused = std::exchange(queue.sent, 0);
      continue;
    }
    if (Client* found = parts_.replies.find_client(client); found != nullptr && !is_refused) {
      for (const NodeIndex leader : leaders) parts_.writers.note(*found, leader);
    }
    std::vector<OwedReply> owed;
    (void)take_front(client, queue.sent, &owed);
    for (const OwedReply& each : owed) {
      std::string own = next != replies.end()            ? std::move(*next++)
                        : reply.starts_with(kAborted)    ? "-" + reply.substr(kAborted.size())
                        : each.only_reads && !is_refused ? std::string(kNoLeaderError)
                                                         : reply;
      parts_.replies.settle(client, each.place, std::move(own));
    }
  }
}

}  // namespace dyno
