// SPDX-License-Identifier: Apache-2.0
#include "src/server/founder_recall.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "src/acl/secrets.h"
#include "src/config/certificate_names.h"
#include "src/config/config_file.h"
#include "src/config/listen_address.h"
#include "src/config/peer_secrets.h"
#include "src/os/named_thread.h"
#include "src/peers/ring_node.h"
#include "src/peers/serving/request_text.h"
#include "src/transfer/formats/server_link.h"

namespace dyno {
namespace {

constexpr NodeIndex kFounderNode = 0;
constexpr std::chrono::milliseconds kRecallPause{100};
constexpr int64_t kRecallPatienceMs = 1000;

std::string path_if_durable(const Config& config, std::string_view name) {
  if (config.storage.mode != StorageMode::kDurable) return "";
  return config.storage.path.get() + "/" + std::string(name);
}

std::string text_in_file(const std::string& path) {
  std::string unread;
  return path.empty() ? "" : read_config_file(path, unread).value_or("");
}

bool has_one_founder(const RingDocument& document) {
  const auto is_founder = [](const auto& member) { return !member.founded_with.empty(); };
  return std::ranges::count_if(document.members, is_founder) == 1;
}

std::string recall_text(std::string_view challenge, const RecallClaim& claim) {
  std::string text = "dyno recall ";
  append_words(&text,
               std::array{challenge, claim.contact, claim.peer_address, claim.dc, claim.rack});
  return text;
}

bool goes_by_certificates(const Config::Peer& peer) {
  return peer.encrypt == PeerEncrypt::kAll && peer_secrets(peer).empty();
}

std::vector<TlsSignature> recall_proofs(const Config::Peer& peer, const std::string& text) {
  std::vector<TlsSignature> proofs;
  for (const std::string& secret : peer_secrets(peer)) {
    proofs.push_back({"", hmac_sha256_hex(secret, text)});
  }
  if (!goes_by_certificates(peer)) return proofs;
  if (auto proof = tls_sign({peer.tls_cert_file.get(), peer.tls_key_file.get(), ""}, text)) {
    proofs.push_back(std::move(*proof));
  }
  return proofs;
}

}  // namespace

const std::string& recall_challenge() {
  static const std::string kChallenge = random_hex(64);
  return kChallenge;
}

bool is_recall_proven(const Config& config, const RecallClaim& claim, const TlsSignature& proof) {
  const std::string text = recall_text(recall_challenge(), claim);
  if (!goes_by_certificates(config.peer)) {
    return std::ranges::any_of(recall_proofs(config.peer, text), [&](const TlsSignature& own) {
      return is_same_secret(proof.bytes, own.bytes);
    });
  }
  const auto uris = tls_signer(proof, text, config.peer.tls_ca_file.get());
  const std::string cluster = config.ring.cluster.get();
  return uris &&
         judge_names(*uris, {cluster, claim.dc, claim.rack, {}}, config.peer.tls_require_name)
             .empty();
}

std::string keep_recall(const Config& config, std::string_view contact,
                        std::string_view peer_address) {
  std::string text =
      "this node has founded a ring, and lost its membership with its storage.path. To return, "
      "start it on an empty storage.path with --ring-join " +
      std::string(contact) + " --peer-listen " + std::string(peer_address);
  const std::string path = path_if_durable(config, "recalled");
  // Without the file, the next process is recalled in its turn.
  if (!path.empty()) static_cast<void>(replace_file(path, text, 0644));
  return text;
}

std::string recall_in_directory(const Config& config) {
  const std::string path = path_if_durable(config, "recalled");
  const std::string text = text_in_file(path);
  return text.empty() ? "" : text + ". To stay alone, remove it from the ring, and delete " + path;
}

FounderRecall::FounderRecall(const Config& config, const Log& log, const RingNode& ring)
    : config_(config),
      log_(log),
      ring_(ring),
      path_(path_if_durable(config, "founder")),
      clients_(text_in_file(path_)) {
  if (ring.self() == kFounderNode || !has_one_founder(ring.topology()->document())) return;
  thread_ = start_thread("recall", [this] {
    for (; !is_stopping_.load(); std::this_thread::sleep_for(kRecallPause)) look(*ring_.view());
  });
}

FounderRecall::~FounderRecall() {
  is_stopping_.store(true);
  if (thread_.joinable()) thread_.join();
}

void FounderRecall::look(const View& view) {
  if (view.epoch->is_gone(kFounderNode) || view.epoch->is_gone(ring_.self())) return;
  const NodeAddresses& founder = (*view.addresses)[kFounderNode];
  const PeerAddress& peer = founder.dialed.front();
  if (view.nodes[kFounderNode].state == NodeState::kDown) {
    return call((*view.addresses)[ring_.self()].dialed.front().text(), peer.text());
  }
  // The loopback address of another machine would lead to a stranger on this one.
  const bool is_reachable = !is_loopback_host(founder.clients.host) || is_loopback_host(peer.host);
  if (founder.clients.port == 0) return;
  remember(is_reachable ? PeerAddress{founder.clients.host, founder.clients.port}.text() : "");
}

void FounderRecall::remember(const std::string& clients) {
  if (std::exchange(clients_, clients) == clients || path_.empty()) return;
  if (const std::optional<std::string> why = replace_file(path_, clients, 0644)) {
    log_.write(LogLevel::kWarning, "cannot store the founder's address", {{"error", *why}});
  }
}

std::optional<std::string_view> FounderRecall::prove(ServerLink& link,
                                                     const RecallClaim& claim) const {
  const auto ask = [&](const TlsSignature& proof) {
    return link.call({"RING", "RECALL-PROVEN", claim.contact, claim.peer_address, claim.dc,
                      claim.rack, proof.certificates, proof.bytes});
  };
  constexpr std::string_view kAsks = "CHALLENGE ";
  std::optional<std::string_view> reply = ask({});
  const std::string line = reply ? reply_line(*reply) : "";
  if (!line.starts_with(kAsks)) return reply;
  const std::string text = recall_text(line.substr(kAsks.size()), claim);
  reply = "-NOAUTH and this node has no usable peer.secret or certificate\r\n";
  for (const TlsSignature& proof : recall_proofs(config_.peer, text)) {
    reply = ask(proof);
    if (!reply || !reply->starts_with("-WRONGPASS")) break;
  }
  return reply;
}

void FounderRecall::call(const std::string& contact, const std::string& peer_address) {
  const std::optional<ListenAddress> address = parse_listen_address(clients_);
  if (!address) return;
  ServerLink link([this] { return !is_stopping_.load(); }, kRecallPatienceMs);
  if (!link.connect(address->host, address->port, nullptr)) return;
  std::optional<std::string_view> reply = link.call({"RING", "RECALL", contact, peer_address});
  if (reply && reply->starts_with("-NOAUTH")) {
    const SharedTopology topology = ring_.topology();
    const Topology::Node& own = topology->node(ring_.self());
    reply = prove(link, {contact, peer_address, own.dc, own.rack});
  }
  // A founder that has its data is about to link up.
  if (!reply || reply->starts_with("-LOADING") || reply->find("of a ring already") != reply->npos) {
    return;
  }
  const std::string answer = reply_line(*reply);
  if (std::exchange(told_, answer) == answer) return;
  log_.write(LogLevel::kWarning,
             is_error_reply(*reply)
                 ? "a server outside the ring may be answering the clients of its founder"
                 : "the founder has started as an empty single node, and is told to end",
             {{"address", clients_}, {"answer", answer}});
}

}  // namespace dyno
