// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/rocks_data_file.h"

#include <fcntl.h>
#include <rocksdb/convenience.h>
#include <rocksdb/file_checksum.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "engine/disk/store/rocks_status.h"
#include "engine/disk/store/store_failure.h"

namespace dyno {
namespace {

constexpr char kChecksumName[] = "dyno.xxh3.1";

class Checksum final : public rocksdb::FileChecksumGenerator {
 public:
  Checksum() { XXH3_64bits_reset(&state_); }

  void Update(const char* bytes, size_t size) override { XXH3_64bits_update(&state_, bytes, size); }
  void Finalize() override {}
  std::string GetChecksum() const override { return std::to_string(XXH3_64bits_digest(&state_)); }
  const char* Name() const override { return kChecksumName; }

 private:
  XXH3_state_t state_{};
};
class ChecksumFactory final : public rocksdb::FileChecksumGenFactory {
 public:
  std::unique_ptr<rocksdb::FileChecksumGenerator> CreateFileChecksumGenerator(
      const rocksdb::FileChecksumGenContext&) override {
    return std::make_unique<Checksum>();
  }
  const char* Name() const override { return kChecksumName; }
};

// Returns errno, or 0.
int read_checksum(const std::string& path, int flags, const std::atomic<bool>& stop,
                  std::string* found) {
  struct alignas(4096) Buffer {  // As O_DIRECT needs it.
    char bytes[256 << 10];
  };
  const auto buffer = std::make_unique<Buffer>();
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | flags);
  if (fd < 0) return errno;
  Checksum sum;
  const off_t end = ::lseek(fd, 0, SEEK_END);
  ssize_t count = end;
  for (off_t at = 0; at < end && count > 0 && !stop; at += count) {
    count = TEMP_FAILURE_RETRY(::pread(fd, buffer->bytes, sizeof(Buffer), at));
    if (count > 0) sum.Update(buffer->bytes, static_cast<size_t>(count));
  }
  const int error = count < 0 ? errno : 0;
  ::close(fd);
  *found = sum.GetChecksum();
  return error;
}

}  // namespace

std::shared_ptr<rocksdb::FileChecksumGenFactory> DataFile::checksum_factory() {
  return std::make_shared<ChecksumFactory>();
}

std::string DataFile::verify(Cache cache, const std::atomic<bool>& stop) const {
  if (stop) return {};
  if (checksum.empty()) return text(rocksdb::VerifySstFileChecksum({}, {}, path));
  std::string found;
  int error = read_checksum(path, cache == Cache::kAvoided ? O_DIRECT : 0, stop, &found);
  if (error == EINVAL) error = read_checksum(path, 0, stop, &found);
  if (stop) return {};
  if (error != 0) return text(rocksdb::Status::IOError(path, std::strerror(error)));
  return found == checksum ? "" : std::string(kCorruption) + path + " is not as it was written";
}

}  // namespace dyno
