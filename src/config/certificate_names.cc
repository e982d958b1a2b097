// SPDX-License-Identifier: Apache-2.0
#include "src/config/certificate_names.h"

#include <algorithm>
#include <cctype>

#include "protocol/contains.h"
#include "protocol/number.h"

namespace dyno {
namespace {

constexpr std::string_view kScheme = "dyno:";

void append_segment(std::string_view text, std::string* uri) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  *uri += '/';
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (std::isalnum(byte) != 0 || contains(std::string_view("-._~"), c)) {
      *uri += c;
    } else {
      *uri += {'%', kDigits[byte / 16], kDigits[byte % 16]};
    }
  }
}

// A scheme in capitals must not make the certificate good for all nodes.
bool has_scheme(const std::string& uri) {
  return to_lower(uri).starts_with(kScheme);
}

}  // namespace

std::string judge_names(std::span<const std::string> uris, const NodeName& node,
                        bool requires_name) {
  if (!requires_name && std::ranges::none_of(uris, has_scheme)) return "";
  const std::string token =
      node.tokens.empty() ? "" : std::to_string(std::ranges::min(node.tokens));
  std::string name = std::string(kScheme) + "/";
  for (const std::string_view segment :
       {node.cluster, node.dc, node.rack, std::string_view(token)}) {
    append_segment(segment, &name);
    if (contains(uris, name)) return "";
  }
  return "a certificate that does not name " + name;
}

}  // namespace dyno
