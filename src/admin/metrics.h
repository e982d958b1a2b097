// SPDX-License-Identifier: Apache-2.0
//
// The state of the server in the text format of Prometheus, version 0.0.4: the numbers of INFO,
// and labelled series for what INFO sums up or cannot show. See docs/operating/monitoring.md.
#pragma once

#include <string>

namespace dyno {

class Server;

// Any thread.
[[nodiscard]] std::string metrics_text(Server& server);
// The few that are known while the node reads its disk, so that it does not look dead.
[[nodiscard]] std::string loading_metrics_text(Server& server);

}  // namespace dyno
