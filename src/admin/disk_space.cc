// SPDX-License-Identifier: Apache-2.0
#include "src/admin/disk_space.h"

#include <sys/stat.h>

#include <system_error>

namespace dyno {

void DiskSpace::renew() {
  if (is_looking_.exchange(true)) return;
  thread_.post([this] {
    look();
    is_looking_.store(false);
  });
}

void DiskSpace::look() {
  constexpr int64_t kStatBlockBytes = 512;
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory_, error);
  free_bytes_.store(error ? -1 : static_cast<int64_t>(space.available));
  int64_t used = 0;
  std::filesystem::recursive_directory_iterator file(
      directory_, std::filesystem::directory_options::skip_permission_denied, error);
  for (; !error && file != std::filesystem::end(file); file.increment(error)) {
    if (file->path().filename() == "snapshots") file.disable_recursion_pending();
    struct stat status {};
    if (::lstat(file->path().c_str(), &status) == 0) used += status.st_blocks * kStatBlockBytes;
  }
  // A directory may vanish during the walk; the last result stands then.
  if (!error) used_bytes_.store(used);
}

}  // namespace dyno
