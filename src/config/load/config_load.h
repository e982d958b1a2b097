// SPDX-License-Identifier: Apache-2.0
//
// The state of ConfigTable::load(), seen only by the files that implement it.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "src/config/config_file.h"
#include "src/config/foreign/redis_translator.h"
#include "src/config/load/command_line.h"

namespace dyno {

// One setting as it was found, and the words that say where.
struct ConfigSource {
  std::string place;          // "dyno.toml:3:10", "flag --client-listen"
  std::string key;            // any spelling that ConfigTable::find knows
  std::string_view text;      // within the arguments, the environment or the file's document
  std::string_view line_key;  // as a file's line has it
  FileValueKind kind = FileValueKind::kText;
  bool quoted = true;  // from a flag, the environment or a quoted text: may hold any kind
  enum class Origin : uint8_t { kFile, kFlag, kEnvironment } origin = Origin::kFile;
};

// What is learnt while the sources are read.
struct ConfigLoad {
  CommandLine line;
  std::span<const char* const> env;
  RedisTranslator redis;
  std::string errors;  // one per line
  // Another program was not there, so the same configuration may work later.
  bool may_pass = false;
  std::vector<std::string> warnings;
  std::vector<std::string> notices;
  std::vector<std::string> ignored;  // names without a meaning here
  std::vector<std::string_view> secrets;
  ConfigPlaces places;
};

}  // namespace dyno
