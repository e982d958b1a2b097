// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/ring_handoff.h"

#include <memory>
#include <vector>

#include "engine/base/error_counts.h"
#include "src/clients/tracking.h"
#include "src/peers/serving/request_text.h"

namespace dyno {

Take RingHandoff::take(const ParsedRequest& request, Args args) {
  Client& client = *request.client;
  Tracking& tracking = parts_.context.tracking;
  std::string_view bytes = client.in.view().substr(0, request.size);
  std::string with_true_name;
  if (request.is_renamed) [[unlikely]] {
    append_request(&with_true_name, {args.begin(), args.end()});
    bytes = with_true_name;
  }
  const KeyHash* hash = request.prefetched ? &request.prefetch.hash : nullptr;
  Tracking::ExecKeys queued;
  if (client.tracks_keys) [[unlikely]]
    queued = Tracking::keys_of_exec(client, args);
  const std::vector<std::string> written = tracking.keys_to_write(client, args);
  ForwardedCommands::Queue transaction;
  if (client.in_multi) [[unlikely]]
    transaction = forwarded_.queue_of(client, args);
  const Take taken = parts_.gate.take(client, args, bytes, hash);
  if (taken != Take::kTaken) return taken;
  if (client.catalog_turn != nullptr) [[unlikely]] {
    if (!client.pending.last().done) client.pending.last().kept = client.catalog_turn;
    client.catalog_turn.reset();
  }
  if (client.tracks_keys) [[unlikely]] {
    tracking.note_read_elsewhere(client, args, queued, [&](std::string_view key) {
      return parts_.is_followed(client, key);
    });
  }
  if (!written.empty()) [[unlikely]]
    tracking.note_write_elsewhere(client, written);
  forwarded_.note_taken(client, args, bytes, std::move(transaction));
  client.consume_request(request.size);
  client.parsed -= request.size;
  return taken;
}

// The reply waits until the nodes that are up have the command's change.
void RingHandoff::await_catalog(Client& client) {
  ClientHome& home = parts_.home;
  std::string reply(client.out.view().substr(client.reply_begun));
  client.out.truncate(client.reply_begun);
  const ReplyPlace place = home.make_place();
  place->silent = reply.empty();
  client.pending.add(place, false, {});
  hold_pipeline(client);
  // A node that lacks a script says so itself, the replies of a transaction must not be lost, and
  // a file that was written is this node's alone.
  const std::string_view name = client.last_command->name;
  const bool may_fail =
      name != "EXEC" && name != "SCRIPT|LOAD" && name != "ACL|SAVE" && name != "CONFIG|REWRITE";
  // One that has deleted its own user.
  const bool closes = std::exchange(client.close_after_reply, false);
  const auto settle = [&home, may_fail, closes, id = client.id, reply = std::move(reply),
                       weak = std::weak_ptr(place)](const std::string& error) {
    const ReplyPlace kept = weak.lock();
    if (kept == nullptr) return;
    if (Client* found = home.find_client(id)) found->close_after_reply |= closes;
    const bool fails = error.starts_with("UNKNOWN") || (may_fail && !error.empty());
    if (fails) count_error(error);
    kept->settle(fails ? "-" + error + "\r\n" : reply);
    home.hand_over_pending(id);
  };
  parts_.await_catalog(std::move(client.catalog_turn), [&home, settle](std::string error) {
    home.post([settle, error = std::move(error)] { settle(error); });
  });
}

}  // namespace dyno
