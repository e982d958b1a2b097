// SPDX-License-Identifier: Apache-2.0
//
// Processor time, for tests that compare two costs: other processes hardly change it.
#pragma once

#include <ctime>

namespace dyno {

std::clock_t cpu_of(const auto& work) {
  const std::clock_t start = std::clock();
  work();
  return std::clock() - start;
}

}  // namespace dyno
