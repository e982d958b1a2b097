// SPDX-License-Identifier: Apache-2.0
//
// Fuzz target of RDB files: the records and the error do not depend on how the bytes arrive, and a
// value that can be converted can still be read afterwards.
#include <cstdint>
#include <string>
#include <vector>

#include "engine/base/held_deadline.h"
#include "engine/types/rdb_load.h"
#include "engine/types/stream/rdb_stream.h"
#include "src/transfer/formats/rdb_convert.h"
#include "src/transfer/formats/rdb_reader.h"
#include "tests/support/piecewise_source.h"

namespace dyno {
namespace {

void convert(const RdbRecord& key) {
  const std::string object = static_cast<char>(key.type) + std::string(key.body);
  const auto is_sound = [](const std::optional<std::string>& converted) {
    return !converted || load_rdb_value(*converted, UINT32_MAX).has_value();
  };
  if (is_rdb_stream(key.type)) DYNO_CHECK(is_sound(convert_stream_for_redis6(object)));
  if (!is_timed_hash_type(key.type)) return;
  for (const uint8_t type : {kRdbHash, kRdbHashTimed, kRdbHashTimedValkey}) {
    DYNO_CHECK(is_sound(convert_timed(object, type, held_deadline)));
  }
}

std::vector<std::string> read_records(std::string_view file, size_t piece_bytes) {
  PiecewiseSource source(file, piece_bytes);
  RdbReader reader(source);
  std::vector<std::string> seen;
  for (RdbRecord record; reader.next(&record);) {
    DYNO_CHECK(record.offset < reader.offset() && reader.stored_offset() <= file.size());
    seen.insert(seen.end(), {describe_key(record.db, record.name), std::string(record.body),
                             std::to_string(record.deadline_ms)});
    if (record.kind == RdbRecord::Kind::kKey) convert(record);
  }
  // How much comes out before damage is noticed depends on the pieces that a decompressor gets.
  if (file.starts_with(CompressedSource::kMagic) && !reader.error().empty()) return {"damaged"};
  seen.push_back(reader.error());
  return seen;
}

}  // namespace
}  // namespace dyno

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view file(reinterpret_cast<const char*>(data), size);
  DYNO_CHECK(dyno::read_records(file, 3) == dyno::read_records(file, size));
  return 0;
}
