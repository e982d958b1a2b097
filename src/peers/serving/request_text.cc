// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/request_text.h"

#include "protocol/number.h"
#include "protocol/resp_item.h"
#include "protocol/words.h"

namespace dyno {

void append_request(std::string* out, const std::vector<std::string_view>& args) {
  *out += "*" + std::to_string(args.size()) + "\r\n";
  for (std::string_view arg : args) {
    *out += "$" + std::to_string(arg.size()) + "\r\n";
    out->append(arg).append("\r\n");
  }
}

std::vector<std::string_view> without_passwords(std::span<const std::string_view> args) {
  constexpr std::string_view kHidden = "(redacted)";
  std::vector<std::string_view> shown(args.begin(), args.end());
  const auto hide = [&](size_t begin, size_t count) {
    for (size_t i = begin; i < args.size() && i - begin < count; ++i) shown[i] = kHidden;
  };
  if (is_word(args[0], "AUTH")) {
    hide(1, args.size());
  } else if (is_word(args[0], "HELLO")) {
    for (size_t i = 1; i < args.size(); ++i) {
      if (is_word(args[i], "AUTH")) {
        hide(i + 1, 2);
        i += 2;
      } else if (is_word(args[i], "SETNAME")) {
        ++i;
      }
    }
  } else if (args.size() > 2 && is_word(args[0], "ACL") && is_word(args[1], "SETUSER")) {
    hide(2, args.size());
  } else if (args.size() > 4 && is_word(args[0], "ACL") && is_word(args[1], "DRYRUN")) {
    hide(4, args.size());
  } else if (args.size() > 2 && is_word(args[0], "CONFIG") && is_word(args[1], "SET")) {
    for (size_t i = 2; i < args.size(); i += 2) {
      const std::string name = to_lower(args[i]);
      if (name.ends_with("pass") || name.ends_with("password") || name.ends_with("auth") ||
          name.ends_with("secret")) {
        hide(i + 1, 1);
      }
    }
  }
  return shown;
}

std::optional<int64_t> integer_of_reply(std::string_view reply) {
  const auto item = take_resp_item(&reply);
  return item && item->kind == ':' ? parse_int64(item->text) : std::nullopt;
}

bool is_error_reply(std::string_view reply) {
  return reply.starts_with('-') || reply.starts_with('!');
}

bool is_empty_pop(std::string_view reply) {
  return is_null_reply(reply) || reply == "*0\r\n";
}

bool is_null_reply(std::string_view reply) {
  return reply == "$-1\r\n" || reply == "*-1\r\n" || reply == "_\r\n";
}

std::optional<std::vector<std::string_view>> elements_of_reply(std::string_view reply) {
  const auto head = take_resp_item(&reply);
  if (!head || head->kind != '*' || head->count < 0) return std::nullopt;
  std::vector<std::string_view> elements;
  for (int64_t i = 0; i < head->count; ++i) {
    const std::string_view from = reply;
    const auto item = take_resp_item(&reply);
    if (!item || std::string_view("$:_-").find(item->kind) == std::string_view::npos)
      return std::nullopt;
    elements.push_back(from.substr(0, from.size() - reply.size()));
  }
  return elements;
}

size_t reply_size(std::string_view replies) {
  std::string_view rest = replies;
  for (uint64_t left = 1; left > 0; --left) {
    const auto item = take_resp_item(&rest);
    if (!item) return 0;
    left += item->parts();
  }
  return replies.size() - rest.size();
}

std::optional<std::string_view> bulk_of_reply(std::string_view reply) {
  const auto item = take_resp_item(&reply);
  if (!item || item->kind != '$' || item->count < 0) return std::nullopt;
  return item->text;
}

}  // namespace dyno
