// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/special_commands.h"

#include <string_view>
#include <utility>

namespace dyno {

SpecialCommands::SpecialCommands(const CommandTable& commands)
    : commands_(commands), specials_(commands.all().size()) {
  static constexpr std::pair<std::string_view, Special> kSpecials[] = {
      {"EXEC", Special::kExec},
      {"WATCH", Special::kWatch},
      {"UNWATCH", Special::kForgetsWatches},
      {"DISCARD", Special::kForgetsWatches},
      {"RESET", Special::kForgetsWatches},
      {"DBSIZE", Special::kCount},
      {"KEYS", Special::kNames},
      {"SCAN", Special::kScan},
      {"BLESS|SCAN", Special::kScan},
      {"CLUSTERSCAN", Special::kClusterScan},
      {"HSCAN", Special::kElementScan},
      {"SSCAN", Special::kElementScan},
      {"ZSCAN", Special::kElementScan},
      {"RANDOMKEY", Special::kRandom},
      {"FLUSHALL", Special::kFlush},
      {"FLUSHDB", Special::kFlush},
      {"SWAPDB", Special::kSwap},
      {"SORT", Special::kSort},
      {"SORT_RO", Special::kSort},
      {"WAIT", Special::kWait},
      {"WAITAOF", Special::kWaitForDisks},
      {"PUBSUB|CHANNELS", Special::kChannels},
      {"PUBSUB|SHARDCHANNELS", Special::kChannels},
      {"PUBSUB|NUMSUB", Special::kSubscribers},
      {"PUBSUB|SHARDNUMSUB", Special::kSubscribers},
      {"CLIENT|LIST", Special::kClients},
      {"CLIENT|KILL", Special::kClients},
      {"CLIENT|UNBLOCK", Special::kClients},
      {"CLIENT|PAUSE", Special::kClients},
      {"CLIENT|UNPAUSE", Special::kClients},
      {"CLIENT|TRACKING", Special::kClients},
      {"RING|CONSISTENCY", Special::kLevels},
      {"RING|SNAPSHOT", Special::kSnapshot},
      {"INFO", Special::kInfo},
      {"HOTKEYS|START", Special::kHotKeys},
      {"HOTKEYS|STOP", Special::kHotKeys},
      {"HOTKEYS|GET", Special::kHotKeys},
      {"HOTKEYS|RESET", Special::kHotKeys},
      {"TRANSFER|FEED", Special::kFeed},
      {"FT.SEARCH", Special::kSearch},
      {"FT.AGGREGATE", Special::kSearch},
      {"FT.HYBRID", Special::kSearch},
      {"FT.PROFILE", Special::kSearch},
      {"FT.SPELLCHECK", Special::kSearch},
      {"FT.INFO", Special::kSearch},
      {"FT.TAGVALS", Special::kSearch},
      {"TS.QUERYINDEX", Special::kLabels},
      {"TS.QUERYLABELS", Special::kLabels},
      {"TS.MGET", Special::kLabels},
      {"TS.MRANGE", Special::kLabels},
      {"TS.MREVRANGE", Special::kLabels},
  };
  for (const auto& [name, special] : kSpecials) {
    const CommandSpec* spec = commands.find_name(name);
    if (spec != nullptr) specials_[commands.index_of(*spec)] = special;
  }
}

bool SpecialCommands::is_wide(const CommandSpec& spec, Args args) const {
  const Special special = of(spec);
  if (special == Special::kSort) return spec.locks_all(args);
  return special != Special::kNone && special != Special::kForgetsWatches &&
         special != Special::kExec && special != Special::kElementScan &&
         special != Special::kWait && special != Special::kWaitForDisks &&
         special != Special::kInfo && special != Special::kClients &&
         special != Special::kHotKeys && special != Special::kClusterScan &&
         spec.group != CommandGroup::kPubSub;
}

}  // namespace dyno
