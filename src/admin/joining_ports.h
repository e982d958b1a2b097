// SPDX-License-Identifier: Apache-2.0
//
// The two HTTP ports while the process waits to be admitted to a ring, and has no server yet. They
// tell probes that it runs, and is not ready.
#pragma once

#include <optional>
#include <string>

#include "src/admin/http_server.h"
#include "src/config/config.h"

namespace dyno {

class JoiningPorts {
 public:
  JoiningPorts();

  // Serves until it is destroyed. Fails where AdminServer::open() would.
  [[nodiscard]] std::optional<std::string> open(const Config& config);

 private:
  HttpServer admin_;
  HttpServer monitor_;
};

}  // namespace dyno
