// SPDX-License-Identifier: Apache-2.0
#include "src/routing/scatter/split_command.h"

#include "src/peers/serving/request_text.h"
#include "src/routing/requests/merged_replies.h"

namespace dyno {

std::vector<std::string_view> part_of_command(const CommandSpec& spec, Args args,
                                              std::span<const int> indexes,
                                              std::span<const uint32_t> group) {
  std::vector<std::string_view> part = {args[0]};
  for (const uint32_t key : group) {
    const auto at = static_cast<size_t>(indexes[key]);
    for (size_t j = 0; j < static_cast<size_t>(spec.keys.step); ++j) {
      if (at + j < args.size()) part.push_back(args[at + j]);
    }
  }
  // What follows the keys holds for all of them.
  if (spec.keys.last < -1) part.insert(part.end(), args.end() + spec.keys.last + 1, args.end());
  return part;
}

std::string reply_of_parts(std::string_view command, const KeyGroups& groups,
                           const std::vector<std::string>& replies) {
  if (command.ends_with("MGET") || command == "TS.MADD") return interleaved_reply(groups, replies);
  return merged_reply(command.ends_with("MSET") ? Merging::kAllOk : Merging::kSum, replies);
}

std::string as_transaction(std::string_view commands) {
  std::string all;
  append_request(&all, {"MULTI"});
  append_request(&all.append(commands), {"EXEC"});
  return all;
}

std::vector<std::string> replies_of_exec(std::string_view reply) {
  std::vector<std::string> replies;
  if (!reply.starts_with('*')) return replies;
  reply.remove_prefix(reply.find('\n') + 1);
  while (const size_t size = reply_size(reply)) {
    replies.emplace_back(reply.substr(0, size));
    reply.remove_prefix(size);
  }
  return replies;
}

}  // namespace dyno
