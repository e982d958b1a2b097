// SPDX-License-Identifier: Apache-2.0
#include "src/server/shared_settings.h"

#include <sys/stat.h>

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "protocol/number.h"
#include "protocol/peer_codec.h"

namespace dyno {
namespace {

constexpr std::string_view kLevelSettings[] = {"ring.read_consistency", "ring.write_consistency"};

struct GivenSetting {
  std::string name;
  std::string value;

  void visit(auto& codec) { codec(name, value); }
};
struct GivenSettings {
  int64_t written_ms = 0;
  std::vector<GivenSetting> all;

  void visit(auto& codec) { codec(written_ms, all); }
};

}  // namespace

SharedSettings::SharedSettings(ConfigTable& table, const Log& log, NodeIndex self)
    : table_(table), log_(log), own_name_(std::to_string(self)) {
  struct stat status {};
  if (::stat(table.file_path().c_str(), &status) == 0) {
    written_ms_ = status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1'000'000;
  }
}

CatalogKind SharedSettings::kind_of(std::string_view name) const {
  return table_.level(name) != nullptr ? CatalogKind::kLevel : CatalogKind::kSetting;
}

void SharedSettings::record(Catalog& catalog, std::string_view name) const {
  if (kind_of(name) == CatalogKind::kLevel) return record_levels(catalog);
  catalog.put(CatalogKind::kSetting, name, table_.get({&name, 1}).front().second, unix_time_ms());
}

void SharedSettings::record_unset(Catalog& catalog, std::string_view name) const {
  catalog.put(kind_of(name), name, std::nullopt, unix_time_ms());
  apply(catalog, std::string(name));
}

// All nodes make the same entry of a change.
void SharedSettings::record_levels(Catalog& catalog) const {
  constexpr int kBelowChange = 8;
  for (const std::string_view name : kLevelSettings) {
    const uint64_t change = table_.level(name)->change();
    if (change == 0 || change >= CatalogEntry::kStampMax >> kBelowChange) continue;
    catalog.merge({static_cast<uint8_t>(CatalogKind::kLevel), name, change << kBelowChange, true,
                   std::to_string(change)});
  }
}

void SharedSettings::apply(const Catalog& catalog, const std::string& name) const {
  const std::optional<std::string_view> value = catalog.find(kind_of(name), name);
  if (SharedLevel* level = table_.level(name)) {
    if (!value) return level->unset(catalog.changed_ms(CatalogKind::kLevel, name));
    if (level->merge(parse_uint64(*value).value_or(UINT64_MAX))) return;
  }
  const bool is_own = table_.is_given(name) || table_.is_given("backup.path");
  if (name.starts_with("backup.") && is_own) return;
  const ConfigTable::Pair pair{name, value.value_or("")};
  const std::string_view unset = name;
  const std::optional<std::string> error = !table_.is_shared(name) ? "this version does not have it"
                                           : value                 ? table_.set({&pair, 1})
                                                                   : table_.unset({&unset, 1});
  if (error) {
    log_.write(LogLevel::kWarning, "a setting of the ring is refused",
               {{"name", name}, {"reason", *error}});
  } else if (value) {
    log_.write(LogLevel::kNotice, "configuration taken from the ring",
               {{"name", name}, {"value", pair.second}});
  }
}

void SharedSettings::take_edits(Catalog& catalog) const {
  GivenSettings before;
  if (!read_body(catalog.find(CatalogKind::kSettingFiles, own_name_).value_or(""), &before)) return;
  // By name: what it was given before, and now.
  std::map<std::string, std::pair<std::optional<std::string>, std::optional<std::string>>> given;
  for (const GivenSetting& each : before.all) given[each.name].first = each.value;
  for (const auto& [name, value] : table_.given_to_share()) given[name].second = value;
  // Flags and variables have no date.
  const int64_t edited_ms = written_ms_ != before.written_ms ? written_ms_ : INT64_MAX;
  for (const auto& [name, values] : given) {
    const auto& [former, value] = values;
    if (former == value || !catalog.find(kind_of(name), name)) continue;
    if (edited_ms < catalog.changed_ms(kind_of(name), name)) continue;
    const ConfigTable::Pair pair{name, value.value_or("")};
    if (!value) {
      record_unset(catalog, name);
    } else if (!table_.set({&pair, 1})) {
      record(catalog, name);
    }
    log_.write(LogLevel::kNotice, "an edit of the configuration replaces the value of the ring",
               {{"name", name}, {"value", pair.second}});
  }
}

void SharedSettings::remember(Catalog& catalog) const {
  GivenSettings given{written_ms_, {}};
  for (auto& [name, value] : table_.given_to_share()) {
    given.all.push_back({std::move(name), std::move(value)});
  }
  const std::string bytes = body_bytes(given);
  if (catalog.find(CatalogKind::kSettingFiles, own_name_) != bytes) {
    catalog.put(CatalogKind::kSettingFiles, own_name_, bytes, unix_time_ms());
  }
}

}  // namespace dyno
