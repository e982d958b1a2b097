// SPDX-License-Identifier: Apache-2.0
//
// The arguments of dyno-server, split into files, switches and settings. Knows no values.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

struct CommandLine {
  struct Flag {
    std::string name;  // Without the leading dashes, and with dashes for underscores.
    // Within the arguments. There is one, unless redis-server takes several for this flag.
    std::vector<std::string_view> values;
  };

  std::string config_path;  // Of --config.
  std::string plain_path;   // A file that is given without a flag; it is read second.
  std::string florida_url;
  std::vector<Flag> flags;
  bool help = false;
  bool version = false;
  bool print_config = false;
  bool show_config = false;
  bool check_config = false;
};

// Appends one line to `errors` for each mistake.
[[nodiscard]] CommandLine read_command_line(std::span<const char* const> args, std::string& errors);

[[nodiscard]] std::string_view command_line_help();

}  // namespace dyno
