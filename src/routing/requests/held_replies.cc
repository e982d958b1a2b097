// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/held_replies.h"

#include <algorithm>
#include <utility>

#include "engine/base/error_counts.h"
#include "engine/base/system_clock.h"

namespace dyno {

HeldReplies::Held* HeldReplies::open_for(const Client& client) {
  if (!is_last_open_) return nullptr;
  Held& last = held_.back();
  const bool is_open = last.client == client.id && last.pending == client.pending.size() &&
                       last.place.get() == &client.pending.last() &&
                       last.commit_wait.leader_states() == client.led.commit_wait.leader_states();
  return is_open ? &last : nullptr;
}

bool HeldReplies::hold(Client& client) {
  LedCommand& led = client.led;
  led.is_on = false;
  const std::string_view reply = client.out.view().substr(client.reply_begun);
  // A write without a reply still has to be committed before one in another log may follow it.
  if (reply.empty() && (led.only_reads || !led.commit_wait.has_written())) {
    if (led.is_speculative) client.pending.speculative.drop_last();
    return false;
  }
  // Its reply may be replaced, and so needs a place of its own.
  if (led.is_speculative) is_last_open_ = false;
  Held* held = open_for(client);
  // The commit of a write shows all that a lease would.
  const bool needs_time =
      held == nullptr || led.tokens.size() != 1 || !led.commit_wait.has_written();
  const int64_t now_us = needs_time ? monotonic_us() : held->since_us;
  led.commit_wait.note_read(led.tokens, now_us);
  if (held != nullptr) {
    held->commit_wait.add(led.commit_wait);
  } else if (led.commit_wait.empty()) {
    if (!led.is_speculative) return false;
    replies_.settle(client.id, replies_.add_held(client), std::string(reply), /*is_counted=*/true);
    client.out.truncate(client.reply_begun);
    return true;
  } else {
    const int64_t deadline_us = now_us + config_.ring.timeout_ms.load() * kMicrosPerMs;
    ReplyPlace place = replies_.add_held(client);
    held = &held_.emplace_back(Held{client.id, std::move(place), led.commit_wait, led.level, now_us,
                                    deadline_us, client.pending.size()});
    is_last_open_ = !led.is_speculative;
    watch_.note_added();
  }
  if (!led.only_reads && led.commit_wait.has_written()) {
    client.pending.note_write(led.tokens.empty() ? 0 : led.tokens.front(), /*has_run_here=*/true);
  }
  held->bytes += reply;
  if (!reply.empty()) held->kinds += led.only_reads ? kRead : kWrite;
  replies_.bytes() += static_cast<int64_t>(reply.size());
  client.out.truncate(client.reply_begun);
  return true;
}

void HeldReplies::settle(Held& held, CommitWait::Outcome outcome, int64_t now_us) {
  replies_.bytes() -= static_cast<int64_t>(held.bytes.size());
  const auto writes = static_cast<uint64_t>(std::ranges::count(held.kinds, kWrite));
  const auto waited_us = static_cast<uint64_t>(now_us - held.since_us);
  in_flight_.times().add(true, held.level, waited_us, writes);
  in_flight_.times().add(false, held.level, waited_us, held.kinds.size() - writes);
  if (outcome != CommitWait::Outcome::kConfirmed) {
    const bool may_have_effect =
        outcome != CommitWait::Outcome::kVoid && held.commit_wait.has_written();
    held.bytes.clear();
    for (const char kind : held.kinds) {
      const std::string_view error =
          kind == kWrite && may_have_effect ? kUnknownOutcomeError : kNoLeaderError;
      count_error(error.substr(1, error.size() - 3));
      held.bytes += error;
    }
  }
  replies_.settle(held.client, held.place, std::move(held.bytes), /*is_counted=*/true);
}

void HeldReplies::release() {
  is_last_open_ = false;
  if (held_.empty()) return;
  const int64_t now_us = monotonic_us();
  if (!watch_.is_due() && now_us < next_deadline_us()) return;
  std::erase_if(held_, [&](Held& held) {
    const CommitWait::Outcome outcome = held.commit_wait.outcome();
    const bool waits = outcome == CommitWait::Outcome::kPending && now_us < held.deadline_us;
    if (!waits) settle(held, outcome, now_us);
    return !waits;
  });
}

}  // namespace dyno
