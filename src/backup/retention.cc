// SPDX-License-Identifier: Apache-2.0
#include "src/backup/retention.h"

#include <chrono>
#include <string>
#include <vector>

#include "engine/base/system_clock.h"
#include "src/backup/chain.h"

namespace dyno {
namespace {

constexpr std::chrono::seconds kChainAbandoned = std::chrono::hours(48);

// Newest first. `is_abandoned` judges the folders without an index.
std::vector<std::filesystem::path> expired_chains(
    const Retention& retention, const std::filesystem::path& directory,
    const std::function<bool(const std::filesystem::path&)>& is_abandoned) {
  const int64_t kept_from_s = unix_time_ms() / 1000 - retention.keep_s;
  std::string ignored;
  const std::vector<std::filesystem::path> folders = Chain::folders_in(directory, &ignored);
  std::vector<std::filesystem::path> expired;
  std::set<std::filesystem::path> needed = retention.in_use;
  bool is_covered = false;
  for (auto folder = folders.rbegin(); folder != folders.rend(); ++folder) {
    const std::optional<Chain> chain = Chain::read(*folder, Chain::kFirstLinesBytes);
    if (!needed.contains(folder->filename()) && (chain ? is_covered : is_abandoned(*folder))) {
      expired.push_back(*folder);
    } else if (chain && chain->incremental) {
      for (const Chain& each : chain->ancestors(&ignored).value_or(std::vector<Chain>()))
        needed.insert(each.folder.filename());
    } else if (chain && chain->has_seconds() && chain->first_second() <= kept_from_s) {
      std::error_code error;
      is_covered |=
          std::filesystem::file_size(*folder / Chain::kBaseFile, error) == chain->base.size;
    }
  }
  return expired;
}

void log_chain_removal(const Log& log, const std::string& folder, const std::string& error) {
  if (error.empty()) {
    return log.write(LogLevel::kNotice, "an old backup was removed", {{"folder", folder}});
  }
  log.write(LogLevel::kWarning, "an old backup cannot be removed",
            {{"folder", folder}, {"reason", error}});
}

}  // namespace

void Retention::apply(const std::filesystem::path& directory) const {
  const auto is_abandoned = [](const std::filesystem::path& folder) {
    std::error_code error;
    const auto written = std::filesystem::last_write_time(folder, error);
    return !error && std::filesystem::file_time_type::clock::now() - written > kChainAbandoned;
  };
  for (const std::filesystem::path& folder : expired_chains(*this, directory, is_abandoned)) {
    std::error_code error;
    // Without its index it is no backup, also if the rest fails.
    std::filesystem::remove(folder / Chain::kIndexFile, error);
    if (!error) std::filesystem::remove_all(folder, error);
    log_chain_removal(log, folder, error ? error.message() : "");
  }
}

void Retention::apply(BucketChains& chains, const std::filesystem::path& scratch) const {
  const std::string url = chains.bucket().access().url();
  const std::string recent = Chain::name_prefix(unix_time_ms() / 1000 - kChainAbandoned.count());
  const auto is_abandoned = [&](const std::filesystem::path& folder) {
    const std::string name = folder.filename();
    return Chain::is_name(name) && name < recent && !in_use.contains(name);
  };
  std::error_code ignored;
  std::filesystem::create_directory(scratch, ignored);
  std::vector<std::string> names;
  std::string error = chains.list(&names);
  for (size_t i = 0; i < names.size() && error.empty(); ++i) {
    // A chain that cannot be read, as after a change of the key, goes in its turn.
    std::string damage;
    error = chains.outline(scratch / names[i], BucketChains::Outline::kFirstLines, &damage);
  }
  if (error.empty()) {
    for (const std::filesystem::path& folder : expired_chains(*this, scratch, is_abandoned)) {
      const std::string name = folder.filename();
      log_chain_removal(log, url + name, chains.remove(name));
    }
    error = chains.bucket().abort_uploads(
        [&](std::string_view name) { return is_abandoned(name.substr(0, name.find('/'))); });
  }
  if (!error.empty()) log_chain_removal(log, url, error);
  std::filesystem::remove_all(scratch, ignored);
}

}  // namespace dyno
