// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store_damage.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <vector>

namespace dyno {
namespace {

// Has the number of the log with which the last process began. A snapshot lacks this file.
constexpr char kOpenedName[] = "opened";

// The list of files is a log, too. Returns its name, or an empty string if it cannot be read.
std::string list_of_files(const std::string& path) {
  std::ifstream current(path + "/CURRENT");
  std::string name;
  std::getline(current, name);
  return name.empty() ? name : path + "/" + name;
}

uint64_t number_of(const std::filesystem::path& log) {
  return std::strtoull(log.filename().c_str(), nullptr, 10);
}

// The oldest first.
std::vector<std::filesystem::path> logs_in(const std::string& path) {
  std::vector<std::filesystem::path> logs;
  std::error_code error;
  for (const auto& each : std::filesystem::directory_iterator(path, error)) {
    if (each.path().extension() == ".log") logs.push_back(each.path());
  }
  std::ranges::sort(logs, {}, number_of);
  return logs;
}

std::string describe(const std::string& log, const LogDamage& damage) {
  const std::string place = log + " at byte " + std::to_string(damage.offset);
  return "Corruption: " + place + (damage.reason.empty() ? "" : ", " + damage.reason);
}

}  // namespace

std::string find_store_damage(const std::string& path, LogPart part) {
  bool has_data = false;  // Written after the list, which a first start may not have reached.
  bool has_list = false;
  bool was_opened = false;
  std::error_code error;
  for (const auto& each : std::filesystem::directory_iterator(path, error)) {
    std::string name = each.path().filename().string();
    has_data |= name.ends_with(".log") || name.ends_with(".sst");
    has_list |= name == "CURRENT";
    was_opened |= name == kOpenedName;
  }
  if (error) return error.message();
  if ((has_data || was_opened) && !has_list) return path + "/CURRENT is missing";
  std::vector<std::filesystem::path> logs = logs_in(path);
  uint64_t begun = 0;
  std::ifstream(path + "/" + kOpenedName) >> begun;
  if (was_opened && (logs.empty() || number_of(logs.back()) < begun)) return "the log is missing";
  const std::string list = list_of_files(path);
  if (std::filesystem::exists(list, error)) logs.emplace_back(list);
  for (const std::filesystem::path& log : logs) {
    auto damage = find_log_damage(log, log == list ? LogPart::kAll : part);
    if (damage) return describe(log, *damage);
  }
  return {};
}

std::string cut_zeros_of_logs(const std::string& path) {
  for (const std::filesystem::path& log : logs_in(path)) {
    if (const auto damage = cut_log_zeros(log)) return describe(log, *damage);
  }
  return {};
}

bool has_torn_write(const std::string& path) {
  const std::vector<std::filesystem::path> logs = logs_in(path);
  return !logs.empty() && is_log_torn(logs.back());
}

void note_opened(const std::string& path) {
  const std::vector<std::filesystem::path> logs = logs_in(path);
  std::ofstream(path + "/" + kOpenedName) << (logs.empty() ? 0 : number_of(logs.back())) << "\n";
}

}  // namespace dyno
