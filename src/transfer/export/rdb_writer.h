// SPDX-License-Identifier: Apache-2.0
//
// Writes an RDB file (rdb_reader.h) in the lowest version that holds its data. Used by one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "src/config/config.h"
#include "src/feed/change.h"
#include "src/transfer/formats/omissions.h"
#include "src/transfer/formats/plain_file.h"

namespace dyno {

// Only Redis 8.8 has the idempotent producers of streams, and the entries that XNACK has released.
enum class StreamForm : uint8_t { kByFormat, kOfRedis7 };

// The value as the format wants it, without held deadlines; its object is empty if it is malformed.
// `converted` holds the object if that is another one.
[[nodiscard]] FeedValue fit_to_format(FeedValue value, RdbFormat format, std::string* converted,
                                      StreamForm streams = StreamForm::kByFormat);

class RdbWriter {
 public:
  // REQUIRES: the file is empty.
  RdbWriter(FileSink& file, RdbFormat format, const Warn& warn,
            StreamForm streams = StreamForm::kByFormat);

  void add_aux(std::string_view name, std::string_view value);
  // `commands` are what FT._DUMP gives.
  void add_indexes_for_redis(std::string_view commands);
  // `payload` is what FUNCTION DUMP gives.
  void add_libraries(std::string_view payload);
  // Readers size their tables by it. Before the database's first key.
  void expect(uint64_t db, uint64_t keys);
  // These return the error.
  [[nodiscard]] std::string add_key(uint64_t db, std::string_view name, const FeedValue& value);
  // `goes_on` is called often.
  [[nodiscard]] std::string finish(const std::function<bool()>& goes_on);

  [[nodiscard]] int64_t key_count() const { return key_count_; }

 private:
  [[nodiscard]] std::string header() const;

  FileSink& file_;
  const RdbFormat format_;
  const StreamForm streams_;
  const Warn& warn_;
  uint16_t version_;
  uint64_t db_ = UINT64_MAX;
  std::map<uint64_t, uint64_t> expected_;
  std::string head_;
  int64_t key_count_ = 0;
  int64_t untimed_hashes_ = 0;
  int64_t untimed_sets_ = 0;
  int64_t unblessed_keys_ = 0;
  int64_t reduced_streams_ = 0;
};

}  // namespace dyno
