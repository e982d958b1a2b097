// SPDX-License-Identifier: Apache-2.0
#include "src/config/peer_secrets.h"

#include "src/config/config_file.h"
#include "src/config/listen_address.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

// Whoever records a handshake can try secrets without asking any node.
constexpr size_t kPeerSecretBytesMin = 16;
constexpr std::string_view kGoodPeerSecret =
    "one line of at least 16 characters, such as the output of: openssl rand -hex 32";

}  // namespace

std::vector<std::string> peer_secrets(const Config::Peer& peer) {
  std::vector<std::string> secrets;
  for (const ConfigText* text : {&peer.secret, &peer.secret_in_file, &peer.previous_secret}) {
    if (std::string secret = text->get(); !secret.empty()) secrets.push_back(std::move(secret));
  }
  return secrets;
}

std::optional<ConfigRefusal> check_peer_secret(const std::string&, std::string& text) {
  if (text.empty()) return std::nullopt;
  // Files and templates end it in different ways, which must not make different secrets.
  text = std::string(without_margins(text));
  if (text.size() >= kPeerSecretBytesMin && text.find_first_of("\r\n") == text.npos) {
    return std::nullopt;
  }
  return ConfigRefusal{"argument must be " + std::string(kGoodPeerSecret),
                       std::string(kGoodPeerSecret)};
}

std::optional<std::string> read_peer_secret(Config::Peer& peer) {
  const std::string path = peer.secret_file.get();
  if (path.empty()) {
    peer.secret_in_file.set("");
    return std::nullopt;
  }
  if (!peer.secret.empty()) return "peer.secret_file: expected either this or peer.secret";
  const std::string where = "peer.secret_file: " + path + ": ";
  std::string why;
  std::optional<std::string> text = read_config_file(path, why);
  if (!text) return where + why;
  if (is_utf16(*text)) return where + std::string(kSaveAsUtf8);
  if (text->starts_with(kByteOrderMark)) text->erase(0, kByteOrderMark.size());
  if (text->empty() || check_peer_secret("", *text)) {
    return where + "expected " + std::string(kGoodPeerSecret);
  }
  peer.secret_in_file.set(std::move(*text));
  return std::nullopt;
}

std::optional<std::string> judge_peer_port(const Config::Peer& peer, std::string_view listen,
                                           bool has_password) {
  if (peer.encrypt == PeerEncrypt::kAll || !peer_secrets(peer).empty()) return std::nullopt;
  if (!has_password && !is_beyond_loopback(listen)) return std::nullopt;
  return std::string(
             "peer.secret: expected a secret that all nodes share, or peer.encrypt = all, ") +
         (has_password ? "since the peer port would be a way around the password"
                       : "since the peer port is open beyond loopback") +
         "; openssl rand -hex 32 makes one";
}

}  // namespace dyno
