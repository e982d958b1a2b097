// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/request_batch.h"

#include <algorithm>
#include <utility>

#include "engine/base/replication.h"
#include "engine/replica/key_prefetch.h"
#include "engine/types/shared/element_prefetch.h"
#include "src/network/loop/run_queue.h"
#include "src/routing/ring_gate.h"

namespace dyno {
namespace {

// The field or member that the request probably names; empty if it has too few arguments.
std::string_view likely_element(Args args) {
  if (args.size() < 3) return {};
  // A score precedes its member.
  const bool is_scored = args.size() == 4 && !args[0].empty() && (args[0].front() | 32) == 'z';
  return args[is_scored ? 3 : 2];
}

}  // namespace

bool RequestBatch::parse(Client& client, const RequestLimits& limits) {
  for (size_t taken = 0; taken < kRequestsMax; ++taken) {
    std::string_view unread = client.in.view().substr(client.parsed);
    if (unread.empty()) return false;
    switch (client.parser.parse(unread, limits)) {
      case RequestParser::Status::kIncomplete:
        return false;
      case RequestParser::Status::kError:
        client.protocol_failed = true;
        return false;
      case RequestParser::Status::kRequest:
        break;
    }
    Args parsed = client.parser.args();
    bool alone = client.parser.is_inline() || !client.authenticated;
    requests_.push_back({&client,
                         static_cast<uint32_t>(args_.size()),
                         static_cast<uint32_t>(parsed.size()),
                         client.parser.size(),
                         {},
                         false});
    args_.insert(args_.end(), parsed.begin(), parsed.end());
    client.parsed += client.parser.size();
    client.parser.next();
    if (alone) break;
  }
  return true;
}

void RequestBatch::prefetch() {
  if (requests_.size() < 2) return;
  for (ParsedRequest& r : requests_) {
    r.prefetched = executor_.prefetch_slot(*r.client, args(r), &r.prefetch);
  }
  if (kHasReplication && replica_ != nullptr) prefetch_stamps();
  // Once for neighbours with the same key: its slot's lock is busy enough.
  const Executor::Prefetch* last = nullptr;
  bool has_repeated = false;
  auto is_new = [&](const ParsedRequest& r) {
    bool repeats =
        last != nullptr && last->slot == r.prefetch.slot && last->position == r.prefetch.position;
    has_repeated |= repeats;
    last = &r.prefetch;
    return r.prefetched && !repeats && !r.is_fetched;
  };
  for (ParsedRequest& r : requests_) {
    if (is_new(r)) Executor::prefetch_group(r.prefetch);
  }
  last = nullptr;
  for (ParsedRequest& r : requests_) {
    if (is_new(r)) Executor::prefetch_entry(r.prefetch);
  }
  if (has_repeated) prefetch_elements();
}

// Writes need the stamps of their keys, too.
void RequestBatch::prefetch_stamps() {
  KeyPrefetch keys(*replica_);
  for (ParsedRequest& r : requests_) {
    if (!r.prefetched) continue;
    const Args words = args(r);
    const CommandSpec* spec = executor_.commands().find(words);
    const bool writes = spec != nullptr && (spec->flags & kWrite) != 0;
    // The lane that runs such a command prefetches what it needs.
    const bool is_for_lane =
        gate_ != nullptr && gate_->is_for_lane(*r.client, writes, r.prefetch.hash.token);
    r.is_fetched = writes || is_for_lane;
    if (!writes || is_for_lane) continue;
    if (keys.room() == 0) keys.finish();
    keys.add(r.client->db, words[1], r.prefetch.hash, likely_element(words));
    if (spec->keys.first != 1 || spec->keys.last != -1) continue;
    const auto step = static_cast<size_t>(spec->keys.step);
    const size_t end = std::min(words.size(), KeyPrefetch::kKeysMax * step);
    for (size_t i = 1 + step; i < end; i += step) {
      if (keys.room() == 0) keys.finish();
      keys.add(r.client->db, words[i]);
    }
  }
  keys.finish();
}

// For each run of requests with the same key.
void RequestBatch::prefetch_elements() {
  std::string_view elements[kElementPrefetchMax];
  for (size_t begin = 0, end = 0; begin < requests_.size(); begin = end) {
    const ParsedRequest& first = requests_[begin];
    size_t count = 0;
    for (end = begin; end < requests_.size(); ++end) {
      const ParsedRequest& r = requests_[end];
      bool repeats = r.prefetched && r.prefetch.slot == first.prefetch.slot &&
                     r.prefetch.position == first.prefetch.position;
      if (!repeats && end > begin) break;
      if (r.arg_count < 3 || r.is_fetched || count == kElementPrefetchMax) continue;
      elements[count++] = likely_element(args(r));
    }
    if (count < 2) continue;
    executor_.prefetch_elements(*first.client, first.prefetch, args(first)[1], {elements, count});
  }
}

void RequestBatch::clear() {
  for (const ParsedRequest& r : requests_) {
    Client& client = *r.client;
    if (client.parsed != 0 && (client.closing != CloseReason::kNone || !may_run(client))) {
      forget_parsed(client);
    }
  }
  requests_.clear();
  args_.clear();
  constexpr size_t kKeptArgsMax = 65'536;
  if (args_.capacity() > kKeptArgsMax) args_.shrink_to_fit();
}

std::vector<std::string_view> RequestBatch::abandon() {
  requests_.clear();
  return std::exchange(args_, {});
}

}  // namespace dyno
