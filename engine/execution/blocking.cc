// SPDX-License-Identifier: Apache-2.0
#include "engine/execution/blocking.h"

#include <cmath>

#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/value.h"
#include "protocol/number.h"

namespace dyno {
namespace {

constexpr std::string_view kTimeoutTooLong = "ERR timeout is out of range";

}  // namespace

bool read_timeout(Context& context, std::string_view text, double* timeout_s) {
  auto seconds = parse_double(text);
  if (!seconds) {
    context.error(errors::kTimeoutNotFloat);
    return false;
  }
  if (*seconds > kTimeoutSecondsMax) {
    context.error(kTimeoutTooLong);
    return false;
  }
  if (*seconds < 0) {
    context.error(errors::kTimeoutNegative);
    return false;
  }
  *timeout_s = *seconds;
  return true;
}

bool read_timeout_ms(Context& context, std::string_view text, int64_t* timeout_ms) {
  const auto ms = parse_int64(text);
  if (!ms) {
    context.error("ERR timeout is not an integer or out of range");
  } else if (*ms < 0) {
    context.error(errors::kTimeoutNegative);
  } else if (*ms > INT64_MAX - context.now_ms) {
    context.error(kTimeoutTooLong);
  } else {
    *timeout_ms = *ms;
    return true;
  }
  return false;
}

bool is_owed(const Key& key) {
  Context& context = key.context();
  // The length of a value that is on disk, if only in part, is not at hand.
  if (context.session.wait_id == 0 || !key.exists() || key.is_cold()) return false;
  SlotSide* side = context.keyspace.slot(context.hash(key.name()).slot()).side.get();
  const SlotSide::Queue* queue = side == nullptr ? nullptr : side->waiters(context.db, key.name());
  if (queue == nullptr) return false;
  size_t left = value_ops(key.entry()).length(key.entry());
  for (const std::shared_ptr<Waiter>& waiter : *queue) {
    if (waiter == context.session.former_waiter) break;
    const int state = waiter->state.load();
    const bool is_in_line = state == Waiter::kWaiting || state == Waiter::kAway;
    if (is_in_line && waiter->keeps_place && key.is(waiter->type) && --left == 0) return true;
  }
  return false;
}

void block(Context& context, const BlockRequest& request) {
  if (context.in_exec || context.session.never_blocks) {
    request.null_is_bulk ? context.reply.null() : context.reply.null_array();
    return;
  }
  auto waiter = std::make_shared<Waiter>();
  const Args args = request.args.empty() ? context.args : request.args;
  waiter->storage.assign(args.begin(), args.end());
  waiter->args.assign(waiter->storage.begin(), waiter->storage.end());
  waiter->spec = context.spec;
  waiter->type = request.type;
  waiter->db = context.db;
  waiter->protocol = context.session.protocol;
  waiter->permissions = context.session.permissions;
  waiter->has_destination = request.has_destination;
  waiter->destination = request.destination;
  waiter->destination_hash = context.hash(request.destination);
  waiter->serve = request.serve;
  waiter->is_ready = request.is_ready;
  waiter->wake = context.session.wake;
  waiter->note_reply = context.session.note_reply;
  waiter->takes_only_local = context.session.takes_only_local;
  waiter->keeps_place = context.session.wait_id != 0 && request.is_ready == nullptr;
  if (request.timeout_s > 0) {
    // Rounded up: a timeout is never shorter than asked for.
    waiter->deadline_ms = context.executor.wall_ms(context) +
                          static_cast<int64_t>(std::ceil(request.timeout_s * 1000));
  }
  if (request.retry_after_ms > 0) {
    const int64_t retry_ms = context.executor.wall_ms(context) + request.retry_after_ms;
    if (waiter->deadline_ms == 0 || retry_ms < waiter->deadline_ms) waiter->retry_ms = retry_ms;
  }
  for (std::string_view key : request.keys) {
    Slot& slot = context.keyspace.slot(context.hash(key).slot());
    if (slot.side == nullptr) slot.side.reset(new SlotSide);
    if (slot.side->wait(waiter, key, context.session.former_waiter)) waiter->keys.emplace_back(key);
  }
  if (context.session.former_waiter) context.session.former_waiter->state.store(Waiter::kServed);
  context.session.waiter = std::move(waiter);
}

}  // namespace dyno
