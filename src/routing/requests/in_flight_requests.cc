// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/in_flight_requests.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/check.h"
#include "src/peers/serving/due_compactions.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/merged_replies.h"

namespace dyno {
namespace {

// A read may have gone as a write, or together with one, but its outcome is never unknown.
std::string reply_for(bool only_reads, std::string answer) {
  if (!only_reads || !answer.starts_with("-UNKNOWN write")) return answer;
  return "-TRYAGAIN no replica answered in time\r\n";
}

}  // namespace

void InFlightRequests::forward(uint64_t client, ReplyPlace place, RoutedRequest request) {
  Receiver receiver = OwedReply{client, std::move(place), request.only_reads};
  begin(std::move(receiver), std::move(request));
}

void InFlightRequests::forward_group(std::vector<OwedReply> owed, RoutedRequest request) {
  DYNO_CHECK(!owed.empty());
  // A single reply, which may be large, need not be parsed and copied.
  Receiver receiver =
      owed.size() == 1 ? Receiver(std::move(owed.front())) : Receiver(std::move(owed));
  begin(std::move(receiver), std::move(request));
}

uint64_t InFlightRequests::ask(uint64_t client, RoutedRequest request, Then then) {
  DYNO_CHECK(then != nullptr);
  Receiver receiver = Step{client, request.only_reads, std::move(then)};
  return begin(std::move(receiver), std::move(request));
}

void InFlightRequests::ask_all(uint64_t client, std::vector<RoutedRequest> requests, AllThen then) {
  struct All {
    size_t missing;
    std::vector<std::string> replies;
    AllThen then;
  };
  DYNO_CHECK(!requests.empty());
  const auto all = std::make_shared<All>(
      All{requests.size(), std::vector<std::string>(requests.size()), std::move(then)});
  for (size_t i = 0; i < requests.size(); ++i) {
    ask(client, std::move(requests[i]), [all, i](std::string reply) {
      all->replies[i] = std::move(reply);
      if (--all->missing == 0) all->then(all->replies);
    });
  }
}

uint64_t InFlightRequests::begin(Receiver&& receiver, RoutedRequest&& request) {
  using Kind = RoutedRequest::Kind;
  const Now now{monotonic_us(), unix_time_ms()};
  const uint64_t id = unanswered_.add();
  Unanswered& unanswered = *unanswered_.find(id);
  unanswered.receiver = std::move(receiver);
  unanswered.since_us = request.blocks_us == 0 ? now.mono_us : kNever;
  unanswered.level = request.level;
  unanswered.write = request.write;
  unanswered.kind = request.kind;
  // Other data centers would send the state of a key as often as it is named.
  if (request.keys.size() > 1 && lane_.replicas().rule(request.level).awaits_other_dcs) {
    name_once(&request.keys);
  }
  Request sent;
  sent.id = id;
  sent.write = request.write;
  sent.is_withdrawable = request.kind == Kind::kPop;
  sent.is_inquiry = request.kind == Kind::kInquiry;
  sent.repeatable = !request.write || request.kind == Kind::kRepeatable || sent.is_inquiry;
  const auto* group = std::get_if<std::vector<OwedReply>>(&unanswered.receiver);
  if (group != nullptr) sent.client_requests = static_cast<uint32_t>(group->size());
  if (sent.is_inquiry) sent.client_requests = 0;
  sent.may_use_lease = request.may_use_lease;
  sent.level = request.level;
  sent.only_node = request.facts.only_node;
  sent.deadline_us = kNever;
  if (request.blocks_us != kNever) {
    sent.deadline_us = now.mono_us + request.blocks_us + timeout_us(request.command);
  }
  sent.keys = std::move(request.keys);
  sent.context = encode(request.facts);
  sent.command = std::move(request.command);
  lane_.begin(now, std::move(sent));
  return id;
}

// A large request gets the time that it needs to reach the replicas and their disks.
int64_t InFlightRequests::timeout_us(std::string_view command) const {
  constexpr int64_t kBytesPerUs = 10;
  return config_.ring.timeout_ms.load() * kMicrosPerMs + std::ssize(command) / kBytesPerUs;
}

void InFlightRequests::send(Request request, uint64_t writer, uint64_t reader, Then then) {
  const Now now{monotonic_us(), unix_time_ms()};
  request.id = unanswered_.add();
  request.deadline_us = now.mono_us + timeout_us(request.command);
  Unanswered& unanswered = *unanswered_.find(request.id);
  unanswered.receiver =
      Step{writer != 0 ? writer : reader, writer == 0, std::move(then), /*is_plain=*/true};
  unanswered.since_us = request.write ? now.mono_us : kNever;
  unanswered.level = request.level;
  unanswered.write = request.write;
  unanswered.kind = RoutedRequest::Kind::kCommand;
  lane_.begin(now, std::move(request));
}

void InFlightRequests::withdraw(uint64_t id) {
  const Unanswered* unanswered = unanswered_.find(id);
  DYNO_CHECK(unanswered != nullptr && unanswered->kind == RoutedRequest::Kind::kPop);
  lane_.withdraw(id);
}

void InFlightRequests::answer(Outbox::Answer& answer, int64_t now_us) {
  const Unanswered* unanswered = unanswered_.find(answer.request);
  if (unanswered == nullptr) return;
  if (auto due = take_due_compactions(&answer.bytes); !due.empty() && compactor_ != nullptr) {
    compactor_->compact(std::move(due), clients_of(unanswered->receiver));
    unanswered = unanswered_.find(answer.request);
  }
  if (answer.returned != nullptr && rerouter_ != nullptr) [[unlikely]] {
    const auto* step = std::get_if<Step>(&unanswered->receiver);
    if (unanswered->kind != RoutedRequest::Kind::kPop && (step == nullptr || !step->is_plain)) {
      reroute(*unanswered, std::move(*answer.returned));
      return unanswered_.erase(answer.request);
    }
  }
  const auto* group = std::get_if<std::vector<OwedReply>>(&unanswered->receiver);
  if (unanswered->since_us != kNever) {
    const auto waited_us = static_cast<uint64_t>(now_us - unanswered->since_us);
    times_.add(unanswered->write, unanswered->level, waited_us,
               group != nullptr ? group->size() : 1);
  }
  if (answer.quiet.us != Quiet::kEver) {
    // Two clocks may differ by a tenth.
    note_seen(unanswered->receiver, now_us - int64_t{answer.quiet.us} / 10 * 9);
  }
  // A pop that has found nothing has written nothing.
  const bool is_empty = unanswered->kind == RoutedRequest::Kind::kPop && is_empty_pop(answer.bytes);
  const NodeIndex writer = is_empty ? kNoNode : answer.writer;
  if (group != nullptr) {
    deliver(*group, writer, answer);
  } else if (const auto* owed = std::get_if<OwedReply>(&unanswered->receiver)) {
    deliver(*owed, writer, answer);
  } else {
    const auto* step = std::get_if<Step>(&unanswered->receiver);
    DYNO_CHECK(step != nullptr);
    deliver(*step, writer, answer);
  }
  unanswered_.erase(answer.request);
}

void InFlightRequests::deliver(const OwedReply& owed, NodeIndex writer, Outbox::Answer& answer) {
  if (!owed.only_reads) note_writer(owed.client, writer);
  replies_.settle(owed.client, owed.place, reply_for(owed.only_reads, std::move(answer.bytes)));
}

// The commands' replies follow one another. An error that did not come from a command is for all
// clients.
void InFlightRequests::deliver(const std::vector<OwedReply>& group, NodeIndex writer,
                               const Outbox::Answer& answer) {
  std::string_view rest = answer.bytes;
  uint64_t noted = 0;
  for (const OwedReply& each : group) {
    if (!each.only_reads && std::exchange(noted, each.client) != each.client) {
      note_writer(each.client, writer);
    }
    if (answer.outcome != Outcome::kDone) {
      replies_.settle(each.client, each.place, reply_for(each.only_reads, answer.bytes));
      continue;
    }
    const size_t size = reply_size(rest);
    replies_.settle(each.client, each.place,
                    std::string(size == 0 ? kNotUnderstood : rest.substr(0, size)));
    rest.remove_prefix(size);
  }
}

void InFlightRequests::deliver(const Step& step, NodeIndex writer, Outbox::Answer& answer) {
  if (!step.only_reads) note_writer(step.client, writer);
  present_answer_ = &answer;
  step.then(reply_for(step.only_reads && !step.is_plain, std::move(answer.bytes)));
  present_answer_ = nullptr;
}

void InFlightRequests::reroute(Unanswered unanswered, Request request) {
  RoutedRequest again{.keys = std::move(request.keys),
                      .command = std::move(request.command),
                      .facts = *decode_session_facts(request.context),
                      .level = unanswered.level,
                      .write = unanswered.write,
                      .kind = unanswered.kind};
  if (const auto* step = std::get_if<Step>(&unanswered.receiver)) {
    again.only_reads = step->only_reads;
    return rerouter_->reroute(std::move(again), step->client,
                              [then = step->then](const std::vector<std::string>& replies) {
                                std::string all;
                                for (const std::string& reply : replies) all += reply;
                                then(std::move(all));
                              });
  }
  if (const auto* one = std::get_if<OwedReply>(&unanswered.receiver)) {
    return reroute({*one}, std::move(again));
  }
  const auto& group = std::get<std::vector<OwedReply>>(unanswered.receiver);
  // No client waits for the commands of another.
  std::map<uint64_t, std::pair<std::vector<OwedReply>, std::string>> shares;
  size_t next = 0;
  for_each_request(std::exchange(again.command, {}), [&](Args args) {
    const OwedReply& owed = group.at(next++);
    auto& [places, commands] = shares[owed.client];
    places.push_back(owed);
    append_request(&commands, {args.begin(), args.end()});
  });
  for (auto& [client, share] : shares) {
    again.command = std::move(share.second);
    reroute(share.first, again);
  }
}

void InFlightRequests::reroute(const std::vector<OwedReply>& group, RoutedRequest request) {
  request.only_reads = std::ranges::all_of(group, &OwedReply::only_reads);
  rerouter_->reroute(std::move(request), group.front().client, [this, group](const auto& replies) {
    for (size_t i = 0; i < group.size(); ++i) {
      replies_.settle(group[i].client, group[i].place, reply_for(group[i].only_reads, replies[i]));
    }
  });
}

void InFlightRequests::note_seen(const Receiver& receiver, int64_t written_us) {
  if (const auto* group = std::get_if<std::vector<OwedReply>>(&receiver)) {
    uint64_t noted = 0;
    for (const OwedReply& each : *group) {
      if (std::exchange(noted, each.client) == each.client) continue;
      replies_.note_seen(each.client, each.place.get(), written_us);
    }
  } else if (const auto* owed = std::get_if<OwedReply>(&receiver)) {
    replies_.note_seen(owed->client, owed->place.get(), written_us);
  } else {
    replies_.note_seen(std::get<Step>(receiver).client, nullptr, written_us);
  }
}

std::vector<uint64_t> InFlightRequests::clients_of(const Receiver& receiver) {
  if (const auto* owed = std::get_if<OwedReply>(&receiver)) return {owed->client};
  if (const auto* step = std::get_if<Step>(&receiver)) return {step->client};
  std::vector<uint64_t> clients;
  for (const OwedReply& each : std::get<std::vector<OwedReply>>(receiver)) {
    if (clients.empty() || clients.back() != each.client) clients.push_back(each.client);
  }
  return clients;
}

void InFlightRequests::note_writer(uint64_t client, NodeIndex writer) {
  if (writer == kNoNode) return;
  if (Client* found = replies_.find_client(client)) writers_.note(*found, writer);
}

}  // namespace dyno
