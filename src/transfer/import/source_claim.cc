// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/source_claim.h"

#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/node_requests.h"

namespace dyno {
namespace {

constexpr char kClaimPrefix[] = "__dyno__:import:";

}  // namespace

ImportFailure SourceClaim::claim(std::string_view history) {
  if (context_.ring == nullptr) return {};
  const std::string channel = kClaimPrefix + std::string(history);
  unsubscribe();
  subscriber_ = std::make_unique<ServerLink>(goes_on_);
  subscriber_->adopt(context_.connect());
  if (!subscriber_->must({"SUBSCRIBE", channel})) return {subscriber_->error(), true};
  std::vector<std::string> counts;
  if (ImportFailure failure = ask("NUMSUB", channel, &counts); !failure.why.empty()) return failure;
  if (counts.empty() || integer_of_reply(counts.back()) <= 1) return {};
  subscriber_.reset();
  return {"another node of the ring follows this source, or a replica of it"};
}

ImportFailure SourceClaim::leave(bool* has_others) {
  unsubscribe();
  std::vector<std::string> channels;
  ImportFailure failure = ask("CHANNELS", kClaimPrefix + std::string("*"), &channels);
  *has_others = !channels.empty();
  return failure;
}

// RESET ends the claim before any is counted, which closing the link might not.
void SourceClaim::unsubscribe() {
  if (subscriber_ != nullptr) static_cast<void>(subscriber_->call({"RESET"}));
  subscriber_.reset();
}

ImportFailure SourceClaim::ask(std::string_view subcommand, std::string_view argument,
                               std::vector<std::string>* elements) const {
  ServerLink asker(goes_on_);
  asker.adopt(context_.connect());
  const auto reply =
      begin_transfer(asker) ? asker.must({"PUBSUB", subcommand, argument}) : std::nullopt;
  const auto parts = reply ? elements_of_reply(*reply) : std::nullopt;
  if (!parts) return {"the ring cannot be asked: " + asker.error(), true};
  elements->assign(parts->begin(), parts->end());
  return {};
}

}  // namespace dyno
