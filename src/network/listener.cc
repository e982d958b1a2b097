// SPDX-License-Identifier: Apache-2.0
#include "src/network/listener.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <boost/asio.hpp>
#include <csignal>
#include <cstring>
#include <sstream>
#include <utility>
#include <vector>

#include "src/clients/client.h"
#include "src/config/certificates.h"
#include "src/config/config.h"
#include "src/config/listen_address.h"
#include "src/stats/log.h"

namespace dyno {

namespace asio = boost::asio;

namespace {

// After a failed accept: long enough to cost nothing, short enough not to be noticed.
constexpr auto kAcceptPause = std::chrono::milliseconds(50);
constexpr auto kRenewalPeriod = std::chrono::seconds(10);

// A socket for both families reports IPv4 addresses as mapped into IPv6.
asio::ip::tcp::endpoint unmapped(const asio::ip::tcp::endpoint& endpoint) {
  const asio::ip::address address = endpoint.address();
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return endpoint;
  return {asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()), endpoint.port()};
}

std::string text_of(const asio::ip::tcp::endpoint& endpoint) {
  std::ostringstream text;
  text << endpoint;
  return text.str();
}

}  // namespace

// Who connects to an address.
enum class Callers : uint8_t { kClients, kTlsClients, kSentinelClients, kPeers };

// What the acceptors of all addresses use.
struct Reception {
  Config& config;
  const Log& log;
  Certificates& certificates;
  Listener::Accept accept_client;
  Listener::Accept accept_peer;
};

// Accepts on one address of protocol `Protocol`, for ever.
template <class Protocol>
class Acceptor {
 public:
  using Endpoint = typename Protocol::endpoint;

  Acceptor(asio::io_context& io, const Reception& reception, typename Protocol::acceptor acceptor,
           Callers callers)
      : reception_(reception), acceptor_(std::move(acceptor)), timer_(io), callers_(callers) {
    if (callers != Callers::kPeers) accept();
  }

  void accept() {
    acceptor_.async_accept(
        [this](const boost::system::error_code& error, typename Protocol::socket socket) {
          if (error == asio::error::operation_aborted) return;
          if (!error) {
            hand_over(std::move(socket));
            return accept();
          }
          reception_.log.write(LogLevel::kWarning, "accepting a client failed",
                               {{"error", error.message()}});
          timer_.expires_after(kAcceptPause);
          timer_.async_wait([this](const boost::system::error_code& stopped) {
            if (!stopped) accept();
          });
        });
  }

 private:
  void hand_over(typename Protocol::socket socket) {
    boost::system::error_code error;
    AcceptedSocket accepted;
    constexpr bool kIsUnix = std::is_same_v<Protocol, asio::local::stream_protocol>;
    if constexpr (kIsUnix) {
      accepted.unix_socket = true;
      accepted.local_address = acceptor_.local_endpoint(error).path();
      accepted.address = accepted.local_address + ":0";
    } else {
      const asio::ip::tcp::endpoint peer = unmapped(socket.remote_endpoint(error));
      if (error) return;  // Gone already.
      accepted.address = text_of(peer);
      accepted.local_address = text_of(unmapped(socket.local_endpoint(error)));
      accepted.from_loopback = peer.address().is_loopback();
      socket.set_option(asio::ip::tcp::no_delay(true), error);
      auto keepalive_s = static_cast<int>(reception_.config.client.tcp_keepalive_s.load());
      if (keepalive_s > 0) {
        int probe_s = std::max(keepalive_s / 3, 1);
        int probes = 3;
        socket.set_option(asio::socket_base::keep_alive(true), error);
        int fd = socket.native_handle();
        ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &keepalive_s, sizeof(keepalive_s));
        ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe_s, sizeof(probe_s));
        ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
      }
    }
    socket.native_non_blocking(true, error);
    accepted.fd = socket.release(error);
    if (error) return;
    if (callers_ == Callers::kPeers) {
      return reception_.accept_peer(std::move(accepted));
    }
    accepted.is_at_sentinel_port = callers_ == Callers::kSentinelClients;
    if (callers_ == Callers::kTlsClients ||
        (accepted.is_at_sentinel_port && reception_.config.sentinel.tls)) {
      accepted.tls = std::make_unique<TlsStream>(*reception_.certificates.for_clients(),
                                                 accepted.fd, TlsStream::Side::kAccepts);
    }
    reception_.accept_client(std::move(accepted));
  }

  const Reception& reception_;
  typename Protocol::acceptor acceptor_;
  asio::steady_timer timer_;
  const Callers callers_;
};

struct Listener::Loop {
  explicit Loop(Reception given)
      : reception(std::move(given)), signals(io, SIGINT, SIGTERM), next_renewal(io) {}

  void await_signal() {
    signals.async_wait([this](const boost::system::error_code& error, int signal) {
      if (error) return;
      reception.log.write(LogLevel::kNotice, "signal received, shutting down",
                          {{"signal", signal == SIGTERM ? "SIGTERM" : "SIGINT"}});
      ++stops;
      await_signal();
    });
  }

  // Certificates are renewed by overwriting the same files.
  void renew_certificates() {
    if (auto error = reception.certificates.renew()) {
      reception.log.write(LogLevel::kWarning, "renewed certificates cannot be used: " + *error);
    }
    next_renewal.expires_after(kRenewalPeriod);
    next_renewal.async_wait([this](const boost::system::error_code& error) {
      if (!error) renew_certificates();
    });
  }

  // Unless it `shares_port` with another address, [::] takes the connections of IPv4, too.
  std::optional<std::string> listen_tcp(const ListenAddress& address, Callers callers,
                                        bool shares_port = false);
  std::optional<std::string> listen_all(const std::string& text, Callers callers);
  std::optional<std::string> listen_unix(const ListenAddress& address);

  Reception reception;
  asio::io_context io{1};
  asio::signal_set signals;
  std::atomic<int> stops{0};  // That run() has yet to report.
  bool has_run = false;
  asio::steady_timer next_renewal;
  std::vector<std::unique_ptr<Acceptor<asio::ip::tcp>>> tcp;
  std::vector<std::unique_ptr<Acceptor<asio::local::stream_protocol>>> local;
  Acceptor<asio::ip::tcp>* of_peers = nullptr;
  std::vector<std::string> socket_files;
  std::string bound;
};

std::optional<std::string> Listener::Loop::listen_tcp(const ListenAddress& address, Callers callers,
                                                      bool shares_port) {
  boost::system::error_code error;
  asio::ip::tcp::resolver resolver(io);
  const std::string host = address.bound_host();
  auto found =
      resolver.resolve(host, std::to_string(address.port), asio::ip::tcp::resolver::passive, error);
  if (error) return "cannot resolve " + address.host + ": " + error.message();
  asio::ip::tcp::endpoint endpoint = *found.begin();
  asio::ip::tcp::acceptor acceptor(io);
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.set_option(asio::socket_base::reuse_address(true), error);
  if (!error && endpoint.address().is_v6() && shares_port)
    acceptor.set_option(asio::ip::v6_only(true), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(static_cast<int>(reception.config.client.tcp_backlog.load()), error);
  if (error) return "cannot listen on " + text_of(endpoint) + ": " + error.message();
  endpoint = acceptor.local_endpoint(error);
  tcp.push_back(
      std::make_unique<Acceptor<asio::ip::tcp>>(io, reception, std::move(acceptor), callers));
  if (callers == Callers::kPeers) {
    of_peers = tcp.back().get();
    return std::nullopt;
  }
  const bool has_tls = callers == Callers::kTlsClients;
  const bool is_sentinel = callers == Callers::kSentinelClients;
  Config& config = reception.config;
  std::atomic<int64_t>& port = is_sentinel ? config.sentinel.port
                               : has_tls   ? config.client.tls_port
                                           : config.client.port;
  if (port.load() == 0) port.store(endpoint.port());
  const std::string scheme = is_sentinel ? "sentinel://" : has_tls ? "tls://" : "";
  bound += (bound.empty() ? "" : " ") + scheme + text_of(endpoint);
  return std::nullopt;
}

std::optional<std::string> Listener::Loop::listen_unix(const ListenAddress& address) {
  boost::system::error_code error;
  asio::local::stream_protocol::endpoint endpoint(address.unix_path);
  asio::local::stream_protocol::acceptor acceptor(io);
  struct stat existing;
  if (::stat(address.unix_path.c_str(), &existing) == 0 && S_ISSOCK(existing.st_mode)) {
    // Left behind by a process that was killed, unless something answers on it.
    asio::local::stream_protocol::socket probe(io);
    probe.connect(endpoint, error);
    if (!error) return "cannot listen on " + address.unix_path + ": another process listens there";
    ::unlink(address.unix_path.c_str());
    error.clear();
  }
  acceptor.open(endpoint.protocol(), error);
  if (!error) acceptor.bind(endpoint, error);
  // Nobody can connect before listen(), whatever the umask has allowed.
  const auto mode = static_cast<mode_t>(reception.config.client.unixsocketperm.load());
  if (!error && mode != 0 && ::chmod(address.unix_path.c_str(), mode) != 0) {
    reception.log.write(LogLevel::kWarning, "client.unixsocketperm cannot be applied",
                        {{"path", address.unix_path}, {"error", std::strerror(errno)}});
  }
  if (!error) acceptor.listen(static_cast<int>(reception.config.client.tcp_backlog.load()), error);
  if (error) return "cannot listen on " + address.unix_path + ": " + error.message();
  socket_files.push_back(address.unix_path);
  bound += (bound.empty() ? "" : " ") + address.unix_path;
  local.push_back(std::make_unique<Acceptor<asio::local::stream_protocol>>(
      io, reception, std::move(acceptor), Callers::kClients));
  return std::nullopt;
}

std::optional<std::string> Listener::Loop::listen_all(const std::string& text, Callers callers) {
  std::vector<ListenAddress> addresses;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    auto address = parse_listen_address(word);
    if (!address || (!address->unix_path.empty() && callers != Callers::kClients)) {
      return "not an address to listen on: " + word;
    }
    addresses.push_back(std::move(*address));
  }
  for (const ListenAddress& each : addresses) {
    const bool shares_port =
        each.port != 0 && std::ranges::count(addresses, each.port, &ListenAddress::port) > 1;
    auto error =
        each.unix_path.empty() ? listen_tcp(each, callers, shares_port) : listen_unix(each);
    if (error) return error;
  }
  return std::nullopt;
}

Listener::Listener(Config& config, const Log& log, Certificates& certificates, Accept accept_client)
    : loop_(
          std::make_unique<Loop>(Reception{config, log, certificates, std::move(accept_client)})) {}

Listener::~Listener() {
  for (const std::string& path : loop_->socket_files) ::unlink(path.c_str());
}

std::optional<std::string> Listener::listen(const std::string& addresses) {
  auto error = loop_->listen_all(addresses, Callers::kClients);
  return error ? "client.listen: " + *error : error;
}

std::optional<std::string> Listener::listen_tls(const std::string& addresses) {
  auto error = loop_->listen_all(addresses, Callers::kTlsClients);
  return error ? "client.tls_listen: " + *error : error;
}

std::optional<std::string> Listener::listen_as_sentinel(const std::string& addresses) {
  const Config& config = loop_->reception.config;
  if (config.sentinel.tls && config.client.tls_listen.empty()) {
    return "sentinel.tls: expected client.tls_listen too, whose certificates it uses";
  }
  auto error = loop_->listen_all(addresses, Callers::kSentinelClients);
  return error ? "sentinel.listen: " + *error : error;
}

std::optional<std::string> Listener::listen_to_peers(const std::string& text) {
  auto address = parse_listen_address(text);
  if (!address || !address->unix_path.empty()) return "not an address to listen on: " + text;
  const bool is_safe = loop_->reception.config.peer.encrypt.load() == PeerEncrypt::kAll;
  if (!is_safe && !is_loopback_host(address->host)) {
    loop_->reception.log.write(
        LogLevel::kWarning,
        "links between nodes are not all encrypted: set "
        "peer.encrypt = all, or keep the peer port inside a network that you "
        "trust",
        {{"listen", text}});
  }
  auto error = loop_->listen_tcp(*address, Callers::kPeers);
  return error ? "peer.listen: " + *error : error;
}

void Listener::accept_peers(Accept accept_peer) {
  loop_->reception.accept_peer = std::move(accept_peer);
  loop_->of_peers->accept();
}

bool Listener::run(const std::function<bool()>& is_over) {
  constexpr auto kLookEvery = std::chrono::milliseconds(5);
  if (!std::exchange(loop_->has_run, true)) {
    loop_->await_signal();
    loop_->renew_certificates();
  }
  while (loop_->stops.load() == 0) {
    if (is_over && is_over()) return true;
    is_over ? loop_->io.run_one_for(kLookEvery) : loop_->io.run_one();
  }
  --loop_->stops;
  return false;
}

void Listener::stop() {
  ++loop_->stops;
  asio::post(loop_->io, [] {});
}

void Listener::post(std::function<void()> task) {
  asio::post(loop_->io, std::move(task));
}

void Listener::yield_interrupt() {
  boost::system::error_code error;
  loop_->signals.remove(SIGINT, error);
}

const std::string& Listener::bound() const {
  return loop_->bound;
}

}  // namespace dyno
