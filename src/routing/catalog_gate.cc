// SPDX-License-Identifier: Apache-2.0
#include "src/routing/catalog_gate.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "protocol/words.h"
#include "src/config/config.h"

namespace dyno {
namespace {

// The others are what an operator needs to find out what is wrong, and to recover.
bool needs_lease(const Client& client, const CommandSpec& spec, Args args) {
  if (spec.name == "EXEC") return client.in_multi;
  // A weaker level would lift the need for it. The default user cannot have been deleted.
  const auto is_level = [](std::string_view word) {
    return to_lower(word).ends_with("consistency");
  };
  if (spec.name == "RING|CONSISTENCY" || spec.name == "CONFIG|SET") {
    return std::ranges::any_of(args, is_level) && client.facts.user_name() != "default";
  }
  const bool leaves = spec.name.ends_with("UNSUBSCRIBE");
  return (spec.flags & (kWrite | kReadonly | kPubSub | kRunsScript)) != 0 && !leaves &&
         (spec.flags & kAdmin) == 0;
}

}  // namespace

CatalogGate::CatalogGate(CatalogAccess& catalog, const CommandTable& commands, const Config& config,
                         ClientReplies& replies, ClientHome& home)
    : catalog_(catalog), commands_(commands), config_(config), replies_(replies), home_(home) {
  constexpr std::string_view kHeads[] = {"ACL|", "CONFIG|", "EXEC", "FT.", "FUNCTION|"};
  for (const CommandSpec& spec : commands.all()) {
    may_change_.push_back(
        std::ranges::any_of(kHeads, [&](auto head) { return spec.name.starts_with(head); }));
  }
}

bool CatalogGate::is_change(const Client& client, const CommandSpec& spec, Args args) const {
  if (spec.name != "EXEC") return catalog_.is_change(spec, args);
  return !client.multi_failed && std::ranges::any_of(client.queue, [this](const auto& queued) {
    return may_change_[commands_.index_of(*queued.spec)] &&
           catalog_.is_change(*queued.spec, queued.args);
  });
}

Take CatalogGate::take(Client& client, const CommandSpec& spec, Args args, bool takes_turn) {
  const bool has_turn = client.catalog_turn != nullptr && !client.catalog_turn->has_lapsed.load();
  const bool lacks_turn = takes_turn && !has_turn && is_change(client, spec, args);
  const bool lacks_lease = !client.is_internal && monotonic_us() >= catalog_.lease_us() &&
                           needs_lease(client, spec, args);
  if (!takes_turn && !lacks_lease) return Take::kHere;
  const std::string error = std::exchange(client.catalog_error, {});
  if (!lacks_turn && !lacks_lease) return Take::kHere;
  client.catalog_turn.reset();
  if (!error.empty()) return replies_.refuse(client, error);
  if (!client.pending.empty()) return park(client);
  const int64_t timeout_ms = config_.ring.timeout_ms.load();
  if (lacks_lease) {
    catalog_.await_lease(
        timeout_ms, [then = suspend(client)](std::string why) { then(nullptr, std::move(why)); });
  } else {
    catalog_.request_turn(timeout_ms, suspend(client));
  }
  return Take::kParked;
}

CatalogAccess::TurnThen CatalogGate::suspend(Client& client) {
  // The place is this thread's, and must end here.
  const std::weak_ptr barrier = replies_.add_barrier(client);
  hold_pipeline(client);
  return [this, barrier, id = client.id](std::shared_ptr<CatalogTurn> turn, std::string error) {
    home_.post([this, barrier, id, turn = std::move(turn), error = std::move(error)]() mutable {
      const ReplyPlace place = barrier.lock();
      Client* found = replies_.find_client(id);
      if (place == nullptr || found == nullptr) return;
      found->catalog_turn = std::move(turn);
      found->catalog_error = std::move(error);
      replies_.settle(id, place, {});
    });
  };
}

}  // namespace dyno
