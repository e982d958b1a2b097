// SPDX-License-Identifier: Apache-2.0
#include "src/admin/viewer.h"

#include <algorithm>

#include "protocol/number.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/acl/secrets.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

// `address` may have a port.
bool names_loopback(std::string_view address) {
  if (address.starts_with("[::1]") || address.starts_with("[::ffff:127.")) return true;
  const std::string_view host = address.substr(0, address.find(':'));
  return host == "localhost" ||
         (host.starts_with("127.") && host.find_first_not_of("0123456789.") == host.npos);
}

// A page of another site can make its own name lead here, but not send another as Host. And a
// proxy on this machine may serve anybody.
bool is_local(const HttpRequest& request) {
  return names_loopback(request.caller) &&
         names_loopback(request.header("Host").value_or("localhost")) &&
         !request.header("X-Forwarded-For") && !request.header("Forwarded");
}

}  // namespace

std::optional<Credentials> Credentials::of(const HttpRequest& request) {
  const std::string_view value =
      request.header(kOwnHeader).value_or(request.header("Authorization").value_or(""));
  const std::string_view scheme = value.substr(0, value.find(' '));
  const std::string_view text = without_margins(value.substr(scheme.size()));
  if (is_word(scheme, "Bearer")) return Credentials{"", std::string(text)};
  const std::optional<std::string> pair =
      is_word(scheme, "Basic") ? decode_base64(text) : std::nullopt;
  const size_t colon = pair ? pair->find(':') : std::string::npos;
  if (colon == std::string::npos) return std::nullopt;
  return Credentials{pair->substr(0, colon), pair->substr(colon + 1)};
}

bool Credentials::has_password(const std::string& expected) const {
  // Digests have one length, so that the time tells nothing of the password's.
  return is_same_secret(sha256_hex(password), sha256_hex(expected));
}

std::optional<Viewer> Viewer::of(const Config& config, const Acl& acl, const HttpRequest& request,
                                 bool is_admin_port) {
  const std::string admin_password = config.admin.password.get();
  const std::optional<Credentials> given = Credentials::of(request);
  Viewer viewer;
  if (!given) {
    const bool is_trusted = is_admin_port && admin_password.empty() && is_local(request);
    if (!is_trusted || acl.requires_password()) return viewer;
    viewer.name_ = "default";
    viewer.rules_ = acl.default_user()->rules();
    return viewer;
  }
  if (!admin_password.empty() && given->has_password(admin_password)) {
    viewer.name_ = "admin";
    viewer.sees_all_ = true;
    return viewer;
  }
  const Acl::UserPtr user = acl.find(given->user.empty() ? "default" : given->user);
  if (user == nullptr || acl.doubts(user->name())) return std::nullopt;
  viewer.name_ = user->name();
  viewer.rules_ = user->rules();
  // Such a user accepts any password, and the HTTP ports may be open wider than the clients' port.
  if (viewer.rules_->needs_no_password || !viewer.rules_->accepts(given->password)) {
    return std::nullopt;
  }
  return viewer;
}

bool Viewer::may_see_key(int db, std::string_view name, bool is_cut) const {
  if (rules_ == nullptr) return sees_all_;
  const std::string_view words[] = {"TYPE", name};
  const CommandSpec& spec = *rules_->table->find(words);
  return is_cut ? rules_->reads_all(spec, words, db)
                : rules_->check(spec, words, db).what == AclDenial::What::kNothing;
}

bool Viewer::may_see_slow_log() const {
  const std::string_view words[] = {"SLOWLOG", "GET"};
  return may_run(words);
}

bool Viewer::may_run(Args words) const {
  if (rules_ == nullptr) return sees_all_;
  return rules_->check(*rules_->table->find(words), words, /*db=*/0).what ==
         AclDenial::What::kNothing;
}

}  // namespace dyno
