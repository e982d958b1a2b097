// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/segment_files.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <filesystem>
#include <utility>
#include <vector>

#include "engine/disk/store/folder.h"

namespace dyno {
namespace {

constexpr size_t kNameDigits = 20;

std::string io_error(std::string_view doing, const std::string& path, int error = errno) {
  return "IO error: While " + std::string(doing) + " " + path + ": " + std::strerror(error);
}

class PosixSegment final : public SegmentFile {
 public:
  PosixSegment(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}
  ~PosixSegment() override { ::close(fd_); }
  PosixSegment(const PosixSegment&) = delete;
  PosixSegment& operator=(const PosixSegment&) = delete;

  std::string write(uint64_t offset, std::span<const std::string_view> parts) override {
    std::vector<iovec> all;
    all.reserve(parts.size());
    for (const std::string_view part : parts) {
      if (!part.empty()) all.push_back({const_cast<char*>(part.data()), part.size()});
    }
    for (std::span<iovec> left = all; !left.empty();) {
      const auto count = static_cast<int>(std::min<size_t>(left.size(), IOV_MAX));
      const ssize_t written = ::pwritev(fd_, left.data(), count, static_cast<off_t>(offset));
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return io_error("appending to", path_);
      auto done = static_cast<size_t>(written);
      offset += done;
      for (; !left.empty() && done >= left[0].iov_len; left = left.subspan(1)) {
        done -= left[0].iov_len;
      }
      if (done != 0)
        left[0] = {static_cast<char*>(left[0].iov_base) + done, left[0].iov_len - done};
    }
    return {};
  }
  std::string truncate(uint64_t size) override {
    return ::ftruncate(fd_, static_cast<off_t>(size)) == 0 ? "" : io_error("truncating", path_);
  }
  std::string read(uint64_t offset, std::span<char> bytes) override {
    while (!bytes.empty()) {
      const ssize_t count = ::pread(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (count < 0 && errno == EINTR) continue;
      if (count <= 0) return io_error("reading", path_, count == 0 ? ENODATA : errno);
      offset += static_cast<size_t>(count);
      bytes = bytes.subspan(static_cast<size_t>(count));
    }
    return {};
  }
  std::string sync() override { return ::fdatasync(fd_) == 0 ? "" : io_error("syncing", path_); }

 private:
  const int fd_;
  const std::string path_;
};

class PosixSegments final : public LogFolder {
 public:
  explicit PosixSegments(std::string path) : path_(std::move(path)) {}

  std::string list(std::vector<Listed>* segments) override {
    const auto [files, failure] = files_in(path_);
    for (const std::filesystem::path& file : files) {
      const uint64_t first = std::strtoull(file.filename().c_str(), nullptr, 10);
      if (file.filename() != name_of(first)) continue;
      std::error_code error;
      const uint64_t bytes = std::filesystem::file_size(file, error);
      if (error == std::errc::no_such_file_or_directory) continue;  // It was dropped just now.
      if (error) return io_error("listing", file, error.value());
      segments->push_back({first, bytes});
    }
    std::ranges::sort(*segments, {}, &Listed::first);
    return failure;
  }
  std::string create(uint64_t first, SharedSegmentFile* file) override {
    return open_with(O_RDWR | O_CREAT | O_TRUNC, first, file);
  }
  std::string open(uint64_t first, SharedSegmentFile* file) override {
    return open_with(O_RDONLY, first, file);
  }
  std::string remove(uint64_t first) override {
    const std::string path = path_of(first);
    return ::unlink(path.c_str()) == 0 || errno == ENOENT ? "" : io_error("removing", path);
  }
  std::string sync() override {
    const std::error_code error = sync_folder(path_);
    return error ? io_error("syncing", path_, error.value()) : "";
  }
  [[nodiscard]] std::string path_of(uint64_t first) const override {
    return path_ + "/" + name_of(first);
  }

 private:
  [[nodiscard]] static std::string name_of(uint64_t first) {
    const std::string number = std::to_string(first);
    return std::string(kNameDigits - number.size(), '0') + number + std::string(kSegmentExtension);
  }
  std::string open_with(int flags, uint64_t first, SharedSegmentFile* file) const {
    std::string path = path_of(first);
    const int fd = ::open(path.c_str(), flags | O_CLOEXEC, 0644);
    if (fd < 0) return io_error("opening", path);
    *file = std::make_shared<PosixSegment>(fd, std::move(path));
    return {};
  }

  const std::string path_;
};

}  // namespace

std::unique_ptr<LogFolder> segments_in(std::string path) {
  return std::make_unique<PosixSegments>(std::move(path));
}

}  // namespace dyno
