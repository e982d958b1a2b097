// SPDX-License-Identifier: Apache-2.0
#include "src/search/index_access.h"

#include "protocol/words.h"
#include "src/acl/acl_user.h"

namespace dyno {

namespace {

bool has_expiry_token(const CommandSpec& spec, Args args) {
  return spec.name == "FT._DROPINDEXIFX" && args.size() == 4;
}

}  // namespace

// Whoever waits with a token holds its index, so no other has that address.
std::string expiry_token(const search::LiveIndex& index) {
  return std::to_string(std::hash<const void*>()(&index)) + "-" + std::to_string(index.uses());
}

bool is_outdated_expiry(const CommandSpec& spec, Args args, const search::LiveIndex& index) {
  return has_expiry_token(spec, args) && args[3] != expiry_token(index);
}

bool deletes_documents(const CommandSpec& spec, Args args) {
  if (spec.name == "FT.DROP" || spec.name == "FT._DROPIFX") {
    return args.size() == 2 || (args.size() == 3 && args[2].empty());
  }
  return spec.name.find("DROPINDEX") != spec.name.npos &&
         (args.size() == 3 || has_expiry_token(spec, args)) && is_word(args[2], "DD");
}

bool alters_without_scan(const CommandSpec& spec, Args args) {
  if (spec.name == "FT.SYNUPDATE") return is_word(args[3], "SKIPINITIALSCAN");
  return spec.name == "FT.ALTER" && is_word(args[2], "SKIPINITIALSCAN");
}

std::string refusal_of_index(const Session& session, const CommandSpec& spec, Args args,
                             const search::Definition& definition) {
  if (session.db != 0) return "ERR indexes exist only in database 0";
  if (!is_limited(session)) return "";
  const auto& user = static_cast<const AclUser&>(*session.permissions);
  // A temporary index deletes its documents in the end.
  const bool dooms = definition.idle_s != 0 && spec.name.find("CREATE") != spec.name.npos;
  const KeyUse use{.reads = true, .writes = dooms || deletes_documents(spec, args)};
  const auto is_enough = [&](const AclSelector& selector) {
    const auto allows = [&](const std::string& prefix) {
      return selector.may_use_all(prefix, use);
    };
    return selector.check(spec, args, 0).what == AclDenial::What::kNothing &&
           std::ranges::all_of(definition.prefixes, allows);
  };
  const std::shared_ptr<const AclRules> rules = user.rules();
  if (is_enough(rules->root) || std::ranges::any_of(rules->others, is_enough)) return "";
  return "NOPERM User " + user.name() + " has no permissions to access all keys of the index";
}

}  // namespace dyno
