// SPDX-License-Identifier: Apache-2.0
//
// The users of this node. There is always a user named default: every client that has not
// authenticated. Its password is client.requirepass, until ACL SETUSER gives it others.
// Thread-safe.
//
// The file of client.acl_file keeps them over a restart, a line each:
//   line := "user" name rule...      (acl_user.h), or nothing, or a comment that begins with #
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "src/acl/acl_log.h"
#include "src/acl/acl_user.h"
#include "src/config/config.h"

namespace dyno {

class Client;

// From now on the client has this user's permissions.
void log_in(Client& client, std::shared_ptr<const AclUser> user);

// What the node's files, flags and environment say of users.
struct ConfiguredUsers {
  std::string password_hash;                 // Of client.requirepass; empty without one.
  std::map<std::string, std::string> rules;  // By name, as they are written.
  int64_t written_ms = 0;                    // Of the files with these rules; 0 without one.
};

class Acl {
 public:
  using UserPtr = std::shared_ptr<AclUser>;

  Acl(const CommandTable& commands, Config& config);

  // Takes the settings over, and reads the file if there is one; the error says what is wrong with
  // it. Before other threads start.
  [[nodiscard]] std::optional<std::string> start(ConfigTable& table);
  // The same for a look at the users, without following the settings.
  [[nodiscard]] std::optional<std::string> read_configured();
  // set() and load() give an open default user no password while `refusal` has a reason. Likewise
  // before other threads start.
  using Refusal = std::function<std::optional<std::string>()>;
  void guard_password(Refusal refusal) { refusal_of_password_ = std::move(refusal); }

  // A node that has been away may have users who are revoked. While it doubts them, nobody who
  // needs a password or a name may sign in.
  void set_doubtful(bool is_doubtful) { is_doubtful_.store(is_doubtful); }
  [[nodiscard]] bool doubts(std::string_view name) const;

  [[nodiscard]] const UserPtr& default_user() const { return default_; }
  // Null when there is none.
  [[nodiscard]] UserPtr find(std::string_view name) const;
  [[nodiscard]] std::vector<UserPtr> users() const;  // By name.
  // New connections must authenticate.
  [[nodiscard]] bool requires_password() const;
  // Whether client.requirepass is set, but the default user needs no password, or another one.
  [[nodiscard]] bool overrules_password() const;

  // ACL SETUSER: all of the rules count, or none does and the error says why.
  [[nodiscard]] std::string set(std::string_view name, std::span<const std::string_view> rules);
  // The same for what the ring has decided, which guard_password() does not refuse.
  [[nodiscard]] std::string adopt(std::string_view name, std::span<const std::string_view> rules);
  // Deletes the user; its clients may do nothing any more. False if there is none. REQUIRES: not
  // default.
  bool erase(std::string_view name);

  // ACL LOAD and SAVE; the error, or nothing.
  [[nodiscard]] std::optional<std::string> load();
  [[nodiscard]] std::optional<std::string> save();

  // As of the start, or of when the files were last read or written.
  [[nodiscard]] ConfiguredUsers configured() const;
  void set_configured(ConfiguredUsers users);
  // What a start would make of the user; nothing if it would not exist.
  [[nodiscard]] std::optional<AclRules> configured_rules(const std::string& name) const;
  [[nodiscard]] const Config& config() const { return config_; }

  // For a script or a transaction that another node has let in: `text` is "name rules" as
  // describe_for() has it.
  [[nodiscard]] std::shared_ptr<const Permissions> of_scripts(std::string_view text);
  // Without passwords; nothing when the session may do everything.
  [[nodiscard]] static std::string describe_for(const Session& session);

  [[nodiscard]] AclLog& log() { return log_; }

 private:
  using Users = std::map<std::string, UserPtr, std::less<>>;

  [[nodiscard]] bool opens_channels() const;
  [[nodiscard]] AclRules default_rules() const;
  [[nodiscard]] std::string change(std::string_view name, std::span<const std::string_view> rules,
                                   bool is_guarded);
  [[nodiscard]] std::optional<std::string> refusal_of_default(const AclRules& rules) const;
  [[nodiscard]] std::optional<std::string> read(const std::string& text,
                                                std::map<std::string, AclRules>* found,
                                                std::map<std::string, std::string>* written) const;

  const CommandTable& commands_;
  Config& config_;
  AclLog log_;
  const UserPtr default_;
  Refusal refusal_of_password_;
  std::atomic<bool> is_doubtful_{false};
  // Held, too, from reading a user's rules until others take their place.
  mutable std::mutex mutex_;
  Users users_;  // Guarded by mutex_, as is what follows.
  ConfiguredUsers configured_;
  std::map<std::string, std::shared_ptr<const Permissions>, std::less<>> of_scripts_;
};

}  // namespace dyno
