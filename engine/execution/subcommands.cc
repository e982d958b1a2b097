// SPDX-License-Identifier: Apache-2.0
#include "engine/execution/subcommands.h"

#include <vector>

#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "protocol/words.h"

namespace dyno {

void reply_help(Context& c) {
  const std::string container = to_upper(c.args[0]);
  const std::string prefix = container + "|";
  std::vector<std::string> lines = {container +
                                    " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"};
  auto add = [&](const CommandSpec& spec) {
    std::string usage(spec.name.substr(prefix.size()));
    if (!spec.syntax.empty()) usage.append(" ").append(spec.syntax);
    lines.push_back(std::move(usage));
    lines.push_back("    " + std::string(spec.summary));
  };
  for (const CommandSpec& spec : c.executor.commands().all()) {
    if (spec.name.starts_with(prefix) && &spec != c.spec) add(spec);
  }
  add(*c.spec);
  c.reply.array(lines.size());
  for (const std::string& line : lines) c.reply.simple(line);
}

std::string wrong_subcommand(Args args) {
  return "ERR unknown subcommand or wrong number of arguments for '" + std::string(echo(args[1])) +
         "'. Try " + to_upper(args[0]) + " HELP.";
}

}  // namespace dyno
