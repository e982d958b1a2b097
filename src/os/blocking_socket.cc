// SPDX-License-Identifier: Apache-2.0
#include "src/os/blocking_socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "engine/base/system_clock.h"

namespace dyno {
namespace {

std::string cannot_connect(int error) {
  return "cannot connect: " + std::generic_category().message(error);
}

SocketAddress socket_address(const void* bytes, socklen_t size) {
  SocketAddress address{.size = size};
  std::memcpy(&address.storage, bytes, size);
  return address;
}

}  // namespace

std::vector<SocketAddress> SocketAddress::resolve(const std::string& host, uint16_t port,
                                                  std::string* why) {
  const addrinfo wanted{.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (const int error =
          ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &wanted, &found)) {
    *why = std::string("cannot resolve the host: ") + ::gai_strerror(error);
    return {};
  }
  std::vector<SocketAddress> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    addresses.push_back(socket_address(each->ai_addr, each->ai_addrlen));
  }
  ::freeaddrinfo(found);
  return addresses;
}

SocketAddress SocketAddress::of_path(const std::string& path) {
  sockaddr_un address{.sun_family = AF_UNIX};
  path.copy(address.sun_path, sizeof(address.sun_path) - 1);
  return socket_address(&address, sizeof(address));
}

std::string SocketAddress::host() const {
  std::array<char, NI_MAXHOST> text{};
  ::getnameinfo(reinterpret_cast<const sockaddr*>(&storage), size, text.data(), text.size(),
                nullptr, 0, NI_NUMERICHOST);
  return text.data();
}

BlockingSocket::BlockingSocket(GoesOn goes_on, int64_t patience_ms)
    : goes_on_(std::move(goes_on)), patience_ms_(patience_ms), heard_us_(monotonic_us()) {}

BlockingSocket::~BlockingSocket() {
  close();
}

void BlockingSocket::close() {
  tls_.reset();
  if (fd_ >= 0) ::close(std::exchange(fd_, -1));
}

void BlockingSocket::set_deadline(int64_t in_ms) {
  constexpr int64_t kCenturyMs = int64_t{100} * 365 * 86'400'000;
  deadline_us_ = monotonic_us() + std::min(in_ms, kCenturyMs) * 1000;
}

bool BlockingSocket::connect(const std::string& host, uint16_t port) {
  std::string why;
  const std::vector<SocketAddress> addresses = SocketAddress::resolve(host, port, &why);
  return addresses.empty() ? fail(why, Failure::kUnreachable) : connect(addresses);
}

bool BlockingSocket::connect(std::span<const SocketAddress> addresses) {
  std::string refusal;
  for (const SocketAddress& address : addresses) {
    if (dial(address)) return true;
    if (failure_ == Failure::kRefused) refusal = error_;
  }
  // That says more than a further address of a family that this machine lacks.
  if (failure_ == Failure::kUnreachable && !refusal.empty()) {
    failure_ = Failure::kRefused;
    error_ = refusal;
  }
  return false;
}

bool BlockingSocket::dial(const SocketAddress& address) {
  close();
  failure_ = Failure::kNone;
  error_.clear();
  const auto* to = reinterpret_cast<const sockaddr*>(&address.storage);
  fd_ = ::socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  int error = fd_ < 0 || ::connect(fd_, to, address.size) != 0 ? errno : 0;
  const bool has_left = error == EINPROGRESS || error == ECONNREFUSED;
  if (error == EINPROGRESS) {
    pollfd waited{fd_, POLLOUT, 0};
    for (const int64_t since_us = monotonic_us(); ::poll(&waited, 1, 0) <= 0;) {
      if (!wait(/*has_unsent=*/true, since_us)) return false;
    }
    socklen_t size = sizeof(error);
    ::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size);
  }
  if (error != 0) {
    return fail(cannot_connect(error), has_left ? Failure::kRefused : Failure::kUnreachable);
  }
  const int on = 1;
  ::setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return true;
}

void BlockingSocket::adopt(int fd) {
  if (fd < 0) fail(cannot_connect(errno), Failure::kUnreachable);
  fd_ = fd;
}

bool BlockingSocket::write(std::string_view bytes) {
  for (int64_t since_us = monotonic_us(); !bytes.empty() && failure_ == Failure::kNone;) {
    const ssize_t sent = tls_ ? tls_->send(bytes.data(), bytes.size())
                              : ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent > 0) {
      bytes.remove_prefix(static_cast<size_t>(sent));
      since_us = monotonic_us();
    } else if (!may_repeat(sent) || !wait(/*has_unsent=*/true, since_us)) {
      return false;
    }
  }
  return failure_ == Failure::kNone;
}

bool BlockingSocket::read(ByteBuffer* buffer, size_t size, std::optional<int> wait_ms) {
  size = std::max(size, TlsStream::kRecordBytes);
  const int64_t since_us = wait_ms ? heard_us_ : monotonic_us();
  size_t total = 0;
  for (bool has_waited = false; failure_ == Failure::kNone && total < size;) {
    char* to = buffer->reserve(size);
    const ssize_t got = tls_ ? tls_->receive(to, size) : ::recv(fd_, to, size, 0);
    if (got > 0) {
      buffer->commit(static_cast<size_t>(got));
      total += static_cast<size_t>(got);
      heard_us_ = monotonic_us();
      // TLS gives one record at a time.
      if (!tls_) break;
    } else if (total != 0 || !may_repeat(got) || (std::exchange(has_waited, true) && wait_ms) ||
               !wait(/*has_unsent=*/false, since_us, wait_ms.value_or(kLookMs))) {
      break;
    }
  }
  return failure_ == Failure::kNone;
}

bool BlockingSocket::wait(bool has_unsent, int64_t since_us, int wait_ms) {
  if (goes_on_ && !goes_on_()) return fail(kInterrupted);
  const int64_t now_us = monotonic_us();
  if (patience_ms_ != 0 && (now_us - since_us) / 1000 > patience_ms_) {
    return fail("the server has been silent for " + std::to_string(patience_ms_ / 1000) + " s",
                Failure::kLate);
  }
  if (deadline_us_) {
    if (now_us >= *deadline_us_) return fail("no answer in time", Failure::kLate);
    wait_ms = static_cast<int>(std::min<int64_t>(wait_ms, (*deadline_us_ - now_us + 999) / 1000));
  }
  const bool wants_room = tls_ ? tls_->wants_room(has_unsent) : has_unsent;
  pollfd waited{fd_, static_cast<int16_t>(wants_room ? POLLOUT : POLLIN), 0};
  ::poll(&waited, 1, wait_ms);
  return true;
}

bool BlockingSocket::may_repeat(ssize_t result) {
  const int error = result == 0 ? 0 : errno;
  if (error == EAGAIN || error == EINTR) return true;
  if (tls_ && !tls_->error().empty()) return fail("TLS: " + tls_->error(), Failure::kBroken);
  if (error == 0) return fail("the connection has ended", Failure::kClosed);
  return fail("the connection has ended: " + std::generic_category().message(error),
              Failure::kBroken);
}

bool BlockingSocket::fail(std::string why, Failure failure) {
  if (failure_ != Failure::kNone) return false;
  failure_ = failure;
  error_ = std::move(why);
  return false;
}

}  // namespace dyno
