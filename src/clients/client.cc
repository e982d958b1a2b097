// SPDX-License-Identifier: Apache-2.0
#include "src/clients/client.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "engine/base/system_clock.h"
#include "engine/execution/blocking.h"
#include "engine/types/hash/commands/fieldsets.h"

namespace dyno {
namespace {

// Room offered to one read; a larger request is read in pieces of doubling size.
constexpr size_t kReadBytes = 16 * 1024;
// A quiet client keeps buffers up to this size.
constexpr size_t kKeptBufferBytes = 0;
static_assert(kReadBytes >= TlsStream::kRecordBytes);
// The time that a client has for the TLS handshake.
constexpr int64_t kHandshakeMs = 5000;

}  // namespace

Client::Client(ClientHome& home, int socket, std::string address, std::string local_address,
               bool unix_socket)
    : thread(&home), reply(&out, 2) {
  facts.fd = socket;
  facts.address = std::move(address);
  facts.local_address = std::move(local_address);
  facts.unix_socket = unix_socket;
  facts.created_ms = unix_time_ms();
  last_use_ms = facts.created_ms;
  facts.used_ms.store(facts.created_ms);
}

bool is_one_word(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

Client::~Client() {
  tls.reset();
  if (facts.fd >= 0) ::close(facts.fd);
}

bool Client::receive() {
  size_t room = kReadBytes;
  size_t wanted = parser.size_wanted();
  if (wanted > in.size()) room = std::max(room, std::min(wanted - in.size(), in.size()));
  char* at = in.reserve(room);
  room = std::max(room, std::min<size_t>(in.room(), 4 * room));
  const ssize_t got =
      tls == nullptr ? ::recv(facts.fd, at, room, MSG_DONTWAIT) : tls->receive(at, room);
  if (got > 0) {
    in.commit(static_cast<size_t>(got));
    net_in += got;
    recently_in += got;
    return true;
  }
  has_sent_all = got == 0;
  return got < 0 && (errno == EAGAIN || errno == EINTR);
}

bool Client::send(size_t bytes_max) {
  if (tls != nullptr && !tls->resume()) return false;
  while (!out.empty() && bytes_max != 0) {
    const size_t size = std::min(out.size(), bytes_max);
    const ssize_t sent = tls == nullptr
                             ? ::send(facts.fd, out.data(), size, MSG_DONTWAIT | MSG_NOSIGNAL)
                             : tls->send(out.data(), size);
    if (sent < 0) {
      if (errno == EINTR) continue;
      return errno == EAGAIN;
    }
    net_out += sent;
    recently_out += sent;
    out.consume(static_cast<size_t>(sent));
    bytes_max -= static_cast<size_t>(sent);
  }
  return true;
}

bool Client::is_late(int64_t now_ms) const {
  return tls != nullptr && now_ms - facts.created_ms > kHandshakeMs && !tls->is_established();
}

int64_t Client::memory_bytes() const {
  const size_t tls_bytes = tls == nullptr ? 0 : TlsStream::kMemoryBytes;
  return static_cast<int64_t>(sizeof(Client) + tls_bytes + in.capacity() + out.capacity() +
                              parser.memory_bytes() + queue_bytes + watched_bytes +
                              subscription_bytes +
                              (fieldsets == nullptr ? 0 : fieldsets->memory_bytes()));
}

void ClientFacts::set_waiter(std::shared_ptr<Waiter> blocked_in) {
  const std::lock_guard lock(mutex);
  waiter = std::move(blocked_in);
}

bool ClientFacts::claim_waiter() const {
  const std::lock_guard lock(mutex);
  return waiter != nullptr && waiter->claim();
}

void Client::publish() {
  auto relaxed = std::memory_order_relaxed;
  facts.used_ms.store(last_use_ms, relaxed);
  facts.db.store(db, relaxed);
  facts.protocol.store(protocol, relaxed);
  facts.queued.store(in_multi ? static_cast<int64_t>(queue.size()) : -1, relaxed);
  facts.watched.store(static_cast<int64_t>(watched.size()), relaxed);
  facts.input_bytes.store(static_cast<int64_t>(in.size()), relaxed);
  facts.input_room.store(static_cast<int64_t>(in.capacity() - in.size()), relaxed);
  facts.queue_bytes.store(static_cast<int64_t>(queue_bytes), relaxed);
  facts.output_bytes.store(static_cast<int64_t>(out.size()), relaxed);
  facts.memory_bytes.store(memory_bytes(), relaxed);
  facts.blocked.store(waiter != nullptr || pops_on_ring, relaxed);
  facts.postponed.store(postponed, relaxed);
  facts.monitor.store(monitor, relaxed);
  facts.no_evict.store(no_evict, relaxed);
  facts.no_touch.store(no_touch, relaxed);
  facts.last_command.store(last_command, relaxed);
}

void Client::publish_texts() {
  std::lock_guard lock(facts.mutex);
  facts.name = name;
  facts.library_name = library_name;
  facts.library_version = library_version;
}

void Client::shrink_buffers(bool all) {
  constexpr size_t kBusyBytes = size_t{64} << 10;
  constexpr int64_t kFarMore = 4;
  const auto shrink = [all](ByteBuffer& buffer, int64_t* used) {
    const int64_t needed = kFarMore * std::exchange(*used, 0);
    if (all || static_cast<int64_t>(buffer.capacity()) > needed) {
      buffer.shrink(all ? kKeptBufferBytes : kBusyBytes);
    }
  };
  shrink(in, &recently_in);
  shrink(out, &recently_out);
  if (all && !led.is_on) led.commit_wait.begin(nullptr);
}

}  // namespace dyno
