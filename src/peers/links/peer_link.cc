// SPDX-License-Identifier: Apache-2.0
#include "src/peers/links/peer_link.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string_view>
#include <utility>

namespace dyno {
namespace {

constexpr size_t kPeerReadBytes = size_t{64} << 10;
// Empty buffers keep at most this much memory. They grow during repair, or when a peer does not
// read.
constexpr size_t kKeptBytes = size_t{1} << 20;
// How much one wake-up reads from a link before others have their turn.
constexpr size_t kTurnBytes = size_t{1} << 20;
// When a held link has this much input, the rest is left in the system's buffers.
constexpr size_t kHeldBytesMax = size_t{4} << 20;
// A connection is over, and dialed again, when the other system has acknowledged nothing for this
// long. Otherwise TCP would retry ever more rarely, and recover minutes after the network does.
constexpr unsigned kUnacknowledgedMs = 10'000;
// After this much silence, asks whether the other end is still there.
constexpr int kKeepAliveS = 5;

void limit_silence(int fd) {
  int on = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &kKeepAliveS, sizeof kKeepAliveS);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &kKeepAliveS, sizeof kKeepAliveS);
  ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &kUnacknowledgedMs, sizeof kUnacknowledgedMs);
}

}  // namespace

PeerLink::PeerLink(EventLoop& loop, PeerSocket socket, Role given_role)
    : LoopMember{false},
      role(given_role),
      proof(std::move(socket.proof)),
      loop_(loop),
      fd_(socket.fd),
      tls_(std::move(socket.tls)),
      events_(EPOLLIN) {
  limit_silence(fd_);
  // If this fails, the link ends at its first write, or for want of a greeting.
  in_loop_ = loop_.add(fd_, events_, this);
}

PeerLink::~PeerLink() {
  leave_loop();
  tls_.reset();
  if (fd_ >= 0) ::close(fd_);
}

void PeerLink::leave_loop() {
  if (std::exchange(in_loop_, false)) loop_.remove(fd_);
}

std::string PeerLink::other_host() const {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;
  auto* other = reinterpret_cast<sockaddr*>(&storage);
  std::array<char, NI_MAXHOST> digits{};
  bool is_known =
      ::getpeername(fd_, other, &size) == 0 &&
      ::getnameinfo(other, size, digits.data(), digits.size(), nullptr, 0, NI_NUMERICHOST) == 0;
  if (!is_known) return "";
  // A socket for both families shows IPv4 addresses like this.
  constexpr std::string_view kMapped = "::ffff:";
  std::string host = digits.data();
  bool is_ipv4 = host.starts_with(kMapped) && host.find('.') != std::string::npos;
  return is_ipv4 ? host.substr(kMapped.size()) : host;
}

void PeerLink::encrypt(const TlsContext& context, TlsStream::Side side, TlsStream::Vet vet) {
  tls_ = std::make_shared<TlsStream>(context, fd_, side, in.view());
  tls_->vet_with(std::move(vet));
  in.clear();
}

PeerSocket PeerLink::release() {
  leave_loop();
  return {std::exchange(fd_, -1), std::move(tls_), std::move(proof)};
}

void PeerLink::watch() {
  const std::lock_guard lock(mutex_);
  const bool has_unsent = unsent() != 0;
  const bool wants_room =
      connecting || (tls_ == nullptr ? has_unsent : tls_->wants_room(has_unsent));
  uint32_t events = wants_room ? EPOLLIN | EPOLLOUT : EPOLLIN;
  if (held_ && in.size() >= kHeldBytesMax) events &= ~static_cast<uint32_t>(EPOLLIN);
  if (!in_loop_ || events_ == events) return;
  events_ = events;
  loop_.modify(fd_, events, this);
}

void PeerLink::hold(bool held) {
  if (!held && !held_) [[likely]]
    return;
  held_ = held;
  watch();
}

bool PeerLink::receive() {
  const std::lock_guard lock(mutex_);
  in.shrink(kKeptBytes);
  for (size_t total = 0; total < kTurnBytes;) {
    char* at = in.reserve(kPeerReadBytes);
    size_t room = in.room();
    const ssize_t got =
        tls_ == nullptr ? ::recv(fd_, at, room, MSG_DONTWAIT) : tls_->receive(at, room);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0 && errno != EAGAIN) return false;
    if (got < 0) {
      if (tls_ != nullptr) watch();  // A handshake may wait for room.
      return true;
    }
    if (got == 0) return false;
    in.commit(static_cast<size_t>(got));
    recently_in_ += static_cast<size_t>(got);
    total += static_cast<size_t>(got);
    // An encrypted link returns one record at a time, even if there is more.
    if (tls_ == nullptr && static_cast<size_t>(got) < room) return true;
  }
  return true;
}

std::string PeerLink::take_withheld() {
  return std::exchange(withheld_, std::nullopt).value_or("");
}

bool PeerLink::queue(std::string* bytes) {
  const std::lock_guard lock(mutex_);
  if (withheld_) [[unlikely]] {
    withheld_->append(*bytes);
    return true;
  }
  if (unsent() > kOutBytesMax) return false;
  if (unsent() == 0) {
    out_.clear();
    sent_ = 0;
    out_.swap(*bytes);
    return true;
  }
  // Most of it has been sent: moving the rest is cheap, and frees more than it costs.
  if (sent_ > out_.size() / 2) out_.erase(0, std::exchange(sent_, 0));
  out_.append(*bytes);
  return true;
}

size_t PeerLink::unsent() const {
  const std::lock_guard lock(mutex_);
  return out_.size() - sent_;
}

size_t PeerLink::output_memory_bytes() const {
  const std::lock_guard lock(mutex_);
  return out_.capacity();
}

bool PeerLink::send_some() {
  if (tls_ != nullptr && !tls_->resume()) return false;
  while (!connecting && unsent() != 0) {
    const char* next = out_.data() + sent_;
    const ssize_t sent = tls_ == nullptr ? ::send(fd_, next, unsent(), MSG_DONTWAIT | MSG_NOSIGNAL)
                                         : tls_->send(next, unsent());
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0 && errno != EAGAIN) return false;
    if (sent < 0) break;
    sent_ += static_cast<size_t>(sent);
    recently_out_ += static_cast<size_t>(sent);
  }
  return true;
}

bool PeerLink::flush() {
  const std::lock_guard lock(mutex_);
  if (!send_some()) return false;
  shrink_output(kKeptBytes);
  watch();
  return true;
}

// What stays unsent makes flush() fail likewise.
void PeerLink::interject(std::string_view bytes) {
  const std::lock_guard lock(mutex_);
  if (withheld_) return;
  out_.append(bytes);
  (void)send_some();
}

void PeerLink::shrink_output(size_t kept_bytes) {
  if (unsent() != 0 || out_.capacity() <= kept_bytes) return;
  std::string().swap(out_);  // Assigning an empty string would keep the memory.
  sent_ = 0;
}

void PeerLink::shrink_buffers() {
  const std::lock_guard lock(mutex_);
  constexpr size_t kFarMore = 4;
  in.shrink(std::clamp(kFarMore * std::exchange(recently_in_, 0), kPeerReadBytes, kKeptBytes));
  shrink_output(std::max(kFarMore * std::exchange(recently_out_, 0), kPeerReadBytes));
}

int PeerLink::finish_connecting() {
  int error = 0;
  socklen_t size = sizeof error;
  if (::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  connecting = false;
  if (error == 0) watch();
  return error;
}

}  // namespace dyno
