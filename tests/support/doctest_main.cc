// SPDX-License-Identifier: Apache-2.0
//
// The main() of unit tests: `unit_tests [NAME] [options of doctest]`. With a name it has only the
// cases of NAME_test.cc; doctest's own filter counts all others as skipped, and passes with none.

#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include <cstdio>
#include <set>
#include <string>
#include <string_view>

int main(int argc, char** argv) {
  if (argc > 1 && argv[1][0] != '-') {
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
  return doctest::Context(argc, argv).run();
}
