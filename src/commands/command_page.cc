// SPDX-License-Identifier: Apache-2.0
#include "src/commands/command_page.h"

#include <algorithm>
#include <array>
#include <utility>

#include "engine/search/schema/search_module.h"
#include "engine/types/data_type.h"

namespace dyno {
namespace {

constexpr std::array<std::pair<CommandGroup, std::string_view>, 16> kSections{{
    {CommandGroup::kString, "Strings"},
    {CommandGroup::kBitmap, "Bitmaps"},
    {CommandGroup::kHash, "Hashes"},
    {CommandGroup::kList, "Lists"},
    {CommandGroup::kSet, "Sets"},
    {CommandGroup::kSortedSet, "Sorted sets"},
    {CommandGroup::kStream, "Streams"},
    {CommandGroup::kHyperLogLog, "HyperLogLog"},
    {CommandGroup::kGeo, "Places"},
    {CommandGroup::kGeneric, "Keys of any type"},
    {search::kSearchGroup, "Search"},
    {CommandGroup::kTransactions, "Transactions"},
    {CommandGroup::kScripting, "Scripts"},
    {CommandGroup::kPubSub, "Publish and subscribe"},
    {CommandGroup::kConnection, "Connections"},
    {CommandGroup::kServer, "Server"},
}};

// Those of added types follow the others that are about values.
std::vector<std::pair<CommandGroup, std::string_view>> sections() {
  std::vector<std::pair<CommandGroup, std::string_view>> all;
  for (const auto& section : kSections) {
    for (const DataType* type : all_types()) {
      if (section.first != CommandGroup::kGeneric || !is_added(type->type)) continue;
      all.emplace_back(command_group(type->type), type->title);
    }
    all.push_back(section);
  }
  return all;
}

// A cell of a Markdown table; a bar would end it.
std::string cell(std::string_view text) {
  std::string out;
  for (char c : text) {
    if (c == '|') out += '\\';
    out += c;
  }
  return out;
}

// "CONFIG|GET" is typed as "CONFIG GET".
std::string typed(std::string_view name) {
  std::string out(name);
  for (char& c : out) {
    if (c == '|') c = ' ';
  }
  return out;
}

}  // namespace

std::string command_page(const CommandTable& commands) {
  std::string page =
      "# Commands\n\n"
      "Made from the command table by `dyno-server --print-commands`; do not edit. Replies and "
      "errors "
      "are those of Redis 7.2; *since* is the version of Redis that introduced a command.\n";
  for (const auto& [group, title] : sections()) {
    if (std::ranges::count(commands.all(), group, &CommandSpec::group) == 0) continue;
    page.append("\n## ").append(title).append(
        "\n\n| command | what it does | complexity | since |\n|---|---|---|---|\n");
    for (const CommandSpec& spec : commands.all()) {
      if (spec.group != group || spec.body == nullptr) continue;
      std::string usage = typed(spec.name);
      if (!spec.syntax.empty()) usage.append(" ").append(spec.syntax);
      page.append("| `").append(cell(usage)).append("` | ").append(cell(spec.summary));
      page.append(" | ").append(cell(spec.complexity)).append(" | ").append(spec.since);
      page.append(" |\n");
    }
  }
  return page;
}

}  // namespace dyno
