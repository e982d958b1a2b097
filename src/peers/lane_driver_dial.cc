// SPDX-License-Identifier: Apache-2.0
//
// The lane driver's part for dialing another node: from its name to a connected socket.
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/peers/lane_driver.h"
#include "src/peers/links/addressed_proof.h"
#include "src/peers/links/member_names.h"
#include "src/peers/ring_node.h"

namespace dyno {

void LaneDriver::dial(const Outbox::Dial& wanted) {
  const auto& [node, peer] = wanted;
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (::getaddrinfo(peer.host.c_str(), std::to_string(peer.port).c_str(), &hints, &found) == 0) {
    connect(node, found->ai_addr, found->ai_addrlen);
    ::freeaddrinfo(found);
    return;
  }
  node_.resolver().resolve(
      peer.host, peer.port,
      [this, node = node](std::string error, std::vector<sockaddr_storage> addresses) {
        loop_.post([this, node, error = std::move(error), addresses = std::move(addresses)] {
          if (addresses.empty()) {
            return dial_failed(node, error, number_ == 0 ? LogLevel::kWarning : LogLevel::kVerbose);
          }
          // A different address each time, since some may not answer.
          const sockaddr_storage& each = addresses[dials_[node]++ % addresses.size()];
          connect(node, reinterpret_cast<const sockaddr*>(&each), sizeof each);
        });
      });
}

void LaneDriver::connect(NodeIndex node, const sockaddr* address, socklen_t size) {
  if (address->sa_family == AF_INET) size = sizeof(sockaddr_in);
  if (address->sa_family == AF_INET6) size = sizeof(sockaddr_in6);
  int fd = ::socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return dial_failed(node, std::strerror(errno));
  int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (::connect(fd, address, size) != 0 && errno != EINPROGRESS) {
    std::string why = std::strerror(errno);
    ::close(fd);
    return dial_failed(node, why);
  }
  auto link = std::make_unique<PeerLink>(loop_, PeerSocket{fd, nullptr}, PeerLink::Role::kOwn);
  link->node = node;
  link->connecting = true;
  link->since_us = monotonic_us();
  PeerLink& added = *link;
  own_links_[node] = std::move(link);
  if (!added.flush()) lost(added);  // Makes the loop watch for the end of the attempt.
}

void LaneDriver::dial_failed(NodeIndex node, const std::string& why, LogLevel level) {
  note_trouble(node, why, level);
  lane_->dial_failed(ring_now(), node);
}

void LaneDriver::connected(PeerLink& link) {
  int error = link.finish_connecting();
  NodeIndex node = link.node;
  if (error == 0) {
    const Topology::Node& peer = lane_->topology().node(node);
    const LinkEncryption& encryption = node_.encryption();
    const bool is_wanted = wants_encryption_.erase(node) != 0 && encryption.context() != nullptr;
    if (is_wanted || encryption.is_demanded(peer.dc, peer.rack)) {
      link.encrypt(*encryption.context(), TlsStream::Side::kDials,
                   encryption.vet_of(lane_->topology(), node));
    }
    link.proof = std::make_shared<AddressedProof>(
        LinkProof::Side::kDials, member_names(node_.identity().cluster, lane_->topology(), node));
    authentication_.dialed(link);
    return lane_->dialed(ring_now(), node);
  }
  drop(link);
  dial_failed(node, std::strerror(error));
}

}  // namespace dyno
