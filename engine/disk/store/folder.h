// SPDX-License-Identifier: Apache-2.0
//
// Lists, makes and syncs a folder. A file's new name outlives a loss of power only after a sync.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

namespace dyno {

struct Listing {
  // Of the files that are still there.
  [[nodiscard]] uint64_t bytes() const {
    uint64_t sum = 0;
    std::error_code error;
    for (const std::filesystem::path& file : files) {
      if (const uint64_t size = std::filesystem::file_size(file, error); !error) sum += size;
    }
    return sum;
  }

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

// Opens it with these flags, and waits for the disk.
[[nodiscard]] inline std::error_code sync_path(const std::filesystem::path& path, int flags) {
  const int fd = ::open(path.c_str(), flags | O_CLOEXEC, 0644);
  if (fd < 0) return {errno, std::generic_category()};
  std::error_code error;
  if (::fsync(fd) != 0) error.assign(errno, std::generic_category());
  ::close(fd);
  return error;
}

// Without an error, the folder's names are on the disk.
[[nodiscard]] inline std::error_code sync_folder(const std::filesystem::path& folder) {
  return sync_path(folder, O_RDONLY | O_DIRECTORY);
}

// The same for the name of one file or folder.
[[nodiscard]] inline std::error_code sync_name(const std::filesystem::path& path) {
  return sync_folder(path.has_parent_path() ? path.parent_path() : ".");
}

// Makes it and the folders above it, unless they are there, and syncs the new names.
[[nodiscard]] inline std::error_code make_folder(const std::filesystem::path& folder) {
  std::error_code error;
  std::filesystem::path path;
  for (const std::filesystem::path& name : folder) {
    path /= name;
    if (std::filesystem::create_directories(path, error)) error = sync_name(path);
    if (error) break;
  }
  return error;
}

}  // namespace dyno
