// SPDX-License-Identifier: Apache-2.0
//
// What the caller of an HTTP port may see of users' data, and change: as much as the commands of a
// user of this node would.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "src/acl/acl_user.h"
#include "src/admin/http_server.h"

namespace dyno {

class Acl;
struct Config;

// Of an Authorization header: basic authentication, or a bearer token, which has no user.
struct Credentials {
  // Outranks the usual one, which a proxy in front of the console may need for its own sign-in.
  static constexpr std::string_view kOwnHeader = "Dyno-Authorization";

  std::string user;
  std::string password;

  [[nodiscard]] static std::optional<Credentials> of(const HttpRequest& request);
  [[nodiscard]] bool has_password(const std::string& expected) const;
};

class Viewer {
 public:
  // Sees nothing.
  Viewer() = default;

  // Nothing if the request has credentials that are neither admin.password, which sees all, nor
  // those of a user with a password.
  //
  // Without credentials it is the default user only where a client would be that: on this machine,
  // and if that user needs no password. And only on the admin port, unless that has a password.
  [[nodiscard]] static std::optional<Viewer> of(const Config& config, const Acl& acl,
                                                const HttpRequest& request, bool is_admin_port);

  // Empty: nobody.
  [[nodiscard]] const std::string& name() const { return name_; }
  // `is_cut`: the name goes on.
  [[nodiscard]] bool may_see_key(int db, std::string_view name, bool is_cut) const;
  [[nodiscard]] bool may_see_slow_log() const;
  // REQUIRES: the words are those of a command.
  [[nodiscard]] bool may_run(Args words) const;

 private:
  std::string name_;
  bool sees_all_ = false;
  std::shared_ptr<const AclRules> rules_;
};

}  // namespace dyno
