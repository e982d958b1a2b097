// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store_damage.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <vector>

namespace dyno {
namespace {

// Created by the first process that opened the directory. A snapshot has neither this file nor a
// log.
constexpr char kOpenedName[] = "opened";

// The list of files is a log, too. Returns its name, or an empty string if it cannot be read.
std::string list_of_files(const std::string& path) {
  std::ifstream current(path + "/CURRENT");
  std::string name;
  std::getline(current, name);
  return name.empty() ? name : path + "/" + name;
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
  std::vector<std::string> logs;
  std::error_code error;
  for (const auto& each : std::filesystem::directory_iterator(path, error)) {
    std::string name = each.path().filename().string();
    has_data |= name.ends_with(".log") || name.ends_with(".sst");
    has_list |= name == "CURRENT";
    was_opened |= name == kOpenedName;
    if (name.ends_with(".log")) logs.push_back(each.path().string());
  }
  if (error) return error.message();
  if ((has_data || was_opened) && !has_list) return path + "/CURRENT is missing";
  if (was_opened && logs.empty()) return "the log is missing";
  std::sort(logs.begin(), logs.end());
  const std::string list = list_of_files(path);
  if (std::filesystem::exists(list, error)) logs.push_back(list);
  for (const std::string& log : logs) {
    auto damage = find_log_damage(log, log == list ? LogPart::kAll : part);
    if (damage) return describe(log, *damage);
  }
  return {};
}

std::string cut_zeros_of_logs(const std::string& path) {
  std::error_code error;
  for (const auto& each : std::filesystem::directory_iterator(path, error)) {
    if (each.path().extension() != ".log") continue;
    if (const auto damage = cut_log_zeros(each.path())) return describe(each.path(), *damage);
  }
  return error ? error.message() : std::string();
}

void note_opened(const std::string& path) {
  std::ofstream(path + "/" + kOpenedName) << "The log is here, too.\n";
}

}  // namespace dyno
