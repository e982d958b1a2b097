// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/rocks_disk_trial.h"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <memory>

#include "engine/disk/store/rocks_status.h"

namespace dyno {

std::string try_disk(rocksdb::FileSystem& files, const std::string& folder, int count) {
  constexpr size_t kBytes = size_t{64} << 10;
  const auto path = [&](int i) { return folder + "/trial" + std::to_string(i); };
  rocksdb::IOStatus status;
  for (int i = 0; i < count && status.ok(); ++i) {
    std::unique_ptr<rocksdb::FSWritableFile> file;
    status = files.NewWritableFile(path(i), {}, &file, nullptr);
    if (status.ok()) status = file->Append(std::string(kBytes, '\0'), {}, nullptr);
    if (status.ok()) status = file->Fsync({}, nullptr);
  }
  for (int i = 0; i < count; ++i) files.DeleteFile(path(i), {}, nullptr).PermitUncheckedError();
  return text(status);
}

std::string try_room(rocksdb::FileSystem& files, const std::string& folder, uint64_t bytes) {
  uint64_t free_bytes = 0;
  if (files.GetFreeSpace(folder, {}, &free_bytes, nullptr).ok() && free_bytes < bytes) {
    return text(rocksdb::IOStatus::NoSpace(folder));
  }
  const std::string path = folder + "/trial";
  std::unique_ptr<rocksdb::FSWritableFile> file;
  rocksdb::IOStatus status = files.NewWritableFile(path, {}, &file, nullptr);
  if (status.ok()) status = file->Truncate(bytes, {}, nullptr);
  // A quota counts only blocks, which not every file system can allocate ahead.
  if (status.ok() && file->Allocate(0, 1, {}, nullptr).ok()) {
    status = file->Allocate(0, std::max<uint64_t>(bytes, 1), {}, nullptr);
  }
  files.DeleteFile(path, {}, nullptr).PermitUncheckedError();
  return text(status);
}

}  // namespace dyno
