// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/source_survey.h"

#include <string_view>

#include "engine/maintenance/evictor.h"
#include "protocol/contains.h"
#include "protocol/number.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

// Its lines are such as "db0:keys=7,expires=0".
std::optional<int64_t> keys_in_info(std::string_view info) {
  constexpr std::string_view kField = ":keys=";
  if (!info.starts_with('$')) return std::nullopt;
  int64_t keys = 0;
  for (size_t at = info.find(kField); at != info.npos; at = info.find(kField)) {
    info.remove_prefix(at + kField.size());
    keys += static_cast<uint32_t>(parse_int64(info.substr(0, info.find(','))).value_or(0));
  }
  return keys;
}

std::optional<std::vector<std::string>> users_at(ServerLink& server) {
  const std::optional<std::string_view> reply = server.call({"ACL", "USERS"});
  const auto names = reply ? elements_of_reply(*reply) : std::nullopt;
  if (!names) return std::nullopt;
  std::vector<std::string> users;
  for (const std::string_view name : *names) users.emplace_back(bulk_of_reply(name).value_or(""));
  return users;
}

}  // namespace

bool SourceSurvey::ask(ServerLink& source) {
  keys_ = keys_in_info(source.call({"INFO", "keyspace"}).value_or(""));
  users_ = users_at(source);
  return source.error().empty();
}

bool SourceSurvey::has_all_keys(const TransferContext& context, ServerLink& node) const {
  // DBSIZE waits until the disk is read.
  return keys_ && context.ring == nullptr && node.must({"DBSIZE"}) &&
         *keys_ >= static_cast<int64_t>(Evictor::count_keys(/*volatile_only=*/false));
}

int64_t SourceSurvey::tell_missing_users(const TransferContext& context, ServerLink& node) const {
  const auto own = users_at(node);
  if (!users_ || !own) {
    context.warn("users are not imported, and the source does not list its own: compare ACL LIST");
    return -1;
  }
  int64_t count = 0;
  std::string names;
  for (const std::string& user : *users_) {
    if (!contains(*own, user)) names += (count++ == 0 ? "" : " ") + user;
  }
  if (count == 0) return 0;
  context.log.write(LogLevel::kWarning,
                    "users are not imported, and the source has some that this node lacks: give "
                    "the lines of its ACL LIST to ACL SETUSER before the cut-over",
                    {{"users", names}});
  return count;
}

}  // namespace dyno
