// SPDX-License-Identifier: Apache-2.0
//
// Counts of faults and of rare paths. A probe whose name is a template argument is known before it
// is reached, so a run can tell what its seeds have never tried. After CODE_PROBE of FoundationDB.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace dyno::simulator {

using ProbeCounts = std::map<std::string, uint64_t>;

template <size_t kSize>
struct ProbeName {
  constexpr ProbeName(const char (&literal)[kSize]) { std::copy_n(literal, kSize, text); }

  char text[kSize]{};
};

// All probes that the code names, each with the count 0. Complete when main() begins.
inline ProbeCounts& named_probes() {
  static ProbeCounts probes;
  return probes;
}

template <ProbeName kName>
inline const std::string& named_probe = named_probes().try_emplace(kName.text).first->first;

// An exemption is a probe that counts how often a check would have failed without it, or has left
// something out.
inline constexpr std::string_view kExemptionPrefix = "exempt: ";

template <ProbeName kName>
inline const std::string& named_exemption =
    named_probes().try_emplace(std::string(kExemptionPrefix) + kName.text).first->first;

}  // namespace dyno::simulator
