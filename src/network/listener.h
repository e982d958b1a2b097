// SPDX-License-Identifier: Apache-2.0
//
// Accepts clients on all configured addresses, and notices SIGTERM and SIGINT. Runs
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
  [[nodiscard]] std::optional<std::string> listen_as_sentinel(const std::string& addresses);
  // The same for the address to which other nodes connect. They wait until accept_peers().
  [[nodiscard]] std::optional<std::string> listen_to_peers(const std::string& address);
  void accept_peers(Accept accept_peer);
  // Accepts until the next signal or stop(), and is false then; or until `is_over` holds, if given.
  [[nodiscard]] bool run(const std::function<bool()>& is_over = {});
  // Any thread.
  void stop();
  // Any thread. The task is called by run().
  void post(std::function<void()> task);
  // The shutdown may take as long as running commands. As in Redis, another SIGINT then ends the
  // process at once.
  void yield_interrupt();
  // The addresses bound for clients, for the log at start; tls:// marks those with TLS.
  [[nodiscard]] const std::string& bound() const;

 private:
  struct Loop;
  std::unique_ptr<Loop> loop_;
};

}  // namespace dyno
