// SPDX-License-Identifier: Apache-2.0
//
// Chains (chain.h) in a bucket. An object cannot be appended to, so each file is stored in
// *pieces*. This layout is stored, and never changes:
//
//   PREFIX/CHAIN/FILE/OFFSET         the bytes of the file from that offset on, in 20 digits
//   PREFIX/CHAIN/FILE/OFFSET.enc     the same in blocks of 5 MiB (block_cipher.h), whose place is
//                                    CHAIN/FILE/ and the block's own offset in 20 digits
//
// The last piece of a file may be replaced by a longer one. An empty file has no piece.
//
// The *outline* of a chain is a local folder with its index, and with holes of the right size in
// place of its RDB file and its commands. So what chooses among the chains of a directory also
// chooses among those of a bucket, and only what a restore reads is downloaded.
//
// Chains are named by their local folders. Calls wait, and return the error. Used by one thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "src/backup/bucket.h"

namespace dyno {

class BucketChains {
 public:
  enum class Outline : uint8_t {
    kFirstLines,  // Of the index.
    kIndex,
    kWithTip,  // An incremental backup can build on it.
  };
  // Gets the bytes of the file so far.
  using Progress = std::function<void(uint64_t bytes)>;

  BucketChains(S3Access access, Bucket::GoesOn goes_on)
      : bucket_(std::move(access), std::move(goes_on)) {}

  [[nodiscard]] Bucket& bucket() { return bucket_; }

  // Oldest first.
  [[nodiscard]] std::string list(std::vector<std::string>* names);
  // Makes the folder. Damage or another key is no error: it sets `damage`, and cuts the index short.
  [[nodiscard]] std::string outline(const std::filesystem::path& folder, Outline kind,
                                    std::string* damage);
  // Replaces the local file by at least so many of its bytes, as far as the bucket has them.
  [[nodiscard]] std::string download(const std::filesystem::path& path, uint64_t size,
                                     const Progress& progress);
  [[nodiscard]] std::string has(const std::filesystem::path& path, bool* is_there);

  // Makes one piece of these bytes of the local file.
  [[nodiscard]] std::string upload(const std::filesystem::path& path, uint64_t begin, uint64_t end);
  // The same for a whole file of less than a block, which is not read.
  [[nodiscard]] std::string upload(const std::filesystem::path& path, const std::string& bytes);
  [[nodiscard]] std::string remove(const std::string& name);

 private:
  struct Piece {
    std::string name;
    uint64_t offset = 0;
    uint64_t size = 0;  // Of the file's bytes.
    bool is_encrypted = false;
  };
  using Pieces = std::vector<Piece>;

  [[nodiscard]] static Pieces pieces_of(const std::filesystem::path& path,
                                        const std::vector<Bucket::Object>& objects);
  [[nodiscard]] std::string put(const std::filesystem::path& path, uint64_t begin, size_t blocks,
                                const Bucket::ReadPart& read);
  // Stops at damage, and sets `damage`.
  [[nodiscard]] std::string fetch(const std::filesystem::path& path, const Pieces& pieces,
                                  uint64_t size, const Progress& progress, std::string* damage);
  // Why it cannot be read as the bytes from `offset` on, if so.
  [[nodiscard]] std::string refusal_of(const Piece& piece, uint64_t offset) const;

  Bucket bucket_;
};

// Exactly so many bytes of a local file. Returns the error.
[[nodiscard]] std::string read_file_range(const std::filesystem::path& path, uint64_t offset,
                                          size_t size, std::string* bytes);

}  // namespace dyno
