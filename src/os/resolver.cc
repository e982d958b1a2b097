// SPDX-License-Identifier: Apache-2.0
#include "src/os/resolver.h"

#include <netdb.h>

#include <cstring>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "src/os/named_thread.h"

namespace dyno {

struct Resolver::Lookups {
  using Name = std::pair<std::string, uint16_t>;

  void look_up(const Name& name) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_NUMERICSERV;
    addrinfo* found = nullptr;
    const int code =
        ::getaddrinfo(name.first.c_str(), std::to_string(name.second).c_str(), &hints, &found);
    std::vector<sockaddr_storage> addresses;
    for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
      std::memcpy(&addresses.emplace_back(), each->ai_addr, each->ai_addrlen);
    }
    if (found != nullptr) ::freeaddrinfo(found);
    const std::lock_guard lock(mutex);
    const auto asked = waiting.extract(name);
    if (asked.empty()) return;
    for (const Done& done : asked.mapped()) done(code == 0 ? "" : ::gai_strerror(code), addresses);
  }

  std::mutex mutex;
  std::map<Name, std::vector<Done>> waiting;
  bool is_stopped = false;
};

Resolver::Resolver() : lookups_(std::make_shared<Lookups>()) {}

void Resolver::resolve(const std::string& host, uint16_t port, Done done) {
  const Lookups::Name name{host, port};
  const std::lock_guard lock(lookups_->mutex);
  if (lookups_->is_stopped) return;
  if (!lookups_->waiting.contains(name)) {
    if (lookups_->waiting.size() >= kLookupsMax) return done("too many lookups are under way", {});
    std::thread thread =
        try_thread("resolver", [lookups = lookups_, name] { lookups->look_up(name); });
    if (!thread.joinable()) return done("the system refuses a thread for the lookup", {});
    thread.detach();
  }
  lookups_->waiting[name].push_back(std::move(done));
}

void Resolver::stop() {
  const std::lock_guard lock(lookups_->mutex);
  lookups_->is_stopped = true;
  lookups_->waiting.clear();
}

}  // namespace dyno
