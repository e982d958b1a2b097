// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/request_rules.h"

#include <algorithm>

#include "src/routing/ring_gate.h"

namespace dyno {
namespace {

// Of the commands that Redis allows while it loads.
bool needs_lane_or_data(const Client& client, const CommandSpec& spec, Args args) {
  if (spec.name == "EXEC")
    return !client.multi_failed && (!client.queue.empty() || args.size() > 1);
  if (spec.name.starts_with("RING")) return spec.name != "RING|STATUS" && spec.name != "RING|TASKS";
  return spec.keys.first != 0 || spec.name.starts_with("DEBUG") || spec.name == "PUBLISH" ||
         spec.name.starts_with("PUBSUB");
}

}  // namespace

const CommandSpec* RequestRules::judged_command(const Client& client, Args args) const {
  const CommandSpec* spec = client.authenticated ? commands_.find(args) : nullptr;
  return spec != nullptr && spec->has_arity(args) ? spec : nullptr;
}

Ruling RequestRules::while_dormant(const Client& client, Args args) const {
  const CommandSpec* spec = judged_command(client, args);
  if (spec == nullptr) return {};
  if ((spec->flags & kLoading) == 0) return {Ruling::kRefused, spec, kLoadingError};
  const bool waits =
      needs_lane_or_data(client, *spec, args) || gate_->changes_catalog(client, *spec, args);
  return {waits ? Ruling::kWaits : Ruling::kRuns};
}

Ruling RequestRules::as_replica(const Client& client, Args args) const {
  const CommandSpec* spec = client.is_internal ? nullptr : judged_command(client, args);
  if (spec == nullptr) return {};
  if (mode_.get() == ReplicaMode::State::kLoading) {
    if ((spec->flags & (kLoading | kAdmin)) != 0 && !spec->writes(args)) return {};
    return {Ruling::kRefused, spec, kLoadingError};
  }
  if (!spec->writes(args) || !config_.import.read_only.load()) return {};
  return {Ruling::kRefused, spec, "READONLY You can't write against a read only replica."};
}

Ruling RequestRules::by_replica_minimum(Client& client, Args args) const {
  if (client.is_internal || is_dormant_) return {};
  const CommandSpec* spec = judged_command(client, args);
  if (spec == nullptr) return {};
  const auto is_refused = [&](const CommandSpec& each, Args its_args) {
    return each.writes(its_args) &&
           !(gate_ != nullptr && gate_->has_enough_replicas(each, its_args));
  };
  if (spec->name == "EXEC") {
    client.multi_failed |= std::ranges::any_of(client.queue, [&](const QueuedCommand& queued) {
      return is_refused(*queued.spec, queued.args);
    });
    return {};
  }
  if (!is_refused(*spec, args)) return {};
  return {Ruling::kRefused, spec, "NOREPLICAS Not enough good replicas to write."};
}

bool RequestRules::is_late_pop(const Client& client, Args args, int64_t now_us) const {
  constexpr uint32_t kPop = kBlocking | kWrite;
  const CommandSpec* spec = commands_.find(args);
  if (spec == nullptr || (spec->flags & kPop) != kPop) return false;
  if (client.in_multi || !client.pending.empty()) return false;
  return client.is_gone || now_us - client.sent_all_us > kLastPopsUs;
}

}  // namespace dyno
