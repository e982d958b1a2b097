// SPDX-License-Identifier: Apache-2.0
#include "src/stats/system_log.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

#include <cerrno>
#include <string>

namespace dyno {
namespace {

int syslog_priority(int facility, LogLevel level) {
  constexpr int kSeverities[] = {LOG_DEBUG, LOG_INFO, LOG_NOTICE, LOG_WARNING};
  constexpr int kFacilities[] = {LOG_USER,   LOG_LOCAL0, LOG_LOCAL1, LOG_LOCAL2, LOG_LOCAL3,
                                 LOG_LOCAL4, LOG_LOCAL5, LOG_LOCAL6, LOG_LOCAL7};
  return kFacilities[facility] | kSeverities[static_cast<size_t>(level)];
}

}  // namespace

bool send_to_syslog(const Config::Log& config, LogLevel level, std::string_view line) {
  // It is not connected, so that a syslog that has restarted gets the next line.
  static const int socket = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  const std::string path = config.syslog_socket.get();
  if (path.size() >= sizeof address.sun_path) {
    errno = ENAMETOOLONG;
    return false;
  }
  path.copy(address.sun_path, path.size());
  // Syslog adds the time.
  const std::string message = "<" + std::to_string(syslog_priority(config.syslog_facility, level)) +
                              ">" + config.syslog_ident.get() + "[" + std::to_string(::getpid()) +
                              "]: " + std::string(line);
  return ::sendto(socket, message.data(), message.size(), MSG_NOSIGNAL,
                  reinterpret_cast<const sockaddr*>(&address), sizeof address) >= 0;
}

}  // namespace dyno
