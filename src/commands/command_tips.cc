// SPDX-License-Identifier: Apache-2.0
#include "src/commands/command_tips.h"

#include <algorithm>

#include "protocol/contains.h"

namespace dyno {
namespace {

struct Tips {
  std::string_view tips;
  std::string_view commands;
};
constexpr Tips kTips[] = {
    {"nondeterministic_output",
     "CLIENT|INFO CLIENT|LIST CLUSTER|GETKEYSINSLOT CLUSTER|INFO CLUSTER|MYSHARDID "
     "CLUSTER|NODES CLUSTER|REPLICAS CLUSTER|SHARDS CLUSTER|SLAVES CLUSTER|SLOTS DUMP "
     "HRANDFIELD HSCAN LASTSAVE MIGRATE OBJECT|ENCODING OBJECT|FREQ OBJECT|IDLETIME "
     "OBJECT|REFCOUNT PTTL SPOP SRANDMEMBER SSCAN TIME TTL ZRANDMEMBER ZSCAN"},
    {"nondeterministic_output", "XADD XAUTOCLAIM XCLAIM XINFO|CONSUMERS XPENDING XTRIM"},
    {"nondeterministic_output request_policy:all_nodes", "COMMANDLOG|GET SLOWLOG|GET"},
    {"nondeterministic_output request_policy:all_nodes response_policy:agg_sum",
     "COMMANDLOG|LEN SLOWLOG|LEN"},
    {"nondeterministic_output request_policy:all_nodes response_policy:special",
     "LATENCY|DOCTOR LATENCY|GRAPH LATENCY|HISTOGRAM LATENCY|HISTORY LATENCY|LATEST"},
    {"nondeterministic_output request_policy:all_shards response_policy:special",
     "FUNCTION|STATS INFO MEMORY|DOCTOR MEMORY|MALLOC-STATS MEMORY|STATS RANDOMKEY"},
    {"nondeterministic_output request_policy:special response_policy:special",
     "BLESS|SCAN CLUSTERSCAN HOTKEYS|GET SCAN"},
    {"request_policy:special", "HOTKEYS|RESET HOTKEYS|START HOTKEYS|STOP"},
    {"nondeterministic_output_order",
     "COMMAND COMMAND|DOCS COMMAND|INFO COMMAND|LIST FUNCTION|LIST HGETALL HKEYS HVALS "
     "MODULE|LIST SDIFF SINTER SMEMBERS SUNION"},
    {"nondeterministic_output_order request_policy:all_shards", "KEYS"},
    {"request_policy:all_nodes response_policy:all_succeeded",
     "ACL|DELUSER ACL|SAVE ACL|SETUSER CLIENT|SETINFO CLIENT|SETNAME CONFIG|RESETSTAT "
     "CONFIG|REWRITE CONFIG|SET SCRIPT|FLUSH SCRIPT|LOAD SLOWLOG|RESET COMMANDLOG|RESET"},
    {"request_policy:all_nodes response_policy:agg_sum", "LATENCY|RESET"},
    {"request_policy:all_shards response_policy:agg_logical_and", "SCRIPT|EXISTS"},
    {"request_policy:all_shards response_policy:agg_min", "WAIT WAITAOF"},
    {"request_policy:all_shards response_policy:agg_sum", "DBSIZE"},
    {"request_policy:all_shards response_policy:all_succeeded",
     "FLUSHALL FLUSHDB FUNCTION|DELETE FUNCTION|FLUSH FUNCTION|LOAD FUNCTION|RESTORE "
     "MEMORY|PURGE PING"},
    {"request_policy:all_shards response_policy:one_succeeded", "FUNCTION|KILL SCRIPT|KILL"},
    {"request_policy:multi_shard", "JSON.MGET MGET"},
    {"request_policy:multi_shard response_policy:agg_sum", "DEL EXISTS TOUCH UNLINK"},
    {"request_policy:multi_shard response_policy:all_succeeded", "MSET MSETEX"},
};

std::vector<std::string_view> words_of(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const size_t end = std::min(text.find(' '), text.size());
    words.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return words;
}

}  // namespace

std::vector<std::string_view> tips_of(std::string_view name) {
  for (const Tips& row : kTips) {
    const std::vector<std::string_view> commands = words_of(row.commands);
    if (contains(commands, name)) {
      return words_of(row.tips);
    }
  }
  return {};
}

}  // namespace dyno
