// SPDX-License-Identifier: Apache-2.0
//
// A connection that this process has dialed, with or without TLS. It is used by one thread, which
// waits in these calls. After a failure they all fail, except for another connect().
//
// Asio's blocking calls can neither time out nor be interrupted.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/byte_buffer.h"
#include "src/os/tls_stream.h"

namespace dyno {

// The error of work that was told to end.
inline constexpr char kInterrupted[] = "interrupted";

struct SocketAddress {
  // By the system's resolver, which has its own time-outs. None, with the reason in `why`.
  [[nodiscard]] static std::vector<SocketAddress> resolve(const std::string& host, uint16_t port,
                                                          std::string* why);
  [[nodiscard]] static SocketAddress of_path(const std::string& path);
  // In numbers. REQUIRES: it is no path.
  [[nodiscard]] std::string host() const;

  sockaddr_storage storage{};
  socklen_t size = 0;
};

class BlockingSocket {
 public:
  enum class Failure : uint8_t {
    kNone,
    kUnreachable,  // No attempt to connect has left this machine.
    kRefused,      // One has, and failed.
    kLate,
    kClosed,  // By the other end, in good order.
    kBroken,
    kByCaller,  // Through `goes_on` or fail().
  };
  // Asked at least ten times a second during a wait, which fails if it says no.
  using GoesOn = std::function<bool()>;

  // `patience_ms`: how long the other end may be silent; 0: for ever.
  explicit BlockingSocket(GoesOn goes_on = {}, int64_t patience_ms = 0);
  ~BlockingSocket();
  BlockingSocket(const BlockingSocket&) = delete;
  BlockingSocket& operator=(const BlockingSocket&) = delete;

  // No wait lasts beyond so long from now.
  void set_deadline(int64_t in_ms);

  // Tries the addresses in turn.
  [[nodiscard]] bool connect(std::span<const SocketAddress> addresses);
  [[nodiscard]] bool connect(const std::string& host, uint16_t port);
  // Takes a connected, non-blocking socket; or -1, and errno says why there is none.
  void adopt(int fd);
  // REQUIRES: it is connected, and has moved no bytes. The handshake comes with the first.
  void encrypt(const TlsContext& context) { tls_.emplace(context, fd_, TlsStream::Side::kDials); }

  [[nodiscard]] bool write(std::string_view bytes);
  // Appends what has arrived, up to about `size` bytes, and waits for the first. With `wait_ms`, it
  // also succeeds if nothing arrives for so long; the silence then counts from heard_us().
  [[nodiscard]] bool read(ByteBuffer* buffer, size_t size = TlsStream::kRecordBytes,
                          std::optional<int> wait_ms = {});

  // Returns false. The first failure is kept.
  bool fail(std::string why, Failure failure = Failure::kByCaller);
  [[nodiscard]] Failure failure() const { return failure_; }
  [[nodiscard]] const std::string& error() const { return error_; }
  // Monotonic: when bytes have last arrived.
  [[nodiscard]] int64_t heard_us() const { return heard_us_; }
  [[nodiscard]] const std::optional<TlsStream>& tls() const { return tls_; }

 private:
  static constexpr int kLookMs = 100;

  void close();
  [[nodiscard]] bool dial(const SocketAddress& address);
  // One wait; false after a failure. `since_us`: when the silence began.
  [[nodiscard]] bool wait(bool has_unsent, int64_t since_us, int wait_ms = kLookMs);
  // After a call of send() or recv() that has moved nothing: whether it may be repeated.
  [[nodiscard]] bool may_repeat(ssize_t result);

  const GoesOn goes_on_;
  const int64_t patience_ms_;
  std::optional<int64_t> deadline_us_;
  int fd_ = -1;
  std::optional<TlsStream> tls_;
  int64_t heard_us_;
  Failure failure_ = Failure::kNone;
  std::string error_;
};

}  // namespace dyno
