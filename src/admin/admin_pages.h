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
//   /metrics               for Prometheus
//   /cluster_describe      the ring's nodes as JSON
//   /ring, /ring.json      RING STATUS
//   /get_consistency       the consistency levels
//   /set_consistency/<read|write>/<level>
//   /state/get_state       what this node is: NORMAL, LOADING ...
//   /state/<standby|writes_only|resuming|normal>      requests that state
//   /help                  these paths
#pragma once

#include <string_view>

#include "src/admin/dynomite_pages.h"
#include "src/admin/http_server.h"
#include "src/admin/metrics.h"

namespace dyno {

class IndexKeeper;
class ConfigTable;

struct PageSources {
  const Config& config;
  ConfigTable& config_table;
  const Info& info;
  const LatePointer<RingNode>& ring;
  const IndexKeeper& index_keeper;
  MetricSources metrics;
  DynomiteSources dynomite;
};

struct AdminRequest {
  std::string_view path;
  std::string_view host;  // The header of that name.
  bool wants_html = false;
  bool is_loading = false;    // The server has not started its threads yet.
  bool is_read_only = false;  // The port refuses changes, so /help leaves them out.
};

using AdminPage = HttpResponse;

// Changes nothing, whatever the path.
[[nodiscard]] AdminPage admin_page(const PageSources& sources, const AdminRequest& request);

[[nodiscard]] bool is_changing_path(std::string_view path);
// The status is 200 if the change is made. REQUIRES: is_changing_path(path); the server has loaded.
[[nodiscard]] AdminPage admin_change(const PageSources& sources, std::string_view path);

}  // namespace dyno
