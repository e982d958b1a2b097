// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/client_replies.h"

#include <algorithm>
#include <utility>

#include "engine/base/error_counts.h"
#include "engine/script/script_keys.h"
#include "protocol/check.h"
#include "protocol/contains.h"

namespace dyno {

ReplyPlace ClientReplies::add_place(Client& client, bool write, std::span<const Token> tokens,
                                    bool only_reads) {
  ReplyPlace place = home_.make_place();
  place->silent = client.reply_mode != ReplyMode::kOn;
  if (client.reply_mode == ReplyMode::kSkipThis) client.reply_mode = ReplyMode::kOn;
  client.pending.add(place, planner_.is_exclusive(client, write), tokens);
  if (write && !only_reads) {
    client.pending.note_write(tokens.empty() ? 0 : tokens.front(), /*has_run_here=*/false);
  }
  return place;
}

ReplyPlace ClientReplies::add_barrier(Client& client) {
  ReplyPlace place = home_.make_place();
  client.pending.add(place, false, {});
  return place;
}

ReplyPlace ClientReplies::add_held(Client& client) {
  ReplyPlace place = home_.make_place();
  client.pending.add_held(place);
  return place;
}

void ClientReplies::settle(uint64_t client, const ReplyPlace& place, std::string bytes,
                           bool is_counted) {
  DYNO_CHECK(!place->done);
  if (!is_counted && bytes.starts_with('-')) {
    count_error(std::string_view(bytes).substr(1, bytes.find("\r\n") - 1));
    note_script_error(bytes);
  }
  // WAIT cannot take such a write for committed.
  if (bytes.starts_with('-') && bytes.find("-UNKNOWN") != bytes.npos) [[unlikely]] {
    if (Client* found = find_client(client)) found->has_unlogged_writes = true;
  }
  if (!held_back_.empty() && held_back_.contains(client)) [[unlikely]] {
    held_back_[client].replies.emplace_back(place, std::move(bytes));
    return;
  }
  place->settle(std::move(bytes));
  note_ready(client);
}

void ClientReplies::release(uint64_t client) {
  if (--held_back_.at(client).holds != 0) return;
  auto held = held_back_.extract(client);
  for (auto& [place, bytes] : held.mapped().replies) place->settle(std::move(bytes));
  note_ready(client);
}

void ClientReplies::note_seen(uint64_t client, const PendingReply* place, int64_t written_us) {
  Client* found = find_client(client);
  if (found == nullptr) return;
  const uint64_t position = place != nullptr ? place->position : found->pending.handed_over();
  if (found->pending.speculative.note_seen(position, place != nullptr ? place->group : 0,
                                           written_us)) {
    if (!contains(with_stale_reads_, client)) with_stale_reads_.push_back(client);
  }
}

Take ClientReplies::refuse(Client& client, std::string_view error) {
  settle(client.id, add_place(client, false, {}), "-" + std::string(error) + "\r\n");
  return Take::kTaken;
}

void ClientReplies::flush() {
  std::vector<uint64_t> clients = std::exchange(answered_, {});
  std::sort(clients.begin(), clients.end());
  clients.erase(std::unique(clients.begin(), clients.end()), clients.end());
  for (uint64_t id : clients) home_.hand_over_pending(id);
}

}  // namespace dyno
