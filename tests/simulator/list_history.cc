// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/list_history.h"

#include <algorithm>

#include "protocol/number.h"
#include "src/peers/serving/request_text.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

std::vector<size_t> numbers_in(std::string_view reply) {
  std::vector<size_t> numbers;
  const std::vector<std::string_view> elements = elements_of_reply(reply).value();
  for (const std::string_view element : elements) {
    numbers.push_back(parse_uint64(bulk_of_reply(element).value()).value());
  }
  return numbers;
}

std::vector<ListHistory::Access> ListHistory::draw(Random& random, int64_t count, bool only_reads) {
  // So many transactions use the same lists.
  constexpr size_t kGeneration = 100;
  std::vector<Access> accesses;
  for (; count > 0; --count) {
    const std::string name = "x{" + std::to_string(random.below(list_count_)) + "}" +
                             std::to_string(history_.size() / kGeneration);
    const RequestKey key{0, name, token_of(name, NodeEngine::kHashSeed)};
    world_.use_slot(slot_of(key.token));
    lists_.try_emplace(name);
    first_used_us_.try_emplace(name, world_.now_us_);
    if (std::ranges::count(accesses, key, &Access::key) != 0) continue;
    const bool appends = !only_reads && random.percent(75);
    accesses.push_back({key, !appends || random.percent(30), appends});
  }
  return accesses;
}

size_t ListHistory::begin(const std::vector<Access>& accesses) {
  std::string text = "transaction " + std::to_string(history_.size()) + " begins:";
  ListTransaction& added = history_.emplace_back(ListTransaction{.began_us = world_.now_us_});
  for (const Access& each : accesses) {
    if (each.appends) added.appends[each.key.name] = 0;
    text += (each.appends ? " +" : " ?") + each.key.name;
  }
  world_.note("", text);
  return history_.size() - 1;
}

void ListHistory::end(size_t number, std::string_view error) {
  using Outcome = ListTransaction::Outcome;
  const bool is_unknown = error.starts_with("-UNKNOWN") || error.starts_with("-ERR Dynomite");
  history_[number].outcome = error.empty() ? Outcome::kDone
                             : is_unknown  ? Outcome::kUnknown
                                           : Outcome::kRefused;
  history_[number].ended_us = world_.now_us_;
  const std::string_view word = error.substr(0, error.find_first_of(" \r"));
  world_.tally("on lists: " + std::string(error.empty() ? "done" : word));
  world_.note("", "transaction " + std::to_string(number) + " ends " + std::string(error));
}

bool ListHistory::excuses(const std::string& list) {
  if (has_lacked_logs_) return world_.exempt<"list not judged: its data center had one rack">();
  return world_.loss_of(list, 0, first_used_us_.at(list)) != nullptr &&
         world_.exempt<"list not judged: a majority had lost data">();
}

std::string ListHistory::difference() const {
  for (const auto& [list, numbers] : lists_) {
    for (const std::string& key : {list, counter_of(list)}) {
      const auto version_in = [&](RackNumber rack) {
        return world_.processes_[world_.owner(rack, key)].engine->version_of(key);
      };
      const Version first = version_in(world_.first_rack());
      for (const Topology::Rack& rack : world_.topology_.racks()) {
        if (version_in(rack.number) != first)
          return key + " differs in rack " + std::to_string(rack.number);
      }
    }
  }
  return "";
}

void ListHistory::check_end() {
  for (auto& [key, numbers] : lists_) {
    NodeEngine& engine = *world_.processes_[world_.owner(world_.first_rack(), key)].engine;
    numbers = numbers_in(engine.run(command_of({"LRANGE", key, "0", "-1"})).value());
    const std::string count = engine.run(command_of({"GET", counter_of(key)})).value();
    if (has_counters_ && parse_uint64(bulk_of_reply(count).value_or("0")) != numbers.size() &&
        !excuses(key)) {
      return world_.fail("the counter of " + key + " is not its length", key);
    }
  }
  world_.probe<"transaction judged for serializability">(history_.size());
  if (judge_lists(history_, lists_).empty()) return;
  std::erase_if(lists_, [this](const auto& list) { return excuses(list.first); });
  const auto is_left_out = [this](const auto& each) { return !lists_.contains(each.first); };
  for (ListTransaction& each : history_) {
    std::erase_if(each.appends, is_left_out);
    std::erase_if(each.reads, is_left_out);
  }
  const std::string wrong = judge_lists(history_, lists_);
  if (!wrong.empty()) world_.fail("not strictly serializable: " + wrong);
}

}  // namespace dyno::simulator
