// SPDX-License-Identifier: Apache-2.0
//
// How a node that is no member yet asks a ring to admit it: on a blocking connection of its own,
// before the rest of the process exists.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "protocol/change_messages.h"
#include "ring/core/node_index.h"
#include "src/config/config.h"
#include "src/os/tls_stream.h"
#include "src/stats/log.h"

namespace dyno {

struct JoinOutcome {
  JoinAnswer answer;    // Never kAskAgain.
  std::string contact;  // Who has given it.
  // The URIs in its certificate, if the link was encrypted.
  std::optional<std::vector<std::string>> certified = {};
};

// Asks all addresses of all contacts in turn, until an answer is final, and logs why none is yet.
// `tls` is null if the node has no certificate.
[[nodiscard]] JoinOutcome ask_to_join(Join join, std::span<const PeerAddress> contacts,
                                      const Config::Peer& config, const TlsContext* tls,
                                      const Log& log);

}  // namespace dyno
