// SPDX-License-Identifier: Apache-2.0
//
// dyno-server: reads the configuration and serves.
#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <new>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "engine/base/limits.h"
#include "engine/memory/span.h"
#include "protocol/check.h"
#include "protocol/redis_version.h"
#include "src/admin/joining_ports.h"
#include "src/commands/all_commands.h"
#include "src/commands/command_page.h"
#include "src/config/config.h"
#include "src/config_check.h"
#include "src/delta_dump.h"
#include "src/import_program.h"
#include "src/os/control_group.h"
#include "src/os/daemon.h"
#include "src/os/systemd.h"
#include "src/restore_program.h"
#include "src/server.h"
#include "src/server/ring_start.h"
#include "src/stats/log.h"

namespace {

// The bounds of a script's recursion count on this size. The default follows `ulimit -s`, and is
// only 2 MiB where that is unlimited.
void set_stack_of_threads() {
  constexpr size_t kStackBytes = size_t{8} << 20;
  pthread_attr_t attributes;
  size_t bytes = 0;
  DYNO_CHECK(pthread_getattr_default_np(&attributes) == 0);
  pthread_attr_getstacksize(&attributes, &bytes);
  pthread_attr_setstacksize(&attributes, std::max(bytes, kStackBytes));
  DYNO_CHECK(pthread_setattr_default_np(&attributes) == 0);
  pthread_attr_destroy(&attributes);
}

// The standard library and RocksDB throw when the system refuses them a thread or memory.
[[noreturn]] void explain_exception() {
  try {
    if (std::current_exception()) throw;
  } catch (const std::bad_alloc&) {
    std::fputs("out of memory: see ulimit -v and memory.maxmemory\n", stderr);
  } catch (const std::exception& error) {
    const auto* refusal = dynamic_cast<const std::system_error*>(&error);
    if (refusal != nullptr && refusal->code() == std::errc::resource_unavailable_try_again) {
      std::fputs("the system refuses a thread: see ulimit -u, pids.max and server.threads\n",
                 stderr);
      std::_Exit(1);
    }
    std::fprintf(stderr, "unexpected exception: %s\n", error.what());
  }
  std::abort();
}

// The findings go where the warnings go, so that the output stays one line for scripts.
int end_check(dyno::Config& config, const dyno::Limits& limits,
              const dyno::ConfigTable::LoadResult& loaded) {
  const auto [error, review] = dyno::check_config(config, limits);
  std::fputs((loaded.err + (error ? *error + "\n" : review)).c_str(), stderr);
  if (error) return dyno::kExitBadConfig;
  std::fputs(loaded.out.c_str(), stdout);
  return 0;
}

// The kernel shows the memory in which a process got its arguments and its environment.
void hide_from_process_list(std::span<const std::string_view> secrets) {
  for (const std::string_view secret : secrets) {
    std::fill_n(const_cast<char*>(secret.data()), secret.size(), '*');
  }
}

// Where the log goes, and whether the process stays in the foreground.
bool settle_process(const dyno::Config& config, dyno::Daemon& daemon) {
  const dyno::Log log(config.log);
  // Whoever has started the process is to see these errors.
  const int terminal = ::fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  std::optional<std::string> error = log.open_file();
  ::dup2(terminal, STDERR_FILENO);
  ::close(terminal);
  if (!error && config.server.daemonize && !dyno::Systemd::supervises()) {
    error = daemon.detach(config.log.file.get());
    if (error) error = "server.daemonize: " + *error;
  }
  if (!error) error = log.open_file();
  if (error) std::fprintf(stderr, "cannot start: %s\n", error->c_str());
  return !error;
}

dyno::RingStart find_own_ring(dyno::Config& config, dyno::ConfigTable& table,
                              const dyno::Limits& limits) {
  if (const std::optional<std::string> error = dyno::check_config(config, limits).error) {
    return {.error = *error, .exit_code = dyno::kExitBadConfig};
  }
  dyno::JoiningPorts ports;
  return dyno::find_ring(config, table, limits, [&] { return ports.open(config); });
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 2 && std::string_view(argv[1]) == "--print-commands") {
    std::fputs(dyno::command_page(dyno::all_commands()).c_str(), stdout);
    return 0;
  }
  if (argc == 3 && std::string_view(argv[1]) == "--dump-delta") {
    return dyno::dump_deltas(argv[2]) ? 0 : 1;
  }
  if (argc >= 2 && std::string_view(argv[1]) == "--import") {
    return dyno::run_import_program({argv + 2, static_cast<size_t>(argc - 2)});
  }
  if (argc >= 2 && std::string_view(argv[1]) == "--restore") {
    return dyno::run_restore_program({argv + 2, static_cast<size_t>(argc - 2)});
  }
  if (argc >= 2 && std::string_view(argv[1]) == "--list-backups") {
    return dyno::run_list_program({argv + 2, static_cast<size_t>(argc - 2)});
  }
  dyno::Config config;
  dyno::Limits limits;
  dyno::ConfigTable table(config, limits);
  std::vector<const char*> environment;
  for (char** entry = ::environ; *entry != nullptr; ++entry) environment.push_back(*entry);
  const dyno::ConfigTable::LoadResult loaded =
      table.load({argv + 1, static_cast<size_t>(argc - 1)}, environment);
  hide_from_process_list(loaded.secrets);
  if (loaded.is_checked) return end_check(config, limits, loaded);
  std::fputs(loaded.out.c_str(), stdout);
  std::fputs(loaded.err.c_str(), stderr);
  if (!loaded.serve) return loaded.exit_code;
  dyno::Daemon daemon;
  if (!settle_process(config, daemon)) return 1;
  for (const std::string& notice : loaded.notices) {
    dyno::Log(config.log).write(dyno::LogLevel::kNotice, notice);
  }
  for (const std::string& warning : loaded.warnings) {
    dyno::Log(config.log).write(dyno::LogLevel::kWarning, warning);
  }
  dyno::announce_redis_version(config.server.redis_version.get());
  set_stack_of_threads();
  dyno::memory::reserve_span_range();
  std::set_terminate(explain_exception);
  // Writing to a closed connection then makes the write fail, instead of ending the process.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);  // Likewise for a file that grows too large.
  std::signal(SIGHUP, SIG_IGN);   // As in Redis: tools that rotate logs send it.
  limits.machine_bytes = dyno::usable_memory_bytes();
  dyno::RingStart start = find_own_ring(config, table, limits);
  if (!start.error.empty()) {
    const dyno::Log log(config.log);
    log.write(dyno::LogLevel::kWarning, "cannot start: " + start.error);
    log.flush(/*patience_ms=*/1000);
    return start.exit_code;
  }
  dyno::Server server(config, table, limits, std::move(start.membership));
  const int exit_code = server.run(daemon);
  dyno::Log(config.log).flush(/*patience_ms=*/1000);
  return exit_code;
}
