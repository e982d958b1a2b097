// SPDX-License-Identifier: Apache-2.0
#include "src/server/data_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "engine/disk/store/folder.h"
#include "engine/disk/store/store_folder.h"
#include "src/transfer/formats/known_rdb.h"

namespace dyno {
namespace {

// False if another process has the lock. All else that is wrong shows when the folder is used.
bool lock_directory(const std::string& path, bool keeps_lock) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return true;
  const bool is_free = ::flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
  if (!keeps_lock || !is_free) ::close(fd);
  return is_free;
}

std::string why_unusable(const std::string& path) {
  std::error_code error = make_folder(path);
  if (!error && ::access(path.c_str(), R_OK | W_OK | X_OK) != 0) {
    error.assign(errno, std::generic_category());
  }
  if (error) return "it cannot be written: " + error.message();
  return lock_directory(path, /*keeps_lock=*/true) ? "" : "another process has it";
}

}  // namespace

std::string take_data_directory(Config& config) {
  const std::string path = config.storage.path.get();
  if (path.empty()) return "";
  // The data of a node that is running is not this one's.
  if (config.storage.mode != StorageMode::kDurable && StoreFolder(path + "/db").has_store() &&
      lock_directory(path, /*keeps_lock=*/false)) {
    if (!KnownRdb(config).is_to_be_restored()) {
      return "storage: " + path +
             ": it has the data of a durable node, which a cache would hide. To serve that data, "
             "start with storage.mode = durable (--appendonly yes). For an empty cache, choose "
             "another storage.path (--dir), or move " +
             path + "/db away";
    }
    config.storage.mode = StorageMode::kDurable;
  }
  const std::string why = config.storage.mode == StorageMode::kOff ? "" : why_unusable(path);
  if (why.empty()) return "";
  return "storage: " + path + ": " + why +
         ". Expected a storage.path for each node, which it can write (--dir DIRECTORY); or "
         "storage.mode = off (--storage-mode off) for a pure cache";
}

}  // namespace dyno
