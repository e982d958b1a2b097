// SPDX-License-Identifier: Apache-2.0
#include "src/admin/host_check.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <string>

#include "protocol/glob.h"
#include "protocol/number.h"

namespace dyno {
namespace {

// Without its port, or what follows that in a seed, and without the dot of the root.
std::string bare_host(std::string_view address) {
  std::string host = to_lower(address.substr(0, address.find(':')));
  if (host.ends_with('.')) host.pop_back();
  return host;
}

bool is_private_name(const std::string& host) {
  constexpr std::string_view kEnds[] = {".localhost", ".local", ".internal", ".home.arpa", ".svc"};
  const bool is_address = host.find_first_not_of("0123456789.") == host.npos;
  return is_address || host.find('.') == host.npos ||
         std::ranges::any_of(kEnds, [&](std::string_view end) { return host.ends_with(end); });
}

}  // namespace

bool is_known_host(const Config& config, std::string_view header) {
  const std::string host = bare_host(header);
  if (header.starts_with('[') || is_private_name(host)) return true;
  for (const std::string& pattern : split_config_list(config.admin.hosts.get())) {
    if (glob_match(bare_host(pattern), host, /*ignore_case=*/true)) return true;
  }
  std::array<char, 256> machine{};
  ::gethostname(machine.data(), machine.size() - 1);
  std::string own = machine.data();
  for (const ConfigText* text :
       {&config.admin.listen, &config.monitor.listen, &config.client.listen,
        &config.client.announce, &config.peer.listen, &config.ring.node, &config.ring.seeds}) {
    own += " " + text->get();
  }
  return std::ranges::any_of(split_config_list(own),
                             [&](const std::string& each) { return bare_host(each) == host; });
}

}  // namespace dyno
