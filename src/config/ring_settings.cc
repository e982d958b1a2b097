// SPDX-License-Identifier: Apache-2.0
#include "src/config/ring_settings.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "engine/base/limits.h"
#include "protocol/number.h"

namespace dyno {
namespace {

enum class Bond : uint8_t {
  kFixed,    // Equal on all nodes, for ever.
  kEqual,    // Equal, unless the nodes are being restarted with another value.
  kDefault,  // A node may have its own.
  kOfDc,     // Likewise, and it means nothing in another data center.
  kContext,  // It only says whose settings these are.
};
struct Shared {
  std::string_view name;
  Bond bond;
};
constexpr Shared kShared[] = {{"ring.cluster", Bond::kFixed},
                              {"ring.hash", Bond::kFixed},
                              {"ring.hash_tag", Bond::kFixed},
                              {"ring.hash_seed", Bond::kFixed},
                              {"ring.key_groups", Bond::kFixed},
                              {"ring.redis_cluster", Bond::kFixed},
                              {"ring.scope", Bond::kEqual},
                              {"ring.read_consistency", Bond::kDefault},
                              {"ring.write_consistency", Bond::kDefault},
                              {"ring.failover", Bond::kDefault},
                              {"ring.redirect", Bond::kDefault},
                              {"ring.timeout", Bond::kDefault},
                              {"ring.hint_window", Bond::kDefault},
                              {"ring.move_rate", Bond::kDefault},
                              {"ring.wan_compression", Bond::kDefault},
                              {"ring.wan_rate", Bond::kDefault},
                              {"client.databases", Bond::kDefault},
                              {"ring.primary_rack", Bond::kOfDc},
                              {"appendonly", Bond::kContext},
                              {"ring.dc", Bond::kContext}};
// No setting: it names the levels that somebody has chosen. The membership files of 0.2.0 lack it.
// Those, and the files and answers of 0.3.0, have dc_one or dc_primary in place of a default.
constexpr std::string_view kChosenLevels = "chosen_levels";

std::string setting_in(const ConfigTable& table, std::string_view name) {
  return table.get({&name, 1}).at(0).second;
}

// With a seed of 0, a single node draws one, and a ring that it founds keeps that.
bool is_configured(const ConfigTable& table, std::string_view name) {
  return table.is_given(name) && (name != "ring.hash_seed" || setting_in(table, name) != "0");
}

// It counts as a kDefault.
bool is_further(const ConfigTable& table, std::string_view name) {
  if (table.name_in_file(name).starts_with("backup.")) return true;
  return table.is_shared(name) && std::ranges::count(kShared, name, &Shared::name) == 0;
}

std::string unknown_value(const RingSetting& ring) {
  return ring.name + ": the ring has '" + ring.value + "', which this version does not know";
}

}  // namespace

std::vector<RingSetting> ring_settings(const ConfigTable& table) {
  std::vector<RingSetting> settings;
  std::string chosen;
  for (const Shared& each : kShared) {
    const SharedLevel* level = table.level(each.name);
    if (level != nullptr && !level->is_chosen()) continue;
    if (level != nullptr) chosen += std::string(each.name) + " ";
    settings.push_back({std::string(each.name), setting_in(table, each.name)});
  }
  settings.push_back({std::string(kChosenLevels), std::move(chosen)});
  Config config;
  Limits limits;
  const ConfigTable defaults(config, limits);
  constexpr std::string_view kAll[] = {"*.*"};
  for (auto& [name, value] : table.get(kAll)) {
    if (is_further(table, name) && value != setting_in(defaults, name)) {
      settings.push_back({std::move(name), std::move(value)});
    }
  }
  return settings;
}

std::optional<std::string> chosen_level(std::span<const RingSetting> settings,
                                        std::string_view name) {
  const auto level = std::ranges::find(settings, name, &RingSetting::name);
  if (level == settings.end()) return std::nullopt;
  if (level->value != "dc_one" && level->value != "dc_primary") return level->value;
  const auto chosen = std::ranges::find(settings, kChosenLevels, &RingSetting::name);
  if (chosen == settings.end() || chosen->value.find(name) == std::string::npos)
    return std::nullopt;
  return level->value;
}

std::vector<RingSetting> demanded_settings(const ConfigTable& table) {
  std::vector<RingSetting> settings;
  for (const auto& [name, bond] : kShared) {
    if (bond > Bond::kEqual || !is_configured(table, name)) continue;
    settings.push_back({std::string(name), setting_in(table, name)});
  }
  return settings;
}

std::string adopt_settings(std::span<const RingSetting> settings, bool only_fixed,
                           ConfigTable& table) {
  const auto dc = std::ranges::find(settings, "ring.dc", &RingSetting::name);
  const bool is_of_older = std::ranges::count(settings, kChosenLevels, &RingSetting::name) == 0;
  const bool is_of_dc = dc != settings.end() && dc->value == setting_in(table, "ring.dc");
  for (const auto& [name, bond] : kShared) {
    const auto ring = std::ranges::find(settings, name, &RingSetting::name);
    if (ring == settings.end() || bond == Bond::kContext || (bond == Bond::kOfDc && !is_of_dc) ||
        (only_fixed && bond != Bond::kFixed)) {
      continue;
    }
    // Otherwise those that have joined would share nothing with founders that set no scope.
    if (name == "ring.scope" && is_of_older) continue;
    if (table.level(name) != nullptr && !chosen_level(settings, name)) continue;
    if (!is_configured(table, name)) {
      if (table.adopt(name, ring->value)) continue;
      return unknown_value(*ring);
    }
    if (const std::string own = setting_in(table, name);
        bond == Bond::kFixed && own != ring->value) {
      return ring->name + ": expected the ring's '" + ring->value + "', or no setting; got '" +
             own + "'";
    }
  }
  for (const RingSetting& ring : settings) {
    if (only_fixed || !is_further(table, ring.name) || table.is_given(ring.name)) continue;
    if (!table.adopt(ring.name, ring.value)) return unknown_value(ring);
  }
  return "";
}

}  // namespace dyno
