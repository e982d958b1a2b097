// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/change_fold.h"

#include <algorithm>
#include <set>

#include "engine/base/system_clock.h"
#include "engine/types/dump.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/rdb_reader.h"
#include "src/transfer/server_link.h"

namespace dyno {
namespace {

constexpr size_t kHeapCount = 256;
constexpr size_t kHeapPieceBytes = size_t{16} << 10;
constexpr int64_t kFoldedBulkBytesMax = int64_t{4} << 30;

size_t name_hash_of(const FeedChange& change) {
  return std::hash<std::string_view>()(change.key) + static_cast<size_t>(change.db) * kHeapCount;
}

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
  // Only the changes may remove what has expired.
  const std::string reply = scratch_->run(translator_.translate(spec->name, words, unix_time_ms()),
                                          /*protocol=*/2, kFoldedBulkBytesMax);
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
    const std::string_view words[] = {"RESTORE", change.key, deadline, payload, "ABSTTL"};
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
    return scratch_->run(words, /*protocol=*/2, kFoldedBulkBytesMax);
  };
  const std::string dumped = visit == nullptr ? "" : call("DUMP");
  if (const auto payload = bulk_of_reply(dumped); payload && error.empty()) {
    error = (*visit)(db, key,
                     {integer_of_reply(call("PEXPIRETIME")).value_or(-1),
                      version_of_payload(*payload), checked_object(*payload).value_or("")});
  }
  call("DEL");
  return error;
}

std::string ChangeFold::fold(const Heap& heap, const Visit& visit,
                             const std::function<bool()>& goes_on) {
  // Most keys have one value and nothing else, and need no replay.
  std::vector<size_t> hashes;
  const auto sort_out = [&hashes] {
    std::ranges::sort(hashes);
    size_t kept = 0;
    for (const size_t hash : hashes) {
      if (kept < 2 || hashes[kept - 2] != hash) hashes[kept++] = hash;
    }
    hashes.resize(kept);
  };
  size_t sorted = 0;
  std::string error = read(heap, [&](const FeedChange& change) {
    hashes.insert(hashes.end(), change.kind == FeedChange::Kind::kValue ? 1 : 2,
                  name_hash_of(change));
    if (hashes.size() > 2 * sorted + (size_t{1} << 16)) {
      sort_out();
      sorted = hashes.size();
    }
    return goes_on() ? "" : kInterrupted;
  });
  if (!error.empty()) return error;
  sort_out();
  std::set<std::pair<int, std::string>> replayed;
  error = read(heap, [&](const FeedChange& change) -> std::string {
    if (!goes_on()) return kInterrupted;
    const auto [first, end] = std::equal_range(hashes.begin(), hashes.end(), name_hash_of(change));
    if (end - first == 1) {
      return visit(change.db, change.key, FeedValue::of(change.body));
    }
    replayed.emplace(change.db, change.key);
    return replay(change);
  });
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
