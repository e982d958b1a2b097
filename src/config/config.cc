// SPDX-License-Identifier: Apache-2.0
//
// CONFIG GET, SET and REWRITE over the table's rows.
//
// A SET holds the table's lock while it judges every pair, writes them all, and runs the callbacks;
// when a callback refuses, every value is written back and the callbacks that ran run again.
// Readers may see the values of one SET appear one after the other, never a value that was refused
// by shape.
#include "src/config/config.h"

#include <algorithm>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "protocol/glob.h"
#include "protocol/number.h"
#include "src/config/config_file.h"
#include "src/config/config_rows.h"

namespace dyno {
namespace {

bool is_pattern(std::string_view name) {
  return name.find_first_of("*?[") != name.npos;
}

std::string set_failed(std::string_view name, std::string_view why) {
  std::string out = "CONFIG SET failed (possibly related to argument '";
  out += name;
  out += "') - ";
  out += why;
  return out;
}

}  // namespace

ConfigTable::ConfigTable(Config& config, Limits& limits)
    : config_(config), rows_(config_rows(config, limits)), views_(config_views()) {
  for (const ConfigRow& row : rows_) {
    if (row.change == ConfigChange::kFixed) continue;
    const ParsedConfigValue parsed = parse(row, row.fallback, "");
    DYNO_CHECK(!parsed.refusal);
    write(row, parsed.value);
  }
  config.ring.levels.read.set_default();
  config.ring.levels.write.set_default();
  remember_loaded();
}

void ConfigTable::remember_loaded() {
  loaded_.clear();
  for (const ConfigRow& row : rows_) {
    loaded_.push_back(row.change == ConfigChange::kLive ? read(row) : ConfigValue());
  }
  config_.ring.levels.read.set_configured();
  config_.ring.levels.write.set_configured();
}

ConfigTable::~ConfigTable() = default;

std::vector<ConfigTable::Pair> ConfigTable::get(std::span<const std::string_view> patterns) const {
  const std::lock_guard lock(mutex_);
  std::vector<Pair> out;
  const auto add = [&out](std::string name, std::string value) {
    const bool present =
        std::any_of(out.begin(), out.end(), [&](const Pair& pair) { return pair.first == name; });
    if (!present) out.emplace_back(std::move(name), std::move(value));
  };
  const auto shown = [this](const ConfigRow& row) {
    const std::string value = format_config_value(row.shape, read(row));
    return value.empty() ? std::string(row.shown_if_empty) : value;
  };
  for (const std::string_view pattern : patterns) {
    if (!is_pattern(pattern)) {
      if (const ConfigRow* row = find(pattern)) {
        add(std::string(pattern), shown(*row));
      } else if (const ConfigView* view = find_view(pattern)) {
        add(std::string(pattern), view->read(config_));
      }
      continue;
    }
    const bool dotted = pattern.find('.') != pattern.npos;
    for (const ConfigRow& row : rows_) {
      std::vector<std::string> names = {row.config_name()};
      if (!row.old_alias.empty()) names.emplace_back(row.old_alias);
      if (dotted) names = {std::string(row.name)};
      for (std::string& name : names) {
        if (!glob_match(pattern, name, true)) continue;
        add(std::move(name), shown(row));
      }
    }
    for (const ConfigView& view : views_) {
      if (glob_match(pattern, view.alias, true)) add(std::string(view.alias), view.read(config_));
    }
  }
  return out;
}

std::optional<std::string> ConfigTable::set(std::span<const Pair> pairs) {
  const std::lock_guard lock(mutex_);
  std::vector<const ConfigRow*> rows;
  std::optional<std::string> refused;
  for (const auto& [name, text] : pairs) {
    const ConfigRow* const row = find(name);
    const bool view = row == nullptr && find_view(name) != nullptr;
    if (row == nullptr && !view) {
      return "Unknown option or number of arguments for CONFIG SET - '" + name + "'";
    }
    if (refused) continue;
    const bool keeps_value =
        !view && row->takes_own_value && parse(*row, text, "").value == read(*row);
    if (view || (row->change == ConfigChange::kStart && !keeps_value)) {
      refused = set_failed(name, "can't set immutable config");
    } else if (contains(rows, row)) {
      refused = set_failed(name, "duplicate parameter");
    }
    rows.push_back(row);
  }
  if (refused) return refused;

  std::vector<Change> changes;
  for (size_t i = 0; i < rows.size(); ++i) {
    const auto& [name, text] = pairs[i];
    ConfigValue old_value = read(*rows[i]);
    ParsedConfigValue parsed = parse(*rows[i], text, old_value.text);
    if (parsed.refusal) return set_failed(name, parsed.refusal->redis);
    if (parsed.value == old_value && !rows[i]->is_reapplied) continue;
    changes.push_back({rows[i], name, std::move(parsed.value), std::move(old_value)});
  }
  return apply(std::move(changes));
}

std::optional<std::string> ConfigTable::unset(std::span<const std::string_view> names) {
  const std::lock_guard lock(mutex_);
  std::vector<Change> changes;
  std::vector<SharedLevel*> levels;
  for (const std::string_view name : names) {
    const ConfigRow* const row = find(name);
    if (row == nullptr || (!is_shared(name) && level(row->name) == nullptr)) {
      return "expected a setting that the nodes of a ring share, or a consistency level; got '" +
             std::string(name) + "'";
    }
    const ConfigValue& loaded = loaded_[static_cast<size_t>(row - rows_.data())];
    if (SharedLevel* shared = level(row->name)) {
      levels.push_back(shared);
    } else if (read(*row) != loaded && std::ranges::count(changes, row, &Change::row) == 0) {
      changes.push_back({row, name, loaded, read(*row)});
    }
  }
  if (std::optional<std::string> error = apply(std::move(changes))) return error;
  for (SharedLevel* each : levels) each->unset(INT64_MAX);
  return std::nullopt;
}

std::vector<ConfigTable::Pair> ConfigTable::given_to_share() const {
  std::vector<Pair> pairs;
  for (size_t i = 0; i < rows_.size(); ++i) {
    const std::string_view name = rows_[i].name;
    if (!is_given(name) || (!is_shared(name) && level(name) == nullptr)) continue;
    pairs.emplace_back(name, format_config_value(rows_[i].shape, loaded_[i]));
  }
  return pairs;
}

// What may be refused comes first, so that nothing else has to be undone.
std::optional<std::string> ConfigTable::apply(std::vector<Change> changes) {
  const auto others =
      std::stable_partition(changes.begin(), changes.end(), [this](const Change& change) {
        return std::ranges::any_of(callbacks_,
                                   [&](const auto& of) { return of.first == change.row; });
      });
  const std::span<const Change> tried(changes.begin(), others);
  for (const Change& change : tried) write(*change.row, change.value);
  if (std::optional<std::string> refusal = run_callbacks(tried)) {
    for (const Change& change : tried) write(*change.row, change.old_value);
    (void)run_callbacks(tried);
    return refusal;
  }
  for (const Change& change : std::span(others, changes.end())) write(*change.row, change.value);
  for (const auto& [row, follow] : followers_) {
    if (std::ranges::count(changes, row, &Change::row) != 0) follow();
  }
  return std::nullopt;
}

std::optional<std::string> ConfigTable::refusal_to_rewrite() const {
  const std::lock_guard lock(mutex_);
  if (file_path_.empty()) return "The server is running without a config file";
  if (file_format_ == ConfigFormat::kDynomite) {
    return "Rewriting config file: a dynomite.yml is only read; --show-config prints it as TOML";
  }
  for (const auto& [row, value] : secrets_above_file_) {
    if (read(*row) == value) continue;
    return "Rewriting config file: a flag or the environment would bring the former " +
           std::string(row->name) + " back at the next start; change it there";
  }
  return std::nullopt;
}

std::optional<std::string> ConfigTable::rewrite(const std::vector<ConfiguredUser>* users) {
  if (std::optional<std::string> refusal = refusal_to_rewrite()) return refusal;
  const std::lock_guard lock(mutex_);
  std::optional<std::string> error = "";
  if (const std::optional<std::string> source = read_config_file(file_path_, *error)) {
    error = file_format_ == ConfigFormat::kToml ? rewrite_toml(*source)
                                                : rewrite_redis_conf(*source, users);
  }
  return error ? "Rewriting config file: " + *error : error;
}

std::optional<std::string> ConfigTable::rewrite_toml(const std::string& source) {
  const ConfigDocument document = parse_config_document(source);
  if (!document.errors.empty()) return document.errors.front().what;

  std::vector<ConfigEdit> edits;
  for (const ConfigRow& row : rows_) {
    if (row.change == ConfigChange::kFixed || row.is_temporary) continue;
    const ConfigValue now = read(row);
    const auto in_file = std::find_if(document.settings.begin(), document.settings.end(),
                                      [&](const FileSetting& s) { return s.name == row.name; });
    const bool present = in_file != document.settings.end();
    const ParsedConfigValue there =
        parse(row, present ? in_file->text : row.fallback, std::string(row.fallback));
    if (!there.refusal && there.value == now) continue;
    edits.push_back({std::string(row.name), format_config_toml(row.shape, now)});
  }
  if (edits.empty()) return std::nullopt;
  const std::string edited = edit_config_document(source, document, edits);

  // The edited text must say what is set now; a layout that cannot be edited is left alone.
  const ConfigDocument check = parse_config_document(edited);
  for (const ConfigEdit& edit : edits) {
    const ConfigRow* const row = find(edit.name);
    const auto at = std::find_if(check.settings.begin(), check.settings.end(),
                                 [&](const FileSetting& s) { return s.name == edit.name; });
    if (!check.errors.empty() || at == check.settings.end() ||
        parse(*row, at->text, std::string(row->fallback)).value != read(*row)) {
      return "cannot place " + edit.name + " in this file's layout";
    }
  }
  return replace_config_file(file_path_, edited);
}

void ConfigTable::on_change(std::string_view name, Apply apply) {
  const std::lock_guard lock(mutex_);
  const ConfigRow* const row = find(name);
  DYNO_CHECK(row != nullptr);
  callbacks_.emplace_back(row, std::move(apply));
}

void ConfigTable::after_change(std::string_view name, std::function<void()> follow) {
  const std::lock_guard lock(mutex_);
  const ConfigRow* const row = find(name);
  DYNO_CHECK(row != nullptr);
  followers_.emplace_back(row, std::move(follow));
}

bool ConfigTable::is_sensitive(std::string_view name) const {
  const ConfigRow* const row = find(name);
  return row != nullptr && row->sensitive;
}

bool ConfigTable::ignores(std::string_view name) const {
  const ConfigRow* const row = find(name);
  return row != nullptr && row->is_ignored;
}

std::string_view ConfigTable::name_in_file(std::string_view name) const {
  const ConfigRow* const row = find(name);
  return row == nullptr ? "" : row->name;
}

// Secrets, files, the sizes of a machine, its exposure and its log stay with the node, as does
// every setting that is not named here. Heartbeats carry the consistency levels.
bool ConfigTable::is_shared(std::string_view name) const {
  static constexpr std::string_view kSharedHeads[] = {"bloom.",
                                                      "client.acl_log_length",
                                                      "client.acl_pubsub_default",
                                                      "client.output_buffer_limit",
                                                      "client.proto_max_bulk_len",
                                                      "client.query_buffer_limit",
                                                      "client.tcp_keepalive",
                                                      "client.timeout",
                                                      "client.tracked_keys_limit",
                                                      "cuckoo.",
                                                      "encoding.",
                                                      "latency.",
                                                      "memory.lfu_",
                                                      "memory.maxmemory_policy",
                                                      "memory.maxmemory_samples",
                                                      "notify.",
                                                      "ring.log_conflicts",
                                                      "ring.min_replicas",
                                                      "ring.move_rate",
                                                      "ring.redirect",
                                                      "ring.timeout",
                                                      "search.",
                                                      "sentinel.",
                                                      "server.active_expire_effort",
                                                      "server.hz",
                                                      "storage.fsync",
                                                      "timeseries."};
  const ConfigRow* const row = find(name);
  if (row == nullptr || row->change != ConfigChange::kLive || row->sensitive) return false;
  // No client of another node can divert the backups that a node's own configuration asks for.
  if (row->name.starts_with("backup.")) return !is_given("backup.path") && !is_given(row->name);
  return std::ranges::any_of(kSharedHeads,
                             [row](auto head) { return row->name.starts_with(head); });
}

bool ConfigTable::is_given(std::string_view name) const {
  return contains(given_, name);
}

bool ConfigTable::adopt(std::string_view name, std::string_view text) {
  const std::lock_guard lock(mutex_);
  const ConfigRow* const row = find(name);
  if (row == nullptr) return false;
  const ParsedConfigValue parsed = parse(*row, text, "");
  if (!parsed.refusal) write(*row, parsed.value);
  return !parsed.refusal;
}

SharedLevel* ConfigTable::level(std::string_view name) const {
  if (name == "ring.read_consistency") return &config_.ring.levels.read;
  return name == "ring.write_consistency" ? &config_.ring.levels.write : nullptr;
}

const ConfigRow* ConfigTable::find(std::string_view name) const {
  const std::string folded = fold_config_name(name);
  for (const ConfigRow& row : rows_) {
    if (folded == fold_config_name(row.name) || folded == fold_config_name(row.config_name()))
      return &row;
    if (!row.old_alias.empty() && folded == row.old_alias) return &row;
  }
  return nullptr;
}

const ConfigView* ConfigTable::find_view(std::string_view name) const {
  const std::string folded = fold_config_name(name);
  for (const ConfigView& view : views_) {
    if (folded == view.alias) return &view;
  }
  return nullptr;
}

std::string_view ConfigTable::fixed(const ConfigRow& row) const {
  return row.follows != nullptr ? row.follows(config_) : row.fallback;
}

ConfigValue ConfigTable::read(const ConfigRow& row) const {
  if (row.change == ConfigChange::kFixed) return parse_config_value(row.shape, fixed(row)).value;
  if (row.text != nullptr) return {0, row.text->get()};
  return {row.number.read(row.number.at), {}};
}

void ConfigTable::write(const ConfigRow& row, const ConfigValue& value) {
  if (row.change == ConfigChange::kFixed) return;
  if (row.text == nullptr) {
    row.number.write(row.number.at, value.number);
    return;
  }
  row.text->set(value.text);
  if (row.commit != nullptr) row.commit(config_, value.text);
}

ParsedConfigValue ConfigTable::parse(const ConfigRow& row, std::string_view text,
                                     const std::string& base) const {
  ParsedConfigValue parsed = parse_config_value(row.shape, text);
  if (parsed.refusal) return parsed;
  if (row.change == ConfigChange::kFixed) {
    if (row.is_ignored || parsed.value == read(row)) return parsed;
    const std::string only = "only '" + std::string(fixed(row)) + "' is possible: ";
    parsed.refusal = ConfigRefusal{only + std::string(row.doc), only + std::string(row.doc)};
    return parsed;
  }
  if (row.check != nullptr) {
    parsed.refusal = row.check(base, parsed.value.text);
  }
  return parsed;
}

std::optional<std::string> ConfigTable::run_callbacks(std::span<const Change> changes) {
  for (const auto& [row, apply] : callbacks_) {
    const auto change = std::ranges::find(changes, row, &Change::row);
    if (change == changes.end()) continue;
    if (std::optional<std::string> why = apply()) return set_failed(change->name, *why);
  }
  return std::nullopt;
}

HashRule hash_rule_of(const Config& config) {
  // In the order of RingHash.
  constexpr TokenHash kHashes[] = {TokenHash::kXxh3, TokenHash::kMurmur, TokenHash::kDynomite};
  const TokenHash tokens = config.ring.redis_cluster
                               ? TokenHash::kCrc16
                               : kHashes[static_cast<size_t>(config.ring.hash.load())];
  HashRule rule(static_cast<uint64_t>(config.ring.hash_seed.load()), tokens);
  rule.groups = split_config_list(config.ring.key_groups.get());
  rule.tag_marks = config.ring.hash_tag.get();
  return rule;
}

}  // namespace dyno
