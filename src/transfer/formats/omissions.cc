// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/omissions.h"

#include "protocol/quote.h"

namespace dyno {

std::string eviction_warning(int64_t evicted_keys) {
  return "the data does not fit into memory.maxmemory: the node has evicted " +
         std::to_string(evicted_keys) + " keys during the import";
}

std::string Omissions::leave_out(const RdbRecord& record) {
  if (record.kind == RdbRecord::Kind::kModuleData) {
    const std::string text = "left out: data of a module, " + std::string(record.name);
    if (is_first(text)) warn_(text);
    return "";
  }
  const std::string key = describe_key(record.db, record.name);
  const std::string type(record.body);
  if (!may_skip_) {
    return "at offset " + std::to_string(record.offset) + ": " + key + " has the type " + type +
           ", which Dyno lacks; " + option_ + " leaves such keys out";
  }
  ++count_;
  warn_("left out: " + key + ", of the type " + type);
  return "";
}

std::string Omissions::leave_out_command(std::string_view name, std::string_view argument) {
  const std::string command = "the command " + quoted_bytes(name.substr(0, 40)) + " " +
                              quoted_bytes(argument.substr(0, 200));
  if (!may_skip_) return "Dyno lacks " + command + "; " + option_ + " leaves such commands out";
  ++count_;
  if (is_first(command)) warn_("left out: " + command);
  return "";
}

std::string Omissions::leave_out_definition(const std::string& problem, bool is_harmless) {
  if (!may_skip_ && !is_harmless) {
    return problem + "; " + option_ + " leaves such indexes out";
  }
  warn_("left out: " + problem);
  return "";
}

// A busy key is not named with each of its writes.
bool Omissions::is_first(const std::string& text) {
  constexpr size_t kRememberedMax = 10'000;
  if (told_.size() >= kRememberedMax) told_.clear();
  return told_.insert(text).second;
}

}  // namespace dyno
