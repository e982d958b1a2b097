// SPDX-License-Identifier: Apache-2.0
#include "src/server/user_file_edits.h"

#include <algorithm>
#include <map>
#include <set>

#include "engine/base/system_clock.h"
#include "protocol/contains.h"
#include "protocol/words.h"
#include "src/acl/secrets.h"

namespace dyno {
namespace {

std::string digest_of_files(const ConfiguredUsers& users) {
  std::string text = "#" + users.password_hash + "\n";
  for (const auto& [name, rules] : users.rules) text += name + " " + sha256_hex(rules) + "\n";
  return text;
}

// Of two digests, without their first lines.
std::set<std::string> users_that_differ(std::span<const std::string_view> one,
                                        std::span<const std::string_view> other) {
  std::map<std::string_view, int> counts;
  for (const auto lines : {one, other}) {
    for (const std::string_view line : lines) ++counts[line];
  }
  std::set<std::string> names;
  for (const auto& [line, count] : counts) {
    if (count == 1) names.emplace(line.substr(0, line.find(' ')));
  }
  return names;
}

std::string withdrawn_entry(const std::string& user) {
  return "was " + user;
}

std::vector<std::string_view> withdrawn_hashes(const Catalog& catalog, const std::string& user) {
  return plain_words(catalog.find(CatalogKind::kUserFiles, withdrawn_entry(user)).value_or(""),
                     " ");
}

}  // namespace

void UserFileEdits::offer_password(Catalog& catalog) const {
  const AclRules rules = *acl_.default_user()->rules();
  if (rules.is_open() || catalog.find(CatalogKind::kUserFiles, kClosedDefault)) return;
  const std::string text = rules.describe();
  catalog.merge({static_cast<uint8_t>(CatalogKind::kUserFiles), kClosedDefault, 1, true, text});
}

UserFileEdits::Edits UserFileEdits::put_edits(Catalog& catalog) const {
  const ConfiguredUsers files = acl_.configured();
  const std::string before_text(catalog.find(CatalogKind::kUserFiles, own_name_).value_or(""));
  const std::string now_text = digest_of_files(files);
  const std::vector<std::string_view> before = plain_words(before_text, "\n");
  const std::vector<std::string_view> now = plain_words(now_text, "\n");
  Edits edits;
  if (before.empty()) return edits;
  const auto put = [&](const std::string& name, const std::optional<AclRules>& rules) {
    if (rules && revives_password(catalog, name, *rules)) return edits.outdated.push_back(name);
    const std::string text = rules ? rules->describe() : "";
    catalog.put(CatalogKind::kUser, name,
                rules ? std::optional<std::string_view>(text) : std::nullopt, unix_time_ms());
    edits.taken.push_back(name);
  };
  for (const std::string& name :
       users_that_differ(std::span(before).subspan(1), std::span(now).subspan(1))) {
    const std::optional<AclRules> rules = acl_.configured_rules(name);
    const Acl::UserPtr user = acl_.find(name);
    const int64_t changed_ms = std::max(catalog.changed_ms(CatalogKind::kUser, name),
                                        catalog.changed_ms(CatalogKind::kUser, ""));
    const bool is_as_here = rules ? user && user->rules()->describe() == rules->describe() : !user;
    if (is_as_here && changed_ms != 0) continue;
    // The file may be a copy of what another node has saved before the user was revoked.
    if (files.written_ms != 0 && files.written_ms < changed_ms) {
      edits.outdated.push_back(name);
    } else if (name != "default" || !rules->is_open() || !acl_.requires_password()) {
      put(name, rules);
    }
  }
  if (before.front() != now.front() && !files.password_hash.empty() &&
      !contains(edits.taken, std::string("default"))) {
    AclRules rules = *acl_.default_user()->rules();
    rules.needs_no_password = false;
    rules.password_hashes = {files.password_hash};
    put("default", rules);
  }
  return edits;
}

bool UserFileEdits::has_password(const std::string& name, std::string_view hash) const {
  const Acl::UserPtr user = acl_.find(name);
  return user != nullptr && contains(user->rules()->password_hashes, std::string(hash));
}

bool UserFileEdits::revives_password(const Catalog& catalog, const std::string& name,
                                     const AclRules& rules) const {
  return std::ranges::any_of(withdrawn_hashes(catalog, name), [&](std::string_view hash) {
    return contains(rules.password_hashes, std::string(hash)) && !has_password(name, hash);
  });
}

void UserFileEdits::remember_withdrawn(Catalog& catalog, const std::string& name) const {
  constexpr size_t kHashesMax = 16;
  std::vector<std::string_view> hashes;
  for (const std::string_view rule :
       plain_words(catalog.find(CatalogKind::kUser, name).value_or(""), " ")) {
    if (rule.starts_with('#') && !has_password(name, rule.substr(1))) {
      hashes.push_back(rule.substr(1));
    }
  }
  if (hashes.empty()) return;
  for (const std::string_view hash : withdrawn_hashes(catalog, name)) {
    if (hashes.size() < kHashesMax && !contains(hashes, hash)) hashes.push_back(hash);
  }
  std::string text;
  for (const std::string_view hash : hashes) text.append(hash) += ' ';
  catalog.put(CatalogKind::kUserFiles, withdrawn_entry(name), text, unix_time_ms());
}

void UserFileEdits::remember(Catalog& catalog) const {
  ConfiguredUsers files = acl_.configured();
  const std::optional<std::string_view> known = catalog.find(CatalogKind::kUserFiles, own_name_);
  // A password that comes back after it was forgotten is no new one.
  if (files.password_hash.empty() && known && known->starts_with('#')) {
    files.password_hash = known->substr(1, known->find('\n') - 1);
  }
  const std::string text = digest_of_files(files);
  if (known != text) catalog.put(CatalogKind::kUserFiles, own_name_, text, unix_time_ms());
}

}  // namespace dyno
