// SPDX-License-Identifier: Apache-2.0
//
// What a source says of itself before its data is asked for, compared with this node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "src/transfer/formats/server_link.h"
#include "src/transfer/formats/transfer_context.h"

namespace dyno {

class SourceSurvey {
 public:
  // What the source refuses to tell stays unknown. False if the link fails.
  [[nodiscard]] bool ask(ServerLink& source);

  // Whether it has no fewer keys than this node. On a ring, that is not known.
  [[nodiscard]] bool has_all_keys(const TransferContext& context, ServerLink& node) const;
  // Logs the users that this node lacks, and returns their number; -1 if that is not known.
  [[nodiscard]] int64_t tell_missing_users(const TransferContext& context, ServerLink& node) const;

 private:
  std::optional<int64_t> keys_;
  std::optional<std::vector<std::string>> users_;
};

}  // namespace dyno
