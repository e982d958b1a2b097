// SPDX-License-Identifier: Apache-2.0
//
// What a thread's clients receive without asking: published messages (channels.h), lines for
// monitors, and invalidations. Other threads post them here, in order. The backlog is bounded, and
// clients that publish faster than it is delivered are paused.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/clients/channels.h"
#include "src/network/loop/client_sockets.h"

namespace dyno {

class Pushes {
 public:
  // Above the first backlog, publishers wait. Other nodes cannot be held back like that; above the
  // second, their messages are dropped, and the listeners closed.
  static constexpr int64_t kLateBytes = int64_t{8} << 20;
  static constexpr int64_t kBacklogBytesMax = int64_t{64} << 20;

  // `resume` is called on any thread, and resumes the client with that id wherever it lives.
  Pushes(EventLoop& loop, const ClientTable& clients, RunQueue& queue, ClientSockets& sockets,
         std::function<void(uint64_t id)> resume)
      : loop_(loop),
        clients_(clients),
        queue_(queue),
        sockets_(sockets),
        resume_(std::move(resume)) {}

  // --- Any thread. False when the backlog is too large, and nothing is posted. ---

  // Runs `task` on this thread; it holds `size` bytes until then.
  template <class Task>
  [[nodiscard]] bool post(size_t size, Task task) {
    if (backlog_bytes_.load() > kBacklogBytesMax) return false;
    const auto bytes = static_cast<int64_t>(size);
    backlog_bytes_.fetch_add(bytes);
    loop_.post([this, bytes, task = std::move(task)] {
      backlog_bytes_.fetch_sub(bytes);
      task();
    });
    return true;
  }
  // As in ClientHome.
  [[nodiscard]] bool deliver(std::shared_ptr<const Publication> publication,
                             std::vector<uint64_t> listeners);
  [[nodiscard]] bool show(uint64_t id, std::string line);
  [[nodiscard]] bool is_late() const { return backlog_bytes_.load() > kLateBytes; }

  // --- This thread ---

  // The message stands behind the replies that the client is owed.
  void send(Client& client, std::string_view bytes);
  // True when the request would end the client's listening before it has received all that was
  // published until now: it is paused for a moment.
  [[nodiscard]] bool pauses_listener(Client& client, Args args);
  // Pauses the client until its awaited_thread has delivered its current backlog.
  void pause_publisher(Client& client);

 private:
  void hear(Client& client, const Publication& publication);
  // Sends messages that were put into the client's buffer.
  void send_heard(Client& client);

  EventLoop& loop_;
  const ClientTable& clients_;
  RunQueue& queue_;
  ClientSockets& sockets_;
  const std::function<void(uint64_t)> resume_;
  std::atomic<int64_t> backlog_bytes_{0};
};

}  // namespace dyno
