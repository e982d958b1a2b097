// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/store_damage.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <system_error>
#include <vector>

#include "engine/disk/store/folder.h"
#include "engine/disk/store/segment_files.h"

namespace dyno {
namespace {

// Has the number of RocksDB's log with which the last process began, the name and the size that the
// list of files had then, and from disk format 6 on the end of the write-ahead log. A snapshot
// lacks this file.
constexpr char kOpenedName[] = "opened";

struct Opened {
  bool exists = false;
  uint64_t log = 0;
  std::string list;
  uint64_t list_bytes = 0;
  uint64_t log_end = 0;
};

Opened read_opened(const std::string& path) {
  std::ifstream file(path + "/" + kOpenedName);
  Opened opened{file.is_open()};
  file >> opened.log >> opened.list >> opened.list_bytes >> opened.log_end;
  return opened;
}

uint64_t number_of(const std::filesystem::path& log) {
  return std::strtoull(log.filename().c_str(), nullptr, 10);
}

std::string describe_damage(const std::string& log, const LogDamage& damage) {
  const std::string place = log + " at byte " + std::to_string(damage.offset);
  return damage.reason.empty() ? std::string(kCorruption) + place : place + ", " + damage.reason;
}

// The oldest first.
Listing logs_in(const std::string& path, std::string_view extension = ".log") {
  Listing found = files_in(path);
  std::erase_if(found.files, [&](const auto& file) { return file.extension() != extension; });
  std::ranges::sort(found.files, {}, number_of);
  return found;
}

// Never replaces an earlier copy, since the log may have been cut since. Nor does it rely on that
// one: a new store uses the same names again.
std::error_code copy_log(const std::filesystem::path& log, const std::filesystem::path& folder) {
  namespace fs = std::filesystem;
  const fs::path unfinished = folder / ".unfinished";
  fs::path copy = folder / log.filename();
  std::error_code error;
  if (fs::exists(copy, error)) {
    const auto written = std::chrono::file_clock::to_sys(fs::last_write_time(log, error));
    copy += "." + std::to_string(written.time_since_epoch().count());
  }
  if (!error) fs::copy_file(log, unfinished, fs::copy_options::overwrite_existing, error);
  if (!error) error = sync_path(unfinished, O_RDONLY);
  if (!error) fs::rename(unfinished, copy, error);
  return error ? error : sync_name(copy);
}

}  // namespace

std::string list_of_files(const std::string& path) {
  std::ifstream current(path + "/CURRENT");
  std::string name;
  std::getline(current, name);
  return name.empty() ? name : path + "/" + name;
}

std::string for_each_log(const std::string& path,
                         const std::function<std::string(const std::string&)>& visit) {
  const auto [logs, failure] = logs_in(path);
  for (const std::filesystem::path& log : logs) {
    if (std::string why = visit(log); !why.empty()) return why;
  }
  return failure;
}

std::string newest_log(const std::string& path) {
  Listing logs = logs_in(path, kSegmentExtension);
  if (logs.files.empty()) logs = logs_in(path);
  return logs.files.empty() ? "" : logs.files.back().string();
}

std::string find_list_damage(const std::string& path) {
  bool has_data = false;  // Written after the list, which a first start may not have reached.
  bool has_list = false;
  const auto [files, failure] = files_in(path);
  if (!failure.empty()) return failure;
  for (const std::filesystem::path& each : files) {
    has_data |= each.extension() == ".log" || each.extension() == ".sst";
    has_list |= each.filename() == "CURRENT";
  }
  const Opened opened = read_opened(path);
  const auto missing = [](const std::string& file) {
    return std::string(kCorruption) + file + " is missing";
  };
  if (!has_list) return has_data || opened.exists ? missing(path + "/CURRENT") : "";
  const std::string list = list_of_files(path);
  std::error_code error;
  if (std::filesystem::is_empty(path + "/CURRENT", error))
    return missing("the text of " + path + "/CURRENT");
  // RocksDB tells why it cannot be read.
  if (list.empty()) return {};
  if (!std::filesystem::exists(list, error)) {
    return error ? error.message() : missing(list + ", which CURRENT names,");
  }
  const uint64_t size = std::filesystem::file_size(list, error);
  if (list == path + "/" + opened.list && size < opened.list_bytes) {
    return describe_damage(list, {size, {}}) + ", it is cut short";
  }
  const auto damage = find_log_damage(list, LogPart::kAll);
  return damage ? describe_damage(list, *damage) : std::string();
}

std::string find_damaged_log(const std::string& path, LogPart part) {
  const auto [logs, failure] = logs_in(path);
  if (!failure.empty()) return failure;
  const Opened opened = read_opened(path);
  const bool needs_log = opened.exists && opened.log_end == 0;
  if (needs_log && (logs.empty() || number_of(logs.back()) < opened.log)) {
    return std::string(kCorruption) + "the log is missing";
  }
  for (const std::filesystem::path& log : logs) {
    if (const auto damage = find_log_damage(log, part)) return describe_damage(log, *damage);
  }
  return {};
}

std::string cut_zeros_of_logs(const std::string& path) {
  return for_each_log(path, [](const std::string& log) {
    const auto damage = cut_log_zeros(log);
    return damage ? describe_damage(log, *damage) : "";
  });
}

bool has_torn_write(const std::string& path) {
  const std::vector<std::filesystem::path> logs = logs_in(path).files;
  return !logs.empty() && is_log_torn(logs.back());
}

bool blames_logs(const std::string& path, std::string_view refusal) {
  constexpr std::string_view kMissing = "Missing WAL with log number: ";  // RocksDB's words.
  if (!refusal.starts_with(kCorruption) || refusal.find(kFirstPage) != refusal.npos ||
      refusal.find(kLogBeginsLater) != refusal.npos) {
    return false;
  }
  const size_t at = refusal.find(kMissing);
  if (at == refusal.npos) return true;
  const std::vector<std::filesystem::path> logs = logs_in(path).files;
  return !logs.empty() && number_of(logs.front()) < number_of(refusal.substr(at + kMissing.size()));
}

std::string cut_logs_at_damage(const std::string& path) {
  return for_each_log(path, [](const std::string& log) -> std::string {
    const auto damage = find_log_damage(log, LogPart::kAll);
    if (!damage) return {};
    if (!damage->reason.empty()) return describe_damage(log, *damage);
    std::error_code error;
    std::filesystem::resize_file(log, damage->offset, error);
    return error ? log + " cannot be cut: " + error.message() : "";
  });
}

std::string failure_of(const LogEnd& end) {
  if (end.kind == LogEnd::Kind::kDamaged) return std::string(kCorruption) + "the log " + end.text;
  return end.kind == LogEnd::Kind::kUnreadable ? end.text : "";
}

std::string copy_logs(const std::string& path, const std::string& to) {
  auto [logs, failure] = logs_in(path);
  std::ranges::copy(logs_in(path, kSegmentExtension).files, std::back_inserter(logs));
  std::error_code error = make_folder(to);
  for (const std::filesystem::path& log : logs) {
    if (!error) error = copy_log(log, to);
  }
  return error ? "its damaged logs cannot be copied to " + to + ": " + error.message() : failure;
}

uint64_t opened_log_end(const std::string& path) {
  return read_opened(path).log_end;
}

void note_opened(const std::string& path, uint64_t log_end) {
  const std::vector<std::filesystem::path> logs = logs_in(path).files;
  const std::filesystem::path list = list_of_files(path);
  std::error_code error;
  const uint64_t size = std::filesystem::file_size(list, error);
  // A salvage lowers the end, and a loss of power must not bring the former one back.
  const std::string name = path + "/" + kOpenedName;
  const std::string fresh = name + ".new";
  const bool is_written =
      static_cast<bool>(std::ofstream(fresh) << (logs.empty() ? 0 : number_of(logs.back())) << " "
                                             << list.filename().string() << " "
                                             << (error ? 0 : size) << " " << log_end << std::endl);
  if (is_written && !sync_path(fresh, O_RDONLY)) std::filesystem::rename(fresh, name, error);
  (void)sync_folder(path);
}

}  // namespace dyno
