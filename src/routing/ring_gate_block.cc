// SPDX-License-Identifier: Apache-2.0
//
// Blocking commands of a ring's clients. They wait for one slice of their timeout at a time, so
// that they follow the keys to another node. When a client goes or is unblocked, its slice is
// withdrawn. A slice that finds too few nodes has taken nothing, and is repeated for ring.timeout:
// a short stall must not fail all idle workers, but those of a node that is cut off must learn it.
//
// As a rule a command waits where it would run, and takes there what arrives. At a quorum level
// only a key's origin may do that: clients that waited at two replicas would both get the same
// element, and one that waited in an origin's place would keep it from writing. So a command whose
// keys have several origins tries each source in turn without waiting. In between it waits at a
// replica of all sources with RING AWAIT, which takes nothing. A command may still wait at another
// node than the origin, just after a failure: there it takes nothing that the origin has sent, but
// ends its slice (Waiter::takes_only_local).
#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/blocking.h"
#include "engine/execution/permissions.h"
#include "protocol/number.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_node.h"
#include "src/routing/ring_gate.h"

namespace dyno {
namespace {

constexpr double kSliceS = 1.0;
constexpr double kEndlessS = 1e9;
constexpr int64_t kRefusedPauseUs = 100 * kMicrosPerMs;

// BLMPOP and BZMPOP: timeout numkeys key... options. The others end with their timeout.
bool counts_keys(const CommandSpec& spec) {
  return spec.name.ends_with("MPOP");
}

// Its second key is a destination.
bool is_move(const CommandSpec& spec) {
  return spec.name == "BLMOVE" || spec.name == "BRPOPLPUSH";
}

size_t timeout_index(const CommandSpec& spec, size_t arg_count) {
  return counts_keys(spec) ? 1 : arg_count - 1;
}

// What a blocking pop answers, if its kin that does not block has taken something from the key.
std::string blocking_reply(const CommandSpec& spec, std::string_view key, std::string reply) {
  if (counts_keys(spec) || is_move(spec) || is_error_reply(reply)) return reply;
  constexpr std::string_view kPair = "*2\r\n";
  const std::string name = "$" + std::to_string(key.size()) + "\r\n" + std::string(key) + "\r\n";
  if (!reply.starts_with(kPair)) return std::string(kPair) + name + reply;
  return "*3\r\n" + name + reply.substr(kPair.size());
}

}  // namespace

struct RingGate::Blocking {
  [[nodiscard]] std::vector<std::string_view> words() const { return {args.begin(), args.end()}; }
  [[nodiscard]] std::span<const RequestKey> sources() const {
    return std::span(asked.keys).first(is_move(*spec) ? 1 : asked.keys.size());
  }
  // The command's kin that does not block, on one source.
  [[nodiscard]] Asked attempt(const RequestKey& source) const {
    Asked one{.keys = {source}, .facts = asked.facts, .level = asked.level, .write = true};
    std::vector<std::string_view> parts = {spec->name.substr(1), source.name};
    if (counts_keys(*spec)) {
      const auto options = args.begin() + static_cast<ptrdiff_t>(3 + asked.keys.size());
      parts.insert(parts.begin() + 1, "1");
      parts.insert(parts.end(), options, args.end());
    } else if (is_move(*spec)) {
      one.keys = asked.keys;
      parts.insert(parts.end(), args.begin() + 2, args.end() - 1);
    }
    append_request(&one.command, parts);
    return one;
  }
  [[nodiscard]] std::string next_slice() const {
    const double left_s =
        end_us == kNever ? kSliceS : static_cast<double>(end_us - monotonic_us()) / 1e6;
    return std::to_string(std::clamp(left_s, 0.001, kSliceS));
  }

  uint64_t client = 0;
  Place place;
  const CommandSpec* spec = nullptr;
  std::vector<std::string> args;
  Asked asked;  // Without a command.
  int64_t end_us = kNever;
  int64_t began_us = monotonic_us();
  int64_t refused_us = kNever;  // Since then the ring has refused all its slices.
};

RingGate::Take RingGate::take_blocking(Client& client, const CommandSpec& spec, Args args,
                                       Asked asked) {
  const auto timeout_s = parse_double(args[timeout_index(spec, args.size())]);
  Place place = add_place(client, asked.write, {});
  // The rest of the client's pipeline waits, as on a node without a ring.
  (void)park(client, 0);
  client.waits_on_ring = true;
  const bool is_time = timeout_s && *timeout_s >= 0 && *timeout_s <= kTimeoutSecondsMax;
  if (!is_time) {
    // The owner knows the right error.
    begin(client.id, place, std::move(asked), {});
    return Take::kTaken;
  }
  int64_t end_us = kNever;
  if (*timeout_s > 0 && *timeout_s < kEndlessS) {
    end_us = monotonic_us() + static_cast<int64_t>(*timeout_s * 1e6);
  }
  thread_.begin_ring_pop(client);
  // A client that has sent all gets only what is there.
  if (client.has_sent_all) end_us = 0;
  asked.command.clear();
  Blocking blocking{client.id, place, &spec, {args.begin(), args.end()}, std::move(asked), end_us};
  begin_slice(client, std::make_shared<Blocking>(std::move(blocking)));
  return Take::kTaken;
}

void RingGate::begin_slice(const Client& client, const Blocked& blocked) {
  const bool is_write = (blocked->spec->flags & kWrite) != 0;
  if (is_write) blocked->asked.level = level_of(client, true);
  if (is_write && waits_apart(*blocked)) {
    return try_sources(blocked, 0, blocked->sources().size());
  }
  wait_at_owner(blocked);
}

void RingGate::wait_again(const Blocked& blocked) {
  if (waits_on(*blocked)) begin_slice(*thread_.find_client(blocked->client), blocked);
}

bool RingGate::sits_out(const Blocked& blocked, std::string_view reply) {
  if (!reply.starts_with("-NOREPLICAS ") && !reply.starts_with("-CLUSTERDOWN ")) return false;
  const int64_t now_us = monotonic_us();
  const int64_t patience_us = node_.context().config.ring.timeout_ms.load() * kMicrosPerMs;
  const int64_t again_us = now_us + kRefusedPauseUs;
  blocked->refused_us = std::min(blocked->refused_us, now_us);
  if (again_us >= std::min(blocked->end_us, blocked->refused_us + patience_us)) return false;
  alarms_.set(again_us, [this, blocked, refusal = std::string(reply)] {
    // A null would claim that there was nothing to take.
    if (monotonic_us() >= blocked->end_us) return settle(blocked->client, blocked->place, refusal);
    wait_again(blocked);
  });
  return true;
}

bool RingGate::may_wait_here(const Client& client) const {
  const Waiter& waiter = *client.waiter;
  // WAITAOF waits for no key, and RING AWAIT takes nothing.
  if (waiter.keys.empty() || (waiter.spec->flags & kWrite) == 0) return true;
  const Token token = node_.context().keyspace.hash(waiter.keys.front()).token;
  return lane_.plan({&token, 1}, true, false, level_of(client, true)).kind == Plan::Kind::kLocal;
}

void RingGate::take_waiter(Client& client, const Waiter& waiter) {
  std::vector<std::string_view> args = waiter.args;
  const int64_t left_ms = std::max<int64_t>(waiter.deadline_ms - unix_time_ms(), 1);
  const std::string left_s = std::to_string(static_cast<double>(left_ms) / 1000);
  if (waiter.deadline_ms != 0) args[timeout_index(*waiter.spec, args.size())] = left_s;
  if (take(client, args, {}, nullptr) == Take::kTaken) return;
  (void)refuse(client, "TRYAGAIN this node no longer runs the command that has waited");
}

bool RingGate::waits_apart(const Blocking& blocking) const {
  const Coordinator& coordinator = lane_.coordinator();
  const Asked& asked = blocking.asked;
  if (!coordinator.is_quorum(asked.level)) return false;
  // The push that serves it would write a token that it has neither reserved nor shown to the other
  // lanes (ring/coordinator/write_board.h).
  if (is_move(*blocking.spec)) return asked.keys.front().token != asked.keys.back().token;
  const NodeIndex first = coordinator.origin(asked.keys.front().token);
  return std::ranges::any_of(
      asked.keys, [&](const RequestKey& key) { return coordinator.origin(key.token) != first; });
}

void RingGate::wait_at_owner(const Blocked& blocked) {
  std::vector<std::string_view> words = blocked->words();
  const std::string slice = blocked->next_slice();
  words[timeout_index(*blocked->spec, words.size())] = slice;
  Asked asked = blocked->asked;
  asked.waits_us = static_cast<int64_t>(kSliceS * 1e6);
  append_request(&asked.command, words);
  begin_taking(blocked, std::move(asked), [this, blocked](std::string reply) {
    if (!is_null_reply(reply)) return settle(blocked->client, blocked->place, std::move(reply));
    blocked->refused_us = kNever;
    wait_again(blocked);
  });
}

void RingGate::begin_taking(const Blocked& blocked, Asked asked, Then then) {
  asked.is_withdrawable = true;
  Then unless_refused = [this, blocked, then = std::move(then)](std::string reply) {
    taking_.erase(blocked->client);
    if (reply == Coordinator::kWithdrawnReply) return wait_again(blocked);
    if (!sits_out(blocked, reply)) then(std::move(reply));
  };
  taking_[blocked->client] =
      begin(blocked->client, blocked->place, std::move(asked), std::move(unless_refused));
}

void RingGate::end_waiting(const Client& client) {
  const auto found = taking_.find(client.id);
  if (found != taking_.end()) lane_.withdraw(found->second);
}

void RingGate::close() {
  if (std::exchange(is_closed_, true)) return;
  for (const auto& [client, request] : taking_) lane_.withdraw(request);
}

void RingGate::try_sources(const Blocked& blocked, size_t first, size_t end) {
  if (first == end) return wait_for_source(blocked);
  Then then = [this, blocked, first, end](std::string reply) {
    if (!is_empty_pop(reply)) {
      reply = blocking_reply(*blocked->spec, blocked->sources()[first].name, std::move(reply));
      return settle(blocked->client, blocked->place, std::move(reply));
    }
    // A client that has only finished sending gets what any source has.
    const Client* client = thread_.find_client(blocked->client);
    const bool is_late = monotonic_us() - blocked->began_us > kLastPopsUs;
    const bool goes_on =
        first + 1 < end && client != nullptr && !(is_late && (client->has_sent_all || is_closed_));
    if (goes_on || waits_on(*blocked)) try_sources(blocked, first + 1, end);
  };
  begin_taking(blocked, blocked->attempt(blocked->sources()[first]), std::move(then));
}

void RingGate::wait_for_source(const Blocked& blocked) {
  const bool is_list = blocked->spec->group == CommandGroup::kList;
  std::vector<std::string_view> words = {"RING", "AWAIT", is_list ? "LIST" : "ZSET"};
  Asked asked{.facts = blocked->asked.facts, .has_deadline = false};
  for (const RequestKey& source : blocked->sources()) {
    words.push_back(source.name);
    asked.keys.push_back(source);
  }
  const std::string slice = blocked->next_slice();
  words.push_back(slice);
  append_request(&asked.command, words);
  // An element wakes one client only, which must not be one that has gone.
  begin_taking(blocked, std::move(asked), [this, blocked](std::string reply) {
    if (is_error_reply(reply)) return settle(blocked->client, blocked->place, std::move(reply));
    blocked->refused_us = kNever;
    if (!waits_on(*blocked)) return;
    const std::span<const RequestKey> sources = blocked->sources();
    for (size_t i = 0; i < sources.size(); ++i) {
      if (sources[i].name == bulk_of_reply(reply)) return try_sources(blocked, i, i + 1);
    }
    // The replica may be behind, or have had an element already.
    begin_slice(*thread_.find_client(blocked->client), blocked);
  });
}

bool RingGate::waits_on(const Blocking& blocking) {
  Client* client = thread_.find_client(blocking.client);
  if (client != nullptr && (client->has_sent_all || is_closed_)) {
    // As in Redis, it ends without a reply, and the rest of its pipeline does not run.
    client->close_after_reply = true;
    settle(blocking.client, blocking.place, {});
    return false;
  }
  if (client != nullptr && client->unblocking == Unblocking::kError) {
    settle(blocking.client, blocking.place, "-" + std::string(kUnblocked) + "\r\n");
    return false;
  }
  if (client == nullptr || client->unblocking || monotonic_us() >= blocking.end_us) {
    settle(blocking.client, blocking.place,
           blocking.asked.facts.protocol == 3 ? "_\r\n" : "*-1\r\n");
    return false;
  }
  // The owner does not know the user, whose rules may have changed.
  const std::string refusal =
      permission_error(*client, *blocking.spec, blocking.words(), Permissions::When::kComes);
  if (!refusal.empty()) settle(blocking.client, blocking.place, "-" + refusal + "\r\n");
  return refusal.empty();
}

}  // namespace dyno
