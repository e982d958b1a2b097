// SPDX-License-Identifier: Apache-2.0
#include "src/routing/pop_recovery.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/number.h"
#include "protocol/resp_item.h"
#include "protocol/words.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

constexpr int64_t kInsistPauseUs = 200 * kMicrosPerMs;

bool is_refused_by_ring(std::string_view reply) {
  constexpr std::string_view kHeads[] = {"-TRYAGAIN ", "-NOREPLICAS ", "-CLUSTERDOWN ",
                                         "-LOADING "};
  return reply != kWithdrawnError &&
         std::ranges::any_of(kHeads, [&](auto head) { return reply.starts_with(head); });
}

bool pops_left(const CommandSpec& spec, Args args) {
  if (spec.name != "BLMPOP") return spec.name == "BLPOP";
  return is_word(args[3 + static_cast<size_t>(parse_int64(args[2]).value_or(0))], "LEFT");
}

}  // namespace

std::vector<std::string_view> undoing_of_pop(const CommandSpec& spec, Args args,
                                             std::string_view reply) {
  const bool is_of_list = spec.name == "BLPOP" || spec.name == "BRPOP" || spec.name == "BLMPOP";
  if (!is_of_list && !spec.name.starts_with("BZPOP") && spec.name != "BZMPOP") return {};
  // The key, and then the elements, or each member with its score.
  std::vector<std::string_view> taken;
  while (const std::optional<RespItem> item = take_resp_item(&reply)) {
    if (!item->is_aggregate()) taken.push_back(item->text);
  }
  if (taken.size() < 2) return {};
  std::vector<std::string_view> words = {"ZADD", taken.front(), "NX"};
  if (is_of_list) words = {pops_left(spec, args) ? "LPUSH" : "RPUSH", taken.front()};
  words.insert(words.end(), taken.rbegin(), taken.rend() - 1);
  return words;
}

void PopRecovery::recall(const Request& pop, Told told) {
  Request request;
  request.is_recall = true;
  request.request_id = pop.request_id;
  request.level = pop.level;
  request.keys = {pop.keys.front()};
  // A leader of peer protocol 2 knows no recalls, and runs this command instead.
  request.context = encode(SessionFacts());
  append_request(&request.command, {"PING"});
  insist(request, monotonic_us() + PopReplies::kKeptUs,
         [told = std::move(told)](std::optional<std::string> reply) {
           if (reply && (*reply == "+PONG\r\n" || is_refused_by_ring(*reply))) {
             reply = std::string(kUnknownOutcomeError);
           }
           told(std::move(reply));
         });
}

bool PopRecovery::put_back(const RoutedRequest& pop, const CommandSpec& spec, Args args,
                           std::string_view reply) {
  const std::vector<std::string_view> words = undoing_of_pop(spec, args, reply);
  if (words.empty()) return false;
  const auto key = std::ranges::find(pop.keys, words[1], &RequestKey::name);
  if (key == pop.keys.end()) return false;
  SessionFacts facts;
  facts.db = pop.facts.db;
  Request request;
  request.write = true;
  request.level = pop.level;
  request.keys = {*key};
  request.context = encode(facts);
  append_request(&request.command, words);
  insist(request, monotonic_us() + PopReplies::kKeptUs, [](const std::optional<std::string>&) {});
  return true;
}

void PopRecovery::insist(const Request& request, int64_t end_us, const Told& told) {
  in_flight_.send(request, 0, 0, [this, request, end_us, told](std::string reply) {
    const int64_t again_us = monotonic_us() + kInsistPauseUs;
    const bool lacks_room =
        request.write && (reply.starts_with("-OOM ") || reply.starts_with("-MISCONF "));
    if ((!is_refused_by_ring(reply) && !lacks_room) || is_closed_ || again_us > end_us) {
      return told(std::move(reply));
    }
    alarms_.set(again_us, [this, request, end_us, told] { insist(request, end_us, told); });
    told(std::nullopt);
  });
}

}  // namespace dyno
