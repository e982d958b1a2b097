// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/log_damage.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>

namespace dyno {
namespace {

constexpr size_t kLogBlockBytes = size_t{32} << 10;
constexpr size_t kLogHeadBytes = 7;
enum RecordType : uint8_t { kWhole = 1, kFirstPiece, kMiddlePiece, kLastPiece };

constexpr std::array<uint32_t, 256> kCrcTable = [] {
  constexpr uint32_t kCastagnoli = 0x82f63b78;
  std::array<uint32_t, 256> table{};
  for (uint32_t i = 0; i < table.size(); ++i) {
    uint32_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kCastagnoli : 0);
    table[i] = crc;
  }
  return table;
}();

uint32_t crc32c(std::string_view bytes) {
  uint32_t crc = UINT32_MAX;
  for (char byte : bytes) crc = kCrcTable[(crc ^ static_cast<uint8_t>(byte)) & 0xff] ^ (crc >> 8);
  return ~crc;
}

uint32_t masked(uint32_t crc) {
  return ((crc >> 15) | (crc << 17)) + 0xa282ead8;
}

// The size that the record claims, and its type. REQUIRES: at least kLogHeadBytes.
size_t stated_size(std::string_view record) {
  return kLogHeadBytes +
         (static_cast<uint8_t>(record[4]) | size_t{static_cast<uint8_t>(record[5])} << 8);
}
uint8_t type_of(std::string_view record) {
  return static_cast<uint8_t>(record[kLogHeadBytes - 1]);
}

// The size of the intact record with which `bytes` begins; 0 if there is none.
size_t whole_record(std::string_view bytes) {
  if (bytes.size() < kLogHeadBytes) return 0;
  const size_t size = stated_size(bytes);
  if (type_of(bytes) < kWhole || type_of(bytes) > kLastPiece || size > bytes.size()) return 0;
  uint32_t crc;
  std::memcpy(&crc, bytes.data(), sizeof(crc));
  return crc == masked(crc32c(bytes.substr(0, size).substr(kLogHeadBytes - 1))) ? size : 0;
}

// Where the intact records of a block end, because no more follow or the next one is broken.
size_t end_of_records(std::string_view block) {
  size_t at = 0;
  while (size_t size = whole_record(block.substr(at))) at += size;
  return at;
}

bool has_record_behind(std::string_view block, size_t at) {
  for (++at; at + kLogHeadBytes <= block.size(); ++at) {
    if (whole_record(block.substr(at)) != 0) return true;
  }
  return false;
}

// The end of a log, from the beginning of a block on.
struct Tail {
  size_t offset = 0;
  std::string bytes;
};

std::optional<Tail> read_tail(const std::string& path) {
  // More than the zeros and the last write take, so that the write before it ends here, too.
  constexpr size_t kTailBytes = kZerosAheadMax + 2 * kZeroedWriteBytesMax;
  std::ifstream file(path, std::ios::binary | std::ios::ate);
  if (!file) return std::nullopt;
  const auto size = static_cast<size_t>(file.tellg());
  const size_t offset = (size - std::min(size, kTailBytes)) / kLogBlockBytes * kLogBlockBytes;
  Tail tail{offset, std::string(size - offset, '\0')};
  file.seekg(static_cast<std::streamoff>(offset));
  if (!file.read(tail.bytes.data(), std::ssize(tail.bytes))) return std::nullopt;
  return tail;
}

std::string_view rest_of_block(std::string_view tail, size_t at) {
  return tail.substr(at, kLogBlockBytes - at % kLogBlockBytes);
}

struct Intact {
  size_t records_end = 0;  // Where the first broken record begins, or the zeros.
  size_t writes_end = 0;   // The end of the last record before that which completes a write.
};

Intact intact_part(std::string_view tail) {
  Intact intact;
  for (size_t& at = intact.records_end; at < tail.size();) {
    const std::string_view rest = rest_of_block(tail, at);
    const size_t size = whole_record(rest);
    if (size == 0 && rest.size() >= kLogHeadBytes) break;
    at += size == 0 ? rest.size() : size;
    if (size != 0 && (type_of(rest) == kWhole || type_of(rest) == kLastPiece))
      intact.writes_end = at;
  }
  return intact;
}

// Whether the part of the record at `at` that lies in some sector has not been written.
bool lacks_sector(std::string_view tail, size_t at) {
  if (at == tail.size()) return true;
  const size_t end = std::min(at + stated_size(tail.substr(at)), tail.size());
  while (at < end) {
    const std::string_view part = tail.substr(at, kSectorBytes - at % kSectorBytes);
    if (part.find_first_not_of('\0') == std::string_view::npos) return true;
    at += part.size();
  }
  return false;
}

bool has_write_behind(std::string_view tail, size_t at) {
  for (++at; at + kLogHeadBytes <= tail.size(); ++at) {
    const std::string_view rest = rest_of_block(tail, at);
    if (rest.size() >= kLogHeadBytes && type_of(rest) <= kFirstPiece && whole_record(rest) != 0)
      return true;
  }
  return false;
}

}  // namespace

bool is_log_torn(const std::string& path) {
  const std::optional<Tail> tail = read_tail(path);
  return tail && tail->bytes.find_first_not_of('\0', intact_part(tail->bytes).writes_end) !=
                     std::string::npos;
}

std::optional<LogDamage> cut_log_zeros(const std::string& path) {
  const std::optional<Tail> read = read_tail(path);
  if (!read) return LogDamage{0, "it cannot be read"};
  const auto& [first, tail] = *read;
  const size_t written_end = tail.find_last_not_of('\0') + 1;
  if (tail.size() - written_end < kSectorBytes) return std::nullopt;
  const auto [records_end, writes_end] = intact_part(tail);
  if (!lacks_sector(tail, records_end) || has_write_behind(tail, records_end)) {
    return LogDamage{first + records_end, {}};
  }
  // Such zeros are no advance, but the end of a long value or of a file that had just grown.
  const bool is_long = written_end > writes_end + kZeroedWriteBytesMax;
  if (is_long || (writes_end == 0 && first != 0)) return std::nullopt;
  std::error_code error;
  std::filesystem::resize_file(path, first + writes_end, error);
  if (error) return LogDamage{first + writes_end, "it cannot be cut: " + error.message()};
  return std::nullopt;
}

std::optional<LogDamage> find_log_damage(const std::string& path, LogPart part) {
  errno = 0;  // It stays so if the file is only cut meanwhile.
  const auto unread_at = [](size_t offset) {
    const std::string cause = errno == 0 ? "it is too short" : std::strerror(errno);
    return LogDamage{offset, "it cannot be read: " + cause};
  };
  std::ifstream file(path, std::ios::binary | std::ios::ate);
  if (!file) return unread_at(0);
  auto size = static_cast<size_t>(file.tellg());
  size_t first =
      part == LogPart::kAll || size == 0 ? 0 : (size - 1) / kLogBlockBytes * kLogBlockBytes;
  file.seekg(static_cast<std::streamoff>(first));
  std::optional<LogDamage> suspect;
  std::string bytes;
  for (size_t offset = first; offset < size; offset += kLogBlockBytes) {
    bytes.resize(std::min(kLogBlockBytes, size - offset));
    file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    if (!file) return unread_at(offset);
    std::string_view block = bytes;
    size_t end = end_of_records(block);
    if (suspect && end != 0) return suspect;
    if (suspect || kLogBlockBytes - end < kLogHeadBytes) continue;
    suspect = LogDamage{offset + end, {}};
    if (has_record_behind(block, end)) return suspect;
  }
  return std::nullopt;
}

}  // namespace dyno
