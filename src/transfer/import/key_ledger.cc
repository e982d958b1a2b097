// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/key_ledger.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <map>
#include <utility>

#include "engine/base/bit_mix.h"

namespace dyno {
namespace {

constexpr size_t kLedgerHeadBytes = 6;
constexpr char kLedgerTimed = 1;
constexpr char kLedgerDeleted = 2;
constexpr char kLedgerWide = 4;
constexpr uint8_t kLedgerLibraries = 255;
constexpr size_t kLedgerRecentCount = size_t{1} << 16;
constexpr uint64_t kLedgerPartBytes = uint64_t{4} << 20;
// Each part is an open file. Larger parts are split again.
constexpr uint64_t kLedgerPartsMax = 32;
constexpr uint64_t kLedgerLevelsMax = 3;

uint64_t ledger_hash(const KeyLedger::Name& name, uint64_t salt) {
  uint64_t state = std::hash<std::string_view>()(name.name) + (salt << 16 | name.db);
  return split_mix(&state);
}

void write_ledger_name(const KeyLedger::Name& name, FileSink& file) {
  const bool is_wide = name.db >= kLedgerLibraries && name.db != KeyLedger::kLibraries;
  char head[kLedgerHeadBytes] = {
      static_cast<char>((name.is_timed ? kLedgerTimed : 0) |
                        (name.is_deleted ? kLedgerDeleted : 0) | (is_wide ? kLedgerWide : 0)),
      static_cast<char>(std::min<int>(name.db, kLedgerLibraries))};
  const auto size = static_cast<uint32_t>(name.name.size());
  std::memcpy(head + 2, &size, sizeof(size));
  file.append({head, sizeof(head)});
  if (is_wide) file.append({reinterpret_cast<const char*>(&name.db), sizeof name.db});
  file.append(name.name);
}

// False at the end. A crash may have torn the last record, whose key was then never written.
bool read_ledger_name(FileSource& file, KeyLedger::Name* name) {
  uint32_t size = 0;
  if (!file.fill_to(kLedgerHeadBytes)) return false;
  std::memcpy(&size, file.unread().data() + 2, sizeof(size));
  const char flags = file.unread()[0];
  const size_t wide_bytes = (flags & kLedgerWide) != 0 ? sizeof name->db : 0;
  const size_t name_at = kLedgerHeadBytes + wide_bytes;
  if (!file.fill_to(name_at + size)) return false;
  const std::string_view record = file.unread();
  const auto db = static_cast<uint8_t>(record[1]);
  *name = {db == kLedgerLibraries ? KeyLedger::kLibraries : DatabaseIndex{db},
           record.substr(name_at, size), (flags & kLedgerTimed) != 0,
           (flags & kLedgerDeleted) != 0};
  std::memcpy(&name->db, record.data() + kLedgerHeadBytes, wide_bytes);
  file.consume(name_at + size);
  return true;
}

}  // namespace

KeyLedger::KeyLedger(std::filesystem::path path, std::function<void()> tick)
    : path_(std::move(path)),
      tick_(std::move(tick)),
      file_(std::make_unique<FileSink>(path_, FileSink::Open::kAppending)),
      recent_(kLedgerRecentCount) {}

void KeyLedger::note(const Name& name) {
  // The lowest bit says that it was noted as timed.
  const uint64_t hash = ledger_hash(name, 0) | 1;
  uint64_t& recent = recent_[(hash >> 1) % kLedgerRecentCount];
  if (!name.is_deleted && (recent == hash || (recent == hash - 1 && !name.is_timed))) return;
  recent = name.is_deleted ? 0 : name.is_timed ? hash : hash - 1;
  write_ledger_name(name, *file_);
}

std::string KeyLedger::flush() {
  return file_->flush() ? "" : file_->error();
}

bool KeyLedger::needs_sweep() const {
  constexpr uint64_t kFreeBytes = uint64_t{64} << 20;
  return file_->size() > 2 * swept_bytes_ + kFreeBytes;
}

std::string KeyLedger::sweep(const std::function<bool(Name&)>& keeps,
                             const std::function<bool()>& confirm) {
  std::filesystem::path fresh = path_;
  auto kept = std::make_unique<FileSink>(fresh += ".new", FileSink::Open::kEmptied);
  FileSource all = file_->read();
  std::string why = file_->error().empty() ? sweep_part(all, 1, keeps, *kept) : file_->error();
  if (why.empty() && confirm()) {
    if (!kept->replace(path_)) return kept->error();
    file_ = std::move(kept);
    swept_bytes_ = file_->size();
    std::ranges::fill(recent_, 0);
  }
  std::error_code ignored;
  std::filesystem::remove(fresh, ignored);
  return why;
}

std::string KeyLedger::sweep_part(FileSource& part, uint64_t level,
                                  const std::function<bool(Name&)>& keeps, FileSink& kept) const {
  if (part.size() <= kLedgerPartBytes || level > kLedgerLevelsMax) {
    std::map<std::pair<DatabaseIndex, std::string>, Name> names;
    for (Name name; read_ledger_name(part, &name);) {
      Name& known = names[{name.db, std::string(name.name)}];
      known.is_timed |= name.is_timed;
      known.is_deleted = name.is_deleted;
    }
    for (auto& [key, name] : names) {
      name.db = key.first;
      name.name = key.second;
      if (keeps(name)) write_ledger_name(name, kept);
    }
    tick_();
    return part.error().empty() ? "" : path_.string() + ": " + part.error();
  }
  std::deque<FileSink> parts;
  while (parts.size() < std::min(2 * part.size() / kLedgerPartBytes, kLedgerPartsMax)) {
    parts.emplace_back(path_.parent_path(), FileSink::Open::kUnnamed);
  }
  for (Name name; read_ledger_name(part, &name); tick_()) {
    write_ledger_name(name, parts[ledger_hash(name, level) % parts.size()]);
  }
  if (!part.error().empty()) return path_.string() + ": " + part.error();
  for (; !parts.empty(); parts.pop_front()) {
    FileSource smaller = parts.front().read();
    if (!parts.front().error().empty()) return parts.front().error();
    if (std::string why = sweep_part(smaller, level + 1, keeps, kept); !why.empty()) return why;
  }
  return "";
}

}  // namespace dyno
