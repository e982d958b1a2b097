// SPDX-License-Identifier: Apache-2.0
//
// Counts and logs how clients arrive and why they are turned away. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "src/clients/client.h"
#include "src/stats/log.h"

namespace dyno {

struct ClientCounts {
  std::atomic<int64_t> connections_received{0};
  std::atomic<int64_t> connections_rejected{0};
  std::atomic<int64_t> clients_over_output_limit{0};
  std::atomic<int64_t> clients_over_query_limit{0};
  std::atomic<int64_t> clients_over_memory_limit{0};
  std::atomic<int64_t> protocol_errors{0};
  std::atomic<int64_t> auth_failures{0};
};

class ClientLog {
 public:
  explicit ClientLog(const Log& log) : log_(log) {}

  [[nodiscard]] ClientCounts& counts() { return counts_; }
  void reset_counts();

  // Keeps strangers from filling the log: false when this second has had enough warnings about
  // them.
  [[nodiscard]] bool may_warn_of_stranger();
  void log_protocol_error(const Client& client, std::string_view error);
  void log_http(const Client& client);
  // Counts and logs a TLS failure of a connection that is about to be closed.
  void note_end_of_tls(const Client& client);
  void log_limit(const Client& client, std::string_view what, int64_t bytes_max);

 private:
  const Log& log_;
  ClientCounts counts_;
  std::atomic<int64_t> warned_second_{0};
  std::atomic<int64_t> warnings_{0};  // Of strangers, in that second.
};

}  // namespace dyno
