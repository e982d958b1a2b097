// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/led_command_times.h"

#include <algorithm>
#include <utility>

#include "src/peers/serving/request_text.h"
#include "src/stats/command_stats.h"

namespace dyno {

bool LedCommandTimes::keeps_histograms() const {
  return context_.config.latency.tracking.load(std::memory_order_relaxed);
}

void LedCommandTimes::take(Client& client, bool is_held) {
  constexpr size_t kUsualPipeline = 16;
  UntimedCommand command = std::exchange(client.untimed, {});
  if (!is_held || client.pending.last().done) {
    return context_.stats.replied(*command.spec, command.cycles, /*has_failed_since=*/false,
                                  keeps_histograms());
  }
  SentCommand& sent = client.pending.last().sent;
  sent.observer = this;
  sent.began = CommandStats::clock();
  command.cycles = sent.began - command.cycles;
  if (!sent.held.empty()) sent.held.reserve(kUsualPipeline);
  sent.held.push_back(command);
}

// If the commit fails, all replies of the place are errors.
void LedCommandTimes::on_reply(const SentCommand& sent, std::string_view replies) {
  const uint64_t now = std::max(CommandStats::clock(), sent.began);
  context_.stats.waited_for_commit(now - sent.began);
  for (const UntimedCommand& command : sent.held) {
    const bool is_error = is_error_reply(replies);
    if (is_error) replies.remove_prefix(reply_size(replies));
    context_.stats.replied(*command.spec, now - std::min(now, command.cycles),
                           is_error && !command.has_failed, keeps_histograms());
  }
}

}  // namespace dyno
