// SPDX-License-Identifier: Apache-2.0
//
// Looks up the addresses of hosts. A lookup may hang for many seconds and cannot be cancelled, so
// each host has a thread of its own while it is looked up: one name does not hold up another, nor
// the end of the process. Those who ask meanwhile share the result. Thread-safe.
#pragma once

#include <sys/socket.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace dyno {

class Resolver {
 public:
  static constexpr size_t kLookupsMax = 128;  // At once; further ones fail.

  // If there is no address, the error says why.
  using Done = std::function<void(std::string error, std::vector<sockaddr_storage>)>;

  Resolver();
  ~Resolver() { stop(); }
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // `done` is called in any thread, and must not use the resolver.
  void resolve(const std::string& host, uint16_t port, Done done);
  // Afterwards no `done` is called.
  void stop();

 private:
  struct Lookups;

  std::shared_ptr<Lookups> lookups_;  // Their threads may outlive the resolver.
};

}  // namespace dyno
