// SPDX-License-Identifier: Apache-2.0
//
// Reads all keys and functions of a server that accepts no replicas, with SCAN and DUMP. Each key
// is as it was at some moment during the scan. Used by one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "src/transfer/formats/rdb_reader.h"
#include "src/transfer/formats/server_link.h"

namespace dyno {

class SourceScan {
 public:
  // False ends the scan.
  using Visit = std::function<bool(const RdbRecord&)>;

  SourceScan(ServerLink& source, Visit visit) : source_(source), visit_(std::move(visit)) {}

  // False if it was ended, or the link has an error.
  [[nodiscard]] bool run();
  // Equal for two scans only if they have read the same.
  [[nodiscard]] uint64_t digest() const { return digest_; }

 private:
  [[nodiscard]] bool read_keys(std::span<const std::string> keys);
  // Without a name, the payload is that of FUNCTION DUMP.
  [[nodiscard]] bool read_payload(std::string_view payload, const std::string* name,
                                  int64_t deadline_ms);

  ServerLink& source_;
  const Visit visit_;
  uint64_t db_ = 0;
  bool tells_deadlines_ = false;  // It has PEXPIRETIME.
  uint64_t digest_ = 0;
};

}  // namespace dyno
