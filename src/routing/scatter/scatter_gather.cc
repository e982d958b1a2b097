// SPDX-License-Identifier: Apache-2.0
#include "src/routing/scatter/scatter_gather.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <set>
#include <utility>

#include "protocol/check.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/scatter/copied_keys.h"
#include "src/routing/scatter/split_command.h"
#include "src/stats/crossing_counts.h"

namespace dyno {
namespace {

std::atomic<uint64_t> split_count{0};

// Which of its keys a command replaces.
enum class Destination : uint8_t { kNone, kFirst, kLast };

struct Gathered {
  std::string_view name;
  Destination destination;
};
constexpr Gathered kGathered[] = {
    {"SINTER", Destination::kNone},       {"SINTERCARD", Destination::kNone},
    {"SUNION", Destination::kNone},       {"SDIFF", Destination::kNone},
    {"SUNIONCARD", Destination::kNone},   {"SDIFFCARD", Destination::kNone},
    {"ZINTER", Destination::kNone},       {"ZINTERCARD", Destination::kNone},
    {"ZUNION", Destination::kNone},       {"ZDIFF", Destination::kNone},
    {"PFCOUNT", Destination::kNone},      {"LCS", Destination::kNone},
    {"SINTERSTORE", Destination::kFirst}, {"SUNIONSTORE", Destination::kFirst},
    {"SDIFFSTORE", Destination::kFirst},  {"ZINTERSTORE", Destination::kFirst},
    {"ZUNIONSTORE", Destination::kFirst}, {"ZDIFFSTORE", Destination::kFirst},
    {"ZRANGESTORE", Destination::kFirst}, {"GEOSEARCHSTORE", Destination::kFirst},
    {"BITOP", Destination::kFirst},       {"SORT", Destination::kLast},
    {"GEORADIUS", Destination::kLast},    {"GEORADIUSBYMEMBER", Destination::kLast},
    {"BITROAROP", Destination::kFirst},
};

const Gathered* find_gathered(const CommandSpec& spec) {
  const auto* found = std::find_if(std::begin(kGathered), std::end(kGathered),
                                   [&](const Gathered& each) { return each.name == spec.name; });
  return found == std::end(kGathered) ? nullptr : found;
}

// The size of copies is known only when they arrive. So with this many commands of a thread on
// their way, pipelines wait.
constexpr size_t kGatheringsMax = 16;

}  // namespace

// A command while its values arrive. Their bytes count like those of waiting replies.
struct ScatterGather::Gathering {
  // In this order. Only the side thread touches it while it runs.
  enum class Phase : uint8_t { kFetching, kRunning, kHasRun };

  explicit Gathering(int64_t& total_bytes) : total(total_bytes) {}
  ~Gathering() { total -= bytes; }
  Gathering(const Gathering&) = delete;
  Gathering& operator=(const Gathering&) = delete;

  Phase phase = Phase::kFetching;
  uint64_t client = 0;
  int protocol = 2;
  ReplyPlace place;
  std::vector<std::string> args;
  std::vector<std::vector<std::string>> names;  // The names of the values in each answer.
  std::vector<std::string> answers;
  std::string reply;
  size_t missing = 0;
  int64_t bytes = 0;
  int64_t& total;
  std::optional<RoutedRequest> store;  // The request for the destination's owner, if there is one.
};

ScatterGather::ScatterGather(ClientHome& home, Executor& executor, const Config& config,
                             const RoutePlanner& planner, ClientReplies& replies,
                             InFlightRequests& in_flight)
    : home_(home),
      executor_(executor),
      config_(config),
      planner_(planner),
      replies_(replies),
      in_flight_(in_flight) {}

ScatterGather::~ScatterGather() = default;

uint64_t ScatterGather::split_commands() {
  return split_count.load();
}

bool ScatterGather::may_scatter(const CommandSpec& spec) {
  return spec.name == "MGET" || spec.name == "MSET" || spec.name == "DEL" ||
         spec.name == "UNLINK" || spec.name == "EXISTS" || spec.name == "TOUCH" ||
         spec.name == "JSON.MGET" || spec.name == "TS.MADD";
}

std::vector<RoutedRequest> ScatterGather::parts_of(const CommandSpec& spec, Args args,
                                                   std::span<const int> indexes,
                                                   std::span<const Token> tokens, const Plan& plan,
                                                   const RoutedRequest& blank) {
  DYNO_CHECK(plan.kind == Plan::Kind::kScatter);
  std::vector<RoutedRequest> parts(plan.groups.size(), blank);
  for (size_t i = 0; i < parts.size(); ++i) {
    for (uint32_t key : plan.groups[i]) {
      auto at = static_cast<size_t>(indexes[key]);
      parts[i].keys.push_back({blank.facts.db, std::string(args[at]), tokens[key]});
    }
    append_request(&parts[i].command, part_of_command(spec, args, indexes, plan.groups[i]));
  }
  return parts;
}

void ScatterGather::scatter(Client& client, const CommandSpec& spec, Args args,
                            std::span<const int> indexes, std::span<const Token> tokens,
                            const Plan& plan, Route route) {
  ++split_count;
  CrossingCounts::split().add(executor_.commands().index_of(spec));
  ReplyPlace place = replies_.add_place(client, route.write, tokens);
  const RoutedRequest blank{.facts = planner_.facts_of(client),
                            .level = route.level,
                            .write = route.write,
                            .only_reads = is_read_only(spec)};
  in_flight_.ask_all(
      client.id, parts_of(spec, args, indexes, tokens, plan, blank),
      [this, name = spec.name, groups = plan.groups, place, id = client.id](const auto& replies) {
        replies_.settle(id, place, reply_of_parts(name, groups, replies));
      });
}

bool ScatterGather::may_gather(const CommandSpec& spec, Args args,
                               const std::vector<int>& indexes) {
  const Gathered* gathered = find_gathered(spec);
  if (gathered == nullptr || gathered->destination == Destination::kNone)
    return gathered != nullptr;
  const int at = gathered->destination == Destination::kFirst ? indexes.front() : indexes.back();
  const std::string_view destination = args[static_cast<size_t>(at)];
  return std::none_of(indexes.begin(), indexes.end(), [&](int index) {
    return index != at && args[static_cast<size_t>(index)] == destination;
  });
}

int ScatterGather::destination_of(const CommandSpec& spec, const std::vector<int>& indexes) {
  const Gathered* gathered = find_gathered(spec);
  if (gathered == nullptr || gathered->destination == Destination::kNone || indexes.size() < 2)
    return 0;
  return gathered->destination == Destination::kFirst ? indexes.front() : indexes.back();
}

Take ScatterGather::gather(Client& client, const CommandSpec& spec, Args args,
                           std::vector<int> indexes) {
  if (gatherings_ >= kGatheringsMax && !client.pending.empty()) return park(client);
  ++split_count;
  CrossingCounts::split().add(executor_.commands().index_of(spec));
  auto work = std::make_shared<Gathering>(replies_.bytes());
  work->client = client.id;
  work->protocol = client.protocol;
  work->args.assign(args.begin(), args.end());
  std::vector<Token> tokens;
  auto key_at = [&](int index) -> RequestKey {
    std::string name(args[static_cast<size_t>(index)]);
    const Token token = planner_.token_of(name);
    return {static_cast<DatabaseIndex>(client.db), std::move(name), token};
  };
  const Destination destination = find_gathered(spec)->destination;
  if (destination != Destination::kNone) {
    const auto at = destination == Destination::kFirst ? indexes.begin() : indexes.end() - 1;
    work->store = RoutedRequest{.keys = {key_at(*at)},
                                .facts = planner_.facts_of(client),
                                .level = planner_.level_of(client, true),
                                .write = true};
    indexes.erase(at);
  }
  std::vector<RequestKey> sources;
  std::set<std::string_view> names;
  for (int index : indexes) {
    if (!names.insert(args[static_cast<size_t>(index)]).second) continue;
    sources.push_back(key_at(index));
    tokens.push_back(sources.back().token);
  }
  const Route route = planner_.route_of_read(client, tokens);
  const Level level = work->store ? stronger(route.level, work->store->level) : route.level;
  // Without a quorum, only the nodes that ran the client's writes are sure to have them.
  const bool follows_writes = work->store && !planner_.rule(level).is_quorum();
  const bool as_write = route.write || follows_writes;
  Plan plan = planner_.plan_in_any_rack(tokens, as_write, true, level);
  if (planner_.is_too_much_to_compare(plan, tokens.size(), level))
    return replies_.refuse(client, RoutePlanner::kTooManyKeys);
  if (plan.kind != Plan::Kind::kScatter) {
    plan.groups.assign(1, std::vector<uint32_t>(sources.size()));
    for (uint32_t i = 0; i < sources.size(); ++i) plan.groups.front()[i] = i;
  }
  if (work->store) tokens.push_back(work->store->keys.front().token);
  work->place = replies_.add_place(client, work->store || as_write, tokens);
  if (plan.kind == Plan::Kind::kRefuse) {
    replies_.settle(client.id, work->place, std::move(plan.refusal));
    return Take::kTaken;
  }
  // The rest of the client's pipeline may use the destination.
  if (work->store) hold_pipeline(client);
  ++gatherings_;
  work->missing = plan.groups.size();
  work->answers.resize(plan.groups.size());
  work->names.resize(plan.groups.size());
  for (size_t i = 0; i < plan.groups.size(); ++i) {
    RoutedRequest request;
    for (uint32_t source : plan.groups[i]) {
      append_request(&request.command, {"DUMP", sources[source].name});
      work->names[i].push_back(sources[source].name);
      request.keys.push_back(std::move(sources[source]));
    }
    request.facts = planner_.facts_of(client);
    request.level = level;
    request.write = as_write;
    request.only_reads = true;
    if (follows_writes) request.kind = RoutedRequest::Kind::kRepeatable;
    in_flight_.ask(client.id, std::move(request), [this, work, i](std::string answer) {
      add_gathered(work, i, std::move(answer));
    });
  }
  return Take::kTaken;
}

void ScatterGather::add_gathered(const std::shared_ptr<Gathering>& work, size_t index,
                                 std::string answer) {
  DYNO_CHECK(work->phase == Gathering::Phase::kFetching);
  const auto bytes = static_cast<int64_t>(answer.size());
  work->bytes += bytes;
  work->total += bytes;
  if (in_flight_.is_full()) {
    const int64_t most = config_.ring.pending_bytes_max.load();
    answer = std::string(work->bytes > most ? kTooLarge : Coordinator::kFullReply);
  }
  work->answers[index] = std::move(answer);
  if (--work->missing > 0) return;
  work->phase = Gathering::Phase::kRunning;
  // The work comes back, since only this thread may end it.
  side_.post([this, work = work]() mutable {
    run_gathered(*work);
    home_.post([this, done = std::move(work)] { end_gathering(done); });
  });
}

void ScatterGather::run_gathered(Gathering& work) {
  DYNO_CHECK(work.phase == Gathering::Phase::kRunning);
  if (!copies_) {
    copies_ = std::make_unique<CopiedKeys>(executor_.commands(), executor_.keyspace().hash_rule());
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
    reply = copies_->run(args, work.protocol, executor_.limits());
  }
  if (work.store) {
    const std::string& name = work.store->keys.front().name;
    if (const std::optional<std::string> stored = copies_->dump(name)) {
      append_request(&work.store->command, {"RESTORE", name, "0", *stored, "REPLACE"});
    } else {
      append_request(&work.store->command, {"DEL", name});
    }
  }
  copies_->clear();
  work.phase = Gathering::Phase::kHasRun;
}

void ScatterGather::end_gathering(const std::shared_ptr<Gathering>& work) {
  DYNO_CHECK(work->phase == Gathering::Phase::kHasRun);
  --gatherings_;
  if (!work->store || is_error_reply(work->reply)) {
    return replies_.settle(work->client, work->place, std::move(work->reply), /*is_counted=*/true);
  }
  in_flight_.ask(work->client, std::move(*work->store), [this, work](std::string answer) {
    replies_.settle(work->client, work->place,
                    std::move(is_error_reply(answer) ? answer : work->reply));
  });
}

}  // namespace dyno
