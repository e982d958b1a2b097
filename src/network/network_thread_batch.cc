// SPDX-License-Identifier: Apache-2.0
//
// The network thread's part that serves the clients of a turn: parses their requests in batches,
// prefetches the memory that they need, and runs them.
#include "engine/base/system_clock.h"
#include "src/network/network_thread.h"

#include "engine/replica/key_prefetch.h"
#include "engine/types/shared/element_prefetch.h"
#include "src/acl/acl.h"
#include "src/clients/client.h"
#include "src/peers/lane_driver.h"
#include "src/routing/ring_gate.h"
#include "src/storage/write_log.h"

namespace dyno {
namespace {

// Time for serving in a turn, before the sockets are looked at again.
constexpr int64_t kServeBudgetUs = 500;

// The field or member that the request probably names; empty if it has too few arguments.
std::string_view likely_element(Args args) {
  if (args.size() < 3) return {};
  // A score precedes its member.
  const bool is_scored = args.size() == 4 && !args[0].empty() && (args[0].front() | 32) == 'z';
  return args[is_scored ? 3 : 2];
}

}  // namespace

void NetworkThread::serve() {
  // No client waits for what the thread has written on behalf of other nodes.
  if (is_durable()) written_position_ = WriteLog::position_of_thread();
  for (Client* client : serving_) {
    client->scheduled = false;
    if (!client->is_gone) client->last_use_ms = now_ms_;
  }
  // Serves in rounds until no client has a complete request left. Each round takes at most one
  // batch from a client, so that a long pipeline does not make others wait for its end. Clients
  // that arrive meanwhile wait no longer than the budget; what is left is served first in the next
  // turn.
  int64_t end_us = monotonic_us() + kServeBudgetUs;
  bool is_late = false;
  std::vector<Client*> left = serving_;
  while (!left.empty()) {
    std::vector<Client*> more;
    size_t next = 0;
    while (next < left.size() && !is_late) {
      Client& client = *left[next++];
      if (client.closing != CloseReason::kNone) continue;
      parse(client);
      if (batch_.size() >= kBatchMax) {
        run_batch();
        is_late = monotonic_us() >= end_us;
      }
      bool ended = client.closing != CloseReason::kNone || client.protocol_failed;
      if (!ended && client.parsed_last_full && may_run(client)) more.push_back(&client);
    }
    run_batch();
    if (is_late) {
      left.erase(left.begin(), left.begin() + static_cast<ptrdiff_t>(next));
      left.insert(left.end(), more.begin(), more.end());
      for (Client* client : left) {
        if (client->closing == CloseReason::kNone) schedule(*client);
      }
      break;
    }
    left.swap(more);
  }
  for (Client* client : serving_) {
    if (client->closing != CloseReason::kNone) continue;
    if (is_of_ring()) client->pending.end_batch();
    after_requests(*client, /*may_defer=*/true);
  }
}

void NetworkThread::parse(Client& client) {
  client.parsed_last_full = false;
  if (!may_run(client) || client.protocol_failed) return;
  // A password was required when the client connected, but is not any more.
  if (!client.authenticated && !context_.acl.requires_password()) client.authenticated = true;
  RequestLimits limits;
  limits.bulk_bytes_max = context_.executor.limits().bulk_bytes_max;
  limits.authenticated = client.authenticated && !client.is_at_sentinel_port;
  const int64_t reply_max = output_limit(client).bytes_hard.load(std::memory_order_relaxed);
  // Even without a limit, a reply that the machine cannot hold is too much.
  const int64_t machine_max = context_.executor.limits().machine_bytes / 2;
  client.reply.set_bytes_max(static_cast<size_t>(reply_max == 0 ? machine_max : reply_max));
  for (size_t taken = 0; taken < kBatchMax; ++taken) {
    std::string_view unread = client.in.view().substr(client.parsed);
    if (unread.empty()) return;
    switch (client.parser.parse(unread, limits)) {
      case RequestParser::Status::kIncomplete:
        return;
      case RequestParser::Status::kError:
        client.protocol_failed = true;
        return;
      case RequestParser::Status::kRequest:
        break;
    }
    Args args = client.parser.args();
    bool alone = client.parser.is_inline() || !client.authenticated;
    batch_.push_back({&client,
                      static_cast<uint32_t>(batch_args_.size()),
                      static_cast<uint32_t>(args.size()),
                      client.parser.size(),
                      {},
                      false});
    batch_args_.insert(batch_args_.end(), args.begin(), args.end());
    client.parsed += client.parser.size();
    client.parser.next();
    if (alone) break;
  }
  client.parsed_last_full = true;
}

void NetworkThread::run_batch() {
  if (batch_.size() > 1) prefetch_batch();
  for (const Request& r : batch_) {
    if (r.client->closing != CloseReason::kNone) continue;
    if (may_run(*r.client)) {
      run_request(r);
    } else if (r.client->awaits_disk && r.client->paused && r.arg_count != 0) {
      ask_ahead(*r.client, {batch_args_.data() + r.first_arg, r.arg_count});
    }
  }
  for (const Request& r : batch_) {
    Client& client = *r.client;
    if (client.parsed != 0 && (client.closing != CloseReason::kNone || !may_run(client))) {
      // Requests that were parsed ahead are parsed again when the client may continue.
      client.parsed = 0;
      client.parser.next();
      client.protocol_failed = false;
    }
  }
  batch_.clear();
  batch_args_.clear();
  constexpr size_t kKeptArgsMax = 65'536;
  if (batch_args_.capacity() > kKeptArgsMax) batch_args_.shrink_to_fit();
}

void NetworkThread::prefetch_batch() {
  Executor& executor = context_.executor;
  for (Request& r : batch_) {
    Args args(batch_args_.data() + r.first_arg, r.arg_count);
    r.prefetched = executor.prefetch_slot(*r.client, args, &r.prefetch);
  }
  if (is_of_ring() || is_durable()) prefetch_stamps();
  // Once for neighbours with the same key: its slot's lock is busy enough.
  const Executor::Prefetch* last = nullptr;
  bool has_repeated = false;
  auto is_new = [&](const Request& r) {
    bool repeats =
        last != nullptr && last->slot == r.prefetch.slot && last->position == r.prefetch.position;
    has_repeated |= repeats;
    last = &r.prefetch;
    return r.prefetched && !repeats && !r.is_fetched;
  };
  for (Request& r : batch_) {
    if (is_new(r)) Executor::prefetch_group(r.prefetch);
  }
  last = nullptr;
  for (Request& r : batch_) {
    if (is_new(r)) Executor::prefetch_entry(r.prefetch);
  }
  if (has_repeated) prefetch_elements();
}

// Writes need the stamps of their keys, too.
void NetworkThread::prefetch_stamps() {
  KeyPrefetch prefetch(*replica_);
  for (Request& r : batch_) {
    if (!r.prefetched) continue;
    const Args args(batch_args_.data() + r.first_arg, r.arg_count);
    const CommandSpec* spec = context_.executor.commands().find(args);
    const bool writes = spec != nullptr && (spec->flags & kWrite) != 0;
    // The lane that runs such a command prefetches what it needs.
    const bool is_for_lane =
        is_of_ring() && gate_->is_for_lane(*r.client, writes, r.prefetch.hash.token);
    r.is_fetched = writes || is_for_lane;
    if (!writes || is_for_lane) continue;
    if (prefetch.room() == 0) prefetch.finish();
    prefetch.add(r.client->db, args[1], r.prefetch.hash, likely_element(args));
  }
  prefetch.finish();
}

// For each run of requests with the same key.
void NetworkThread::prefetch_elements() {
  std::string_view elements[kElementPrefetchMax];
  for (size_t begin = 0, end = 0; begin < batch_.size(); begin = end) {
    const Request& first = batch_[begin];
    size_t count = 0;
    for (end = begin; end < batch_.size(); ++end) {
      const Request& r = batch_[end];
      bool repeats = r.prefetched && r.prefetch.slot == first.prefetch.slot &&
                     r.prefetch.position == first.prefetch.position;
      if (!repeats && end > begin) break;
      if (r.arg_count < 3 || r.is_fetched || count == kElementPrefetchMax) continue;
      elements[count++] = likely_element({batch_args_.data() + r.first_arg, r.arg_count});
    }
    if (count < 2) continue;
    context_.executor.prefetch_elements(*first.client, first.prefetch,
                                        batch_args_[first.first_arg + 1], {elements, count});
  }
}

}  // namespace dyno
