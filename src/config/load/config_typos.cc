// SPDX-License-Identifier: Apache-2.0
#include "src/config/load/config_typos.h"

#include <algorithm>
#include <array>

#include "protocol/number.h"
#include "src/config/text_file.h"
#include "src/config/toml_text.h"

namespace dyno {
namespace {

// Each is parsed by itself, which is slow; a sound file has far fewer.
constexpr size_t kStatementsMax = 1000;
constexpr size_t kMistypedMax = 20;
constexpr std::string_view kBareKeyBytes =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
// With those that word processors put in.
constexpr std::array<std::string_view, 8> kQuoteMarks = {"\"",     "'",      "`",      "\u201c",
                                                         "\u201d", "\u201e", "\u2018", "\u2019"};

std::string_view without_comment(std::string_view line) {
  for (size_t i = 0; i < line.size();) {
    const bool follows_blank = i == 0 || line[i - 1] == ' ' || line[i - 1] == '\t';
    if (line[i] == '#' && follows_blank) return line.substr(0, i);
    i = line[i] == '"' || line[i] == '\'' ? skip_toml_string(line, i) : i + 1;
  }
  return line;
}

// On one line.
std::string without_comments(std::string_view lines) {
  std::string joined;
  while (!lines.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    joined.append(without_margins(without_comment(line))).append(" ");
    lines.remove_prefix(std::min(line.size() + 1, lines.size()));
  }
  return std::string(without_margins(joined));
}

std::string_view without_quote_marks(std::string_view text) {
  for (const std::string_view mark : kQuoteMarks) {
    if (text.starts_with(mark)) text.remove_prefix(mark.size());
    if (text.ends_with(mark)) text.remove_suffix(mark.size());
  }
  return text;
}

// `key = value`, `key: value` or `key value`.
FileSetting read_loosely(const TomlStatement& statement, const std::string& section) {
  const std::string_view text = statement.text;
  const size_t key_end = std::min(text.find_first_not_of(kBareKeyBytes), text.size());
  size_t value = std::min(text.find_first_not_of(" \t", key_end), text.size());
  if (value < text.size() && (text[value] == '=' || text[value] == ':')) {
    value = std::min(text.find_first_not_of(" \t", value + 1), text.size());
  }
  FileSetting setting;
  setting.key = text.substr(0, key_end);
  setting.name = section.empty() ? setting.key : section + "." + setting.key;
  setting.kind = FileValueKind::kMistyped;
  setting.text = without_comments(text.substr(value));
  setting.line = statement.line;
  setting.name_column = statement.column;
  setting.column = statement.column + value;
  return setting;
}

}  // namespace

std::vector<FileSetting> find_mistyped_settings(const std::string& source) {
  const std::string plain = with_plain_blanks(source);
  std::vector<FileSetting> mistyped;
  std::string section;
  for (const TomlStatement& statement : toml_statements(plain, kStatementsMax)) {
    const std::string_view text = statement.text;
    const bool is_sound = parse_config_document(std::string(text) + "\n").errors.empty();
    if (is_sound && text.starts_with('[')) {
      section = without_quote_marks(without_margins(text.substr(1, text.find(']') - 1)));
    }
    if (is_sound) continue;
    mistyped.push_back(read_loosely(statement, section));
    // What follows a line that is no setting at all cannot be judged.
    if (mistyped.back().key.empty() || mistyped.size() == kMistypedMax) break;
  }
  return mistyped;
}

std::string meant_value(const ConfigShape& shape, std::string_view typed) {
  if (typed.ends_with(';') || typed.ends_with(',')) typed.remove_suffix(1);
  if (shape.kind == ConfigKind::kList) {
    // An IPv6 address begins with a bracket too.
    if (typed.starts_with('[') && (typed.ends_with(']') || typed.find(']') == typed.npos)) {
      typed = typed.substr(1, typed.size() - (typed.ends_with(']') ? 2 : 1));
    }
    std::string items;
    for (const std::string& item : split_config_list(typed)) {
      items.append(items.empty() ? "" : " ").append(without_quote_marks(item));
    }
    return items;
  }
  const std::string_view value = without_quote_marks(typed);
  if (shape.kind == ConfigKind::kBool && equals_ignore_case(value, "on")) return "true";
  if (shape.kind == ConfigKind::kBool && equals_ignore_case(value, "off")) return "false";
  return std::string(value);
}

std::string toml_as_typed(const ConfigShape& shape, std::string_view value) {
  const bool has_unit = (shape.kind == ConfigKind::kBytes || shape.kind == ConfigKind::kDuration) &&
                        !parse_int64(value);
  if (has_unit) return format_config_toml({.kind = ConfigKind::kText}, {0, std::string(value)});
  return format_config_toml(shape, parse_config_value(shape, value).value);
}

}  // namespace dyno
