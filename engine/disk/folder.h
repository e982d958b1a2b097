// SPDX-License-Identifier: Apache-2.0
//
// Lists and syncs a folder. A file's new name outlives a loss of power only after the latter.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

namespace dyno {

struct Listing {
  std::vector<std::filesystem::path> files;  // None after a failure.
  std::string failure;
};

[[nodiscard]] inline Listing files_in(const std::string& path) {
  Listing found;
  std::error_code error;
  for (std::filesystem::directory_iterator each(path, error), end; !error && each != end;
       each.increment(error)) {
    found.files.push_back(each->path());
  }
  if (error) return {.failure = "it cannot be listed: " + error.message()};
  return found;
}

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
