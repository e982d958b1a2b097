// SPDX-License-Identifier: Apache-2.0
//
// The main() of unit tests: `unit_tests [NAME] [options of doctest]`. With a name it has only the
// cases of NAME_test.cc; doctest's own filter counts all others as skipped, and passes with none.
// Without options, the cases that find planted mistakes (finds.h) then run with those.

#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include <cstdio>
#include <set>
#include <string>
#include <string_view>

#include "tests/support/finds.h"

namespace {

bool do_cases_find_their_mistakes() {
  auto& cases = doctest::detail::getRegisteredTests();
  const auto chosen = cases;
  bool has_found_all = true;
  for (const auto& [test, fault] : dyno::Finds::cases()) {
    if (!chosen.contains(test)) continue;
    cases = {test};
    dyno::plant(fault);
    doctest::Context context;
    context.setOption("quiet", true);
    if (context.run() != 0) continue;
    std::printf("%s:%u: passes with its planted mistake\n", test.m_file.c_str(), test.m_line);
    has_found_all = false;
  }
  return has_found_all;
}

}  // namespace

int main(int argc, char** argv) {
  const bool has_name = argc > 1 && argv[1][0] != '-';
  if (has_name) {
    const std::string file = std::string("/") + argv[1] + "_test.cc";
    auto& cases = doctest::detail::getRegisteredTests();
    std::erase_if(cases, [&](const auto& one) {
      return !std::string_view(one.m_file.c_str()).ends_with(file);
    });
    if (cases.empty()) {
      std::fprintf(stderr, "This program has no case of tests%s.\n", file.c_str());
      return 2;
    }
  }
  const int status = doctest::Context(argc, argv).run();
  const bool has_options = argc > (has_name ? 2 : 1);
  if (status != 0 || has_options) return status;
  return do_cases_find_their_mistakes() ? 0 : 1;
}
