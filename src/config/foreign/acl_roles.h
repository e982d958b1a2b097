// SPDX-License-Identifier: Apache-2.0
//
// The roles of Valkey's configuration and ACL files: named rules that several users share.
//
//   role readers ~app:* +@read
//   user alice on >secret role=readers,writers
//
// A user may do what its own rules or any one of its roles allow. That is the meaning of selectors,
// so each user gets a copy of its roles as selectors when the file is read.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

class AclRoles {
 public:
  // Both return the error, if there is one. The rules themselves are judged with those of a user.
  [[nodiscard]] std::string define(std::string_view name, std::span<const std::string_view> rules);
  // Replaces a user's "role=" and "resetroles" by selectors.
  [[nodiscard]] std::string expand(std::vector<std::string>* rules) const;

 private:
  // The words of selectors, by the role's name.
  std::map<std::string, std::vector<std::string>, std::less<>> selectors_;
};

}  // namespace dyno
