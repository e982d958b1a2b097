// SPDX-License-Identifier: Apache-2.0
#include "src/admin/admin_server.h"

#include <string_view>

#include "protocol/number.h"
#include "protocol/words.h"
#include "src/acl/secrets.h"
#include "src/admin/admin_pages.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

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

// A bearer token, or the password of basic authentication.
std::optional<std::string> password_of(const HttpRequest& request) {
  const std::string_view value = request.header("Authorization").value_or("");
  const std::string_view scheme = value.substr(0, value.find(' '));
  const std::string_view credentials = without_margins(value.substr(scheme.size()));
  if (is_word(scheme, "Bearer")) return std::string(credentials);
  const std::optional<std::string> pair =
      is_word(scheme, "Basic") ? decode_base64(credentials) : std::nullopt;
  const size_t colon = pair ? pair->find(':') : std::string::npos;
  return colon == std::string::npos ? std::nullopt : std::optional(pair->substr(colon + 1));
}

bool shows_password(const HttpRequest& request, const std::string& password) {
  const std::optional<std::string> given = password_of(request);
  // Digests have one length, so that the time tells nothing of the password's.
  return given && is_same_secret(sha256_hex(*given), sha256_hex(password));
}

HttpResponse wrong_method(std::string_view allowed) {
  return {.status = 405,
          .body = "expected one of " + std::string(allowed) + "\n",
          .headers = {{"Allow", allowed}}};
}

}  // namespace

AdminServer::AdminServer(Server& server)
    : server_(server),
      admin_("admin", [this](const HttpRequest& request) { return answer(request, false); }),
      monitor_("monitor", [this](const HttpRequest& request) { return answer(request, true); }) {}

std::optional<std::string> AdminServer::open() {
  const Log& log = server_.log();
  if (const std::string address = server_.config().monitor.listen.get(); !address.empty()) {
    if (auto error = monitor_.start(address)) return "monitor.listen: " + *error;
    log.write(LogLevel::kNotice, "the monitoring port is open",
              {{"port", std::to_string(monitor_.port())}});
  }
  const std::string address = server_.config().admin.listen.get();
  if (address.empty()) return std::nullopt;
  if (auto error = admin_.start(address)) {
    if (address != kAdminListenDefault) return "admin.listen: " + *error;
    log.write(LogLevel::kWarning, "the admin port is not open: " + *error);
    return std::nullopt;
  }
  log.write(LogLevel::kNotice, "the admin port is open", {{"port", std::to_string(admin_.port())}});
  return std::nullopt;
}

void AdminServer::close() {
  admin_.close();
  monitor_.close();
}

HttpResponse AdminServer::answer(const HttpRequest& request, bool is_read_only) const {
  const std::string_view method = request.method;
  const bool may_change = method == "GET" || method == "POST";
  if (is_changing_path(request.path)) {
    if (is_read_only) return {.status = 403, .body = "this port is read-only: see admin.listen\n"};
    return may_change ? change(request) : wrong_method(kChangeMethods);
  }
  if (!may_change && method != "HEAD" && method != "OPTIONS") return wrong_method(kReadMethods);
  // Balancers check with OPTIONS, so it has the status of GET.
  const bool is_of_server = method == "OPTIONS" && request.path == "*";
  HttpResponse page = admin_page(server_, {.path = is_of_server ? "/healthz" : request.path,
                                           .host = request.header("Host").value_or(""),
                                           .wants_html = wants_html(request),
                                           .is_loading = is_loading_.load(),
                                           .is_read_only = is_read_only});
  if (method == "OPTIONS") page.headers.emplace_back("Allow", kReadMethods);
  return page;
}

HttpResponse AdminServer::change(const HttpRequest& request) const {
  if (is_loading_.load()) return {.status = 503, .body = "LOADING\n"};
  const auto log = [&](LogLevel level, std::string_view message) {
    server_.log().write(
        level, message,
        {{"path", std::string(request.path)}, {"caller", std::string(request.caller)}});
  };
  // It may be another origin's web page that asks.
  if (is_from_browser(request)) return {.status = 403, .body = "not from a web page\n"};
  const std::string password = server_.config().admin.password.get();
  if (!password.empty() && !shows_password(request, password)) {
    log(LogLevel::kWarning, "a change without the right admin.password is refused");
    return {.status = 401,
            .body = "expected admin.password, as a bearer token or by basic authentication\n",
            .headers = {{"WWW-Authenticate", "Basic realm=\"dyno\", charset=\"UTF-8\""}}};
  }
  HttpResponse page = admin_change(server_, request.path);
  if (page.status == 200) log(LogLevel::kNotice, "changed through the admin port");
  return page;
}

}  // namespace dyno
