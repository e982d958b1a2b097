// SPDX-License-Identifier: Apache-2.0
#include "engine/script/shebang.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <span>
#include <vector>

#include "protocol/resp_request.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr std::string_view kMark = "#!";
constexpr size_t kLineBytesMax = size_t{64} << 10;

size_t end_of_line(std::string_view text) {
  return text.substr(0, kLineBytesMax).find('\n');
}

}  // namespace

uint32_t script_flag(std::string_view name) {
  const auto* found = std::find(kScriptFlagNames.begin(), kScriptFlagNames.end(), name);
  return found == kScriptFlagNames.end() ? 0 : 1u << (found - kScriptFlagNames.begin());
}

Shebang read_script_shebang(std::string_view text) {
  constexpr std::string_view kOption = "flags=";
  if (!text.starts_with(kMark)) return {.body = text};
  const size_t end = end_of_line(text);
  if (end == std::string_view::npos) return {"ERR Invalid script shebang"};
  std::vector<std::string> words;
  if (!split_words(text.substr(0, end), &words)) return {"ERR Invalid engine in script shebang"};
  if (words[0] != "#!lua") return {"ERR Unexpected engine in script shebang: " + words[0]};
  uint32_t flags = kDeclaresFlags;
  for (const std::string& word : std::span(words).subspan(1)) {
    if (!word.starts_with(kOption)) return {"ERR Unknown lua shebang option: " + word};
    if (word == kOption) continue;
    for (size_t at = kOption.size(); at <= word.size();) {
      const std::string name = word.substr(at, word.find(',', at) - at);
      const uint32_t flag = script_flag(name);
      if (flag == 0) return {"ERR Unexpected flag in script shebang: " + name};
      flags |= flag;
      at += name.size() + 1;
    }
  }
  return {.body = text.substr(end), .flags = flags};
}

Shebang read_library_shebang(std::string_view code) {
  constexpr std::string_view kOption = "name=";
  if (!code.starts_with(kMark)) return {"ERR Missing library metadata"};
  const size_t end = end_of_line(code);
  std::vector<std::string> words;
  if (end == std::string_view::npos || !split_words(code.substr(0, end), &words)) {
    return {"ERR Invalid library metadata"};
  }
  std::optional<std::string> name;
  for (const std::string& word : std::span(words).subspan(1)) {
    if (!is_word(word.substr(0, kOption.size()), kOption)) {
      return {"ERR Invalid metadata value given: " + word};
    }
    if (name) return {"ERR Invalid metadata value, name argument was given multiple times"};
    name = word.substr(kOption.size());
  }
  if (!name) return {"ERR Library name was not given"};
  if (std::string error = name_error(*name); !error.empty()) return {error};
  const std::string engine = words[0].substr(kMark.size());
  if (!is_word(engine, "LUA")) return {"ERR Engine '" + engine + "' not found"};
  return {.body = code.substr(end), .name = *name};
}

std::string name_error(std::string_view name) {
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  if (!name.empty() && std::all_of(name.begin(), name.end(), is_allowed)) return {};
  return "ERR Library names can only contain letters, numbers, or underscores(_) and must be at "
         "least one character long";
}

}  // namespace dyno
