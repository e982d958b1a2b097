// SPDX-License-Identifier: Apache-2.0
//
// Tells monitors, the slow log and the statistics of the commands that this node's clients have
// sent and the ring runs. Their time is that until the reply has arrived. The node that runs them
// leaves them out (SessionFacts::is_reported).
//
// The requests of a pipeline are answered together, so one slow command makes all of them slow. The
// slow log then gets one of each name, or the others would push that command out of it.
// Network thread only.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/clients/client.h"
#include "src/network/loop/network_context.h"
#include "src/stats/audit_log.h"

namespace dyno {

class ForwardedCommands final : public ReplyObserver {
 public:
  explicit ForwardedCommands(const NetworkContext& context) : context_(context) {}

  // The commands of a transaction, which are gone once the ring has taken its EXEC.
  struct Queue {
    std::vector<const CommandSpec*> specs;
    std::vector<std::vector<std::string>> shown;         // Only while there are monitors.
    std::vector<std::pair<size_t, AuditEvent>> audited;  // With their positions.
  };
  // Empty unless the request is an EXEC.
  [[nodiscard]] Queue queue_of(const Client& client, Args args) const;

  // The ring has just taken the request. `bytes` is how it was sent.
  void note_taken(Client& client, Args args, std::string_view bytes, Queue queue);

  void on_reply(const SentCommand& sent, std::string_view reply) override;

 private:
  static void end_audits(const SentCommand& sent, std::string_view reply);
  void count_queue(const SentCommand& sent, std::string_view reply) const;
  // Whether a command of that name and client has just been logged, after the same wait.
  [[nodiscard]] bool repeats_slow(const SentCommand& sent, uint64_t now, int64_t slower_us);
  // `measure` is its time or its size.
  static void log(const SentCommand& sent, SlowLog& to, int64_t measure, int64_t kept);

  const NetworkContext& context_;
  std::set<std::pair<const CommandSpec*, std::string>> slow_;  // With their clients' addresses,
  uint64_t slow_since_ = 0;                                    // since this reading of the clock.
};

}  // namespace dyno
