// SPDX-License-Identifier: Apache-2.0
//
// How the table takes files and flags that were written for redis-server or for Dynomite, and how
// CONFIG REWRITE edits a redis.conf.
#include <algorithm>
#include <cstdlib>

#include "protocol/contains.h"
#include "protocol/words.h"
#include "src/config/config.h"
#include "src/config/config_rows.h"
#include "src/config/foreign/config_format.h"
#include "src/config/foreign/dynomite_translator.h"
#include "src/config/foreign/redis_names.h"
#include "src/config/load/config_load.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

FloridaService florida_of(ConfigLoad& load) {
  const CommandLine& line = load.line;
  const std::string url = line.florida_url.empty() ? florida_url_of(load.env) : line.florida_url;
  const bool is_demanded = !line.florida_url.empty();
  if (line.check_config || line.show_config) return {url, is_demanded, nullptr};
  return {url, is_demanded, [&load, url] {
            // It is often a sidecar that starts at the same time.
            FloridaAnswer answer = ask_florida(url, std::chrono::seconds(30));
            load.may_pass = !answer.error.empty();
            return answer;
          }};
}

}  // namespace

void ConfigTable::load_file(const std::string& path, ConfigLoad& load) {
  std::string why;
  const std::optional<std::string> source = read_config_file(path, why);
  if (!source) {
    load.errors += path + ": cannot read the configuration: " + why + "\n";
    return;
  }
  file_format_ = format_of_config(path, *source);
  if (file_format_ == ConfigFormat::kToml) {
    load_toml(path, *source, load);
  } else if (file_format_ == ConfigFormat::kRedis) {
    const RedisConf conf = with_included_files(parse_redis_conf(path, *source));
    load_translation(load.redis.read_file(path, conf, load.places), load);
    load_translation(load.redis.end_source(config_, load.places), load);
    values_in_file_.clear();
    for (const ConfigRow& row : rows_) values_in_file_.push_back(read(row));
  } else {
    const YamlPool pool = parse_yaml_pool(path, *source);
    config_.ring.pool.set(pool.name);
    const Translation translation = translate_dynomite(path, pool, florida_of(load));
    config_.ring.lacks_seeds = translation.lacks_seeds;
    load_translation(translation, load);
  }
  char* const absolute = ::realpath(path.c_str(), nullptr);
  file_path_ = absolute == nullptr ? "" : absolute;
  std::free(absolute);
}

void ConfigTable::load_flags(const CommandLine& line, ConfigLoad& load) {
  for (const auto& [name, values] : line.flags) {
    const std::string place = "flag --" + name;
    const std::string lower = to_lower(name);
    if (!RedisTranslator::takes_flag(lower)) {
      load_setting({.place = place,
                    .key = name,
                    .text = values.front(),
                    .origin = ConfigSource::Origin::kFlag},
                   load);
      continue;
    }
    if (lower == "user" || lower == "rename-command" || is_sensitive(name_in_redis(lower))) {
      load.secrets.insert(load.secrets.end(), values.begin(), values.end());
    }
    load_translation(load.redis.read_flag({place, lower, {values.begin(), values.end()}}), load);
  }
  load_translation(load.redis.end_source(config_, load.places), load);
  load.redis.note_expectations(config_, load.places);
  load_translation(load.redis.end_all(config_, load.places), load);
  Translation of_users;
  config_.client.users = load.redis.users(of_users);
  load_translation(of_users, load);
  if (!line.florida_url.empty() && config_.ring.pool.empty() && load.errors.empty()) {
    load.errors += "flag --florida-url: expected a dynomite.yml too, with this node's place\n";
  }
}

void ConfigTable::load_translation(const Translation& translation, ConfigLoad& load) {
  for (const std::string& error : translation.errors) load.errors += error + "\n";
  load.notices.insert(load.notices.end(), translation.notices.begin(), translation.notices.end());
  load.ignored.insert(load.ignored.end(), translation.ignored.begin(), translation.ignored.end());
  for (const auto& [name, text] : translation.defaults) {
    ConfigRow& row = *std::ranges::find(rows_, name, &ConfigRow::name);
    row.fallback = text;
    if (!load.places.contains(row.name)) write(row, parse(row, text, "").value);
  }
  for (const auto& [place, name, text, words] : translation.settings) {
    const ConfigRow* const row = find(name);
    if (row == nullptr) {
      const ConfigRow* const near_row = find(nearest_key(name));
      std::string near(RedisTranslator::nearest_directive(name));
      if (near.empty() && near_row != nullptr) near = near_row->config_name();
      load.errors += place + ": unknown directive " + shown_in_quotes(name) +
                     (near.empty() ? "\n" : "; did you mean " + near + "?\n");
    } else if (words == 0 || (words > 1 && row->shape.kind == ConfigKind::kText)) {
      load.errors += place + ": " + name + ": " +
                     std::string(words == 0 ? "expected a value behind it" : kExpectedOneWord) +
                     "\n";
    } else if (row->name == "client.listen" && text.empty()) {
      // Only Redis' "port 0" may leave it so, for a node that serves nothing but TLS.
      write(*row, {});
      load.places[row->name] = place;
    } else {
      load_setting({.place = place, .key = name, .text = text}, load);
    }
  }
}

// Settings that need a restart are left as the file has them.
std::optional<std::string> ConfigTable::rewrite_redis_conf(
    const std::string& source, const std::vector<ConfiguredUser>* users) {
  const RedisConf conf = parse_redis_conf(file_path_, source);
  if (!conf.errors.empty()) return conf.errors.front();
  std::vector<ConfigValue> values;
  std::vector<const ConfigRow*> changed_rows;
  std::vector<RedisDirective> changed;
  for (const ConfigRow& row : rows_) {
    values.push_back(read(row));
    const bool is_kept = row.change == ConfigChange::kLive && !row.is_temporary;
    if (!is_kept || values.back() == values_in_file_[values.size() - 1]) continue;
    const std::string text = format_config_value(row.shape, values.back());
    RedisDirective directive{.name = row.config_name(), .words = {text}};
    if (takes_several_words(directive.name) && !text.empty()) {
      directive.words = split_config_list(text);
    }
    // The rules of an included file would be added to these.
    if (directive.name == "save" && !text.empty())
      changed.push_back({.name = "save", .words = {""}});
    changed.push_back(std::move(directive));
    changed_rows.push_back(&row);
  }
  // Otherwise the file would now describe a pure cache.
  if (config_.storage.mode == StorageMode::kDurable && config_.storage.prefers_rdb &&
      config_.rdb.save.empty()) {
    changed.push_back({.name = "appendonly", .words = {"yes"}});
    changed_rows.push_back(find("appendonly"));
  }
  if (changed.empty() && users == nullptr) return std::nullopt;
  for (const ConfiguredUser& user : users == nullptr ? std::vector<ConfiguredUser>() : *users) {
    changed.push_back({.name = "user", .words = user.rules});
    changed.back().words.insert(changed.back().words.begin(), user.name);
  }
  const std::string edited = edit_redis_conf(source, conf, changed, [&](const RedisDirective& old) {
    return old.name == "user" ? users != nullptr
                              : contains(changed_rows, find(name_in_redis(old.name)));
  });
  std::optional<std::string> error = replace_config_file(file_path_, edited);
  if (!error) values_in_file_ = std::move(values);
  return error;
}

}  // namespace dyno
