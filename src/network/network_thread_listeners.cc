// SPDX-License-Identifier: Apache-2.0
//
// The network thread's part for publish and subscribe (channels.h) and for MONITOR: delivers
// messages to its clients that listen, and holds back clients that publish faster than that.
#include <algorithm>
#include <utility>

#include "protocol/words.h"
#include "src/clients/channels.h"
#include "src/clients/client.h"
#include "src/clients/sentinel_port.h"
#include "src/network/network_thread.h"
#include "src/peers/lane_driver.h"
#include "src/peers/news/client_news.h"

namespace dyno {
namespace {

// Messages on their way to a thread: above the first limit, publishers wait for it. Other nodes
// cannot be held back like that; above the second, their messages are dropped.
constexpr int64_t kLateBytes = int64_t{8} << 20;
constexpr int64_t kUndeliveredBytesMax = int64_t{64} << 20;
// A listener's buffer is sent in the middle of a turn when it exceeds this.
constexpr size_t kHeardBytesMax = size_t{256} << 10;

}  // namespace

template <class Task>
bool NetworkThread::post_undelivered(size_t size, Task task) {
  if (undelivered_bytes_.load() > kUndeliveredBytesMax) return false;
  const auto bytes = static_cast<int64_t>(size);
  undelivered_bytes_.fetch_add(bytes);
  loop_.post([this, bytes, task = std::move(task)] {
    undelivered_bytes_.fetch_sub(bytes);
    task();
  });
  return true;
}

template <class Hand>
void NetworkThread::hand_to(uint64_t id, const Hand& hand) {
  Client* client = find_client(id);
  if (client == nullptr) return;
  if (client->detached) [[unlikely]]
    return when_back(*client, hand);
  hand(*client);
}

bool NetworkThread::deliver(std::shared_ptr<const Publication> publication,
                            std::vector<uint64_t> listeners) {
  const size_t size = publication->bytes.size() + listeners.size() * sizeof(uint64_t);
  const auto hand = [this, publication = std::move(publication)](Client& client) {
    hear(client, *publication);
  };
  return post_undelivered(size, [this, hand, listeners = std::move(listeners)] {
    for (uint64_t id : listeners) hand_to(id, hand);
  });
}

bool NetworkThread::show(uint64_t id, std::string line) {
  const size_t size = line.size();
  const auto hand = [this, line = std::move(line)](Client& client) { watch(client, line); };
  return post_undelivered(size, [this, id, hand] { hand_to(id, hand); });
}

bool NetworkThread::try_reach(uint64_t id, size_t size, Act act) {
  return post_undelivered(size, [this, id, act = std::move(act)] { act_at_home(id, act); });
}

void NetworkThread::send_message(Client& client, std::string_view bytes) {
  // A command that waits may do so for ever, and no reply of a read is pending beside it.
  client.waits_on_ring ? client.out.append(bytes) : put_in_order(client, bytes);
  send_heard(client);
}

bool NetworkThread::is_late() const {
  return undelivered_bytes_.load() > kLateBytes;
}

// What the client changes meanwhile is not waited for: one that never stops would get no output.
bool NetworkThread::news_hold_output(Client& client) {
  if (is_dormant_) {
    client.has_news = false;
    return false;
  }
  if (std::exchange(client.awaits_nodes, true)) return true;
  news_->await([this, id = client.id] {
    reach(id, [](ClientHome& home, Client& waiting) {
      waiting.has_news = waiting.awaits_nodes = false;
      of(home).after_requests(waiting);
    });
  });
  return true;
}

void NetworkThread::hear(Client& client, const Publication& publication) {
  // The client may have unsubscribed meanwhile, and would take the message for a reply.
  if (!client.subscriptions[index_of(publication.kind)].contains(publication.name)) return;
  if (!is_meant_for(client, publication)) return;
  client.out.push_back(client.protocol == 3 ? '>' : '*');
  client.out.append(publication.bytes);
  send_heard(client);
}

void NetworkThread::watch(Client& client, std::string_view line) {
  // After RESET the client would take the line for a reply.
  if (!client.monitor) return;
  client.out.append(line);
  send_heard(client);
}

void NetworkThread::send_heard(Client& client) {
  if (client.waits_for_write) {
    [[maybe_unused]] bool closed = over_limits(client, now_ms_);
  } else if (client.out.size() > kHeardBytesMax) {
    after_requests(client);
  } else {
    // Sent at the end of the turn, together with other messages.
    schedule(client);
  }
}

bool NetworkThread::awaits_messages(Client& client, Args args) {
  if (std::exchange(client.has_caught_up, false) || undelivered_bytes_.load() == 0) return false;
  const bool ends = is_word(args[0], "UNSUBSCRIBE") || is_word(args[0], "PUNSUBSCRIBE") ||
                    is_word(args[0], "SUNSUBSCRIBE") || is_word(args[0], "RESET") ||
                    is_word(args[0], "QUIT");
  if (!ends) return false;
  pause(client);
  loop_.post([this, id = client.id] {
    Client* listener = find_client(id);
    if (listener == nullptr || !listener->paused) return;
    listener->has_caught_up = true;
    std::erase(paused_, listener);
    resume(*listener);
  });
  return true;
}

// A thread's tasks run in order: when this one runs, the backlog before it has been delivered.
void NetworkThread::await_delivery(Client& client, ClientHome& late) {
  pause(client);
  late.post([this, id = client.id] {
    reach(id, [](ClientHome& home, Client& publisher) {
      if (!publisher.paused) return;
      std::erase(of(home).paused_, &publisher);
      of(home).resume(publisher);
    });
  });
}

void NetworkThread::broadcast(ChannelKind kind, std::string_view channel,
                              std::string_view message) {
  // The lane belongs to the thread that drives the loop, which may be another one by now.
  loop_.post([this, publication = Outbox::Publication{kind == ChannelKind::kShardChannel,
                                                      std::string(channel), std::string(message)}] {
    lane_->broadcast(publication);
  });
}

}  // namespace dyno
