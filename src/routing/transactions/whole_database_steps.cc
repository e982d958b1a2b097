// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/whole_database_steps.h"

#include "engine/types/timeseries/label_search.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/merged_replies.h"
#include "src/routing/scatter/ring_cursor.h"
#include "src/routing/scatter/split_command.h"

namespace dyno {
namespace {

// `reply` is an array of names, or an error.
std::string array_of_names(const StepWords& names) {
  std::string array = "*" + std::to_string(names.size()) + "\r\n";
  for (const std::string_view name : names) array += name;
  return array;
}

std::string own_names(LockedSteps& steps, NodeIndex node, const std::string& reply) {
  std::optional<StepWords> names = elements_of_reply(reply);
  if (!names) return reply;
  steps.keep_keys_of(node, &*names);
  return array_of_names(*names);
}

std::string names_in(const RangeSet& ranges, const Keyspace& keyspace, const std::string& reply) {
  std::optional<StepWords> names = elements_of_reply(reply);
  if (!names) return reply;
  std::erase_if(*names, [&](std::string_view name) {
    const Token token = keyspace.hash(bulk_of_reply(name).value_or("")).token;
    return !intersect(ranges, RangeSet{{token, token}});
  });
  return array_of_names(*names);
}

// All nodes go on from the same cursor, so that it stays good when they change.
std::string scan_nodes(LockedSteps& steps, const LockedSteps::Nodes& nodes,
                       const StepWords& words) {
  std::vector<std::string> pages;
  for (const Owner& owner : nodes.owners) {
    std::string page = steps.run_at(owner, words, /*writes=*/false);
    const std::vector<std::string> pair = replies_of_exec(page);
    if (pair.size() != 2) return page;
    if (nodes.overlap) page = "*2\r\n" + pair[0] + own_names(steps, owner.node, pair[1]);
    pages.push_back(std::move(page));
  }
  return joined_page(pages, kSlotCursorEnd, steps.executor().keyspace(), steps.session().db);
}

// The same for an array of names that are each followed by something.
std::string own_pairs(LockedSteps& steps, NodeIndex node, const std::string& reply) {
  const std::optional<StepWords> all = elements_of_reply(reply);
  if (!all) return reply;
  StepWords names;
  for (size_t i = 0; i + 1 < all->size(); i += 2) names.push_back((*all)[i]);
  steps.keep_keys_of(node, &names);
  std::string array = "*" + std::to_string(2 * names.size()) + "\r\n";
  for (size_t i = 0, kept = 0; kept < names.size(); i += 2) {
    if ((*all)[i].data() == names[kept].data()) array.append(names[kept++]).append((*all)[i + 1]);
  }
  return array;
}

std::string search_labels(LockedSteps& steps, const LockedSteps::Nodes& nodes, Args args) {
  const Executor& executor = steps.executor();
  timeseries::LabelSearch search(*executor.commands().find(args), args, executor.limits());
  while (!search.is_done()) {
    std::vector<std::string> replies;
    for (const Owner& owner : nodes.owners) {
      const std::string reply = steps.run_at(owner, search.request(), /*writes=*/false);
      replies.push_back(nodes.overlap ? own_pairs(steps, owner.node, reply) : reply);
    }
    search.take(replies);
  }
  return search.reply_for(steps.session(), steps.session().protocol);
}

}  // namespace

std::string run_on_whole_database(LockedSteps& steps, Special special, Args args) {
  const bool writes = special == Special::kFlush;
  const LockedSteps::Nodes nodes = steps.lock_nodes(writes);
  if (nodes.owners.empty()) return steps.failure();
  // A later write at one of them could get an earlier stamp than the flush at another.
  if (writes && nodes.overlap) {
    return "-ERR a script or a transaction cannot flush while several racks run its writes\r\n";
  }
  // Their logs do not have all their keys then, so it could not be undone.
  if (writes && nodes.are_moving) {
    return steps.give_up("-TRYAGAIN a script or a transaction cannot flush while keys move\r\n");
  }
  if (special == Special::kLabels) return search_labels(steps, nodes, args);
  const StepWords words(args.begin(), args.end());
  if (special == Special::kScan) return scan_nodes(steps, nodes, words);
  const bool counts_names = special == Special::kCount && nodes.overlap;
  // Taken once: a leader may change between the steps, and its keys would then be left out.
  std::map<NodeIndex, RangeSet> ranges;
  if (nodes.overlap) ranges = steps.ranges_of_runners();
  const auto is_locked = [&](const auto& each) {
    return std::ranges::count(nodes.owners, each.first, &Owner::node) != 0;
  };
  if (!std::ranges::all_of(ranges, is_locked)) {
    return steps.give_up("-TRYAGAIN the leaders have changed\r\n");
  }
  std::vector<std::string> replies;
  for (const Owner& owner : nodes.owners) {
    std::string reply = steps.run_at(owner, counts_names ? StepWords{"KEYS", "*"} : words, writes);
    if (nodes.overlap && special != Special::kRandom) {
      reply = names_in(ranges[owner.node], steps.executor().keyspace(), reply);
    }
    if (counts_names && reply.starts_with('*')) reply = ":" + reply.substr(1, reply.find('\n'));
    replies.push_back(std::move(reply));
  }
  return merged_reply(special == Special::kCount    ? Merging::kSum
                      : special == Special::kNames  ? Merging::kConcatenate
                      : special == Special::kRandom ? Merging::kFirstFound
                                                    : Merging::kAllOk,
                      replies);
}

}  // namespace dyno
