// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/serializability.h"

#include <algorithm>
#include <utility>

namespace dyno::simulator {
namespace {

using History = std::vector<ListTransaction>;
using Ended = ListTransaction::Outcome;
using Graph = std::vector<std::vector<size_t>>;

std::string transaction_name(size_t number) {
  return "transaction " + std::to_string(number);
}

const std::vector<size_t>& list_at(const Lists& lists, const std::string& key) {
  static const std::vector<size_t> kEmpty;
  const auto found = lists.find(key);
  return found == lists.end() ? kEmpty : found->second;
}

std::string judge_appends(const ListTransaction& transaction, size_t number, const Lists& lists) {
  size_t applied = 0;
  for (const auto& [key, length] : transaction.appends) {
    const std::vector<size_t>& list = list_at(lists, key);
    const auto times = static_cast<size_t>(std::ranges::count(list, number));
    if (times > 1) return " is twice in " + key;
    applied += times;
    const bool is_told = transaction.outcome == Ended::kDone && length != 0;
    if (is_told && times == 1 && (length > list.size() || list[length - 1] != number)) {
      return " was told another place in " + key;
    }
  }
  if (applied != 0 && applied != transaction.appends.size()) return " is applied in part";
  if (applied != 0 && transaction.outcome == Ended::kRefused) return " was refused, and is applied";
  return applied != transaction.appends.size() && transaction.outcome == Ended::kDone ? " is lost"
                                                                                      : "";
}

// The moments at which transactions end become a chain of further nodes.
void add_real_time(const History& history, Graph* graph) {
  std::vector<std::pair<int64_t, size_t>> ends;
  for (size_t i = 0; i < history.size(); ++i) {
    if (history[i].outcome == Ended::kDone) ends.emplace_back(history[i].ended_us, i);
  }
  std::ranges::sort(ends);
  const size_t first = graph->size();
  graph->resize(first + ends.size());
  for (size_t i = 0; i < ends.size(); ++i) {
    (*graph)[ends[i].second].push_back(first + i);
    if (i != 0) (*graph)[first + i - 1].push_back(first + i);
  }
  for (size_t i = 0; i < history.size(); ++i) {
    const auto later = std::ranges::lower_bound(ends, std::pair(history[i].began_us, size_t{0}));
    if (later != ends.begin())
      (*graph)[first + static_cast<size_t>(later - ends.begin()) - 1].push_back(i);
  }
}

// The nodes of a cycle, against its direction; none if there is none.
std::vector<size_t> find_cycle(const Graph& graph) {
  std::vector<size_t> incoming(graph.size());
  for (const auto& edges : graph) {
    for (const size_t to : edges) ++incoming[to];
  }
  std::vector<size_t> free;
  for (size_t i = 0; i < graph.size(); ++i) {
    if (incoming[i] == 0) free.push_back(i);
  }
  while (!free.empty()) {
    const size_t from = free.back();
    free.pop_back();
    for (const size_t to : graph[from]) {
      if (--incoming[to] == 0) free.push_back(to);
    }
  }
  std::map<size_t, size_t> before;
  for (size_t from = 0; from < graph.size(); ++from) {
    for (const size_t to : graph[from]) {
      if (incoming[from] != 0) before.try_emplace(to, from);
    }
  }
  if (before.empty()) return {};
  std::vector<size_t> path = {before.begin()->first};
  while (std::ranges::count(path, path.back()) == 1) path.push_back(before.at(path.back()));
  path.erase(path.begin(), std::ranges::find(path, path.back()));
  return path;
}

}  // namespace

std::string judge_lists(const History& history, const Lists& lists) {
  Graph graph(history.size());
  for (const auto& [key, list] : lists) {
    for (size_t i = 0; i < list.size(); ++i) {
      if (list[i] >= history.size() || !history[list[i]].appends.contains(key)) {
        return key + " has what nobody wrote";
      }
      if (i != 0) graph[list[i - 1]].push_back(list[i]);
    }
  }
  for (size_t number = 0; number < history.size(); ++number) {
    const ListTransaction& each = history[number];
    const std::string wrong = judge_appends(each, number, lists);
    if (!wrong.empty()) return transaction_name(number) + wrong;
    if (each.outcome != Ended::kDone) continue;
    std::optional<size_t> earlier = each.follows;
    while (earlier && history[*earlier].outcome != Ended::kDone)
      earlier = history[*earlier].follows;
    if (earlier) graph[*earlier].push_back(number);
    for (const auto& [key, seen] : each.reads) {
      const std::vector<size_t>& list = list_at(lists, key);
      if (seen.size() > list.size() || !std::equal(seen.begin(), seen.end(), list.begin())) {
        return transaction_name(number) + " has read in " + key + " what is not there in the end";
      }
      if (!seen.empty()) graph[seen.back()].push_back(number);
      const bool has_next = seen.size() < list.size() && list[seen.size()] != number;
      if (has_next) graph[number].push_back(list[seen.size()]);
    }
  }
  add_real_time(history, &graph);
  std::string cycle;
  for (const size_t number : find_cycle(graph)) {
    if (number < history.size())
      cycle += (cycle.empty() ? "" : " follows ") + transaction_name(number);
  }
  return cycle;
}

}  // namespace dyno::simulator
