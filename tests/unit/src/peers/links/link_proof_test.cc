// SPDX-License-Identifier: Apache-2.0
//
// The handshake by which the ends of a link prove their secret.
#include "src/peers/links/link_proof.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "src/peers/links/addressed_proof.h"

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

struct AddressedLink {
  AddressedLink(std::vector<std::string> meant, std::vector<std::string> reached)
      : dialer(LinkProof::Side::kDials, std::move(meant)),
        acceptor(LinkProof::Side::kAccepts, std::move(reached)) {
    const std::vector<std::string> secrets{"new", "old"};
    std::string bytes = dialer.challenge();
    for (AddressedProof* end : {&acceptor, &dialer, &acceptor, &dialer}) {
      const std::string sent = std::exchange(bytes, "");
      std::string_view in = sent;
      end->shake_hands(&in, secrets, &bytes);
    }
  }

  AddressedProof dialer;
  AddressedProof acceptor;
};

TEST_CASE("a proof holds only for the node that was meant") {
  const AddressedLink passed_on({"1", "a"}, {"2", "b"});
  CHECK(passed_on.acceptor.stage() == ProofStage::kRefused);
  CHECK(passed_on.dialer.stage() != ProofStage::kProven);

  const AddressedLink link({"1", "b"}, {"2", "b"});
  CHECK(link.acceptor.stage() == ProofStage::kProven);
  CHECK(link.dialer.stage() == ProofStage::kProven);
  const std::vector<std::string> next{"next"};
  CHECK(link.dialer.keys(next) == link.acceptor.keys(next));
}

TEST_CASE("the proof for a contact covers nothing but a request to join") {
  const auto message_of = [](MessageKind kind) {
    std::string bytes;
    Refusal body{"any"};
    write_message(kind, 0, body, &bytes);
    return bytes;
  };
  const std::string join = message_of(MessageKind::kJoin);
  const std::string hello = message_of(MessageKind::kHello);
  const AddressedLink link({AddressedProof::kContact}, {"1"});
  REQUIRE(link.acceptor.stage() == ProofStage::kProven);
  CHECK(link.acceptor.covers(join));
  CHECK(link.acceptor.covers(join.substr(0, join.size() - 1)));
  CHECK_FALSE(link.acceptor.covers(hello));
  CHECK_FALSE(link.acceptor.covers(join + hello));
  CHECK(AddressedLink({"1"}, {"1"}).acceptor.covers(hello));
}

}  // namespace
}  // namespace dyno
