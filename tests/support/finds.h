// SPDX-License-Identifier: Apache-2.0
//
// TEST_CASE("name" * Finds{PlantedFault::kSome}) says that the case finds that mistake of
// ring/core/planted_fault.h. The main() of unit tests runs it once more with the mistake planted,
// and it must fail then.
#pragma once

#include <doctest/doctest.h>

#include <utility>
#include <vector>

#include "ring/core/planted_fault.h"

namespace dyno {

struct Finds {
  using Cases = std::vector<std::pair<doctest::detail::TestCase, PlantedFault>>;

  static Cases& cases() {
    static Cases all;
    return all;
  }
  // As a decorator of doctest.
  void fill(doctest::detail::TestCase& test) const { cases().emplace_back(test, fault); }

  PlantedFault fault;
};

}  // namespace dyno
