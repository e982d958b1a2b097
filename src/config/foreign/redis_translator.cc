// SPDX-License-Identifier: Apache-2.0
#include "src/config/foreign/redis_translator.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "protocol/words.h"
#include "src/config/foreign/redis_names.h"
#include "src/config/text_file.h"
#include "src/config/transfer_values.h"

namespace dyno {
namespace {

constexpr std::string_view kSaveRulesOfRedis = "3600 1 300 100 60 10000";

constexpr std::string_view kTranslatedNames[] = {
    "appenddirname", "appendfilename", "appendonly", "bind",       "include",  "logfile", "pidfile",
    "port",          "save",           "supervised", "unixsocket", "tls-port", "user",    "role"};

// The setting that a directive with a path stands for, or nothing.
std::string_view setting_of_path(std::string_view name) {
  static constexpr std::pair<std::string_view, std::string_view> kPaths[] = {
      {"aclfile", "client.acl_file"},
      {"logfile", "log.file"},
      {"pidfile", "server.pidfile"},
      {"tls-ca-cert-file", "client.tls_ca_file"},
      {"tls-cert-file", "client.tls_cert_file"},
      {"tls-client-cert-file", "import.tls_cert_file"},
      {"tls-client-key-file", "import.tls_key_file"},
      {"tls-key-file", "client.tls_key_file"}};
  for (const auto& [directive, setting] : kPaths) {
    if (name == directive) return setting;
  }
  return {};
}

std::string words_as_text(const RedisDirective& directive) {
  std::string text;
  for (const std::string& word : directive.words) {
    if (!text.empty()) text += ' ';
    text += word;
  }
  return text;
}

// The file's name may have spaces, and a flag may have all in one argument.
void read_module(const RedisDirective& directive, Translation& out) {
  const std::string text = words_as_text(directive);
  if (names_built_in_module(text)) return;
  const std::vector<std::string_view> words = plain_words(text);
  auto at = std::ranges::find_if(words, names_built_in_module);
  if (at == words.end()) return out.refuse(directive.place, directive.name, kOnlyBuiltInModules);
  for (++at; at != words.end(); at += 2) {
    const std::string_view setting = setting_of_module_argument(*at);
    if (setting.empty() || at + 1 == words.end()) {
      return out.refuse(
          directive.place, directive.name,
          "expected settings with their values, such as TIMEOUT 500; got " + shown_in_quotes(*at));
    }
    out.set(directive.place, setting, std::string(at[1]));
  }
}

// What Redis has as its working directory.
std::filesystem::path redis_dir(const Config& config, const ConfigPlaces& places) {
  return places.contains("storage.path") ? config.storage.path.get() : "";
}

bool has_entry(const std::filesystem::path& folder, std::string_view name) {
  std::error_code unreadable;
  return exists(folder / name, unreadable);
}

std::string rdb_name(const Config& config) {
  return config.rdb.filename.empty() ? std::string(kRdbFilenameDefault) : config.rdb.filename.get();
}

}  // namespace

bool RedisTranslator::takes_flag(std::string_view name) {
  return std::ranges::count(kTranslatedNames, name) != 0 || takes_several_words(name) ||
         is_meaningless_directive(name) || find_unkept_promise(name) != nullptr ||
         name_in_redis(name) != name || name == "log-format" || name == "hz";
}

std::string_view RedisTranslator::nearest_directive(std::string_view name) {
  return nearest_name(name, kTranslatedNames);
}

Translation RedisTranslator::read_file(const std::string& path, const RedisConf& conf,
                                       const ConfigPlaces& places) {
  file_ = path;
  Translation out{.errors = conf.errors};
  if (!places.contains("client.listen")) listen_.read({path, "bind", {"*", "-::*"}}, out);
  const auto has = [&](std::string_view name) {
    return std::ranges::count(conf.directives, name, &RedisDirective::name) != 0;
  };
  // Rules of syslog sort the lines by it.
  if (has("syslog-enabled") && !places.contains("log.syslog_ident")) {
    out.set(path, "log.syslog_ident", "redis");
  }
  for (const RedisDirective& directive : conf.directives) {
    if (!read_homonym(directive, out)) read(directive, out);
  }
  return out;
}

Translation RedisTranslator::read_flag(const RedisDirective& flag) {
  Translation out;
  const RedisConf conf = with_included_files({.directives = {flag}});
  out.errors = conf.errors;
  for (const RedisDirective& directive : conf.directives) read(directive, out);
  return out;
}

void RedisTranslator::read(const RedisDirective& directive, Translation& out) {
  const auto& [place, name, words, offset, length] = directive;
  const std::string text = words_as_text(directive);
  const bool is_overlong = words.size() > 1 && !takes_several_words(name);
  const bool is_translated = std::ranges::count(kTranslatedNames, name) != 0;
  if (const UnkeptPromise* promise = find_unkept_promise(name)) {
    const bool is_harmless = text.empty() || is_word(text, promise->harmless);
    if (!is_harmless) return out.refuse(place, name, promise->instead);
    out.ignored.push_back(name);
  } else if (name == "loadmodule") {
    read_module(directive, out);
  } else if (is_meaningless_directive(name)) {
    out.ignored.push_back(name);
  } else if (is_translated && (words.empty() || is_overlong)) {
    out.refuse(place, name, words.empty() ? "expected a value behind it" : kExpectedOneWord);
  } else if (RedisListen::takes(name)) {
    listen_.read(directive, out);
  } else if (name == "user" || name == "role") {
    read_user_or_role(directive, out);
  } else if (name == "rename-command") {
    read_renaming(directive, out);
  } else if (name == "supervised") {
    // systemd is notified whenever it asks for that.
    if (is_word(text, "no") || is_word(text, "auto") || is_word(text, "systemd")) return;
    out.refuse(place, name, "expected no, auto or systemd; got " + shown_in_quotes(text));
  } else if (name == "log-format" && is_word(text, "legacy")) {
    out.set(place, "log.format", "text");
  } else if (name == "hz" && text == "0") {
    out.set(place, name, "1");  // As Redis takes it.
  } else if (!read_persistence(directive, out)) {
    const std::string_view path = setting_of_path(name);
    out.settings.push_back(
        {.place = place,
         .name = std::string(name_in_redis(name)),
         .text = text,
         .words = takes_several_words(name) && !words.empty() ? 1 : words.size()});
    if (!path.empty() && !text.empty()) paths_.push_back({place, std::string(path), text});
  }
}

void RedisTranslator::read_user_or_role(const RedisDirective& directive, Translation& out) {
  // A flag may have all in one argument. A selector in brackets is put together again later.
  std::vector<std::string_view> all(directive.words.begin(), directive.words.end());
  if (const auto parts = plain_words(all.front()); all.size() == 1 && !parts.empty()) all = parts;
  if (directive.name == "user") {
    users_.push_back({directive.place, std::string(all.front()), {all.begin() + 1, all.end()}});
  } else if (const std::string why = roles_.define(all.front(), std::span(all).subspan(1));
             !why.empty()) {
    out.refuse(directive.place, directive.name, why);
  }
}

std::vector<ConfiguredUser> RedisTranslator::users(Translation& out) const {
  std::vector<ConfiguredUser> all = users_;
  for (ConfiguredUser& user : all) {
    const std::string why = roles_.expand(&user.rules);
    if (!why.empty()) out.refuse(user.place, "user", why);
  }
  return all;
}

void RedisTranslator::read_renaming(const RedisDirective& directive, Translation& out) {
  const std::vector<std::string>& words = directive.words;
  const std::string item = words.size() == 2 ? words[0] + "=" + words[1] : "";
  if (item.empty() || item.find_first_of(", ") != item.npos) {
    return out.refuse(directive.place, directive.name,
                      "expected a command and its new name, without spaces and commas; \"\" as "
                      "the new name switches it off");
  }
  renamed_ += item + " ";
  out.set(directive.place, "client.rename_commands", renamed_);
}

bool RedisTranslator::read_persistence(const RedisDirective& directive, Translation& out) {
  const std::string text = words_as_text(directive);
  if (directive.name == "save") {
    if (!std::exchange(adds_to_save_rules_, true) || text.empty()) save_rules_.clear();
    save_rules_ += (save_rules_.empty() ? "" : " ") + text;
    out.set(directive.place, "save", save_rules_);
    save_place_ = directive.place;
  } else if (directive.name == "appendonly") {
    const ParsedConfigValue parsed =
        parse_config_value({.kind = ConfigKind::kBool, .max = 1}, text);
    if (parsed.refusal) {
      out.refuse(directive.place, directive.name,
                 "expected yes or no; got " + shown_in_quotes(text));
    }
    names_append_only_ = true;
    append_only_ = parsed.value.number != 0 ? std::optional(directive.place) : std::nullopt;
  } else if (directive.name == "appenddirname" || directive.name == "appendfilename") {
    (directive.name == "appenddirname" ? append_dir_ : append_file_) = text;
    out.ignored.push_back(directive.name);
  } else {
    return false;
  }
  return true;
}

// As flags, these names have Dyno's meaning.
bool RedisTranslator::read_homonym(const RedisDirective& directive, Translation& out) {
  const std::string text = words_as_text(directive);
  if (directive.name == "cluster-enabled") {
    cluster_enabled_ = is_word(text, "yes") ? std::optional(directive.place) : std::nullopt;
  } else if (directive.name == "hash-seed") {
    out.ignored.push_back(directive.name);
    return true;
  }
  return false;
}

Translation RedisTranslator::end_source(const Config& config, const ConfigPlaces& places) {
  Translation out;
  listen_.apply(config.client, redis_dir(config, places), out);
  adds_to_save_rules_ = false;
  const bool persists_as_redis =
      !file_.empty() || names_append_only_ || (save_place_ && !places.contains("storage.mode"));
  if (persists_as_redis) out.defaults.emplace_back("storage.fsync", "everysec");
  return out;
}

Translation RedisTranslator::end_all(const Config& config, const ConfigPlaces& places) const {
  Translation out;
  for (const TranslatedSetting& path : paths_) {
    const auto place = places.find(path.name);
    if (place == places.end() || place->second != path.place) continue;
    // CONFIG REWRITE may write it, and it is not to get the directory twice.
    std::error_code unknown_cwd;
    out.set(path.place, path.name, absolute(redis_dir(config, places) / path.text, unknown_cwd));
  }
  choose_persistence(config, places, out);
  check_choice_of_file(config, places, choose_directory(config, places, out), out);
  check_files_left_unread(config, places, out);
  if (config.client.listen.empty() && config.client.tls_listen.empty()) {
    out.refuse(places.at("client.listen"), "port",
               "nothing is left to listen on; expected a port, a tls-port or a unixsocket");
  }
  if (!users_.empty() && !config.client.acl_file.empty()) {
    out.refuse(users_.front().place, "user", "expected users either here or in aclfile");
  }
  // Every node of a former cluster would serve all slots by itself.
  const auto cluster = places.find("ring.redis_cluster");
  if (cluster != places.end() && cluster->second == cluster_enabled_ && config.ring.seeds.empty() &&
      config.ring.join.empty()) {
    out.refuse(cluster->second, "cluster-enabled",
               "a node cannot join a Redis Cluster; use ring.seeds to list the nodes of a ring, or "
               "the flag --ring-redis-cluster yes for a single node");
  }
  return out;
}

void RedisTranslator::choose_persistence(const Config& config, const ConfigPlaces& places,
                                         Translation& out) const {
  const bool has_mode = places.contains("storage.mode");
  const bool is_durable = config.storage.mode == StorageMode::kDurable;
  if (append_only_ && !has_mode) {
    out.set(*append_only_, "storage.mode", "durable");
  } else if (append_only_ && !is_durable) {
    out.refuse(*append_only_, "appendonly",
               "expected no, since storage.mode is not durable at " + places.at("storage.mode"));
  } else if (!has_mode && save_place_ && config.rdb.save.empty()) {
    out.set(*save_place_, "storage.mode", "off");
  }
  // The backups of Redis are copies of its RDB file, so that stays as fresh as it was.
  const bool is_single = config.ring.seeds.empty() && config.ring.join.empty();
  if (!file_.empty() && !places.contains("rdb.save") && !append_only_ &&
      !(has_mode && is_durable) && is_single) {
    out.set(file_, "save", std::string(kSaveRulesOfRedis));
  }
}

// There are two defaults, and a flag that comes or goes must not lead away from the data.
std::string RedisTranslator::choose_directory(const Config& config, const ConfigPlaces& places,
                                              Translation& out) const {
  std::string own = config.storage.path.get();
  if (places.contains("storage.path")) return own;
  const bool is_as_redis = !file_.empty() || (!places.contains("storage.mode") &&
                                              (names_append_only_ || !save_rules_.empty()));
  const bool saves_as_redis = !file_.empty() || append_only_ || !save_rules_.empty();
  // Other programs have folders of that name, too.
  const bool is_here =
      has_entry(".", "db/CURRENT") && (is_as_redis || has_entry(".", kKnownRdbFile));
  const bool is_in_own = has_entry(own, "db/CURRENT") ||
                         (!is_here && !saves_as_redis && has_entry(own, rdb_name(config)));
  if (is_here == is_in_own ? !is_as_redis : is_in_own) return own;
  out.set(file_.empty() ? "as in Redis" : file_, "storage.path", ".");
  return ".";
}

// Either file may be the stale one, and a copy does not keep their times.
void RedisTranslator::check_choice_of_file(const Config& config, const ConfigPlaces& places,
                                           const std::string& folder, Translation& out) const {
  const bool is_chosen = !file_.empty() || names_append_only_ || places.contains("storage.mode") ||
                         (save_place_ && config.rdb.save.empty());
  if (is_chosen || !config.ring.seeds.empty() || !config.ring.join.empty()) return;
  const std::string rdb = rdb_name(config);
  if (has_entry(folder, "db/CURRENT") || !has_entry(folder, rdb)) return;
  for (const std::string& log : {append_dir_, append_file_}) {
    if (!has_entry(folder, log)) continue;
    return out.refuse(folder, "it has both " + log + " and " + rdb,
                      "expected --appendonly yes to load the first, as for a Redis that ran so, or "
                      "--appendonly no to load the second");
  }
}

void RedisTranslator::note_expectations(Config& config, const ConfigPlaces& places) const {
  config.rdb.is_expected = names_append_only_ || !places.contains("storage.mode");
  config.storage.prefers_rdb = config.rdb.is_expected && !append_only_;
}

// The RDB file beside them would be loaded in their place, and may be much older.
void RedisTranslator::check_files_left_unread(const Config& config, const ConfigPlaces& places,
                                              Translation& out) const {
  const std::filesystem::path dir = redis_dir(config, places);
  std::error_code unreadable;
  const bool has_store = exists(dir / "db" / "CURRENT", unreadable);
  const bool are_loaded = append_dir_ == "appendonlydir" && append_file_ == "appendonly.aof";
  if (has_store || !append_only_ || are_loaded) return;
  for (const auto& log : {dir / append_dir_ / (append_file_ + ".manifest"), dir / append_file_}) {
    if (!exists(log, unreadable)) continue;
    return out.refuse(
        *append_only_, "appendonly",
        log.string() +
            " has data of Redis, but only appendonlydir and appendonly.aof are loaded at "
            "startup; rename it, and remove appenddirname and appendfilename");
  }
}

}  // namespace dyno
