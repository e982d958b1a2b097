// SPDX-License-Identifier: Apache-2.0
//
// Fuzz target of append-only files, their manifests, and the stream of a source: the commands do
// not depend on how the bytes arrive, and each can be translated.
#include <cstdint>
#include <string>
#include <vector>

#include "engine/execution/command.h"
#include "src/transfer/formats/command_translator.h"
#include "src/transfer/import/command_reader.h"
#include "tests/support/engine_families.h"
#include "tests/support/piecewise_source.h"

namespace dyno {
namespace {

std::vector<std::string> read_commands(std::string_view file, size_t piece_bytes) {
  static const CommandTable kCommands = [] {
    CommandTable table;
    for (const auto& family : kEngineFamilies) table.add(family);
    return table;
  }();
  PiecewiseSource source(file, piece_bytes);
  CommandReader reader(source);
  CommandTranslator translator;
  std::vector<std::string> seen;
  while (reader.error().empty() && source.fill()) {
    for (Args words = reader.next(); !words.empty(); words = reader.next()) {
      const CommandSpec* spec = kCommands.find(words);
      if (spec != nullptr && spec->has_arity(words)) {
        words = translator.translate(spec->name, words, /*now_ms=*/1'800'000'000'000);
      }
      seen.insert(seen.end(), words.begin(), words.end());
    }
  }
  return seen;
}

}  // namespace
}  // namespace dyno

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  DYNO_CHECK(dyno::read_commands(text, 3) == dyno::read_commands(text, size));
  std::vector<std::string> files;
  if (!dyno::parse_aof_manifest(text, &files).empty()) return 0;
  for (const std::string& file : files) DYNO_CHECK(file.find('/') == std::string::npos);
  return 0;
}
