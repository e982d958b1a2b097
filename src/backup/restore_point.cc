// SPDX-License-Identifier: Apache-2.0
#include "src/backup/restore_point.h"

#include <algorithm>
#include <ctime>

#include "engine/types/dump.h"
#include "engine/types/rdb_save.h"
#include "protocol/number.h"
#include "src/transfer/formats/rdb_reader.h"
#include "src/transfer/formats/server_link.h"
#include "src/transfer/import/command_reader.h"

namespace dyno {
namespace {

std::optional<int64_t> parse_restore_time(std::string_view time) {
  constexpr int64_t kLastSecond = int64_t{1} << 40;
  if (const std::optional<int64_t> number = parse_int64(time)) {
    return *number >= 0 && *number < kLastSecond ? number : std::nullopt;
  }
  const std::string text(time);
  std::tm parts{};
  if (::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%SZ", &parts) == nullptr) return std::nullopt;
  const int64_t second = ::timegm(&parts);
  return utc_text(second) == text ? std::optional(second) : std::nullopt;
}

std::string read_library_codes(std::string_view payload, std::vector<std::string>* codes) {
  codes->clear();
  for (std::string_view rest = checked_object(payload).value_or("?"); !rest.empty();) {
    rest.remove_prefix(1);
    std::optional<std::string> code = take_rdb_string(&rest, UINT32_MAX);
    if (!code) return "the payload of FUNCTION RESTORE is damaged";
    codes->push_back(std::move(*code));
  }
  return "";
}

std::string utc_text_of_ms(int64_t unix_ms) {
  std::string text = utc_text(unix_ms / 1000);
  return text.insert(text.size() - 1, "." + std::to_string(1000 + unix_ms % 1000).substr(1));
}

// The last second of which the chain has any instant; -1: none.
int64_t last_second_begun(const Chain& chain) {
  return chain.end() == nullptr ? chain.last_second() : chain.end()->unix_ms / 1000;
}

}  // namespace

RestorePoint::RestorePoint(const Chain& chain, ChainMark end, int64_t until_ms)
    : until_ms_(until_ms) {
  const std::vector<Chain> earlier = chain.ancestors(&damage_).value_or(std::vector<Chain>());
  const Chain* link = &chain;
  SlotDigests::Slots slots = ~SlotDigests::Slots();
  for (auto parent = earlier.rbegin();; link = &*parent++) {
    parts_.insert(parts_.begin(),
                  {link->folder, link->incremental ? 0 : link->base.size, end, slots});
    if (parent == earlier.rend()) break;
    end = link->incremental->from;
    slots &= link->incremental->kept;
    rule_ = link->incremental->rule;
  }
  // A flush drops the indexes, so nothing that was seen later may count.
  for (const ChainMark& mark : chain.marks) {
    if (mark.unix_ms >= until_ms && mark.unix_ms != chain.base.unix_ms) continue;
    if (mark.kind == ChainMark::Kind::kUsers) users_ = mark;
    if (mark.kind == ChainMark::Kind::kIndexes) indexes_ = mark;
  }
}

std::string RestorePoint::text() const {
  const ChainMark::Kind kind = parts_.back().end.kind;
  if (kind == ChainMark::Kind::kSecond) return "the end of " + utc_text(until_ms_ / 1000 - 1);
  if (kind == ChainMark::Kind::kEnd) {
    return utc_text_of_ms(until_ms_) + ", the last instant of that second in the backups";
  }
  return "the moment before the flush of " + utc_text(until_ms_ / 1000);
}

uint64_t RestorePoint::size() const {
  uint64_t sum = 0;
  for (const Part& part : parts_) sum += part.base_size + part.end.size;
  return sum;
}

std::optional<int> RestorePoint::flushed_db() const {
  const ChainMark& end = parts_.back().end;
  if (end.kind != ChainMark::Kind::kFlush || end.detail < 0) return std::nullopt;
  return static_cast<int>(end.detail);
}

std::vector<std::pair<std::filesystem::path, uint64_t>> RestorePoint::files() const {
  std::vector<std::pair<std::filesystem::path, uint64_t>> all;
  for (const Part& part : parts_) {
    if (part.base_size != 0) all.emplace_back(part.folder / Chain::kBaseFile, part.base_size);
    all.emplace_back(part.folder / Chain::kCommandsFile, part.end.size);
  }
  for (const std::optional<ChainMark>& mark : {users_, indexes_}) {
    if (mark) all.emplace_back(folder() / mark->file(), mark->size);
  }
  return all;
}

std::string RestorePoint::read(const Wanted& wanted, ChangeFold& fold, Extras* extras,
                               const ChangeFold::Progress& progress) const {
  std::string error = damage_;
  if (error.empty() && users_) {
    error = check_marked(folder() / users_->file(), *users_, &extras->users);
  }
  if (error.empty() && indexes_) {
    error = check_marked(folder() / indexes_->file(), *indexes_, &extras->indexes);
  }
  uint64_t done = 0;
  const auto shows = [&](uint64_t bytes) { return progress(done + bytes); };
  for (const Part& part : parts_) {
    const auto counts = [&, has_all = part.slots.all()](std::string_view key) {
      return (has_all || part.slots[slot_of(token_of(key, rule_))]) && wanted(key);
    };
    if (error.empty()) error = check_marked(part.folder / Chain::kCommandsFile, part.end, nullptr);
    if (error.empty() && part.base_size != 0) error = read_base(part, counts, fold, extras, shows);
    done += part.base_size;
    if (error.empty()) error = read_commands(part, counts, fold, extras, shows);
    done += part.end.size;
  }
  return error;
}

std::string RestorePoint::read_base(const Part& part, const Wanted& wanted, ChangeFold& fold,
                                    Extras* extras, const ChangeFold::Progress& progress) {
  std::string object;
  return read_chain_base(
      part.folder, part.base_size, [&](const RdbRecord& record, uint64_t offset) {
        if (!progress(offset)) return std::string(kInterrupted);
        if (record.kind == RdbRecord::Kind::kLibrary) extras->libraries.emplace_back(record.body);
        if (record.kind == RdbRecord::Kind::kForeignKey) {
          return describe_key(record.db, record.name) + " is of a type that this release lacks";
        }
        if (record.kind != RdbRecord::Kind::kKey || !wanted(record.name)) return std::string();
        object.assign(1, static_cast<char>(record.type)).append(record.body);
        return fold.add({.kind = FeedChange::Kind::kValue,
                         .db = static_cast<int>(record.db),
                         .key = record.name,
                         .body = FeedValue{record.deadline_ms, kRdbVersion, object,
                                           FeedValue::blessing_if(record.is_never_evicted)}
                                     .bytes()});
      });
}

// They are those of CommandStream, so each names one key, if any.
std::string RestorePoint::read_commands(const Part& part, const Wanted& wanted, ChangeFold& fold,
                                        Extras* extras, const ChangeFold::Progress& progress) {
  const std::filesystem::path path = part.folder / Chain::kCommandsFile;
  FileSource file(path, part.end.size);
  CommandReader reader(file);
  int db = 0;
  std::string body;
  const auto add = [&](Words words) -> std::string {
    const std::string_view name = words[0];
    if (name == "MULTI" || name == "EXEC") return "";
    if (name == "FLUSHALL" || name == "FLUSHDB") {
      return fold.add({.kind = FeedChange::Kind::kFlush, .db = name == "FLUSHDB" ? db : -1});
    }
    const size_t key_at = name == "XGROUP" || name == "BLESS" || name == "FUNCTION" ? 2 : 1;
    if (words.size() <= key_at) return "expected a command with a key";
    if (name == "FUNCTION") return read_library_codes(words[2], &extras->libraries);
    if (name == "SELECT") db = static_cast<int>(parse_int64(words[1]).value_or(0));
    if (name == "SELECT" || !wanted(words[key_at])) return "";
    body.clear();
    append_words(&body, words);
    return fold.add(
        {.kind = FeedChange::Kind::kCommands, .db = db, .key = words[key_at], .body = body});
  };
  while (reader.error().empty() && file.fill()) {
    for (Words words = reader.next(); !words.empty(); words = reader.next()) {
      if (std::string error = add(words); !error.empty()) return error;
    }
    if (!progress(file.offset())) return kInterrupted;
  }
  const std::string error = file.error().empty() ? reader.error() : file.error();
  return error.empty() ? "" : path.string() + ": " + error;
}

std::string BackupListing::read(const std::filesystem::path& directory) {
  std::string error;
  for (const std::filesystem::path& folder : Chain::folders_in(directory, &error)) {
    if (std::optional<Chain> chain = Chain::read(folder)) chains_.push_back(std::move(*chain));
  }
  return error.empty() && chains_.empty() ? directory.string() + " has no backups" : error;
}

std::string BackupListing::text() const {
  std::string lines;
  for (const Chain& chain : chains_) {
    if (std::string missing; !chain.ancestors(&missing)) {
      lines += "  " + missing + "\n";
      continue;
    }
    if (chain.first_second() <= last_second_begun(chain)) {
      lines += utc_text(chain.first_second()) + " to " + utc_text(last_second_begun(chain)) + "  " +
               chain.folder.filename().string() + "  " +
               (chain.incremental ? "builds on " + chain.incremental->parent
                                  : std::to_string(chain.base.detail) + " keys at first") +
               "\n";
    }
    for (const ChainMark& mark : chain.marks) {
      if (mark.kind != ChainMark::Kind::kFlush) continue;
      lines += "  " + utc_text(mark.unix_ms / 1000) +
               (mark.detail < 0 ? " FLUSHALL" : " FLUSHDB " + std::to_string(mark.detail)) + "\n";
    }
    if (!chain.damage.empty()) lines += "  " + chain.damage + "\n";
  }
  return lines;
}

std::optional<RestorePoint> BackupListing::end_of(int64_t second) const {
  const int64_t until_ms = (second + 1) * 1000;
  for (auto chain = chains_.rbegin(); chain != chains_.rend(); ++chain) {
    if (second < chain->first_second()) continue;
    for (const ChainMark& mark : chain->marks) {
      if (mark.kind == ChainMark::Kind::kSecond && mark.unix_ms >= until_ms) {
        return RestorePoint(*chain, mark, until_ms);
      }
    }
  }
  const Chain* last = nullptr;
  for (const Chain& chain : chains_) {
    if (chain.end() == nullptr || chain.end()->unix_ms / 1000 != second) continue;
    if (last == nullptr || chain.end()->unix_ms > last->end()->unix_ms) last = &chain;
  }
  if (last == nullptr) return std::nullopt;
  return RestorePoint(*last, *last->end(), last->end()->unix_ms);
}

std::optional<RestorePoint> BackupListing::before_last_flush() const {
  std::optional<RestorePoint> last;
  int64_t last_ms = 0;
  for (const Chain& chain : chains_) {
    for (const ChainMark& mark : chain.marks) {
      if (mark.kind != ChainMark::Kind::kFlush || mark.unix_ms < last_ms) continue;
      last_ms = mark.unix_ms;
      last.emplace(chain, mark, last_ms);
    }
  }
  return last;
}

bool BackupListing::may_hide_later(const RestorePoint& point, int64_t second) const {
  if (point.until_ms() / 1000 > second) return false;
  const std::string last = Chain::name_prefix(second);
  const std::string first = point.folder().filename().string().substr(0, last.size());
  return std::ranges::any_of(chains_, [&](const Chain& chain) {
    const std::string begun = chain.folder.filename().string().substr(0, last.size());
    const bool lasts = chain.tail_ms ? *chain.tail_ms + 1000 > point.until_ms() : begun >= first;
    return !chain.damage.empty() && begun <= last && lasts;
  });
}

std::optional<RestorePoint> BackupListing::find(std::string_view time, std::string* error) const {
  constexpr int64_t kEndOfYear9999 = 253'402'300'799;
  const std::optional<int64_t> second = parse_restore_time(time);
  std::optional<RestorePoint> point;
  if (time == "before-flush") {
    point = before_last_flush();
    if (!point) *error = "the backups have no flush";
  } else if (time == "latest") {
    point = end_of(last_second_begun(*std::ranges::max_element(chains_, {}, last_second_begun)));
    if (!point) *error = "the backups have no whole second yet";
  } else if (second) {
    point = end_of(*second);
    if (!point) *error = utc_text(*second) + " is not covered";
  } else {
    *error = "expected a time such as 2026-03-31T14:05:00Z, Unix seconds, latest or before-flush";
  }
  if (!point || !may_hide_later(*point, second.value_or(kEndOfYear9999))) return point;
  *error = "the backups are damaged after " + point->text() + ": name a second that they cover";
  return std::nullopt;
}

}  // namespace dyno
