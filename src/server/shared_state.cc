// SPDX-License-Identifier: Apache-2.0
#include "src/server/shared_state.h"

#include <optional>
#include <string_view>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/script/lua_interpreter.h"
#include "engine/script/sha1.h"
#include "engine/script/shebang.h"
#include "engine/search/schema/search_module.h"
#include "engine/search/schema/settings.h"
#include "protocol/words.h"
#include "src/clients/client.h"
#include "src/clients/client_home.h"
#include "src/search/index_keeper.h"
#include "src/stats/audit_log.h"

namespace dyno {
namespace {

// Beyond either, the older half of the scripts goes. A node's own library has room for twice that.
constexpr size_t kSharedScriptsMax = 2048;
constexpr size_t kSharedScriptBytesMax = size_t{32} << 20;

void record_script(Catalog& catalog, const std::string& text) {
  const std::string name = sha1_hex(text);
  // Many clients load their scripts with each connection.
  if (catalog.find(CatalogKind::kScript, name)) return;
  catalog.put(CatalogKind::kScript, name, text, unix_time_ms());
  const std::vector<CatalogEntry> scripts = catalog.existing(CatalogKind::kScript);
  size_t bytes = 0;
  uint64_t older_half = 0;
  for (size_t i = 1; i < scripts.size(); ++i) {
    bytes += scripts[i].value.size();
    const bool is_older = i >= kSharedScriptsMax / 2 || bytes > kSharedScriptBytesMax / 2;
    if (is_older && older_half == 0) older_half = scripts[i].stamp;
  }
  if (scripts.size() > kSharedScriptsMax || bytes > kSharedScriptBytesMax) {
    catalog.raise_floor(CatalogKind::kScript, older_half);
  }
}

// A thread compiles a script when it first runs it.
void add_to_script_library(std::string_view text) {
  script_library().add(text, read_script_shebang(text).flags);
}

void apply_scripts(const Catalog& catalog, const std::set<std::string>& names) {
  if (names.contains("")) {
    script_library().clear();
    for (const auto& each : catalog.existing(CatalogKind::kScript))
      add_to_script_library(each.value);
    return;
  }
  for (const std::string& name : names) {
    if (const auto text = catalog.find(CatalogKind::kScript, name)) add_to_script_library(*text);
  }
}

}  // namespace

SharedState::SharedState(Parts parts)
    : parts_(parts),
      file_edits_(parts.acl, parts.self),
      settings_(parts.config_table, parts.log, parts.self),
      changes_(parts.commands.all().size()) {
  static constexpr std::pair<std::string_view, Change> kChanges[] = {
      {"ACL|SETUSER", Change::kUser},
      {"ACL|DELUSER", Change::kUsersGone},
      {"ACL|LOAD", Change::kAllUsers},
      {"ACL|SAVE", Change::kUserFiles},
      {"CONFIG|REWRITE", Change::kUserFiles},
      {"FUNCTION|LOAD", Change::kLibraries},
      {"FUNCTION|DELETE", Change::kLibraries},
      {"FUNCTION|RESTORE", Change::kLibraries},
      {"FUNCTION|FLUSH", Change::kAllLibraries},
      {"SCRIPT|LOAD", Change::kScript},
      {"SCRIPT|FLUSH", Change::kAllScripts},
      {"CONFIG|SET", Change::kSettings},
      {"FT.CONFIG|SET", Change::kSettings},
      {"CONFIG|UNSET", Change::kUnset},
      {"RING|CONSISTENCY", Change::kLevels},
  };
  for (const auto& [name, change] : kChanges) {
    changes_[parts.commands.index_of(*parts.commands.find_name(name))] = change;
  }
}

// Scripts are named by their hashes, so their order does not matter. A level can be set without a
// majority, which is how a ring goes on without one.
bool SharedState::is_change(const CommandSpec& spec, Args args) const {
  const ConfigTable& table = parts_.config_table;
  switch (changes_[parts_.commands.index_of(spec)]) {
    case Change::kNone:
      return spec.group == search::kSearchGroup && (spec.flags & kWrite) != 0 &&
             spec.keys.first == 0;
    case Change::kUserFiles:
    case Change::kScript:
    case Change::kAllScripts:
    case Change::kLevels:
      return false;
    case Change::kSettings:
      for (size_t i = 2; i < args.size(); i += 2) {
        if (table.is_shared(args[i]) || table.name_in_file(args[i]) == "client.requirepass")
          return true;
      }
      return spec.group == search::kSearchGroup;
    default:
      return true;
  }
}

bool SharedState::guards_users() const {
  const Acl& acl = parts_.acl;
  return !acl.config().ring.trust_own_users && (acl.requires_password() || acl.users().size() > 1);
}

bool SharedState::record(Change change, Args args) {
  if (change == Change::kLevels) {
    parts_.keeper.change([this](Catalog& catalog) { settings_.record_levels(catalog); });
    return false;
  }
  if (change == Change::kUnset) {
    for (const std::string_view given : args.subspan(2)) {
      parts_.keeper.change([this, name = parts_.config_table.name_in_file(given)](
                               Catalog& catalog) { settings_.record_unset(catalog, name); });
    }
    return true;
  }
  if (change == Change::kSettings && is_word(args[0], "FT.CONFIG")) {
    const std::string_view pair[] = {search::setting_of_option(args[2]), args[3]};
    return record_settings(pair);
  }
  if (change == Change::kSettings) return record_settings(args.subspan(2));
  // Only what is needed: further words of ACL SETUSER may be passwords.
  const size_t count = change == Change::kUsersGone                           ? args.size() - 2
                       : change == Change::kUser || change == Change::kScript ? 1
                                                                              : 0;
  const Args needed = args.subspan(2, count);
  parts_.keeper.change(
      [this, change,
       words = std::vector<std::string>(needed.begin(), needed.end())](Catalog& catalog) {
        switch (change) {
          case Change::kAllUsers:
            record_all_users(catalog);
            [[fallthrough]];
          case Change::kUserFiles:
            if (has_taken_edits_) file_edits_.remember(catalog);
            return;
          case Change::kAllLibraries:
            catalog.raise_floor(CatalogKind::kLibrary, catalog.draw(unix_time_ms()));
            libraries_.clear();
            return apply_libraries(catalog);
          case Change::kLibraries:
            return apply_libraries(catalog);
          case Change::kScript:
            add_to_script_library(words.front());
            return record_script(catalog, words.front());
          case Change::kAllScripts:
            return catalog.raise_floor(CatalogKind::kScript, catalog.draw(unix_time_ms()));
          default:
            for (const std::string& name : words) record_user(catalog, name);
        }
      });
  return true;
}

bool SharedState::record_settings(Args pairs) {
  bool is_shared = false;
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const std::string_view name = parts_.config_table.name_in_file(pairs[i]);
    if (name == "client.requirepass") {
      // It travels as the hash of the default user. This node's setting may have had the value
      // already, while the user has got another password from the ring.
      const std::string by = pairs[i + 1].empty() ? "nopass" : ">" + std::string(pairs[i + 1]);
      const std::string_view rules[] = {"resetpass", by};
      [[maybe_unused]] const std::string refused = parts_.acl.adopt("default", rules);
      parts_.keeper.change([this](Catalog& catalog) { record_user(catalog, "default"); });
      is_shared = true;
    } else if (parts_.config_table.is_shared(name) || parts_.config_table.level(name) != nullptr) {
      parts_.keeper.change([this, name](Catalog& catalog) { settings_.record(catalog, name); });
      is_shared |= parts_.config_table.is_shared(name);
    }
  }
  return is_shared;
}

// A default user without a password would outrank one that is configured later.
void SharedState::share_users() {
  parts_.keeper.change([this](Catalog& catalog) {
    for (const Acl::UserPtr& user : parts_.acl.users()) {
      const bool is_open = user->name() == "default" && !parts_.acl.requires_password();
      if (!is_open) record_user(catalog, user->name());
    }
    file_edits_.remember(catalog);
  });
}

void SharedState::record_user(Catalog& catalog, const std::string& name) const {
  if (name.empty()) return;
  file_edits_.remember_withdrawn(catalog, name);
  const Acl::UserPtr user = parts_.acl.find(name);
  const std::string rules = user == nullptr ? "" : user->rules()->describe();
  catalog.put(CatalogKind::kUser, name,
              user == nullptr ? std::nullopt : std::optional<std::string_view>(rules),
              unix_time_ms());
}

// The floor comes last, so that no node is without the users who stay.
void SharedState::record_all_users(Catalog& catalog) const {
  std::vector<std::string> gone;
  for (const CatalogEntry& entry : catalog.existing(CatalogKind::kUser)) {
    if (parts_.acl.find(entry.name) == nullptr) gone.emplace_back(entry.name);
  }
  for (const std::string& name : gone) file_edits_.remember_withdrawn(catalog, name);
  const uint64_t floor = catalog.draw(unix_time_ms());
  for (const Acl::UserPtr& user : parts_.acl.users()) record_user(catalog, user->name());
  catalog.raise_floor(CatalogKind::kUser, floor);
}

void SharedState::record_libraries(Catalog& catalog, const Libraries& present) {
  for (const auto& [name, library] : libraries_) {
    if (!present.contains(name))
      catalog.put(CatalogKind::kLibrary, name, std::nullopt, unix_time_ms());
  }
  for (const auto& [name, library] : present) {
    const auto known = libraries_.find(name);
    if (known != libraries_.end() && known->second == library) continue;
    catalog.put(CatalogKind::kLibrary, name, library->code, unix_time_ms());
  }
  libraries_ = present;
}

// Libraries from before the node shared them become the ring's, and yield to every change.
void SharedState::begin(Catalog& catalog) {
  file_edits_.offer_password(catalog);
  parts_.indexes.begin(catalog);
  libraries_ = function_registry().current()->libraries();
  for (const auto& [name, library] : libraries_) {
    catalog.merge({static_cast<uint8_t>(CatalogKind::kLibrary), name, 1, true, library->code});
  }
}

void SharedState::note_current(Catalog& catalog, bool has_heard) {
  const Config& config = parts_.acl.config();
  settings_.record_levels(catalog);
  if (has_taken_edits_ || (!has_heard && !config.ring.trust_own_users)) return;
  has_taken_edits_ = true;
  // A node with an empty disk may be another machine, with files from before the last changes.
  if (config.storage.mode != StorageMode::kDurable || parts_.keeper.is_restored()) {
    take_edits(catalog);
    settings_.take_edits(catalog);
  }
  file_edits_.remember(catalog);
  settings_.remember(catalog);
  const bool is_configured_open = parts_.acl.configured_rules("default")->is_open();
  if (parts_.acl.overrules_password() || (is_configured_open && parts_.acl.requires_password())) {
    parts_.log.write(LogLevel::kWarning,
                     "the ring's default user has another password than this node's "
                     "configuration; CONFIG SET requirepass changes it");
  }
  parts_.acl.set_doubtful(false);
}

void SharedState::take_edits(Catalog& catalog) const {
  constexpr std::string_view kAction = "edit of the configuration";
  constexpr std::string_view kOutdated =
      "an edit of a user in this node's configuration is ignored, since it would undo a later "
      "change; ACL SETUSER or ACL LOAD makes it";
  const UserFileEdits::Edits edits = file_edits_.put_edits(catalog);
  for (const std::string& name : edits.taken) {
    apply_user(catalog, name);
    AuditLog(parts_.log).write_end(AuditTopic::kUsers, kAction, name);
  }
  for (const std::string& name : edits.outdated) {
    parts_.log.write(LogLevel::kWarning, kOutdated, {{"user", name}});
    AuditLog(parts_.log).write_end(AuditTopic::kUsers, kAction, name, kOutdated);
  }
}

void SharedState::apply(Catalog& catalog, const Catalog::Names& merged) {
  for (const auto& [kind, names] : merged) {
    if (kind == CatalogKind::kLibrary) apply_libraries(catalog);
    if (IndexKeeper::keeps(kind)) parts_.indexes.apply(catalog);
    if (kind == CatalogKind::kScript) apply_scripts(catalog, names);
    for (const std::string& name : names) {
      if (kind == CatalogKind::kUser && !name.empty()) apply_user(catalog, name);
      if (kind == CatalogKind::kSetting || kind == CatalogKind::kLevel)
        settings_.apply(catalog, name);
      const bool may_close =
          kind == CatalogKind::kUserFiles && name == UserFileEdits::kClosedDefault;
      if (may_close) apply_user(catalog, name);
    }
    if (kind != CatalogKind::kUser || !names.contains("")) continue;
    for (const Acl::UserPtr& user : parts_.acl.users()) {
      if (!catalog.find(kind, user->name())) apply_user(catalog, user->name());
    }
  }
}

void SharedState::apply_user(const Catalog& catalog, const std::string& name) const {
  std::optional<std::string_view> text = catalog.find(CatalogKind::kUser, name);
  if (!text && name == UserFileEdits::kClosedDefault && !parts_.acl.requires_password()) {
    text = catalog.find(CatalogKind::kUserFiles, name);
  }
  if (text) {
    std::vector<std::string_view> rules = plain_words(*text, " ");
    rules.insert(rules.begin(), "reset");
    if (const std::string why = parts_.acl.adopt(name, rules); !why.empty()) {
      // As when a newer version names a command that this one lacks.
      [[maybe_unused]] const std::string refused = parts_.acl.adopt(name, {rules.data(), 1});
      parts_.log.write(LogLevel::kWarning,
                       "a user of the ring has rules that this node refuses, and is off here",
                       {{"user", name}, {"reason", why}});
    }
  } else if (name == "default" || !parts_.acl.erase(name)) {
    return;
  }
  // Connections outlive a change of passwords, but not those that were let in after it, only
  // because this node was cut off or had just started.
  constexpr int64_t kSpreadsMs = 1000;
  const int64_t known_ms = catalog.changed_ms(CatalogKind::kUser, name) + kSpreadsMs;
  parts_.clients.for_each([&](const ClientFacts& facts, ClientHome& thread) {
    if (facts.user_name() != name) return;
    text&& facts.created_ms <= known_ms ? thread.judge_listener(facts.id) : thread.kill(facts);
  });
}

// Libraries that were loaded at different nodes at once may have a function in common. On all
// nodes, the later one has its way.
FunctionSet SharedState::libraries_of(const Catalog& catalog) const {
  FunctionSet set;
  for (const CatalogEntry& entry : catalog.existing(CatalogKind::kLibrary)) {
    const auto known = libraries_.find(std::string(entry.name));
    std::string error;
    if (known != libraries_.end() && known->second->code == entry.value) {
      error = set.add(known->second);
    } else {
      const auto loaded = LuaInterpreter::of_thread().load_library(entry.value, {});
      error = loaded.definition == nullptr ? loaded.error : set.add(loaded.definition);
    }
    if (error.empty()) continue;
    parts_.log.write(LogLevel::kWarning, "a library of the ring is left out",
                     {{"library", std::string(entry.name)}, {"reason", error}});
  }
  return set;
}

void SharedState::apply_libraries(Catalog& catalog) {
  // An edit that fails spares the disk.
  constexpr std::string_view kUnchanged = "unchanged";
  Libraries applied;
  const std::string error = function_registry().change([&](FunctionSet& set) {
    record_libraries(catalog, set.libraries());
    set = libraries_of(catalog);
    applied = set.libraries();
    return std::string(applied == libraries_ ? kUnchanged : "");
  });
  if (error.empty()) {
    libraries_ = std::move(applied);
  } else if (error != kUnchanged) {
    parts_.log.write(LogLevel::kWarning, "the libraries of the ring cannot be installed",
                     {{"reason", error}});
  }
}

}  // namespace dyno
