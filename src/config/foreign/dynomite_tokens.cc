// SPDX-License-Identifier: Apache-2.0
#include "src/config/foreign/dynomite_tokens.h"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include "protocol/words.h"
#include "src/config/text_file.h"

namespace dyno {

std::string parse_dynomite_tokens(std::string_view text, std::vector<Token>* tokens) {
  tokens->clear();
  for (const std::string_view word : plain_words(text, ",")) {
    const std::optional<Token> token = parse_token(without_margins(word));
    if (!token) return "expected tokens from 0 to 4294967295; got " + shown_in_quotes(word);
    tokens->push_back(*token);
  }
  return tokens->empty() ? "expected at least one token" : "";
}

std::string parse_dynomite_seed(std::string_view text, NodeSpec* node) {
  text = without_margins(text);
  // The name follows the first blank that does not follow a comma.
  size_t end = text.find(' ');
  while (end != text.npos && text[end - 1] == ',') end = text.find(' ', end + 1);
  const std::string_view seed = text.substr(0, end);
  if (end != text.npos && text.find(':', end) != text.npos) {
    return shown_in_quotes(text) + ": expected one node in each item, without blanks";
  }
  std::string why = parse_node(seed.substr(0, seed.find(',')), node);
  return why.empty() ? parse_dynomite_tokens(seed.substr(seed.rfind(':') + 1), &node->tokens) : why;
}

std::string translate_dynomite_tokens(std::span<NodeSpec> nodes) {
  std::map<std::pair<std::string, std::string>, std::set<Token>> racks;
  for (const NodeSpec& node : nodes) {
    for (const Token token : node.tokens) {
      if (racks[{node.dc, node.rack}].insert(token).second) continue;
      return "token " + std::to_string(token) + " twice in rack '" + node.rack + "' of '" +
             node.dc + "': expected each once";
    }
  }
  for (NodeSpec& node : nodes) {
    const std::set<Token>& rack = racks[{node.dc, node.rack}];
    for (Token& token : node.tokens) {
      const auto own = rack.find(token);
      token = *std::prev(own == rack.begin() ? rack.end() : own) + 1;
    }
    std::ranges::sort(node.tokens);
  }
  return "";
}

std::vector<Token> dynomite_tokens_of(const Topology::Node& node) {
  if (node.ranges.empty()) return {};
  std::set<Token> ends;
  // Where two of its ranges meet, it shows the token that it was configured with.
  for (const Token first : node.tokens) {
    const Token before = first - 1;
    const auto has_it = [before](const TokenRange& range) { return range.contains(before); };
    if (std::ranges::any_of(node.ranges, has_it)) ends.insert(before);
  }
  for (const TokenRange& range : node.ranges) {
    const bool goes_on =
        range.last == std::numeric_limits<Token>::max() && node.ranges.front().first == 0;
    if (!goes_on || ends.empty()) ends.insert(range.last);
  }
  return {ends.begin(), ends.end()};
}

}  // namespace dyno
