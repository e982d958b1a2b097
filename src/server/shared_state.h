// SPDX-License-Identifier: Apache-2.0
//
// With ring.scope = "ring": turns changes of users, libraries, scripts and settings into entries of
// the catalog (src/peers/members/catalog_keeper.h), and entries of other nodes into changes.
//
//   kind      name                 value                         a floor comes from
//   user      its name             its rules, as in ACL LIST     ACL LOAD
//   library   its name             its code                      FUNCTION FLUSH
//   script    its SHA-1            its text                      SCRIPT FLUSH, or too many scripts
//
// An entry is the whole result of a command, never the change: rules that were merged could grant
// what nobody intended. What a node's files say holds until there is an entry or a floor;
// user_file_edits.h makes entries of their edits. shared_settings.h has the settings.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/script/function_registry.h"
#include "src/acl/acl.h"
#include "src/clients/client_registry.h"
#include "src/config/config.h"
#include "src/peers/members/catalog_keeper.h"
#include "src/server/shared_settings.h"
#include "src/server/user_file_edits.h"

namespace dyno {

class IndexKeeper;

class SharedState final : public CatalogContents {
 public:
  struct Parts {
    const CommandTable& commands;
    ConfigTable& config_table;
    Acl& acl;
    ClientRegistry& clients;
    const Log& log;
    CatalogKeeper& keeper;
    NodeIndex self;
    IndexKeeper& indexes;
  };
  explicit SharedState(Parts parts);

  // The users of a single node become those of the ring that it founds.
  void share_users();

  // Any thread, after a command has succeeded. True if the ring is to have what it has changed.
  [[nodiscard]] bool note_done(const CommandSpec& spec, Args args) {
    const Change change = changes_[parts_.commands.index_of(spec)];
    return change != Change::kNone && record(change, args);
  }

  void begin(Catalog& catalog) override;
  void apply(Catalog& catalog, const Catalog::Names& merged) override;
  void note_current(Catalog& catalog, bool has_heard) override;
  [[nodiscard]] bool guards_users() const override;
  [[nodiscard]] bool is_change(const CommandSpec& spec, Args args) const override;

 private:
  enum class Change : uint8_t {
    kNone,
    kUser,
    kUsersGone,
    kAllUsers,
    kUserFiles,
    kLibraries,
    kAllLibraries,
    kScript,
    kAllScripts,
    kSettings,
    kUnset,
    kLevels,
  };
  using Libraries = std::map<std::string, FunctionSet::Library>;

  [[nodiscard]] bool record(Change change, Args args);
  [[nodiscard]] bool record_settings(Args pairs);

  // The rest runs on the keeper's thread. It records the state that it finds then, so a change of
  // another node that came in between is not undone.
  void record_user(Catalog& catalog, const std::string& name) const;
  void record_all_users(Catalog& catalog) const;
  void record_libraries(Catalog& catalog, const Libraries& present);
  void take_edits(Catalog& catalog) const;
  void apply_user(const Catalog& catalog, const std::string& name) const;
  void apply_libraries(Catalog& catalog);
  [[nodiscard]] FunctionSet libraries_of(const Catalog& catalog) const;

  const Parts parts_;
  const UserFileEdits file_edits_;
  const SharedSettings settings_;
  bool has_taken_edits_ = false;
  std::vector<Change> changes_;  // By the index of the command's row.
  Libraries libraries_;  // As the registry had them when they were last recorded or applied.
};

}  // namespace dyno
