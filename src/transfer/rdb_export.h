// SPDX-License-Identifier: Apache-2.0
//
// Writes the data of a node, or of its whole ring, as an RDB file (rdb_reader.h). It is a client
// that scans one rack, so each key has its value of some moment between beginning and end. Only a
// window of values is in memory.
#pragma once

#include <cstdint>
#include <string>

#include "src/config/config.h"
#include "src/transfer/omissions.h"
#include "src/transfer/plain_file.h"
#include "src/transfer/server_link.h"

namespace dyno {

struct RdbExportOptions {
  RdbFormat format = RdbFormat::kAuto;
  bool only_functions = false;
};

struct RdbExportResult {
  std::string error;  // Empty: the file is complete.
  int64_t keys = 0;
};

// REQUIRES: the file is empty.
[[nodiscard]] RdbExportResult export_rdb(ServerLink& node, FileSink& file,
                                         const RdbExportOptions& options, const Warn& warn);

}  // namespace dyno
