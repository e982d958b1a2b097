// SPDX-License-Identifier: Apache-2.0
//
// Accepts clients on all configured addresses, and shuts down cleanly on SIGTERM and SIGINT. Runs
// in the main thread. If accepting fails (no descriptors left), it pauses and retries.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace dyno {

class Certificates;
class Log;
struct AcceptedSocket;
struct Config;

class Listener {
 public:
  // Takes a socket that has connected.
  using Accept = std::function<void(AcceptedSocket)>;

  Listener(Config& config, const Log& log, Certificates& certificates, Accept accept_client);
  ~Listener();

  // Binds all addresses; an error says which one failed, and why. Stores the port of the first TCP
  // address in the configuration.
  [[nodiscard]] std::optional<std::string> listen(const std::string& addresses);
  // The same for clients that use TLS; there may be no address.
  [[nodiscard]] std::optional<std::string> listen_tls(const std::string& addresses);
  // The same for the address to which other nodes connect.
  [[nodiscard]] std::optional<std::string> listen_to_peers(const std::string& address,
                                                           Accept accept_peer);
  // Before run(): waits until `is_over` holds, and accepts nobody. False if a signal comes first.
  [[nodiscard]] bool await(const std::function<bool()>& is_over);
  // Serves until stop() or a signal. Afterwards SIGINT ends the process at once.
  void run();
  // Any thread.
  void stop();
  // The addresses bound for clients, for the log at start; tls:// marks those with TLS.
  [[nodiscard]] const std::string& bound() const;

 private:
  struct Loop;
  std::unique_ptr<Loop> loop_;
};

}  // namespace dyno
