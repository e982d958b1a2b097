// SPDX-License-Identifier: Apache-2.0
//
// Torn ends and damage of a log that RocksDB wrote: a log that was cut is torn, and one with a
// flipped bit before the last record is damaged.
#include "engine/disk/store/log_damage.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/support/rocks_own_log.h"

namespace dyno::log_damage_test {
namespace {

// The bytes of a log of `count` records, each of about `size` bytes.
struct WrittenLog {
  WrittenLog(int count, size_t size) {
    write_with_rocksdb(folder + "/db", count, size);
    for (const auto& each : std::filesystem::directory_iterator(folder + "/db")) {
      if (each.path().extension() != ".log") continue;
      std::ifstream file(each.path(), std::ios::binary);
      bytes.assign(std::istreambuf_iterator<char>(file), {});
    }
    REQUIRE(bytes.size() > static_cast<size_t>(count) * size);
  }
  ~WrittenLog() { std::filesystem::remove_all(folder); }

  std::optional<LogDamage> look(const std::string& content, LogPart part) const {
    std::string path = folder + "/log";
    std::ofstream(path, std::ios::binary | std::ios::trunc) << content;
    return find_log_damage(path, part);
  }

  // The size to which such a log is cut when zeros follow it; nothing if it is damaged.
  std::optional<size_t> cut(const std::string& content) const {
    const std::string path = folder + "/log";
    std::ofstream(path, std::ios::binary | std::ios::trunc) << content << std::string(9000, '\0');
    if (cut_log_zeros(path)) return std::nullopt;
    return std::filesystem::file_size(path);
  }

  std::string folder =
      std::filesystem::temp_directory_path() / ("dyno-log-damage-" + std::to_string(::getpid()));
  std::string bytes;
};

TEST_CASE("a log is whole, and torn wherever it is cut") {
  WrittenLog log(40, 100);
  for (size_t size = 0; size <= log.bytes.size(); size += 7) {
    CHECK_FALSE(log.look(log.bytes.substr(0, size), LogPart::kLastBlock));
    CHECK_FALSE(log.look(log.bytes.substr(0, size), LogPart::kAll));
  }
}

TEST_CASE("a record over several blocks may be torn in each of them") {
  WrittenLog log(3, 50000);
  for (size_t size = 0; size <= log.bytes.size(); size += 3001) {
    CHECK_FALSE(log.look(log.bytes.substr(0, size), LogPart::kLastBlock));
    CHECK_FALSE(log.look(log.bytes.substr(0, size), LogPart::kAll));
  }
}

TEST_CASE("a bit that is flipped before the last record is found where it is") {
  WrittenLog log(40, 100);
  size_t record = log.bytes.size() / 40;
  for (size_t at = 0; at < log.bytes.size() - 2 * record; at += 5) {
    std::string flipped = log.bytes;
    flipped[at] = static_cast<char>(flipped[at] ^ (1 << (at % 8)));
    auto damage = log.look(flipped, LogPart::kLastBlock);
    REQUIRE(damage);
    CHECK(damage->offset <= at);
    CHECK(at - damage->offset < 2 * record);
  }
}

TEST_CASE("damage in an earlier block is found when all is looked at") {
  WrittenLog log(1000, 100);
  std::string flipped = log.bytes;
  flipped[5] = static_cast<char>(flipped[5] ^ 1);
  CHECK_FALSE(log.look(flipped, LogPart::kLastBlock));
  auto damage = log.look(flipped, LogPart::kAll);
  REQUIRE(damage);
  CHECK(damage->offset == 0);
}

TEST_CASE("zeros are cut off, with the last write if it lacks a sector") {
  const size_t last = WrittenLog(2, 40000).bytes.size();
  WrittenLog log(3, 40000);
  CHECK(log.cut(log.bytes) == log.bytes.size());
  for (size_t at = last; at < log.bytes.size(); at += kSectorBytes - at % kSectorBytes) {
    std::string torn = log.bytes;
    const size_t count = std::min(kSectorBytes - at % kSectorBytes, torn.size() - at);
    CHECK(log.cut(torn.replace(at, count, count, '\0')) == last);
  }
}

TEST_CASE("before zeros, a lost sector or a flipped bit of an earlier write is damage") {
  WrittenLog log(60, 700);
  const size_t last = log.bytes.size() - 800;
  for (size_t at = 0; at + kSectorBytes < last; at += kSectorBytes) {
    CHECK_FALSE(log.cut(std::string(log.bytes).replace(at, kSectorBytes, kSectorBytes, '\0')));
  }
  for (size_t at = 0; at < last; at += 97) {
    std::string flipped = log.bytes;
    flipped[at] = static_cast<char>(flipped[at] ^ (1 << (at % 8)));
    CHECK_FALSE(log.cut(flipped));
  }
  std::string flipped = log.bytes;
  flipped[last + 400] ^= 1;
  CHECK_FALSE(log.cut(flipped));
}

TEST_CASE("a log that cannot be read says so") {
  auto damage = find_log_damage("/nowhere/000001.log", LogPart::kAll);
  REQUIRE(damage);
  CHECK_FALSE(damage->reason.empty());
}

}  // namespace
}  // namespace dyno::log_damage_test
