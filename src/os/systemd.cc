// SPDX-License-Identifier: Apache-2.0
#include "src/os/systemd.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "src/os/named_thread.h"

namespace dyno {
namespace {

std::string notify_socket() {
  const char* path = std::getenv("NOTIFY_SOCKET");
  return path == nullptr ? "" : path;
}

std::string timeout_extension(std::chrono::microseconds time) {
  return "EXTEND_TIMEOUT_USEC=" + std::to_string(time.count());
}

// Returns errno, or 0. A path that begins with @ is in the abstract namespace.
int send_datagram(const std::string& path, std::string_view message) {
  sockaddr_un address{.sun_family = AF_UNIX};
  if (path.size() >= sizeof(address.sun_path)) return ENAMETOOLONG;
  path.copy(address.sun_path, path.size());
  if (path.starts_with('@')) address.sun_path[0] = '\0';
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  // A busy systemd is waited for, but one that does not read must not keep the node from stopping.
  const timeval patience{.tv_sec = 5};
  ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
  const auto* to = reinterpret_cast<const sockaddr*>(&address);
  const ssize_t sent =
      TEMP_FAILURE_RETRY(::sendto(fd, message.data(), message.size(), 0, to, length));
  const int error = sent < 0 ? errno : 0;
  ::close(fd);
  return error;
}

}  // namespace

bool Systemd::supervises() {
  return !notify_socket().empty();
}

Systemd::Systemd(std::function<void(const std::string&)> on_failure)
    : socket_path_(notify_socket()), on_failure_(std::move(on_failure)) {}

Systemd::~Systemd() {
  end_watch();
}

void Systemd::await(Obstacle obstacle) {
  if (socket_path_.empty()) return;
  end_watch();
  thread_ = start_thread("systemd", [this, obstacle = std::move(obstacle)] { watch(obstacle); });
}

void Systemd::extend_timeout(std::chrono::milliseconds time) {
  if (socket_path_.empty()) return;
  const std::lock_guard lock(mutex_);  // The watch may be sending.
  send(timeout_extension(time));
}

void Systemd::stop() {
  if (socket_path_.empty()) return;
  end_watch();
  send("STOPPING=1\nSTATUS=stopping");
}

void Systemd::watch(const Obstacle& obstacle) {
  constexpr std::chrono::milliseconds kLook{100};
  constexpr int kLooksPerReport = 10;
  constexpr std::chrono::seconds kExtension{30};
  std::unique_lock lock(mutex_);
  for (int64_t looks = 0;; ++looks) {
    const std::string status = obstacle();
    if (status.empty()) return send("READY=1\nSTATUS=serving");
    if (looks % kLooksPerReport == 0)
      send("STATUS=" + status + "\n" + timeout_extension(kExtension));
    if (wake_.wait_for(lock, kLook, [this] { return ends_watch_; })) return;
  }
}

void Systemd::end_watch() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    ends_watch_ = true;
  }
  wake_.notify_one();
  thread_.join();
  ends_watch_ = false;
}

void Systemd::send(std::string_view message) {
  const int error = send_datagram(socket_path_, message);
  if (error == 0 || !on_failure_) return;
  std::exchange(on_failure_, nullptr)(socket_path_ + ": " + std::strerror(error));
}

}  // namespace dyno
