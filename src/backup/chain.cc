// SPDX-License-Identifier: Apache-2.0
#include "src/backup/chain.h"

#include <algorithm>
#include <ctime>

#include "engine/disk/folder.h"
#include "engine/types/crc64.h"
#include "protocol/words.h"
#include "src/feed/feed.h"
#include "src/transfer/plain_file.h"
#include "src/transfer/rdb_reader.h"

namespace dyno {
namespace {

// In the order of ChainMark::Kind.
constexpr std::string_view kChainMarkNames[] = {"base", "second", "flush", "users", "indexes"};
// 0 stands for a digit, and f for a hexadecimal one.
constexpr std::string_view kChainNameShape = "00000000T000000Z-ffffffff";

bool is_chain_name(std::string_view name) {
  return std::ranges::equal(name, kChainNameShape, [](char ch, char shape) {
    const bool is_digit = ch >= '0' && ch <= '9';
    if (shape == 'f') return is_digit || (ch >= 'a' && ch <= 'f');
    return shape == '0' ? is_digit : ch == shape;
  });
}

}  // namespace

std::string utc_text(int64_t unix_s) {
  const std::time_t time = unix_s;
  std::tm parts{};
  char text[64];
  if (::gmtime_r(&time, &parts) == nullptr) return std::to_string(unix_s);
  return {text, std::strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &parts)};
}

std::string ChainMark::line() const {
  const std::string text = std::string(kChainMarkNames[static_cast<size_t>(kind)]) + " " +
                           std::to_string(unix_ms) + " " + std::to_string(size) + " " +
                           std::to_string(checksum) + " " + std::to_string(detail) + " ";
  return text + std::to_string(crc64(text)) + "\n";
}

std::optional<ChainMark> ChainMark::of(std::string_view line) {
  const std::vector<std::string_view> words = plain_words(line);
  if (words.size() != 6 || parse_uint64(words[5]) != crc64(line.substr(0, line.rfind(' ') + 1))) {
    return std::nullopt;
  }
  const auto* name = std::ranges::find(kChainMarkNames, words[0]);
  if (name == std::end(kChainMarkNames)) return std::nullopt;
  return ChainMark{static_cast<Kind>(name - kChainMarkNames), parse_int64(words[1]).value_or(0),
                   parse_uint64(words[2]).value_or(0), parse_uint64(words[3]).value_or(0),
                   parse_int64(words[4]).value_or(0)};
}

std::string Chain::new_name(int64_t unix_ms) {
  std::string name = utc_text(unix_ms / 1000);
  std::erase_if(name, [](char ch) { return ch == '-' || ch == ':'; });
  return name + "-" + draw_feed_id().substr(0, 8);
}

std::string ChainMark::file() const {
  const std::string number = std::to_string(detail);
  return kind == Kind::kUsers ? "users." + number + ".acl" : "indexes." + number + ".resp";
}

std::vector<std::filesystem::path> Chain::folders_in(const std::filesystem::path& directory,
                                                     std::string* error) {
  Listing listing = files_in(directory);
  if (!listing.failure.empty()) *error = directory.string() + ": " + listing.failure;
  std::erase_if(listing.files,
                [](const auto& path) { return !is_chain_name(path.filename().string()); });
  std::ranges::sort(listing.files);
  return std::move(listing.files);
}

std::optional<Chain> Chain::read(const std::filesystem::path& folder, uint64_t bytes_max) {
  const std::filesystem::path path = folder / kIndexFile;
  if (std::error_code error; !std::filesystem::exists(path, error) && !error) return std::nullopt;
  Chain chain{folder};
  FileSource file(path, bytes_max);
  size_t lines = 0;
  // A last line without its end is being written, or was when its node died.
  while (chain.damage.empty() && file.fill()) {
    for (size_t end = 0; (end = file.unread().find('\n')) != std::string_view::npos;) {
      const std::optional<ChainMark> mark = ChainMark::of(file.unread().substr(0, end));
      if (++lines; !mark || (lines == 1) != (mark->kind == ChainMark::Kind::kBase)) {
        chain.damage = path.string() + ": line " + std::to_string(lines) + " is damaged";
        break;
      }
      (lines == 1 ? chain.base : chain.marks.emplace_back()) = *mark;
      file.consume(end + 1);
    }
  }
  if (!file.error().empty()) chain.damage = path.string() + ": " + file.error();
  if (lines == 0 && chain.damage.empty()) chain.damage = path.string() + ": it is empty";
  return chain;
}

int64_t Chain::last_second() const {
  const auto last = std::find_if(marks.rbegin(), marks.rend(), [](const ChainMark& mark) {
    return mark.kind == ChainMark::Kind::kSecond;
  });
  return last == marks.rend() ? -1 : last->unix_ms / 1000 - 1;
}

std::string read_chain_base(
    const std::filesystem::path& folder, uint64_t size,
    const std::function<std::string(const RdbRecord&, uint64_t offset)>& visit) {
  const std::filesystem::path path = folder / Chain::kBaseFile;
  FileSource file(path);
  RdbReader reader(file);
  for (RdbRecord record; reader.next(&record);) {
    if (std::string error = visit(record, reader.offset()); !error.empty()) return error;
  }
  std::string error = file.error().empty() ? reader.error() : file.error();
  if (error.empty() && reader.offset() != size) {
    error = "expected " + std::to_string(size) + " bytes";
  }
  return error.empty() ? "" : path.string() + ": " + error;
}

}  // namespace dyno
