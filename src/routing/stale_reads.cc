// SPDX-License-Identifier: Apache-2.0
#include "src/routing/stale_reads.h"

#include <utility>

#include "protocol/check.h"
#include "src/acl/acl.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/scatter/split_command.h"
#include "src/routing/transactions/cross_owner.h"

namespace dyno {

void StaleReads::begin_ready() {
  std::erase_if(replies_.with_stale_reads(), [this](uint64_t id) {
    Client* client = replies_.find_client(id);
    if (client == nullptr || !client->pending.speculative.are_stale()) return true;
    const PendingReplies& pending = client->pending;
    // The last one may still run here, on another thread.
    const bool have_run = pending.speculative.all().back().position < pending.added();
    if (!have_run || !pending.are_all_done()) return false;
    read_again(*client);
    return true;
  });
}

void StaleReads::read_again(Client& client) {
  // The former replies tell how large the next will be.
  constexpr size_t kReplyBytesMax = size_t{1} << 20;
  Client session(home_, -1, "ring", "ring", false);
  session.permissions = client.permissions;
  RoutedRequest request{.facts = planner_.facts_of(client),
                        .level = planner_.level_of(client, /*write=*/false),
                        .only_reads = true};
  request.facts.user = Acl::describe_for(client);
  size_t reply_bytes = 0;
  for (const SpeculativeReads::Read& read : client.pending.speculative.all()) {
    reply_bytes += client.pending.at(read.position).bytes().size();
    if (reply_bytes > kReplyBytesMax && !session.queue.empty()) break;
    for_each_request(read.request, [&](Args args) {
      const CommandSpec& spec = commands_.narrowest(*commands_.find(args), args);
      std::vector<int> indexes;
      DYNO_CHECK(CommandTable::key_indexes(spec, args, &indexes));
      std::vector<Token> tokens;
      for (const int at : indexes)
        tokens.push_back(planner_.token_of(args[static_cast<size_t>(at)]));
      request.add_keys(spec, args, indexes, tokens, client.db);
      QueuedCommand& queued =
          session.queue.emplace_back(QueuedCommand{&spec, {args.begin(), args.end()}, {}, 0});
      queued.args.assign(queued.storage.begin(), queued.storage.end());
    });
  }
  auto then = [this, id = client.id, count = session.queue.size()](const std::string& reply) {
    if (Client* found = replies_.find_client(id)) replace(*found, count, reply);
  };
  cross_.run_transaction(session, std::move(request), std::move(then));
}

void StaleReads::replace(Client& client, size_t count, const std::string& reply) {
  std::vector<std::string> replies = replies_of_exec(reply);
  replies.resize(count, reply);
  SpeculativeReads& reads = client.pending.speculative;
  for (std::string& each : replies) {
    client.pending.at(reads.all().front().position).replace(std::move(each));
    reads.drop_first();
  }
  replies_.note_ready(client.id);
  if (!reads.empty()) read_again(client);
}

}  // namespace dyno
