// SPDX-License-Identifier: Apache-2.0
#include "tests/linearizability/reply.h"

#include <charconv>

namespace dyno::linearizability {

std::optional<int64_t> integer_of(std::string_view text) {
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<Reply> take_reply(std::string_view& bytes) {
  const size_t line_end = bytes.find("\r\n");
  if (line_end == std::string_view::npos || line_end == 0) return std::nullopt;
  const char mark = bytes[0];
  const std::string_view line = bytes.substr(1, line_end - 1);
  bytes.remove_prefix(line_end + 2);
  if (mark == '+') return Reply{Reply::Kind::kText, std::string(line)};
  if (mark == '-') return Reply{Reply::Kind::kError, std::string(line.substr(0, line.find(' ')))};

  const std::optional<int64_t> number = integer_of(line);
  if (!number) return std::nullopt;
  if (mark == ':') return Reply{Reply::Kind::kNumber, std::string(line)};
  if ((mark != '$' && mark != '*') || *number < -1) return std::nullopt;
  if (*number == -1) return Reply{};

  const auto size = static_cast<size_t>(*number);
  if (mark == '$') {
    if (bytes.size() < size + 2 || bytes.substr(size, 2) != "\r\n") return std::nullopt;
    Reply bulk{Reply::Kind::kText, std::string(bytes.substr(0, size))};
    bytes.remove_prefix(size + 2);
    return bulk;
  }
  Reply array{Reply::Kind::kArray};
  while (array.items.size() < size) {
    std::optional<Reply> item = take_reply(bytes);
    if (!item) return std::nullopt;
    array.items.push_back(std::move(*item));
  }
  return array;
}

}  // namespace dyno::linearizability
