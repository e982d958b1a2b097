// SPDX-License-Identifier: Apache-2.0
//
// Which nodes a certificate is good for. It says so with URIs among its alternative names, since a
// node keeps its place in the ring when its address changes:
//
//   dyno://CLUSTER                  any node of this ring
//   dyno://CLUSTER/DC               of this data center
//   dyno://CLUSTER/DC/RACK          of this rack
//   dyno://CLUSTER/DC/RACK/TOKEN    the node whose smallest token this is
//
// Bytes other than letters, digits and "-._~" are written as %XX, in upper case (RFC 3986).
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "protocol/token.h"

namespace dyno {

struct NodeName {
  std::string_view cluster;
  std::string_view dc;
  std::string_view rack;
  std::span<const Token> tokens;
};

// Why a certificate with these URIs is not good for the node; empty if it is. One without any name
// of this form is good for every node, unless `requires_name`.
[[nodiscard]] std::string judge_names(std::span<const std::string> uris, const NodeName& node,
                                      bool requires_name);

}  // namespace dyno
