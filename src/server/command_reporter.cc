// SPDX-License-Identifier: Apache-2.0
#include "src/server/command_reporter.h"

#include <string>

#include "engine/base/system_clock.h"
#include "src/clients/client.h"
#include "src/peers/serving/request_text.h"

namespace dyno {

void CommandReporter::show(Client& client, Args args, bool in_script) {
  if (client.is_reported_elsewhere && !in_script) return;
  const std::string from = in_script ? "lua" : client.facts.monitored_as();
  client.awaited_thread = monitors_.show(client.db, from, without_passwords(args));
}

void CommandReporter::note_done(const Client& client, const CommandSpec& spec, Args args,
                                uint64_t cycles, size_t reply_bytes, bool failed) {
  if (!client.is_load(spec)) [[unlikely]]
    return;
  bool tracking = config_.latency.tracking.load(std::memory_order_relaxed);
  uint64_t ns = stats_.ns(cycles);
  const bool is_own = !client.is_reported_elsewhere;
  const bool is_inner = client.last_command != &spec;
  if (client.led.is_on && !is_inner) {
    // Its reply may have to wait: see src/network/loop/led_command_times.h.
    stats_.done(spec, 0, 0, failed, /*with_histogram=*/false);
    client.untimed = {&spec, cycles, failed};
  } else if (is_own || (is_inner && (client.last_command->flags & kRunsScript) != 0)) {
    // Only this node knows what a script calls.
    stats_.done(spec, cycles, ns, failed, tracking);
  }
  if (hot_keys_.is_on()) [[unlikely]]
    hot_keys_.note(client.db, spec, args);
  if (key_loads_.is_on()) [[unlikely]]
    key_loads_.note(spec, args, {static_cast<int64_t>(ns), reply_bytes, is_inner});
  int64_t slower_us = limits_.slowlog_slower_us;
  int64_t threshold_ms = limits_.latency_threshold_ms;
  if (slower_us < 0 && threshold_ms <= 0) return;
  auto us = static_cast<int64_t>(ns / 1000);
  if (slower_us >= 0 && us >= slower_us && !(spec.flags & kNoSlowlog)) [[unlikely]] {
    SlowLog& log = is_own ? slow_log_ : slow_runs_;
    log.add(us, SlowLog::shortened(without_passwords(args)), client.facts.address,
            client.name.substr(0, SlowLog::kNameBytesMax), limits_.slowlog_entries);
  }
  if (threshold_ms > 0 && us / 1000 >= threshold_ms) [[unlikely]] {
    latency_events_.add(spec.flags & kFast ? "fast-command" : "command", us / 1000,
                        unix_time_ms() / 1000);
  }
}

}  // namespace dyno
