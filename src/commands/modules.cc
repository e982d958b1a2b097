// SPDX-License-Identifier: Apache-2.0
#include "src/commands/modules.h"

#include <algorithm>
#include <vector>

#include "engine/search/schema/search_module.h"
#include "engine/types/data_type.h"
#include "protocol/number.h"
#include "src/commands/info_section.h"

namespace dyno {
namespace {

std::vector<Module> built_in_modules() {
  std::vector<Module> modules;
  for (const DataType* type : all_types()) {
    const std::string_view name = type->module.name;
    const bool is_listed = std::ranges::find(modules, name, &Module::name) != modules.end();
    if (!name.empty() && !is_listed) modules.push_back(type->module);
  }
  return modules;
}

}  // namespace

void reply_modules(Reply& reply) {
  const std::vector<Module> modules = built_in_modules();
  reply.array(modules.size());
  for (const Module& module : modules) {
    reply.map(4);
    reply.bulk("name");
    reply.bulk(module.name);
    reply.bulk("ver");
    reply.integer(module.version);
    reply.bulk("path");
    reply.bulk("");
    reply.bulk("args");
    reply.array(0);
  }
}

void add_modules(std::string* text) {
  Section section(text, "Modules");
  for (const Module& module : built_in_modules()) {
    section.add("module", "name=" + std::string(module.name) +
                              ",ver=" + std::to_string(module.version) +
                              ",api=1,filters=0,usedby=[],using=[],options=[]");
  }
}

bool is_of_module(const CommandSpec& spec, std::string_view module) {
  if (spec.group == search::kSearchGroup)
    return equals_ignore_case(search::kSearchModule.name, module);
  const DataType* type = type_of_group(spec.group);
  return type != nullptr && !module.empty() && equals_ignore_case(type->module.name, module);
}

}  // namespace dyno
