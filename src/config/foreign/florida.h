// SPDX-License-Identifier: Apache-2.0
//
// A client of Florida, the HTTP service that tells Dynomite's nodes their seeds.
#pragma once

#include <chrono>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

struct FloridaAnswer {
  std::vector<std::string> seeds;
  std::string error;
};

// From DYNOMITE_FLORIDA_IP, _PORT and _REQUEST, with Dynomite's defaults.
[[nodiscard]] std::string florida_url_of(std::span<const char* const> env);

// Blocks. A service that is not there yet, or fails, is asked again for as long as `patience`.
[[nodiscard]] FloridaAnswer ask_florida(const std::string& url, std::chrono::seconds patience);

// `response` is all that the service has sent, headers included.
[[nodiscard]] FloridaAnswer parse_florida_response(std::string_view response);

}  // namespace dyno
