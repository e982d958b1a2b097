// SPDX-License-Identifier: Apache-2.0
#include "src/os/daemon.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "src/os/process_memory.h"

namespace dyno {
namespace {

[[noreturn]] void await_daemon(pid_t child, int from_child, const std::string& log_file) {
  char byte = 0;
  if (TEMP_FAILURE_RETRY(::read(from_child, &byte, 1)) == 1) std::_Exit(0);
  int status = 0;
  const bool has_code =
      TEMP_FAILURE_RETRY(::waitpid(child, &status, 0)) == child && WIFEXITED(status);
  std::fprintf(stderr, "the server has ended while it started; %s%s\n",
               log_file.empty() ? "set logfile to see why" : "see ", log_file.c_str());
  std::_Exit(has_code ? WEXITSTATUS(status) : 1);
}

}  // namespace

void Daemon::remove_pid_file() {
  if (!pid_file_.empty()) ::unlink(pid_file_.c_str());
}

std::optional<std::string> Daemon::detach(const std::string& log_file) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return std::strerror(errno);
  const int nowhere = ::open("/dev/null", O_RDWR);
  const pid_t child = nowhere < 0 ? -1 : ::fork();
  if (child < 0) return std::strerror(errno);
  ::close(ends[child == 0 ? 0 : 1]);
  if (child != 0) await_daemon(child, ends[0], log_file);
  to_parent_ = ends[1];
  ::setsid();
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) ::dup2(nowhere, fd);
  if (nowhere > STDERR_FILENO) ::close(nowhere);
  resume_allocator_after_fork();
  return std::nullopt;
}

void Daemon::announce_ready() {
  if (to_parent_ < 0) return;
  // It fails only if nobody waits any more.
  [[maybe_unused]] const ssize_t written = ::write(to_parent_, "", 1);
  ::close(std::exchange(to_parent_, -1));
}

std::optional<std::string> Daemon::write_pid_file(const std::string& path) {
  std::FILE* const file = std::fopen(path.c_str(), "we");
  if (file == nullptr) return std::strerror(errno);
  pid_file_ = path;
  std::fprintf(file, "%d\n", ::getpid());
  if (std::fclose(file) != 0) return std::strerror(errno);
  return std::nullopt;
}

}  // namespace dyno
