// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/whole_commands.h"

#include <algorithm>
#include <utility>

#include "src/peers/serving/request_text.h"
#include "tests/simulator/routed_clients.h"
#include "tests/simulator/routed_node.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

void WholeCommands::next() {
  if (world_.calm_ || clients_.has_lacked_logs()) return;
  world_.at(random_.between(1, random_.percent(70) ? 3 * kMs : 400 * kMs), [this] { next(); });
  const auto node = static_cast<NodeIndex>(random_.below(std::ssize(world_.processes_)));
  if (!world_.processes_[node].up || !world_.stays_in_first_dc(node)) return;
  if (is_waiting() || random_.percent(60)) return write(node);
  reading_node_ = node;
  random_.percent(25) ? flush(node) : read(node);
}

void WholeCommands::stop(NodeIndex node) {
  if (reading_node_ == node) reading_node_ = kNoNode;
}

void WholeCommands::send(NodeIndex node, const std::vector<std::string>& words,
                         std::function<void(const std::string&)> then) {
  const auto lane = static_cast<uint16_t>(random_.below(std::ssize(world_.processes_[node].lanes)));
  RoutedNode& routed = clients_.at(node);
  const auto hear = [then = std::move(then)](std::string_view reply) { then(std::string(reply)); };
  routed.receive(lane, routed.connect(lane, hear, /*db=*/2), command_of(words));
}

void WholeCommands::end(Call& call, const std::string& reply) const {
  if (!is_error_reply(reply)) call.done_us = world_.now_us_;
  call.is_refused = is_error_reply(reply) && !reply.starts_with("-UNKNOWN");
}

void WholeCommands::write(NodeIndex node) {
  constexpr int64_t kTags = 12;
  const size_t number = writes_.size();
  Call& call = writes_.emplace_back(Call{world_.now_us_});
  std::vector<std::string> words = {"MSET"};
  for (const char* suffix : {"a", "b", "c"}) {
    // The name makes the other checks pass over it.
    const std::string& key = call.keys.emplace_back("x{w" + std::to_string(random_.below(kTags)) +
                                                    "}" + std::to_string(number) + suffix);
    world_.use_slot(slot_of(token_of(key, NodeEngine::kHashSeed)));
    words.insert(words.end(), {key, "1"});
  }
  send(node, words, [this, number](const std::string& reply) { end(writes_[number], reply); });
}

void WholeCommands::flush(NodeIndex node) {
  flushes_.push_back({world_.now_us_});
  world_.note("", "FLUSHDB begins at node " + std::to_string(node));
  send(node, {"FLUSHDB"}, [this](const std::string& reply) {
    reading_node_ = kNoNode;
    world_.note("", "FLUSHDB ends " + reply);
    if (!is_error_reply(reply)) world_.probe<"routed: flushed">();
    end(flushes_.back(), reply);
  });
}

void WholeCommands::read(NodeIndex node) {
  send(node, {"KEYS", "*"}, [this, began_us = world_.now_us_](const std::string& reply) {
    reading_node_ = kNoNode;
    if (!is_error_reply(reply) && !clients_.has_lacked_logs()) judge(began_us, reply);
  });
}

void WholeCommands::judge(int64_t began_us, const std::string& reply) {
  world_.probe<"routed: KEYS judged">();
  for (const Call& write : writes_) {
    const auto is_listed = [&](const std::string& key) {
      return reply.find("\n" + key + "\r") != std::string::npos;
    };
    const auto may_follow = [&](const Call& flush) {
      return !flush.is_refused && flush.done_us >= write.began_us;
    };
    const auto follows = [&](const Call& flush) {
      return flush.began_us > write.done_us && flush.done_us < began_us;
    };
    const auto listed = std::ranges::count_if(write.keys, is_listed);
    std::string wrong;
    if (listed != 0 && listed != std::ssize(write.keys)) {
      wrong = "has a part of";
    } else if (listed == 0 && write.done_us < began_us &&
               std::ranges::none_of(flushes_, may_follow)) {
      wrong = "lacks";
    } else if (listed != 0 && (write.is_refused || std::ranges::any_of(flushes_, follows))) {
      wrong = "has, though that was refused or flushed,";
    }
    const auto is_lost = [&](const std::string& key) {
      return world_.loss_of(key, 0, write.began_us) != nullptr;
    };
    if (wrong.empty() || (std::ranges::any_of(write.keys, is_lost) &&
                          world_.exempt<"KEYS not judged: a majority had lost data">())) {
      continue;
    }
    wrong = "KEYS " + wrong + " the MSET of";
    for (const std::string& key : write.keys) wrong += (is_listed(key) ? " +" : " -") + key;
    return world_.fail(wrong, write.keys.front());
  }
}

}  // namespace dyno::simulator
