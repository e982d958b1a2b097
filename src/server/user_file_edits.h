// SPDX-License-Identifier: Apache-2.0
//
// Makes the edits of a node's files changes of the ring's users. The catalog outranks the files, or
// a node that starts would bring revoked users back. So it remembers what each node's files said:
// what they say differently at the next start, an operator has changed.
//
//   kind         name                value
//   user files   a node's number     lines: the hash of its requirepass, then "name hash-of-rules"
//   user files   default             the rules of a default user with a password, from any node's
//                                    files. They hold where the files have none.
//   user files   "was " and a name   hashes of the last passwords that commands took from a user
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ring/core/node_index.h"
#include "ring/membership/catalog.h"
#include "src/acl/acl.h"

namespace dyno {

// For the catalog's thread.
class UserFileEdits {
 public:
  static constexpr std::string_view kClosedDefault = "default";

  UserFileEdits(const Acl& acl, NodeIndex self) : acl_(acl), own_name_(std::to_string(self)) {}

  // Lets nodes whose files have no password know this one's. It outranks nothing. Before the
  // catalog has changed any user.
  void offer_password(Catalog& catalog) const;

  struct Edits {
    std::vector<std::string> taken;     // Names of users, as is the next.
    std::vector<std::string> outdated;  // Left out, since they would undo a later command.
  };
  // Puts what has changed since remember() into the catalog. No edit takes the password from the
  // default user: a forgotten setting must not open a ring.
  [[nodiscard]] Edits put_edits(Catalog& catalog) const;
  void remember(Catalog& catalog) const;
  // Before a command's change of the user goes into the catalog. An edit may wait for months until
  // its node restarts, and flags and variables have no date.
  void remember_withdrawn(Catalog& catalog, const std::string& name) const;

 private:
  [[nodiscard]] bool has_password(const std::string& name, std::string_view hash) const;
  [[nodiscard]] bool revives_password(const Catalog& catalog, const std::string& name,
                                      const AclRules& rules) const;

  const Acl& acl_;
  const std::string own_name_;
};

}  // namespace dyno
