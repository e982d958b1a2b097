// SPDX-License-Identifier: Apache-2.0
//
// Offers a client's requests to the ring (src/routing/ring_gate.h). For those that it takes, does
// what the executor would have done here: tracking, monitors and statistics. For those that run
// here, puts the reply in its place among the pending ones.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "src/clients/client_home.h"
#include "src/network/loop/forwarded_commands.h"
#include "src/network/loop/led_command_times.h"
#include "src/network/loop/network_context.h"
#include "src/network/loop/request_batch.h"
#include "src/routing/ring_gate.h"

namespace dyno {

class RingHandoff {
 public:
  using Then = std::function<void(std::string error)>;
  struct Parts {
    const NetworkContext& context;
    RingGate& gate;
    ClientHome& home;
    // See RingGate::is_followed().
    std::function<bool(const Client&, std::string_view key)> is_followed;
    // See CatalogKeeper::await().
    std::function<void(std::shared_ptr<CatalogTurn>, Then)> await_catalog;
  };
  explicit RingHandoff(Parts parts)
      : parts_(std::move(parts)), forwarded_(parts_.context), led_times_(parts_.context) {}

  // The request is the first in its client's input, from which it is removed if it is kTaken.
  [[nodiscard]] Take take(const ParsedRequest& request, Args args);

  // The client's command has run here, and its reply is the last in the output. It is taken back
  // if it has to wait: for a majority, for the catalog, or for earlier replies.
  void place_reply(Client& client) {
    if (!client.due_compactions.empty()) [[unlikely]]
      parts_.gate.compact_for(client);
    const bool is_held = client.led.is_on && parts_.gate.hold_reply(client);
    if (client.untimed.spec != nullptr) led_times_.take(client, is_held);
    if (std::exchange(client.has_changed_catalog, false)) {
      await_catalog(client);
    } else if (!is_held && !client.pending.empty()) {
      client.pending.add_ready(client.out.view().substr(client.reply_begun));
      client.out.truncate(client.reply_begun);
    }
    client.catalog_turn.reset();
  }

 private:
  void await_catalog(Client& client);

  const Parts parts_;
  ForwardedCommands forwarded_;
  LedCommandTimes led_times_;
};

}  // namespace dyno
