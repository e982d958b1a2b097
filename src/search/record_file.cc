// SPDX-License-Identifier: Apache-2.0
#include "src/search/record_file.h"

#include <xxhash.h>

#include "engine/types/byte_reader.h"

namespace dyno {
namespace {

constexpr size_t kCheckedHeadBytes = sizeof(uint32_t) + sizeof(uint64_t);

uint64_t checksum_of_record(std::string_view bytes) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), bytes.size());
}

}  // namespace

void append_checked_record(std::string_view bytes, std::string* out) {
  append_fixed(out, static_cast<uint32_t>(bytes.size()));
  append_fixed(out, checksum_of_record(bytes));
  out->append(bytes);
}

RecordFileReader::RecordFileReader(const std::filesystem::path& path, std::string_view header)
    : file_(path) {
  if (std::error_code unknown; exists(path, unknown)) problem_ = file_.error();
  const std::optional<std::string_view> first = next();
  if (!first || *first == header) return;
  good_bytes_ = 0;
  problem_ = "it is of another format or definition";
}

std::optional<std::string_view> RecordFileReader::next() {
  if (!problem_.empty()) return std::nullopt;
  file_.consume(good_bytes_ - file_.offset());
  const uint64_t left = file_.size() - good_bytes_;
  if (left == 0) return std::nullopt;
  if (file_.fill_to(kCheckedHeadBytes)) {
    ByteReader head(file_.unread());
    const size_t size = kCheckedHeadBytes + head.fixed<uint32_t>();
    const auto checksum = head.fixed<uint64_t>();
    if (size <= left && file_.fill_to(size)) {
      const std::string_view bytes = file_.unread().substr(0, size).substr(kCheckedHeadBytes);
      if (checksum_of_record(bytes) == checksum) {
        good_bytes_ += size;
        return bytes;
      }
    }
  }
  reject();
  return std::nullopt;
}

void RecordFileReader::reject() {
  good_bytes_ = file_.offset();
  problem_ = file_.error().empty()
                 ? "it is damaged or cut off at offset " + std::to_string(good_bytes_)
                 : file_.error();
}

}  // namespace dyno
