// SPDX-License-Identifier: Apache-2.0
#include "src/config/foreign/redis_listen.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "protocol/contains.h"
#include "protocol/number.h"
#include "ring/core/topology.h"
#include "src/config/listen_address.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

// Whether a socket can be bound to the address. Nothing listens there meanwhile.
bool machine_has(const std::string& host) {
  const addrinfo hints{.ai_flags = AI_PASSIVE, .ai_socktype = SOCK_STREAM};
  const std::string bound = ListenAddress{.host = host}.bound_host();
  addrinfo* found = nullptr;
  if (::getaddrinfo(bound.c_str(), "0", &hints, &found) != 0) return false;
  const int fd = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool is_bound = fd >= 0 && ::bind(fd, found->ai_addr, found->ai_addrlen) == 0;
  if (fd >= 0) ::close(fd);
  ::freeaddrinfo(found);
  return is_bound;
}

std::string host_of_bind(std::string_view word) {
  if (word.starts_with('-')) word.remove_prefix(1);
  return word == "::*" ? "::" : std::string(word);
}

// One colon is that of a port.
bool may_be_bound(const std::string& host) {
  const auto address = parse_listen_address(PeerAddress{host, 1}.text());
  return address && address->unix_path.empty() && std::ranges::count(host, ':') != 1;
}

std::vector<std::string> available_hosts(const std::vector<std::string>& words, Translation& out) {
  std::vector<std::string> hosts;
  for (const std::string& word : words) {
    std::string host = host_of_bind(word);
    if (word.starts_with('-') && !machine_has(host)) {
      out.notices.push_back("bind: this machine does not have the optional address " + host);
    } else if (!contains(hosts, host)) {
      hosts.push_back(std::move(host));
    }
  }
  return hosts;
}

// A list of addresses, in the parts that Redis sets one by one.
struct ListenParts {
  explicit ListenParts(const std::string& list) {
    for (const std::string& item : split_config_list(list)) {
      const ListenAddress address = parse_listen_address(item).value_or(ListenAddress{});
      (address.host.empty() ? sockets : tcp) += item + " ";
      if (address.host.empty()) continue;
      if (!port) port = address.port;
      if (!contains(hosts, address.host)) hosts.push_back(address.host);
    }
  }

  // As with Redis, the new port 0 means none; that of the list means a free one.
  void change_tcp(const std::vector<std::string>& to_hosts, std::optional<uint16_t> to_port) {
    tcp.clear();
    if (to_port) port = *to_port == 0 ? std::nullopt : to_port;
    if (!port) return;
    for (const std::string& host : to_hosts) tcp += PeerAddress{host, *port}.text() + " ";
  }

  std::string tcp;
  std::string sockets;
  std::vector<std::string> hosts;
  std::optional<uint16_t> port;
};

}  // namespace

bool RedisListen::takes(std::string_view name) {
  return name == "bind" || name == "port" || name == "tls-port" || name == "unixsocket";
}

void RedisListen::read(const RedisDirective& directive, Translation& out) {
  const auto refuse = [&](const std::string& expected, std::string_view got) {
    out.refuse(directive.place, directive.name,
               "expected " + expected + "; got " + shown_in_quotes(got));
  };
  const std::string& first = directive.words.front();
  given_.place = directive.place;
  if (directive.name == "bind") {
    given_.hosts.emplace();
    for (const std::string& words : directive.words) {
      for (std::string& word : split_config_list(words)) {
        if (!may_be_bound(host_of_bind(word))) {
          return refuse("addresses without a port, such as 127.0.0.1 -::1, or *", word);
        }
        given_.hosts->push_back(std::move(word));
      }
    }
  } else if (directive.name == "unixsocket") {
    if (first.find_first_of(" \t,") != first.npos) return refuse("no blank or comma", first);
    given_.socket = first;
  } else {
    const std::optional<uint64_t> port = parse_uint64(first);
    if (!port || *port > UINT16_MAX) return refuse("a port from 1 to 65535, or 0 for none", first);
    (directive.name == "port" ? given_.port : given_.tls_port) = static_cast<uint16_t>(*port);
  }
}

void RedisListen::apply(const Config::Client& client, const std::filesystem::path& dir,
                        Translation& out) {
  const Given given = std::exchange(given_, {});
  if (given.place.empty()) return;
  ListenParts plain(client.listen.get());
  ListenParts tls(client.tls_listen.get());
  if (given.hosts) {
    hosts_ = available_hosts(*given.hosts, out);
  } else if (!plain.hosts.empty() || hosts_.empty()) {
    hosts_ = plain.hosts.empty() ? std::vector<std::string>{"127.0.0.1"} : plain.hosts;
  }
  if (given.hosts || given.port) plain.change_tcp(hosts_, given.port);
  if (given.hosts || given.tls_port) {
    tls.change_tcp(given.hosts || tls.hosts.empty() ? hosts_ : tls.hosts, given.tls_port);
    if (!tls.tcp.empty() || !client.tls_listen.empty()) {
      out.set(given.place, "client.tls_listen", tls.tcp);
    }
  }
  if (given.socket) {
    std::error_code unknown_cwd;
    plain.sockets = given.socket->empty() ? "" : absolute(dir / *given.socket, unknown_cwd);
  }
  out.set(given.place, "client.listen", plain.tcp + plain.sockets);
}

}  // namespace dyno
