// SPDX-License-Identifier: Apache-2.0
//
// One connection to another node: its socket, TLS if it is encrypted, input up to a whole message,
// and output. Belongs to one network thread. The connection is over when the other system has
// acknowledged nothing for ten seconds. The lane deals with its messages (ring/lane.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "protocol/byte_buffer.h"
#include "ring/core/outbox.h"
#include "src/os/event_loop.h"
#include "src/os/tls_stream.h"
#include "src/peers/links/busy_signal.h"
#include "src/peers/links/link_proof.h"

namespace dyno {

// A connected, non-blocking socket.
struct PeerSocket {
  int fd = -1;
  std::shared_ptr<TlsStream> tls;  // Null: not encrypted.
  std::shared_ptr<LinkProof> proof = {};
};

class PeerLink final : public LoopMember, public BusySignal::Link {
 public:
  // Output that the kernel has not taken yet. A peer that is further behind loses its link at the
  // next message. Other limits apply before: a window for streams, and one for replies, whose last
  // one may be as large as a string can be.
  static constexpr size_t kOutBytesMax = size_t{1} << 30;

  enum class Role : uint8_t { kOwn, kAccepted, kGreeting };

  PeerLink(EventLoop& loop, PeerSocket socket, Role role);
  ~PeerLink();
  PeerLink(const PeerLink&) = delete;
  PeerLink& operator=(const PeerLink&) = delete;

  // Reads what has arrived. False when the connection is over.
  [[nodiscard]] bool receive();
  // Queues bytes for flush(), in order. Takes the string's content, and leaves memory for reuse in
  // its place. False when the peer is too slow.
  [[nodiscard]] bool queue(std::string* bytes);
  // From now on queue() keeps its bytes back, until they are taken.
  void withhold_output() { withheld_.emplace(); }
  [[nodiscard]] std::string take_withheld();
  // Sends what the socket takes. False when the connection is over.
  [[nodiscard]] bool flush();
  // REQUIRES: it is greeted.
  void interject(std::string_view bytes) override;
  [[nodiscard]] size_t unsent() const;
  [[nodiscard]] size_t output_memory_bytes() const;
  // Frees empty buffers that are far larger than what has passed since the last call.
  void shrink_buffers();
  // There is output that the socket may take.
  [[nodiscard]] bool is_due() const { return unsent() != 0 && (events_ & EPOLLOUT) == 0; }
  // While `held`, the lane cannot take what has arrived: above a limit, no more is read.
  void hold(bool held);
  // The connection attempt has ended: returns 0 or the system's error.
  [[nodiscard]] int finish_connecting();
  // The peer's numeric address; empty when the connection is over.
  [[nodiscard]] std::string other_host() const;
  // Everything from here on is encrypted, including input that was read but not consumed.
  void encrypt(const TlsContext& context, TlsStream::Side side, TlsStream::Vet vet = {});
  [[nodiscard]] bool is_encrypted() const { return tls_ != nullptr; }
  // REQUIRES: it is encrypted, and has received something.
  [[nodiscard]] std::vector<std::string> certified_uris() const { return tls_->uris(); }
  // Why the link failed, if that was because of TLS.
  [[nodiscard]] std::string tls_error() const { return tls_ == nullptr ? "" : tls_->error(); }
  // Gives the socket away; afterwards the link can only be destroyed.
  [[nodiscard]] PeerSocket release();

  Role role;
  bool connecting = false;
  bool late = false;    // Has used up its turn: takes further input in the next.
  bool closed = false;  // To be freed; its socket has left the loop.
  NodeIndex node = kNoNode;
  LinkId id = 0;
  int64_t since_us = 0;
  std::string address;  // The dialer's address, until the hello tells more.
  ByteBuffer in;
  std::shared_ptr<LinkProof> proof;  // Null: the link has none. See link_authentication.h.
  std::optional<int64_t> unproven_since_us;

  // Takes the socket out of the loop for good.
  void leave_loop();

 private:
  // Makes the loop watch for the events that the link waits for.
  void watch();
  [[nodiscard]] bool send_some();
  void shrink_output(size_t kept_bytes);

  EventLoop& loop_;
  int fd_;
  std::shared_ptr<TlsStream> tls_;
  bool in_loop_ = true;
  bool held_ = false;
  uint32_t events_ = 0;
  std::optional<std::string> withheld_;
  mutable std::recursive_mutex mutex_;  // For the output and the TLS session.
  std::string out_;
  size_t sent_ = 0;  // Of out_.
  size_t recently_in_ = 0;
  size_t recently_out_ = 0;
};

}  // namespace dyno
