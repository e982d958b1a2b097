// SPDX-License-Identifier: Apache-2.0
//
// What the directives and flags of redis-server mean here. Most are names of settings, and pass
// unchanged. Some depend on each other, and are translated when a source or all sources have ended.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/config/config.h"
#include "src/config/foreign/acl_roles.h"
#include "src/config/foreign/redis_conf.h"
#include "src/config/foreign/redis_listen.h"
#include "src/config/foreign/translation.h"

namespace dyno {

// By the name of a setting: where it was last set.
using ConfigPlaces = std::map<std::string_view, std::string>;

class RedisTranslator {
 public:
  // Whether a flag of this name needs translating. Others are Dyno's own.
  [[nodiscard]] static bool takes_flag(std::string_view name);
  // The directive that was probably meant, of those that the table does not have; or nothing.
  [[nodiscard]] static std::string_view nearest_directive(std::string_view name);

  // What the file leaves out gets the default of Redis, not that of Dyno.
  [[nodiscard]] Translation read_file(const std::string& path, const RedisConf& conf,
                                      const ConfigPlaces& places);
  [[nodiscard]] Translation read_flag(const RedisDirective& flag);

  // To be called when what a file or the flags have said is in `config`.
  [[nodiscard]] Translation end_source(const Config& config, const ConfigPlaces& places);
  // Likewise after the last source.
  [[nodiscard]] Translation end_all(const Config& config, const ConfigPlaces& places) const;

  // Sets what `config` has beside its settings. REQUIRES: end_all() is not applied yet.
  void note_expectations(Config& config, const ConfigPlaces& places) const;

  // With the rules of their roles.
  [[nodiscard]] std::vector<ConfiguredUser> users(Translation& out) const;

 private:
  void read(const RedisDirective& directive, Translation& out);
  void read_user_or_role(const RedisDirective& directive, Translation& out);
  void read_renaming(const RedisDirective& directive, Translation& out);
  // False if the directive is none of theirs.
  [[nodiscard]] bool read_persistence(const RedisDirective& directive, Translation& out);
  [[nodiscard]] bool read_homonym(const RedisDirective& directive, Translation& out);
  void choose_persistence(const Config& config, const ConfigPlaces& places, Translation& out) const;
  // Returns the storage.path that will hold.
  std::string choose_directory(const Config& config, const ConfigPlaces& places,
                               Translation& out) const;
  void check_choice_of_file(const Config& config, const ConfigPlaces& places,
                            const std::string& folder, Translation& out) const;
  void check_files_left_unread(const Config& config, const ConfigPlaces& places,
                               Translation& out) const;

  RedisListen listen_;
  std::string file_;  // Empty: there are only flags.
  std::string save_rules_;
  bool adds_to_save_rules_ = false;         // Within a source they add up.
  std::optional<std::string> append_only_;  // The place of "appendonly yes".
  bool names_append_only_ = false;          // With either value.
  std::optional<std::string> save_place_;   // Of the last "save".
  std::string append_dir_ = "appendonlydir";
  std::string append_file_ = "appendonly.aof";
  std::optional<std::string> cluster_enabled_;  // Likewise a place.
  std::vector<TranslatedSetting> paths_;        // Redis takes them as relative to `dir`.
  std::vector<ConfiguredUser> users_;
  AclRoles roles_;
  std::string renamed_;  // As client.rename_commands has them.
};

}  // namespace dyno
