// SPDX-License-Identifier: Apache-2.0
//
// Keeps two nodes of a ring from following the same data, whose increments and pushes would then
// be applied twice. A claim is a subscription to a channel that is named after the source's
// replication ID: the whole ring can count those, and they end with their node. Used by one thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/transfer/formats/transfer_context.h"
#include "src/transfer/import/write_pipeline.h"

namespace dyno {

class SourceClaim {
 public:
  SourceClaim(const TransferContext& context, ServerLink::GoesOn goes_on)
      : context_(context), goes_on_(std::move(goes_on)) {}

  // In place of the earlier one. Of two nodes that claim at once, both may fail.
  [[nodiscard]] ImportFailure claim(std::string_view history);
  // Ends the claim. `has_others`: whether other nodes still follow some source.
  [[nodiscard]] ImportFailure leave(bool* has_others);

 private:
  void unsubscribe();
  // The elements of the ring's reply to PUBSUB.
  [[nodiscard]] ImportFailure ask(std::string_view subcommand, std::string_view argument,
                                  std::vector<std::string>* elements) const;

  const TransferContext& context_;
  const ServerLink::GoesOn goes_on_;
  std::unique_ptr<ServerLink> subscriber_;
};

}  // namespace dyno
