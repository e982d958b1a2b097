// SPDX-License-Identifier: Apache-2.0
//
// The admin port: HTTP/1.1 on a thread of its own, so that requests for metrics take no time from
// clients. Each connection serves one request and is then closed.
//
// Bounds: kConnectionsMax connections, beyond which new ones wait to be accepted; kRequestBytesMax
// per request; kDeadlineMs from accepting a connection to the last byte of its answer. A connection
// that exceeds one of the last two is closed.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "src/server/server.h"

namespace dyno {

class AdminServer final : public ServerCompanion {
 public:
  static constexpr size_t kConnectionsMax = 64;
  static constexpr size_t kRequestBytesMax = 8192;
  static constexpr int64_t kDeadlineMs = 5000;

  explicit AdminServer(Server& server) : server_(server) {}
  ~AdminServer() { close(); }
  AdminServer(const AdminServer&) = delete;
  AdminServer& operator=(const AdminServer&) = delete;

  // Binds admin.listen, if it is set, and starts to serve.
  [[nodiscard]] std::optional<std::string> open() override;
  // Until this is called, it only tells that the process runs.
  void end_loading() override { is_loading_.store(false); }
  void close() override;

 private:
  struct Connection {
    int fd = -1;
    int64_t until_ms = 0;
    std::string in;
    std::string out;
    bool answered = false;
  };

  // `address` is a host name or IP address with a port.
  [[nodiscard]] std::optional<std::string> start(const std::string& address);
  void run();
  void accept_one();
  // False when the connection is to be closed.
  [[nodiscard]] bool read_some(Connection& connection);
  [[nodiscard]] bool write_some(Connection& connection);
  void answer(Connection& connection);

  Server& server_;
  int listen_fd_ = -1;
  int wake_fd_ = -1;
  int port_ = 0;
  std::vector<Connection> connections_;
  std::atomic<bool> is_loading_{true};
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace dyno
