// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/source_claim.h"

#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/node_requests.h"

namespace dyno {

ImportFailure SourceClaim::claim(std::string_view history) {
  if (context_.ring == nullptr) return {};
  const std::string channel = "__dyno__:import:" + std::string(history);
  // RESET ends the earlier claim before this one is counted, which closing the link might not.
  if (subscriber_ != nullptr) static_cast<void>(subscriber_->call({"RESET"}));
  subscriber_ = std::make_unique<ServerLink>(goes_on_);
  subscriber_->adopt(context_.connect());
  if (!subscriber_->must({"SUBSCRIBE", channel})) return {subscriber_->error(), true};
  ServerLink asker(goes_on_);
  asker.adopt(context_.connect());
  const auto reply =
      begin_transfer(asker) ? asker.must({"PUBSUB", "NUMSUB", channel}) : std::nullopt;
  const auto parts = reply ? elements_of_reply(*reply) : std::nullopt;
  if (!parts || parts->empty()) return {"the ring cannot be asked: " + asker.error(), true};
  if (integer_of_reply(parts->back()) <= 1) return {};
  subscriber_.reset();
  return {"another node of the ring follows this source, or a replica of it"};
}

}  // namespace dyno
