// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/steps.h"

#include <utility>

#include "engine/execution/executor.h"
#include "engine/execution/key_locks.h"
#include "engine/types/timeseries/replies.h"
#include "protocol/peer_codec.h"
#include "protocol/resp_item.h"

namespace dyno::timeseries {
namespace {

constexpr Error kOutOfReach =
    "ERR TSDB: a linked series cannot be reached from here: give both keys the same hash tag";

}  // namespace

bool lacks_series(std::string_view reply) {
  const std::optional<RespItem> item = take_resp_item(&reply);
  return item && item->kind == '-' && (item->text == kNoSeries || item->text == kOtherType);
}

bool is_internal_call(Context& context) {
  if (context.session.is_forwarded || context.session.part_of != nullptr) return true;
  context.error("ERR " + std::string(context.spec->name) + " is only for the nodes of a ring");
  return false;
}

bool Steps::are_possible() {
  context_.begins_anew = context_.locks == nullptr && context_.session.remote_calls == nullptr;
  return !context_.begins_anew;
}

bool Steps::reach(std::string_view key, std::string_view own) {
  if (context_.session.remote_calls != nullptr) return true;
  const KeyHash hash = context_.hash(key);
  if (context_.session.is_routed) return hash.token == context_.hash(own).token;
  return context_.executor.lock_also(context_, hash.slot());
}

std::string Steps::run(const Words& words) {
  const CommandSpec& spec = *context_.executor.commands().find(words);
  Session& session = context_.session;
  ByteBuffer buffer;
  Reply reply(&buffer, context_.reply.version());
  if (session.remote_calls == nullptr) {
    const CommandSpec* former = std::exchange(session.part_of, context_.spec);
    context_.executor.run_inside(context_, spec, words, reply, /*is_told=*/true);
    session.part_of = former;
  } else if (!session.remote_calls->call(spec, words, reply)) {
    reply.error("TRYAGAIN the transaction has failed");
  }
  return std::string(buffer.view());
}

std::optional<std::string> Steps::call(const Words& words, bool may_lack) {
  if (have_failed()) return std::nullopt;
  const std::string reply = run(words);
  if (may_lack && lacks_series(reply)) return std::nullopt;
  if (reply.starts_with('-')) {
    context_.failed = true;
    context_.reply.raw(reply);
    return std::nullopt;
  }
  std::string_view rest = reply;
  return std::string(take_resp_item(&rest).value_or(RespItem()).text);
}

std::optional<LinkState> Steps::links_of(std::string_view key, bool may_lack) {
  const std::optional<std::string> bytes = call({"TS._ASK", key, "LINKS"}, may_lack);
  LinkState state;
  if (!bytes || (!read_body(*bytes, &state) && refuses(context_, kUnreadable))) return {};
  return state;
}

std::optional<LinkState> Steps::held_links_of(std::string_view key) {
  std::optional<LinkState> state = links_of(key);
  if (!state) return state;
  Links& links = state->links;
  if (links.has_source && reach(links.source, key)) {
    const std::optional<LinkState> source = links_of(links.source, /*may_lack=*/true);
    links.has_source = source && source->links.rule_for(key) != nullptr;
  }
  std::erase_if(links.rules, [&](const Rule& rule) {
    if (!reach(rule.destination, key)) return false;
    const std::optional<LinkState> destination = links_of(rule.destination, /*may_lack=*/true);
    return !destination || !destination->links.comes_from(key);
  });
  return have_failed() ? std::nullopt : state;
}

std::string Steps::latest_of(std::string_view key) {
  const std::optional<LinkState> state = links_of(key);
  if (!state || !state->links.has_source) return {};
  const std::string& source = state->links.source;
  if (!reach(source, key) && refuses(context_, kOutOfReach)) return {};
  return call({"TS._ASK", source, "OPEN", key}, /*may_lack=*/true).value_or("");
}

std::optional<Rows> Steps::rows_of(std::string_view key, Args words, const Query& query) {
  const std::string latest = query.wants_latest ? latest_of(key) : "";
  Words step = {"TS._ASK", key, "ROWS", latest, query.is_reverse ? "1" : "0"};
  step.insert(step.end(), words.begin(), words.end());
  const std::optional<std::string> bytes = call(step);
  if (!bytes) return std::nullopt;
  Rows rows;
  const bool is_good =
      read_body(*bytes, &rows) && rows.values.size() == rows.size() * query.width();
  return refuses(context_, is_good ? "" : kUnreadable) ? std::nullopt : std::optional(rows);
}

}  // namespace dyno::timeseries
