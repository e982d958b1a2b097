// SPDX-License-Identifier: Apache-2.0
#include "src/commands/client_filter.h"

#include <algorithm>
#include <mutex>
#include <set>
#include <utility>

#include "protocol/number.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/clients/client_line.h"

namespace dyno {
namespace {

constexpr std::string_view kNegation = "NOT-";

// What conditions of this name compare with their values; null for any other name.
std::string (*text_of_client(std::string_view name))(const ClientFacts&) {
  using Text = std::string (*)(const ClientFacts&);
  static constexpr std::pair<std::string_view, Text> kTexts[] = {
      {"ADDR", [](const ClientFacts& facts) { return facts.address; }},
      {"LADDR", [](const ClientFacts& facts) { return facts.local_address; }},
      {"USER", [](const ClientFacts& facts) { return facts.user_name(); }},
      {"IP",
       [](const ClientFacts& facts) {
         const std::string host = facts.address.substr(0, facts.address.rfind(':'));
         return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
       }},
      {"NAME",
       [](const ClientFacts& facts) {
         const std::lock_guard lock(facts.mutex);
         return facts.name;
       }},
      {"LIB-NAME",
       [](const ClientFacts& facts) {
         const std::lock_guard lock(facts.mutex);
         return facts.library_name;
       }},
      {"LIB-VER",
       [](const ClientFacts& facts) {
         const std::lock_guard lock(facts.mutex);
         return facts.library_version;
       }},
  };
  for (const auto& [its_name, text] : kTexts) {
    if (name == its_name) return text;
  }
  return nullptr;
}

}  // namespace

std::string ClientFilter::read(Args words) {
  while (!words.empty()) {
    if (words.size() < 2) return std::string(errors::kSyntax);
    const std::string word = to_upper(echo(words[0]));
    const std::string_view value = words[1];
    if (word == "SKIPME" && (is_word(value, "YES") || is_word(value, "NO"))) {
      skips_own_ = is_word(value, "YES");
      words = words.subspan(2);
      continue;
    }
    const bool is_negated = word.starts_with(kNegation);
    const std::string_view name = std::string_view(word).substr(is_negated ? kNegation.size() : 0);
    if (is_negated && (name == "MAXAGE" || name == "IDLE")) return std::string(errors::kSyntax);
    Test test;
    words = words.subspan(name == "ID" ? 1 : 2);
    std::string error = name == "ID" ? read_ids(&words, &test) : read_test(name, value, &test);
    if (!error.empty()) return error;
    tests_[word] = is_negated ? Test(std::not_fn(std::move(test))) : std::move(test);
  }
  return {};
}

std::string ClientFilter::read_ids(Args* rest, Test* test) {
  std::set<uint64_t> ids;
  for (; !rest->empty() && (ids.empty() || parse_int64(rest->front())); *rest = rest->subspan(1)) {
    const int64_t id = parse_int64(rest->front()).value_or(0);
    if (id < 1) return "ERR client-id should be greater than 0";
    ids.insert(static_cast<uint64_t>(id));
  }
  *test = [ids = std::move(ids)](const ClientFacts& facts) { return ids.contains(facts.id); };
  return {};
}

std::string ClientFilter::read_test(std::string_view name, std::string_view value,
                                    Test* test) const {
  const std::string shown(echo(value));
  if (const auto text = text_of_client(name)) {
    *test = [=](const ClientFacts& facts) { return text(facts) == value; };
    return name == "USER" && acl_.find(value) == nullptr ? "ERR No such user '" + shown + "'" : "";
  }
  if (name == "TYPE") {
    // No client here is a replica or its master.
    const bool is_of_replication = is_word(value, "REPLICA") || is_word(value, "SLAVE") ||
                                   is_word(value, "MASTER") || is_word(value, "PRIMARY");
    const bool subscribes = is_word(value, "PUBSUB");
    *test = [=](const ClientFacts& facts) {
      return !is_of_replication && facts.subscribed() == subscribes;
    };
    return is_of_replication || subscribes || is_word(value, "NORMAL")
               ? ""
               : "ERR Unknown client type '" + shown + "'";
  }
  if (name == "FLAGS") {
    *test = [=](const ClientFacts& facts) {
      return value.find_first_not_of(flag_letters(facts)) == value.npos;
    };
    const bool are_known = value.find_first_not_of("OSMPxbtRBdcuAUreTIiEN") == value.npos;
    return are_known ? "" : "ERR Unknown flags found in the provided filter: " + shown;
  }
  if (name == "CAPA") {
    *test = [=](const ClientFacts& facts) { return value.empty() || facts.takes_redirects.load(); };
    return value.find_first_not_of('r') == value.npos
               ? ""
               : "ERR Unknown capa found in the provided filter: " + shown;
  }
  return read_number(name, value, test);
}

std::string ClientFilter::read_number(std::string_view name, std::string_view value,
                                      Test* test) const {
  if (name != "DB" && name != "MAXAGE" && name != "IDLE") return std::string(errors::kSyntax);
  const std::optional<int64_t> number = parse_int64(value);
  const std::string subject = name == "DB" ? "ERR DB" : "ERR " + to_lower(name);
  if (!number) return subject + " is not an integer or out of range";
  if (name == "DB") {
    *test = [db = *number](const ClientFacts& facts) { return facts.db.load() == db; };
    const int64_t last = c_.limits.databases - 1;
    return *number >= 0 && *number <= last
               ? ""
               : "ERR DB number should be between 0 and " + std::to_string(last);
  }
  *test = [is_age = name == "MAXAGE", seconds = *number,
           now_ms = c_.now_ms](const ClientFacts& facts) {
    return (now_ms - (is_age ? facts.created_ms : facts.used_ms.load())) / 1000 >= seconds;
  };
  return *number > 0 ? "" : subject + " should be greater than 0";
}

bool ClientFilter::matches(const ClientFacts& facts) const {
  if (skips_own_ && facts.id == c_.session.id) return false;
  return std::ranges::all_of(tests_, [&](const auto& each) { return each.second(facts); });
}

}  // namespace dyno
