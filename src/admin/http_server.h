// SPDX-License-Identifier: Apache-2.0
//
// HTTP/1.1 on one address and a thread of its own, so that requests for metrics take no time from
// clients. Each connection serves one request and is then closed.
//
// Bounds: kConnectionsMax connections, beyond which new ones wait to be accepted; kRequestBytesMax
// per request; kDeadlineMs from accepting a connection to the last byte of its answer. A connection
// that exceeds one of the last two is closed.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace dyno {

struct HttpRequest {
  std::string_view method;
  std::string_view path;     // Without the query.
  std::string_view headers;  // Their lines, each behind CR LF.
  std::string_view caller;   // Address and port.

  // The value of the first header of this name, in whatever case.
  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const;
};

struct HttpResponse {
  int status = 200;
  std::string_view type = "text/plain; charset=utf-8";
  std::string body;  // Not sent in answer to HEAD.
  std::vector<std::pair<std::string_view, std::string_view>> headers;  // Further ones.
};

class HttpServer {
 public:
  static constexpr size_t kConnectionsMax = 64;
  static constexpr size_t kRequestBytesMax = 8192;
  static constexpr int64_t kDeadlineMs = 5000;

  using Handler = std::function<HttpResponse(const HttpRequest&)>;

  // `name` is that of the thread, which calls `handler`.
  HttpServer(const char* name, Handler handler) : name_(name), handler_(std::move(handler)) {}
  ~HttpServer() { close(); }
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // Binds `address`, a host name or IP address with a port, and starts to serve. Returns an error
  // if it cannot.
  [[nodiscard]] std::optional<std::string> start(const std::string& address);
  void close();
  // The port that is bound.
  [[nodiscard]] int port() const { return port_; }

 private:
  struct Connection {
    int fd = -1;
    int64_t until_ms = 0;
    std::string caller;
    std::string in;
    std::string out;
    bool answered = false;
  };

  void run();
  void accept_one();
  // False when the connection is to be closed.
  [[nodiscard]] bool read_some(Connection& connection);
  [[nodiscard]] bool write_some(Connection& connection);
  void answer(Connection& connection);

  const char* const name_;
  const Handler handler_;
  int listen_fd_ = -1;
  int wake_fd_ = -1;
  int port_ = 0;
  std::vector<Connection> connections_;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace dyno
