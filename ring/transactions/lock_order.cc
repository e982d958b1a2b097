// SPDX-License-Identifier: Apache-2.0
#include "ring/transactions/lock_order.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "protocol/peer_codec.h"

namespace dyno {
namespace {

constexpr size_t kOrderHeadBytes = 1 + sizeof(uint32_t);
constexpr size_t kVerdictBytes = 1 + sizeof(NodeIndex);
constexpr int64_t kLockTimeoutMaxUs = 3'600'000'000;

struct OwnerBody {
  NodeIndex node = 0;
  Token token = 0;
  std::string_view key;

  void visit(auto& codec) { codec(node, token, key); }
};

struct OrderBody {
  LockOrder& order;
  uint8_t verb = 0;
  uint8_t level = 0;
  bool is_extended = false;
  std::vector<OwnerBody> others = {};

  void visit(auto& codec) {
    codec(verb, order.id.process, order.id.number, order.is_exclusive, order.is_whole,
          order.is_patient, order.prepares, order.extends, level, order.age, order.timeout_us,
          others);
    if (is_extended) {
      codec(order.is_atomic, order.may_end, order.patience_us, order.decider, order.participants);
    }
    const auto last = order.is_atomic ? LockOrder::Verb::kFinish : LockOrder::Verb::kResolve;
    codec.require(verb <= static_cast<uint8_t>(last) && is_level(level) && order.timeout_us > 0 &&
                  order.timeout_us <= kLockTimeoutMaxUs && order.patience_us >= 0 &&
                  order.patience_us <= kLockTimeoutMaxUs);
  }
};

}  // namespace

std::optional<GroupId> deciding_group(std::string_view context) {
  if (!context.starts_with('\3') || context.size() <= kOrderHeadBytes ||
      context[kOrderHeadBytes] != static_cast<char>(LockOrder::Verb::kDecide)) {
    return std::nullopt;
  }
  std::string copy(context);
  const std::optional<LockOrder> order = take_lock_order(&copy);
  return order ? std::optional(order->decider.group) : std::nullopt;
}

std::string with_lock_order(const LockOrder& order, std::string_view context) {
  LockOrder fields = order;
  OrderBody body{fields, static_cast<uint8_t>(order.verb), static_cast<uint8_t>(order.level),
                 order.is_atomic || order.may_end};
  for (const Owner& other : order.others) {
    body.others.push_back({other.node, other.key.token, other.key.name});
  }
  std::string out(kOrderHeadBytes, body.is_extended ? '\3' : '\2');
  BodyWriter writer(&out);
  body.visit(writer);
  const auto size = static_cast<uint32_t>(out.size() - kOrderHeadBytes);
  std::memcpy(&out[1], &size, sizeof size);
  return out.append(context);
}

std::optional<LockOrder> take_lock_order(std::string* context) {
  uint32_t size = 0;
  if (context->size() < kOrderHeadBytes) return std::nullopt;
  std::memcpy(&size, &(*context)[1], sizeof size);
  if (size > context->size() - kOrderHeadBytes) return std::nullopt;
  LockOrder order;
  OrderBody body{.order = order, .is_extended = context->front() == '\3'};
  if (!read_body(std::string_view(*context).substr(kOrderHeadBytes, size), &body)) {
    return std::nullopt;
  }
  order.verb = static_cast<LockOrder::Verb>(body.verb);
  order.level = static_cast<Level>(body.level);
  for (const OwnerBody& other : body.others) {
    order.others.push_back({other.node, {0, std::string(other.key), other.token}});
  }
  context->erase(0, kOrderHeadBytes + size);
  return order;
}

std::string with_verdict(LockVerdict verdict, NodeIndex node, std::string_view replies) {
  std::string out(kVerdictBytes, static_cast<char>(verdict));
  std::memcpy(&out[1], &node, sizeof node);
  return out.append(replies);
}

std::string with_standing(LockStanding standing, NodeIndex node, std::string_view replies) {
  std::string out = with_verdict(LockVerdict::kStands, node, {});
  BodyWriter writer(&out);
  writer(standing, replies);
  return out;
}

LockReply read_verdict(std::string answer) {
  const auto verdict =
      answer.size() < kVerdictBytes ? LockVerdict::kUnknown : LockVerdict{answer.front()};
  if (verdict == LockVerdict::kRefused) {
    answer = answer.substr(0, answer.find("\r\n")) + "\r\n";
    // See coordinator.h.
    const bool is_unknown = answer.starts_with("-UNKNOWN") || answer.starts_with("-ERR Dynomite");
    return {is_unknown ? LockVerdict::kUnknown : LockVerdict::kRefused, kNoNode, std::move(answer)};
  }
  LockReply reply{verdict};
  std::string_view replies =
      std::string_view(answer).substr(std::min(kVerdictBytes, answer.size()));
  bool is_understood = verdict == LockVerdict::kDone || verdict == LockVerdict::kBusy ||
                       verdict == LockVerdict::kGone || verdict == LockVerdict::kCommitted;
  if (verdict == LockVerdict::kStands) {
    BodyReader reader(replies);
    reader(reply.standing, replies);
    is_understood = reader.finish();
    reply.verdict = LockVerdict::kDone;
  }
  if (!is_understood) {
    return {LockVerdict::kUnknown, kNoNode, "-UNKNOWN an owner's answer cannot be understood\r\n"};
  }
  std::memcpy(&reply.node, &answer[1], sizeof reply.node);
  reply.bytes = std::move(answer.erase(0, answer.size() - replies.size()));
  return reply;
}

}  // namespace dyno
