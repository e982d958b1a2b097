// SPDX-License-Identifier: Apache-2.0
//
// The server to which MIGRATE moves keys, with this process as its client: one TCP connection, used
// by one thread, which waits in these calls. They hold no lock and touch no key.
//
// Each wait (for the connection, for 64 KiB to be written, for a line to be read) ends after the
// time-out, or within a tenth of a second once the process stops. Names are resolved by the
// system's resolver, which has its own time-outs.
#pragma once

#include <atomic>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "src/os/blocking_socket.h"

namespace dyno {

class MigrationTarget {
 public:
  MigrationTarget(std::chrono::milliseconds timeout, const std::atomic<bool>& stopping);

  // Tries the addresses of `host` in turn. An address that refuses the connection counts as
  // connected, as in Redis: write() then fails.
  [[nodiscard]] bool connect(std::string_view host, std::string_view port);
  // False when not all could be written.
  [[nodiscard]] bool write(std::string_view bytes);
  // A status or error reply, with its first byte and without the line end. Nothing if the
  // connection ended, the wait timed out, or something else was received.
  [[nodiscard]] std::optional<std::string> read_status();

 private:
  const std::chrono::milliseconds timeout_;
  BlockingSocket socket_;
  ByteBuffer unread_;
};

}  // namespace dyno
