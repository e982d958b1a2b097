// SPDX-License-Identifier: Apache-2.0
//
// The handshake by which the ends of a link prove their secret.
#include "src/peers/link_proof.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

namespace dyno {
namespace {

using ProofStage = LinkProof::Stage;

// Gets its input byte by byte.
struct ProvingEnd {
  std::string answer(std::string_view bytes) {
    std::string out;
    for (const char byte : bytes) {
      std::string_view rest = in += byte;
      proof.take(&rest, secrets, &out);
      in.erase(0, in.size() - rest.size());
    }
    return out;
  }

  LinkProof proof;
  std::vector<std::string> secrets;
  std::string in = {};
};

struct ProvingLink {
  ProvingLink(std::vector<std::string> of_dialer, std::vector<std::string> of_acceptor)
      : dialer{LinkProof(LinkProof::Side::kDials), std::move(of_dialer)},
        acceptor{LinkProof(LinkProof::Side::kAccepts), std::move(of_acceptor)} {
    messages.push_back(dialer.proof.challenge());
    for (ProvingEnd* end : {&acceptor, &dialer, &acceptor, &dialer}) {
      messages.push_back(end->answer(messages.back()));
    }
  }

  ProvingEnd dialer;
  ProvingEnd acceptor;
  std::vector<std::string> messages;
};

TEST_CASE("both ends prove a common secret, and send none") {
  const ProvingLink link({"the new secret", "the old secret"}, {"the old secret"});
  for (const ProvingEnd* end : {&link.dialer, &link.acceptor}) {
    CHECK(end->proof.stage() == ProofStage::kProven);
    CHECK(end->proof.secret() == "the old secret");
  }
  for (const std::string& message : link.messages) CHECK(message.find("secret") == message.npos);
}

TEST_CASE("a dialer with another secret gets no proof") {
  const ProvingLink link({"one"}, {"another"});
  CHECK(link.acceptor.proof.stage() == ProofStage::kRefused);
  CHECK(link.acceptor.proof.trouble().starts_with("peer.secret: "));
  CHECK(link.messages[3].empty());
}

TEST_CASE("a proof holds only for its link, and for its side") {
  const ProvingLink earlier({"same"}, {"same"});
  ProvingEnd acceptor{LinkProof(LinkProof::Side::kAccepts), {"same"}};
  acceptor.answer(earlier.messages[0] + earlier.messages[2]);
  CHECK(acceptor.proof.stage() == ProofStage::kRefused);

  ProvingEnd dialer{LinkProof(LinkProof::Side::kDials), {"same"}};
  dialer.answer(dialer.answer(dialer.proof.challenge()));
  CHECK(dialer.proof.stage() == ProofStage::kRefused);
}

TEST_CASE("a link takes a new secret, also if one end gets it later") {
  ProvingLink link({"old"}, {"old"});
  LinkProof& early = link.dialer.proof;
  LinkProof& late = link.acceptor.proof;
  CHECK(late.find_renewal(early.offer("new")).empty());
  CHECK(early.secret() == "old");
  (void)late.find_renewal(early.find_renewal(late.offer("new")));
  CHECK(early.secret() == "new");
  CHECK(late.secret() == "new");
}

}  // namespace
}  // namespace dyno
