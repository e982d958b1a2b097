// SPDX-License-Identifier: Apache-2.0
//
// The addresses at which nodes are dialed, from what they and others claimed.
#include "ring/core/address_book.h"

#include <doctest/doctest.h>

namespace dyno::address_book_test {
namespace {

using Dialed = std::vector<PeerAddress>;

const PeerAddress kOld{"10.0.0.1", 1};
const PeerAddress kNew{"new", 2};
const PeerAddress kListed{"name", 3};
const PeerAddress kOther{"proxy", 4};

Topology two_racks(const std::string& host) {
  Topology topology;
  std::vector<NodeSpec> specs = {{"dc1", "r1", {0}, "own", 9}, {"dc1", "r2", {0}, host, 1}};
  REQUIRE(Topology::make(specs, &topology).empty());
  return topology;
}

struct Example {
  std::vector<PeerAddress> dialed(NodeIndex node = 1) { return (*book.shared())[node].dialed; }

  const Topology topology = two_racks(kOld.host);
  AddressBook book{topology, 0, {5, 50}, {50, {"", 9}, {"own", 9}}};
};

TEST_CASE("processes keep their order when incarnations wrap") {
  constexpr uint32_t kHalf = uint32_t{1} << 31;
  const std::pair<uint32_t, uint32_t> older_and_younger[] = {
      {1, 2}, {UINT32_MAX, 1}, {UINT32_MAX - 1000, 1000}, {kHalf - 1, kHalf + 1}, {1, kHalf + 1},
      {0, 1}, {0, UINT32_MAX}};
  for (const auto& [older, younger] : older_and_younger) {
    CHECK(ProcessId{older, 2} < ProcessId{younger, 1});
    CHECK(ProcessId{younger, 1} > ProcessId{older, 2});
    CHECK(ProcessId{younger, 1} < ProcessId{younger, 2});
  }
}

TEST_CASE("a node is dialed where the configuration has it, and only there once it was reached") {
  Example e;
  CHECK(e.dialed() == Dialed{kOld});
  e.book.said(1, {1, 1}, {1, kNew, kListed});
  CHECK(e.dialed() == Dialed{kOld, kListed, kNew});
  e.book.reached(1, {1, 1}, kListed);
  CHECK(e.dialed() == Dialed{kListed});
  e.book.told({1, {1, 1}, kOther, kNew});
  SharedAddresses before = e.book.shared();
  e.book.said(1, {1, 1}, {1, kNew, kListed});
  e.book.told({1, {1, 1}, kOther, kNew});
  CHECK(e.book.shared() == before);
  CHECK(e.dialed() == Dialed{kListed});
  // It was restarted where it was.
  e.book.said(1, {2, 1}, {1, kNew, kListed});
  CHECK(e.dialed() == Dialed{kListed});
}

TEST_CASE("a name in the configuration is never given up for the address that it once had") {
  Example e{two_racks("db.example")};
  e.book.said(1, {1, 1}, {1, kNew, {}});
  e.book.reached(1, {1, 1}, kNew);
  CHECK(e.dialed() == Dialed{kNew, {"db.example", 1}});
}

TEST_CASE("a process elsewhere is dialed there too, and an older one changes nothing") {
  Example e;
  e.book.said(1, {2, 7}, {7, kOld, {}});
  e.book.reached(1, {2, 7}, kOld);
  e.book.said(1, {3, 1}, {1, kNew, kOld});
  CHECK(e.dialed() == Dialed{kOld, kNew});
  e.book.said(1, {2, 9}, {9, kOther, kOther});
  e.book.reached(1, {2, 9}, kOther);
  CHECK(e.dialed() == Dialed{kOld, kNew});
  e.book.reached(1, {3, 1}, kNew);
  CHECK(e.dialed() == Dialed{kNew});
}

TEST_CASE("others tell where a node has moved to") {
  Example e;
  e.book.told({1, {3, 1}, kNew, kNew});
  CHECK(e.dialed() == Dialed{kOld, kNew});
  CHECK((*e.book.shared())[1].reached_by_others == ProcessId{3, 1});
  e.book.said(1, {3, 1}, {1, kNew, {}});
  e.book.reached(1, {3, 1}, kNew);
  // One who lies makes it be looked for elsewhere, after the right place.
  e.book.told({1, {1U << 30, 1}, kOther, kOther});
  CHECK(e.dialed() == Dialed{kNew, kOld, kOther});
  for (uint16_t port = 1; port < 100; ++port) e.book.told({1, {1U << 30, 1}, {"lie", port}, {}});
  CHECK(e.dialed().size() == AddressBook::kAddressesMax + 2);
  e.book.reached(1, {3, 1}, kNew);
  CHECK(e.dialed() == Dialed{kNew});
}

TEST_CASE("others are told what was reached since they were told, and nothing else") {
  Example e;
  e.book.said(1, {1, 1}, {1, kNew, {}});
  e.book.told({1, {1, 1}, kNew, kNew});
  CHECK(e.book.reached_since(0).empty());
  e.book.reached(1, {1, 1}, kNew);
  REQUIRE(e.book.reached_since(0).size() == 1);
  CHECK(e.book.reached_since(0).front().address == kNew);
  CHECK(e.book.reached_since(0).front().listens == kNew);
  CHECK(e.book.reached_since(e.book.version()).empty());
  e.book.said(1, {2, 1}, {1, kNew, {}});
  CHECK(e.book.reached_since(0).empty());
}

TEST_CASE("a node learns its own address from others, if that may be so") {
  Example e;
  e.book.told({0, {5, 50}, {"10.0.0.9", 10}, {}});
  e.book.told({0, {4, 50}, {"10.0.0.9", 9}, {}});
  CHECK(e.dialed(0).front() == PeerAddress{"own", 9});
  e.book.told({0, {5, 50}, {"10.0.0.9", 9}, {}});
  CHECK(e.dialed(0).front() == PeerAddress{"10.0.0.9", 9});
}

TEST_CASE("addresses as text") {
  CHECK(kNew.text() == "new:2");
  CHECK(PeerAddress{"::1", 8101}.text() == "[::1]:8101");
}

}  // namespace
}  // namespace dyno::address_book_test
