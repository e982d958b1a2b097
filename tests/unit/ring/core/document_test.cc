// SPDX-License-Identifier: Apache-2.0
//
// The encoding of the ring's document, which nodes send and store.
#include "ring/core/document.h"

#include <doctest/doctest.h>

#include <string>

namespace dyno::document_test {
namespace {

using namespace std::string_literals;

RingDocument smallest() {
  RingDocument document;
  document.ring_id = 7;
  document.founding = 8;
  document.epoch = 1;
  document.ancestors = {9};
  document.dcs = {"d"};
  document.racks = {{"r", 0}};
  document.members = {{"n", 1, {"h", 258}, Role::kActive, {5}, {6}}};
  return document;
}

TEST_CASE("the bytes of a document are frozen") {
  const std::string one = "\1\0\0\0"s;
  const std::string none = "\0\0\0\0"s;
  const std::string head =
      "\7\0\0\0"s + none + "\10\0\0\0"s + none + one + one + "\11\0\0\0"s + none;
  const std::string places = one + one + "d" + one + one + "r" + "\0\0\0"s;
  const std::string member =
      one + "n\1" + one + "h\2\1\1" + one + "\5\0\0\0"s + one + "\6\0\0\0"s + none;
  const std::string bytes = head + places + one + member + "\0\0"s + none + none;
  CHECK(smallest().bytes() == bytes);
  const std::optional<RingDocument> read = RingDocument::read(bytes);
  REQUIRE(read.has_value());
  CHECK(read.value_or(RingDocument{}).hash() == smallest().hash());
  for (size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(RingDocument::read(bytes.substr(0, size)).has_value());
  }
}

TEST_CASE("a document that no node would write is refused") {
  RingDocument document = smallest();
  RingDocument::Member& member = document.members.front();
  SUBCASE("no id") {
    document.ring_id = 0;
  }
  SUBCASE("an unknown data center") {
    document.racks.front().dc = 1;
  }
  SUBCASE("an unknown rack") {
    member.rack = 2;
  }
  SUBCASE("an unknown role") {
    member.role = static_cast<Role>(6);
  }
  SUBCASE("no port") {
    member.address.port = 0;
  }
  SUBCASE("no tokens") {
    member.tokens.clear();
  }
  SUBCASE("tokens out of order") {
    member.tokens = {2, 1};
  }
  SUBCASE("a token twice") {
    member.tokens = {2, 2};
  }
  SUBCASE("tokens of a node that has left") {
    member.role = Role::kLeft;
  }
  SUBCASE("next tokens without a change") {
    member.next = {1};
  }
  SUBCASE("a change without next tokens") {
    document.phase = ChangePhase::kCopy;
  }
  SUBCASE("an abort without a change") {
    document.is_aborting = true;
  }
  SUBCASE("too many ancestors") {
    document.ancestors.resize(RingDocument::kAncestorsMax + 1);
  }
  CHECK_FALSE(RingDocument::read(document.bytes()).has_value());
}

}  // namespace
}  // namespace dyno::document_test
