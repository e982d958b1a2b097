// SPDX-License-Identifier: Apache-2.0
#include "src/config/load/command_line.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "protocol/number.h"
#include "protocol/resp_request.h"
#include "src/config/config_value.h"
#include "src/config/foreign/redis_names.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

constexpr std::string_view kHelp =
    "Usage: dyno-server [FILE] [--config FILE] [--KEY VALUE ...]\n"
    "\n"
    "  --config FILE    read settings from a TOML file, a redis.conf or a dynomite.yml;\n"
    "                   a file without this flag is read after it\n"
    "  --KEY VALUE      set one key of the table; section and name joined with a dash:\n"
    "                   --client-listen 127.0.0.1:7000 --memory-maxmemory 2gb\n"
    "                   lists with commas; --KEY=VALUE too; and the flags of redis-server:\n"
    "                   --port 7000 --bind 127.0.0.1 ::1 --appendonly yes --save 60 1\n"
    "  --florida-url URL\n"
    "                   with a dynomite.yml, ask this Florida service for the seeds\n"
    "  --check-config   print the errors of the configuration, review it for production, and exit\n"
    "  --show-config    print the settings in force and where each comes from, and exit\n"
    "  --print-config   print all keys with their docs and defaults as a TOML file, and exit\n"
    "  --print-commands print all commands as a Markdown page, and exit\n"
    "  --import PATH    add an RDB file or append-only files of Redis to a running node or ring,\n"
    "                   and exit; --import --help shows its options\n"
    "  --list-backups PATH\n"
    "                   print the times that the backups of a backup.path can restore, and exit\n"
    "  --restore PATH   restore one of them, and exit; --restore --help shows its options\n"
    "  --dump-delta FILE\n"
    "                   print the deltas in a file as text, and exit; with 1 at the first bytes\n"
    "                   that are no frame of deltas\n"
    "  --version        print the version and exit\n"
    "  --help           print this and exit\n"
    "\n"
    "Every key may also come from the environment: DYNO_CLIENT_LISTEN, DYNO_MEMORY_MAXMEMORY ...\n"
    "Order: default, file, environment, flag; the later wins.\n";

// The last three are Dynomite's.
std::string_view in_long_form(std::string_view arg) {
  static constexpr std::pair<std::string_view, std::string_view> kForms[] = {
      {"-h", "--help"},
      {"-v", "--version"},
      {"-c", "--config"},
      {"-t", "--check-config"},
      {"--test-conf", "--check-config"}};
  for (const auto& [form, meant] : kForms) {
    if (arg == form) return meant;
  }
  return arg;
}

bool* find_switch(CommandLine& line, std::string_view name) {
  if (name == "help") return &line.help;
  if (name == "version") return &line.version;
  if (name == "print-config") return &line.print_config;
  if (name == "show-config") return &line.show_config;
  if (name == "check-config") return &line.check_config;
  return nullptr;
}

bool is_flag(std::string_view arg) {
  return arg.starts_with("--") && arg.size() > 2;
}

// A container's command repeats the name of the program that its entry point has started.
bool is_program_name(std::string_view arg) {
  if (arg.find("/bin/") != arg.npos) arg.remove_prefix(arg.rfind('/') + 1);
  return arg == "redis-server" || arg == "valkey-server" || arg == "dyno-server";
}

void read_plain_argument(std::string_view arg, CommandLine& line, std::string& errors) {
  const bool is_in_place = line.flags.empty() && line.plain_path.empty();
  if (is_in_place && is_program_name(arg)) return;
  if (is_in_place && !arg.empty() && (arg == "-" || !arg.starts_with('-'))) {
    line.plain_path = arg == "-" ? "/dev/stdin" : arg;
    return;
  }
  errors +=
      "unexpected argument " + shown_in_quotes(arg) +
      (is_config_unit(arg) ? "; a value with a space needs quotes\n"
                           : "; a file is the first argument, or is given as --config FILE\n");
}

// The words of a text as a line of redis.conf has them, without their quotes. Nothing if it has
// quotes that are not closed, or escapes.
std::optional<std::vector<std::string_view>> unquoted_words(std::string_view text) {
  std::vector<std::string> words;
  if (!split_words(text, &words)) return std::nullopt;
  std::vector<std::string_view> views;
  for (const std::string& word : words) {
    const size_t at = text.find(word);
    if (at == text.npos) return std::nullopt;
    views.push_back(text.substr(at, word.size()));
    text.remove_prefix(at + word.size());
  }
  return views;
}

// What follows a flag and a blank in the same argument. No shell has seen its quotes, so
// redis-server reads them. Several words for a flag that takes one are a text with blanks.
std::vector<std::string_view> values_behind_blank(std::string_view text, bool takes_several) {
  const auto words = unquoted_words(text);
  if (words && (takes_several || words->size() <= 1)) return *words;
  return {without_margins(text)};
}

}  // namespace

CommandLine read_command_line(std::span<const char* const> args, std::string& errors) {
  CommandLine line;
  for (size_t i = 0; i < args.size(); ++i) {
    const std::string_view arg = in_long_form(args[i]);
    if (!is_flag(arg)) {
      read_plain_argument(arg, line, errors);
      continue;
    }
    // Lists in compose files often have a flag and its value in one item.
    const size_t end = std::min(arg.find_first_of("= \t"), arg.size());
    CommandLine::Flag flag{.name = std::string(arg.substr(2, end - 2))};
    std::ranges::replace(flag.name, '_', '-');
    if (bool* const on = find_switch(line, flag.name); on != nullptr && end == arg.size()) {
      *on = true;
      continue;
    }
    const std::string lower = to_lower(flag.name);
    const bool takes_several = takes_several_words(lower);
    if (end < arg.size()) {
      const std::string_view rest = arg.substr(end + 1);
      flag.values = arg[end] == '=' ? std::vector{rest} : values_behind_blank(rest, takes_several);
      // A template has had nothing to put there.
      if (flag.values.empty() && (i + 1 == args.size() || is_flag(args[i + 1]))) {
        flag.values.emplace_back();
      }
    }
    if (takes_several) {
      while (i + 1 < args.size() && !is_flag(args[i + 1])) flag.values.emplace_back(args[++i]);
      // A shell or a template has dropped the empty text.
      if (flag.values.empty() && lower == "save") flag.values.emplace_back();
      if (flag.values.size() == 1 && (flag.values[0] == "\"\"" || flag.values[0] == "''")) {
        flag.values[0] = {};
      }
    } else if (flag.values.empty() && i + 1 < args.size()) {
      flag.values.emplace_back(args[++i]);
    }
    if (flag.values.empty()) {
      errors += "flag --" + flag.name + ": expected a value behind it\n";
    } else if (flag.name == "config" || flag.name == "conf-file") {
      line.config_path = flag.values.front();
    } else if (flag.name == "florida-url") {
      line.florida_url = flag.values.front();
    } else {
      line.flags.push_back(std::move(flag));
    }
  }
  return line;
}

std::string_view command_line_help() {
  return kHelp;
}

}  // namespace dyno
