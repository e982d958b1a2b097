// SPDX-License-Identifier: Apache-2.0
//
// The pages of the admin port: Dynomite's paths, and those that monitoring and orchestration
// systems request. Nothing here touches a socket.
//
//   /                      the console for a browser; otherwise the same as /info
//   /ping                  OK
//   /healthz               200 while the process runs
//   /readyz                200 while clients should be sent here, else 503
//   /info                  INFO's fields as one JSON object
//   /metrics               INFO's numbers, in Prometheus' text format
//   /cluster_describe      the ring's nodes as JSON
//   /ring, /ring.json      RING STATUS
//   /get_consistency       the consistency levels
//   /set_consistency/<read|write>/<level>
//   /state/get_state       what this node is: NORMAL, LOADING ...
//   /state/<standby|writes_only|resuming|normal>      requests that state
//   /help                  these paths
#pragma once

#include <string>
#include <string_view>

namespace dyno {

class Server;

struct AdminRequest {
  std::string_view path;
  bool from_browser = false;  // May come from another origin's web page: it must change nothing.
  bool wants_html = false;
  bool is_loading = false;  // The server has not started its threads yet.
};

struct AdminPage {
  int status = 200;
  std::string_view type = "text/plain; charset=utf-8";
  std::string body;
  std::string_view policy = {};  // The page's Content-Security-Policy header.
};

[[nodiscard]] AdminPage admin_page(Server& server, const AdminRequest& request);

}  // namespace dyno
