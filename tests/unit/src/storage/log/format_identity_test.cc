// SPDX-License-Identifier: Apache-2.0
//
// When a directory gets another identity.
#include "src/storage/log/format_identity.h"

#include <doctest/doctest.h>

#include "tests/support/stored_node.h"

namespace dyno::format_identity_test {
namespace {

struct Identified {
  std::string added() {
    RocksStore::Batch batch;
    identity.add_once_to(&batch);
    return records_in(batch)["identity"];
  }

  ReplicaNode node{1};
  FormatIdentity identity{node.replica,
                          {"streams", "databases", [](uint32_t, bool) { return "types"; }}};
};

TEST_CASE_FIXTURE(Identified, "it is written once with the first such data, and after a failure") {
  CHECK(added() == "");
  node.replica.note_type(Type::kStream);
  CHECK(added() == "streams");
  CHECK(added() == "");
  identity.forget();
  CHECK(added() == "streams");
  node.replica.note_type(Type{kFirstAddedType});
  CHECK(added() == "types");
}

TEST_CASE_FIXTURE(Identified, "streams do not replace an identity that covers them") {
  identity.leave();
  node.replica.note_type(Type::kStream);
  CHECK(added() == "");
}

}  // namespace
}  // namespace dyno::format_identity_test
