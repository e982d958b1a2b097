// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/parallel_load.h"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/commands/function_dump.h"
#include "engine/types/dump.h"
#include "engine/types/string/string.h"
#include "src/network/network_threads.h"
#include "src/os/named_thread.h"
#include "src/transfer/formats/index_records.h"
#include "src/transfer/formats/rdb_convert.h"
#include "src/transfer/formats/server_link.h"

namespace dyno {
namespace {

constexpr size_t kLoadBatchBytes = size_t{128} << 10;

struct LoadBatch {
  // In `bytes`, each name is followed by its object.
  struct Item {
    size_t begin = 0;
    size_t name_size = 0;
    size_t object_size = 0;
    uint64_t offset = 0;
    int64_t deadline_ms = -1;
    int32_t idle_s = -1;
    int16_t frequency = -1;
    DatabaseIndex db = 0;
    bool is_blessed = false;
  };

  void add(const RdbRecord& key) {
    items.push_back({bytes.size(), key.name.size(), 1 + key.body.size(), key.offset,
                     key.deadline_ms, static_cast<int32_t>(key.idle_s),
                     static_cast<int16_t>(key.frequency), static_cast<DatabaseIndex>(key.db),
                     key.is_never_evicted});
    bytes.append(key.name);
    bytes.push_back(static_cast<char>(key.type));
    bytes.append(key.body);
  }
  [[nodiscard]] std::string_view name_of(const Item& item) const {
    return bytes.view().substr(item.begin, item.name_size);
  }
  [[nodiscard]] std::string_view object_of(const Item& item) const {
    return bytes.view().substr(item.begin + item.name_size, item.object_size);
  }

  std::vector<Item> items;
  ByteBuffer bytes;
};

// Puts batches into the keyspace, for one thread.
class BatchInserter {
 public:
  explicit BatchInserter(const TransferContext& context)
      : executor_(context.executor),
        client_(*context.threads.all().front(), -1, "", "", /*unix_socket=*/false),
        context_{executor_, executor_.keyspace(), executor_.limits(), client_, client_.reply} {}

  // Returns the error.
  [[nodiscard]] std::string insert(const LoadBatch& batch) {
    // Each step of a lookup is prefetched so many keys before the next.
    constexpr size_t kAhead = 6;
    context_.now_ms = unix_time_ms();
    places_.clear();
    for (const LoadBatch::Item& item : batch.items) {
      const KeyHash hash = context_.keyspace.hash(batch.name_of(item));
      places_.push_back(
          {&context_.keyspace.slot(hash.slot()), position_in_slot(hash.inner, item.db), hash});
    }
    for (size_t i = 0; i < places_.size(); ++i) {
      if (i + 2 * kAhead < places_.size()) __builtin_prefetch(places_[i + 2 * kAhead].slot, 1);
      if (i + kAhead < places_.size()) Executor::prefetch_group(places_[i + kAhead]);
      const LoadBatch::Item& item = batch.items[i];
      const std::string_view cause =
          insert(batch.name_of(item), batch.object_of(item), item, places_[i]);
      if (cause.empty()) continue;
      return "at offset " + std::to_string(item.offset) + ", in " +
             describe_key(item.db, batch.name_of(item)) + ": " + std::string(cause);
    }
    return "";
  }

 private:
  [[nodiscard]] std::string_view insert(std::string_view name, std::string_view object,
                                        const LoadBatch::Item& item,
                                        const Executor::Prefetch& place) {
    if (item.deadline_ms >= 0 && item.deadline_ms <= context_.now_ms) return "";
    if (context_.limits.maxmemory_bytes != 0 && !executor_.make_room()) {
      return "the data does not fit into memory.maxmemory";
    }
    const auto bytes_max = static_cast<uint64_t>(int64_t{context_.limits.bulk_bytes_max});
    std::optional<std::string_view> text;
    std::optional<RdbValue> value;
    if (object.front() == kRdbString) {
      text = view_rdb_string(object.substr(1), bytes_max, &decoded_);
    } else {
      value = load_rdb_value(object, bytes_max);
    }
    if (!text && !value) return "the value is damaged, or has a string above proto-max-bulk-len";
    context_.db = item.db;
    context_.hashed_key = name;
    context_.hashed = place.hash;
    const std::lock_guard lock(place.slot->lock);
    Key key(context_, name, Key::Use::kWrite);
    if (key.exists()) return "the file has this key twice";
    if (text) {
      using Kind = DeadlineChange::Kind;
      String(key).assign(*text, {item.deadline_ms < 0 ? Kind::kNone : Kind::kAt, item.deadline_ms});
    } else {
      build_value(key, *value);
      if (key.exists() && item.deadline_ms >= 0) key.set_deadline(item.deadline_ms);
    }
    if (!key.exists()) return "";
    if (item.is_blessed) key.set_blessed(true);
    restore_access(key, item.idle_s, item.frequency);
    context_.keyspace.touch(*place.slot, item.db, name);
    return "";
  }

  Executor& executor_;
  Client client_;
  Context context_;
  std::vector<Executor::Prefetch> places_;
  std::string decoded_;
};

// The threads that insert. The one that adds a batch helps while the others are behind.
class InserterPool {
 public:
  explicit InserterPool(const TransferContext& context) : context_(context), own_(context) {
    for (size_t i = 1; i < context.threads.all().size(); ++i) {
      std::thread thread = try_thread("rdb-load", [this] { work(); });
      if (thread.joinable()) threads_.push_back(std::move(thread));
    }
  }

  // False after an error.
  [[nodiscard]] bool add(LoadBatch batch) {
    std::unique_lock lock(mutex_);
    if (queue_.size() < 2 * threads_.size() && batch.bytes.size() < 64 * kLoadBatchBytes) {
      queue_.push_back(std::move(batch));
      wake_.notify_one();
    } else {
      insert(own_, batch, lock);
    }
    return error_.empty();
  }

  // Returns the first error.
  [[nodiscard]] std::string finish() {
    {
      const std::lock_guard lock(mutex_);
      is_over_ = true;
    }
    wake_.notify_all();
    for (std::thread& thread : threads_) thread.join();
    return error_;
  }

 private:
  void work() {
    BatchInserter inserter(context_);
    for (std::unique_lock lock(mutex_);;) {
      wake_.wait(lock, [this] { return is_over_ || !queue_.empty(); });
      if (queue_.empty()) return;
      const LoadBatch batch = std::move(queue_.front());
      queue_.pop_front();
      insert(inserter, batch, lock);
    }
  }

  void insert(BatchInserter& inserter, const LoadBatch& batch, std::unique_lock<std::mutex>& lock) {
    lock.unlock();
    std::string error = inserter.insert(batch);
    lock.lock();
    if (error_.empty()) error_ = std::move(error);
  }

  const TransferContext& context_;
  BatchInserter own_;
  std::vector<std::thread> threads_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<LoadBatch> queue_;  // Guarded by mutex_, as is what follows.
  bool is_over_ = false;
  std::string error_;
};

std::string load_indexes(const TransferContext& context, const std::vector<IndexCommands>& all,
                         Omissions& omissions) {
  ServerLink node([] { return true; });
  node.adopt(context.connect());
  const auto call = [&](const auto& words) -> std::optional<std::string> {
    const std::optional<std::string_view> reply =
        node.send(words) ? node.read_reply() : std::nullopt;
    return reply ? std::optional<std::string>(*reply) : std::nullopt;
  };
  for (const IndexCommands& each : all) {
    const std::optional<std::string> error = create_indexes(each, call, omissions);
    if (!error) return node.error();
    if (!error->empty()) return *error;
  }
  return "";
}

// For a record that is not a key of the node's databases.
std::string load_other(const RdbRecord& record, Omissions& omissions) {
  const std::string place = "at offset " + std::to_string(record.offset) + ": ";
  switch (record.kind) {
    case RdbRecord::Kind::kKey:
      return place + describe_key(record.db, record.name) + " is beyond client.databases";
    case RdbRecord::Kind::kLibrary: {
      const std::string error =
          restore_functions(library_payload(record.body), RestorePolicy::kReplace, {});
      return error.empty() ? "" : place + "a library cannot be loaded: " + error;
    }
    case RdbRecord::Kind::kAux:
      return "";
    case RdbRecord::Kind::kCommand:
      return kRdbHasCommands;
    default:
      return omissions.leave_out(record);
  }
}

}  // namespace

std::string load_in_parallel(const TransferContext& context, FileSource& file, Omissions& omissions,
                             const std::function<bool(uint64_t)>& progress) {
  const int64_t databases = context.executor.database_count();
  InserterPool pool(context);
  RdbReader reader(file);
  LoadBatch batch;
  std::string error;
  std::vector<IndexCommands> indexes;
  for (RdbRecord record; error.empty() && reader.next(&record);) {
    if (std::optional<IndexCommands> found = index_commands_of(record)) {
      indexes.push_back(std::move(*found));
      continue;
    }
    if (record.kind != RdbRecord::Kind::kKey || std::cmp_greater_equal(record.db, databases)) {
      error = load_other(record, omissions);
      continue;
    }
    batch.add(record);
    if (batch.bytes.size() < kLoadBatchBytes) continue;
    const size_t count = batch.items.size();
    if (!pool.add(std::exchange(batch, {}))) break;
    batch.items.reserve(count + count / 8);
    batch.bytes.reserve(kLoadBatchBytes + kLoadBatchBytes / 8);
    if (!progress(reader.stored_offset())) error = kInterrupted;
  }
  static_cast<void>(pool.add(std::move(batch)));
  for (const std::string& each : {file.error(), pool.finish(), error, reader.error()}) {
    if (!each.empty()) return each;
  }
  return indexes.empty() ? "" : load_indexes(context, indexes, omissions);
}

}  // namespace dyno
