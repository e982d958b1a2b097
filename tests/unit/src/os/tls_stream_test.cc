// SPDX-License-Identifier: Apache-2.0
//
// Two ends of TLS over a socket that takes a few kilobytes, driven by a loop that sees only the
// sockets: if a stream held anything back, the loop would wait for ever.
#include "src/os/tls_stream.h"

#include <doctest/doctest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <string>
#include <string_view>

namespace dyno::tls_stream_test {
namespace {

// A key, and a certificate for it that it has signed itself, both in PEM form.
struct Identity {
  std::string key;
  std::string certificate;
};

std::string take_text(BIO* from) {
  char* text = nullptr;
  const auto size = BIO_get_mem_data(from, &text);
  std::string taken(text, static_cast<size_t>(size));
  BIO_free(from);
  return taken;
}

Identity make_identity() {
  EVP_PKEY* key = EVP_EC_gen("P-256");
  X509* certificate = X509_new();
  X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
  X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
  X509_set_pubkey(certificate, key);
  REQUIRE(X509_sign(certificate, key, EVP_sha256()) > 0);
  BIO* key_text = BIO_new(BIO_s_mem());
  BIO* certificate_text = BIO_new(BIO_s_mem());
  PEM_write_bio_PrivateKey(key_text, key, nullptr, nullptr, 0, nullptr, nullptr);
  PEM_write_bio_X509(certificate_text, certificate);
  X509_free(certificate);
  EVP_PKEY_free(key);
  return {take_text(key_text), take_text(certificate_text)};
}

class TemporaryFile {
 public:
  explicit TemporaryFile(std::string_view content) {
    const int fd = ::mkstemp(path.data());
    REQUIRE(::write(fd, content.data(), content.size()) == static_cast<ssize_t>(content.size()));
    ::close(fd);
  }
  ~TemporaryFile() { ::unlink(path.c_str()); }
  TemporaryFile(const TemporaryFile&) = delete;
  TemporaryFile& operator=(const TemporaryFile&) = delete;

  std::string path = "/tmp/dyno-tls-XXXXXX";
};

// With a chain of so many copies of the certificate, for a handshake that has to wait for room.
std::shared_ptr<const TlsContext> context_of(const Identity& identity, int copies = 1) {
  std::string chain;
  for (int i = 0; i < copies; ++i) chain += identity.certificate;
  const TemporaryFile certificate(chain);
  const TemporaryFile key(identity.key);
  const TemporaryFile authority(identity.certificate);
  TlsContext::Refusal refusal;
  auto context = TlsContext::read({certificate.path, key.path, authority.path},
                                  TlsDemand::kRequired, &refusal);
  INFO(refusal.why);
  REQUIRE(context != nullptr);
  return context;
}

struct Sockets {
  Sockets() {
    std::signal(SIGPIPE, SIG_IGN);
    REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds.data()) == 0);
    const int least = 1;
    for (int fd : fds) ::setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &least, sizeof least);
  }
  ~Sockets() {
    for (int fd : fds) ::close(fd);
  }
  Sockets(const Sockets&) = delete;
  Sockets& operator=(const Sockets&) = delete;

  std::array<int, 2> fds{};
};

struct End {
  TlsStream stream;
  std::string out;  // Yet to be sent.
  std::string in;
  bool was_blocked = false;  // During the handshake.

  // What a client and a link do when their socket is ready.
  void act(short events) {
    std::string buffer(TlsStream::kRecordBytes, '\0');
    if ((events & POLLIN) != 0) {
      const ssize_t got = stream.receive(buffer.data(), buffer.size());
      REQUIRE((got > 0 || (got < 0 && errno == EAGAIN)));
      if (got > 0) in.append(buffer, 0, static_cast<size_t>(got));
    }
    REQUIRE(stream.resume());
    while (!out.empty()) {
      const ssize_t sent = stream.send(out.data(), out.size());
      if (sent < 0) {
        const bool is_full = errno == EAGAIN;
        INFO(stream.error());
        REQUIRE(is_full);
        break;
      }
      out = out.substr(static_cast<size_t>(sent));  // The rest lies elsewhere from now on.
    }
    was_blocked |= !stream.is_established() && stream.wants_room(!out.empty());
  }
};

void talk(const Sockets& sockets, std::array<End*, 2> ends, size_t first_bytes,
          size_t second_bytes) {
  for (End* end : ends) end->act(0);
  while (ends[0]->in.size() < second_bytes || ends[1]->in.size() < first_bytes) {
    std::array<pollfd, 2> polled{};
    for (size_t i = 0; i < 2; ++i) {
      const bool wants_room = ends[i]->stream.wants_room(!ends[i]->out.empty());
      polled[i] = {sockets.fds[i], static_cast<short>(wants_room ? POLLIN | POLLOUT : POLLIN), 0};
    }
    REQUIRE(::poll(polled.data(), polled.size(), 5000) > 0);
    for (size_t i = 0; i < 2; ++i) {
      if (polled[i].revents != 0) ends[i]->act(polled[i].revents);
    }
  }
}

std::string text_of(size_t size, char first) {
  std::string text(size, first);
  for (size_t i = 0; i < size; i += 7) text[i] = static_cast<char>(i % 251);
  return text;
}

}  // namespace

TEST_CASE("all that is sent arrives, whatever the socket takes at once") {
  const Identity identity = make_identity();
  const auto dials = context_of(identity);
  const auto accepts = context_of(identity, 60);
  for (size_t size : {size_t{1}, size_t{16384}, size_t{16385}, size_t{1'000'000}}) {
    const Sockets sockets;
    End client{TlsStream(*dials, sockets.fds[0], TlsStream::Side::kDials), text_of(size, 'c'), {}};
    End server{
        TlsStream(*accepts, sockets.fds[1], TlsStream::Side::kAccepts), text_of(7 * size, 's'), {}};
    talk(sockets, {&client, &server}, size, 7 * size);
    CHECK(server.in == text_of(size, 'c'));
    CHECK(client.in == text_of(7 * size, 's'));
    CHECK(server.was_blocked);
  }
}

TEST_CASE("a stream may begin with bytes that were read before") {
  const auto context = context_of(make_identity());
  for (size_t read_before : {size_t{3}, size_t{100}, size_t{4096}}) {
    const Sockets sockets;
    End client{TlsStream(*context, sockets.fds[0], TlsStream::Side::kDials), "hello", {}};
    client.act(0);
    std::string received(read_before, '\0');
    received.resize(static_cast<size_t>(::read(sockets.fds[1], received.data(), read_before)));
    End server{
        TlsStream(*context, sockets.fds[1], TlsStream::Side::kAccepts, received), "there", {}};
    server.act(POLLIN);
    talk(sockets, {&client, &server}, 5, 5);
    CHECK(server.in == "hello");
    CHECK(client.in == "there");
  }
}

TEST_CASE("an end that speaks something else is told from one that hangs up") {
  const auto context = context_of(make_identity());
  std::string buffer(TlsStream::kRecordBytes, '\0');
  const Sockets sockets;
  TlsStream server(*context, sockets.fds[1], TlsStream::Side::kAccepts);
  REQUIRE(::write(sockets.fds[0], "PING\r\n", 6) == 6);
  CHECK(server.receive(buffer.data(), buffer.size()) == -1);
  CHECK(errno != EAGAIN);
  CHECK(server.error() == "the other end does not speak TLS");

  const Sockets others;
  TlsStream left(*context, others.fds[1], TlsStream::Side::kDials);
  ::shutdown(others.fds[0], SHUT_WR);
  CHECK(left.receive(buffer.data(), buffer.size()) == 0);
  CHECK(left.error() == "the other end hung up during the handshake");
}

}  // namespace dyno::tls_stream_test
