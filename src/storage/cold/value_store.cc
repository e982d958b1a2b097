// SPDX-License-Identifier: Apache-2.0
#include "src/storage/cold/value_store.h"

#include <utility>

namespace dyno {

void ValueStore::read(std::span<Returning> values) {
  std::vector<RocksStore::KeyRead> reads;
  for (const Returning& each : values) {
    reads.push_back({each.name.slot, each.name.db, each.name.text, {}, {}});
  }
  records_.read_keys(reads);
  for (size_t i = 0; i < values.size(); ++i) {
    values[i].bytes = std::move(reads[i].bytes);
    values[i].failure = std::move(reads[i].failure);
  }
}

}  // namespace dyno
