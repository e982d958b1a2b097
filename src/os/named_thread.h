// SPDX-License-Identifier: Apache-2.0
//
// Starts threads, under the names that `top -H`, perf and core dumps show. The main thread keeps
// the process' name.
//
// The system may refuse a thread at any time. So those that a node cannot do without are started
// before it serves, and it only tries to get others.
#pragma once

#include <pthread.h>

#include <system_error>
#include <thread>
#include <utility>

#include "protocol/check.h"

namespace dyno {

// Only for the start of a node: a refusal ends the process. REQUIRES: at most 15 characters.
template <class Run>
[[nodiscard]] std::thread start_thread(const char* name, Run run) {
  return std::thread([name, run = std::move(run)] {
    DYNO_CHECK(::pthread_setname_np(::pthread_self(), name) == 0);
    run();
  });
}

// The result is not joinable if the system refuses.
template <class Run>
[[nodiscard]] std::thread try_thread(const char* name, Run run) {
  try {
    return start_thread(name, std::move(run));
  } catch (const std::system_error&) {
    return {};
  }
}

}  // namespace dyno
