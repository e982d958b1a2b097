// SPDX-License-Identifier: Apache-2.0
//
// Writes changes (src/feed/change.h) as Redis does for its replicas and its append-only files.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "src/config/config.h"
#include "src/feed/change.h"
#include "src/transfer/export/rdb_writer.h"

namespace dyno {

class CommandStream {
 public:
  explicit CommandStream(RdbFormat format, StreamForm streams = StreamForm::kByFormat)
      : format_(format), streams_(streams) {}

  // The changes are atomic. With `omits_modules`, the keys of modules are deleted instead.
  void add(std::string_view changes, bool omits_modules, std::string* out);
  // `payload` is what FUNCTION DUMP gives.
  void add_libraries(std::string_view payload, std::string* out) const;

 private:
  void select(int db, std::string* out);
  void add_change(const FeedChange& change, std::string* out) const;
  void add_value(const FeedChange& change, std::string* out) const;

  const RdbFormat format_;
  const StreamForm streams_;
  int db_ = -1;
};

// The first change for which `is_it` is true.
[[nodiscard]] std::optional<FeedChange> find_change(std::string_view changes, auto is_it) {
  std::optional<FeedChange> change = FeedChange::take(&changes);
  while (change && !is_it(*change)) change = FeedChange::take(&changes);
  return change;
}

}  // namespace dyno
