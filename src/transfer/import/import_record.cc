// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/import_record.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <sstream>
#include <string_view>

#include "engine/disk/store/folder.h"
#include "engine/types/crc64.h"
#include "src/config/config_file.h"

namespace dyno {
namespace {

// In the order of ImportRecord::State.
constexpr std::array<std::string_view, 4> kImportStateNames = {"begun", "partial", "whole",
                                                               "ended"};

// Pure caches may share a directory.
std::filesystem::path import_record_path(const Config& config) {
  const bool is_shared = config.storage.mode == StorageMode::kOff;
  return std::filesystem::path(config.storage.path.get()) /
         ("import-source" +
          (is_shared ? "-" + std::to_string(crc64(config.client.listen.get())) : ""));
}

}  // namespace

std::optional<ImportRecord> ImportRecord::read(const Config& config) {
  std::string unread;
  std::istringstream words(read_config_file(import_record_path(config), unread).value_or(""));
  ImportRecord record;
  std::string state;
  if (!(words >> state >> record.source.host >> record.source.port)) return std::nullopt;
  words >> record.copied;
  const auto* const name = std::ranges::find(kImportStateNames, state);
  if (name == kImportStateNames.end()) return std::nullopt;
  record.state = static_cast<State>(name - kImportStateNames.begin());
  return record;
}

void ImportRecord::remove(const Config& config) {
  std::error_code unknown;
  if (std::filesystem::remove(import_record_path(config), unknown)) {
    static_cast<void>(sync_name(import_record_path(config)));
  }
}

std::string ImportRecord::write(const Config& config) const {
  const std::filesystem::path path = import_record_path(config);
  const std::string text = std::string(kImportStateNames[static_cast<size_t>(state)]) + " " +
                           source.host + " " + std::to_string(source.port) + " " + copied + "\n";
  const std::error_code error = make_folder(path.parent_path());
  const auto why = error ? std::optional(error.message()) : replace_file(path, text, 0644);
  return why ? "the state of the import cannot be stored in " + path.string() + ": " + *why : "";
}

}  // namespace dyno
