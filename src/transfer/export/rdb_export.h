// SPDX-License-Identifier: Apache-2.0
//
// Writes the data of a node, or of its whole ring, as an RDB file of one instant (node_feed.h).
#pragma once

#include <cstdint>
#include <string>

#include "src/transfer/formats/plain_file.h"
#include "src/transfer/formats/server_link.h"
#include "src/transfer/formats/transfer_context.h"

namespace dyno {

struct RdbExportResult {
  std::string error;  // Empty: the file is complete.
  int64_t keys = 0;
};

// REQUIRES: the file is empty.
[[nodiscard]] RdbExportResult export_rdb(const TransferContext& context, FileSink& file,
                                         bool only_functions, const ServerLink::GoesOn& goes_on);

}  // namespace dyno
