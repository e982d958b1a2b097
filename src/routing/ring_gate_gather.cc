// SPDX-License-Identifier: Apache-2.0
//
// Commands such as SUNION that need several keys at one place, when no node owns all of them:
// copies of the values are fetched, and the command runs on those. Its result is sent to the owner
// of the destination as a whole. Each value is read at the client's level, but not all at the same
// moment; for a write at the stronger of its two levels, so that a quorum write misses no other.
// The command runs on a side thread: making and freeing large copies takes seconds, and other nodes
// would take a silent one for dead.
//
// Excluded are commands that change a value that they read, and commands whose destination is one
// of their sources: concurrent writes would be lost.
#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "src/peers/request_text.h"
#include "src/peers/ring_node.h"
#include "src/routing/copied_keys.h"
#include "src/routing/ring_gate.h"

namespace dyno {
namespace {

// Which of its keys a command replaces.
enum class Destination : uint8_t { kNone, kFirst, kLast };

struct Gathered {
  std::string_view name;
  Destination destination;
};
constexpr Gathered kGathered[] = {
    {"SINTER", Destination::kNone},       {"SINTERCARD", Destination::kNone},
    {"SUNION", Destination::kNone},       {"SDIFF", Destination::kNone},
    {"ZINTER", Destination::kNone},       {"ZINTERCARD", Destination::kNone},
    {"ZUNION", Destination::kNone},       {"ZDIFF", Destination::kNone},
    {"PFCOUNT", Destination::kNone},      {"LCS", Destination::kNone},
    {"SINTERSTORE", Destination::kFirst}, {"SUNIONSTORE", Destination::kFirst},
    {"SDIFFSTORE", Destination::kFirst},  {"ZINTERSTORE", Destination::kFirst},
    {"ZUNIONSTORE", Destination::kFirst}, {"ZDIFFSTORE", Destination::kFirst},
    {"ZRANGESTORE", Destination::kFirst}, {"GEOSEARCHSTORE", Destination::kFirst},
    {"BITOP", Destination::kFirst},       {"SORT", Destination::kLast},
    {"GEORADIUS", Destination::kLast},    {"GEORADIUSBYMEMBER", Destination::kLast},
};

const Gathered* find_gathered(const CommandSpec& spec) {
  const auto* found = std::find_if(std::begin(kGathered), std::end(kGathered),
                                   [&](const Gathered& each) { return each.name == spec.name; });
  return found == std::end(kGathered) ? nullptr : found;
}

constexpr std::string_view kTooLarge =
    "-ERR no node owns all keys, and copies of them take more than ring.pending_limit: "
    "give them a common hash tag\r\n";
// The size of copies is known only when they arrive. So with this many commands of a thread on
// their way, pipelines wait.
constexpr size_t kGatheringsMax = 16;

}  // namespace

// A command while its values arrive. Their bytes count like those of waiting replies.
struct RingGate::Gathering {
  explicit Gathering(int64_t& total_bytes) : total(total_bytes) {}
  ~Gathering() { total -= bytes; }
  Gathering(const Gathering&) = delete;
  Gathering& operator=(const Gathering&) = delete;

  uint64_t client = 0;
  int protocol = 2;
  Place place;
  std::vector<std::string> args;
  std::vector<std::vector<std::string>> names;  // The names of the values in each answer.
  std::vector<std::string> answers;
  std::string reply;
  size_t missing = 0;
  int64_t bytes = 0;
  int64_t& total;
  Asked store;  // The request for the destination's owner; without keys if there is no destination.
};

bool RingGate::may_gather(const CommandSpec& spec, Args args, const std::vector<int>& indexes) {
  const Gathered* gathered = find_gathered(spec);
  if (gathered == nullptr || gathered->destination == Destination::kNone)
    return gathered != nullptr;
  const int at = gathered->destination == Destination::kFirst ? indexes.front() : indexes.back();
  const std::string_view destination = args[static_cast<size_t>(at)];
  return std::none_of(indexes.begin(), indexes.end(), [&](int index) {
    return index != at && args[static_cast<size_t>(index)] == destination;
  });
}

RingGate::Take RingGate::gather(Client& client, const CommandSpec& spec, Args args,
                                std::vector<int> indexes) {
  if (gatherings_ >= kGatheringsMax && !client.pending.empty()) return park(client, 0);
  auto work = std::make_shared<Gathering>(thread_.pending_reply_bytes());
  work->client = client.id;
  work->protocol = client.protocol;
  work->args.assign(args.begin(), args.end());
  std::vector<Token> tokens;
  auto key_at = [&](int index) -> RequestKey {
    std::string name(args[static_cast<size_t>(index)]);
    const Token token = node_.context().keyspace.hash(name).token;
    return {static_cast<uint8_t>(client.db), std::move(name), token};
  };
  const Destination destination = find_gathered(spec)->destination;
  if (destination != Destination::kNone) {
    const auto at = destination == Destination::kFirst ? indexes.begin() : indexes.end() - 1;
    work->store.keys.push_back(key_at(*at));
    work->store.facts = facts_of(client);
    work->store.level = level_of(client, true);
    work->store.write = true;
    indexes.erase(at);
  }
  std::vector<RequestKey> sources;
  std::set<std::string_view> names;
  for (int index : indexes) {
    if (!names.insert(args[static_cast<size_t>(index)]).second) continue;
    sources.push_back(key_at(index));
    tokens.push_back(sources.back().token);
  }
  const Route route = route_of_read(client, tokens);
  const Level level = std::max(route.level, work->store.level);
  // Without a quorum, only the nodes that ran the client's writes are sure to have them.
  const bool follows_writes = work->store.write && !lane_.coordinator().is_quorum(level);
  const bool as_write = route.write || follows_writes;
  Plan plan = lane_.plan(tokens, as_write, true, level);
  if (is_too_much_to_compare(plan, tokens.size(), level)) return refuse(client, kTooManyKeys);
  if (plan.kind != Plan::Kind::kScatter) {
    plan.groups.assign(1, std::vector<uint32_t>(sources.size()));
    for (uint32_t i = 0; i < sources.size(); ++i) plan.groups.front()[i] = i;
  }
  if (!work->store.keys.empty()) tokens.push_back(work->store.keys.front().token);
  work->place = add_place(client, work->store.write || as_write, tokens);
  if (plan.kind == Plan::Kind::kRefuse) {
    settle(client.id, work->place, std::move(plan.refusal));
    return Take::kTaken;
  }
  // The rest of the client's pipeline may use the destination.
  if (work->store.write) (void)park(client, 0);
  ++gatherings_;
  work->missing = plan.groups.size();
  work->answers.resize(plan.groups.size());
  work->names.resize(plan.groups.size());
  for (size_t i = 0; i < plan.groups.size(); ++i) {
    Asked asked;
    for (uint32_t source : plan.groups[i]) {
      append_request(&asked.command, {"DUMP", sources[source].name});
      work->names[i].push_back(sources[source].name);
      asked.keys.push_back(std::move(sources[source]));
    }
    asked.facts = facts_of(client);
    asked.level = level;
    asked.write = as_write;
    asked.only_reads = true;
    asked.is_repeatable = follows_writes;
    begin(client.id, work->place, std::move(asked),
          [this, work, i](std::string answer) { add_gathered(work, i, std::move(answer)); });
  }
  return Take::kTaken;
}

void RingGate::add_gathered(const std::shared_ptr<Gathering>& work, size_t index,
                            std::string answer) {
  const auto bytes = static_cast<int64_t>(answer.size());
  work->bytes += bytes;
  work->total += bytes;
  if (is_full()) {
    const int64_t most = node_.context().config.ring.pending_bytes_max.load();
    answer = std::string(work->bytes > most ? kTooLarge : Coordinator::kFullReply);
  }
  work->answers[index] = std::move(answer);
  if (--work->missing > 0) return;
  // The work comes back, since only this thread may end it.
  side_.post([this, work = work]() mutable {
    run_gathered(*work);
    thread_.post([this, done = std::move(work)] { end_gathering(done); });
  });
}

void RingGate::run_gathered(Gathering& work) {
  const RingContext& context = node_.context();
  if (!copies_) {
    copies_ =
        std::make_unique<CopiedKeys>(context.executor.commands(), context.keyspace.hash_rule());
  }
  std::string& reply = work.reply;
  for (size_t i = 0; i < work.answers.size() && reply.empty(); ++i) {
    std::string_view rest = work.answers[i];
    for (const std::string& name : work.names[i]) {
      const std::string_view value = rest.substr(0, reply_size(rest));
      rest.remove_prefix(value.size());
      const std::optional<std::string_view> payload = bulk_of_reply(value);
      if (payload) reply = copies_->add(name, *payload);
      if (is_error_reply(value)) reply = value;
      if (!reply.empty()) break;
    }
  }
  if (reply.empty()) {
    const std::vector<std::string_view> args(work.args.begin(), work.args.end());
    reply = copies_->run(args, work.protocol, context.executor.limits().bulk_bytes_max);
  }
  if (work.store.write) {
    const std::string& name = work.store.keys.front().name;
    if (const std::optional<std::string> stored = copies_->dump(name)) {
      append_request(&work.store.command, {"RESTORE", name, "0", *stored, "REPLACE"});
    } else {
      append_request(&work.store.command, {"DEL", name});
    }
  }
  copies_->clear();
}

void RingGate::end_gathering(const std::shared_ptr<Gathering>& work) {
  --gatherings_;
  if (!work->store.write || is_error_reply(work->reply)) {
    return settle(work->client, work->place, std::move(work->reply), /*is_counted=*/true);
  }
  begin(work->client, work->place, std::move(work->store), [this, work](std::string answer) {
    settle(work->client, work->place, std::move(is_error_reply(answer) ? answer : work->reply));
  });
}

}  // namespace dyno
