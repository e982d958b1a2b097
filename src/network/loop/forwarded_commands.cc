// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/forwarded_commands.h"

#include <utility>

#include "protocol/resp_request.h"
#include "protocol/words.h"
#include "src/acl/command_audit.h"
#include "src/clients/monitors.h"
#include "src/peers/serving/request_text.h"
#include "src/stats/command_stats.h"
#include "src/stats/slow_log.h"

namespace dyno {
namespace {

// Up to this size, a copy of the request costs less than shortening its arguments.
constexpr size_t kCopiedRequestBytesMax = 1024;

// As in Redis, the time for which a client has chosen to wait does not count.
bool is_timed(const CommandSpec& spec) {
  return (spec.flags & kBlocking) == 0 && !spec.name.starts_with("WAIT");
}

}  // namespace

ForwardedCommands::Queue ForwardedCommands::queue_of(const Client& client, Args args) const {
  Queue queue;
  if (!is_word(args[0], "EXEC")) return queue;
  const bool is_watched = context_.monitors.has_any();
  queue.specs.reserve(client.queue.size());
  for (const QueuedCommand& queued : client.queue) {
    if (may_be_audited(*queued.spec)) [[unlikely]] {
      if (auto event = audit_event_of(client, *queued.spec, queued.args, context_.config.log)) {
        queue.audited.emplace_back(queue.specs.size(), std::move(*event));
      }
    }
    queue.specs.push_back(queued.spec);
    if (is_watched) queue.shown.push_back(queued.storage);
  }
  return queue;
}

void ForwardedCommands::note_taken(Client& client, Args args, std::string_view bytes, Queue queue) {
  PendingReply& place = client.pending.last();
  if (place.is_reported) return;
  const CommandSpec& spec = *context_.executor.commands().find(args);
  client.last_command = &spec;
  if (!client.is_load(spec)) [[unlikely]]
    return;
  if (may_be_audited(spec)) [[unlikely]] {
    if (auto event = audit_event_of(client, spec, args, context_.config.log)) {
      queue.audited.emplace_back(0, std::move(*event));
    }
  }
  for (auto& [at, event] : queue.audited) {
    place.sent.audits.emplace_back(at,
                                   std::make_shared<PendingAudit>(context_.log, std::move(event)));
  }
  if (place.done && is_error_reply(place.bytes())) {
    end_audits(place.sent, place.bytes());
    return context_.stats.rejected(spec);
  }
  if (context_.monitors.has_any()) [[unlikely]] {
    const auto show = [&](Args words) {
      client.awaited_thread =
          context_.monitors.show(client.db, client.facts.monitored_as(), without_passwords(words));
    };
    for (const std::vector<std::string>& words : queue.shown) {
      show(std::vector<std::string_view>(words.begin(), words.end()));
    }
    if ((spec.flags & kAdmin) == 0) show(args);
  }
  SentCommand& sent = place.sent;
  sent.spec = &spec;
  sent.queued = std::move(queue.specs);
  sent.began = CommandStats::clock();
  // The commands of a transaction are not timed by themselves here, so its EXEC stands for them.
  const bool may_be_logged = (spec.flags & kNoSlowlog) == 0 || !sent.queued.empty();
  const Limits& limits = context_.executor.limits();
  const size_t request_bytes = bytes.size();
  const bool is_large = LargeCommands::reaches(request_bytes, limits.large_request_bytes);
  if ((limits.slowlog_slower_us >= 0 || limits.large_reply_bytes >= 0 || is_large) &&
      may_be_logged) {
    const std::string_view name = std::string_view(client.name).substr(0, SlowLog::kNameBytesMax);
    if (bytes.size() > kCopiedRequestBytesMax) {
      sent.shortened = SlowLog::shortened(without_passwords(args));
      bytes = {};
    }
    sent.text.reserve(client.facts.address.size() + name.size() + bytes.size() + 2);
    sent.text.append(client.facts.address)
        .append(1, '\n')
        .append(name)
        .append(1, '\n')
        .append(bytes);
    if (is_large) [[unlikely]]
      log(sent, context_.large_commands.requests, static_cast<int64_t>(request_bytes),
          limits.large_request_entries);
  }
  if (place.done) return on_reply(sent, place.bytes());
  sent.observer = this;
}

void ForwardedCommands::on_reply(const SentCommand& sent, std::string_view reply) {
  const uint64_t now = CommandStats::clock();
  const uint64_t cycles = is_timed(*sent.spec) && now > sent.began ? now - sent.began : 0;
  const uint64_t ns = context_.stats.ns(cycles);
  context_.stats.done(*sent.spec, cycles, ns, is_error_reply(reply),
                      context_.config.latency.tracking.load(std::memory_order_relaxed));
  if (!sent.queued.empty()) count_queue(sent, reply);
  if (!sent.audits.empty()) [[unlikely]]
    end_audits(sent, reply);
  if (sent.text.empty()) return;
  const Limits& limits = context_.executor.limits();
  const int64_t slower_us = limits.slowlog_slower_us;
  const auto us = static_cast<int64_t>(ns / 1000);
  if (slower_us >= 0 && us >= slower_us && !repeats_slow(sent, now, slower_us)) [[unlikely]]
    log(sent, context_.slow_log, us, limits.slowlog_entries);
  if (LargeCommands::reaches(reply.size(), limits.large_reply_bytes)) [[unlikely]]
    log(sent, context_.large_commands.replies, std::ssize(reply), limits.large_reply_entries);
}

bool ForwardedCommands::repeats_slow(const SentCommand& sent, uint64_t now, int64_t slower_us) {
  if (context_.stats.ns(now - slow_since_) / 1000 >= static_cast<uint64_t>(slower_us)) {
    slow_.clear();
    slow_since_ = now;
  }
  return !slow_.emplace(sent.spec, sent.text.substr(0, sent.text.find('\n'))).second;
}

void ForwardedCommands::end_audits(const SentCommand& sent, std::string_view reply) {
  const bool has_parts = !sent.queued.empty() && reply.starts_with('*') && !is_null_reply(reply);
  if (has_parts) reply.remove_prefix(reply.find('\n') + 1);
  size_t position = 0;
  for (const auto& [at, audit] : std::exchange(sent.audits, {})) {
    for (; has_parts && position < at; ++position) reply.remove_prefix(reply_size(reply));
    audit->set_outcome(is_error_reply(reply) || is_null_reply(reply));
  }
}

// Their time is part of that of EXEC.
void ForwardedCommands::count_queue(const SentCommand& sent, std::string_view reply) const {
  if (!reply.starts_with('*') || is_null_reply(reply)) return;
  reply.remove_prefix(reply.find('\n') + 1);
  for (const CommandSpec* spec : sent.queued) {
    context_.stats.done(*spec, 0, 0, is_error_reply(reply), /*with_histogram=*/false);
    reply.remove_prefix(reply_size(reply));
  }
}

void ForwardedCommands::log(const SentCommand& sent, SlowLog& to, int64_t measure, int64_t kept) {
  std::string_view rest = sent.text;
  const auto take_line = [&rest] {
    std::string line(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(line.size() + 1);
    return line;
  };
  std::string address = take_line();
  std::string name = take_line();
  std::vector<std::string> words = sent.shortened;
  RequestParser parser;
  if (!rest.empty() && parser.parse(rest, RequestLimits{}) == RequestParser::Status::kRequest) {
    words = SlowLog::shortened(without_passwords(parser.args()));
  }
  if (!sent.queued.empty()) {
    std::vector<std::string_view> names = {sent.spec->name};
    for (const CommandSpec* spec : sent.queued) names.push_back(spec->name);
    words = SlowLog::shortened(names);
  }
  to.add(measure, std::move(words), std::move(address), std::move(name), kept);
}

}  // namespace dyno
