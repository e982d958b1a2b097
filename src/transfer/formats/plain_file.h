// SPDX-License-Identifier: Apache-2.0
//
// An open file that is read or written from front to back. Used by one thread. The first failure
// stays, and later calls do nothing.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "src/transfer/formats/byte_source.h"

namespace dyno {

// Reads the bytes that the file had when it was opened.
class FileSource final : public ByteSource {
 public:
  explicit FileSource(const std::filesystem::path& path, uint64_t size_max = UINT64_MAX);
  // From the beginning of a file that stays open.
  FileSource(int fd, uint64_t size) : fd_(fd), size_(size) {}
  ~FileSource() override;
  FileSource(const FileSource&) = delete;
  FileSource& operator=(const FileSource&) = delete;

  [[nodiscard]] uint64_t size() const { return size_; }
  [[nodiscard]] uint64_t bytes_left_max() const override { return size_ - read_; }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  [[nodiscard]] bool read_into(ByteBuffer* buffer) override;

  int fd_ = -1;
  bool owns_fd_ = false;
  uint64_t size_ = 0;
  uint64_t read_ = 0;
  std::string error_;
};

class FileSink {
 public:
  enum class Open : uint8_t {
    kEmptied,
    kAppending,
    kUnnamed,  // The path is that of a folder. The file goes when it is closed.
  };

  FileSink(const std::filesystem::path& path, Open how);
  ~FileSink();
  FileSink(const FileSink&) = delete;
  FileSink& operator=(const FileSink&) = delete;

  // Keeps the bytes until there are enough for a system call.
  void append(std::string_view bytes);
  [[nodiscard]] bool flush();
  void overwrite(uint64_t offset, std::string_view bytes);
  // Syncs the file, and gives it this name in place of its own.
  [[nodiscard]] bool replace(const std::filesystem::path& path);
  // Of what has been appended.
  [[nodiscard]] bool read_at(uint64_t offset, size_t size, std::string* bytes);
  // Waits until the disk has all.
  [[nodiscard]] bool sync();
  // What has been appended so far.
  [[nodiscard]] FileSource read() {
    static_cast<void>(flush());
    return {fd_, size_};
  }

  [[nodiscard]] uint64_t size() const { return size_; }
  // Names the file.
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  void write_at(uint64_t offset, std::string_view bytes);
  void fail(int error);

  std::filesystem::path path_;
  int fd_ = -1;
  uint64_t size_ = 0;
  std::string unwritten_;
  std::string error_;
};

}  // namespace dyno
