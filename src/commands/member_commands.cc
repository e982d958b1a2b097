// SPDX-License-Identifier: Apache-2.0
//
// The subcommands of RING by which operators change its members. Those that edit the ring's
// document block their client until the nodes have agreed; RING TASKS shows the rest.
#include <memory>
#include <string>
#include <utility>

#include "engine/execution/blocking.h"
#include "protocol/words.h"
#include "ring/change/change_text.h"
#include "ring/change/plan.h"
#include "src/commands/families.h"
#include "src/commands/ring_commands.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

// The document, and what this node knows of each of its members.
struct Members {
  explicit Members(const RingNode& node) : topology(node.topology()), facts(node.member_facts()) {
    const size_t count = topology->nodes().size();
    facts.is_up.resize(count);
    facts.memory.resize(count);
    facts.addresses.resize(count);
  }

  SharedTopology topology;
  MemberFacts facts;
};

void submit_edit(Context& c, RingNode& node, MemberEdit edit, std::string_view agreed) {
  auto waiter = std::make_shared<Waiter>();
  waiter->protocol = c.session.protocol;
  waiter->wake = c.session.wake;
  waiter->give_up = [](Reply& reply) {
    reply.error("ERR the ring may still agree: see RING TASKS");
  };
  c.session.waiter = waiter;
  node.submit(std::move(edit), [waiter, agreed](const std::string& refusal) {
    if (!waiter->claim()) return;
    Reply reply(&waiter->reply, waiter->protocol);
    refusal.empty() ? reply.simple(agreed) : reply.error("ERR " + refusal);
    waiter->state.store(Waiter::kServed);
    waiter->wake(waiter);
  });
}

void plan_members(Context& c) {
  RingNode* node = require_ring(c, parts_of<MemberFamily>(c).ring);
  if (node == nullptr) return;
  const Members members(*node);
  const RingDocument& present = members.topology->document();
  const bool is_forced = c.args.size() > 3 && is_word(c.args.back(), "FORCE");
  const Args words = c.args.subspan(2, c.args.size() - (is_forced ? 3 : 2));
  MemberPlan plan = read_plan(words, present, members.facts);
  if (!plan.error.empty()) return c.error("ERR " + plan.error);
  plan.edit.is_forced = is_forced;
  RingDocument edited = present;
  if (const EditRefusal refusal = apply_edit(plan.edit, members.facts, &edited)) {
    return c.error("ERR " + refusal.reason);
  }
  if (edited.bytes() == present.bytes()) return c.reply.verbatim("nothing would change\n");
  c.reply.verbatim(describe_plan(present, edited, members.facts) + "to begin: RING COMMIT " +
                   plan_id(plan.edit, edited) + (is_forced ? " FORCE\n" : "\n"));
}

void commit_plan(Context& c) {
  const bool is_forced = c.args.size() == 4 && is_word(c.args[3], "FORCE");
  if (c.args.size() > 3 && !is_forced) return c.error(errors::kSyntax);
  RingNode* node = require_ring(c, parts_of<MemberFamily>(c).ring);
  if (node == nullptr) return;
  const Members members(*node);
  MemberPlan plan = plan_of_id(c.args[2], is_forced, members.topology->document(), members.facts);
  if (!plan.error.empty()) return c.error("ERR " + plan.error);
  submit_edit(c, *node, std::move(plan.edit), "change begun; RING TASKS tells when it is done");
}

void leave_ring(Context& c) {
  RingNode* node = require_ring(c, parts_of<MemberFamily>(c).ring);
  if (node == nullptr) return;
  submit_edit(c, *node, {.leave = {node->self()}},
              "leaving; RING STATUS tells when this node may be stopped");
}

void abort_members(Context& c) {
  RingNode* node = require_ring(c, parts_of<MemberFamily>(c).ring);
  if (node == nullptr) return;
  submit_edit(c, *node, {.aborts = true}, "change aborted; the old layout stays");
}

namespace member_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kLooks = kAdmin | kNoScript | kLoading | kStale;
constexpr uint32_t kEdits = kLooks | kDangerous | kNoMulti;
constexpr std::string_view kByNodes = "O(N) with N the number of nodes";

// clang-format off
const CommandSpec kRows[] = {
    {"RING|PLAN", -3, kLooks, {}, kGroup, "7.2.0", kByNodes,
     "Shows what a change of the members would do, and the id by which it is committed.",
     "(ADD | LEAVE | REMOVE | REBALANCE) [NODE | RACK | DC] [target [target ...]] [FORCE]",
     plan_members},
    {"RING|COMMIT", -3, kEdits, {}, kGroup, "7.2.0", kByNodes,
     "Begins the change that RING PLAN has shown, unless the layout has changed since.",
     "id [FORCE]", commit_plan},
    {"RING|LEAVE", 2, kEdits, {}, kGroup, "7.2.0", kByNodes,
     "Hands this node's keys to the other nodes of its rack, and takes it out of the ring.", "",
     leave_ring},
    {"RING|ABORT", 2, kEdits, {}, kGroup, "7.2.0", kByNodes,
     "Ends a change of the members with the old layout, unless the new owners already serve.",
     "", abort_members},
};
// clang-format on

}  // namespace member_table
}  // namespace

const std::span<const CommandSpec> kMemberCommands{member_table::kRows};

}  // namespace dyno
