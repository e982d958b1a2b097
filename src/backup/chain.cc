// SPDX-License-Identifier: Apache-2.0
#include "src/backup/chain.h"

#include <algorithm>
#include <ctime>

#include "engine/disk/store/folder.h"
#include "engine/types/crc64.h"
#include "engine/types/rdb_save.h"
#include "protocol/words.h"
#include "src/feed/feed.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/plain_file.h"
#include "src/transfer/formats/rdb_reader.h"
#include "src/transfer/formats/server_link.h"

namespace dyno {
namespace {

// In the order of ChainMark::Kind.
constexpr std::string_view kChainMarkNames[] = {"base",    "second", "flush", "users",
                                                "indexes", "sequel", "end"};
// 0 stands for a digit, and f for a hexadecimal one.
constexpr std::string_view kChainNameShape = "00000000T000000Z-ffffffff";

std::optional<ChainMark> read_chain_tail(const std::filesystem::path& folder) {
  FileSource file(folder / Chain::kTailFile, Chain::kFirstLinesBytes);
  if (!file.fill()) return std::nullopt;
  return ChainMark::of(file.unread().substr(0, file.unread().find('\n')));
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

std::string Chain::name_prefix(int64_t second) {
  std::string name = utc_text(second);
  std::erase_if(name, [](char ch) { return ch == '-' || ch == ':'; });
  return name;
}

std::string Chain::new_name(int64_t unix_ms) {
  return name_prefix(unix_ms / 1000) + "-" + draw_feed_id().substr(0, 8);
}

bool Chain::is_name(std::string_view name) {
  return std::ranges::equal(name, kChainNameShape, [](char ch, char shape) {
    const bool is_digit = ch >= '0' && ch <= '9';
    if (shape == 'f') return is_digit || (ch >= 'a' && ch <= 'f');
    return shape == '0' ? is_digit : ch == shape;
  });
}

std::string ChainMark::file() const {
  if (kind == Kind::kIncremental) return Chain::kIncrementalFile;
  const std::string number = std::to_string(detail);
  return kind == Kind::kUsers ? "users." + number + ".acl" : "indexes." + number + ".resp";
}

std::string check_marked(const std::filesystem::path& path, const ChainMark& mark,
                         std::string* bytes) {
  FileSource file(path, mark.size);
  uint64_t checksum = 0;
  for (; file.fill(); file.consume(file.unread().size())) {
    checksum = crc64(file.unread(), checksum);
    if (bytes != nullptr) *bytes += file.unread();
  }
  if (!file.error().empty()) return path.string() + ": " + file.error();
  if (file.size() < mark.size) return path.string() + ": it is truncated";
  return checksum == mark.checksum ? "" : path.string() + ": it is damaged: wrong checksum";
}

std::string IncrementalBackup::bytes() const {
  std::vector<std::string> texts = {parent,
                                    from.line(),
                                    kept.to_string(),
                                    std::to_string(rule.seed),
                                    std::to_string(static_cast<int>(rule.tokens)),
                                    rule.tag_marks};
  texts.insert(texts.end(), rule.groups.begin(), rule.groups.end());
  std::string request;
  append_words(&request, std::vector<std::string_view>(texts.begin(), texts.end()));
  return request;
}

std::optional<IncrementalBackup> IncrementalBackup::of(std::string_view bytes) {
  const auto elements = elements_of_reply(bytes);
  if (!elements || elements->size() < 6) return std::nullopt;
  std::vector<std::string_view> words;
  for (const std::string_view each : *elements) words.push_back(bulk_of_reply(each).value_or(""));
  const std::optional<ChainMark> mark = ChainMark::of(words[1].substr(0, words[1].find('\n')));
  const std::optional<uint64_t> seed = parse_uint64(words[3]);
  const uint64_t hash = parse_uint64(words[4]).value_or(UINT64_MAX);
  if (!Chain::is_name(words[0]) || !mark || words[2].size() != kSlotCount ||
      words[2].find_first_not_of("01") != std::string_view::npos || !seed ||
      hash > static_cast<uint64_t>(TokenHash::kDynomite)) {
    return std::nullopt;
  }
  IncrementalBackup incremental{std::string(words[0]), *mark,
                                SlotDigests::Slots(words[2].data(), kSlotCount),
                                HashRule(*seed, static_cast<TokenHash>(hash))};
  incremental.rule.tag_marks = words[5];
  incremental.rule.groups.assign(words.begin() + 6, words.end());
  return incremental;
}

int64_t ChainTip::detail_of(const HashRule& rule) {
  return static_cast<int64_t>((announced_seed(rule) << 2 | static_cast<uint64_t>(rule.tokens)) &
                              INT64_MAX);
}

std::string ChainTip::bytes() const {
  std::string all = mark.line();
  all += digests.bytes();
  save_rdb_u64(crc64(all), &all);
  return all;
}

std::optional<ChainTip> ChainTip::read(const std::filesystem::path& folder) {
  FileSource file(folder / kFile, 2 * SlotDigests::kBytes);
  while (file.fill()) {
  }
  const std::string_view all = file.unread();
  const size_t line_end = all.find('\n');
  if (line_end == std::string_view::npos) return std::nullopt;
  const auto end = ChainMark::of(all.substr(0, line_end));
  auto table = SlotDigests::of(all.substr(line_end + 1, SlotDigests::kBytes));
  if (!end || !table) return std::nullopt;
  ChainTip tip{*end, std::move(*table)};
  return all.starts_with(tip.bytes()) ? std::optional(std::move(tip)) : std::nullopt;
}

std::vector<std::filesystem::path> Chain::folders_in(const std::filesystem::path& directory,
                                                     std::string* error) {
  Listing listing = files_in(directory);
  if (!listing.failure.empty()) *error = directory.string() + ": " + listing.failure;
  std::erase_if(listing.files,
                [](const auto& path) { return !Chain::is_name(path.filename().string()); });
  std::ranges::sort(listing.files);
  return std::move(listing.files);
}

std::optional<Chain> Chain::read(const std::filesystem::path& folder, uint64_t bytes_max) {
  const std::filesystem::path path = folder / kIndexFile;
  if (std::error_code error; !std::filesystem::exists(path, error) && !error) return std::nullopt;
  // First, so that the index has all marks before it.
  const auto tail = bytes_max == UINT64_MAX ? read_chain_tail(folder) : std::nullopt;
  Chain chain{folder};
  if (tail) chain.tail_ms = tail->unix_ms;
  FileSource file(path, bytes_max);
  size_t lines = 0;
  // A last line without its end is being written, or was when its node died.
  while (chain.damage.empty() && file.fill()) {
    for (size_t end = 0; (end = file.unread().find('\n')) != std::string_view::npos;) {
      const std::optional<ChainMark> mark = ChainMark::of(file.unread().substr(0, end));
      const bool is_first = mark && (mark->kind == ChainMark::Kind::kBase ||
                                     mark->kind == ChainMark::Kind::kIncremental);
      if (++lines; !mark || (lines == 1) != is_first) {
        chain.damage = path.string() + ": line " + std::to_string(lines) + " is damaged";
        break;
      }
      (lines == 1 ? chain.base : chain.marks.emplace_back()) = *mark;
      file.consume(end + 1);
    }
  }
  if (!file.error().empty()) chain.damage = path.string() + ": " + file.error();
  if (lines == 0 && chain.damage.empty()) chain.damage = path.string() + ": it is empty";
  if (tail && chain.damage.empty() && chain.end() == nullptr &&
      tail->unix_ms / 1000 > chain.last_second()) {
    chain.marks.push_back(*tail);
  }
  if (chain.base.kind != ChainMark::Kind::kIncremental) return chain;
  std::string bytes;
  std::string error = check_marked(folder / chain.base.file(), chain.base, &bytes);
  if (error.empty()) chain.incremental = IncrementalBackup::of(bytes);
  if (chain.incremental) return chain;
  if (error.empty()) error = (folder / chain.base.file()).string() + ": it is malformed";
  return Chain{.folder = folder, .damage = error, .tail_ms = chain.tail_ms};
}

const ChainMark* Chain::end() const {
  return !marks.empty() && marks.back().kind == ChainMark::Kind::kEnd ? &marks.back() : nullptr;
}

std::optional<std::vector<Chain>> Chain::ancestors(std::string* error) const {
  std::vector<Chain> line;
  const auto refuse = [&](const std::string& why) {
    *error = folder.filename().string() + " builds on " + why;
    return std::nullopt;
  };
  const auto lacks = [](const std::filesystem::path& path, uint64_t size) {
    std::error_code unknown;
    return std::filesystem::file_size(path, unknown) < size || unknown;
  };
  for (const Chain* child = this; child->incremental; child = &line.front()) {
    const std::filesystem::path path = folder.parent_path() / child->incremental->parent;
    std::optional<Chain> parent = read(path, kFirstLinesBytes);
    if (!parent || std::ranges::count(line, path, &Chain::folder) != 0) {
      return refuse(path.string() + ", which is missing");
    }
    if (parent->base.unix_ms == 0) return refuse(parent->damage);
    if (lacks(path / kCommandsFile, child->incremental->from.size) ||
        (!parent->incremental && lacks(path / kBaseFile, parent->base.size))) {
      return refuse(path.string() + ", which is incomplete");
    }
    line.insert(line.begin(), std::move(*parent));
  }
  return line;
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
