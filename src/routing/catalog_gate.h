// SPDX-License-Identifier: Apache-2.0
//
// Holds a request back for the ring's catalog: a change until its client has the turn, and any use
// of data while this node lacks its lease on the users. The request comes again afterwards, and is
// then checked against the latest users. Network thread only.
#pragma once

#include <string>
#include <vector>

#include "engine/base/system_clock.h"
#include "src/peers/host/catalog_access.h"
#include "src/routing/requests/client_replies.h"

namespace dyno {

struct Config;

class CatalogGate {
 public:
  CatalogGate(CatalogAccess& catalog, const CommandTable& commands, const Config& config,
              ClientReplies& replies, ClientHome& home);

  // False for nearly all requests, which take() need not see.
  [[nodiscard]] bool may_stop(const Client& client, const CommandSpec& spec) const {
    const int64_t lease_us = catalog_.lease_us();
    return may_change_[commands_.index_of(spec)] || !client.catalog_error.empty() ||
           (lease_us != INT64_MAX && monotonic_us() >= lease_us);
  }
  // kHere: the request may go on. A change then has Client::catalog_turn, if it `takes_turn`.
  [[nodiscard]] Take take(Client& client, const CommandSpec& spec, Args args, bool takes_turn);
  [[nodiscard]] bool is_change(const Client& client, const CommandSpec& spec, Args args) const;

 private:
  // Parks the client. Any thread may call the result, once.
  [[nodiscard]] CatalogAccess::TurnThen suspend(Client& client);

  CatalogAccess& catalog_;
  const CommandTable& commands_;
  const Config& config_;
  ClientReplies& replies_;
  ClientHome& home_;
  std::vector<bool> may_change_;  // By the index of the command's row.
};

}  // namespace dyno
