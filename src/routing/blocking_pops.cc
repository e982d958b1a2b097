// SPDX-License-Identifier: Apache-2.0
#include "src/routing/blocking_pops.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <optional>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/blocking.h"
#include "engine/execution/permissions.h"
#include "engine/types/list/commands/list_move.h"
#include "engine/types/timeseries/arguments.h"
#include "engine/types/zset/commands/zset_move.h"
#include "protocol/check.h"
#include "protocol/number.h"
#include "protocol/resp_item.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/stream_read.h"
#include "src/routing/transactions/composed_moves.h"
#include "src/routing/transactions/cross_owner.h"

namespace dyno {
namespace {

constexpr double kSliceS = 1.0;
constexpr int64_t kSliceUs = 1000 * kMicrosPerMs;
constexpr double kEndlessS = 1e9;
constexpr int64_t kRefusedPauseUs = 100 * kMicrosPerMs;
// So long a client waits for a lost reply, before it is free to try another node.
constexpr int64_t kRecallPatienceUs = 10'000 * kMicrosPerMs;

// BLMPOP and BZMPOP: timeout numkeys key... options.
bool counts_keys(const CommandSpec& spec) {
  return spec.name.ends_with("MPOP");
}

size_t timeout_index(const CommandSpec& spec, size_t arg_count) {
  if (spec.name == "BLMOVEM") return ListMove::kTimeoutIndex;
  if (spec.name == "BZMOVE") return ZSetMove::kTimeoutIndex;
  return counts_keys(spec) ? 1 : arg_count - 1;
}

// Then a source that has elements may not serve it, and it must not hold up the clients behind it.
bool needs_several(const CommandSpec& spec, Args args) {
  ListMove move;
  return spec.name == "BLMOVEM" && move.read(args).empty() && move.needs_several();
}

// What a blocking pop answers, if its kin that does not block has taken something from the key.
std::string blocking_reply(const CommandSpec& spec, std::string_view key, std::string reply) {
  if (counts_keys(spec) || is_move(spec) || is_error_reply(reply)) return reply;
  constexpr std::string_view kPair = "*2\r\n";
  const std::string name = "$" + std::to_string(key.size()) + "\r\n" + std::string(key) + "\r\n";
  if (!reply.starts_with(kPair)) return std::string(kPair) + name + reply;
  return "*3\r\n" + name + reply.substr(kPair.size());
}

// Nothing unless it is a valid TS.READ with BLOCK.
std::optional<timeseries::TailRead> series_read_of(const CommandSpec& spec, Args args) {
  timeseries::TailRead read;
  const bool waits = is_series_read(spec) && read.read(args).empty() && read.block_ms;
  return waits ? std::optional(read) : std::nullopt;
}

// Nothing if the command has no valid one.
std::optional<double> timeout_s_of(const CommandSpec& spec, Args args) {
  if (is_stream_read(spec)) return static_cast<double>(StreamRead(args).timeout_ms()) / 1000;
  if (!is_series_read(spec)) return parse_double(args[timeout_index(spec, args.size())]);
  const std::optional<timeseries::TailRead> read = series_read_of(spec, args);
  if (!read) return std::nullopt;
  return std::min(static_cast<double>(read->block_ms.value_or(0)) / 1000, kEndlessS);
}

// Of the first sample in an array of them.
std::optional<int64_t> first_time_in(std::string_view reply) {
  std::optional<RespItem> item = take_resp_item(&reply);
  while (item && item->is_aggregate()) item = take_resp_item(&reply);
  return item ? parse_int64(item->text) : std::nullopt;
}

}  // namespace

struct BlockingPops::Blocking {
  // From kDeciding it goes to any other phase; from kAsking and kPaused only back.
  enum class Phase : uint8_t { kDeciding, kAsking, kPaused, kAnswered };

  void move(Phase from, Phase to) {
    DYNO_CHECK(phase == from);
    phase = to;
  }
  [[nodiscard]] std::vector<std::string_view> words() const { return {args.begin(), args.end()}; }
  [[nodiscard]] std::span<const RequestKey> sources() const {
    return std::span(request.keys).first(is_move(*spec) ? 1 : request.keys.size());
  }
  [[nodiscard]] bool keeps_place() const { return request.facts.wait.id != 0; }
  // The command on one source, without waiting. Where it has no place, its kin that does not block.
  [[nodiscard]] RoutedRequest attempt(const RequestKey& source) const {
    RoutedRequest one{
        .keys = {source}, .facts = request.facts, .level = request.level, .write = true};
    std::vector<std::string_view> parts = {spec->name.substr(1), source.name};
    const auto timeout_at = static_cast<ptrdiff_t>(timeout_index(*spec, args.size()));
    if (counts_keys(*spec)) {
      const auto options = args.begin() + static_cast<ptrdiff_t>(3 + request.keys.size());
      parts.insert(parts.begin() + 1, "1");
      parts.insert(parts.end(), options, args.end());
    } else if (is_move(*spec)) {
      one.keys = request.keys;
      parts.insert(parts.end(), args.begin() + 2, args.end());
      parts.erase(parts.begin() + timeout_at);
    }
    if (keeps_place()) {
      one.facts.wait.step = WaitPlace::Step::kTries;
      parts.front() = spec->name;
      const bool is_in_place = counts_keys(*spec) || is_move(*spec);
      parts.insert(is_in_place ? parts.begin() + timeout_at : parts.end(), "0");
    }
    append_request(&one.command, parts);
    return one;
  }
  [[nodiscard]] double next_slice_s() const {
    const double left_s =
        end_us == kNever ? kSliceS : static_cast<double>(end_us - monotonic_us()) / 1e6;
    return std::clamp(left_s, 0.001, kSliceS);
  }
  // For a request that waits for the next slice.
  [[nodiscard]] SessionFacts waiting_facts() const {
    SessionFacts facts = request.facts;
    if (keeps_place() && end_us > monotonic_us() + kSliceUs) {
      facts.wait.step = WaitPlace::Step::kWaitsOn;
    }
    return facts;
  }
  [[nodiscard]] std::string next_slice() const { return std::to_string(next_slice_s()); }
  [[nodiscard]] int64_t next_slice_ms() const {
    return static_cast<int64_t>(std::ceil(next_slice_s() * 1000));
  }
  // The whole command, for the next slice.
  [[nodiscard]] std::vector<std::string> sliced() const {
    if (streams) return streams->with_timeout(next_slice_ms());
    if (series) return series->words(next_slice_ms());
    std::vector<std::string> all = args;
    all[timeout_index(*spec, all.size())] = next_slice();
    return all;
  }
  [[nodiscard]] std::vector<Token> tokens() const {
    std::vector<Token> all;
    for (const RequestKey& key : request.keys) all.push_back(key.token);
    return all;
  }
  // RING AWAIT answers with the name of a key.
  void note_call(std::string_view reply) {
    if (!is_awaiting || !keeps_place()) return;
    for (const RequestKey& source : sources()) {
      if (source.name == bulk_of_reply(reply)) called.push_back(source);
    }
  }
  [[nodiscard]] std::vector<uint32_t> all_sources() const {
    std::vector<uint32_t> all(sources().size());
    std::iota(all.begin(), all.end(), 0);
    return all;
  }

  uint64_t client = 0;
  ReplyPlace place;
  const CommandSpec* spec = nullptr;
  std::vector<std::string> args;
  RoutedRequest request;  // Without a command.
  int64_t end_us = kNever;
  std::optional<StreamRead> streams;
  std::optional<timeseries::TailRead> series;
  int64_t began_us = monotonic_us();
  int64_t refused_us = kNever;  // Since then the ring has refused all its slices.
  Phase phase = Phase::kDeciding;
  uint64_t place_id = 0;  // 0: it keeps no place.
  bool needs_several = false;
  bool has_waited = false;              // Its keys had nothing for it at first.
  bool is_awaiting = false;             // Its requests are RING AWAIT.
  std::vector<RequestKey> called = {};  // Their leaders keep its place.
};

void BlockingPops::begin(Client& client, const CommandSpec& spec, Args args,
                         RoutedRequest request) {
  std::optional<StreamRead> streams;
  if (is_stream_read(spec)) streams.emplace(args);
  const std::optional<double> timeout_s = timeout_s_of(spec, args);
  ReplyPlace place = replies_.add_place(client, request.write, {});
  // The rest of the client's pipeline waits, as on a node without a ring.
  hold_pipeline(client);
  client.waits_on_ring = true;
  const bool is_time = timeout_s && *timeout_s >= 0 && *timeout_s <= kTimeoutSecondsMax;
  if (!is_time || (spec.name == "BZMOVE" && args[1] == args[2])) {
    // The owner of any key knows the right error, or that there is nothing to wait for.
    request.keys.resize(1);
    return in_flight_.forward(client.id, place, std::move(request));
  }
  int64_t end_us = kNever;
  if (*timeout_s > 0 && *timeout_s < kEndlessS) {
    end_us = monotonic_us() + static_cast<int64_t>(*timeout_s * 1e6);
  }
  home_.begin_ring_pop(client);
  // A client that has sent all gets only what is there.
  if (client.has_sent_all) end_us = 0;
  request.command.clear();
  Blocking blocking{client.id,
                    place,
                    &spec,
                    {args.begin(), args.end()},
                    std::move(request),
                    end_us,
                    std::move(streams),
                    series_read_of(spec, args)};
  blocking.needs_several = needs_several(spec, args);
  blocking.place_id = blocking.needs_several ? 0 : places_() | 1;
  begin_slice(client, std::make_shared<Blocking>(std::move(blocking)));
}

void BlockingPops::end_waiting(const Client& client) {
  const auto found = taking_.find(client.id);
  if (found != taking_.end()) withdraw(found->second);
}

void BlockingPops::close() {
  is_closed_ = true;
  recovery_.close();
  for (const auto& [client, requests] : taking_) withdraw(requests);
}

void BlockingPops::withdraw(std::span<const uint64_t> requests) {
  for (const uint64_t request : requests) in_flight_.withdraw(request);
}

bool BlockingPops::may_wait_here(const Client& client) const {
  const Waiter& waiter = *client.waiter;
  // WAITAOF waits for no key, and RING AWAIT takes nothing.
  const CommandSpec& spec = *waiter.spec;
  if (waiter.keys.empty() || ((spec.flags & kWrite) == 0 && !is_stream_read(spec))) return true;
  std::vector<Token> tokens;
  tokens.reserve(waiter.keys.size());
  for (const auto& key : waiter.keys) tokens.push_back(planner_.token_of(key));
  const auto [write, level] = planner_.route_of(client, spec, tokens);
  return planner_.runs_here(tokens, write, level) && !planner_.rule(level).has_leader();
}

std::vector<std::string> BlockingPops::rest_of(const Waiter& waiter) {
  // It comes here only when its time is up.
  if (const auto series = series_read_of(*waiter.spec, waiter.args)) return series->words({});
  std::vector<std::string> words(waiter.args.begin(), waiter.args.end());
  if (waiter.deadline_ms == 0) return words;
  const int64_t left_ms = std::max<int64_t>(waiter.deadline_ms - unix_time_ms(), 1);
  if (is_stream_read(*waiter.spec)) return StreamRead(waiter.args).with_timeout(left_ms);
  words[timeout_index(*waiter.spec, words.size())] =
      std::to_string(static_cast<double>(left_ms) / 1000);
  return words;
}

void BlockingPops::begin_slice(const Client& client, const Blocked& blocked) {
  const bool keeps_place = planner_.rule_of(client, true).has_leader();
  const bool takes = (blocked->spec->flags & kWrite) != 0;
  blocked->request.facts.wait.id = keeps_place && takes ? blocked->place_id : 0;
  if (blocked->streams) {
    const Route route = planner_.route_of(client, *blocked->spec, blocked->tokens());
    blocked->request.write = route.write;
    blocked->request.level = route.level;
    return read_streams(blocked);
  }
  if (blocked->series) return read_series(blocked);
  if (takes) blocked->request.level = planner_.level_of(client, true);
  if (takes && spans_owners(*blocked)) {
    return try_sources(blocked, 0, blocked->sources().size());
  }
  wait_at_owner(blocked);
}

void BlockingPops::wait_again(const Blocked& blocked, bool has_looked) {
  if (waits_on(*blocked, has_looked)) begin_slice(*replies_.find_client(blocked->client), blocked);
}

bool BlockingPops::sits_out(const Blocked& blocked, std::string_view reply) {
  const bool is_refused = reply.starts_with("-NOREPLICAS ") || reply.starts_with("-CLUSTERDOWN ");
  // An XREAD that went as a write is not repeated by the ring when its node fails.
  const bool is_lost_read =
      blocked->request.write && blocked->request.only_reads && reply.starts_with("-TRYAGAIN ");
  if (!is_refused && !is_lost_read) return false;
  const int64_t now_us = monotonic_us();
  const int64_t patience_us = config_.ring.timeout_ms.load() * kMicrosPerMs;
  const int64_t again_us = now_us + kRefusedPauseUs;
  blocked->refused_us = std::min(blocked->refused_us, now_us);
  if (again_us >= std::min(blocked->end_us, blocked->refused_us + patience_us)) return false;
  blocked->move(Blocking::Phase::kDeciding, Blocking::Phase::kPaused);
  alarms_.set(again_us, [this, blocked, refusal = std::string(reply)] {
    blocked->move(Blocking::Phase::kPaused, Blocking::Phase::kDeciding);
    // A null would claim that there was nothing to take.
    if (monotonic_us() >= blocked->end_us) return answer(*blocked, refusal);
    wait_again(blocked);
  });
  return true;
}

void BlockingPops::wait_at_owner(const Blocked& blocked) {
  const std::vector<std::string> words = blocked->sliced();
  RoutedRequest request = blocked->request;
  request.facts = blocked->waiting_facts();
  request.blocks_us = kSliceUs;
  append_request(&request.command, {words.begin(), words.end()});
  begin_taking(blocked, std::move(request), [this, blocked](std::string reply) {
    if (!is_null_reply(reply)) return answer(*blocked, std::move(reply));
    blocked->refused_us = kNever;
    if (!blocked->series || monotonic_us() < blocked->end_us)
      return wait_again(blocked, !blocked->series);
    look_at_series(blocked, blocked->series->words({}),
                   [this, blocked](std::string rest) { answer(*blocked, std::move(rest)); });
  });
}

void BlockingPops::read_series(const Blocked& blocked) {
  if (blocked->series->is_resolved()) return wait_at_owner(blocked);
  look_at_series(blocked, {"TS.READ", blocked->series->key, "+"},
                 [this, blocked](std::string last) {
                   if (is_error_reply(last)) return answer(*blocked, std::move(last));
                   blocked->series->resolve(first_time_in(last));
                   wait_again(blocked, /*has_looked=*/false);
                 });
}

void BlockingPops::look_at_series(const Blocked& blocked, const std::vector<std::string>& words,
                                  InFlightRequests::Then then) {
  RoutedRequest request = blocked->request;
  append_request(&request.command, {words.begin(), words.end()});
  begin_taking(blocked, std::move(request), std::move(then));
}

void BlockingPops::begin_taking(const Blocked& blocked, RoutedRequest request,
                                InFlightRequests::Then then) {
  std::vector<RoutedRequest> requests;
  requests.push_back(std::move(request));
  begin_taking(blocked, std::move(requests), std::move(then));
}

void BlockingPops::begin_taking(const Blocked& blocked, std::vector<RoutedRequest> requests,
                                InFlightRequests::Then then) {
  struct Race {
    InFlightRequests::Then then;
    std::vector<uint64_t> requests;
    std::optional<std::string> first_reply;
  };
  const auto race = std::make_shared<Race>(Race{std::move(then), {}, {}});
  blocked->move(Blocking::Phase::kDeciding, Blocking::Phase::kAsking);
  for (size_t i = 0; i < requests.size(); ++i) {
    auto unless_refused = [this, blocked, race, i](std::string reply) {
      std::vector<uint64_t>& unanswered = taking_.at(blocked->client);
      std::erase(unanswered, race->requests[i]);
      const Outbox::Answer& told = in_flight_.present_answer();
      blocked->has_waited |= told.was_served;
      blocked->note_call(reply);
      if (!race->first_reply) {
        race->first_reply = std::move(reply);
        withdraw(unanswered);
      }
      if (!unanswered.empty()) return;
      blocked->move(Blocking::Phase::kAsking, Blocking::Phase::kDeciding);
      blocked->is_awaiting = false;
      taking_.erase(blocked->client);
      if (told.outcome == Outcome::kUnknown && told.returned != nullptr) {
        return recall(blocked, *told.returned, race->then);
      }
      if (race->first_reply == Coordinator::kWithdrawnReply || race->first_reply == kMovedError) {
        return wait_again(blocked, /*has_looked=*/false);
      }
      if (!sits_out(blocked, *race->first_reply)) race->then(std::move(*race->first_reply));
    };
    requests[i].kind = RoutedRequest::Kind::kPop;
    race->requests.push_back(
        in_flight_.ask(blocked->client, std::move(requests[i]), std::move(unless_refused)));
  }
  taking_[blocked->client] = race->requests;
}

void BlockingPops::recall(const Blocked& blocked, const Request& pop, InFlightRequests::Then then) {
  blocked->move(Blocking::Phase::kDeciding, Blocking::Phase::kPaused);
  const int64_t end_us = std::min(blocked->end_us, monotonic_us() + kRecallPatienceUs);
  recovery_.recall(
      pop, [this, blocked, end_us, then = std::move(then)](std::optional<std::string> reply) {
        if (blocked->phase == Blocking::Phase::kAnswered) {
          if (reply) put_back(*blocked, *reply);
          return;
        }
        const Client* client = replies_.find_client(blocked->client);
        const bool waits = client != nullptr && !client->has_sent_all && !client->unblocking;
        if (!reply && waits && monotonic_us() < end_us) return;
        blocked->move(Blocking::Phase::kPaused, Blocking::Phase::kDeciding);
        if (!reply) return answer(*blocked, std::string(kUnknownOutcomeError));
        if (*reply == kWithdrawnError) return wait_again(blocked, /*has_looked=*/false);
        then(std::move(*reply));
      });
}

void BlockingPops::try_sources(const Blocked& blocked, size_t first, size_t end) {
  if (first == end) return blocked->needs_several ? look_later(blocked) : wait_for_source(blocked);
  InFlightRequests::Then then = [this, blocked, first, end](std::string reply) {
    if (!is_empty_pop(reply)) {
      const std::string& name = blocked->sources()[first].name;
      if (!is_error_reply(reply)) {
        std::erase_if(blocked->called, [&](const RequestKey& key) { return key.name == name; });
      }
      if (!blocked->keeps_place()) reply = blocking_reply(*blocked->spec, name, std::move(reply));
      return answer(*blocked, std::move(reply));
    }
    // A client that has only finished sending gets what any source has.
    const Client* client = replies_.find_client(blocked->client);
    const bool is_late = monotonic_us() - blocked->began_us > kLastPopsUs;
    const bool goes_on =
        first + 1 < end && client != nullptr && !(is_late && (client->has_sent_all || is_closed_));
    if (goes_on || waits_on(*blocked)) try_sources(blocked, first + 1, end);
  };
  if (is_move(*blocked->spec) && spans_owners(*blocked)) {
    return run_under_locks(blocked, std::move(then));
  }
  begin_taking(blocked, blocked->attempt(blocked->sources()[first]), std::move(then));
}

bool BlockingPops::spans_owners(const Blocking& blocking) const {
  const RoutedRequest& request = blocking.request;
  return request.write && request.keys.size() > 1 && cross_ != nullptr && cross_->is_enabled() &&
         cross_->spans_owners(blocking.tokens(), {true, request.level});
}

// It is not withdrawn: what it takes is in the destination, or pending in its group, whether or not
// the client is there.
void BlockingPops::run_under_locks(const Blocked& blocked, InFlightRequests::Then then) {
  const Client* client = replies_.find_client(blocked->client);
  if (client == nullptr) return answer(*blocked, {});
  blocked->move(Blocking::Phase::kDeciding, Blocking::Phase::kAsking);
  const std::vector<std::string>& args =
      blocked->streams ? blocked->streams->words() : blocked->args;
  const std::vector<std::string_view> words(args.begin(), args.end());
  cross_->run_command(*client, *blocked->spec, words, blocked->request,
                      [this, blocked, then = std::move(then)](std::string reply) {
                        blocked->move(Blocking::Phase::kAsking, Blocking::Phase::kDeciding);
                        const bool blocks = !blocked->streams || blocked->streams->blocks();
                        if (!blocks || !sits_out(blocked, reply)) then(std::move(reply));
                      });
}

// RING AWAIT does not wait for a list that has elements, though they may be too few.
void BlockingPops::look_later(const Blocked& blocked) {
  constexpr int64_t kLookPauseUs = 50 * kMicrosPerMs;
  blocked->move(Blocking::Phase::kDeciding, Blocking::Phase::kPaused);
  alarms_.set(std::min(monotonic_us() + kLookPauseUs, blocked->end_us), [this, blocked] {
    blocked->move(Blocking::Phase::kPaused, Blocking::Phase::kDeciding);
    if (waits_on(*blocked)) wait_for_source(blocked);
  });
}

void BlockingPops::wait_for_source(const Blocked& blocked) {
  const bool is_list = blocked->spec->group == CommandGroup::kList;
  const std::span<const RequestKey> all = blocked->sources();
  std::vector<Token> tokens = blocked->tokens();
  tokens.resize(all.size());
  const bool is_led = blocked->keeps_place();
  const Level level = is_led ? Level::kDcQuorum : Level::kDcOne;
  Plan plan = planner_.plan_in_any_rack(tokens, false, true, level);
  if (plan.kind != Plan::Kind::kScatter) plan.groups = {blocked->all_sources()};
  const std::string slice = blocked->next_slice();
  std::vector<RoutedRequest> requests;
  for (const std::vector<uint32_t>& group : plan.groups) {
    std::vector<std::string_view> words = {"RING", "AWAIT", is_list ? "LIST" : "ZSET"};
    RoutedRequest& request =
        requests.emplace_back(RoutedRequest{.facts = blocked->waiting_facts(),
                                            .level = level,
                                            .blocks_us = is_led ? kSliceUs : kNever});
    for (const uint32_t source : group) {
      words.push_back(all[source].name);
      request.keys.push_back(all[source]);
    }
    words.push_back(slice);
    append_request(&request.command, words);
  }
  blocked->called.clear();
  blocked->is_awaiting = true;
  // An element wakes one client only, which must not be one that has gone.
  const int64_t late_us = monotonic_us() + kSliceUs * 9 / 10;
  begin_taking(blocked, std::move(requests), [this, blocked, late_us](std::string reply) {
    // At the end of a slice all leaders keep its place.
    if (blocked->keeps_place() && monotonic_us() > late_us) {
      blocked->called.assign(blocked->sources().begin(), blocked->sources().end());
    }
    if (is_error_reply(reply)) return answer(*blocked, std::move(reply));
    blocked->refused_us = kNever;
    if (!waits_on(*blocked)) return;
    const std::span<const RequestKey> sources = blocked->sources();
    for (size_t i = 0; i < sources.size(); ++i) {
      if (sources[i].name == bulk_of_reply(reply)) return try_sources(blocked, i, i + 1);
    }
    // The replica may be behind, or have had an element already.
    begin_slice(*replies_.find_client(blocked->client), blocked);
  });
}

void BlockingPops::read_streams(const Blocked& blocked) {
  const std::vector<uint32_t> lacking = blocked->streams->lacking_ends();
  if (!lacking.empty()) return learn_ends(blocked, lacking);
  const RoutedRequest& request = blocked->request;
  const Plan plan = planner_.plan_of(blocked->tokens(), request.write, false, request.level);
  const bool is_apart = plan.kind == Plan::Kind::kRefuse || spans_owners(*blocked);
  is_apart || !blocked->streams->blocks() ? try_streams(blocked) : wait_at_owner(blocked);
}

void BlockingPops::ask_streams(const Blocked& blocked, std::span<const uint32_t> streams,
                               bool only_reads, const std::function<std::string(uint32_t)>& command,
                               InFlightRequests::AllThen then) {
  const RoutedRequest& whole = blocked->request;
  std::vector<RoutedRequest> requests;
  for (const uint32_t stream : streams) {
    requests.push_back({.keys = {whole.keys[stream]},
                        .command = command(stream),
                        .facts = whole.facts,
                        .level = whole.level,
                        .write = whole.write,
                        .only_reads = only_reads});
  }
  blocked->move(Blocking::Phase::kDeciding, Blocking::Phase::kAsking);
  in_flight_.ask_all(blocked->client, std::move(requests),
                     [blocked, then = std::move(then)](const std::vector<std::string>& replies) {
                       blocked->move(Blocking::Phase::kAsking, Blocking::Phase::kDeciding);
                       then(replies);
                     });
}

void BlockingPops::learn_ends(const Blocked& blocked, const std::vector<uint32_t>& streams) {
  const auto command = [&](uint32_t stream) { return blocked->streams->end_request(stream); };
  ask_streams(blocked, streams, /*only_reads=*/true, command,
              [this, blocked, streams](const std::vector<std::string>& replies) {
                const auto error = std::ranges::find_if(replies, is_error_reply);
                if (error != replies.end()) {
                  if (!sits_out(blocked, *error)) answer(*blocked, *error);
                  return;
                }
                for (size_t i = 0; i < streams.size(); ++i) {
                  blocked->streams->note_end(streams[i], replies[i]);
                }
                // An XREAD gets what is there, even if its time is up.
                const bool is_last =
                    blocked->request.only_reads && monotonic_us() >= blocked->end_us;
                if (is_last || waits_on(*blocked, /*has_looked=*/false)) read_streams(blocked);
              });
}

void BlockingPops::try_streams(const Blocked& blocked) {
  const auto go_on = [this, blocked](std::string reply) {
    if (!blocked->streams->blocks() || !is_null_reply(reply))
      return answer(*blocked, std::move(reply));
    blocked->refused_us = kNever;
    if (!waits_on(*blocked)) return;
    blocked->streams->prepare_probe() ? wait_for_entry(blocked) : read_streams(blocked);
  };
  const RoutedRequest& request = blocked->request;
  // It is to see all streams that a transaction has added to, or none.
  if (planner_.rule(request.level).has_leader() && cross_ != nullptr && cross_->is_enabled() &&
      cross_->spans_owners(blocked->tokens(), {request.write, request.level})) {
    return run_under_locks(blocked, go_on);
  }
  InFlightRequests::AllThen then = [this, blocked, go_on](const std::vector<std::string>& replies) {
    std::string reply = StreamRead::merged(replies);
    if (!blocked->streams->blocks() || !sits_out(blocked, reply)) go_on(std::move(reply));
  };
  if (blocked->streams->has_budget()) return try_in_turn(blocked, {}, std::move(then));
  const auto command = [&](uint32_t stream) { return blocked->streams->attempt(stream); };
  ask_streams(blocked, blocked->all_sources(), request.only_reads, command, std::move(then));
}

void BlockingPops::try_in_turn(const Blocked& blocked, std::vector<std::string> replies,
                               InFlightRequests::AllThen then) {
  const std::optional<std::vector<std::string>> words = blocked->streams->attempt_after(replies);
  if (!words) return then(replies);
  std::string request;
  append_request(&request, {words->begin(), words->end()});
  const uint32_t stream[] = {static_cast<uint32_t>(replies.size())};
  ask_streams(
      blocked, stream, blocked->request.only_reads, [&](uint32_t) { return request; },
      [this, blocked, replies = std::move(replies),
       then = std::move(then)](const std::vector<std::string>& last) mutable {
        replies.push_back(last.front());
        try_in_turn(blocked, std::move(replies), std::move(then));
      });
}

void BlockingPops::wait_for_entry(const Blocked& blocked) {
  Plan plan = planner_.plan_in_any_rack(blocked->tokens(), false, true, Level::kDcOne);
  if (plan.kind != Plan::Kind::kScatter) plan.groups = {blocked->all_sources()};
  std::vector<RoutedRequest> probes;
  for (const std::vector<uint32_t>& streams : plan.groups) {
    RoutedRequest probe{.command = blocked->streams->probe(streams, blocked->next_slice_ms()),
                        .facts = blocked->request.facts,
                        .only_reads = true,
                        .blocks_us = kSliceUs};
    for (const uint32_t stream : streams) probe.keys.push_back(blocked->request.keys[stream]);
    probes.push_back(std::move(probe));
  }
  begin_taking(blocked, std::move(probes), [this, blocked](std::string reply) {
    if (is_error_reply(reply)) return answer(*blocked, std::move(reply));
    if (!is_null_reply(reply)) blocked->streams->forget_ends();
    wait_again(blocked);
  });
}

bool BlockingPops::waits_on(Blocking& blocking, bool has_looked) {
  Client* client = replies_.find_client(blocking.client);
  if (client != nullptr && (client->has_sent_all || is_closed_)) {
    // As in Redis, it ends without a reply, and the rest of its pipeline does not run.
    client->close_after_reply = true;
    answer(blocking, {});
    return false;
  }
  if (client != nullptr && client->unblocking == Unblocking::kError) {
    answer(blocking, "-" + std::string(kUnblocked) + "\r\n");
    return false;
  }
  const bool is_over = has_looked && monotonic_us() >= blocking.end_us;
  if (client == nullptr || client->unblocking || is_over) {
    answer(blocking, blocking.request.facts.protocol == 3 ? "_\r\n" : "*-1\r\n");
    return false;
  }
  // The owner does not know the user, whose rules may have changed.
  const std::string refusal =
      permission_error(*client, *blocking.spec, blocking.words(), Permissions::When::kComes);
  if (!refusal.empty()) answer(blocking, "-" + refusal + "\r\n");
  return refusal.empty();
}

bool BlockingPops::put_back(const Blocking& blocking, std::string_view reply) {
  return recovery_.put_back(blocking.request, *blocking.spec, blocking.words(), reply);
}

void BlockingPops::answer(Blocking& blocking, std::string reply) {
  blocking.move(Blocking::Phase::kDeciding, Blocking::Phase::kAnswered);
  Client* client = replies_.find_client(blocking.client);
  // One that has only finished sending is owed what was there when its command came.
  const bool has_left = client == nullptr ||
                        (client->has_sent_all &&
                         (blocking.has_waited || monotonic_us() - blocking.began_us > kLastPopsUs));
  if (has_left && put_back(blocking, reply)) {
    reply.clear();
    if (client != nullptr) client->close_after_reply = true;
  }
  // The user's rules may have changed while the request was on its way.
  if (client != nullptr && !reply.empty() && !is_error_reply(reply) && !is_null_reply(reply)) {
    const std::string refusal =
        permission_error(*client, *blocking.spec, blocking.words(), Permissions::When::kComes);
    if (!refusal.empty() && (is_read_only(*blocking.spec) || put_back(blocking, reply))) {
      reply = "-" + refusal + "\r\n";
    }
  }
  replies_.settle(blocking.client, blocking.place, std::move(reply));
  for (const RequestKey& key : blocking.called) {
    RoutedRequest leave{.keys = {key}, .facts = blocking.request.facts, .level = Level::kDcQuorum};
    leave.facts.wait = {blocking.place_id, WaitPlace::Step::kLeaves};
    append_request(&leave.command, {"RING", "AWAIT", "LIST", key.name, "0"});
    in_flight_.ask(blocking.client, std::move(leave), [](const std::string&) {});
  }
}

}  // namespace dyno
