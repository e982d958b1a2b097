// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/merged_replies.h"

#include <algorithm>
#include <set>

#include "protocol/number.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

// Joins arrays into one. They may have millions of elements, so the elements are not parsed.
std::string concatenated(const std::vector<std::string>& arrays) {
  uint64_t count = 0;
  size_t bytes = 0;
  for (const std::string& array : arrays) {
    const size_t head = array.find("\r\n");
    const auto elements = parse_uint64(std::string_view(array).substr(0, head).substr(1));
    if (!array.starts_with('*') || !elements) return std::string(kNotUnderstood);
    count += *elements;
    bytes += array.size();
  }
  std::string out = "*" + std::to_string(count) + "\r\n";
  out.reserve(out.size() + bytes);
  for (const std::string& array : arrays) out.append(array, array.find("\r\n") + 2);
  return out;
}

std::string united(const std::vector<std::string>& arrays) {
  std::set<std::string_view> names;
  for (const std::string& array : arrays) {
    const auto elements = elements_of_reply(array);
    if (!elements) return std::string(kNotUnderstood);
    names.insert(elements->begin(), elements->end());
  }
  std::string out = "*" + std::to_string(names.size()) + "\r\n";
  for (std::string_view name : names) out += name;
  return out;
}

std::string summed_by_name(const std::vector<std::string>& arrays) {
  const auto first = elements_of_reply(arrays.front());
  if (!first) return std::string(kNotUnderstood);
  std::vector<uint64_t> sums(first->size() / 2);
  for (const std::string& array : arrays) {
    const auto elements = elements_of_reply(array);
    if (!elements || elements->size() != 2 * sums.size()) return std::string(kNotUnderstood);
    for (size_t i = 0; i < sums.size(); ++i) {
      sums[i] += static_cast<uint64_t>(integer_of_reply((*elements)[2 * i + 1]).value_or(0));
    }
  }
  std::string out = "*" + std::to_string(first->size()) + "\r\n";
  for (size_t i = 0; i < sums.size(); ++i) {
    out.append((*first)[2 * i]).append(":" + std::to_string(sums[i]) + "\r\n");
  }
  return out;
}

std::string joined_texts(const std::vector<std::string>& texts) {
  const char kind = texts.front().front();
  const std::string_view format = kind == '=' ? "txt:" : "";
  std::string all(format);
  for (const std::string& text : texts) {
    const size_t begin = text.find("\r\n") + 2 + format.size();
    if (!text.starts_with(kind) || begin + 2 > text.size()) return std::string(kNotUnderstood);
    all.append(text, begin, text.size() - 2 - begin);
  }
  return kind + std::to_string(all.size()) + "\r\n" + all + "\r\n";
}

}  // namespace

std::string merged_reply(Merging merging, const std::vector<std::string>& replies) {
  for (const std::string& reply : replies) {
    if (is_error_reply(reply)) return reply;
  }
  if (merging == Merging::kAllOk) {
    const auto null = std::ranges::find_if(replies, is_null_reply);
    return null != replies.end() ? *null : replies.front();
  }
  if (merging == Merging::kJoinTexts) return joined_texts(replies);
  if (merging == Merging::kFirstFound) {
    for (const std::string& reply : replies) {
      if (!is_null_reply(reply)) return reply;
    }
    return replies.front();
  }
  if (merging == Merging::kConcatenate) return concatenated(replies);
  if (merging == Merging::kUnion) return united(replies);
  if (merging == Merging::kSumByName) return summed_by_name(replies);
  int64_t sum = 0;
  for (const std::string& reply : replies) sum += integer_of_reply(reply).value_or(0);
  return ":" + std::to_string(sum) + "\r\n";
}

std::string interleaved_reply(const std::vector<std::vector<uint32_t>>& positions,
                              const std::vector<std::string>& replies) {
  const auto error = std::ranges::find_if(replies, is_error_reply);
  if (error != replies.end()) return *error;
  size_t count = 0;
  for (const auto& group : positions) count += group.size();
  std::vector<std::string_view> elements(count);
  for (size_t i = 0; i < positions.size(); ++i) {
    auto parts = elements_of_reply(replies[i]);
    if (!parts || parts->size() != positions[i].size()) return std::string(kNotUnderstood);
    for (size_t j = 0; j < parts->size(); ++j) elements[positions[i][j]] = (*parts)[j];
  }
  std::string text = "*" + std::to_string(count) + "\r\n";
  for (std::string_view element : elements) text += element;
  return text;
}

}  // namespace dyno
