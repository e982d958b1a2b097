// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/server_link.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/number.h"
#include "protocol/quote.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

constexpr int kLinkLookMs = 100;

}  // namespace

void append_words(std::string* requests, Words words) {
  const auto append_head = [requests](char kind, size_t count) {
    requests->push_back(kind);
    append_int64(*requests, static_cast<int64_t>(count));
    requests->append("\r\n");
  };
  append_head('*', words.size());
  for (const std::string_view word : words) {
    append_head('$', word.size());
    requests->append(word).append("\r\n");
  }
}

std::string reply_line(std::string_view reply) {
  return std::string(reply.substr(1, reply.find_first_of("\r\n") - 1));
}

ServerLink::ServerLink(GoesOn goes_on, int64_t patience_ms)
    : goes_on_(std::move(goes_on)), patience_ms_(patience_ms), heard_us_(monotonic_us()) {}

ServerLink::~ServerLink() {
  tls_.reset();
  if (fd_ >= 0) ::close(fd_);
}

bool ServerLink::connect(const std::string& host, uint16_t port, const TlsFiles* tls) {
  std::shared_ptr<const TlsContext> context;
  if (tls != nullptr) {
    if (tls->authority.empty()) return fail("TLS needs the file of the server's CA");
    TlsContext::Refusal refusal;
    context = TlsContext::read(*tls, TlsDemand::kRequired, &refusal);
    const std::string* files[] = {&tls->certificate, &tls->key, &tls->authority};
    if (context == nullptr)
      return fail(*files[static_cast<int>(refusal.file)] + ": " + refusal.why);
  }
  bool is_connected = false;
  if (host.starts_with('/')) {
    sockaddr_un address{.sun_family = AF_UNIX};
    host.copy(address.sun_path, sizeof(address.sun_path) - 1);
    is_connected = dial(&address, sizeof(address));
  } else {
    const addrinfo wanted{.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    addrinfo* found = nullptr;
    const int error = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &wanted, &found);
    if (error != 0) return fail(std::string("cannot resolve the host: ") + ::gai_strerror(error));
    for (const addrinfo* each = found; each != nullptr && !is_connected; each = each->ai_next) {
      is_connected = dial(each->ai_addr, each->ai_addrlen);
    }
    ::freeaddrinfo(found);
  }
  if (is_connected && context != nullptr) {
    tls_ = std::make_unique<TlsStream>(*context, fd_, TlsStream::Side::kDials);
  }
  return is_connected;
}

bool ServerLink::dial(const void* address, size_t size) {
  const auto* to = static_cast<const sockaddr*>(address);
  if (fd_ >= 0) ::close(fd_);
  error_.clear();
  fd_ = ::socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  int error = fd_ < 0 || ::connect(fd_, to, static_cast<socklen_t>(size)) != 0 ? errno : 0;
  if (error == EINPROGRESS) {
    pollfd waited{fd_, POLLOUT, 0};
    for (const int64_t since_us = monotonic_us(); ::poll(&waited, 1, 0) <= 0;) {
      if (!wait_for(POLLOUT, since_us, kLinkLookMs)) return false;
    }
    socklen_t error_size = sizeof(error);
    ::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &error_size);
  }
  if (error != 0) return fail("cannot connect: " + std::generic_category().message(error));
  const int on = 1;
  ::setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return true;
}

void ServerLink::adopt(int fd) {
  if (fd < 0) fail("cannot connect: " + std::generic_category().message(errno));
  fd_ = fd;
}

bool ServerLink::log_in(const std::string& user, const std::string& password) {
  if (password.empty()) return true;
  return (user.empty() ? must({"AUTH", password}) : must({"AUTH", user, password})).has_value();
}

bool ServerLink::write(std::string_view bytes) {
  int64_t since_us = monotonic_us();
  while (!bytes.empty() && error_.empty()) {
    const ssize_t sent = tls_ != nullptr ? tls_->send(bytes.data(), bytes.size())
                                         : ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent > 0) {
      bytes.remove_prefix(static_cast<size_t>(sent));
      since_us = monotonic_us();
    } else if (sent == 0 || (errno != EAGAIN && errno != EINTR)) {
      return fail_in_transfer(sent == 0 ? 0 : errno);
    } else if (!wait_for(tls_ == nullptr || tls_->wants_room(true) ? POLLOUT : POLLIN, since_us,
                         kLinkLookMs)) {
      return false;
    }
  }
  return error_.empty();
}

bool ServerLink::send(Words words) {
  std::string request;
  append_words(&request, words);
  return write(request);
}

std::optional<std::string_view> ServerLink::read_reply() {
  constexpr std::string_view kKinds = "+-:$*";
  while (error_.empty()) {
    const std::string_view bytes = unread();
    if (!bytes.empty() && kKinds.find(bytes.front()) == kKinds.npos) {
      fail("expected a reply in the protocol of Redis; got " + quoted_bytes(bytes.substr(0, 40)));
    } else if (const size_t size = reply_size(bytes); size != 0) {
      consume(size);
      return bytes.substr(0, size);
    } else if (!fill()) {
      break;
    }
  }
  return std::nullopt;
}

std::optional<std::string_view> ServerLink::must(std::initializer_list<std::string_view> words) {
  const std::optional<std::string_view> reply = call(words);
  if (!reply || !is_error_reply(*reply)) return reply;
  fail(std::string(*words.begin()) + " was answered with: " + reply_line(*reply));
  return std::nullopt;
}

std::optional<std::string> ServerLink::read_line() {
  constexpr size_t kBytesMax = 4096;
  while (error_.empty()) {
    const size_t end = unread().substr(0, kBytesMax).find('\n');
    if (end != std::string_view::npos) {
      std::string line(unread().substr(0, end));
      consume(end + 1);
      if (line.ends_with('\r')) line.pop_back();
      if (!line.empty()) return line;
    } else if (unread().size() >= kBytesMax) {
      fail("expected a line; got " + quoted_bytes(unread().substr(0, 40)));
    } else if (!fill()) {
      break;
    }
  }
  return std::nullopt;
}

bool ServerLink::fill_within(int wait_ms) {
  only_wait_ms_ = wait_ms;
  const bool is_open = fill();
  only_wait_ms_ = -1;
  return is_open;
}

bool ServerLink::read_into(ByteBuffer* buffer) {
  const bool waits_once = only_wait_ms_ >= 0;
  const int64_t since_us = waits_once ? heard_us_ : monotonic_us();
  size_t total = 0;
  for (bool has_waited = false; error_.empty() && total < kReadBytes;) {
    char* to = buffer->reserve(kReadBytes);
    const ssize_t got =
        tls_ != nullptr ? tls_->receive(to, kReadBytes) : ::recv(fd_, to, kReadBytes, 0);
    if (got > 0) {
      buffer->commit(static_cast<size_t>(got));
      total += static_cast<size_t>(got);
      heard_us_ = monotonic_us();
      // TLS gives one record at a time.
      if (tls_ == nullptr) break;
    } else if (total != 0) {
      break;
    } else if (got == 0 || (errno != EAGAIN && errno != EINTR)) {
      return fail_in_transfer(got == 0 ? 0 : errno);
    } else if (std::exchange(has_waited, true) && waits_once) {
      break;
    } else if (!wait_for(POLLIN, since_us, waits_once ? only_wait_ms_ : kLinkLookMs)) {
      return false;
    }
  }
  return error_.empty();
}

bool ServerLink::wait_for(short events, int64_t since_us, int wait_ms) {
  if (!goes_on_()) return fail(kInterrupted);
  if (patience_ms_ != 0 && (monotonic_us() - since_us) / 1000 > patience_ms_) {
    return fail("the server has been silent for " + std::to_string(patience_ms_ / 1000) + " s");
  }
  pollfd waited{fd_, events, 0};
  ::poll(&waited, 1, wait_ms);
  return true;
}

bool ServerLink::fail_in_transfer(int error) {
  if (tls_ != nullptr && !tls_->error().empty()) return fail("TLS: " + tls_->error());
  return fail("the connection has ended" +
              (error == 0 ? "" : ": " + std::generic_category().message(error)));
}

bool ServerLink::fail(const std::string& why) {
  if (error_.empty()) error_ = why;
  return false;
}

}  // namespace dyno
