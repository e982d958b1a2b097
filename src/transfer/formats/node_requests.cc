// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/node_requests.h"

#include <algorithm>

#include "protocol/number.h"
#include "src/peers/serving/request_text.h"

namespace dyno {

std::optional<NodeFacts> begin_transfer(ServerLink& node) {
  const std::optional<std::string_view> reply = node.must({"TRANSFER", "BEGIN"});
  const auto facts = reply ? elements_of_reply(*reply) : std::nullopt;
  if (!facts || facts->size() < 5) return node.fail("expected a node of Dyno"), std::nullopt;
  const auto number = [&](size_t at) { return integer_of_reply((*facts)[at]).value_or(0); };
  // Dyno 0.3.0 does not say whether it takes keys of several owners.
  return NodeFacts{number(0) != 0, number(1),      number(2),
                   number(3) != 0, number(4) != 0, number(facts->size() > 5 ? 5 : 0) != 0};
}

// A whole-keyspace read at a quorum level does that.
bool catch_up_rack(ServerLink& node) {
  if (!node.must({"CLIENT", "CONSISTENCY", "READ", "dc_quorum"})) return false;
  const std::optional<std::string_view> reply = node.call({"DBSIZE"});
  if (reply && is_error_reply(*reply)) {
    return node.fail(
        "the file could lack writes of other racks; ask a node that reaches most of them, or "
        "take a RING SNAPSHOT of this one: " +
        reply_line(*reply));
  }
  return node.must({"CLIENT", "CONSISTENCY", "READ", "dc_one"}).has_value();
}

std::optional<DumpedKey> dumped_key_of(std::string_view reply) {
  const auto parts = elements_of_reply(reply);
  if (!parts || parts->size() != 2) return std::nullopt;
  return DumpedKey{integer_of_reply(parts->front()).value_or(-1),
                   bulk_of_reply(parts->back()).value_or("")};
}

bool KeyScan::next(std::vector<std::string>* keys) {
  keys->clear();
  if (cursor_ == "0") return false;
  if (cursor_.empty()) cursor_ = "0";
  const auto reply =
      of_ == Of::kHeld
          ? node_.must({"SCAN", cursor_, "COUNT", "10000", "SLOTS", "ALL", "DEADLINES", "HELD"})
      : of_ == Of::kDyno ? node_.must({"SCAN", cursor_, "COUNT", "1000", "SLOTS", "ALL"})
                         : node_.must({"SCAN", cursor_, "COUNT", "200"});
  if (!reply) return false;
  const std::string_view parts = reply->substr(reply->find('\n') + 1);
  const std::optional<std::string_view> cursor = bulk_of_reply(parts);
  const auto names = elements_of_reply(parts.substr(reply_size(parts)));
  if (!cursor || !names) return node_.fail("expected the reply to SCAN");
  cursor_ = *cursor;
  for (const std::string_view name : *names) keys->emplace_back(bulk_of_reply(name).value_or(""));
  return true;
}

bool is_transient_error(std::string_view reply) {
  constexpr std::string_view kBeginnings[] = {"-TRYAGAIN", "-CLUSTERDOWN", "-UNKNOWN",
                                              "-LOADING",  "-NOREPLICAS",  "-BUSY "};
  return std::ranges::any_of(kBeginnings, [&](auto each) { return reply.starts_with(each); });
}

std::optional<int64_t> info_number(std::string_view reply, std::string_view field) {
  const std::string head = "\n" + std::string(field) + ":";
  const size_t at = reply.find(head);
  if (at == reply.npos) return std::nullopt;
  reply.remove_prefix(at + head.size());
  return parse_int64(reply.substr(0, reply.find('\r')));
}

}  // namespace dyno
