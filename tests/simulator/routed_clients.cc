// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/routed_clients.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <utility>

#include "src/peers/serving/request_text.h"
#include "src/routing/scatter/split_command.h"
#include "tests/simulator/routed_node.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

class RoutedClients::Connection {
 public:
  Connection(RoutedClients& clients, NodeIndex node, uint16_t lane)
      : clients_(clients),
        world_(clients.world_),
        history_(clients.history_),
        node_(node),
        lane_(lane),
        id_(clients.at(node).connect(lane, [this](std::string_view reply) { hear(reply); })) {}

  [[nodiscard]] NodeIndex node() const { return node_; }
  [[nodiscard]] bool is_idle() const { return hearers_.empty(); }

  void send_pipeline(Random& random) {
    const int64_t dice_end = random.percent(20) ? 55 : 100;  // Some have no MULTI.
    for (int64_t left = random.percent(50) ? 1 : random.between(2, 6); left > 0; --left) {
      const int64_t dice = random.below(dice_end);
      const bool only_reads = random.percent(25);
      if (dice < 55) {
        add_single(history_.draw(random, 1, only_reads).front());
      } else {
        add_multi(history_.draw(random, random.between(1, 3), only_reads), dice >= 80);
      }
    }
    // It arrives in pieces.
    int64_t delay_us = 0;
    for (std::string& request : std::exchange(unsent_, {})) {
      if (random.percent(15)) delay_us += random.below(random.percent(10) ? 1200 * kMs : 10 * kMs);
      in_flight_.push_back(std::move(request));
      world_.on(node_, delay_us, [this] {
        clients_.at(node_).receive(lane_, id_, in_flight_.front());
        in_flight_.pop_front();
      });
    }
  }

 private:
  using Access = ListHistory::Access;
  using Hearer = std::function<void(const std::string& reply)>;

  void add(const std::vector<std::string>& words, Hearer hearer) {
    unsent_.push_back(command_of(words));
    hearers_.push_back(std::move(hearer));
  }
  void add_queued(const std::vector<std::string>& words) {
    add(words, [this, name = words.front()](const std::string& reply) {
      if (!reply.starts_with('+')) world_.fail(name + " was answered " + reply);
    });
  }
  static std::vector<std::string> read_of(const std::string& list) {
    return {"LRANGE", list, "0", "-1"};
  }
  static std::vector<std::string> append_of(const std::string& list, size_t number) {
    return {"RPUSH", list, std::to_string(number)};
  }

  size_t begin(const std::vector<Access>& accesses) {
    const size_t number = history_.begin(accesses);
    if (std::ranges::any_of(accesses, &Access::appends)) {
      history_[number].follows = std::exchange(last_write_, number);
    }
    return number;
  }

  void add_single(const Access& access) {
    const size_t number = begin({access});
    const std::string list = access.key.name;
    add(access.appends ? append_of(list, number) : read_of(list),
        [this, number, list](const std::string& reply) {
          if (!is_error_reply(reply)) note(number, list, reply);
          end(number, is_error_reply(reply) ? reply : "");
        });
  }

  void add_multi(std::vector<Access> accesses, bool watches) {
    const size_t number = begin(accesses);
    const auto is_guarded = std::make_shared<bool>(true);
    if (watches) {
      const std::string list = accesses.front().key.name;
      add({"WATCH", list},
          [is_guarded](const std::string& reply) { *is_guarded = !is_error_reply(reply); });
      add(read_of(list), [this, number, list](const std::string& reply) {
        if (!is_error_reply(reply)) note(number, list, reply);
      });
      accesses.front().reads = false;
    }
    std::vector<std::string> lists;  // One for each command.
    add_queued({"MULTI"});
    for (const auto& [key, reads, appends] : accesses) {
      if (reads) add_queued(read_of(lists.emplace_back(key.name)));
      if (appends) add_queued(append_of(lists.emplace_back(key.name), number));
    }
    add({"EXEC"}, [this, number, lists, is_guarded, watches](const std::string& reply) {
      if (is_error_reply(reply) || is_null_reply(reply)) return end(number, reply);
      if (!*is_guarded) world_.fail("a transaction has run although its WATCH had failed");
      const std::vector<std::string> replies = replies_of_exec(reply);
      if (replies.size() != lists.size() || std::ranges::any_of(replies, is_error_reply)) {
        return world_.fail("EXEC was answered " + reply);
      }
      if (watches) world_.probe<"routed: done under WATCH">();
      for (size_t i = 0; i < lists.size(); ++i) note(number, lists[i], replies[i]);
      end(number, "");
    });
  }

  void hear(std::string_view reply) {
    if (hearers_.empty()) return world_.fail("a reply to nothing: " + std::string(reply));
    world_.trace(13, reply.size());
    const Hearer hearer = std::move(hearers_.front());
    hearers_.pop_front();
    hearer(std::string(reply));
  }

  void note(size_t number, const std::string& list, const std::string& reply) {
    if (const auto length = integer_of_reply(reply)) {
      history_[number].appends.at(list) = static_cast<size_t>(*length);
    } else {
      history_[number].reads[list] = numbers_in(reply);
    }
  }

  void end(size_t number, const std::string& error) {
    history_.end(number, error);
    if (!error.empty()) return;
    const auto follow = [&](const std::string& list, size_t before, size_t after) {
      if (before >= std::exchange(lengths_[list], after) || history_.excuses(list)) return;
      world_.fail("transaction " + std::to_string(number) + " has overtaken one of its connection",
                  list);
    };
    for (const auto& [list, seen] : history_[number].reads) follow(list, seen.size(), seen.size());
    for (const auto& [list, length] : history_[number].appends) follow(list, length - 1, length);
  }

  RoutedClients& clients_;
  World& world_;
  ListHistory& history_;
  const NodeIndex node_;
  const uint16_t lane_;
  const uint64_t id_;
  std::vector<std::string> unsent_;
  std::deque<std::string> in_flight_;
  std::deque<Hearer> hearers_;
  std::optional<size_t> last_write_;
  std::map<std::string, size_t> lengths_;  // Of the lists, as its last requests have left them.
};

RoutedClients::RoutedClients(World& world, uint64_t seed)
    : world_(world),
      random_(seed ^ 0x40c7),
      history_(world, random_.between(4, 24), /*has_counters=*/false),
      whole_(world, *this, seed),
      every_us_(random_.between(8, 40) * kMs),
      config_(std::make_unique<Config>()),
      connections_(static_cast<size_t>(random_.between(4, 16))) {
  Limits limits;
  const ConfigTable defaults(*config_, limits);
  // The default of two racks has no logs.
  if (!world.has_operators()) return;
  config_->ring.levels.read.set(Level::kDcQuorum, 1);
  config_->ring.levels.write.set(Level::kDcQuorum, 1);
}

RoutedClients::~RoutedClients() = default;

RoutedNode& RoutedClients::start(NodeIndex node) {
  return *(nodes_[node] = std::make_unique<RoutedNode>(world_, node, *config_));
}

void RoutedClients::stop(NodeIndex node) {
  nodes_.erase(node);
  whole_.stop(node);
  for (auto& connection : connections_) {
    if (connection && connection->node() == node) connection.reset();
  }
}

void RoutedClients::begin() {
  next();
  whole_.next();
}

void RoutedClients::next() {
  if (world_.topology_.dcs().front().racks.size() < 2) history_.note_lack_of_logs();
  if (world_.calm_) return;
  world_.at(random_.between(1, 2 * every_us_), [this] { next(); });
  if (history_.has_lacked_logs()) return;
  auto& connection = connections_[static_cast<size_t>(random_.below(std::ssize(connections_)))];
  if (!connection) {
    const auto node = static_cast<NodeIndex>(random_.below(std::ssize(world_.processes_)));
    const World::Process& process = world_.processes_[node];
    if (!process.up || !world_.stays_in_first_dc(node)) return;
    const auto lane = static_cast<uint16_t>(random_.below(std::ssize(process.lanes)));
    connection = std::make_unique<Connection>(*this, node, lane);
  }
  if (connection->is_idle()) connection->send_pipeline(random_);
}

std::string RoutedClients::unrest() const {
  if (whole_.is_waiting() && world_.is_member(whole_.waiting_node())) {
    return "a command on all keys has no reply";
  }
  for (const auto& connection : connections_) {
    if (connection && !connection->is_idle() && world_.is_member(connection->node())) {
      return "node " + std::to_string(connection->node()) + " owes replies";
    }
  }
  for (const auto& [node, routed] : nodes_) {
    std::string why = world_.open_transactions(node, routed->table());
    if (!why.empty()) return why;
  }
  return history_.difference();
}

}  // namespace dyno::simulator
