// SPDX-License-Identifier: Apache-2.0
#include "src/clients/client_log.h"

#include <string>

#include "engine/base/system_clock.h"

namespace dyno {

void ClientLog::reset_counts() {
  for (auto* counter :
       {&counts_.connections_received, &counts_.connections_rejected,
        &counts_.clients_over_output_limit, &counts_.clients_over_query_limit,
        &counts_.clients_over_memory_limit, &counts_.protocol_errors, &counts_.auth_failures}) {
    counter->store(0);
  }
}

void ClientLog::log_protocol_error(const Client& client, std::string_view error) {
  counts_.protocol_errors.fetch_add(1, std::memory_order_relaxed);
  log_.write(LogLevel::kVerbose, "closing a client that breaks the protocol",
             {{"client", client.facts.address}, {"error", std::string(error)}});
}

// Threads that enter a new second together may allow a few warnings too many.
bool ClientLog::may_warn_of_stranger() {
  constexpr int64_t kWarningsMax = 10;
  const int64_t second = unix_time_ms() / 1000;
  if (warned_second_.exchange(second) != second) warnings_.store(0);
  return warnings_.fetch_add(1) < kWarningsMax;
}

void ClientLog::log_http(const Client& client) {
  counts_.protocol_errors.fetch_add(1, std::memory_order_relaxed);
  if (!may_warn_of_stranger()) return;
  log_.write(LogLevel::kWarning, "possible security attack: a client speaks HTTP to this port",
             {{"client", client.facts.address}});
}

void ClientLog::note_end_of_tls(const Client& client) {
  if (!client.tls->error().empty()) {
    log_protocol_error(client, "TLS: " + client.tls->error());
  } else if (client.is_late(unix_time_ms())) {
    log_protocol_error(client, "no handshake of TLS in time");
  }
}

void ClientLog::log_limit(const Client& client, std::string_view what, int64_t bytes_max) {
  auto& counter =
      what == "query buffer" ? counts_.clients_over_query_limit : counts_.clients_over_output_limit;
  counter.fetch_add(1, std::memory_order_relaxed);
  log_.write(LogLevel::kWarning, "closing a client over its limit",
             {{"client", client.facts.address},
              {"limit", std::string(what)},
              {"bytes_max", std::to_string(bytes_max)},
              {"change", what == "query buffer" ? "client.query_buffer_limit"
                                                : "client.output_buffer_limit"}});
}

}  // namespace dyno
