// SPDX-License-Identifier: Apache-2.0
//
// Tells the statistics the time of commands that this node has run as their leader. As for those
// that it forwards, that is the time until the reply is ready, which includes the wait for the
// commit (src/routing/requests/held_replies.h). Network thread only.
#pragma once

#include <string_view>

#include "src/clients/client.h"
#include "src/network/loop/network_context.h"

namespace dyno {

class LedCommandTimes final : public ReplyObserver {
 public:
  explicit LedCommandTimes(const NetworkContext& context) : context_(context) {}

  // Takes Client::untimed. `is_held`: the reply is for the last of the client's pending places.
  void take(Client& client, bool is_held);

  void on_reply(const SentCommand& sent, std::string_view replies) override;

 private:
  [[nodiscard]] bool keeps_histograms() const;

  const NetworkContext& context_;
};

}  // namespace dyno
