// SPDX-License-Identifier: Apache-2.0
//
// Which nodes the URIs of a certificate name. ring_tls.py has real certificates and links.
#include "src/config/certificate_names.h"

#include <doctest/doctest.h>

#include <vector>

namespace dyno::certificate_names_test {
namespace {

constexpr Token kTokens[] = {900, 70};
constexpr NodeName kNode{"shop", "fra", "r1", kTokens};

bool is_good(const std::vector<std::string>& uris, const NodeName& node = kNode) {
  return judge_names(uris, node, /*requires_name=*/false).empty();
}

TEST_CASE("a name stands for a ring, a data center, a rack or a node") {
  for (const char* uri :
       {"dyno://shop", "dyno://shop/fra", "dyno://shop/fra/r1", "dyno://shop/fra/r1/70"}) {
    CHECK(is_good({uri}));
    CHECK(is_good({"dyno://other", "https://example.com", uri}));
  }
}

TEST_CASE("a name stands for no other, however alike") {
  for (const char* uri :
       {"dyno://", "dyno://sho", "dyno://shop2", "dyno://shop/", "dyno://shop/ams",
        "dyno://shop/fra/r", "dyno://shop/fra/r1/7", "dyno://shop/fra/r1/900",
        "dyno://shop/fra/r1/70/", "DYNO://other", "dyno:shop"}) {
    CAPTURE(uri);
    CHECK_FALSE(is_good({uri}));
  }
  CHECK_FALSE(is_good({std::string("dyno://shop\0.other", 18)}));
  CHECK_FALSE(is_good({"dyno://shop/fra/r1/70"}, {"shop", "fra", "r1", {}}));
}

TEST_CASE("a slash in a name does not begin its next part") {
  constexpr NodeName kOdd{"shop/fra", "r 1", "\xe9", kTokens};
  CHECK_FALSE(is_good({"dyno://shop/fra"}, kOdd));
  CHECK(is_good({"dyno://shop%2Ffra/r%201/%E9"}, kOdd));
}

TEST_CASE("a certificate without such names is good for all, unless one is required") {
  const std::vector<std::string> uris = {"spiffe://example.com/db"};
  CHECK(is_good({}));
  CHECK(is_good(uris));
  CHECK(judge_names(uris, kNode, /*requires_name=*/true) ==
        "a certificate that does not name dyno://shop/fra/r1/70");
}

}  // namespace
}  // namespace dyno::certificate_names_test
