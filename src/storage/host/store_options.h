// SPDX-License-Identifier: Apache-2.0
//
// Where the stores of a node are, and how much of its memory they may take.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/disk/store/rocks_store.h"
#include "src/storage/host/storage_context.h"

namespace dyno {

// The configured size of something besides the data, limited to 1/`part` of memory.maxmemory.
[[nodiscard]] size_t share_of_memory(const StorageContext& context, int64_t configured,
                                     int64_t part);
// The options for opening the files in that folder of storage.path.
[[nodiscard]] RocksStore::Options store_options(const StorageContext& context,
                                                std::string_view folder);

}  // namespace dyno
