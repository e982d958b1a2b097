// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/pushes.h"

#include "engine/base/replication.h"
#include "protocol/words.h"
#include "src/clients/client_home.h"
#include "src/clients/sentinel_port.h"

namespace dyno {
namespace {

// A listener's buffer is sent in the middle of a turn when it exceeds this.
constexpr size_t kHeardBytesMax = size_t{256} << 10;

}  // namespace

bool Pushes::deliver(std::shared_ptr<const Publication> publication,
                     std::vector<uint64_t> listeners) {
  const size_t size = publication->bytes.size() + listeners.size() * sizeof(uint64_t);
  const auto hand = [this, publication = std::move(publication)](Client& client) {
    hear(client, *publication);
  };
  return post(size, [this, hand, listeners = std::move(listeners)] {
    for (uint64_t id : listeners) clients_.when_back(id, hand);
  });
}

bool Pushes::show(uint64_t id, std::string line) {
  const size_t size = line.size();
  const auto hand = [this, line = std::move(line)](Client& client) {
    // After RESET the client would take the line for a reply.
    if (!client.monitor) return;
    client.out.append(line);
    send_heard(client);
  };
  return post(size, [this, id, hand] { clients_.when_back(id, hand); });
}

void Pushes::send(Client& client, std::string_view bytes) {
  // A command that waits may do so for ever, and no reply of a read is pending beside it.
  const bool is_behind = kHasReplication && !client.waits_on_ring && !client.pending.empty();
  is_behind ? client.pending.add_ready(bytes) : client.out.append(bytes);
  send_heard(client);
}

void Pushes::hear(Client& client, const Publication& publication) {
  // The client may have unsubscribed meanwhile, and would take the message for a reply.
  if (!client.subscriptions[index_of(publication.kind)].contains(publication.name)) return;
  if (!is_meant_for(client, publication)) return;
  client.out.push_back(client.protocol == 3 ? '>' : '*');
  client.out.append(publication.bytes);
  send_heard(client);
}

void Pushes::send_heard(Client& client) {
  if (client.waits_for_write) {
    sockets_.close_if_over_limits(client);
  } else if (client.out.size() > kHeardBytesMax) {
    sockets_.end_turn(client);
  } else {
    // Sent at the end of the turn, together with other messages.
    queue_.schedule(client);
  }
}

bool Pushes::pauses_listener(Client& client, Args args) {
  if (std::exchange(client.has_caught_up, false) || backlog_bytes_.load() == 0) return false;
  const bool ends = is_word(args[0], "UNSUBSCRIBE") || is_word(args[0], "PUNSUBSCRIBE") ||
                    is_word(args[0], "SUNSUBSCRIBE") || is_word(args[0], "RESET") ||
                    is_word(args[0], "QUIT");
  if (!ends) return false;
  queue_.pause(client);
  loop_.post([this, id = client.id] {
    Client* listener = clients_.find(id);
    if (listener == nullptr || !listener->paused) return;
    listener->has_caught_up = true;
    queue_.resume(*listener);
  });
  return true;
}

// A thread's tasks run in order: when this one runs, the backlog before it has been delivered.
void Pushes::pause_publisher(Client& client) {
  queue_.pause(client);
  std::exchange(client.awaited_thread, nullptr)->post([this, id = client.id] { resume_(id); });
}

}  // namespace dyno
