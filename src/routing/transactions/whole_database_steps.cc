// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/whole_database_steps.h"

#include <algorithm>
#include <map>
#include <utility>

#include "engine/types/timeseries/label_search.h"
#include "protocol/peer_version.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/requests/merged_replies.h"
#include "src/routing/scatter/ring_cursor.h"
#include "src/routing/scatter/split_command.h"

namespace dyno {
namespace {

// Runs a command at each of the locked nodes, and leaves out the keys that another one runs.
class AllNodes {
 public:
  AllNodes(LockedSteps& steps, LockedSteps::Nodes nodes) : steps_(steps), nodes_(std::move(nodes)) {
    // Taken once: a leader may change between the steps, and its keys would then be left out.
    if (nodes_.overlap) ranges_ = steps.ranges_of_runners();
  }

  [[nodiscard]] bool has_all_runners() const {
    return std::ranges::all_of(ranges_, [this](const auto& each) {
      return std::ranges::count(nodes_.owners, each.first, &Owner::node) != 0;
    });
  }

  [[nodiscard]] std::vector<std::string> run(const StepWords& words, bool writes = false) const {
    std::vector<std::string> replies;
    replies.reserve(nodes_.owners.size());
    for (const Owner& owner : nodes_.owners) replies.push_back(steps_.run_at(owner, words, writes));
    return replies;
  }

  // The replies are arrays in which a name begins each `stride` elements, or errors.
  [[nodiscard]] std::vector<std::string> list(const StepWords& words, size_t stride = 1) const {
    std::vector<std::string> replies = run(words);
    for (size_t i = 0; i < replies.size(); ++i) keep_own(i, stride, &replies[i]);
    return replies;
  }

  [[nodiscard]] std::vector<std::string> count(const StepWords& words) const {
    if (!nodes_.overlap) return run(words);
    std::vector<std::string> replies = list({"KEYS", "*"});
    for (std::string& reply : replies) {
      if (reply.starts_with('*')) reply = ":" + reply.substr(1, reply.find('\n'));
    }
    return replies;
  }

  // All nodes go on from the same cursor, so that it stays good when they change.
  [[nodiscard]] std::string scan(const StepWords& words) const {
    std::vector<std::string> pages = run(words);
    for (size_t i = 0; i < pages.size(); ++i) {
      std::vector<std::string> pair = replies_of_exec(pages[i]);
      if (pair.size() != 2) return pages[i];
      keep_own(i, 1, &pair[1]);
      pages[i] = "*2\r\n" + pair[0] + pair[1];
    }
    return joined_page(pages, kSlotCursorEnd, steps_.executor().keyspace(), steps_.session().db);
  }

  [[nodiscard]] std::string search_labels(Args args) const {
    const Executor& executor = steps_.executor();
    timeseries::LabelSearch search(*executor.commands().find(args), args, executor.limits());
    while (!search.is_done()) search.take(list(search.request(), 2));
    return search.reply_for(steps_.session(), steps_.session().protocol);
  }

 private:
  void keep_own(size_t place, size_t stride, std::string* reply) const {
    const std::optional<StepWords> all = nodes_.overlap ? elements_of_reply(*reply) : std::nullopt;
    if (!all) return;
    const auto own = ranges_.find(nodes_.owners[place].node);
    std::string kept;
    size_t count = 0;
    for (size_t i = 0; own != ranges_.end() && i + stride <= all->size(); i += stride) {
      const std::string_view name = bulk_of_reply((*all)[i]).value_or("");
      const Token token = steps_.executor().keyspace().hash(name).token;
      if (!intersect(own->second, RangeSet{{token, token}})) continue;
      for (size_t next = i; next < i + stride; ++next, ++count) kept += (*all)[next];
    }
    *reply = "*" + std::to_string(count) + "\r\n" + kept;
  }

  LockedSteps& steps_;
  const LockedSteps::Nodes nodes_;
  std::map<NodeIndex, RangeSet> ranges_;
};

// Empty if each node can flush by itself. Only a leader can leave out what another node writes.
std::string refusal_of_flush(const LockedSteps& steps, const LockedSteps::Nodes& nodes) {
  if (!nodes.are_leaders) {
    // A later write at one of them could get an earlier stamp than the flush at another.
    return nodes.overlap
               ? "ERR a script or a transaction cannot flush while several racks run its writes"
               : "";
  }
  const EffectRecorder* recorder = steps.executor().recorder();
  if (recorder == nullptr || !(nodes.overlap || nodes.are_moving)) return {};
  std::string refusal = recorder->version_refusal(kPeerVersion3, "flushes at this moment");
  // A node that has not been reached is none of the leaders.
  return refusal.starts_with("ERR") ? std::move(refusal) : "";
}

}  // namespace

std::string run_on_whole_database(LockedSteps& steps, Special special, Args args) {
  const bool writes = special == Special::kFlush;
  const LockedSteps::Nodes locked = steps.lock_nodes(writes);
  if (locked.owners.empty()) return steps.failure();
  if (const std::string refusal = writes ? refusal_of_flush(steps, locked) : ""; !refusal.empty()) {
    return resp_error(refusal);
  }
  const AllNodes nodes(steps, locked);
  if (!nodes.has_all_runners()) return steps.give_up("-TRYAGAIN the leaders have changed\r\n");
  const StepWords words(args.begin(), args.end());
  switch (special) {
    case Special::kLabels:
      return nodes.search_labels(args);
    case Special::kScan:
      return nodes.scan(words);
    case Special::kCount:
      return merged_reply(Merging::kSum, nodes.count(words));
    case Special::kNames:
      return merged_reply(Merging::kConcatenate, nodes.list(words));
    case Special::kRandom:
      return merged_reply(Merging::kFirstFound, nodes.run(words));
    default:
      return merged_reply(Merging::kAllOk, nodes.run(words, /*writes=*/true));
  }
}

}  // namespace dyno
