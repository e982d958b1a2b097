// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/export/change_fold.h"

#include <algorithm>
#include <set>

#include "engine/base/system_clock.h"
#include "engine/types/dump.h"
#include "engine/types/timeseries/series_writer.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/rdb_reader.h"
#include "src/transfer/formats/server_link.h"

namespace dyno {
namespace {

constexpr size_t kHeapCount = 256;
constexpr size_t kHeapPieceBytes = size_t{16} << 10;
const Limits& folding_limits() {
  static const Limits limits{.bulk_bytes_max = int64_t{4} << 30,
                             .modules = {.cuckoo_layers = INT64_MAX}};
  return limits;
}

size_t name_hash_of(const FeedChange& change) {
  return std::hash<std::string_view>()(change.key) + static_cast<size_t>(change.db) * kHeapCount;
}

// Which names of a heap have more than one value. Another may be taken for one of those.
class RepeatedNames {
 public:
  void add(const FeedChange& change) {
    if (2 * count_ >= words_.size()) {
      for (const size_t word : std::exchange(words_, std::vector<size_t>(2 * words_.size()))) {
        if (word != 0) find(word & ~kIsRepeated) = word;
      }
    }
    const size_t name = name_of(change);
    size_t& word = find(name);
    const bool is_repeated = word != 0 || change.kind != FeedChange::Kind::kValue;
    count_ += word == 0 ? 1 : 0;
    has_any_ |= is_repeated;
    word = is_repeated ? name | kIsRepeated : name;
  }
  [[nodiscard]] bool has(const FeedChange& change) {
    return has_any_ && (find(name_of(change)) & kIsRepeated) != 0;
  }

 private:
  // These replace bits that all names of a heap share.
  static constexpr size_t kIsRepeated = 1;
  static constexpr size_t kIsUsed = 2;

  static size_t name_of(const FeedChange& change) {
    return (name_hash_of(change) & ~kIsRepeated) | kIsUsed;
  }
  size_t& find(size_t name) {
    for (size_t at = name / kHeapCount;; ++at) {
      size_t& word = words_[at & (words_.size() - 1)];
      if (word == 0 || (word & ~kIsRepeated) == name) return word;
    }
  }

  std::vector<size_t> words_ = std::vector<size_t>(256);
  size_t count_ = 0;
  bool has_any_ = false;
};

// Puts values back, so that they can be visited database by database: each change of the database
// costs a restore a round trip.
class ValuesByDatabase {
 public:
  explicit ValuesByDatabase(const ChangeFold::Visit& visit) : visit_(visit) {}

  [[nodiscard]] std::string add(const FeedChange& change) {
    constexpr size_t kHeldBytesMax = size_t{1} << 20;
    if (db_ < 0) db_ = change.db;
    if (change.db == db_ || change.body.size() > kHeldBytesMax) return pass(change);
    change.append_to(&held_[change.db]);
    bytes_ += change.key.size() + change.body.size();
    return bytes_ > kHeldBytesMax ? finish() : "";
  }
  [[nodiscard]] std::string finish() {
    bytes_ = 0;
    for (const auto& [db, changes] : std::exchange(held_, {})) {
      for (std::string_view rest = changes; const auto change = FeedChange::take(&rest);) {
        if (std::string error = pass(*change); !error.empty()) return error;
      }
    }
    return "";
  }

 private:
  [[nodiscard]] std::string pass(const FeedChange& change) const {
    return visit_(change.db, change.key, FeedValue::of(change.body));
  }

  const ChangeFold::Visit& visit_;
  int db_ = -1;  // Its values are not held.
  std::map<int, std::string> held_;
  size_t bytes_ = 0;
};

}  // namespace

ChangeFold::ChangeFold(const CommandTable& commands, HashRule hash_rule,
                       const std::filesystem::path& folder)
    : commands_(commands),
      hash_rule_(std::move(hash_rule)),
      file_(folder, FileSink::Open::kUnnamed),
      heaps_(kHeapCount) {}

std::string ChangeFold::add(const FeedChange& change) {
  if (change.kind == FeedChange::Kind::kFlush) {
    for (Heap& heap : heaps_) heap.flushed[change.db] = heap.size;
    std::erase_if(values_,
                  [&](const auto& each) { return change.db < 0 || each.first == change.db; });
    return "";
  }
  if (change.kind == FeedChange::Kind::kValue) ++values_[change.db];
  database_end_ = std::max(database_end_, change.db + 1);
  Heap& heap = heaps_[name_hash_of(change) % kHeapCount];
  const size_t before = heap.rest.size();
  change.append_to(&heap.rest);
  heap.size += heap.rest.size() - before;
  size_ += heap.rest.size() - before;
  if (heap.rest.size() >= kHeapPieceBytes) {
    heap.pieces.emplace_back(file_.size(), heap.rest.size());
    file_.append(heap.rest);
    heap.rest.size() > 2 * kHeapPieceBytes ? std::string().swap(heap.rest) : heap.rest.clear();
  }
  return file_.error();
}

std::string ChangeFold::read(const Heap& heap, const Each& each) {
  const auto flushed = [&](int db) {
    const auto found = heap.flushed.find(db);
    return found == heap.flushed.end() ? 0 : found->second;
  };
  std::string piece;
  uint64_t end = 0;
  for (size_t i = 0; i <= heap.pieces.size(); ++i) {
    const bool is_in_file = i < heap.pieces.size();
    if (is_in_file && !file_.read_at(heap.pieces[i].first, heap.pieces[i].second, &piece)) {
      return file_.error();
    }
    std::string_view rest = is_in_file ? piece : heap.rest;
    end += rest.size();
    while (const std::optional<FeedChange> change = FeedChange::take(&rest)) {
      if (end - rest.size() <= std::max(flushed(-1), flushed(change->db))) continue;
      if (std::string error = each(*change); !error.empty()) return error;
    }
    if (!rest.empty()) return "a temporary file is damaged";
  }
  return "";
}

std::string ChangeFold::run(Args words) {
  const CommandSpec* spec = commands_.find(words);
  if (spec == nullptr || !spec->has_arity(words)) return "expected a command that Dyno knows";
  const timeseries::RulesSuspended suspended;
  // Only the changes may remove what has expired.
  const std::string reply = scratch_->run(translator_.translate(spec->name, words, unix_time_ms()),
                                          /*protocol=*/2, folding_limits());
  // A producer has used a message's name again, which this machine's clock takes for still valid.
  if (spec->name == "XIDMPRECORD" && reply.starts_with("-ERR IID already exists")) return "";
  return is_error_reply(reply) ? std::string(spec->name) + ": " + reply_line(reply) : "";
}

std::string ChangeFold::select(int db) {
  if (!scratch_) scratch_.emplace(commands_, hash_rule_);
  if (std::exchange(db_, db) == db) return "";
  const std::string number = std::to_string(db);
  const std::string_view words[] = {"SELECT", number};
  return run(words);
}

std::string ChangeFold::replay(const FeedChange& change) {
  std::string error = select(change.db);
  if (!error.empty()) return error;
  if (change.kind == FeedChange::Kind::kCommands) {
    for_each_request(change.body, [&](Args words) {
      if (error.empty()) error = run(words);
    });
  } else if (change.kind == FeedChange::Kind::kValue) {
    const FeedValue value = FeedValue::of(change.body);
    std::string payload(value.object);
    seal_payload(&payload, value.version);
    const std::string deadline = std::to_string(std::max<int64_t>(value.deadline_ms, 0));
    const std::string_view words[] = {"RESTORE", change.key,
                                      deadline,  payload,
                                      "ABSTTL",  value.is_blessed() ? "BLESSED" : "UNBLESSED"};
    error = run(words);
  } else {
    const std::string_view words[] = {"DEL", change.key};
    error = run(words);
  }
  return error.empty() ? "" : describe_key(change.db, change.key) + ": " + error;
}

std::string ChangeFold::take_out(int db, std::string_view key, const Visit* visit) {
  std::string error = select(db);
  const auto call = [&](std::string_view name) {
    const std::string_view words[] = {name, key};
    return scratch_->run(words, /*protocol=*/2, folding_limits());
  };
  const std::string dumped = visit == nullptr ? "" : call("DUMP");
  if (const auto payload = bulk_of_reply(dumped); payload && error.empty()) {
    const std::string_view question[] = {"BLESS", "GET", key};
    const bool is_blessed =
        scratch_->run(question, /*protocol=*/2, folding_limits()).starts_with("*1");
    error =
        (*visit)(db, key,
                 {integer_of_reply(call("PEXPIRETIME")).value_or(-1), version_of_payload(*payload),
                  checked_object(*payload).value_or(""), FeedValue::blessing_if(is_blessed)});
  }
  call("DEL");
  return error;
}

std::string ChangeFold::fold(const Heap& heap, const Visit& visit,
                             const std::function<bool()>& goes_on) {
  // Most keys have one value and nothing else, and need no replay.
  RepeatedNames repeated;
  std::string error = read(heap, [&](const FeedChange& change) {
    repeated.add(change);
    return goes_on() ? "" : kInterrupted;
  });
  if (!error.empty()) return error;
  ValuesByDatabase values(visit);
  std::set<std::pair<int, std::string>> replayed;
  error = read(heap, [&](const FeedChange& change) -> std::string {
    if (!goes_on()) return kInterrupted;
    if (!repeated.has(change)) return values.add(change);
    replayed.emplace(change.db, change.key);
    return replay(change);
  });
  if (error.empty()) error = values.finish();
  // Also after an error: a scratch keyspace must end empty.
  for (const auto& [db, key] : replayed) {
    if (error.empty() && !goes_on()) error = kInterrupted;
    const std::string failure = take_out(db, key, error.empty() ? &visit : nullptr);
    if (error.empty()) error = failure;
  }
  if (scratch_) scratch_->clear();
  return error;
}

std::string ChangeFold::finish(const Visit& visit, const Progress& progress) {
  constexpr uint32_t kCallsPerLook = 64;
  uint64_t done = 0;
  uint32_t calls = 0;
  const auto goes_on = [&] { return ++calls % kCallsPerLook != 0 || progress(done); };
  for (Heap& heap : heaps_) {
    if (std::string error = fold(heap, visit, goes_on); !error.empty()) return error;
    done += std::exchange(heap, {}).size;
  }
  return file_.error();
}

}  // namespace dyno
