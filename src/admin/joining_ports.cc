// SPDX-License-Identifier: Apache-2.0
#include "src/admin/joining_ports.h"

namespace dyno {
namespace {

HttpResponse page_while_joining(const HttpRequest& request) {
  if (request.path == "/ping") return {.body = "OK\n"};
  if (request.path == "/healthz" || request.path == "*") return {.body = "ok\n"};
  return {.status = 503, .body = "LOADING, asking to join the ring\n"};
}

}  // namespace

JoiningPorts::JoiningPorts()
    : admin_("admin", page_while_joining), monitor_("monitor", page_while_joining) {}

std::optional<std::string> JoiningPorts::open(const Config& config) {
  if (const std::string address = config.monitor.listen.get(); !address.empty()) {
    if (auto error = monitor_.start(address)) return "monitor.listen: " + *error;
  }
  if (const std::string address = config.admin.listen.get(); !address.empty()) {
    const std::optional<std::string> error = admin_.start(address);
    if (error && address != kAdminListenDefault) return "admin.listen: " + *error;
  }
  return std::nullopt;
}

}  // namespace dyno
