// SPDX-License-Identifier: Apache-2.0
//
// How dialing, reading and writing end, against ports of loopback.
#include "src/os/blocking_socket.h"

#include <doctest/doctest.h>
#include <netinet/in.h>
#include <unistd.h>

#include <array>

namespace dyno::blocking_socket_test {
namespace {

using Failure = BlockingSocket::Failure;

// Has a port of loopback, which refuses connections until listen().
struct Port {
  Port() {
    std::string why;
    address = SocketAddress::resolve("127.0.0.1", 0, &why).at(0);
    auto* raw = reinterpret_cast<sockaddr*>(&address.storage);
    REQUIRE(::bind(fd, raw, address.size) == 0);
    REQUIRE(::getsockname(fd, raw, &address.size) == 0);
  }
  ~Port() { ::close(fd); }
  Port(const Port&) = delete;
  Port& operator=(const Port&) = delete;

  void take(BlockingSocket& socket) const {
    REQUIRE(::listen(fd, 1) == 0);
    REQUIRE(socket.connect({&address, 1}));
  }

  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  SocketAddress address;
};

TEST_CASE("the next address is tried after a refusal, and bytes come before the end") {
  const Port refusing;
  const Port serving;
  BlockingSocket socket;
  CHECK_FALSE(socket.connect({&refusing.address, 1}));
  CHECK(socket.failure() == Failure::kRefused);
  CHECK_FALSE(socket.write("x"));
  REQUIRE(::listen(serving.fd, 1) == 0);
  REQUIRE(socket.connect(std::array{refusing.address, serving.address}));
  const int other = ::accept(serving.fd, nullptr, nullptr);
  CHECK(socket.write("x"));
  char byte = 0;
  REQUIRE(::read(other, &byte, 1) == 1);
  REQUIRE(::write(other, &byte, 1) == 1);
  ::close(other);
  ByteBuffer in;
  CHECK(socket.read(&in));
  CHECK_FALSE(socket.read(&in));
  CHECK(in.view() == "x");
  CHECK(socket.failure() == Failure::kClosed);
}

TEST_CASE("a wait ends at the deadline, after the patience, or when the caller says so") {
  const Port port;
  ByteBuffer in;
  SUBCASE("deadline") {
    BlockingSocket socket;
    port.take(socket);
    CHECK(socket.read(&in, 1, /*wait_ms=*/1));
    socket.set_deadline(5);
    CHECK_FALSE(socket.read(&in));
    CHECK(socket.failure() == Failure::kLate);
  }
  SUBCASE("patience") {
    BlockingSocket socket({}, /*patience_ms=*/50);
    port.take(socket);
    CHECK_FALSE(socket.write(std::string(size_t{64} << 20, 'x')));
    CHECK(socket.failure() == Failure::kLate);
  }
  SUBCASE("caller") {
    bool goes_on = true;
    BlockingSocket socket([&goes_on] { return goes_on; });
    port.take(socket);
    goes_on = false;
    CHECK_FALSE(socket.read(&in));
    CHECK(socket.error() == kInterrupted);
  }
  CHECK(in.empty());
}

}  // namespace
}  // namespace dyno::blocking_socket_test
