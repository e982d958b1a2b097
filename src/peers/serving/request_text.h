// SPDX-License-Identifier: Apache-2.0
//
// Requests and replies as bytes, for commands that combine the replies of other nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/resp_request.h"

namespace dyno {

// Appends a request as clients send it.
void append_request(std::string* out, const std::vector<std::string_view>& args);
// A request as MONITOR and the slow log show it: without the names and passwords that log in, and
// without the rules and passwords that it sets.
[[nodiscard]] std::vector<std::string_view> without_passwords(
    std::span<const std::string_view> args);

// Calls visit(args) for the requests of a forwarded command.
void for_each_request(std::string_view bytes, auto visit) {
  const RequestLimits limits;
  RequestParser parser;
  while (!bytes.empty() && parser.parse(bytes, limits) == RequestParser::Status::kRequest) {
    visit(parser.args());
    bytes.remove_prefix(parser.size());
    parser.next();
  }
}

[[nodiscard]] std::optional<int64_t> integer_of_reply(std::string_view reply);
[[nodiscard]] bool is_error_reply(std::string_view reply);
// "$-1", "*-1" or "_".
[[nodiscard]] bool is_null_reply(std::string_view reply);
// Of a pop, blocking or not, that has found nothing.
[[nodiscard]] bool is_empty_pop(std::string_view reply);
// The elements of an array of bulk strings, nulls, integers and errors, each with its header and
// line ends; nothing if the reply is something else.
[[nodiscard]] std::optional<std::vector<std::string_view>> elements_of_reply(
    std::string_view reply);
// The size of the first of several replies, in any version of RESP; 0 if it is incomplete.
[[nodiscard]] size_t reply_size(std::string_view replies);
// The content of a bulk string; nothing if the reply is something else.
[[nodiscard]] std::optional<std::string_view> bulk_of_reply(std::string_view reply);

}  // namespace dyno
