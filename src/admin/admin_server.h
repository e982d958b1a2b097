// SPDX-License-Identifier: Apache-2.0
//
// The two HTTP ports, and who may do what on them. Both serve the pages of admin_pages.h to all.
// The paths that change something are refused on monitor.listen. On admin.listen they take GET or
// POST, no browser, and a caller who may administer (viewer.h); each use is in the audit log.
// Both also serve the console's data (console_data.h), below /console/.
//
// Each port has its own thread and connections, so that monitoring cannot keep an operator out.
#pragma once

#include <atomic>
#include <optional>
#include <string>

#include "src/admin/admin_pages.h"
#include "src/admin/http_server.h"
#include "src/admin/ring_monitor.h"

namespace dyno {

class Log;

class AdminServer {
 public:
  struct Parts {
    const Config& config;
    const Log& log;
    Acl& acl;
    const LatePointer<RingNode>& ring;
    PageSources pages;
    RingMonitor::Parts monitor;
  };
  explicit AdminServer(const Parts& parts);

  // Binds the addresses that are set, and starts to serve.
  [[nodiscard]] std::optional<std::string> open();
  // Until this is called, it only tells that the process runs.
  void end_loading();
  void close();

 private:
  [[nodiscard]] HttpResponse answer(const HttpRequest& request, bool is_read_only);
  [[nodiscard]] HttpResponse console_data(const HttpRequest& request, bool is_read_only);
  [[nodiscard]] HttpResponse change(const HttpRequest& request) const;
  void audit_wrong_password(const HttpRequest& request) const;

  const Parts parts_;
  std::atomic<bool> is_loading_{true};
  RingMonitor ring_monitor_;
  HttpServer admin_;
  HttpServer monitor_;
};

}  // namespace dyno
