// SPDX-License-Identifier: Apache-2.0
//
// TLS over a connected, non-blocking socket, for code that calls recv() and send(): the same calls,
// which also do the handshake. Only tls_stream.cc knows OpenSSL.
//
// The event loop only watches the socket. So a stream must never hold back input that the loop
// would have to know of: receive() has room for a whole record, and reads the socket record by
// record, never a part of the next one.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dyno {

// Files in PEM form.
enum class TlsFile : uint8_t { kCertificate, kKey, kAuthority };
struct TlsFiles {
  std::string certificate;  // With the intermediate certificates.
  std::string key;
  std::string authority;          // Whose certificates are accepted; empty: none are.
  bool may_be_anonymous = false;  // A client needs no certificate and key.
};

// Whether the other end must show a certificate. If it shows one, it must be valid.
enum class TlsDemand : uint8_t { kNone, kOptional, kRequired };

// What streams have in common. Usable by any thread. A stream keeps alive what it needs of it.
class TlsContext {
 public:
  // Which file cannot be used, and why.
  struct Refusal {
    TlsFile file = TlsFile::kCertificate;
    std::string why;
  };

  // Null, with the reason in `refusal`, when a file cannot be used.
  [[nodiscard]] static std::shared_ptr<const TlsContext> read(const TlsFiles& files,
                                                              TlsDemand demand, Refusal* refusal);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  // The URIs among the alternative names of its own certificate.
  [[nodiscard]] std::vector<std::string> uris() const;
  // The Unix time at which the first of that file's certificates expires; nothing if it has none.
  [[nodiscard]] std::optional<int64_t> expiry_s(TlsFile file) const;

 private:
  friend class TlsStream;
  explicit TlsContext(void* context) : context_(context) {}

  void* const context_;  // SSL_CTX
  std::optional<int64_t> certificate_expiry_s_;
  std::optional<int64_t> authority_expiry_s_;
};

class TlsStream {
 public:
  enum class Side : uint8_t { kAccepts, kDials };

  // The largest content of a record.
  static constexpr size_t kRecordBytes = 16384;
  // The approximate memory of a stream between two records.
  static constexpr size_t kMemoryBytes = 16384;

  // `received`: bytes that were read from the socket before it was known to be TLS.
  TlsStream(const TlsContext& context, int fd, Side side, std::string_view received = {});
  // Sends the end of the TLS session. The caller closes the socket.
  ~TlsStream();
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;

  // Like recv() and send() on a non-blocking socket. When a call has failed with anything but
  // EAGAIN, the connection is over. REQUIRES: `size` of receive() is at least kRecordBytes; after
  // an EAGAIN, send() is given the same bytes again, at any address, and possibly more.
  [[nodiscard]] ssize_t receive(char* to, size_t size);
  [[nodiscard]] ssize_t send(const char* from, size_t size);
  // Continues a handshake that waited for room in the socket. False when the connection is over.
  [[nodiscard]] bool resume();

  // The URIs among the alternative names of the other end's certificate. REQUIRES: established.
  [[nodiscard]] std::vector<std::string> uris() const;
  // When the handshake is done, and before any data is sent or received, vet(uris()) says why the
  // connection must end; empty: it goes on.
  using Vet = std::function<std::string(std::span<const std::string> uris)>;
  void vet_with(Vet vet) { vet_ = std::move(vet); }

  // Whether to wait for room in the socket, besides input.
  [[nodiscard]] bool wants_room(bool has_unsent) const {
    return is_in_handshake() ? is_blocked_ : has_unsent;
  }
  // The first handshake is done.
  [[nodiscard]] bool is_established() const { return is_established_; }
  // Why the connection is over, if the reason is more than its end; otherwise empty.
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  // Also true for a moment when keys are renewed.
  [[nodiscard]] bool is_in_handshake() const;
  ssize_t outcome(int result);
  void fail(std::string why);

  void* const ssl_;          // SSL
  bool is_replaying_;        // Reads `received` first, not yet the socket.
  bool is_blocked_ = false;  // The handshake waits for room in the socket.
  bool is_established_ = false;
  bool is_over_ = false;
  std::string error_;
  Vet vet_;  // Empty once it has been called.
};

}  // namespace dyno
