// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/forwarder.h"

#include <algorithm>
#include <optional>

#include "protocol/check.h"
#include "ring/coordinator/error_replies.h"
#include "ring/core/planted_fault.h"
#include "ring/transactions/lock_order.h"

namespace dyno {

void Forwarder::send(Now now, Operation& op, NodeIndex node) {
  op.enter(Operation::Phase::kForwarded);
  op.asked_us = now.mono_us;
  op.forward.tried.push_back(node);
  op.forward.pending.push_back(node);
  Forward body;
  body.hops = static_cast<uint8_t>(op.request.hops + 1);
  body.level = static_cast<uint8_t>(op.request.level);
  body.write = op.request.write;
  if (op.request.deadline_us != kNever) {
    int64_t left = (op.request.deadline_us - now.mono_us) / kMicrosPerMs;
    // The owner should give up first: it knows better what has happened.
    left -= left / 16;
    body.timeout_ms = static_cast<uint32_t>(std::clamp<int64_t>(left, 1, 1 << 30));
  }
  body.keys.reserve(op.request.keys.size());
  for (const RequestKey& key : op.request.keys) body.keys.push_back({key.db, key.name});
  body.context = op.request.context;
  body.command = op.request.command;
  std::string extensions;
  Pinned pinned{op.request.only_node != kNoNode};
  if (pinned.is_pinned) append_extension(kPinnedTag, pinned, &extensions);
  Withdrawable withdrawable{op.request.is_withdrawable};
  if (withdrawable.is_withdrawable) append_extension(kWithdrawableTag, withdrawable, &extensions);
  Inquiry inquiry{op.request.is_inquiry};
  if (inquiry.is_inquiry) append_extension(kInquiryTag, inquiry, &extensions);
  Leased leased{op.request.may_use_lease};
  if (leased.may_use_lease) append_extension(kLeasedTag, leased, &extensions);
  if (op.request.request_id.number != 0) {
    append_extension(op.request.is_recall ? kRecallTag : kRequestIdTag, op.request.request_id,
                     &extensions);
  }
  const std::optional<int64_t> epoch_ms = replicas_.view().nodes[node].epoch_ms;
  if (op.request.write && op.request.deadline_us != kNever && epoch_ms) {
    Expiry expiry{*epoch_ms + op.request.deadline_us / kMicrosPerMs};
    append_extension(kExpiryTag, expiry, &extensions);
  }
  body.extensions = extensions;
  write_message(MessageKind::kForward, op.id, body, &outbox_.to_nodes[node]);
  counts_.forwarded += op.request.client_requests;
  ++counts_.batches;
  if (op.forward.tried.size() > 1) counts_.failed_over += op.request.client_requests;
}

void Forwarder::send_withdrawal(const Operation& op) {
  for (const NodeIndex node : op.forward.pending) {
    write_message_bytes(MessageKind::kWithdraw, kSkip, op.id, {}, &outbox_.to_nodes[node]);
  }
}

NextStep Forwarder::handle_reply(Operation& op, NodeIndex from, const ForwardReply& reply) const {
  ForwardState& state = op.forward;
  std::erase(state.abandoned, from);
  const auto pending = std::ranges::find(state.pending, from);
  if (pending == state.pending.end()) return NextStep::kWait;
  state.pending.erase(pending);
  const auto outcome = static_cast<Outcome>(reply.outcome);
  state.maybe_applied |= outcome == Outcome::kUnknown;
  // This node has begun to run a repeatable request itself, since the other one took long.
  if (op.phase() != Operation::Phase::kForwarded) return NextStep::kWait;
  op.reply = std::string(reply.bytes);
  if (!read_extension(reply.extensions, kQuietTag, &op.quiet)) op.quiet = {0};
  if (WasServed served;
      op.request.is_withdrawable && read_extension(reply.extensions, kServedTag, &served)) {
    op.was_served = served.was_served;
  }
  if (outcome == Outcome::kDone || (outcome == Outcome::kUnknown && op.request.runs_once())) {
    if (op.request.runs_once()) state.writer = from;
    return op.conclude(outcome);
  }
  if (!state.pending.empty()) return NextStep::kWait;
  return may_pass_over(op, outcome) ? NextStep::kTryElsewhere : op.conclude(Outcome::kNotApplied);
}

bool Forwarder::may_pass_over(const Operation& op, Outcome outcome) const {
  return outcome == Outcome::kElsewhere || op.request.may_use_lease ||
         !replicas_.rule(op.request.level).has_one_runner();
}

NextStep Forwarder::lose(Now now, Operation& op, NodeIndex node) const {
  DYNO_CHECK(op.phase() == Operation::Phase::kForwarded);
  const auto pending = std::ranges::find(op.forward.pending, node);
  if (pending == op.forward.pending.end()) return NextStep::kWait;
  op.forward.pending.erase(pending);
  op.forward.maybe_applied = true;
  if (is_planted(PlantedFault::kRefusesLate)) {
    op.forward.maybe_applied = false;
    return op.conclude(Outcome::kNotApplied, replicas_.refusal_for(op.tokens));
  }
  if (op.request.request_id.number != 0) {
    op.forward.doubt(now, op.request.request_id.term);
  } else if (op.request.runs_once() && !is_planted(PlantedFault::kRetriesWrites)) {
    return op.conclude_unknown();
  }
  return op.forward.pending.empty() ? NextStep::kTryElsewhere : NextStep::kWait;
}

Request Forwarder::request_of(Now now, const Forward& forward) const {
  Request request;
  request.write = forward.write;
  request.level = static_cast<Level>(forward.level);
  request.hops = forward.hops;
  request.deadline_us =
      forward.timeout_ms == 0 ? kNever : now.mono_us + forward.timeout_ms * kMicrosPerMs;
  request.keys.reserve(forward.keys.size());
  for (const KeyName& name : forward.keys) request.keys.push_back(replicas_.key_of(name));
  request.context = forward.context;
  request.command = forward.command;
  Pinned pinned;
  if (read_extension(forward.extensions, kPinnedTag, &pinned) && pinned.is_pinned) {
    request.only_node = replicas_.self();
    request.is_under_locks = has_lock_order(request.context);
    Inquiry marked;
    request.is_inquiry =
        read_extension(forward.extensions, kInquiryTag, &marked) && marked.is_inquiry;
  }
  const uint8_t request_id_tag = request.write ? kRequestIdTag : kRecallTag;
  if (!read_extension(forward.extensions, request_id_tag, &request.request_id))
    request.request_id = {};
  request.is_recall = !request.write && request.request_id.number != 0;
  if (Withdrawable marked; read_extension(forward.extensions, kWithdrawableTag, &marked)) {
    request.is_withdrawable = marked.is_withdrawable;
  }
  if (Leased marked; !request.write && read_extension(forward.extensions, kLeasedTag, &marked)) {
    request.may_use_lease = marked.may_use_lease;
  }
  return request;
}

std::string Forwarder::check_arrival(Now now, const Forward& forward, Request* request) {
  if (request->hops != 1 || request->keys.empty()) {
    return resp_error("TRYAGAIN the request was forwarded too often");
  }
  Expiry expiry;
  if (!read_extension(forward.extensions, kExpiryTag, &expiry)) return {};
  // Later its client has gone on, and this would undo what it has written since.
  if (now.unix_ms > expiry.unix_ms) return resp_error("TRYAGAIN the request has arrived too late");
  // See send() for the sixteenth.
  const int64_t given_ms = int64_t{forward.timeout_ms} * 16 / 15;
  request->has_come_late = expiry.unix_ms - now.unix_ms < given_ms - kLastPopsUs / kMicrosPerMs;
  if (expiry.unix_ms - now.unix_ms < forward.timeout_ms) {
    request->deadline_us = now.mono_us + (expiry.unix_ms - now.unix_ms) * kMicrosPerMs;
  }
  return {};
}

}  // namespace dyno
