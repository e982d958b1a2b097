// SPDX-License-Identifier: Apache-2.0
//
// Tells systemd how far the start and the stop of a service with Type=notify have come, as
// sd_notify(3) describes. Does nothing, and starts no thread, unless NOTIFY_SOCKET is set.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

namespace dyno {

// For one thread.
class Systemd {
 public:
  // Says what the start is waiting for; empty: for nothing, the service is ready.
  using Obstacle = std::function<std::string()>;

  [[nodiscard]] static bool supervises();

  // `on_failure` is told why, the first time that a message cannot be sent. Any thread may call it.
  explicit Systemd(std::function<void(const std::string&)> on_failure);
  ~Systemd();
  Systemd(const Systemd&) = delete;
  Systemd& operator=(const Systemd&) = delete;

  // Another thread asks `obstacle` until the service is ready, or until the next await() or stop().
  // Meanwhile the start does not time out.
  void await(Obstacle obstacle);
  // If systemd is waiting for the process to end, it waits at least so long from now.
  void extend_timeout(std::chrono::milliseconds time);
  // There is no way back: systemd kills a process that goes on.
  void stop();

 private:
  void watch(const Obstacle& obstacle);
  void end_watch();
  void send(std::string_view message);

  const std::string socket_path_;
  std::function<void(const std::string&)> on_failure_;
  std::mutex mutex_;
  std::condition_variable wake_;
  bool ends_watch_ = false;  // Guarded by mutex_.
  std::thread thread_;
};

}  // namespace dyno
