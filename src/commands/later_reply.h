// SPDX-License-Identifier: Apache-2.0
//
// For commands whose work is done by another thread: the client waits, but its thread does not.
#pragma once

#include <memory>
#include <string>

#include "engine/execution/blocking.h"
#include "engine/execution/context.h"

namespace dyno {

// The result answers the command from any thread: with the error, or with OK if that is empty.
[[nodiscard]] inline std::function<void(const std::string& error)> reply_later(Context& c) {
  auto waiter = std::make_shared<Waiter>();
  waiter->spec = c.spec;
  waiter->protocol = c.session.protocol;
  waiter->wake = c.session.wake;
  c.session.waiter = waiter;
  return [waiter](const std::string& error) {
    if (!waiter->claim()) return;
    Reply reply(&waiter->reply, waiter->protocol);
    if (!error.empty()) count_error(error);
    error.empty() ? reply.ok() : reply.error(error);
    waiter->state.store(Waiter::kServed);
    waiter->wake(waiter);
  };
}

}  // namespace dyno
