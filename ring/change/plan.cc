// SPDX-License-Identifier: Apache-2.0
#include "ring/change/plan.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "protocol/number.h"
#include "protocol/words.h"
#include "ring/change/layout.h"

namespace dyno {
namespace {

// The values are their letters in an id.
enum class Action : char { kAdd = 'a', kLeave = 'l', kRemove = 'r', kRebalance = 'b' };
// The numbers of members, or for kRebalance of racks, with what is to become of each.
using Choices = std::map<uint16_t, Action>;

constexpr size_t kDigestDigits = 8;

std::optional<Action> action_of(std::string_view word) {
  if (is_word(word, "ADD")) return Action::kAdd;
  if (is_word(word, "LEAVE")) return Action::kLeave;
  if (is_word(word, "REMOVE")) return Action::kRemove;
  if (is_word(word, "REBALANCE")) return Action::kRebalance;
  return std::nullopt;
}

void add_to_edit(Action action, uint16_t number, MemberEdit* edit) {
  switch (action) {
    case Action::kAdd:
      return edit->add.push_back(number);
    case Action::kLeave:
      return edit->leave.push_back(number);
    case Action::kRemove:
      return edit->remove.push_back(number);
    case Action::kRebalance:
      return edit->rebalance.push_back(static_cast<RackNumber>(number));
  }
}

std::string quoted_word(std::string_view word) {
  constexpr size_t kShownBytesMax = 128;
  std::string text(word.substr(0, kShownBytesMax));
  std::ranges::replace_if(
      text, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  return "'" + text + "'";
}

class PlanReader {
 public:
  PlanReader(const RingDocument& document, const MemberFacts& facts)
      : document_(document), facts_(facts) {}

  [[nodiscard]] MemberPlan read(std::span<const std::string_view> words) {
    MemberPlan plan{.edit = {.may_drop_racks = true}};
    while (!words.empty() && plan.error.empty()) {
      const auto end = std::find_if(words.begin() + 1, words.end(),
                                    [](std::string_view word) { return action_of(word); });
      plan.error = read_action({words.begin(), end});
      words = {end, words.end()};
    }
    for (const auto& [node, action] : nodes_) add_to_edit(action, node, &plan.edit);
    for (const auto& [rack, action] : racks_) add_to_edit(action, rack, &plan.edit);
    return plan;
  }

 private:
  [[nodiscard]] std::string read_action(std::span<const std::string_view> words) {
    const std::optional<Action> action = action_of(words.front());
    if (!action) return quoted_word(words.front()) + ": expected ADD, LEAVE, REMOVE or REBALANCE";
    if (words.size() == 1 && action != Action::kRebalance) {
      return quoted_word(words.front()) + ": expected a node, RACK dc:rack or DC dc after it";
    }
    if (words.size() == 1) return choose(*action, members([](const auto&) { return true; }));
    for (size_t at = 1; at < words.size(); ++at) {
      const std::string_view kind = words[at];
      const bool has_kind = is_word(kind, "NODE") || is_word(kind, "RACK") || is_word(kind, "DC");
      if (has_kind && ++at == words.size()) return quoted_word(kind) + ": expected a name after it";
      const std::string error = is_word(kind, "RACK") ? read_rack(*action, words[at])
                                : is_word(kind, "DC") ? read_dc(*action, words[at])
                                                      : read_node(*action, words[at]);
      if (!error.empty()) return quoted_word(words[at]) + ": " + error;
    }
    return "";
  }

  [[nodiscard]] std::string read_node(Action action, std::string_view word) {
    NodeIndex node = document_.find_member(word);
    for (NodeIndex each = 0; node == kNoNode && each < document_.members.size(); ++each) {
      const bool is_member = document_.members[each].role != Role::kDeparted;
      if (is_member && facts_.addresses[each].text() == word) node = each;
    }
    if (node != kNoNode) return choose(action, {node});
    return "expected the address or name of a node as RING STATUS shows it, RACK dc:rack or DC dc";
  }

  [[nodiscard]] std::string read_rack(Action action, std::string_view word) {
    const std::vector<NodeIndex> found = members([&](const RingDocument::Rack& rack) {
      return word == rack.name || word == document_.dcs[rack.dc] + ":" + rack.name;
    });
    if (found.empty()) return "expected a rack of this ring, as dc:rack";
    const auto rack_of = [this](NodeIndex node) { return document_.members[node].rack; };
    if (std::ranges::count(found, rack_of(found.front()), rack_of) != std::ssize(found)) {
      return "several data centers have that rack: expected dc:rack";
    }
    return choose(action, found);
  }

  [[nodiscard]] std::string read_dc(Action action, std::string_view word) {
    const std::vector<NodeIndex> found =
        members([&](const RingDocument::Rack& rack) { return word == document_.dcs[rack.dc]; });
    return found.empty() ? "expected a data center of this ring" : choose(action, found);
  }

  // Those that operators see, of the racks that match.
  [[nodiscard]] std::vector<NodeIndex> members(const auto& matches) const {
    std::vector<NodeIndex> found;
    for (NodeIndex node = 0; node < document_.members.size(); ++node) {
      const RingDocument::Member& member = document_.members[node];
      const bool is_listed = member.role != Role::kDeparted && member.role != Role::kLeft;
      if (is_listed && matches(document_.racks[member.rack - 1])) found.push_back(node);
    }
    return found;
  }

  [[nodiscard]] std::string choose(Action action, const std::vector<NodeIndex>& nodes) {
    for (const NodeIndex node : nodes) {
      if (action == Action::kRebalance) {
        racks_[document_.members[node].rack] = action;
      } else if (nodes_.try_emplace(node, action).first->second != action) {
        return "expected one action for the node " + facts_.addresses[node].text();
      }
    }
    return "";
  }

  const RingDocument& document_;
  const MemberFacts& facts_;
  Choices nodes_;
  Choices racks_;
};

// "-a3.5-a9" for 3, 4, 5 and 9.
void append_runs(Action action, const auto& ascending, std::string* text) {
  for (size_t first = 0, last = 0; first < ascending.size(); first = ++last) {
    while (last + 1 < ascending.size() && ascending[last + 1] == ascending[last] + 1) ++last;
    *text += std::string{'-', static_cast<char>(action)} + std::to_string(ascending[first]);
    if (last != first) *text += "." + std::to_string(ascending[last]);
  }
}

bool read_run(std::string_view run, MemberEdit* edit) {
  if (std::string_view("alrb").find(run.front()) == run.npos) return false;
  const auto action = static_cast<Action>(run.front());
  const size_t dot = std::min(run.find('.'), run.size());
  const std::optional<uint64_t> first = parse_uint64(run.substr(1, dot - 1));
  const std::optional<uint64_t> last =
      dot == run.size() ? first : parse_uint64(run.substr(dot + 1));
  const size_t most = action == Action::kRebalance ? size_t{kRacksMax} : size_t{kNodesMax};
  if (!first || !last || *first > *last || *last > most) return false;
  for (uint64_t number = *first; number <= *last; ++number) {
    add_to_edit(action, static_cast<uint16_t>(number), edit);
  }
  return edit->add.size() + edit->leave.size() + edit->remove.size() <= kNodesMax &&
         edit->rebalance.size() <= kRacksMax;
}

// Members without ranges are left out, so that a spare that joins outdates no plan.
std::string layout_text(const Layout& layout) {
  std::string text;
  for (size_t node = 0; node < layout.size(); ++node) {
    for (const TokenRange& range : layout[node]) {
      text += std::to_string(node) + ":" + std::to_string(range.first) + ",";
    }
  }
  return text + ";";
}

}  // namespace

MemberPlan read_plan(std::span<const std::string_view> words, const RingDocument& document,
                     const MemberFacts& facts) {
  return PlanReader(document, facts).read(words);
}

std::string plan_id(const MemberEdit& edit, const RingDocument& edited) {
  std::string actions;
  append_runs(Action::kAdd, edit.add, &actions);
  append_runs(Action::kLeave, edit.leave, &actions);
  append_runs(Action::kRemove, edit.remove, &actions);
  append_runs(Action::kRebalance, edit.rebalance, &actions);
  const std::string effect =
      actions + layout_text(settled_layout(edited)) + layout_text(target_layout(edited));
  char digest[kDigestDigits + 1];
  (void)std::snprintf(digest, sizeof digest, "%08x",
                      XXH32(effect.data(), effect.size(), static_cast<uint32_t>(edited.founding)));
  return digest + actions;
}

MemberPlan plan_of_id(std::string_view id, bool is_forced, const RingDocument& document,
                      const MemberFacts& facts) {
  MemberPlan plan{.edit = {.may_drop_racks = true, .is_forced = is_forced}};
  const std::vector<std::string_view> parts = plain_words(id, "-");
  const auto is_run = [&](std::string_view run) { return read_run(run, &plan.edit); };
  if (parts.size() < 2 || parts.front().size() != kDigestDigits ||
      !std::all_of(parts.begin() + 1, parts.end(), is_run)) {
    return {.error = quoted_word(id) + ": expected the id that RING PLAN has shown"};
  }
  RingDocument edited = document;
  plan.error = apply_edit(plan.edit, facts, &edited).reason;
  if (plan.error.empty() && plan_id(plan.edit, edited) != id) {
    plan.error = "the layout has changed since that plan was made: run RING PLAN again";
  }
  return plan;
}

}  // namespace dyno
