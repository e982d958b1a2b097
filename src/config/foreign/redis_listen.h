// SPDX-License-Identifier: Apache-2.0
//
// Redis' bind, port, tls-port and unixsocket, which together make client.listen and
// client.tls_listen. Each changes only its part of the addresses that earlier sources have set.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/config/config.h"
#include "src/config/foreign/redis_conf.h"
#include "src/config/foreign/translation.h"

namespace dyno {

class RedisListen {
 public:
  [[nodiscard]] static bool takes(std::string_view name);

  // REQUIRES: takes(directive.name); it has a word.
  void read(const RedisDirective& directive, Translation& out);

  // Lays what was read since the last call over the addresses of `client`. An address of bind that
  // begins with a dash is left out if this machine does not have it. `dir` is where a relative path
  // begins.
  void apply(const Config::Client& client, const std::filesystem::path& dir, Translation& out);

 private:
  struct Given {
    std::string place;  // Of the last directive; empty if there was none.
    std::optional<std::vector<std::string>> hosts;
    std::optional<uint16_t> port;  // 0: no TCP, as in Redis.
    std::optional<uint16_t> tls_port;
    std::optional<std::string> socket;
  };

  Given given_;
  // Of the last TCP addresses: they outlast "port 0".
  std::vector<std::string> hosts_;
};

}  // namespace dyno
