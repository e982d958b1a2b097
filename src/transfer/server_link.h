// SPDX-License-Identifier: Apache-2.0
//
// A connection on which this process is the client of a server that speaks RESP: another one, or
// this node itself. It is used by one thread, which waits in these calls. After a failure they all
// fail.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "src/os/tls_stream.h"
#include "src/transfer/byte_source.h"

namespace dyno {

// The error of work that was told to end.
inline constexpr char kInterrupted[] = "interrupted";

using Words = std::span<const std::string_view>;

void append_words(std::string* requests, Words words);
// A reply's first line, without the byte that tells its kind.
[[nodiscard]] std::string reply_line(std::string_view reply);

class ServerLink final : public ByteSource {
 public:
  // Asked at least ten times a second during a wait, which fails if it says no.
  using GoesOn = std::function<bool()>;

  // `patience_ms`: how long the server may be silent; 0: for ever.
  explicit ServerLink(GoesOn goes_on, int64_t patience_ms = 0);
  ~ServerLink() override;
  ServerLink(const ServerLink&) = delete;
  ServerLink& operator=(const ServerLink&) = delete;

  // A host that begins with a slash is a Unix socket. TLS is used if `tls` is given; it needs the
  // authority, while certificate and key are optional.
  [[nodiscard]] bool connect(const std::string& host, uint16_t port, const TlsFiles* tls);
  // Takes a connected, non-blocking socket; or -1, and errno says why there is none.
  void adopt(int fd);
  // Does nothing without a password.
  [[nodiscard]] bool log_in(const std::string& user, const std::string& password);

  [[nodiscard]] bool write(std::string_view bytes);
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
  bool fail(const std::string& why);
  [[nodiscard]] const std::string& error() const { return error_; }
  // Monotonic: when bytes have last arrived.
  [[nodiscard]] int64_t heard_us() const { return heard_us_; }

 private:
  [[nodiscard]] bool read_into(ByteBuffer* buffer) override;
  [[nodiscard]] bool dial(const void* address, size_t size);
  // False after a failure. `since_us`: when the server's silence began.
  [[nodiscard]] bool wait_for(short events, int64_t since_us, int wait_ms);
  [[nodiscard]] bool fail_in_transfer(int error);

  const GoesOn goes_on_;
  const int64_t patience_ms_;
  int fd_ = -1;
  std::unique_ptr<TlsStream> tls_;
  int64_t heard_us_ = 0;
  int only_wait_ms_ = -1;  // Set during fill_within().
  std::string error_;
};

}  // namespace dyno
