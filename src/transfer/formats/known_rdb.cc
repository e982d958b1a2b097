// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/known_rdb.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <optional>

#include "engine/disk/store/store_folder.h"
#include "engine/types/crc64.h"
#include "src/config/config_file.h"
#include "src/config/transfer_values.h"

namespace dyno {
namespace {

// The list's own time, which a copy keeps only if it keeps all times exactly.
constexpr timespec kTimeOfList{1'700'000'000, 123'456'789};

int64_t ceiled_ms(const timespec& time) {
  return time.tv_sec * 1000 + (time.tv_nsec + 999'999) / 1'000'000;
}

// An RDB file begins with the time of its making, and ends with a checksum.
std::string digest_of_rdb(const std::filesystem::path& path, int64_t size) {
  constexpr int64_t kEndBytes = 256;
  std::ifstream file(path, std::ios::binary);
  std::string end(static_cast<size_t>(std::min(size, kEndBytes)), '\0');
  uint64_t sum = 0;
  for (const int64_t at : {int64_t{0}, size - std::ssize(end)}) {
    file.seekg(at).read(end.data(), std::ssize(end));
    sum = crc64(end, sum);
  }
  return "[" + std::to_string(size) + " " + std::to_string(sum) + "]";
}

std::string line_of_rdb(const std::filesystem::path& path) {
  struct stat file {};
  if (::stat(path.c_str(), &file) != 0) return "";
  return digest_of_rdb(path, file.st_size) + " " + std::to_string(file.st_mtim.tv_sec) + " " +
         std::to_string(file.st_mtim.tv_nsec) + "\n";
}

}  // namespace

std::filesystem::path rdb_path_of(const Config& config) {
  const std::string name = config.rdb.filename.get();
  return std::filesystem::path(config.storage.path.get()) /
         (name.empty() ? kRdbFilenameDefault : name);
}

KnownRdb::KnownRdb(const Config& config)
    : config_(config), list_(std::filesystem::path(config.storage.path.get()) / kKnownRdbFile) {}

bool KnownRdb::is_to_be_restored() const {
  const std::filesystem::path path = rdb_path_of(config_);
  struct stat file {};
  struct stat list {};
  if (!config_.storage.prefers_rdb || ::stat(path.c_str(), &file) != 0) return false;
  const int64_t written_ms = StoreFolder(config_.storage.path.get() + "/db").written_ms();
  if (::stat(list_.c_str(), &list) != 0) return ceiled_ms(file.st_mtim) > written_ms;
  // One that came while the node ran, as by redis-cli --rdb, lacks its later writes.
  if (ceiled_ms(file.st_ctim) < written_ms) return false;
  const bool has_times =
      list.st_mtim.tv_sec == kTimeOfList.tv_sec && list.st_mtim.tv_nsec == kTimeOfList.tv_nsec;
  std::string unread;
  const std::optional<std::string> known = read_config_file(list_, unread);
  return known && known->find(has_times ? line_of_rdb(path) : digest_of_rdb(path, file.st_size)) ==
                      std::string::npos;
}

std::string KnownRdb::note(const std::filesystem::path& successor) const {
  const std::string lines = line_of_rdb(rdb_path_of(config_)) + line_of_rdb(successor);
  // A node must be able to start on a full disk.
  std::string unread;
  if (read_config_file(list_, unread) != lines) {
    if (const auto why = replace_file(list_, lines, 0644)) return list_.string() + ": " + *why;
  }
  const std::array times = {kTimeOfList, kTimeOfList};
  ::utimensat(AT_FDCWD, list_.c_str(), times.data(), 0);
  return "";
}

}  // namespace dyno
