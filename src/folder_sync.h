// SPDX-License-Identifier: Apache-2.0
//
// A file's new name outlives a loss of power only when its folder is synced.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

namespace dyno {

// Waits for the disk. Without an error, the folder's names are on it.
[[nodiscard]] inline std::error_code sync_folder(const std::filesystem::path& folder) {
  const int fd = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return {errno, std::generic_category()};
  std::error_code error;
  if (::fsync(fd) != 0) error.assign(errno, std::generic_category());
  ::close(fd);
  return error;
}

}  // namespace dyno
