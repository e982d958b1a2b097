// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/store_folder.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "engine/disk/store/folder.h"
#include "engine/disk/store/store_failure.h"

namespace dyno {
namespace {

constexpr char kKeptSuccessor[] = "/successor";

std::error_code make_mark(const std::string& path) {
  const std::error_code error = sync_path(path, O_WRONLY | O_CREAT);
  return error ? error : sync_name(path);
}

std::string cannot_be(const std::string& done, std::error_code error) {
  return error ? "it cannot be " + done + ": " + error.message() : std::string();
}

}  // namespace

std::string StoreFolder::make() const {
  std::error_code error;
  std::filesystem::create_directories(path_, error);
  return cannot_be("made", error);
}

std::string StoreFolder::prepare() const {
  namespace fs = std::filesystem;
  std::error_code error;
  if (fs::exists(old_path(), error)) {
    error = sync_name(path_);
    if (!error && fs::exists(successor_path(), error)) fs::rename(successor_path(), path_, error);
    // Somebody has removed the successor.
    if (!error && !fs::exists(path_, error) && !error) fs::rename(old_path(), path_, error);
    if (!error) error = sync_name(path_);
  }
  if (!error) error = make_folder(path_);
  if (error) return cannot_be("made", error);
  if (fs::exists(replaced_path(), error)) fs::rename(replaced_path(), lack_path(), error);
  return cannot_be("marked as replaced", error);
}

bool StoreFolder::has_store() const {
  std::error_code error;
  return std::filesystem::exists(path_ + "/CURRENT", error) ||
         (std::filesystem::exists(old_path(), error) && has_successor());
}

bool StoreFolder::lacks_writes() const {
  std::error_code error;
  return std::filesystem::exists(lack_path(), error);
}

std::string StoreFolder::note_lack() const {
  return cannot_be("marked as salvaged", make_mark(lack_path()));
}

void StoreFolder::note_repaired() const {
  std::error_code error;
  std::filesystem::remove(lack_path(), error);
}

std::string StoreFolder::set_aside(const std::string& folder, int64_t last_write_ms) const {
  namespace fs = std::filesystem;
  const fs::path aside = folder / fs::path(path_).filename();
  // An attempt that fails changes the times of the files, so the first one counts.
  if (ended_ms() == 0 && !(std::ofstream(ended_path()) << last_write_ms << std::flush)) {
    return ended_path() + " cannot be written";
  }
  std::error_code error = sync_path(ended_path(), O_RDONLY);
  if (!error) error = make_folder(folder);
  if (!error && has_successor()) fs::rename(successor_path(), path_ + kKeptSuccessor, error);
  // Otherwise what it has succeeded would take its place.
  if (std::string why = error ? "" : tidy_up(); !why.empty()) return why;
  if (!error) error = make_mark(replaced_path());
  if (!error) fs::rename(path_, aside, error);
  return error ? cannot_be("moved to " + aside.string(), error) : prepare();
}

int64_t StoreFolder::written_ms() const {
  using std::chrono::file_clock;
  using std::chrono::milliseconds;
  milliseconds latest{0};
  for (const std::filesystem::path& file : files_in(path_).files) {
    std::error_code error;
    const auto time = std::filesystem::last_write_time(file, error);
    if (!error)
      latest = std::max(
          latest, std::chrono::ceil<milliseconds>(file_clock::to_sys(time).time_since_epoch()));
  }
  return latest.count();
}

int64_t StoreFolder::ended_ms() const {
  int64_t ms = 0;
  std::ifstream(ended_path()) >> ms;
  return ms;
}

void StoreFolder::forget_end() const {
  std::error_code error;
  std::filesystem::remove(ended_path(), error);
}

bool StoreFolder::has_successor() const {
  std::error_code error;
  return std::filesystem::exists(successor_path(), error);
}

std::string StoreFolder::try_successor(uint64_t spare_bytes) const {
  namespace fs = std::filesystem;
  struct stat own {};
  struct stat parent {};
  if (::lstat(path_.c_str(), &own) != 0 || ::stat((path_ + "/..").c_str(), &parent) != 0 ||
      !S_ISDIR(own.st_mode) || own.st_dev != parent.st_dev) {
    return path_ + " is no plain folder that could be replaced";
  }
  uint64_t bytes = spare_bytes + files_in(path_).bytes();
  std::error_code error;
  constexpr uint64_t kCompactionBytesMax = uint64_t{256} << 20;
  bytes += std::min(bytes, kCompactionBytesMax);
  return fs::space(path_, error).available < bytes ? std::string(kNoRoomForCopy) + path_ : "";
}

std::string StoreFolder::yield_to_successor() const {
  std::error_code error;
  if (lacks_writes()) error = make_mark(StoreFolder(successor_path()).lack_path());
  if (!error) error = sync_name(successor_path());
  if (!error) std::filesystem::rename(path_, old_path(), error);
  return cannot_be("moved to " + old_path(), error);
}

std::string StoreFolder::tidy_up() const {
  namespace fs = std::filesystem;
  std::error_code error;
  if (fs::exists(successor_path(), error)) fs::remove_all(successor_path(), error);
  if (error || !fs::exists(old_path(), error)) return cannot_be("tidied up", error);
  fs::remove_all(old_path(), error);
  // It must be gone before the next successor is begun.
  return cannot_be("tidied up", error ? error : sync_name(path_));
}

std::string StoreFolder::link_into(const std::string& folder) const {
  namespace fs = std::filesystem;
  std::error_code error = make_folder(folder);
  if (!error)
    fs::copy(path_, folder, fs::copy_options::recursive | fs::copy_options::create_hard_links,
             error);
  return cannot_be("kept in " + folder, error ? error : sync_folder(folder));
}

std::string StoreFolder::keep_in(const std::string& folder) const {
  std::string why = link_into(folder);
  if (!why.empty() || !has_better_successor()) return why;
  return StoreFolder(successor_path()).link_into(folder + kKeptSuccessor);
}

}  // namespace dyno
