// SPDX-License-Identifier: Apache-2.0
//
// A connection on which this process is the client of a server that speaks RESP: another one, or
// this node itself. It is used by one thread, which waits in these calls. After a failure they all
// fail.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "src/os/blocking_socket.h"
#include "src/transfer/formats/byte_source.h"

namespace dyno {

using Words = std::span<const std::string_view>;

void append_words(std::string* requests, Words words);
// A reply's first line, without the byte that tells its kind.
[[nodiscard]] std::string reply_line(std::string_view reply);

class ServerLink final : public ByteSource {
 public:
  using GoesOn = BlockingSocket::GoesOn;

  // `patience_ms`: how long the server may be silent; 0: for ever.
  explicit ServerLink(GoesOn goes_on, int64_t patience_ms = 0)
      : socket_(std::move(goes_on), patience_ms) {}

  // A host that begins with a slash is a Unix socket. TLS is used if `tls` is given; it needs the
  // authority, while certificate and key are optional.
  [[nodiscard]] bool connect(const std::string& host, uint16_t port, const TlsFiles* tls);
  // Takes a connected, non-blocking socket; or -1, and errno says why there is none.
  void adopt(int fd) { socket_.adopt(fd); }
  // Does nothing without a password.
  [[nodiscard]] bool log_in(const std::string& user, const std::string& password);

  [[nodiscard]] bool write(std::string_view bytes) { return socket_.write(bytes); }
  [[nodiscard]] bool send(Words words);
  [[nodiscard]] bool send(std::initializer_list<std::string_view> words) {
    return send({words.begin(), words.size()});
  }
  // The next reply as it is, valid until the next read.
  [[nodiscard]] std::optional<std::string_view> read_reply();
  [[nodiscard]] std::optional<std::string_view> call(
      std::initializer_list<std::string_view> words) {
    return send(words) ? read_reply() : std::nullopt;
  }
  // The same, but an error reply is a failure.
  [[nodiscard]] std::optional<std::string_view> must(std::initializer_list<std::string_view> words);
  // The next line that is not empty, without its end.
  [[nodiscard]] std::optional<std::string> read_line();
  // Like fill(), but it also succeeds if nothing arrives for so long.
  [[nodiscard]] bool fill_within(int wait_ms);

  // Returns false.
  bool fail(const std::string& why) { return socket_.fail(why); }
  [[nodiscard]] const std::string& error() const { return socket_.error(); }
  // Monotonic: when bytes have last arrived.
  [[nodiscard]] int64_t heard_us() const { return socket_.heard_us(); }

 private:
  [[nodiscard]] bool read_into(ByteBuffer* buffer) override {
    return socket_.read(buffer, kReadBytes, only_wait_ms_);
  }

  BlockingSocket socket_;
  std::optional<int> only_wait_ms_;  // Set during fill_within().
};

}  // namespace dyno
