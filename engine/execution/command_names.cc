// SPDX-License-Identifier: Apache-2.0
#include "engine/execution/command_names.h"

#include <algorithm>
#include <utility>

#include "engine/base/errors.h"
#include "engine/execution/absent_features.h"
#include "protocol/number.h"

namespace dyno {

std::optional<std::string> CommandNames::rename(const CommandTable& table, std::string_view from,
                                                std::string_view to) {
  const auto command_called = [&](std::string_view called) -> const CommandSpec* {
    const std::optional<std::string_view> name = true_name(called);
    return name ? table.find({&*name, 1}) : nullptr;
  };
  const CommandSpec* spec = command_called(from);
  if (spec == nullptr) return "expected the name of a command; got '" + std::string(from) + "'";
  changes_[to_upper(from)].clear();
  if (to.empty()) return std::nullopt;
  if (command_called(to) != nullptr) {
    return "expected a new name for " + std::string(spec->name) + " that no other command has";
  }
  changes_[to_upper(to)] = spec->name;
  return std::nullopt;
}

std::optional<std::string_view> CommandNames::true_name(std::string_view called) const {
  const auto found = changes_.find(to_upper(called));
  if (found == changes_.end()) return called;
  return found->second.empty() ? std::nullopt : std::optional<std::string_view>(found->second);
}

std::string CommandNames::called_name(std::string_view name) const {
  for (const auto& [called, meant] : changes_) {
    if (meant == name) return called;
  }
  return std::string(name);
}

bool CommandNames::is_listed(const CommandSpec& spec) const {
  const std::string_view name = spec.name.substr(0, spec.name.find('|'));
  return true_name(name) == name;
}

std::string unknown_command(Args args) {
  if (const std::string_view feature = absent_feature(args[0]); !feature.empty()) {
    return "ERR unknown command '" + std::string(echo(args[0])) + "': Dyno does not have " +
           std::string(feature);
  }
  std::string text =
      "ERR unknown command '" + std::string(echo(args[0])) + "', with args beginning with: ";
  size_t start = text.size();
  for (size_t i = 1; i < args.size() && text.size() - start < kEchoBytesMax; ++i) {
    size_t left = kEchoBytesMax - (text.size() - start);
    text += "'" + std::string(echo(args[i].substr(0, left))) + "' ";
  }
  return text;
}

}  // namespace dyno
