// SPDX-License-Identifier: Apache-2.0
#include "src/admin/admin_server.h"

#include <string_view>

#include "protocol/number.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/admin/admin_pages.h"
#include "src/admin/console_data.h"
#include "src/admin/host_check.h"
#include "src/config/config.h"
#include "src/stats/audit_log.h"
#include "src/stats/log.h"

namespace dyno {
namespace {

constexpr std::string_view kConsolePath = "/console/";
constexpr std::string_view kReadMethods = "GET, HEAD, OPTIONS, POST";
constexpr std::string_view kChangeMethods = "GET, POST";

// A request for an image names no origin. But all browsers call themselves Mozilla, and a page
// cannot change that in a request to another origin.
bool is_from_browser(const HttpRequest& request) {
  return request.header("Origin") ||
         to_lower(request.header("User-Agent").value_or("")).starts_with("mozilla/");
}

// Browsers accept HTML when a user opens a page; programs that read metrics do not ask for it.
bool wants_html(const HttpRequest& request) {
  return to_lower(request.header("Accept").value_or("")).find("text/html") != std::string::npos;
}

// Probes and scrapers come by any name, and a page learns little from these.
bool takes_any_host(std::string_view path, bool is_read_only) {
  return path == "/ping" || path == "/healthz" || path == "/readyz" || path == "*" ||
         (is_read_only && path.starts_with("/metrics"));
}

HttpResponse wrong_method(std::string_view allowed) {
  return {.status = 405,
          .body = "expected one of " + std::string(allowed) + "\n",
          .headers = {{"Allow", allowed}}};
}

}  // namespace

AdminServer::AdminServer(const Parts& parts)
    : parts_(parts),
      ring_monitor_(parts.monitor),
      admin_("admin", [this](const HttpRequest& request) { return answer(request, false); }),
      monitor_("monitor", [this](const HttpRequest& request) { return answer(request, true); }) {}

std::optional<std::string> AdminServer::open() {
  const Log& log = parts_.log;
  if (const std::string address = parts_.config.monitor.listen.get(); !address.empty()) {
    if (auto error = monitor_.start(address)) return "monitor.listen: " + *error;
    log.write(LogLevel::kNotice, "the monitoring port is open",
              {{"port", std::to_string(monitor_.port())}});
  }
  const std::string address = parts_.config.admin.listen.get();
  if (address.empty()) return std::nullopt;
  if (auto error = admin_.start(address)) {
    if (address != kAdminListenDefault) return "admin.listen: " + *error;
    log.write(LogLevel::kWarning, "the admin port is not open: " + *error);
    return std::nullopt;
  }
  log.write(LogLevel::kNotice, "the admin port is open", {{"port", std::to_string(admin_.port())}});
  return std::nullopt;
}

void AdminServer::end_loading() {
  ring_monitor_.start();
  is_loading_.store(false);
}

void AdminServer::close() {
  admin_.close();
  monitor_.close();
  ring_monitor_.stop();
}

HttpResponse AdminServer::answer(const HttpRequest& request, bool is_read_only) {
  const std::string_view method = request.method;
  const bool may_change = method == "GET" || method == "POST";
  if (!takes_any_host(request.path, is_read_only) &&
      !is_known_host(parts_.config, request.header("Host").value_or(""))) {
    return {.status = 403, .body = "expected an address as Host, or a name that admin.hosts has\n"};
  }
  if (is_changing_path(request.path)) {
    if (is_read_only) return {.status = 403, .body = "this port is read-only: see admin.listen\n"};
    return may_change ? change(request) : wrong_method(kChangeMethods);
  }
  if (!may_change && method != "HEAD" && method != "OPTIONS") return wrong_method(kReadMethods);
  if (request.path.starts_with(kConsolePath)) return console_data(request, is_read_only);
  // Balancers check with OPTIONS, so it has the status of GET.
  const bool is_of_server = method == "OPTIONS" && request.path == "*";
  HttpResponse page = admin_page(parts_.pages, {.path = is_of_server ? "/healthz" : request.path,
                                                .host = request.header("Host").value_or(""),
                                                .wants_html = wants_html(request),
                                                .is_loading = is_loading_.load(),
                                                .is_read_only = is_read_only});
  if (method == "OPTIONS") page.headers.emplace_back("Allow", kReadMethods);
  return page;
}

HttpResponse AdminServer::console_data(const HttpRequest& request, bool is_read_only) {
  if (is_loading_.load()) return {.status = 503, .body = "LOADING\n"};
  constexpr std::string_view kOfNode = "history/";
  const std::string_view what = request.path.substr(kConsolePath.size());
  const auto node =
      what.starts_with(kOfNode) ? parse_uint64(what.substr(kOfNode.size())) : std::nullopt;
  HttpResponse page{.type = "application/json"};
  const auto read = [&](RingMonitor::Interest interest, const auto& json_of) {
    ring_monitor_.read(interest, [&](const RingRecord& record) { page.body = json_of(record); });
    return page;
  };
  if (what == "overview") {
    return read(RingMonitor::Interest::kFigures, [&](const RingRecord& record) {
      return overview_json(parts_.config, parts_.ring, record);
    });
  }
  if (what == "history" || (node && *node < kNoNode)) {
    return read(RingMonitor::Interest::kFigures,
                [&](const RingRecord& record) { return history_json(record, node); });
  }
  if (what != "diagnosis") return {.status = 404, .body = "no such data of the console\n"};
  const std::optional<Viewer> viewer =
      Viewer::of(parts_.config, parts_.acl, request, !is_read_only);
  if (!viewer) {
    parts_.log.write(LogLevel::kWarning, "a wrong password is refused at the console",
                     {{"caller", std::string(request.caller)}});
    audit_wrong_password(request);
    // With Basic, a browser would ask for the password in a dialog of its own. And after any 401,
    // it forgets the password that it has for a proxy.
    return {.status = request.header(Credentials::kOwnHeader) ? 403 : 401,
            .body = "expected admin.password, or a user and its password\n",
            .headers = {{"WWW-Authenticate", "Bearer realm=\"dyno\""}}};
  }
  return read(RingMonitor::Interest::kDiagnosis,
              [&](const RingRecord& record) { return diagnosis_json(record, *viewer); });
}

HttpResponse AdminServer::change(const HttpRequest& request) const {
  if (is_loading_.load()) return {.status = 503, .body = "LOADING\n"};
  const auto log = [&](LogLevel level, std::string_view message) {
    parts_.log.write(
        level, message,
        {{"path", std::string(request.path)}, {"caller", std::string(request.caller)}});
  };
  const bool is_of_state = request.path.starts_with("/state/");
  const std::optional<Viewer> caller =
      Viewer::of(parts_.config, parts_.acl, request, /*is_admin_port=*/true);
  const auto audit = [&](AuditOutcome outcome) {
    AuditLog(parts_.log)
        .write({is_of_state ? AuditTopic::kState : AuditTopic::kSettings,
                std::string(request.path),
                {},
                caller ? caller->name() : "",
                std::string(request.caller),
                outcome});
  };
  // It may be another origin's web page that asks.
  if (is_from_browser(request)) {
    audit(AuditOutcome::kDenied);
    return {.status = 403, .body = "not from a web page\n"};
  }
  const std::string_view drain[] = {"RING", "DRAIN"};
  const std::string_view set[] = {"CONFIG", "SET", "read-consistency", "dc_quorum"};
  if (!caller || !caller->may_run(is_of_state ? Args(drain) : Args(set))) {
    log(LogLevel::kWarning, "a change through the admin port is refused");
    caller ? audit(AuditOutcome::kDenied) : audit_wrong_password(request);
    if (caller && !caller->name().empty() && Credentials::of(request)) {
      return {.status = 403,
              .body = is_of_state ? "expected a user who may run RING DRAIN\n"
                                  : "expected a user who may run CONFIG SET\n"};
    }
    return {.status = 401,
            .body =
                "expected admin.password, or a user who may administer and its password, by "
                "basic authentication\n",
            .headers = {{"WWW-Authenticate", "Basic realm=\"dyno\", charset=\"UTF-8\""}}};
  }
  HttpResponse page = admin_change(parts_.pages, request.path);
  if (page.status == 200) log(LogLevel::kNotice, "changed through the admin port");
  audit(page.status == 200 ? AuditOutcome::kOk : AuditOutcome::kFailed);
  return page;
}

void AdminServer::audit_wrong_password(const HttpRequest& request) const {
  AuditLog(parts_.log)
      .write({.action = std::string(request.path),
              .user = Credentials::of(request).value_or(Credentials()).user,
              .from = std::string(request.caller),
              .outcome = AuditOutcome::kDenied});
}

}  // namespace dyno
