// SPDX-License-Identifier: Apache-2.0
#include "src/clients/channels.h"

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/byte_buffer.h"
#include "protocol/glob.h"
#include "protocol/resp_reply.h"
#include "ring/consensus/proposals/held_publications.h"
#include "src/clients/client.h"
#include "src/clients/client_home.h"

namespace dyno {
namespace {

// Memory of a subscription, besides its name, which is stored twice.
constexpr size_t kSubscriptionBytes = 200;
// A pattern match with this many steps takes some milliseconds.
constexpr size_t kLongMatch = size_t{1} << 20;

// A channel or pattern that matches a message, with its listeners by thread.
struct Hearing {
  ChannelKind kind;
  std::string name;
  std::vector<std::pair<ClientHome*, std::vector<uint64_t>>> threads;
};

std::string message_bytes(ChannelKind kind, std::string_view name, std::string_view channel,
                          std::string_view message) {
  static constexpr std::string_view kWords[] = {"message", "pmessage", "smessage"};
  ByteBuffer bytes;
  Reply reply(&bytes);
  const bool is_pattern = kind == ChannelKind::kPattern;
  reply.array(is_pattern ? 4 : 3);
  reply.bulk(kWords[index_of(kind)]);
  if (is_pattern) reply.bulk(name);
  reply.bulk(channel);
  reply.bulk(message);
  return std::string(bytes.view().substr(1));
}

// Those that an expiry causes.
bool may_match_key_events(ChannelKind kind, std::string_view name) {
  constexpr std::string_view kHead = "__key";
  if (kind == ChannelKind::kChannel && name.starts_with("__keyevent@")) {
    return name.ends_with("expired") || name.ends_with(":del");
  }
  if (kind != ChannelKind::kPattern)
    return kind == ChannelKind::kChannel && name.starts_with(kHead);
  const std::string_view literal = name.substr(0, name.find_first_of("*?[\\"));
  return literal.starts_with(kHead) || (literal != name && kHead.starts_with(literal));
}

// Libraries subscribe to further events of a Sentinel beside these, all with such a sign.
bool listens_to_sentinel(const Client& client) {
  return std::ranges::any_of(kSentinelChannels, [&](std::string_view channel) {
    const auto matches = [&](const std::string& pattern) { return glob_match(pattern, channel); };
    return client.subscriptions[index_of(ChannelKind::kChannel)].contains(channel) ||
           std::ranges::any_of(client.subscriptions[index_of(ChannelKind::kPattern)], matches);
  });
}

bool may_have_missed(const Client& client, Missed missed) {
  const bool is_of_sentinel = listens_to_sentinel(client);
  for (size_t index = 0; index < kChannelKinds; ++index) {
    for (const std::string& name : client.subscriptions[index]) {
      // Sentinel's events come from this node, and Tracking deals with lost invalidations itself.
      if (is_of_sentinel && (name.starts_with('+') || name.starts_with('-'))) continue;
      if (name == "__redis__:invalidate") continue;
      // The claim of an import only counts as a subscription, and expects no messages.
      if (client.is_internal && name.starts_with("__dyno__:import:")) continue;
      if (missed == Missed::kAnything) return true;
      if (may_match_key_events(static_cast<ChannelKind>(index), name)) return true;
    }
  }
  return false;
}

}  // namespace

// Updates the client's flag for subscriptions, which its commands check, and the counts that other
// threads and nodes see.
void Channels::note_change(Client& client, ChannelKind kind, std::string_view name) {
  const auto& own = client.subscriptions;
  client.subscribed =
      std::any_of(own.begin(), own.end(), [](const auto& each) { return !each.empty(); });
  const auto index = index_of(kind);
  client.facts.subscriptions[index].store(static_cast<int64_t>(own[index].size()));
  if (Observer* observer = observer_.load()) {
    observer->note_change(kind, name);
    client.has_news = true;
  }
}

void Channels::add_elsewhere(ChannelKind kind, std::string_view name, int64_t count) {
  const std::lock_guard lock(mutex_);
  const auto found = names_[index_of(kind)].try_emplace(std::string(name)).first;
  found->second.elsewhere += count;
  if (found->second.empty()) names_[index_of(kind)].erase(found);
  subscriptions_.fetch_add(count);
}

void Channels::subscribe(Client& client, ChannelKind kind, std::string_view name) {
  if (client.is_at_sentinel_port && of_sentinel_port_ != nullptr) {
    return of_sentinel_port_->subscribe(client, kind, name);
  }
  const auto index = index_of(kind);
  if (!client.subscriptions[index].emplace(name).second) return;
  if (!client.subscribed) client.subscribed_us = monotonic_us();
  client.subscription_bytes += kSubscriptionBytes + 2 * name.size();
  {
    std::lock_guard lock(mutex_);
    auto& here = names_[index][std::string(name)].here;
    if (here.empty()) ++names_here_[index];
    here.emplace(client.id, client.thread);
    subscriptions_.fetch_add(1);
  }
  note_change(client, kind, name);
}

void Channels::unsubscribe(Client& client, ChannelKind kind, std::string_view name) {
  if (client.is_at_sentinel_port && of_sentinel_port_ != nullptr) {
    return of_sentinel_port_->unsubscribe(client, kind, name);
  }
  const auto index = index_of(kind);
  auto own = client.subscriptions[index].find(name);
  if (own == client.subscriptions[index].end()) return;
  {
    std::lock_guard lock(mutex_);
    auto found = names_[index].find(name);
    found->second.here.erase(client.id);
    closing_.erase(client.id);
    if (found->second.here.empty()) --names_here_[index];
    if (found->second.empty()) names_[index].erase(found);
    subscriptions_.fetch_sub(1);
  }
  client.subscription_bytes -= kSubscriptionBytes + 2 * own->size();
  client.subscriptions[index].erase(own);
  note_change(client, kind, name);
}

void Channels::unsubscribe_all(Client& client) {
  for (size_t index = 0; index < kChannelKinds; ++index) {
    const auto names = client.subscriptions[index];
    for (const std::string& name : names) {
      unsubscribe(client, static_cast<ChannelKind>(index), name);
    }
  }
}

Channels::Audience Channels::publish(ChannelKind kind, std::string_view channel,
                                     std::string_view message, Speaker speaker) {
  if (speaker != Speaker::kClient && of_sentinel_port_ != nullptr) {
    of_sentinel_port_->publish(kind, channel, message, speaker);
  }
  Audience audience;
  if (subscriptions_.load() == 0) return audience;
  std::vector<Hearing> hearings;
  auto add = [&](ChannelKind heard_as, const std::string& name, const Listeners& listeners) {
    audience.subscriptions += std::ssize(listeners.here) + listeners.elsewhere;
    if (listeners.here.empty()) return;
    auto& threads = hearings.emplace_back(Hearing{heard_as, name, {}}).threads;
    for (const auto& [id, home] : listeners.here) {
      ClientHome* thread = home;
      auto known = std::find_if(threads.begin(), threads.end(),
                                [&](const auto& each) { return each.first == thread; });
      if (known == threads.end()) known = threads.insert(known, {thread, {}});
      known->second.push_back(id);
    }
  };
  std::vector<std::string> long_patterns;
  {
    std::shared_lock lock(mutex_);
    auto found = names(kind).find(channel);
    if (found != names(kind).end()) add(kind, found->first, found->second);
    if (kind == ChannelKind::kChannel) {
      for (const auto& [pattern, listeners] : names(ChannelKind::kPattern)) {
        if (pattern.size() * channel.size() > kLongMatch) {
          long_patterns.push_back(pattern);
        } else if (glob_match(pattern, channel)) {
          add(ChannelKind::kPattern, pattern, listeners);
        }
      }
    }
  }
  // Matches that may take long run without the lock.
  std::erase_if(long_patterns, [&](const auto& each) { return !glob_match(each, channel); });
  for (const std::string& pattern : long_patterns) {
    std::shared_lock lock(mutex_);
    auto found = names(ChannelKind::kPattern).find(pattern);
    if (found != names(ChannelKind::kPattern).end()) {
      add(ChannelKind::kPattern, pattern, found->second);
    }
  }
  for (Hearing& each : hearings) {
    std::string bytes = message_bytes(each.kind, each.name, channel, message);
    auto publication = std::make_shared<const Publication>(
        Publication{each.kind, std::move(each.name), std::move(bytes), speaker});
    for (auto& [thread, listeners] : each.threads) {
      auto deliver = [this, home = thread, publication, ids = std::move(listeners)]() mutable {
        if (!home->deliver(publication, std::move(ids))) close_listeners_of(*publication, *home);
      };
      HeldPublications::is_holding() ? HeldPublications::send(std::move(deliver)) : deliver();
      if (thread->is_late()) audience.late = thread;
    }
  }
  return audience;
}

void Channels::close_listeners_of(const Publication& publication, ClientHome& home) {
  note_dropped(1);
  const std::lock_guard lock(mutex_);
  const auto found = names(publication.kind).find(publication.name);
  if (found == names(publication.kind).end()) return;
  for (const auto& [id, thread] : found->second.here) {
    if (thread != &home || !closing_.insert(id).second) continue;
    home.reach(id, [this](ClientHome& its, Client& client) { close_listener(its, client); });
  }
}

bool Channels::close_listeners(Missed missed, int64_t before_us) {
  std::unordered_map<uint64_t, ClientHome*> all;
  const std::shared_lock lock(mutex_);
  for (const Names& of_kind : names_) {
    for (const auto& [name, each] : of_kind) all.insert(each.here.begin(), each.here.end());
  }
  for (const auto& [id, home] : all) {
    home->reach(id, [this, missed, before_us](ClientHome& its, Client& client) {
      if (client.subscribed_us <= before_us && may_have_missed(client, missed)) {
        close_listener(its, client);
      }
    });
  }
  return !all.empty();
}

void Channels::close_listener(ClientHome& home, Client& client) {
  // It gets no message from behind the gap.
  unsubscribe_all(client);
  closed_.fetch_add(1);
  home.close_client(client.id, CloseReason::kMissedMessage);
}

size_t Channels::count(ChannelKind kind) const {
  std::shared_lock lock(mutex_);
  return names_here_[index_of(kind)];
}

bool Channels::is_heard_in_ring(ChannelKind kind, std::string_view name) const {
  std::shared_lock lock(mutex_);
  return names(kind).find(name) != names(kind).end();
}

size_t Channels::count_in_ring(ChannelKind kind) const {
  std::shared_lock lock(mutex_);
  return names(kind).size();
}

size_t Channels::listeners(ChannelKind kind, std::string_view name) const {
  std::shared_lock lock(mutex_);
  auto found = names(kind).find(name);
  return found == names(kind).end() ? 0 : found->second.here.size();
}

void Channels::for_each(ChannelKind kind,
                        const std::function<void(const std::string&)>& visit) const {
  std::shared_lock lock(mutex_);
  for (const auto& [name, listeners] : names(kind)) {
    if (!listeners.here.empty()) visit(name);
  }
}

}  // namespace dyno
