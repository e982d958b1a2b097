// SPDX-License-Identifier: Apache-2.0
//
// A user: how it proves who it is, and what it may do.
//
//   user := ("on" | "off") ["nopass"] ["#" hash]... limit... rule... ["(" rule... ")"]...
//   limit := ("max-connections" | "max-requests" | "max-bytes") "=" number      user_load.h
//   rule     acl_selector.h
//
// ACL SETUSER's further rules change it: >password, <password, !hash, resetpass, clearselectors,
// reset. Passwords are kept as SHA-256 only.
#pragma once

#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/permissions.h"
#include "src/acl/acl_selector.h"
#include "src/clients/user_load.h"

namespace dyno {

class AclLog;

// A value: changed as a whole, or not at all.
struct AclRules {
  explicit AclRules(const CommandTable& commands, bool opens = false)
      : table(&commands), opens_channels(opens), root(commands, opens) {}

  // Returns the error as ACL SETUSER words it, without its code; then some rules may count.
  [[nodiscard]] std::string apply(std::span<const std::string_view> rules);
  [[nodiscard]] bool accepts(std::string_view password) const;
  [[nodiscard]] AclDenial check(const CommandSpec& spec, Args args, int db) const;
  [[nodiscard]] bool reads_all(const CommandSpec& spec, Args args, int db) const;
  [[nodiscard]] bool allows_everything() const;
  // As the default user, it lets in whoever connects.
  [[nodiscard]] bool is_open() const { return is_on && needs_no_password; }
  // Of a channel, or of a pattern of PSUBSCRIBE.
  [[nodiscard]] bool may_hear(std::string_view name, bool is_pattern) const;
  [[nodiscard]] std::string describe() const;
  // Those that it has, as rules with a space before each.
  [[nodiscard]] std::string describe_limits() const;

  const CommandTable* table;
  bool opens_channels;  // A selector begins with all channels: see client.acl_pubsub_default.
  bool is_on = false;
  bool needs_no_password = false;
  // Only told back, for tools that compare rules: RESTORE checks every payload.
  static constexpr std::string_view kSanitizes = "sanitize-payload";
  static constexpr std::string_view kSkipsSanitizing = "skip-sanitize-payload";
  std::string_view payload_rule = kSanitizes;
  std::vector<std::string> password_hashes;  // In the order in which they came.
  UserLimits limits;
  AclSelector root;
  std::vector<AclSelector> others;

 private:
  [[nodiscard]] std::string apply(std::string_view rule);
  [[nodiscard]] std::string apply_password(std::string_view rule);
  [[nodiscard]] std::string apply_limit(std::string_view rule);
  [[nodiscard]] std::string add_selector(std::string_view rule);
};

// Thread-safe. Sessions hold it, and those of a user that was removed for as long as they last.
class AclUser final : public Permissions {
 public:
  // `log` may be null: nobody is told of what was refused. It outlives the user.
  AclUser(std::string name, AclRules rules, AclLog* log);
  // The same rules for what scripts and transactions do, while they themselves may run: for one
  // that another node has let in.
  [[nodiscard]] static std::shared_ptr<const AclUser> of_scripts(std::string name, AclRules rules,
                                                                 AclLog* log);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::shared_ptr<const AclRules> rules() const;
  void set_rules(AclRules rules);
  [[nodiscard]] const std::shared_ptr<UserLoad>& load() const { return load_; }

  [[nodiscard]] bool allows(const CommandSpec& spec, Args args, int db) const override;
  [[nodiscard]] std::string refusal(const Session& session, const CommandSpec& spec, Args args,
                                    When when, int db) const override;
  [[nodiscard]] bool reads_all(const CommandSpec& spec, Args args, int db) const override;
  [[nodiscard]] bool reads_key(const CommandSpec& spec, Args args, int db,
                               std::string_view key) const override;

 private:
  const std::string name_;
  AclLog* const log_;
  const std::shared_ptr<UserLoad> load_ = std::make_shared<UserLoad>();
  bool is_for_scripts_ = false;
  mutable std::mutex mutex_;
  std::shared_ptr<const AclRules> rules_;  // Guarded by mutex_.
};

inline constexpr std::string_view kTooManyOfUser =
    "ERR max number of clients reached for this user";

// What a denial says; with `names`, which database, key or channel it is about.
[[nodiscard]] std::string describe(const AclDenial& denial, std::string_view user,
                                   const CommandSpec& spec, Args args, bool names);

}  // namespace dyno
