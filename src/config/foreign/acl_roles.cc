// SPDX-License-Identifier: Apache-2.0
#include "src/config/foreign/acl_roles.h"

#include <utility>

#include "protocol/words.h"

namespace dyno {

std::string AclRoles::define(std::string_view name, std::span<const std::string_view> rules) {
  if (selectors_.contains(name)) return "role '" + std::string(name) + "' was defined before";
  std::vector<std::string> root;
  std::vector<std::string> others;
  bool is_in_selector = false;
  for (const std::string_view rule : rules) {
    if (is_in_selector || rule.starts_with('(')) {
      for (const std::string_view word : plain_words(rule)) others.emplace_back(word);
      is_in_selector = !rule.ends_with(')');
    } else if (is_word(rule, "clearselectors")) {
      others.clear();
    } else if (is_word(rule, "reset")) {
      root.clear();
      others.clear();
    } else if (rule.starts_with('>') || rule.starts_with('#') || rule.ends_with(')')) {
      return "role '" + std::string(name) +
             "': expected only rules for commands, keys, channels and databases, and selectors";
    } else {
      root.emplace_back(rule);
    }
  }
  if (is_in_selector) return "role '" + std::string(name) + "': a selector lacks its ')'";
  if (!root.empty()) {
    root.front().insert(0, "(");
    root.back().append(")");
  }
  root.insert(root.end(), others.begin(), others.end());
  selectors_.emplace(name, std::move(root));
  return "";
}

std::string AclRoles::expand(std::vector<std::string>* rules) const {
  constexpr std::string_view kAssigns = "role=";
  std::vector<std::string> own;
  std::vector<std::string> of_roles;
  bool is_in_selector = false;
  for (const std::string_view rule : *rules) {
    const bool is_outside = !is_in_selector && !rule.starts_with('(');
    is_in_selector = !is_outside && !rule.ends_with(')');
    const bool assigns = is_outside && is_word(rule.substr(0, kAssigns.size()), kAssigns);
    const bool is_of_roles = assigns || (is_outside && is_word(rule, "resetroles"));
    if (is_of_roles || (is_outside && is_word(rule, "reset"))) of_roles.clear();
    if (!is_of_roles) own.emplace_back(rule);
    if (!assigns) continue;
    for (const std::string_view name : plain_words(rule.substr(kAssigns.size()), ",")) {
      const auto found = selectors_.find(name);
      if (found == selectors_.end()) return "role '" + std::string(name) + "' is not defined";
      of_roles.insert(of_roles.end(), found->second.begin(), found->second.end());
    }
  }
  // A selector that is left open must not swallow those of the roles.
  if (!is_in_selector) own.insert(own.end(), of_roles.begin(), of_roles.end());
  *rules = std::move(own);
  return "";
}

}  // namespace dyno
