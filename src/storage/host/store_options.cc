// SPDX-License-Identifier: Apache-2.0
#include "src/storage/host/store_options.h"

#include <algorithm>
#include <string>

namespace dyno {
namespace {

// Memory of RocksDB, as shares of maxmemory.
constexpr int64_t kCacheShare = 8;
constexpr int64_t kBufferShare = 16;
constexpr int64_t kShareBytesMin = int64_t{1} << 20;

}  // namespace

size_t share_of_memory(const StorageContext& context, int64_t configured, int64_t part) {
  int64_t limit = context.executor.limits().maxmemory_bytes;
  int64_t bytes = limit == 0 ? configured : std::min(configured, limit / part);
  return static_cast<size_t>(std::max(bytes, kShareBytesMin));
}

RocksStore::Options store_options(const StorageContext& context, std::string_view folder) {
  const Config::Storage& config = context.config.storage;
  RocksStore::Options options;
  options.path = config.path.get() + "/" + std::string(folder);
  options.hash_rule = context.keyspace.hash_rule();
  options.cache_bytes = share_of_memory(context, config.cache_bytes.load(), kCacheShare);
  options.buffer_bytes = share_of_memory(context, config.buffer_bytes.load(), kBufferShare);
  return options;
}

}  // namespace dyno
