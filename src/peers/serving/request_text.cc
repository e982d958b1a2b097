// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/request_text.h"

#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

// Removes and returns the first line, without its end; nothing if there is no whole line.
std::optional<std::string_view> take_line(std::string_view* rest) {
  size_t end = rest->find("\r\n");
  if (end == std::string_view::npos) return std::nullopt;
  std::string_view line = rest->substr(0, end);
  rest->remove_prefix(end + 2);
  return line;
}

}  // namespace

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
  auto line = take_line(&reply);
  if (!line || !line->starts_with(':')) return std::nullopt;
  return parse_int64(line->substr(1));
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
  auto head = take_line(&reply);
  if (!head || !head->starts_with('*')) return std::nullopt;
  auto count = parse_int64(head->substr(1));
  if (!count || *count < 0) return std::nullopt;
  std::vector<std::string_view> elements;
  for (int64_t i = 0; i < *count; ++i) {
    std::string_view from = reply;
    auto line = take_line(&reply);
    if (!line || line->empty()) return std::nullopt;
    size_t size = line->size() + 2;
    if (line->front() == '$' && *line != "$-1") {
      auto bytes = parse_int64(line->substr(1));
      if (!bytes || *bytes < 0 || static_cast<uint64_t>(*bytes) + 2 > reply.size()) {
        return std::nullopt;
      }
      reply.remove_prefix(static_cast<size_t>(*bytes) + 2);
      size += static_cast<size_t>(*bytes) + 2;
    } else if (line->front() != ':' && line->front() != '_' && *line != "$-1") {
      return std::nullopt;
    }
    elements.push_back(from.substr(0, size));
  }
  return elements;
}

size_t reply_size(std::string_view replies) {
  std::string_view rest = replies;
  for (uint64_t left = 1; left > 0; --left) {
    auto line = take_line(&rest);
    if (!line || line->empty()) return 0;
    const char kind = line->front();
    const bool is_text = kind == '$' || kind == '=' || kind == '!';
    const bool is_pairs = kind == '%' || kind == '|';
    if (!is_text && !is_pairs && kind != '*' && kind != '~' && kind != '>') continue;
    auto count = parse_int64(line->substr(1));
    if (!count || *count > INT32_MAX) return 0;
    if (*count < 0) continue;
    const auto size = static_cast<size_t>(*count);
    if (is_text) {
      if (size + 2 > rest.size()) return 0;
      rest.remove_prefix(size + 2);
    } else {
      left += is_pairs ? 2 * size : size;
      if (kind == '|') ++left;  // Attributes precede the value that they describe.
    }
  }
  return replies.size() - rest.size();
}

std::optional<std::string_view> bulk_of_reply(std::string_view reply) {
  auto head = take_line(&reply);
  if (!head || !head->starts_with('$')) return std::nullopt;
  auto bytes = parse_int64(head->substr(1));
  if (!bytes || *bytes < 0 || static_cast<uint64_t>(*bytes) + 2 > reply.size()) {
    return std::nullopt;
  }
  return reply.substr(0, static_cast<size_t>(*bytes));
}

}  // namespace dyno
