// SPDX-License-Identifier: Apache-2.0
//
// How a process gets its settings at the start: the command line, the environment, the file; and
// the texts for operators: errors with their place, --help, --print-config, --show-config.
//
// Every error is printed, one per line, as
//   dyno.toml:3:10: client.timeout: expected a duration ...; got "soon"
//   flag --client-timeout: expected ...
//   environment DYNO_CLIENT_TIMEOUT: expected ...
#include "src/config/load/config_load.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "engine/base/replication.h"
#include "protocol/commit.h"
#include "protocol/contains.h"
#include "protocol/number.h"
#include "protocol/utf8.h"
#include "src/config/certificates.h"
#include "src/config/config.h"
#include "src/config/config_file.h"
#include "src/config/config_rows.h"
#include "src/config/load/config_typos.h"
#include "src/config/peer_secrets.h"
#include "src/config/ring_membership.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

constexpr size_t kDocWidth = 92;

// Kubernetes describes a service called "dyno-client" with variables such as these.
bool is_service_variable(std::string_view name, std::string_view value) {
  return name.ends_with("_SERVICE_HOST") || name.find("_SERVICE_PORT") != name.npos ||
         (name.ends_with("_PORT") && value.find("://") != value.npos) ||
         name.find("_PORT_") != name.npos;
}

// What the tests and dyno-bench tell the programs that they start.
bool is_tool_variable(std::string_view name) {
  return name.starts_with("DYNO_TEST_") || name.starts_with("DYNO_BENCH_");
}

bool accepts(const ConfigShape& shape, const ConfigSource& source) {
  if (source.kind == FileValueKind::kTable || source.kind == FileValueKind::kMistyped) return false;
  if (source.kind == FileValueKind::kList) return shape.kind == ConfigKind::kList;
  if (source.quoted) return true;
  return shape.kind != ConfigKind::kText && shape.kind != ConfigKind::kList &&
         shape.kind != ConfigKind::kEnum;
}

// "; got ...", unless that would tell a secret.
std::string what_was_given(const ConfigRow& row, const ConfigSource& source) {
  if (source.kind == FileValueKind::kTable) return "; got a section";
  if (source.kind == FileValueKind::kList && row.shape.kind != ConfigKind::kList) {
    return "; got a list";
  }
  if (row.sensitive) return "";
  if (source.quoted) return "; got " + shown_in_quotes(source.text);
  return "; got " +
         (source.text.empty() ? "nothing" : as_utf8(source.text.substr(0, kShownBytesMax)));
}

std::string tell_ignored(std::span<const std::string> names) {
  std::string text = "settings without a meaning here, ignored:";
  for (size_t i = 0; i < names.size(); ++i) {
    if (!contains(names.first(i), names[i])) text += " " + names[i];
  }
  return text;
}

std::string_view section_of(std::string_view name) {
  return name.substr(0, name.find('.'));
}

bool is_section(std::span<const ConfigRow> rows, std::string_view name) {
  return std::any_of(rows.begin(), rows.end(), [&](const ConfigRow& row) {
    return row.name.find('.') != row.name.npos && section_of(row.name) == name;
  });
}

void append_comment(std::string& out, std::string_view text) {
  std::string line = "#";
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    if (line.size() + 1 + word.size() > kDocWidth) {
      out += line + "\n";
      line = "#";
    }
    line += ' ';
    line += word;
  }
  out += line + "\n";
}

// What a build without replication cannot do, one per line.
std::string check_without_replication(const Config& config, const RingMembership& membership) {
  constexpr std::string_view kWhy = ": this build has no replication (-Dreplication=false)\n";
  std::string errors;
  if (!membership.alone)
    errors.append(config.ring.join.empty() ? "ring.seeds" : "ring.join").append(kWhy);
  if (config.storage.mode.load() == StorageMode::kDurable) {
    errors.append("storage.mode = durable").append(kWhy);
  }
  return errors;
}

// What only shows when all settings are known; one error per line.
std::string check_together(Config& config) {
  std::string errors;
  RingMembership membership;
  const std::string why = read_membership(config, &membership);
  if (!why.empty()) errors = why + "\n";
  if (why.empty() && !kHasReplication) errors = check_without_replication(config, membership);
  if (!config.ring.hash_tag.empty() && config.ring.hash != RingHash::kDynomite) {
    errors += "ring.hash_tag: expected none, since ring.hash is not dynomite\n";
  }
  if (config.storage.mode.load() != StorageMode::kOff && config.storage.path.empty()) {
    errors += "storage.path: expected a directory, since storage.mode is not off; got \"\"\n";
  }
  if (const auto error = read_peer_secret(config.peer)) errors += *error + "\n";
  const std::string users = config.client.acl_file.get();
  if (!users.empty() && ::access(users.c_str(), R_OK) != 0) {
    errors += "client.acl_file: cannot read " + users + ": " + std::strerror(errno) + "\n";
  }
  if (!config.ring.pool.empty() && config.peer.encrypt != PeerEncrypt::kNone &&
      config.peer.tls_cert_file.empty()) {
    return errors + "secure_server_option: links are encrypted with TLS, not with pem_key_file; " +
           "expected --peer-tls-cert-file, --peer-tls-key-file and --peer-tls-ca-file\n";
  }
  Certificates certificates(config);
  for (const auto& error : {certificates.read_for_clients(), certificates.read_for_peers()}) {
    if (error) errors += *error + "\n";
  }
  return errors;
}

}  // namespace

ConfigTable::LoadResult ConfigTable::load(std::span<const char* const> args,
                                          std::span<const char* const> env) {
  const std::lock_guard lock(mutex_);
  ConfigLoad load{.env = env};
  load.line = read_command_line(args, load.errors);
  const CommandLine& line = load.line;
  if (line.help) return {.out = std::string(command_line_help())};
  if (line.version) return {.out = "dyno-server " + version_and_commit() + "\n"};
  if (line.print_config) return {.out = print()};

  for (const std::string& path : {line.config_path, line.plain_path}) {
    if (!path.empty()) load_file(path, load);
  }
  load_environment(env, load);
  load_flags(line, load);
  for (const auto& [name, place] : load.places) given_.emplace_back(name);
  remember_loaded();
  if (!config_.ring.join.empty() && !is_given("ring.tokens")) config_.ring.tokens.set("auto");
  if (!load.ignored.empty()) load.notices.push_back(tell_ignored(load.ignored));

  LoadResult result{.secrets = std::move(load.secrets)};
  // Settings that contradict each other are shown too: their origins help to mend them.
  if (load.errors.empty() && line.show_config) result.out = show_in_force(load);
  if (load.errors.empty()) load.errors = check_together(config_);
  if (const auto warning = warn_of_loneliness(); warning && load.errors.empty()) {
    load.warnings.push_back(*warning);
  }
  result.serve = load.errors.empty() && !line.check_config && !line.show_config;
  if (result.serve) {
    result.warnings = std::move(load.warnings);
    result.notices = std::move(load.notices);
    return result;
  }
  result.err = load.errors;
  for (const std::string& warning : load.warnings) result.err += "warning: " + warning + "\n";
  if (!load.errors.empty()) {
    result.exit_code = load.may_pass ? 1 : kExitBadConfig;
    return result;
  }
  for (const std::string& notice : load.notices) result.err += "notice: " + notice + "\n";
  result.is_checked = line.check_config;
  if (result.is_checked && !line.show_config) result.out = "configuration ok\n";
  return result;
}

// A node of a ring whose list was forgotten serves like any other, and replicates nothing.
std::optional<std::string> ConfigTable::warn_of_loneliness() const {
  if (!config_.ring.seeds.empty() || !config_.ring.join.empty()) return std::nullopt;
  for (const std::string_view name : {"ring.rack", "ring.dc"}) {
    const ConfigRow& row = *find(name);
    if (row.text->get() == row.fallback) continue;
    return "ring.seeds is empty: this node is alone, although " + std::string(name) + " is set";
  }
  return std::nullopt;
}

void ConfigTable::load_toml(const std::string& path, const std::string& source, ConfigLoad& load) {
  const auto place = [&path](size_t line, size_t column) {
    return path + ":" + std::to_string(line) + ":" + std::to_string(column);
  };
  ConfigDocument document = parse_config_document(source);
  if (!document.errors.empty() && document.errors.front().is_of_syntax) {
    std::vector<FileSetting> mistyped = find_mistyped_settings(source);
    if (!mistyped.empty()) document = {.settings = std::move(mistyped)};
  }
  for (const FileError& error : document.errors) {
    load.errors +=
        (error.line == 0 ? path : place(error.line, error.column)) + ": " + error.what + "\n";
  }
  for (const FileSetting& setting : document.settings) {
    // --print-config writes sections in which every key is a comment.
    if (setting.kind == FileValueKind::kTable && is_section(rows_, setting.name)) continue;
    ConfigSource found{
        .key = setting.name, .text = setting.text, .line_key = setting.key, .kind = setting.kind};
    found.quoted = setting.kind == FileValueKind::kText;
    const bool known = std::any_of(rows_.begin(), rows_.end(), [&](const ConfigRow& row) {
      return row.name == setting.name && row.change != ConfigChange::kFixed;
    });
    found.place = place(setting.line, known ? setting.column : setting.name_column);
    if (known) {
      load_setting(found, load);
    } else if (setting.kind == FileValueKind::kMistyped && setting.key.empty()) {
      load.errors += found.place + ": expected TOML: key = value, [section] or # comment\n";
    } else if (setting.kind == FileValueKind::kMistyped && is_section(rows_, setting.key)) {
      load.errors += found.place + ": expected TOML, in which this section begins with [" +
                     setting.key + "]\n";
    } else {
      load.errors += unknown(found) + "\n";
    }
  }
}

void ConfigTable::load_environment(std::span<const char* const> env, ConfigLoad& load) {
  static constexpr std::string_view kPrefix = "DYNO_";
  for (const std::string_view variable : env) {
    const size_t equals = variable.find('=');
    if (!variable.starts_with(kPrefix) || equals == variable.npos) continue;
    const std::string_view name = variable.substr(0, equals);
    const std::string_view value = variable.substr(equals + 1);
    const std::string key = to_lower(name.substr(kPrefix.size()));
    const bool is_known = find(key) != nullptr;
    if (!is_known && (is_service_variable(name, value) || is_tool_variable(name))) continue;
    ConfigSource setting{.place = "environment " + std::string(name), .key = key};
    setting.text = value;
    setting.origin = ConfigSource::Origin::kEnvironment;
    // Other programs may have variables with this prefix, but hardly with that of a section too.
    const size_t line = key.find('_');
    if (is_known || (line != key.npos && is_section(rows_, key.substr(0, line)))) {
      load_setting(setting, load);
    } else {
      load.warnings.push_back(unknown(setting));
    }
  }
}

void ConfigTable::load_setting(const ConfigSource& source, ConfigLoad& load) {
  const ConfigRow* const row = find(source.key);
  if (row == nullptr) {
    load.errors += unknown(source) + "\n";
    return;
  }
  if (row->sensitive && source.origin != ConfigSource::Origin::kFile) {
    load.secrets.push_back(source.text);
  }
  const std::string start = source.place + ": " + std::string(row->name) + ": ";
  if (!accepts(row->shape, source)) {
    load.errors += start + miswritten(*row, source) + "\n";
    return;
  }
  // Files of variables and templates leave blanks and ends of lines; only a text may mean them.
  const bool is_text = row->shape.kind == ConfigKind::kText;
  const std::string_view text = is_text ? source.text : without_margins(source.text);
  ParsedConfigValue parsed = parse(*row, text, read(*row).text);
  if (parsed.refusal && row->is_lowered_at_start) {
    ConfigShape shape = row->shape;
    shape.lowers = true;
    if (const ParsedConfigValue lowered = parse_config_value(shape, text); !lowered.refusal) {
      parsed = lowered;
      load.warnings.push_back(start + std::string(text) + " is more than is possible, so " +
                              format_config_value(shape, lowered.value) + " applies");
    }
  }
  if (parsed.refusal) {
    // A fixed row has a whole sentence: "only 'no' is possible: ...".
    load.errors += start + (row->change == ConfigChange::kFixed ? "" : "expected ") +
                   parsed.refusal->expected + what_was_given(*row, source) + "\n";
    return;
  }
  if (row->change == ConfigChange::kFixed) load.ignored.emplace_back(row->name);
  write(*row, parsed.value);
  load.places[row->name] = source.place;
  if (row->sensitive && source.origin != ConfigSource::Origin::kFile) {
    std::erase_if(secrets_above_file_, [row](const auto& each) { return each.first == row; });
    secrets_above_file_.emplace_back(row, parsed.value);
  }
}

std::string ConfigTable::miswritten(const ConfigRow& row, const ConfigSource& source) const {
  const ConfigShape& shape = row.shape;
  const std::string given = what_was_given(row, source);
  std::string expected =
      shape.kind == ConfigKind::kBool ? "true or false" : describe_config_shape(shape);
  if (shape.kind == ConfigKind::kEnum) expected += ", in quotes";
  if (source.kind == FileValueKind::kTable) return "expected " + expected + given;
  if (source.text.starts_with('[') && source.text.find(']') == source.text.npos &&
      shape.kind == ConfigKind::kList) {
    return "expected a list that ends with ]";
  }
  const std::string line = std::string(source.line_key) + " = ";
  if (row.sensitive) return "expected " + expected + given + "; write: " + line + "\"...\"";
  const std::string meant = meant_value(shape, source.text);
  const ParsedConfigValue parsed = parse(row, meant, read(row).text);
  if (!parsed.refusal && source.kind != FileValueKind::kList) {
    if (shape.kind == ConfigKind::kBytes || shape.kind == ConfigKind::kDuration) {
      expected = "a whole number, or one with its unit in quotes";
    }
    return "expected " + expected + given + "; write: " + line + toml_as_typed(shape, meant);
  }
  if (parsed.refusal && row.check != nullptr) expected = parsed.refusal->expected;
  return "expected " + expected + given + "; the default is written: " + line +
         toml_as_typed(shape, row.fallback);
}

std::string ConfigTable::unknown(const ConfigSource& source) const {
  using Origin = ConfigSource::Origin;
  std::vector<std::string_view> sections;
  for (const ConfigRow& row : rows_) {
    if (row.name.find('.') != row.name.npos) sections.push_back(section_of(row.name));
  }
  const std::string start = source.place + ": unknown ";
  const bool whole_section = source.key.find('.') == std::string::npos;
  if (source.origin == Origin::kFile && whole_section && source.kind == FileValueKind::kTable) {
    const std::string_view near = nearest_name(source.key, sections);
    return start + "section [" + source.key + "]" +
           (near.empty() ? "" : "; did you mean [" + std::string(near) + "]?");
  }
  std::string near(nearest_key(source.key));
  if (!near.empty() && source.origin != Origin::kFile) {
    std::replace(near.begin(), near.end(), '.', source.origin == Origin::kFlag ? '-' : '_');
    if (source.origin == Origin::kFlag) std::replace(near.begin(), near.end(), '_', '-');
    near = source.origin == Origin::kFlag ? "--" + near : "DYNO_" + to_upper(near);
  }
  return start + (source.origin == Origin::kFile ? "key " + shown_in_quotes(source.key) : "key") +
         (near.empty() ? "" : "; did you mean " + near + "?");
}

// A key may be another product's name for it, stand in the wrong section, or be misspelt.
std::string_view ConfigTable::nearest_key(std::string_view name) const {
  const std::string_view last = name.substr(name.rfind('.') + 1);
  for (const std::string_view spelling : {name, last}) {
    const ConfigRow* const row = find(spelling);
    if (row != nullptr && row->change != ConfigChange::kFixed) return row->name;
    if (const ConfigView* const view = find_view(spelling)) return view->row;
  }
  std::vector<std::string> folded;
  std::vector<std::string_view> names;
  for (const ConfigRow& row : rows_) {
    if (row.change == ConfigChange::kFixed) continue;
    names.push_back(row.name);
    folded.push_back(fold_config_name(row.name));
  }
  const std::vector<std::string_view> candidates(folded.begin(), folded.end());
  const std::string_view near = nearest_name(fold_config_name(name), candidates);
  for (size_t i = 0; i < candidates.size(); ++i) {
    if (!near.empty() && near.data() == candidates[i].data()) return names[i];
  }
  std::vector<std::string_view> keys;
  keys.reserve(names.size());
  for (const std::string_view full : names) keys.push_back(full.substr(full.find('.') + 1));
  const std::string_view key = nearest_name(last, keys);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!key.empty() && key.data() == keys[i].data()) return names[i];
  }
  return {};
}

std::string ConfigTable::show_in_force(const ConfigLoad& load) const {
  std::string out = "# The settings in force, each with its origin. Secrets are left out.\n";
  std::string_view section;
  for (const ConfigRow& row : rows_) {
    if (row.change == ConfigChange::kFixed) continue;
    if (section_of(row.name) != section) {
      section = section_of(row.name);
      out += "\n[" + std::string(section) + "]\n";
    }
    const std::string key(row.name.substr(section.size() + 1));
    const ConfigValue value = read(row);
    // As a comment, so that a copy of this text does not make the mask a password.
    const bool is_masked = row.sensitive && !value.text.empty();
    out +=
        is_masked ? "# " + key + " = (hidden)" : key + " = " + format_config_toml(row.shape, value);
    const auto place = load.places.find(row.name);
    out += "  # " + (place == load.places.end() ? "default" : place->second) + "\n";
  }
  return out;
}

std::string ConfigTable::print() const {
  std::string out =
      "# dyno-server's configuration. Every key is shown with its default; uncomment what you\n"
      "# change. Bytes: 100, 64mb, 10GiB. Durations: 250ms, 30s, 5m.\n";
  std::string_view section;
  for (const ConfigRow& row : rows_) {
    if (row.change == ConfigChange::kFixed) continue;
    if (section_of(row.name) != section) {
      section = section_of(row.name);
      out +=
          "\n# " + std::string(config_section_doc(section)) + "\n[" + std::string(section) + "]\n";
    }
    const std::string_view key = row.name.substr(section.size() + 1);
    out += '\n';
    append_comment(out, row.doc);
    std::string kind = describe_config_shape(row.shape);
    if (row.change == ConfigChange::kLive) kind += "; CONFIG SET " + row.config_name();
    append_comment(out, "(" + kind + ")");
    const ParsedConfigValue fallback = parse(row, row.fallback, "");
    out += "# " + std::string(key) + " = " + format_config_toml(row.shape, fallback.value) + "\n";
  }
  return out;
}

}  // namespace dyno
