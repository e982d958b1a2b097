// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/plain_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>

#include "engine/disk/store/folder.h"

namespace dyno {

FileSource::FileSource(const std::filesystem::path& path, uint64_t size_max)
    : fd_(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)), owns_fd_(true) {
  struct stat facts {};
  if (fd_ < 0 || ::fstat(fd_, &facts) != 0) {
    error_ = "it cannot be read: " + std::generic_category().message(errno);
  } else if (!S_ISREG(facts.st_mode)) {
    error_ = "expected a regular file";
  } else {
    size_ = std::min(static_cast<uint64_t>(facts.st_size), size_max);
    ::posix_fadvise(fd_, 0, 0, POSIX_FADV_SEQUENTIAL);
  }
}

FileSource::~FileSource() {
  if (owns_fd_ && fd_ >= 0) ::close(fd_);
}

bool FileSource::read_into(ByteBuffer* buffer) {
  const size_t wanted = std::min<uint64_t>(kReadBytes, size_ - read_);
  while (wanted != 0 && error_.empty()) {
    const ssize_t got = ::pread(fd_, buffer->reserve(wanted), wanted, static_cast<off_t>(read_));
    if (got > 0) {
      buffer->commit(static_cast<size_t>(got));
      read_ += static_cast<uint64_t>(got);
      return true;
    }
    if (got < 0 && errno == EINTR) continue;
    error_ = "it cannot be read at offset " + std::to_string(read_) + ": " +
             (got == 0 ? "it has shrunk" : std::generic_category().message(errno));
  }
  return false;
}

FileSink::FileSink(const std::filesystem::path& path, Open how) : path_(path) {
  if (how == Open::kUnnamed) {
    std::string name = path / "dyno-XXXXXX";
    fd_ = ::mkostemp(name.data(), O_CLOEXEC);
    if (fd_ >= 0) ::unlink(name.c_str());
  } else {
    const int flags = O_RDWR | O_CREAT | O_CLOEXEC | (how == Open::kEmptied ? O_TRUNC : 0);
    fd_ = ::open(path.c_str(), flags, 0644);
  }
  if (fd_ < 0) {
    fail(errno);
  } else {
    size_ = static_cast<uint64_t>(::lseek(fd_, 0, SEEK_END));
  }
}

FileSink::~FileSink() {
  if (fd_ >= 0) ::close(fd_);
}

void FileSink::append(std::string_view bytes) {
  constexpr size_t kWriteBytes = size_t{64} << 10;
  if (unwritten_.size() + bytes.size() > kWriteBytes) static_cast<void>(flush());
  bytes.size() > kWriteBytes ? write_at(size_, bytes) : static_cast<void>(unwritten_.append(bytes));
  size_ += bytes.size();
}

bool FileSink::flush() {
  write_at(size_ - unwritten_.size(), unwritten_);
  unwritten_.clear();
  return error_.empty();
}

void FileSink::overwrite(uint64_t offset, std::string_view bytes) {
  if (flush()) write_at(offset, bytes);
}

bool FileSink::read_at(uint64_t offset, size_t size, std::string* bytes) {
  bytes->resize(size);
  for (size_t done = 0; flush() && done < size;) {
    const ssize_t got =
        ::pread(fd_, bytes->data() + done, size - done, static_cast<off_t>(offset + done));
    if (got > 0) done += static_cast<size_t>(got);
    if (got == 0 || (got < 0 && errno != EINTR)) fail(got == 0 ? EIO : errno);
  }
  return error_.empty();
}

bool FileSink::sync() {
  if (flush() && ::fdatasync(fd_) != 0) fail(errno);
  return error_.empty();
}

bool FileSink::replace(const std::filesystem::path& path) {
  if (!flush()) return false;
  if (::fsync(fd_) != 0 || ::rename(path_.c_str(), path.c_str()) != 0) return fail(errno), false;
  path_ = path;
  if (const std::error_code error = sync_name(path)) fail(error.value());
  return error_.empty();
}

void FileSink::write_at(uint64_t offset, std::string_view bytes) {
  while (!bytes.empty() && error_.empty()) {
    const ssize_t written = ::pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (written < 0 && errno != EINTR) fail(errno);
    if (written <= 0) continue;
    bytes.remove_prefix(static_cast<size_t>(written));
    offset += static_cast<uint64_t>(written);
  }
}

void FileSink::fail(int error) {
  error_ = "cannot write to " + path_.string() + ": " + std::generic_category().message(error);
}

}  // namespace dyno
