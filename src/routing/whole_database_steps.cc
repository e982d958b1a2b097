// SPDX-License-Identifier: Apache-2.0
#include "src/routing/whole_database_steps.h"

#include "engine/types/scan_cursor.h"
#include "src/peers/request_text.h"
#include "src/routing/merged_replies.h"
#include "src/routing/split_command.h"

namespace dyno {
namespace {

// The cursor has the position of a node above that node's own cursor.
constexpr int kPositionShift = 48;

// `reply` is an array of names, or an error.
std::string own_names(LockedSteps& steps, NodeIndex node, const std::string& reply) {
  std::optional<StepWords> names = elements_of_reply(reply);
  if (!names) return reply;
  steps.keep_keys_of(node, &*names);
  std::string array = "*" + std::to_string(names->size()) + "\r\n";
  for (const std::string_view name : *names) array += name;
  return array;
}

std::string scan_nodes(LockedSteps& steps, const LockedSteps::Nodes& nodes, StepWords words) {
  constexpr uint64_t kOwnMask = (uint64_t{1} << kPositionShift) - 1;
  const std::optional<uint64_t> cursor = parse_cursor(words[1]);
  if (!cursor) return "-ERR invalid cursor\r\n";
  // If the nodes have become fewer, keys may be repeated, but none is left out.
  const bool is_known = *cursor >> kPositionShift < nodes.owners.size();
  const uint64_t position = is_known ? *cursor >> kPositionShift : 0;
  const std::string own = std::to_string(is_known ? *cursor & kOwnMask : 0);
  words[1] = own;
  const Owner& owner = nodes.owners[position];
  std::string reply = steps.run_at(owner, words, /*writes=*/false);
  const std::vector<std::string> pair = replies_of_exec(reply);
  if (pair.size() != 2) return reply;
  uint64_t next = parse_cursor(bulk_of_reply(pair[0]).value_or("0")).value_or(0);
  next |= (next != 0 ? position : (position + 1) % nodes.owners.size()) << kPositionShift;
  const std::string text = std::to_string(next);
  return "*2\r\n$" + std::to_string(text.size()) + "\r\n" + text + "\r\n" +
         (nodes.overlap ? own_names(steps, owner.node, pair[1]) : pair[1]);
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
  const StepWords words(args.begin(), args.end());
  if (special == Special::kScan) return scan_nodes(steps, nodes, words);
  const bool counts_names = special == Special::kCount && nodes.overlap;
  std::vector<std::string> replies;
  for (const Owner& owner : nodes.owners) {
    std::string reply = steps.run_at(owner, counts_names ? StepWords{"KEYS", "*"} : words, writes);
    if (nodes.overlap && special != Special::kRandom) reply = own_names(steps, owner.node, reply);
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
